/** An Iggy server as a {@link RemoteLog}. Streams and topics are addressed by name, not by id. */
import { setTimeout as pause } from 'node:timers/promises';
import { LOOKUP_RETRY_MS_MAX } from '../../core/limits/status-limits.js';
import type { FoundTopic, TopicName } from '../../engine/source/files/listed-partition.js';
import type { RemoteLog } from '../remote/remote-log.js';
import { tryRequest, unlessAborted } from '../remote/retries.js';
import type { Storage } from '../remote/storage.js';
import { type Command, type PartitionSize, STREAMS, topicsOf } from './messages.js';
import { IggyPartition } from './partition.js';
import { IggyServer, isName } from './server.js';
import { IggyOffsetLookup } from './offset-lookup.js';

/** A poll can't wait for records, so a topic's end offsets are requested this often while any reader waits. */
const WAIT_STEP_MS = 100;

export class IggyLog extends IggyServer implements RemoteLog {
  readonly format = 'iggy_polled';
  readonly hasStreams = true;
  readonly hasTransactions = false;
  /** By topic, the next request for its end offsets, which all waiting readers share. It gives null if it fails. */
  readonly #looks = new Map<string, Promise<PartitionSize[] | null>>();

  async topics(_only: string | undefined, signal: AbortSignal, onlyStream?: string): Promise<FoundTopic[]> {
    const send = <Answer>(command: Command<Answer>): Promise<Answer> =>
      this.withRetries(signal, () => this.send(command), LOOKUP_RETRY_MS_MAX);
    const found: FoundTopic[] = [];
    for (const stream of onlyStream === undefined ? await send(STREAMS) : [onlyStream].filter(isName)) {
      // A failure must not name a stream that the caller hasn't named, because its grants may not cover it.
      const unnamed = onlyStream === undefined && { what: 'the topics of one of its streams' };
      for (const { topic, partitions } of await send({ ...topicsOf(stream), ...unnamed }))
        found.push({ stream, topic, ids: [...Array(partitions).keys()] });
    }
    return found;
  }

  async partitionCount(topic: TopicName, signal: AbortSignal): Promise<number> {
    return (await this.withRetries(signal, () => this.listed(topic)))?.length ?? 0;
  }

  offsetLookup(signal: AbortSignal): IggyOffsetLookup {
    return new IggyOffsetLookup(this, signal);
  }

  async open(
    { stream, topic }: TopicName,
    partition: number,
    signal: AbortSignal,
    isOfSearch?: boolean,
  ): Promise<IggyPartition> {
    const opened = await IggyPartition.open(this, { stream, topic, partition }, signal);
    opened.byteRate = isOfSearch === true ? this.byteRate : undefined;
    return opened;
  }

  async storage(topics: readonly TopicName[], until: AbortSignal): Promise<Storage[]> {
    const byStream = new Map<string, Map<string, Storage>>();
    for (const stream of new Set(topics.map((one) => one.stream))) {
      const streamTopics = await tryRequest(until, () => this.send(topicsOf(stream)));
      byStream.set(stream, new Map(streamTopics?.map(({ topic, storage }) => [topic, storage])));
    }
    return topics.map(({ stream, topic }) => byStream.get(stream)!.get(topic) ?? {});
  }

  async wait(topic: TopicName, ends: ReadonlyMap<number, number>, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const sizes = await unlessAborted(signal, this.#nextLook(topic)).catch(() => null);
      // A lower end also ends the wait, so a purge is noticed at once. If it is merely stale, that costs one scan.
      if ([...ends].some(([partition, end]) => sizes?.[partition]?.end !== end)) return;
    }
  }

  #nextLook(topic: TopicName): Promise<PartitionSize[] | null> {
    const key = JSON.stringify([topic.stream, topic.topic]);
    const look =
      this.#looks.get(key) ??
      pause(WAIT_STEP_MS).then(() => {
        this.#looks.delete(key);
        return this.listed(topic).catch(() => null);
      });
    this.#looks.set(key, look);
    return look;
  }
}
