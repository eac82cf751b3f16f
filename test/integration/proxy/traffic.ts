/**
 * A transactional producer that writes to a compacted topic, and notes where the broker put each
 * committed record. About every third transaction is aborted.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { ConsumedRecord } from '../../support/consumers/protocol.js';
import type { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import type { Topic } from './scene.js';

/** Which of two filters select a record. */
export type Kind = 'old' | 'new' | 'both' | 'neither';

export interface Written {
  readonly record: ConsumedRecord;
  readonly kind: Kind;
  /** The number of its transaction. */
  readonly round: number;
}

/** One batch. It ends in rejected records, and its last is a tombstone. */
const KINDS: readonly Kind[] = ['neither', 'both', 'old', 'new', 'old', 'new', 'both', 'neither', 'neither'];

/** The pace of the traffic. Without a pause, the producer would take the processors from everyone else. */
const PAUSE_MS = 200;

export class Traffic {
  /** By `placeOf`. */
  readonly committed = new Map<string, Written>();
  /** A test may add to them while the producer runs. */
  partitions: readonly number[];
  /** The next transaction to begin. */
  round = 0;
  readonly #producer: KafkaClient;
  readonly #topic: string;

  constructor(producer: KafkaClient, { name, partitions }: Topic) {
    this.#producer = producer;
    this.#topic = name;
    this.partitions = partitions;
  }

  /** Writes while the event happens, and afterwards aborts one transaction and commits one. */
  async during(event: () => Promise<unknown>): Promise<void> {
    const ended = new AbortController();
    const write = async (): Promise<void> => {
      while (!ended.signal.aborted) {
        await this.transact();
        await pause(PAUSE_MS);
      }
    };
    await Promise.all([write(), event().finally(() => ended.abort())]);
    await this.transact('abort');
    await this.transact('commit');
  }

  async transact(end: 'commit' | 'abort' = this.round % 3 === 1 ? 'abort' : 'commit'): Promise<void> {
    const [topic, round] = [this.#topic, this.round++];
    const written: Written[] = [];
    for (const partition of this.partitions) {
      const records = KINDS.map((kind, index) => ({
        // The first four keys never come again, so compaction keeps a record of each kind.
        key: index < 4 ? `${round}-${index}` : `again-${index}`,
        value: index === KINDS.length - 1 ? null : JSON.stringify({ kind, round }),
        headers: [],
        timestamp: Date.now(),
      }));
      const offsets = await this.#producer.produce({ topic, partition, records, transaction: topic });
      for (const [index, kind] of KINDS.entries()) {
        written.push({ record: { ...records[index]!, partition, offset: offsets[index]! }, kind, round });
      }
    }
    await this.#producer.endTransaction(topic, end);
    if (end === 'commit') for (const one of written) this.committed.set(placeOf(one.record), one);
  }
}

export function placeOf({ partition, offset }: ConsumedRecord): string {
  return `${partition}@${offset}`;
}
