/**
 * Reads one partition of a Kafka cluster: its start, its end, and its batches in chunks.
 *
 * Invariant: all chunks come from the same topic. If it is deleted and recreated, further reads are refused with
 * `source_changed`, because the old offsets mean nothing in the new topic.
 */
import type { BrokerAddress } from '../../config/broker-url.js';
import { refuse } from '../../core/error-codes.js';
import type { LogChunk } from '../../source/log-chunk.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { BrokerFault, faultOf } from './broker-fault.js';
import type { Cluster } from './cluster.js';
import { chunkOf } from './log-chunk.js';
import {
  batchesFrom,
  isNoTopic,
  LOCAL_START,
  LOG_END,
  LOG_START,
  offsetsAt,
  type PartitionName,
  printedId,
} from './questions.js';

export class PartitionLog {
  /** As Kafka prints it; empty if the cluster gives topics none. */
  readonly topicId: string;
  private readonly cluster: Cluster;
  private readonly name: PartitionName;
  /** Undefined after a fault, which may mean that it has moved. */
  private leader: BrokerAddress | undefined;

  private constructor(cluster: Cluster, name: PartitionName, topicId: string, leader: BrokerAddress) {
    this.cluster = cluster;
    this.name = name;
    this.topicId = topicId;
    this.leader = leader;
  }

  /** Looks a partition up. Refuses `not_found` where there is none. */
  static async open(cluster: Cluster, name: PartitionName, signal: AbortSignal): Promise<PartitionLog> {
    const recent = cluster.recentTopic(name.topic);
    const known = recent?.leaders[name.partition];
    if (known !== undefined) return new PartitionLog(cluster, name, printedId(recent!.id), known);
    const { topicId, leader } = await cluster.settled(signal, () => placeOf(cluster, name));
    return new PartitionLog(cluster, name, topicId, leader);
  }

  /** The first offset that exists. */
  start(signal: AbortSignal): Promise<number> {
    return this.offsetAt(LOG_START, signal);
  }

  /** The offset after the last visible record: the last stable offset, or the high watermark for uncommitted reads. */
  end(signal: AbortSignal): Promise<number> {
    return this.offsetAt(LOG_END, signal);
  }

  /** Past the last offset that all replicas have, whatever the isolation: an open transaction doesn't hold it back. */
  highWatermark(signal: AbortSignal): Promise<number> {
    return this.asked(signal, (leader) => this.listOffsets(leader, LOG_END, { ...this.name, isCommitted: false }));
  }

  /** Returns the offset of the first record at or after `timeMs`, or −1. */
  offsetAt(timeMs: number, signal: AbortSignal): Promise<number> {
    return this.asked(signal, (leader) => this.listOffsets(leader, timeMs));
  }

  /**
   * Fetches batches from `fromOffset`, or from the log's start if that is higher. Returns up to `bytesMax`, but at
   * least one batch. Refuses with `source_changed` if the log ends before `fromOffset`.
   */
  async read(fromOffset: number, bytesMax: number, signal: AbortSignal): Promise<LogChunk> {
    const chunk = await this.asked(signal, (leader) => this.fetch(leader, fromOffset, bytesMax));
    if (chunk !== undefined) return chunk;
    const start = await this.start(signal);
    if (fromOffset < start) return this.read(start, bytesMax, signal);
    const end = await this.end(signal);
    return refuse(
      'source_changed',
      `Partition ${this.name.partition} of topic ${this.name.topic} ends at offset ${end}, before offset ${fromOffset}. Start at an earlier offset.`,
    );
  }

  /** Undefined if the log doesn't hold that offset. */
  private async fetch(leader: BrokerAddress, fromOffset: number, bytesMax: number): Promise<LogChunk | undefined> {
    const { cluster, name, topicId } = this;
    const fetched = await cluster.ask(leader, batchesFrom({ ...name, topicId }, fromOffset, bytesMax));
    if (fetched.error === KAFKA_ERRORS.offsetOutOfRange) return undefined;
    if (fetched.throttleMs > 0 && !('records' in fetched && fetched.records.length > 0)) {
      throw new BrokerFault(`holds records back for ${fetched.throttleMs} ms, because Winnow's quota is used up`);
    }
    if (fetched.error !== KAFKA_ERRORS.none || !('records' in fetched)) throw faultOf(fetched.error);
    const chunk = chunkOf(fetched, fromOffset, name.isCommitted);
    if (chunk.bytes.length > 0 || fromOffset >= chunk.end) return chunk;
    // An empty reply doesn't prove that those offsets are empty, and must not be mistaken for the end of the log.
    const localStart = await this.listOffsets(leader, LOCAL_START);
    if (fromOffset < localStart) throw new BrokerFault("doesn't get the records from its remote storage in time");
    throw new BrokerFault(`sends nothing from offset ${fromOffset} on, although its log goes up to ${chunk.end - 1}`);
  }

  private async listOffsets(leader: BrokerAddress, time: number, name: PartitionName = this.name): Promise<number> {
    const offsetOf = await this.cluster.ask(leader, offsetsAt(name, [name.partition], time));
    const { error, offset } = offsetOf(name.partition);
    if (error !== KAFKA_ERRORS.none) throw faultOf(error);
    return offset;
  }

  /** Sends a request to the leader, and looks the leader up again after a failure. */
  private asked<Result>(signal: AbortSignal, ask: (leader: BrokerAddress) => Promise<Result>): Promise<Result> {
    return this.cluster.settled(signal, async () => {
      const leader = this.leader ?? (await this.findLeader());
      // Forget the leader until it answers, in case it has moved.
      this.leader = undefined;
      const result = await ask(leader);
      this.leader = leader;
      return result;
    });
  }

  private async findLeader(): Promise<BrokerAddress> {
    const { topicId, leader } = await placeOf(this.cluster, this.name);
    if (topicId === this.topicId) return leader;
    return refuse(
      'source_changed',
      `Topic ${this.name.topic} was deleted and recreated while it was being read. Start a new scan.`,
    );
  }
}

/** Returns how many partitions a topic has. They are numbered from 0. A topic that isn't there yet has none. */
export function partitionCount(cluster: Cluster, topic: string, signal: AbortSignal): Promise<number> {
  return cluster.settled(signal, async () => {
    const { error, leaders } = await cluster.topic(topic);
    if (isNoTopic(error)) return 0;
    if (error !== KAFKA_ERRORS.none) throw faultOf(error);
    return leaders.length;
  });
}

async function placeOf(
  cluster: Cluster,
  { topic, partition }: PartitionName,
): Promise<{ readonly topicId: string; readonly leader: BrokerAddress }> {
  const { error, id, leaders } = await cluster.topic(topic);
  const [partitions, leader] = [leaders.length, leaders[partition]];
  if (isNoTopic(error)) {
    refuse('not_found', `Broker ${cluster.name} has no topic ${topic}.`, { field: '/source/topic' });
  }
  if (error !== KAFKA_ERRORS.none) throw faultOf(error);
  if (partition >= partitions) {
    const has = `it has ${partitions}, numbered from 0`;
    refuse('not_found', `Topic ${topic} of broker ${cluster.name} has no partition ${partition}: ${has}.`, {
      field: '/partition_id',
      limit: partitions - 1,
      given: partition,
    });
  }
  if (leader === undefined) throw new BrokerFault(`has no leader for partition ${partition} of topic ${topic}`);
  return { topicId: printedId(id), leader };
}
