/** Reads the funnel of a preview. */
import type { FilterDefinition, SavedFilters } from '../../client/client.js';

export type Preview = Awaited<ReturnType<SavedFilters['preview']>>;
export type FunnelNode = Preview['funnel']['root'];
export type ExplainNode = Awaited<ReturnType<SavedFilters['test']>>['explanation']['root'];

/** The text of an expression. It is empty for the other languages. */
export function textOf({ dialect, filter }: FilterDefinition): string {
  return dialect === 'cel' && typeof filter === 'string' ? filter : '';
}

function nodesOf(node: FunnelNode): FunnelNode[] {
  return [node, ...(node.children ?? []).flatMap(nodesOf)];
}

/** The first of the nodes that rejected most records, if any rejected one. */
export function worstOf(root: FunnelNode): FunnelNode | undefined {
  const worst = nodesOf(root).reduce((most, node) => (node.rejected > most.rejected ? node : most));
  return worst.rejected > 0 ? worst : undefined;
}
