/** The parts of a group's status that are built alike for HTTP consumers and Kafka groups (docs/contract/catalog.md §8). */
import type { GroupMember, LagProblem, PartitionStatus } from '../../api/group-status.js';
import { Refusal } from '../../core/error-codes.js';

export type Figures = Omit<PartitionStatus, 'partition_id' | 'stuck' | 'last_fault'>;

export const NO_COMMIT: LagProblem = {
  code: 'no_commit',
  detail:
    'The group has no commit in this partition to count from. A consumer group gets a lag with its first commit there.',
};

/** A sum is left out unless every partition has its figure. */
export function totalsOf(partitions: readonly Figures[]): Figures {
  const problems = partitions.flatMap(({ problem }) => problem ?? []);
  // `no_commit` isn't a real failure, so report any other problem first.
  const problem = problems.find((one) => one !== NO_COMMIT) ?? problems[0];
  const totals: Figures = problem === undefined ? {} : { problem };
  for (const name of ['lag', 'estimated_matches_left'] as const) {
    const total = partitions.reduce((sum, one) => sum + (one[name] ?? NaN), 0);
    if (!Number.isNaN(total)) totals[name] = total;
  }
  return totals;
}

export function inOrder(members: GroupMember[]): GroupMember[] {
  for (const { partitions } of members) partitions?.sort((a, b) => a - b);
  return members.toSorted((a, b) => (a.member_id < b.member_id ? -1 : 1));
}

export function problemFor(thrown: unknown): { readonly problem: LagProblem } {
  if (!(thrown instanceof Refusal)) throw thrown;
  return { problem: { code: thrown.code, detail: thrown.problem.detail } };
}
