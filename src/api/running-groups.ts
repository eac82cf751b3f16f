/** Warns before offsets are deleted for a group that has live consumers. The commands and the console share it. */
import type { WarningCode } from './warning-codes.js';

interface Membership {
  readonly group: string;
  readonly members?: readonly unknown[];
  readonly members_problem?: { readonly detail: string };
}

interface RunningFinding {
  readonly level: 'mistake' | 'unchecked';
  readonly pointer: '';
  readonly reason: WarningCode;
  readonly hint: string;
}

/** `problem` says why groups may be missing. Returns undefined if all are known to have no members. */
export function runningFinding(
  groups: readonly Membership[],
  problem?: Membership['members_problem'],
): RunningFinding | undefined {
  const [first, ...others] = groups.filter(({ members = [] }) => members.length > 0);
  if (first !== undefined) {
    const more = others.length === 0 ? '' : ` and of ${others.length} more`;
    const hint = `Consumers of the group ${first.group}${more} still run, and would lose their offsets. Stop them first.`;
    return { level: 'mistake', pointer: '', reason: 'group_runs', hint };
  }
  const doubt = problem ?? groups.find(({ members_problem }) => members_problem)?.members_problem;
  if (doubt === undefined) return undefined;
  const hint = `Couldn't check whether consumers still run. ${doubt.detail}`;
  return { level: 'unchecked', pointer: '', reason: 'members_not_checked', hint };
}
