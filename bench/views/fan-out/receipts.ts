/**
 * What the readers got, and when. All of them append a line to one file for each record that they keep:
 *
 *   READER PARTITION OFFSET MARK
 *
 * The mark is the value's CRC-32C where all readers can tell it, and otherwise its length.
 *
 * During a run only the file's size is noted, every 2 ms. That costs the same for any number of records, and
 * wakes nobody. Afterwards the lines are compared with what was produced, and a line's position tells when it came.
 */
import { closeSync, fstatSync, openSync, readFileSync, rmSync, watch } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { crc32c } from '@node-rs/crc32';
import { ABORTED, type Producer } from './producer.js';
import type { Wish } from './workload.js';

/** Waking up takes about 60 µs, so this costs 3% of a core. */
const SAMPLE_MS = 2;
/** Readers that have written nothing for this long have hung. On two cores, a thousand need 30 s to connect by TLS. */
const SILENCE_MS_MAX = 90_000;
const WAIT_STEP_MS = 5;

/** Is called for each record that a reader must get. `atMs` is infinite if it never came. */
export type OnRecord = (reader: number, row: number, atMs: number, valueBytes: number, partition: number) => void;

export interface ReceiptForm {
  /** True if the readers get the values without HIDDEN_FIELDS. */
  readonly isRewritten: boolean;
  readonly hasChecksums: boolean;
  /** True if lines are so rare that each can wake this process, which tells their times within a fraction of a ms. */
  readonly isQuiet: boolean;
}

export class Receipts {
  readonly path: string;
  readonly hasChecksums: boolean;
  /** Open for appending. */
  readonly file: number;
  private readonly producer: Producer;
  private readonly wishes: readonly Wish[];
  /** By reader, and by place in the cycle. */
  private readonly wanted: readonly (readonly boolean[])[];
  /** By place in the cycle. */
  private readonly valueBytes: readonly number[];
  /** By place in the cycle. */
  private readonly marks: readonly number[];
  private readonly firstRow: number;
  private readonly sizes = [0];
  private readonly timesMs = [performance.now()];
  private readonly sampler: { close(): void };

  /** Reader `n` wants `wishes[n]` of base `n`, or of what is left of `n` after a division by the bases, from `firstRow` on. */
  constructor(path: string, producer: Producer, wishes: readonly Wish[], firstRow: number, form: ReceiptForm) {
    const { isRewritten, hasChecksums, isQuiet } = form;
    this.valueBytes = producer.cycle.map(({ value, rewrittenBytes }) => (isRewritten ? rewrittenBytes : value.length));
    this.marks = hasChecksums ? producer.cycle.map(({ value }) => crc32c(value)) : this.valueBytes;
    this.hasChecksums = hasChecksums;
    this.path = path;
    this.producer = producer;
    this.wishes = wishes;
    this.firstRow = firstRow;
    this.wanted = wishes.map(({ wants }) => producer.cycle.map(({ change, headers }) => wants(change, headers)));
    this.file = openSync(path, 'ax+');
    const sample = (): void => this.sample();
    this.sampler = (isQuiet ? watch(path, sample) : setInterval(sample, SAMPLE_MS)).unref();
  }

  /** The size that the file has once everything that was produced so far has arrived. */
  expectedBytes(): number {
    let bytes = 0;
    this.forEachWanted((reader, partition, row) => (bytes += this.lineOf(reader, partition, row).length + 1));
    return bytes;
  }

  /** Waits until the file has that size, the readers hang, or the time is over. Returns when it last grew. */
  async waitFor(bytes: number, waitMsMax = Infinity): Promise<number> {
    const startMs = performance.now();
    const untilMs = (): number =>
      Math.min(startMs + waitMsMax, Math.max(startMs, this.timesMs.at(-1)!) + SILENCE_MS_MAX);
    while (this.sizes.at(-1)! < bytes && performance.now() < untilMs()) await setTimeout(WAIT_STEP_MS);
    return this.timesMs.at(-1)!;
  }

  /**
   * Call it once the readers have ended. It throws unless each got exactly its records, in order, up to some offset in
   * each partition. Returns how many records were still to come after those.
   */
  check(onRecord: OnRecord): number {
    this.sample();
    const arrived = this.readLines();
    let unread = 0;
    this.forEachWanted((reader, partition, row) => {
      const [got, line] = [
        arrived.get(`${reader} ${partition % this.perBase}`)?.pop(),
        this.lineOf(reader, partition, row),
      ];
      if (got === undefined) unread += 1;
      else if (got.line !== line) throw new Error(`Expected the receipt "${line}", but found "${got.line}".`);
      onRecord(reader, row, got?.atMs ?? Infinity, this.valueBytesOf(partition, row), partition);
    });
    const surplus = [...arrived.values()].find(({ length }) => length > 0)?.pop();
    if (surplus !== undefined) throw new Error(`Expected no more receipts, but found "${surplus.line}".`);
    return unread;
  }

  close(): void {
    this.sampler.close();
    closeSync(this.file);
    rmSync(this.path);
  }

  private get perBase(): number {
    return this.producer.partitions / this.producer.bases;
  }

  private sample(): void {
    const { size } = fstatSync(this.file);
    if (size === this.sizes.at(-1)) return;
    this.sizes.push(size);
    this.timesMs.push(performance.now());
  }

  /** Returns the lines by reader and partition, the last one first. */
  private readLines(): Map<string, { line: string; atMs: number }[]> {
    const arrived = new Map<string, { line: string; atMs: number }[]>();
    let [position, sample] = [0, 0];
    for (const line of readFileSync(this.path, 'latin1').split('\n').slice(0, -1)) {
      position += line.length + 1;
      while (this.sizes[sample]! < position) sample += 1;
      const key = line.split(' ', 2).join(' ');
      if (!arrived.has(key)) arrived.set(key, []);
      arrived.get(key)!.push({ line, atMs: this.timesMs[sample]! });
    }
    for (const lines of arrived.values()) lines.reverse();
    return arrived;
  }

  /** Goes reader by reader. Asking each of a thousand readers about each record would take longer than a round. */
  private forEachWanted(visit: (reader: number, partition: number, row: number) => void): void {
    const { producer, wanted } = this;
    const readersAt = producer.cycle.map((_, place) => [...wanted.keys()].filter((reader) => wanted[reader]![place]));
    const recordsOf = wanted.map((): number[] => []);
    for (let row = this.firstRow; row < producer.rows; row += 1) {
      if (producer.offsets[row] === ABORTED) continue;
      for (let partition = 0; partition < producer.partitions; partition += 1) {
        const base = Math.floor(partition / this.perBase);
        for (const reader of readersAt[producer.placeOf(row, partition)]!)
          if (reader % producer.bases === base) recordsOf[reader]!.push(row * producer.partitions + partition);
      }
    }
    for (const [reader, records] of recordsOf.entries())
      for (const record of records)
        visit(reader, record % producer.partitions, Math.floor(record / producer.partitions));
  }

  private lineOf(reader: number, partition: number, row: number): string {
    const place = this.producer.placeOf(row, partition);
    const edited = this.wishes[reader]!.edited?.(this.producer.cycle[place]!.change);
    let mark = this.marks[place];
    if (edited !== undefined) mark = this.hasChecksums ? crc32c(edited) : edited.length;
    return `${reader} ${partition % this.perBase} ${this.producer.offsets[row]} ${mark}`;
  }

  private valueBytesOf(partition: number, row: number): number {
    return this.valueBytes[this.producer.placeOf(row, partition)]!;
  }
}
