/** Shows when a broker expires commits, by means of groups that each commit once, about a second apart. */
import { vi } from 'vitest';
import type { KafkaClient } from '../../support/kafka/kafka-broker-client.js';

/** The shortest retention that Kafka allows. */
export const EXPIRY_SETTINGS = ['offsets.retention.minutes=1', 'offsets.retention.check.interval.ms=500'];

const PATIENCE = { timeout: 180_000, interval: 1000 };

export class ExpiryClock {
  readonly #client: KafkaClient;
  readonly #topic: string;
  /** The oldest comes first. */
  readonly #commits: { readonly group: string; readonly atMs: number }[] = [];

  constructor(client: KafkaClient, topic: string) {
    this.#client = client;
    this.#topic = topic;
  }

  /** Calls `eachSecond` until a commit that is made `afterMs` from now has expired. */
  async outlastCommits(afterMs: number, eachSecond: () => Promise<void>): Promise<void> {
    const fromMs = performance.now() + afterMs;
    await vi.waitUntil(async () => {
      const group = `${this.#topic}-canary-${this.#commits.length}`;
      await this.#client.commit({ group, topic: this.#topic, offset: 0 });
      this.#commits.push({ group, atMs: performance.now() });
      await eachSecond();
      const awaited = this.#commits.find(({ atMs }) => atMs >= fromMs);
      return awaited !== undefined && this.#hasExpired(awaited.group);
    }, PATIENCE);
  }

  /** After `outlastCommits`: waits until the broker has looked for old commits, at least `afterMs` from now. */
  async awaitCheck(afterMs: number): Promise<void> {
    while (await this.#hasExpired(this.#commits[0]!.group)) this.#commits.shift();
    const next = this.#commits.find(({ atMs }) => atMs > this.#commits[0]!.atMs + afterMs)!;
    await vi.waitUntil(() => this.#hasExpired(next.group), PATIENCE);
  }

  async #hasExpired(group: string): Promise<boolean> {
    return !(0 in (await this.#client.committed(group)));
  }
}
