/** Reads a preview's funnel (a tree of match counts per condition), and builds the edited filters that it suggests. */
import type { SavedFilters } from '../../client/client.js';
import { joinFilter, splitFilter, withoutBrackets } from '../cel/parts.js';
import { indexOfByte } from '../cel/tokens.js';
import type { Preview } from '../deliver/sample.js';

export type ShownFunnelNode = Preview['funnel']['root'];
export type ShownExplainNode = Awaited<ReturnType<SavedFilters['test']>>['explanation']['root'];

/** The condition that a report marks. */
export interface Mark {
  readonly node: ShownFunnelNode;
  /** True if no sampled record matches even without this condition. */
  readonly hasOtherCause?: boolean;
}

/** Each try reads the sample again, while the user waits. */
const REMOVALS_TRIED_MAX = 8;

function nodesOf(node: ShownFunnelNode): ShownFunnelNode[] {
  return [node, ...(node.children ?? []).flatMap(nodesOf)];
}

/**
 * Marks the condition that rejects most records or, if nothing matches, one whose removal finds records. The counts
 * can't tell which that is, because a rejected record never reaches the later conditions. So `findsRecords` tries the
 * filter without each, beginning with the one that was evaluated last. That one is also marked if no removal helps.
 */
export async function findMark(
  text: string,
  root: ShownFunnelNode,
  findsRecords: (text: string) => Promise<boolean>,
): Promise<Mark | undefined> {
  const rejecting = nodesOf(root).filter(({ rejected }) => rejected > 0);
  if (rejecting.length === 0) return undefined;
  if (root.match > 0) return { node: rejecting.reduce((most, node) => (node.rejected > most.rejected ? node : most)) };
  const suspects = rejecting.toReversed().toSorted((a, b) => b.not_reached - a.not_reached);
  for (const node of suspects.slice(0, REMOVALS_TRIED_MAX)) {
    const rest = removeCondition(text, root, node);
    if (rest !== undefined && (await findsRecords(rest))) return { node };
  }
  return { node: suspects[0]!, hasOtherCause: removeCondition(text, root, suspects[0]!) !== undefined };
}

/** Splits a filter as the service does: also at an `&&` inside brackets, as in `(a && b) && c`. */
function splitAtAnd(text: string): string[] {
  const split = splitFilter(withoutBrackets(text.trim()));
  return split?.joiner === '&&' && split.parts.length > 1 ? split.parts.flatMap(splitAtAnd) : [text];
}

/** Returns the filter without the condition `node` and its `!`. Undefined unless that is an operand of the top `&&`. */
export function removeCondition(text: string, root: ShownFunnelNode, node: ShownFunnelNode): string | undefined {
  const isNode = (one: ShownFunnelNode): boolean => one === node || (one.label === '!' && isNode(one.children![0]!));
  const at = root.label === '&&' ? root.children!.findIndex(isNode) : -1;
  const parts = splitAtAnd(text);
  if (at < 0 || parts.length !== root.children!.length) return undefined;
  return joinFilter({ joiner: '&&', parts: parts.toSpliced(at, 1) });
}

export function withFix(text: string, { span, condition }: NonNullable<Preview['fixes']>[number]): string {
  return text.slice(0, indexOfByte(text, span.start)) + condition + text.slice(indexOfByte(text, span.end));
}
