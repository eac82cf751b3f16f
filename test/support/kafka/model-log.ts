/**
 * One partition of a mock cluster: its batches, transactions and leader epochs, and what a broker makes of them. It keeps
 * the log of every past epoch, and what retention has deleted, so that a test can judge any reply.
 */
import { kafkaBatch, type KafkaBatchInput, type KafkaRecordInput } from './kafka-writer.js';

const [TRANSACTIONAL, CONTROL] = [0x10, 0x20];
const LEADER_EPOCH_AT = 12;

export interface ModelRecord {
  readonly offset: number;
  readonly value: string | Uint8Array;
}

export interface ModelBatch {
  readonly first: number;
  /** The offset after it. */
  readonly next: number;
  readonly epoch: number;
  /** None in a transaction's marker. */
  readonly records: readonly ModelRecord[];
  readonly bytes: Buffer;
  /** Only in a transaction. */
  readonly producer?: number | undefined;
  readonly outcome?: 'commit' | 'abort';
}

export interface Appending extends Pick<KafkaBatchInput, 'codec'> {
  /** Begins this producer's transaction, or goes on with it. */
  readonly producer?: number;
  /** So many offsets before it have no batch, as after compaction. */
  readonly gap?: number;
  /** The key, the headers and the time of each of its records. */
  readonly each?: Pick<KafkaRecordInput, 'key' | 'headers' | 'timestamp'>;
  /** Changes its bytes. */
  readonly damage?: (bytes: Buffer) => unknown;
}

interface Transaction {
  readonly producer: number;
  readonly first: number;
  /** Its marker's offset. Infinity while it is open. */
  last: number;
  outcome?: 'commit' | 'abort';
}

/** The log as the leader of one epoch has it. */
export class EpochLog {
  readonly epoch: number;
  readonly leader: number;
  readonly batches: ModelBatch[] = [];
  /** Holds the high watermark back. */
  replicated = Infinity;
  /** Where each epoch up to this one began. */
  readonly #starts: readonly { epoch: number; offset: number }[];
  readonly #transactions: Transaction[] = [];
  readonly #transactionOf = new Map<ModelBatch, Transaction>();

  /** It begins with the batches of `before` that end at `cut` or earlier. */
  constructor(leader: number, before?: EpochLog, cut = Infinity) {
    this.epoch = before === undefined ? 0 : before.epoch + 1;
    this.leader = leader;
    for (const batch of before?.batches ?? []) if (batch.next <= cut) this.add(batch);
    const kept = before === undefined ? [] : before.#starts.filter(({ offset }) => offset < this.end);
    this.#starts = [...kept, { epoch: this.epoch, offset: this.end }];
  }

  get end(): number {
    return this.batches.at(-1)?.next ?? 0;
  }

  get open(): Transaction[] {
    return this.#transactions.filter(({ outcome }) => outcome === undefined);
  }

  /** The high watermark, or the last stable offset. */
  endFor(isCommitted: boolean): number {
    return Math.min((isCommitted ? this.open[0]?.first : undefined) ?? this.end, this.replicated);
  }

  add(batch: ModelBatch): void {
    this.batches.push(batch);
    const { producer, first, outcome } = batch;
    if (producer === undefined) return;
    let transaction = this.open.find((one) => one.producer === producer);
    if (transaction === undefined) this.#transactions.push((transaction = { producer, first, last: Infinity }));
    if (outcome !== undefined) Object.assign(transaction, { last: first, outcome });
    this.#transactionOf.set(batch, transaction);
  }

  /** The batches that a broker may send for an offset. */
  batchesFrom(offset: number, isCommitted: boolean): ModelBatch[] {
    const end = this.endFor(isCommitted);
    return offset >= end ? [] : this.batches.filter(({ next }) => next > offset && next <= end);
  }

  /** What a consumer's program gets. */
  recordsFrom(offset: number, isCommitted: boolean): ModelRecord[] {
    return this.batchesFrom(offset, isCommitted)
      .filter((batch) => !isCommitted || this.#transactionOf.get(batch)?.outcome !== 'abort')
      .flatMap(({ records }) => records.filter((record) => record.offset >= offset));
  }

  /** As ListOffsets answers a time. It looks only at each batch's highest time. */
  firstSince(timeMs: number, start: number): { offset: number; timeMs: bigint } {
    const timeOf = ({ bytes }: ModelBatch): bigint => bytes.readBigInt64BE(35);
    const found = this.batches.find((batch) => batch.next > start && timeOf(batch) >= timeMs);
    return found ? { offset: Math.max(found.first, start), timeMs: timeOf(found) } : { offset: -1, timeMs: -1n };
  }

  /** The aborted transactions that overlap these offsets, in the order in which they ended. */
  abortedIn(from: number, next: number): Transaction[] {
    return this.#transactions
      .filter(({ outcome, first, last }) => outcome === 'abort' && last >= from && first < next)
      .sort((a, b) => a.last - b.last);
  }

  /** The answer to OffsetForLeaderEpoch: the newest epoch up to `asked`, and where it ends. */
  epochEnd(asked: number): { epoch: number; end: number } {
    return {
      epoch: this.#starts.findLast(({ epoch }) => epoch <= asked)?.epoch ?? asked,
      end: this.#starts.find(({ epoch }) => epoch > asked)?.offset ?? this.end,
    };
  }

  /** Set if a reader has got records that this log doesn't have. Its last batch was written in `lastEpoch`. */
  divergence(offset: number, lastEpoch: number): { epoch: number; end: number } | undefined {
    const found = this.epochEnd(lastEpoch);
    return lastEpoch >= 0 && (found.epoch < lastEpoch || found.end < offset) ? found : undefined;
  }
}

export class ModelLog {
  /** By epoch. */
  readonly epochs: EpochLog[];
  /** The first offset that retention has left. */
  start = 0;
  readonly #onChange: () => void;

  constructor(leader: number, onChange: () => void) {
    this.epochs = [new EpochLog(leader)];
    this.#onChange = onChange;
  }

  get now(): EpochLog {
    return this.epochs.at(-1)!;
  }

  get end(): number {
    return this.now.end;
  }

  get bytes(): number {
    return this.now.batches.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** Appends one batch. A null takes an offset but leaves no record, as after compaction. */
  append(
    values: readonly (string | Uint8Array | null)[],
    { producer, codec, gap = 0, each, damage }: Appending = {},
  ): void {
    const first = this.end + gap;
    const records = values.flatMap((value, at) => (value === null ? [] : [{ value, ...each, offset: first + at }]));
    const more = { ...(codec && { codec }), attributes: producer === undefined ? 0 : TRANSACTIONAL };
    this.#add({ first, next: first + values.length, records, producer }, records, more);
    damage?.(this.now.batches.at(-1)!.bytes);
    this.#onChange();
  }

  /** Appends one batch of records with their own keys and headers. `recordsFrom` leaves out its tombstones. */
  appendRecords(
    given: readonly KafkaRecordInput[],
    { producer, codec }: Pick<Appending, 'codec' | 'producer'> = {},
  ): void {
    const first = this.end;
    const records = given.flatMap(({ value }, at) => (value === null ? [] : [{ value, offset: first + at }]));
    const more = { ...(codec && { codec }), attributes: producer === undefined ? 0 : TRANSACTIONAL };
    this.#add({ first, next: first + given.length, records, producer }, given, more);
    this.#onChange();
  }

  endTransaction(producer: number, outcome: 'commit' | 'abort'): void {
    const marker = { key: Uint8Array.of(0, 0, 0, Number(outcome === 'commit')), value: new Uint8Array(6) };
    this.#add({ first: this.end, next: this.end + 1, records: [], producer, outcome }, [marker], {
      attributes: TRANSACTIONAL | CONTROL,
    });
    this.#onChange();
  }

  /** True if an open transaction has had an abort marker, which an unclean election has cut off. */
  wasAborted({ first }: Transaction): boolean {
    const batch = this.now.batches.find((one) => one.first === first)!;
    const logs = this.epochs.filter(({ batches }) => batches.includes(batch));
    return logs.some((log) => log.abortedIn(first, first + 1).some((one) => one.first === first));
  }

  /** Begins an epoch. After an unclean election, the leader lacks the batches that reach `cut`. */
  elect(leader = this.now.leader, cut = Infinity): void {
    this.epochs.push(new EpochLog(leader, this.now, cut));
    this.start = Math.min(this.start, this.end);
    this.#onChange();
  }

  #add(
    batch: Omit<ModelBatch, 'epoch' | 'bytes'>,
    records: readonly KafkaRecordInput[],
    more: Partial<KafkaBatchInput>,
  ): void {
    const { epoch } = this.now;
    const place = { baseOffset: batch.first, lastOffset: batch.next - 1, producerId: BigInt(batch.producer ?? -1) };
    const bytes = kafkaBatch({ ...more, ...place, records }) as Buffer;
    bytes.writeInt32BE(epoch, LEADER_EPOCH_AT);
    this.now.add({ ...batch, epoch, bytes });
  }
}
