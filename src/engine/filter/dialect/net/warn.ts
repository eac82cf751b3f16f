/**
 * Warns about ignored parts and probable mistakes in a `net` filter (docs/contract/net-filter.md §1; `warnings` in
 * docs/contract/scan-protocol.md §2).
 *
 * Pointers are relative to the filter, and a warning about a filter option has the empty pointer. The number of
 * warnings is bounded, and they never change what the filter selects.
 */
import { FILTER_WARNINGS_MAX } from '../../../../core/limits/limits.js';
import type { FilterOptions, FilterWarning } from '../compiled-filter.js';
import type { NetNode } from './tree.js';

/** Lists what `net_compat` ignored, in tree order. If there is too much, the last warning counts the rest. */
export function warnOfIgnored(filter: NetNode): readonly FilterWarning[] {
  const warnings: FilterWarning[] = [];
  let unlisted = 0;
  const visit = (node: NetNode): void => {
    for (const { reason, at, hint } of node.ignoredForms) {
      if (warnings.length < FILTER_WARNINGS_MAX) warnings.push({ pointer: at.pointer, reason, hint });
      else unlisted += 1;
    }
    if (node.node === 'not') visit(node.child);
    else if (node.node !== 'eq') for (const child of node.children) visit(child);
  };
  visit(filter);
  if (unlisted === 0) return warnings;
  const hint = `${unlisted} more members were ignored.`;
  return [...warnings, { pointer: '', reason: 'more_unknown_members', hint }];
}

/** Warns about things that both modes accept but that are probably mistakes. */
export function warnNet(filter: NetNode, options: FilterOptions): readonly FilterWarning[] {
  const warnings: FilterWarning[] = [];
  const policies = { foreign_policy: options.foreignPolicy, mismatch_policy: options.mismatchPolicy };
  for (const [name, policy] of Object.entries(policies)) {
    if (policy !== 'pass') continue;
    const hint = `\`${name}\` has no effect, because a \`net\` filter reads no headers and never reports a mismatch. Remove it.`;
    warnings.push({ pointer: '', reason: 'idle_policy', hint });
  }
  warnOfEmptyGroups(filter, false, warnings);
  return warnings;
}

/** Doesn't warn directly under a `$not`, because `{"$not":{"$and":[]}}` is how this language says "every record". */
function warnOfEmptyGroups(node: NetNode, isNegated: boolean, warnings: FilterWarning[]): void {
  if (node.node === 'eq') return;
  if (node.node === 'not') {
    warnOfEmptyGroups(node.child, true, warnings);
    return;
  }
  if (node.children.length === 0 && !isNegated) {
    const hint = `An empty \`$${node.node}\` matches no record. To match every record, write \`{"$not":{"$and":[]}}\`.`;
    warnings.push({ pointer: node.spot.pointer, reason: 'empty_group', hint });
  }
  for (const child of node.children) warnOfEmptyGroups(child, false, warnings);
}
