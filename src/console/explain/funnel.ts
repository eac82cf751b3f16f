/** Reads the funnel of a preview, and makes the filters that a report offers. */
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

/** Returns the text without a condition and its `!`, if it is one of several that must all hold. */
export function without(text: string, root: ShownFunnelNode, node: ShownFunnelNode): string | undefined {
  const isNode = (one: ShownFunnelNode): boolean => one === node || (one.label === '!' && isNode(one.children![0]!));
  const at = root.label === '&&' ? root.children!.findIndex(isNode) : -1;
  const parts = splitFilter(text)?.parts;
  // The service also splits at an `&&` inside brackets, and then the parts aren't its nodes.
  if (at < 0 || parts?.length !== root.children!.length) return undefined;
  return joinFilter({ joiner: '&&', parts: parts.toSpliced(at, 1) });
}

export function withFix(text: string, { span, condition }: NonNullable<Preview['fixes']>[number]): string {
  return text.slice(0, indexOfByte(text, span.start)) + condition + text.slice(indexOfByte(text, span.end));
}
