/** The whole service in front of a mock cluster with records, and a clock that a test can put forward. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, vi } from 'vitest';
import { cel, type FilterDefinition, Winnow } from '../../../../src/client/client.js';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import { SHARED_LAG_MS_MAX } from '../../../../src/core/limits/fetch-filter-limits.js';
import { FetchMetrics } from '../../../../src/server/metrics/fetch-metrics.js';
import { type LogLine, serviceWith, stat, type TestService } from '../../../support/http-service.js';
import { LogBroker } from '../../../support/kafka/log-broker.js';
import type { Appending, ModelLog } from '../../../support/kafka/model-log.js';
import { ANY_MISTAKE } from '../../../support/overrule.js';
import { until } from '../relay/stage.js';
import { Consumer, type Terms } from './consumer.js';

/** The user of `kafka.broker`. */
export const LOGIN = 'service';

/** This wait is longer than a test may take. So if such a Fetch is answered, it was woken. */
export const SLEEPING = { waitMs: 600_000 } as const;

export interface StageOptions {
  /** Keys of `[kafka]`. */
  readonly kafka?: Record<string, string>;
  readonly env?: () => Record<string, string>;
  /** True if `kafka.broker` has no login. */
  readonly isAnonymous?: boolean;
  readonly nodes?: number;
  readonly workerUrl?: URL;
}

/** Selects the records of one kind, and stops at any that is broken. */
export function only(kind: string): FilterDefinition {
  return { ...cel`kind == ${kind}`, validate: 'all' };
}

/** A record of that kind, or a broken one for `!`. */
export function recordOf(kind: string, padding = 0): string {
  return kind === '!' ? '{"kind":' : JSON.stringify({ kind, text: '-'.repeat(padding) });
}

/** A base topic. Its views are called after it. */
export class Base {
  readonly name: string;
  readonly #stage: Stage;

  constructor(stage: Stage, name: string) {
    this.#stage = stage;
    this.name = name;
  }

  log(partition = 0): ModelLog {
    return this.#stage.broker.log(this.name, partition);
  }

  /** Appends a batch, with one record for each character of `kinds`. */
  write(kinds: string, { partition = 0, padding = 0, ...how }: Appending & Writing = {}): void {
    const records = kinds.split('').map((kind) => recordOf(kind, padding));
    this.log(partition).append(records, how);
  }

  async view(label: string, filter = only(label), isPrivate = false): Promise<string> {
    const name = `${this.name}-${label}`;
    const { fetches } = this.#stage.broker;
    const known = fetches.length;
    await this.#stage.winnow.view(name).create(this.name, filter, { ...ANY_MISTAKE, private: isPrivate });
    // Tests count what readers cost the broker, so forget the check's sample.
    fetches.push(...fetches.splice(known).filter(({ isOwn, bytesMin }) => !isOwn || bytesMin > 0));
    return name;
  }

  /** Creates a view for each kind, and returns a consumer of each that waits at the end of partition 0. */
  async follow(kinds: string, terms: Partial<Terms> = {}): Promise<Consumer[]> {
    const consumers: Consumer[] = [];
    for (const kind of kinds)
      consumers.push(await this.#stage.open({ [await this.view(kind)]: this.log().end }, terms));
    await Promise.all(consumers.map((consumer) => consumer.poll()));
    return consumers;
  }

  /** In each round, `write` gives each reader one match, and all read it. Returns the broker's bytes ÷ those written. */
  async costOf(readers: readonly Consumer[], write: () => void, rounds = 10): Promise<number> {
    const [sent, written] = [this.bytesSent(), this.log().bytes];
    for (let round = 0; round < rounds; round++) {
      const reads = readers.map((reader) => reader.read(reader.got.length + 1, SLEEPING));
      write();
      await Promise.all(reads);
    }
    return (this.bytesSent() - sent) / (this.log().bytes - written);
  }

  bytesSent(login?: 'own' | 'client'): number {
    return this.#stage.broker.bytesSent(this.name, login);
  }

  /** From now on, the broker answers no Fetch that waits for new records. The one that waits now ends with the next change. */
  hangLoop(): void {
    const isOver = new Promise((resolve) => onTestFinished(() => resolve(undefined)));
    this.#stage.broker.beforeFetch = ({ bytesMin, isOwn }) => (isOwn && bytesMin > 0 ? isOver : undefined);
  }

  /** Resolves when a Fetch of Winnow's login waits at the broker for more records. */
  async untilAwaited(): Promise<void> {
    await until(() => expect(this.#stage.broker.waitingFor(this.name, 'own')).not.toEqual([]));
  }
}

interface Writing {
  readonly partition?: number;
  readonly padding?: number;
}

export class Stage {
  broker!: LogBroker;
  service!: TestService;
  winnow!: Winnow;
  /** Another replica with the same catalog can use these. */
  env!: Record<string, string>;
  #skippedMs = 0;
  #bases = 0;
  /** The proxy's memory. A service with keys wouldn't show its gauges to this class. */
  #pools: Parameters<FetchMetrics['watchPool']>[] = [];

  /** Runs for the tests of the enclosing `describe`. They fail if the service logs a fault of its own, or holds memory at the end. */
  constructor({ kafka = {}, env, isAnonymous, nodes = 1, workerUrl }: StageOptions = {}) {
    // oxlint-disable-next-line typescript/unbound-method
    const { nowMs } = PROCESS_CLOCK;
    let folder: string;
    beforeAll(async () => {
      PROCESS_CLOCK.nowMs = () => nowMs() + this.#skippedMs;
      folder = mkdtempSync(join(tmpdir(), 'winnow-sharing-'));
      this.broker = await LogBroker.start(nodes);
      const { address } = this.broker;
      const broker = isAnonymous ? address : `kafka://${LOGIN}:secret@${address}?sasl=plain`;
      const settings = Object.entries({ broker, fetch_once: 'true', settle_time: '0ms', ...kafka });
      this.env = {
        ...this.broker.env,
        ...Object.fromEntries(settings.map(([key, value]) => [`WINNOW_KAFKA_${key.toUpperCase()}`, value])),
        WINNOW_CATALOG_FILE: join(folder, 'catalog.db'),
        ...env?.(),
      };
      const watching = vi.spyOn(FetchMetrics.prototype, 'watchPool');
      this.service = await serviceWith(this.env, workerUrl && { workerUrl });
      this.#pools = [...watching.mock.calls];
      watching.mockRestore();
      this.winnow = new Winnow({ address: this.service.address });
    });
    afterEach(() => {
      this.broker.beforeFetch = () => undefined;
      expect(this.service.lines.splice(0).filter(isOwnFault)).toEqual([]);
    });
    afterAll(async () => {
      try {
        await this.#untilNothingIsHeld();
      } finally {
        await this.service.close();
        this.broker.stop();
        // If a spy on this clock were restored later, it would bring the skipped time back.
        vi.restoreAllMocks();
        PROCESS_CLOCK.nowMs = nowMs;
        rmSync(folder, { recursive: true });
      }
    });
  }

  base(partitions = 1): Base {
    const name = `topic${++this.#bases}`;
    this.broker.add(name, { partitions });
    return new Base(this, name);
  }

  open(positions: Record<string, number>, terms: Partial<Terms> = {}): Promise<Consumer> {
    return Consumer.open(this.service.kafkaAddress!, positions, terms);
  }

  /** Ages all that the service remembers. Its timers aren't moved. */
  skipTime(ms: number): void {
    this.#skippedMs += ms;
  }

  /** Returns the sum of the series of `winnow_kafka_NAME` that have these labels. */
  metric(name: string, labels: Record<string, string> = {}): Promise<number> {
    return stat(this.service, `winnow_kafka_${name}`, labels);
  }

  /** A missing `release` shows here, long before it would stall a reader. Results count as held only while they are new. */
  async #untilNothingIsHeld(): Promise<void> {
    expect(this.#pools).not.toEqual([]);
    await until(() => {
      this.skipTime(SHARED_LAG_MS_MAX);
      for (const [name, { figures }] of this.#pools) expect(figures.heldBytes, `held in the pool ${name}`).toBe(0);
    });
  }
}

function isOwnFault({ message }: LogLine): boolean {
  return /^(Kafka listener|worker|catalog) fault$/.test(message);
}
