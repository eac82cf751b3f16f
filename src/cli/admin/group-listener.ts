/** The lines of `winnow group show` for a group that reads through the Kafka listener. */
import type { GroupObject } from '../../client/change.js';
import { WinnowError } from '../../client/errors.js';
import type { GroupStatus } from '../../wire/group-status.js';
import type { ServiceAccess } from './service-command.js';

/** Returns none if the status isn't available. For example, an administrator may see a group but not its status. */
export async function listenerMembers(
  { winnow }: ServiceAccess,
  { stream, topic, group }: GroupObject,
): Promise<[string, string][]> {
  try {
    for await (const status of winnow.groups({ stream, topic, group })) return membersOf(status);
  } catch (thrown) {
    if (!(thrown instanceof WinnowError)) throw thrown;
  }
  return [];
}

function membersOf({ offsets_in_kafka, listener, partitions }: GroupStatus): [string, string][] {
  if (offsets_in_kafka !== true) return [];
  const members: [string, string][] = [['offsets', 'in Kafka: it reads through the listener']];
  if (listener !== undefined) {
    members.push(
      ['records', `${listener.records_examined} examined, ${listener.records_matched} matched`],
      [
        'bytes',
        `${listener.bytes_examined} examined, ${listener.bytes_returned} sent, ${listener.bytes_avoided} avoided`,
      ],
    );
    for (const { partition_id, offset } of listener.last_offsets)
      members.push(['judged', `partition ${partition_id} up to ${offset}`]);
  }
  for (const { stuck, last_fault: fault } of partitions) {
    if (stuck) members.push(['stuck', `partition ${fault!.partition_id} at ${fault!.offset}: ${fault!.reason}`]);
  }
  return members;
}
