/** Warns that deleting a group loses the offsets that Winnow stores. Offsets committed in Kafka aren't deleted. */
import type { Winnow } from '../../client/winnow.js';
import { runningFinding } from '../../api/running-groups.js';
import type { Finding } from '../../api/filter-request.js';
import { note } from '../../api/findings.js';
import { unless } from '../admin/service-command.js';

export async function groupDeletionFindings(winnow: Winnow, names: readonly string[]): Promise<Finding[]> {
  const [stream = '', topic = '', group = ''] = names;
  const found = await unless(Array.fromAsync(winnow.groups({ stream, topic, group })));
  if (found === undefined) return [runningFinding([], { detail: "The group's status can't be read." })!];
  const stored = found.filter(({ offsets_in_kafka }) => !offsets_in_kafka);
  const offsets = stored
    .flatMap(({ partitions }) => partitions)
    .flatMap(({ partition_id, stored_offset }) =>
      stored_offset === undefined ? [] : `${partition_id}:${stored_offset + 1}`,
    );
  if (offsets.length === 0) return [];
  const hint = `Deleting the group removes its offsets. Its next records are, as partition:offset: ${offsets.join(', ')}.`;
  const running = runningFinding(stored);
  return [note('offsets_removed', hint), ...(running ? [running] : [])];
}
