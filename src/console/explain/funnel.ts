/** Reads a preview's funnel (a tree of match counts per condition), and builds the edited filters that it suggests. */
import type { SavedFilters } from '../../client/client.js';
import { joinFilter, splitFilter } from '../cel/parts.js';
import { indexOfByte } from '../cel/tokens.js';
import type { Preview } from '../deliver/sample.js';

export type ShownFunnelNode = Preview['funnel']['root'];
export type ShownExplainNode = Awaited<ReturnType<SavedFilters['test']>>['explanation']['root'];

function nodesOf(node: ShownFunnelNode): ShownFunnelNode[] {
  return [node, ...(node.children ?? []).flatMap(nodesOf)];
}

/** The first of the nodes that rejected most records, if any rejected one. */
export function worstOf(root: ShownFunnelNode): ShownFunnelNode | undefined {
  const worst = nodesOf(root).reduce((most, node) => (node.rejected > most.rejected ? node : most));
  return worst.rejected > 0 ? worst : undefined;
}

/** Returns the filter without the condition `node` and its `!`. Undefined unless that is an operand of the top `&&`. */
export function removeCondition(text: string, root: ShownFunnelNode, node: ShownFunnelNode): string | undefined {
  const isNode = (one: ShownFunnelNode): boolean => one === node || (one.label === '!' && isNode(one.children![0]!));
  const at = root.label === '&&' ? root.children!.findIndex(isNode) : -1;
  const parts = splitFilter(text)?.parts;
  // Unlike `splitFilter`, the service also splits at an `&&` inside brackets. Then parts and nodes don't line up.
  if (at < 0 || parts?.length !== root.children!.length) return undefined;
  return joinFilter({ joiner: '&&', parts: parts.toSpliced(at, 1) });
}

export function withFix(text: string, { span, condition }: NonNullable<Preview['fixes']>[number]): string {
  return text.slice(0, indexOfByte(text, span.start)) + condition + text.slice(indexOfByte(text, span.end));
}
