/**
 * Refuses what a view can't do, such as Produce, with errors that no client retries. The source topic never sees it.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import type { KafkaTopics } from '../../../server/catalog/views/views.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import {
  ADD_PARTITIONS_TO_TXN,
  DELETE_RECORDS,
  DESCRIBE_PRODUCERS,
} from '../../../connectors/kafka/protocol/messages.js';
import { PRODUCE, PRODUCE_TOPICS } from '../../../connectors/kafka/protocol/messages.js';
import { findBases, type ViewCall } from './bases.js';

export interface Refused {
  /** The request without its views. Undefined if nothing is left for the broker. */
  readonly rest: Uint8Array | undefined;
  /** Makes the client's reply from the broker's reply to `rest`. */
  complete(reply?: Buffer): Uint8Array;
}

const READ_ONLY = { error: KAFKA_ERRORS.invalidTopic, errorMessage: 'This topic is a view, which can only be read.' };

/** The views that a Produce or an AddPartitionsToTxn names, also by the id of a topic that was created again. */
export function viewsWritten({ request, topicNamed }: ViewCall, catalog: KafkaTopics): StoredView[] {
  const { name, version, body } = request;
  const { topics } = (name === 'Produce' ? PRODUCE_TOPICS : ADD_PARTITIONS_TO_TXN).request.read(body, version);
  return topics.flatMap((one) => catalog.viewWithId(one.id) ?? catalog.viewNamed(topicNamed(one.id) ?? one.name) ?? []);
}

export function refuseProduce(
  { request: { version, body }, topicNamed }: ViewCall,
  views: readonly StoredView[],
): Refused {
  const request = PRODUCE_TOPICS.request.read(body, version);
  const keys = new Set(views.flatMap(({ name, topic_id }) => [name, topic_id]));
  const isView = ({ name, id }: { name: string; id: string }): boolean => keys.has(topicNamed(id) ?? (name || id));
  const kept = request.topics.filter((topic) => !isView(topic));
  const failed = request.topics.filter(isView).map(({ name, id, partitions }) => ({
    name,
    id,
    partitions: partitions.map(({ index }) => ({ index, baseOffset: -1n, ...READ_ONLY })),
  }));
  return {
    rest: kept.length === 0 ? undefined : PRODUCE_TOPICS.request.write({ ...request, topics: kept }, version),
    complete(sent) {
      const reply = sent && PRODUCE.reply.read(sent, version);
      const topics = { decode: () => [...(reply?.topics.decode() ?? []), ...failed] };
      return PRODUCE.reply.write({ ...reply, topics }, version);
    },
  };
}

/**
 * Refuses AddPartitionsToTxn. A view's write-locked placeholder topic would reject the marker that ends a transaction,
 * which would then stay open on its other topics. As in a broker, no partition is added if one can't be. After this
 * error a producer can abort, and go on.
 */
export function refuseTransaction({ request: { version, body } }: ViewCall, views: readonly StoredView[]): Refused {
  const names = new Set(views.map(({ name }) => name));
  const topics = ADD_PARTITIONS_TO_TXN.request.read(body, version).topics.map(({ name, partitions }) => {
    const error = names.has(name) ? KAFKA_ERRORS.topicForbidden : KAFKA_ERRORS.notAttempted;
    return { name, partitions: partitions.map((index) => ({ index, error })) };
  });
  const noTags = new Uint8Array(version < ADD_PARTITIONS_TO_TXN.api.flexibleFrom ? 0 : 1);
  return { rest: undefined, complete: () => ADD_PARTITIONS_TO_TXN.reply.write({ topics, rest: noTags }, version) };
}

/**
 * Replaces the broker's answers for views in DeleteRecords and DescribeProducers. Those do no harm at a view's empty
 * placeholder topic. But clients send them to the source topic's leader, and would retry its "not the leader" until
 * they time out. Returns undefined if the reply names no view.
 */
export async function refuseAfter(call: ViewCall, body: Buffer, catalog: KafkaTopics): Promise<Uint8Array | undefined> {
  const { name, version } = call.request;
  // SAFETY: the two messages have the same names for all that is read here, and the rest is written as it was read.
  const messages = (name === 'DeleteRecords' ? DELETE_RECORDS : DESCRIBE_PRODUCERS) as typeof DELETE_RECORDS;
  const reply = messages.reply.read(body, version);
  const bases = await findBases(
    call,
    reply.topics.flatMap((topic) => catalog.viewNamed(topic.name) ?? []),
  );
  const topics = reply.topics.map((topic) =>
    bases.has(topic.name)
      ? { ...topic, partitions: topic.partitions.map(({ index }) => ({ index, ...READ_ONLY })) }
      : topic,
  );
  return bases.size === 0 ? undefined : messages.reply.write({ ...reply, topics }, version);
}
