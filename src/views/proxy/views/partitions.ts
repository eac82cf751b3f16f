/**
 * Gives each view its source topic's partitions, leaders and epochs, in Metadata and DescribeTopicPartitions replies.
 */
import type { KafkaTopics } from '../../../server/catalog/views/views.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { DESCRIBE_TOPIC_PARTITIONS, METADATA, METADATA_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import type { TopicMetadata } from '../topic-ids.js';
import { findBases, TRY_AGAIN, type ViewCall } from './bases.js';

/** Empty lists of eligible leader replicas: Metadata doesn't report them, and Java's client can't read a null here. */
const NONE_ELIGIBLE = { eligible: [], lastEligible: [] };

/**
 * Replaces a leader that the reply's list of brokers lacks, because it started between the two Metadata requests. Given
 * its epoch without its address, librdkafka would never check that leader for log truncation, and would skip records.
 */
const NO_LEADER = { error: KAFKA_ERRORS.leaderNotAvailable, leaderId: -1, leaderEpoch: -1 };

/** Metadata has leader epochs from this version on. */
const EPOCHS_FROM = 7;

/** Returns undefined if the reply names no view. */
export async function showBases(call: ViewCall, body: Buffer, catalog: KafkaTopics): Promise<Uint8Array | undefined> {
  const { name, version } = call.request;
  // SAFETY: the two messages have the same names for all that is read here, and the rest is written as it was read.
  const messages = (name === 'Metadata' ? METADATA : DESCRIBE_TOPIC_PARTITIONS) as typeof METADATA;
  const reply = messages.reply.read(body, version);
  const views = reply.topics.flatMap((one) => (one.error === KAFKA_ERRORS.none && catalog.viewNamed(one.name!)) || []);
  if (views.length === 0 && (name !== 'Metadata' || version < EPOCHS_FROM)) return undefined;
  // The client's own request can't name the base: it may create topics, and only later versions show ids.
  const bases = await findBases(call, views, version >= METADATA_IDS_FROM ? reply.topics : []);
  const isListing = !messages.request.read(call.request.body, version).topics?.length;
  const others = reply.topics.flatMap((one) => (one.error || one.isInternal || bases.has(one.name!) ? [] : one.name!));
  const lost = isListing ? call.lostViews.known(others) : await call.lostViews.findLost(others);
  if (bases.size === 0 && lost.size === 0) return undefined;
  const brokers = name === 'Metadata' ? new Set(reply.brokers.map(({ nodeId }) => nodeId)) : undefined;
  const isUnlisted = (leaderId: number): boolean => leaderId >= 0 && brokers?.has(leaderId) === false;
  const topics = reply.topics.flatMap((topic) => {
    const base = bases.get(topic.name!);
    if (lost.has(topic.name!)) return withoutEpochs(topic);
    if (base === undefined) return topic;
    // On an error, librdkafka would drop the topic's partitions, and with them the positions that it hasn't committed.
    if (base.error === TRY_AGAIN && catalog.viewNamed(topic.name!)!.private) return withoutEpochs(topic);
    // Some clients fail a whole listing for one error, so a broker lists only topics that the client can use.
    if (base.error !== KAFKA_ERRORS.none) return isListing ? [] : { ...topic, ...withPartitions([], base.error) };
    // A group could read a partition that only the base has, but not commit there.
    const own = new Set(topic.partitions.decode().map(({ index }) => index));
    const shared = base.partitions!.decode().filter(({ index }) => own.has(index));
    const shown = shared.map((one) => (isUnlisted(one.leaderId) ? { ...one, ...NO_LEADER } : one));
    return { ...topic, ...withPartitions(shown, KAFKA_ERRORS.none) };
  });
  return messages.reply.write({ ...reply, topics }, version);
}

/** Hides a topic's leader epochs. Java remembers the highest one, and would later ignore a base with a lower epoch. */
function withoutEpochs(topic: TopicMetadata) {
  const partitions = topic.partitions.decode().map((one) => ({ ...one, leaderEpoch: -1 }));
  return { ...topic, ...withPartitions(partitions, topic.error) };
}

function withPartitions<One>(partitions: readonly One[], error: number) {
  return { error, partitions: { decode: () => partitions.map((one) => ({ ...one, ...NONE_ELIGIBLE })) } };
}
