/** The work of `winnow filter drop`, which asks before it releases groups (docs/contract/catalog.md §2). */
import type { FilterObject } from '../../client/change.js';
import { refuse } from '../../core/error-codes.js';
import { canAsk, confirm } from './confirm.js';
import { type Member, memberLines, type ServiceAccess, type ServiceArguments } from './service-command.js';

export interface DropArguments extends ServiceArguments {
  readonly unused?: boolean;
  readonly yes?: boolean;
}

export async function dropFilter(
  { winnow: { filters }, output }: ServiceAccess,
  id: number,
  { unused = false, yes = false }: DropArguments,
): Promise<FilterObject> {
  if (unused || yes || !canAsk()) return filters.drop(id, { unused });
  // Looking first would miss a group that is bound between the look and the drop.
  const dropped = await unless('conflict', filters.drop(id, { unused: true }));
  if (dropped !== undefined) return dropped;
  // A key may be allowed to drop filters but not to read them.
  const filter = await unless('forbidden', filters.one(id));
  if (filter !== undefined) for (const line of memberLines(groupMembers(filter))) output.error(line);
  if (await confirm(`The groups that run filter ${id} will receive every record. Drop it?`)) return filters.drop(id);
  return refuse('conflict', `Filter ${id} was not dropped.`);
}

/** One row for each group that runs the filter, or that its drop released. */
export function groupMembers({ state, groups = [], group_count = 0 }: FilterObject): Member[] {
  const names = groups.map(({ stream, topic, group }) => `${stream}/${topic}/${group}`);
  if (group_count > groups.length) names.push(`${group_count - groups.length} not listed`);
  return names.map((name) => [state === 'dropped' ? 'released' : 'used by', name]);
}

/** Turns one kind of refusal into `undefined`. */
async function unless<T>(code: 'conflict' | 'forbidden', reply: Promise<T>): Promise<T | undefined> {
  try {
    return await reply;
  } catch (error) {
    const { ServiceError } = await import('../../client/errors.js');
    if (error instanceof ServiceError && error.problem.code === code) return undefined;
    throw error;
  }
}
