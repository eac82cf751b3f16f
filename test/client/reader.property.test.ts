/**
 * What a reader promises (docs/contract/clients.md §4), over random logs that grow, page sizes, finish orders, lost and
 * repeated messages, restarts of the service and crashes of the reader:
 *
 * - every matching record is delivered at least once, in order within its partition;
 * - the stored offset never passes a record that was not finished;
 * - after a crash delivery resumes at the first record that is not stored as done;
 * - no more than `maxUnackedPages` pages of a partition wait.
 */
import { expect, it } from 'vitest';
import { Connection } from '../../src/client/connection.js';
import { ReaderBuilder } from '../../src/client/reader-builder.js';
import type { GroupReader } from '../../src/client/reader.js';
import type { ScanPage } from '../../src/client/page.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../support/fuzz-mode.js';
import { Seeded } from '../support/random/seeded.js';
import { GROUP } from '../support/client/simulated-group.js';
import { type Mishap, SimulatedService, type SimulatedRecord } from '../support/client/simulated-service.js';
import { VirtualTimer } from '../support/client/virtual-timer.js';

const MISHAPS: readonly Mishap[] = ['refused', 'request lost', 'reply lost', 'reply cut'];

class Trial {
  private readonly random: Seeded;
  private readonly timer = new VirtualTimer();
  private readonly service: SimulatedService;
  private readonly mishaps: number;
  private readonly maxUnackedPages: number;
  private reader: GroupReader;
  /** By partition: offsets that the application has finished, whichever reader they came from. */
  private readonly finished: Set<number>[];
  /** Pages of this reader that are not finished, with the offsets that are left. */
  private open: { page: ScanPage; left: Set<number> }[] = [];
  private lastDelivered: Map<number, number> = new Map();
  deliveries = 0;

  constructor(seed: number) {
    this.random = new Seeded(seed);
    const partitions = 1 + this.random.below(3);
    this.service = new SimulatedService(new Map(Array.from({ length: partitions }, (_, id) => [id, []])));
    this.finished = Array.from({ length: partitions }, () => new Set());
    this.mishaps = this.random.pick([0, 0.1, 0.3]);
    this.maxUnackedPages = 1 + this.random.below(4);
    this.service.mishap = () => (this.random.chance(this.mishaps) ? this.random.pick(MISHAPS) : undefined);
    this.grow();
    this.reader = this.newReader();
  }

  async run(): Promise<void> {
    for (let step = 0; step < 60; step++) {
      await this.step();
      this.checkStored();
    }
    this.service.mishap = () => undefined;
    await this.finishAll();
    for (let page = await this.read(6000); page !== undefined; page = await this.read(6000)) await this.finishAll();
    await this.timer.until(this.reader.close());
    for (const [partitionId, log] of this.service.logs) {
      expect([...this.finished[partitionId]!].toSorted((a, b) => a - b)).toEqual(deliverable(log));
      expect(this.service.stored.get(partitionId)).toBe(log.at(-1)?.offset);
    }
  }

  private async step(): Promise<void> {
    const choice = this.random.next();
    if (choice < 0.4) await this.read(this.random.pick([0, 1200]));
    else if (choice < 0.8) await this.finishSome();
    else if (choice < 0.9) this.grow();
    else if (choice < 0.93) this.service.key++;
    else if (choice < 0.96) this.joinAgain();
    else this.crash();
  }

  private newReader(): GroupReader {
    const { fetch } = this.service;
    const connection = new Connection({ address: 'http://simulated', fetch, timer: this.timer });
    const builder = new ReaderBuilder(connection, GROUP);
    for (const partitionId of this.service.logs.keys()) builder.partition(partitionId);
    return builder
      .count(1 + this.random.below(5))
      .maxExamined(1 + this.random.below(12))
      .maxUnackedPages(this.maxUnackedPages)
      .idleInterval(1000)
      .build();
  }

  /** What the dead reader was doing does not matter any more; only what is stored does. */
  private crash(): void {
    this.reader = this.newReader();
    this.forget();
  }

  private joinAgain(): void {
    this.reader.rejoin();
    this.forget();
  }

  private forget(): void {
    this.open = [];
    this.lastDelivered = new Map();
  }

  private grow(): void {
    for (const log of this.service.logs.values()) {
      let next = (log.at(-1)?.offset ?? -1) + 1;
      for (let added = this.random.below(20); added > 0; added--) {
        if (this.random.chance(0.1)) next += this.random.below(5);
        const outcome = this.random.pick(['matched', 'rejected', 'rejected', 'dropped', 'unevaluated'] as const);
        log.push({ offset: next++, outcome });
      }
    }
  }

  private async read(timeoutMs: number): Promise<ScanPage | undefined> {
    const page = await this.timer.until(this.reader.nextPage({ timeoutMs }).catch(passing));
    if (page === undefined) return undefined;
    const { partitionId, offsets } = page;
    const log = deliverable(this.service.logs.get(partitionId)!);
    const before = this.lastDelivered.get(partitionId) ?? this.service.stored.get(partitionId) ?? -1;
    // In order and without a hole: exactly the records that follow what came before.
    expect(offsets).toEqual(log.filter((offset) => offset > before).slice(0, offsets.length));
    this.lastDelivered.set(partitionId, offsets.at(-1)!);
    this.open.push({ page, left: new Set(offsets) });
    this.deliveries += offsets.length;
    const waiting = this.open.filter((one) => one.page.partitionId === partitionId);
    expect(waiting.findIndex(({ left }) => left.size > 0)).toBeGreaterThanOrEqual(0);
    expect(waiting.slice(waiting.findIndex(({ left }) => left.size > 0)).length).toBeLessThanOrEqual(
      this.maxUnackedPages,
    );
    return page;
  }

  private async finishSome(): Promise<void> {
    const waiting = this.open.filter(({ left }) => left.size > 0);
    if (waiting.length === 0) return;
    const { page, left } = this.random.pick(waiting);
    const record = this.random.pick(page.records);
    const choice = this.random.next();
    if (choice < 0.7) {
      this.note(page.partitionId, [record.offset]);
      await this.sent(this.reader.ack(record));
    } else if (choice < 0.9) {
      this.note(page.partitionId, [...left]);
      await this.sent(this.reader.ackPage(page));
    } else {
      const earlier = this.open.filter((one) => one.page.partitionId === page.partitionId);
      this.note(
        page.partitionId,
        earlier.flatMap((one) => [...one.left].filter((offset) => offset <= record.offset)),
      );
      await this.sent(this.reader.ackThrough(record));
    }
  }

  private async finishAll(): Promise<void> {
    for (const { page, left } of this.open.toReversed()) {
      this.note(page.partitionId, [...left]);
      await this.sent(this.reader.ackPage(page));
    }
    this.open = [];
  }

  private note(partitionId: number, offsets: readonly number[]): void {
    for (const offset of offsets) {
      this.finished[partitionId]!.add(offset);
      for (const one of this.open) if (one.page.partitionId === partitionId) one.left.delete(offset);
    }
  }

  /** An acknowledgment may fail for good; what it says then goes with the next one. */
  private sent(acknowledgment: Promise<void>): Promise<void> {
    return this.timer.until(acknowledgment.catch(passing));
  }

  private checkStored(): void {
    for (const [partitionId, log] of this.service.logs) {
      const stored = this.service.stored.get(partitionId) ?? -1;
      const finished = this.finished[partitionId]!;
      expect(deliverable(log).filter((offset) => offset <= stored && !finished.has(offset))).toEqual([]);
    }
  }
}

function deliverable(log: readonly SimulatedRecord[]): number[] {
  return log.filter(({ outcome }) => outcome === 'matched' || outcome === 'unevaluated').map(({ offset }) => offset);
}

/** Takes a failure that may pass for no answer; every other one is a fault of the reader. */
function passing(error: { readonly retryable?: boolean }): undefined {
  if (error.retryable !== true) throw error;
}

const firstSeed = fuzzSeed(1);

it(
  `delivers at least once, in order, and never stores past an unfinished record, from seed ${firstSeed} on`,
  async () => {
    const trials = fuzzScale(40, 20_000);
    let deliveries = 0;
    for (let seed = firstSeed; seed < firstSeed + trials; seed++) {
      const trial = new Trial(seed);
      try {
        await trial.run();
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
      deliveries += trial.deliveries;
    }
    expect(deliveries).toBeGreaterThan(trials * 20);
  },
  FUZZ_SUITE.timeout,
);
