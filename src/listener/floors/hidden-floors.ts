/** Takes floors out of a reply to OffsetFetch. A program may parse the metadata of its commits, and must find none. */
import { FLOOR_PREFIX, floorOf } from '../../kafka/floor.js';
import type { ValueOf } from '../../kafka/protocol/fields.js';
import { OFFSET_FETCH_FULL } from '../../kafka/protocol/group-messages.js';

type Topic = ValueOf<typeof OFFSET_FETCH_FULL.reply>['topics'][number];

/** A version has either the topic's name or its id. */
interface Floored extends Pick<Topic, 'name' | 'id'> {
  readonly partitions: readonly number[];
}

/** Returns the new reply, and the partitions that had a floor. Returns undefined if none had one. */
export function withoutFloors(body: Buffer, version: number): { body: Buffer; floored: Floored[] } | undefined {
  if (!body.includes(FLOOR_PREFIX)) return undefined;
  const floored: Floored[] = [];
  const hide = (topic: Topic): Topic => {
    const commits = topic.partitions.decode();
    const partitions = commits.filter((one) => floorOf(one) !== undefined).map(({ index }) => index);
    if (partitions.length === 0) return topic;
    floored.push({ name: topic.name, id: topic.id, partitions });
    const hidden = commits.map((one) => (floorOf(one) === undefined ? one : { ...one, metadata: '' }));
    return { ...topic, partitions: { decode: () => hidden } };
  };
  const reply = OFFSET_FETCH_FULL.reply.read(body, version);
  const topics = reply.topics.map(hide);
  const groups = reply.groups.map((group) => ({ ...group, topics: group.topics.map(hide) }));
  if (floored.length === 0) return undefined;
  return { body: Buffer.from(OFFSET_FETCH_FULL.reply.write({ ...reply, topics, groups }, version)), floored };
}
