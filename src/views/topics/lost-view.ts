/**
 * Checks the base of a view that is created on a locked topic which the catalog doesn't know
 * (docs/contract/filter-check.md). That is the topic of a lost view, and its groups' offsets count the records of the
 * base that it had.
 *
 * The topic doesn't name that base. So a wrong one shows only if its partitions or its ends don't fit.
 */
import { asRefusal, Refusal } from '../../core/error-codes.js';
import type { KafkaOffsetLookup } from '../../connectors/kafka/client/offset-lookup.js';
import { warning } from '../../api/findings.js';
import type { Warning } from '../../api/warnings.js';
import type { TopicAdmin } from './topic-admin.js';

export async function wrongBaseWarnings(
  admin: TopicAdmin,
  name: string,
  base: string,
  lookup: KafkaOffsetLookup,
): Promise<Warning[]> {
  const misfit = await misfitOf(admin, name, base, lookup).catch(asRefusal);
  if (misfit === undefined) return [];
  if (misfit instanceof Refusal) {
    const hint = `Couldn't check that the offsets on ${name} fit ${base}. ${misfit.problem.detail}`;
    return [warning('base_not_checked', hint)];
  }
  const hint =
    `The topic ${name} is left from a view that this catalog doesn't have, and ${base} doesn't seem to be its base: ` +
    `${misfit}. On another base, its groups would skip or repeat records. Name the base that it had, or choose ` +
    'another name for the view.';
  return [warning('base_differs', hint)];
}

/** Says what doesn't fit. Refuses if that can't be told. */
async function misfitOf(
  admin: TopicAdmin,
  name: string,
  base: string,
  lookup: KafkaOffsetLookup,
): Promise<string | undefined> {
  const [has, needs] = (await admin.topics([name, base])).map(({ leaders }) => leaders.length);
  if (has !== needs) return `their numbers of partitions are ${has} and ${needs}`;
  const readers = await lookup.readers();
  // The ends are asked for second, so that no commit is newer than they are.
  const { partitions } = await lookup.ranges({ topic: base, isCommitted: false });
  let { refusal } = readers;
  for (const [group, read] of [...(readers.commits.get(name) ?? []), ...(readers.floors.get(name) ?? [])]) {
    for (const [partition, offset] of read()) {
      const range = partitions[partition];
      if (range instanceof Refusal) refusal ??= range;
      else if (range !== undefined && offset > range.end)
        return `the group ${group} is at offset ${offset} of partition ${partition}, where ${base} ends at ${range.end}`;
    }
  }
  if (refusal !== undefined) throw refusal;
  return undefined;
}
