/**
 * Checks the base (source topic) of a view that is created on a write-locked topic which the catalog doesn't know
 * (docs/contract/filter-check.md). Such a topic is left from a view that the catalog has lost, and its groups'
 * committed offsets refer to the base that this view had.
 *
 * The topic doesn't name that base. So a wrong base is noticed only if its number of partitions differs, or if a
 * committed offset lies beyond its end.
 */
import { asRefusal, Refusal } from '../../core/error-codes.js';
import type { KafkaOffsetLookup } from '../../connectors/kafka/client/offset-lookup.js';
import { furthestOffsetOf } from '../../connectors/kafka/floor.js';
import { warning } from '../../api/findings.js';
import type { Warning } from '../../api/warnings.js';
import type { TopicAdmin } from './topic-admin.js';

export async function wrongBaseWarnings(
  admin: TopicAdmin,
  name: string,
  base: string,
  lookup: KafkaOffsetLookup,
): Promise<Warning[]> {
  const mismatch = await findMismatch(admin, name, base, lookup).catch(asRefusal);
  if (mismatch === undefined) return [];
  if (mismatch instanceof Refusal) {
    const hint = `Couldn't check that the offsets on ${name} fit ${base}. ${mismatch.problem.detail}`;
    return [warning('base_not_checked', hint)];
  }
  const hint =
    `The topic ${name} is left from a view that this catalog doesn't have, and ${base} doesn't seem to be its base: ` +
    `${mismatch}. On another base, its groups would skip or repeat records. Name the base that it had, or choose ` +
    'another name for the view.';
  return [warning('base_differs', hint)];
}

/** Describes the mismatch, if there is one. Throws a `Refusal` if the check can't be made. */
async function findMismatch(
  admin: TopicAdmin,
  name: string,
  base: string,
  lookup: KafkaOffsetLookup,
): Promise<string | undefined> {
  const [has, needs] = (await admin.topics([name, base])).map(({ leaders }) => leaders.length);
  if (has !== needs) return `their numbers of partitions are ${has} and ${needs}`;
  const readers = await lookup.readers();
  // The end offsets are requested second, so that no commit is newer than they are.
  const { partitions } = await lookup.ranges({ topic: base, isCommitted: false });
  let { refusal } = readers;
  for (const [group, read] of readers.commits.get(name) ?? []) {
    for (const [partition, offset] of read(furthestOffsetOf)) {
      const range = partitions[partition];
      if (range instanceof Refusal) refusal ??= range;
      else if (range !== undefined && offset > range.end)
        return `the group ${group} is at offset ${offset} of partition ${partition}, where ${base} ends at ${range.end}`;
    }
  }
  if (refusal !== undefined) throw refusal;
  return undefined;
}
