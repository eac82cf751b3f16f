/**
 * Waits until records arrive in some partitions of a cluster.
 *
 * All waiters on one broker share one long-polling Fetch. It has its own connection, because a broker answers in order
 * and scans must not queue behind it.
 *
 * Invariant: a wait may end without a new record, for example after any failure. The scan that follows reports errors.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { BrokerAddress } from '../../../config/broker-url.js';
import { BrokerFault, unlessAborted } from '../../remote/retries.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import type { Cluster } from './cluster.js';
import { readableEnd } from './fetch-ends.js';
import { FETCH_BY_NAME, type KafkaPartition } from './requests.js';

/** How long one Fetch waits, as in Kafka's own consumer. A new waiter joins the next Fetch. */
const FETCH_WAIT_MS = 500;

interface Waiter {
  readonly topic: string;
  /** By partition, the first offset that doesn't exist yet. */
  readonly ends: Map<number, number>;
  wake(): void;
}

export class Arrivals {
  private readonly cluster: Cluster;
  /** By connection. An entry exists as long as its loop of fetches runs. */
  private readonly waiters = new Map<string, Set<Waiter>>();

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** Resolves once one of the partitions has grown beyond its offset in `ends`, or `signal` aborts. */
  async wait(
    { topic, isCommitted }: Omit<KafkaPartition, 'partition'>,
    ends: ReadonlyMap<number, number>,
    signal: AbortSignal,
  ): Promise<void> {
    const joined: [Set<Waiter>, Waiter][] = [];
    const arrived = async (): Promise<void> => {
      const { leaders } = this.cluster.recentTopic(topic) ?? (await this.cluster.topic(topic));
      if (signal.aborted || [...ends.keys()].some((partition) => leaders[partition] === undefined)) return;
      await new Promise<void>((wake) => {
        for (const leader of new Set([...ends.keys()].map((partition) => leaders[partition]!))) {
          const waiter = { topic, wake, ends: new Map([...ends].filter(([id]) => leaders[id] === leader)) };
          joined.push([this.join(leader, isCommitted, waiter), waiter]);
        }
      });
    };
    try {
      if (!signal.aborted) await unlessAborted(signal, arrived());
    } catch (thrown) {
      if (!signal.aborted && !(thrown instanceof BrokerFault)) throw thrown;
    } finally {
      for (const [all, waiter] of joined) all.delete(waiter);
    }
  }

  private join(leader: BrokerAddress, isCommitted: boolean, waiter: Waiter): Set<Waiter> {
    const connectionName = `waiting ${isCommitted} ${leader.host}:${leader.port}`;
    const known = this.waiters.get(connectionName);
    if (known !== undefined) return known.add(waiter);
    const all = new Set([waiter]);
    this.waiters.set(connectionName, all);
    void (async () => {
      while (all.size > 0) {
        const currentWaiters = [...all];
        const woken = await this.fetch(leader, isCommitted, connectionName, currentWaiters).catch(() => currentWaiters);
        for (const one of woken) if (all.delete(one)) one.wake();
      }
      this.waiters.delete(connectionName);
    })();
    return all;
  }

  /** Sends one Fetch, and returns the waiters whose wait is over. */
  private async fetch(
    leader: BrokerAddress,
    isCommitted: boolean,
    connectionName: string,
    currentWaiters: Waiter[],
  ): Promise<Waiter[]> {
    const lowest = new Map<string, Map<number, number>>();
    for (const { topic, ends } of currentWaiters) {
      const offsets = lowest.get(topic) ?? new Map<number, number>();
      for (const [index, end] of ends) offsets.set(index, Math.min(end, offsets.get(index) ?? end));
      lowest.set(topic, offsets);
    }
    const topics = [...lowest].map(([name, offsets]) => ({
      name,
      partitions: [...offsets].map(([index, offset]) => ({ index, offset: BigInt(offset), bytesMax: 1 })),
    }));
    const fields = { waitMs: FETCH_WAIT_MS, bytesMin: 1, bytesMax: 1, isCommitted, topics };
    const fullWait = pause(FETCH_WAIT_MS, undefined, { ref: false });
    const request = FETCH_BY_NAME.createRequest(fields, (reply) => reply);
    const reply = await this.cluster.send(leader, request, connectionName);
    const reached = new Map<string, number>();
    for (const { name, partitions } of reply.topics) {
      for (const one of partitions) {
        const end = one.error === KAFKA_ERRORS.none ? Number(readableEnd(one, isCommitted)) : Infinity;
        reached.set(`${one.index} ${name}`, end);
      }
    }
    const woken = currentWaiters.filter(({ topic, ends }) =>
      [...ends].some(([index, end]) => (reached.get(`${index} ${topic}`) ?? 0) > end),
    );
    // A broker answers at once, and with nothing, while Winnow's quota is used up.
    if (woken.length === 0) await fullWait;
    return woken;
  }
}
