/** A Kafka cluster as a {@link RemoteLog}. Its topics are in one stream, which has the cluster's name. */
import { JointRequests } from '../../../core/joint-requests.js';
import { JOINT_TOPICS_MAX } from '../../../core/limits/broker-limits.js';
import { LOOKUP_RETRY_MS_MAX } from '../../../core/limits/status-limits.js';
import type { FoundTopic, TopicName } from '../../../engine/source/files/listed-partition.js';
import type { RemoteLog, RemoteTopic } from '../../remote/remote-log.js';
import { unlessAborted } from '../../remote/retries.js';
import type { Storage } from '../../remote/storage.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { Arrivals } from './arrivals.js';
import { faultOf } from './broker-fault.js';
import { Cluster } from './cluster.js';
import { PartitionLog } from './partition-log.js';
import { isNoTopic, topicList } from './requests.js';
import { KafkaOffsetLookup } from './offset-lookup.js';
import { fetchStorage } from './topic-storage.js';
import { areViewTopics, markedViews, type ViewTopicAnswer, writtenTopics } from './view-topics.js';

export class KafkaLog extends Cluster implements RemoteLog {
  readonly format = 'kafka';
  readonly hasStreams = false;
  readonly hasTransactions = true;
  readonly #arrivals = new Arrivals(this);
  readonly #viewRequests = new JointRequests<string, ViewTopicAnswer>((names) => names.length < JOINT_TOPICS_MAX);

  async topics(only: string | undefined, signal: AbortSignal): Promise<FoundTopic[]> {
    const listed = await this.withRetries(signal, () => this.send(undefined, topicList(only)), LOOKUP_RETRY_MS_MAX);
    return listed.map(({ name, partitions }) => ({
      stream: this.name,
      topic: name,
      ids: [...Array(partitions).keys()],
    }));
  }

  partitionCount({ topic }: TopicName, signal: AbortSignal): Promise<number> {
    return this.withRetries(signal, async () => {
      const { error, leaders } = await this.topic(topic);
      if (isNoTopic(error)) return 0;
      if (error !== KAFKA_ERRORS.none) throw faultOf(error);
      return leaders.length;
    });
  }

  offsetLookup(signal: AbortSignal): KafkaOffsetLookup {
    return new KafkaOffsetLookup(this, signal);
  }

  open(
    { topic, isCommitted }: RemoteTopic,
    partition: number,
    signal: AbortSignal,
    isOfSearch?: boolean,
  ): Promise<PartitionLog> {
    return PartitionLog.open(this, { topic, partition, isCommitted }, signal, isOfSearch);
  }

  async isViewTopic(topic: string, isListed: boolean, signal: AbortSignal): Promise<boolean | undefined> {
    // The catalog lists it as a view, so check only that it has no record. Through Winnow's proxy it would have some.
    if (isListed) return (await this.withRetries(signal, () => writtenTopics(this, [topic]))).get(topic) !== true;
    const asked = this.#viewRequests.request('', topic, async (names) => {
      const answers = await areViewTopics(this, names);
      return names.map((name) => answers.get(name)!);
    });
    const answer = await unlessAborted(signal, asked);
    return answer === 'no_answer' ? undefined : answer === 'yes';
  }

  async servedViews(topics: readonly string[], signal: AbortSignal): Promise<string[]> {
    const views: string[][] = [];
    for (let at = 0; at < topics.length; at += JOINT_TOPICS_MAX) {
      const request = markedViews(topics.slice(at, at + JOINT_TOPICS_MAX));
      views.push(await this.withRetries(signal, () => this.send(undefined, request), LOOKUP_RETRY_MS_MAX));
    }
    return views.flat();
  }

  storage(topics: readonly TopicName[], until: AbortSignal): Promise<Storage[]> {
    const names = topics.map(({ topic }) => topic);
    return fetchStorage(this, names, until);
  }

  wait(topic: RemoteTopic, ends: ReadonlyMap<number, number>, signal: AbortSignal): Promise<void> {
    return this.#arrivals.wait(topic, ends, signal);
  }
}
