/** Reads the status of one view or group, and tells where it reads and what the caller may do with it. */
import type { ConsumerGroup, GroupRights, GroupStatus, Me, ViewRights, Winnow } from '../../client/client.js';
import { groupOf, type DeliveryTarget } from '../deliver/target.js';
import { bytesText } from '../parts/format.js';
import { type TopicLocation, parseTopicLocation } from '../parts/place.js';
import { isPrivateView, isView, type GroupOrViewStatus } from './standing.js';

export const NO_FILTER_READ = 'You lack filter:read.';

export function byteRateText(rate: number | undefined): string {
  return `Byte rate: ${rate === undefined ? 'no limit' : `${bytesText(rate)} a second`}`;
}

export function targetOf(status: GroupOrViewStatus): DeliveryTarget {
  if (isView(status)) return { kind: 'view', name: status.name };
  return { kind: 'group', stream: status.stream, topic: status.topic, group: status.group };
}

export async function statusOf(winnow: Winnow, target: DeliveryTarget): Promise<GroupOrViewStatus> {
  if (target.kind === 'view') return winnow.view(target.name).status({ matchLag: true });
  const { stream, topic, group } = target;
  for await (const status of winnow.groups({ stream, topic, group })) return status;
  // The list doesn't say why it lacks a group. If there is no such group, this throws.
  await groupOf(winnow, target).info();
  throw new Error('You lack source:read on this group.');
}

/** Returns the group with its source and generation, which a skip and a reset need. */
export function groupAt(winnow: Winnow, status: GroupStatus): ConsumerGroup {
  return groupOf(winnow, status, { ...status.place, generation: status.identity.source_generation });
}

/** Returns the source topic. For groups and views behind the Kafka proxy, the broker's name is the stream's name. */
export function findSourceOfStatus(status: GroupOrViewStatus): TopicLocation | undefined {
  const { stream, topic } = status;
  return parseTopicLocation({
    stream,
    topic,
    ...(isView(status) || status.offsets_in_kafka ? { broker: stream } : status.place),
  });
}

export function rightsOn(me: Me, status: GroupOrViewStatus): Partial<GroupRights & ViewRights> {
  if (isView(status)) return me.onView(status.name, status.topic, { private: isPrivateView(status) });
  return me.onGroup(status, { isShared: status.saved_filter !== undefined });
}
