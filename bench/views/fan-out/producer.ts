/**
 * A producer that costs little, because it shares the machine with what is measured. It copies records that are already
 * encoded into batches, and speaks old versions of the requests, which have no tagged fields.
 *
 * It writes rows: one record for each partition, at the same offset in all. Record `row × partitions + partition` is the
 * one with that number in the cycle. The partitions of all bases are numbered through. It remembers each row's offset, so
 * that it can say what a reader must have got.
 */
import { setTimeout } from 'node:timers/promises';
import { readAddress } from '../../../src/config/broker-url.js';
import { BrokerConnection } from '../../../src/connectors/kafka/client/connection.js';
import { APIS } from '../../../src/connectors/kafka/protocol/apis.js';
import * as layout from '../../../src/engine/segment/kafka/layout.js';
import { varintBytes, writeVarint } from '../../../src/engine/segment/kafka/varints.js';
import { COMPRESSORS } from '../../../test/support/compressors.js';
import { sealBatch, varint } from '../../../test/support/kafka/kafka-writer.js';
import { RawWriter } from '../../../test/support/kafka/raw-writer.js';
import { CYCLE_RECORDS, type CycleRecord } from './workload.js';
import { TOPIC } from '../../../test/support/kafka/guarded-broker.js';

/** In the order of their numbers in a batch. */
export const COMPRESSIONS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
export const topicOf = (base: number): string => (base === 0 ? TOPIC : `${TOPIC}-${base}`);
/** In place of a row's offset. */
export const ABORTED = -1;

export interface ProducerOptions {
  readonly bases: number;
  /** Of each base. */
  readonly partitions: number;
  readonly compression: (typeof COMPRESSIONS)[number];
  readonly hasTransactions: boolean;
  /** True if it notes when it sends each record. */
  readonly isQuiet: boolean;
}

/** The defaults of Kafka's Java producer: `linger.ms` and `max.in.flight.requests.per.connection`. */
const LINGER_MS = 5;
const IN_FLIGHT_MAX = 5;
/** Keeps a late batch below the broker's limit of 1 MiB. */
export const BATCH_ROWS_MAX = 1000;
/** How often Kafka Streams commits with exactly-once processing. */
const TRANSACTION_MS = 100;
/** A backlog's transactions have as many rows as those of three partitions at 10,000 records a second. */
const TRANSACTION_ROWS = 333;
const ABORT_EVERY = 10;
const TRANSACTION_ID = 'bench';
const TIMEOUT_MS = 60_000;
const BASE_SEQUENCE_AT = layout.PRODUCER_EPOCH_AT + 2;
/** A record's length, attributes, time and offset take no more. */
const RECORD_HEAD_BYTES_MAX = 8;
/** The topic or the coordinator isn't ready yet, or the last transaction is still ending. */
const PASSING_ERRORS = new Set([3, 6, 14, 15, 16, 51]);
const RETRY_MS = 2;

interface Batch {
  readonly partition: number;
  readonly firstRow: number;
  readonly rows: number;
}

export class Producer {
  readonly cycle: readonly CycleRecord[];
  /** Of all bases together. */
  readonly partitions: number;
  readonly bases: number;
  /** By row. */
  readonly offsets: number[] = [];
  /** The offset after the last row. */
  endOffset = 0;
  /** Of the batches, as the broker stores them. */
  bytes = 0;
  /** Of those batches. When batches take turns, the last rows aren't in all partitions yet. */
  records = 0;
  /** By record. */
  private readonly sentTimesMs = new Map<number, number>();
  private readonly connection: BrokerConnection;
  private readonly options: ProducerOptions;
  /** Of each record in the cycle: its key, value and headers. */
  private readonly tails: readonly Buffer[];
  private readonly tailBytesMax: number;
  private readonly inFlight: Promise<void>[] = [];
  private identity = { id: -1n, epoch: -1 };
  private transactions = 0;
  /** Undefined while no transaction is open. */
  private transactionRow: number | undefined;

  private constructor(connection: BrokerConnection, cycle: readonly CycleRecord[], options: ProducerOptions) {
    this.connection = connection;
    this.cycle = cycle;
    this.options = options;
    this.partitions = options.bases * options.partitions;
    this.bases = options.bases;
    this.tails = cycle.map(tailOf);
    this.tailBytesMax = Math.max(...this.tails.map(({ length }) => length));
  }

  /** The topic must exist. */
  static async open(broker: string, cycle: readonly CycleRecord[], options: ProducerOptions): Promise<Producer> {
    const connection = await BrokerConnection.open(readAddress(broker)!, { tls: undefined, login: undefined });
    const producer = new Producer(connection, cycle, options);
    if (options.hasTransactions) await producer.register();
    return producer;
  }

  get rows(): number {
    return this.offsets.length;
  }

  /** Returns a record's place in the cycle. */
  placeOf(row: number, partition: number): number {
    return (row * this.partitions + partition) % CYCLE_RECORDS;
  }

  /** Is known only on a quiet topic. */
  sentAtMs(row: number, partition: number): number | undefined {
    return this.sentTimesMs.get(row * this.partitions + partition);
  }

  /** Writes as fast as the broker takes it. The last transaction is committed. */
  async fill(rows: number, batchRows: number): Promise<void> {
    for (const endRow = this.rows + rows; this.rows < endRow;) {
      if (this.rows - (this.transactionRow ?? this.rows) >= TRANSACTION_ROWS) await this.endTransaction();
      await this.send(Math.min(batchRows, endRow - this.rows));
    }
    await this.finish();
  }

  /** Writes each row when `dueMs` has passed, which is on the clock of `performance`. It catches up if it was held up. */
  async keepWriting(dueMs: (row: number) => number, stop: AbortSignal): Promise<void> {
    for (let commitAtMs = performance.now() + TRANSACTION_MS; !stop.aborted;) {
      await setTimeout(LINGER_MS);
      const nowMs = performance.now();
      if (nowMs >= commitAtMs) {
        commitAtMs = nowMs + TRANSACTION_MS;
        await this.endTransaction();
      }
      let rows = 0;
      while (rows < BATCH_ROWS_MAX && dueMs(this.rows + rows) <= nowMs) rows += 1;
      if (rows > 0) await this.send(rows);
    }
    await this.finish();
  }

  /**
   * Like `keepWriting`, but as Kafka's producers spread records without a key: a batch of `rows` goes to one partition, and
   * the next to the next. `dueMs` is called with the batch's first row.
   */
  async keepWritingInTurns(
    rows: number,
    dueMs: (row: number, partition: number) => number,
    stop: AbortSignal,
  ): Promise<void> {
    let [firstRow, next] = [this.rows, 0];
    while (!stop.aborted || next > 0) {
      await setTimeout(LINGER_MS);
      const nowMs = performance.now();
      const due: Batch[] = [];
      while (dueMs(firstRow, next) <= nowMs && (!stop.aborted || next > 0)) {
        if (next === 0) this.addRows(rows);
        due.push({ partition: next, firstRow, rows });
        next = (next + 1) % this.partitions;
        if (next === 0) firstRow += rows;
        // A request has one batch for each partition.
        if (due.length === this.partitions) await this.produce(due.splice(0));
      }
      if (due.length > 0) await this.produce(due);
    }
    await this.finish();
  }

  close(): void {
    this.connection.close();
  }

  private async finish(): Promise<void> {
    await this.endTransaction(true);
    await Promise.all(this.inFlight.splice(0));
  }

  private async send(rows: number): Promise<void> {
    if (this.options.hasTransactions && this.transactionRow === undefined) await this.beginTransaction();
    const firstRow = this.rows;
    this.addRows(rows);
    await this.produce(Array.from({ length: this.partitions }, (_, partition) => ({ partition, firstRow, rows })));
  }

  private addRows(rows: number): void {
    for (let row = 0; row < rows; row += 1) this.offsets.push(this.endOffset + row);
    this.endOffset += rows;
  }

  private async produce(batches: readonly Batch[]): Promise<void> {
    if (this.inFlight.length === IN_FLIGHT_MAX) await this.inFlight.shift();
    const { partitions: perBase } = this.options;
    const byTopic = new Map<string, Map<number, Batch>>();
    for (const batch of batches) {
      const topic = topicOf(Math.floor(batch.partition / perBase));
      byTopic.set(topic, (byTopic.get(topic) ?? new Map<number, Batch>()).set(batch.partition % perBase, batch));
    }
    const request = new RawWriter();
    if (this.options.hasTransactions) request.text(TRANSACTION_ID);
    else request.int16(-1);
    const allReplicas = -1;
    request.int16(allReplicas).int32(TIMEOUT_MS).int32(byTopic.size);
    for (const [topic, ofTopic] of byTopic) {
      request.text(topic).int32(ofTopic.size);
      for (const [index, { firstRow, rows, partition }] of ofTopic) {
        const batch = this.batchOf(firstRow, rows, partition);
        this.bytes += batch.length;
        this.records += rows;
        request.int32(index).bytes(batch);
      }
    }
    if (this.options.isQuiet) this.noteSending(batches);
    this.inFlight.push(this.ask('Produce', 7, request).then((reply) => this.confirm(reply, byTopic)));
  }

  private noteSending(batches: readonly Batch[]): void {
    const nowMs = performance.now();
    for (const { firstRow, rows, partition } of batches)
      for (let row = firstRow; row < firstRow + rows; row += 1)
        this.sentTimesMs.set(row * this.partitions + partition, nowMs);
  }

  /** The reply has each topic's name, and for each partition: index, error, base offset, time and start of the log. */
  private confirm(reply: Buffer, sent: ReadonlyMap<string, ReadonlyMap<number, Batch>>): void {
    for (let topics = reply.readInt32BE(0), at = 4; topics > 0; topics -= 1) {
      const nameEnd = at + 2 + reply.readInt16BE(at);
      const batches = sent.get(reply.toString('latin1', at + 2, nameEnd))!;
      const end = nameEnd + 4 + 30 * reply.readInt32BE(nameEnd);
      for (at = nameEnd + 4; at < end; at += 30) {
        const [error, offset] = [reply.readInt16BE(at + 4), Number(reply.readBigInt64BE(at + 6))];
        const expected = this.offsets[batches.get(reply.readInt32BE(at))!.firstRow];
        if (error !== 0) throw new Error(`Produce returned Kafka error ${error}`);
        if (offset !== expected) throw new Error(`The broker stored a batch at ${offset}, not at ${expected}.`);
      }
    }
  }

  private batchOf(firstRow: number, rows: number, partition: number): Uint8Array {
    const { compression, hasTransactions } = this.options;
    let batch = Buffer.allocUnsafe(layout.RECORDS_AT + rows * (RECORD_HEAD_BYTES_MAX + this.tailBytesMax));
    let at: number = layout.RECORDS_AT;
    for (let row = 0; row < rows; row += 1) {
      const tail = this.tails[this.placeOf(firstRow + row, partition)]!;
      at = writeVarint(batch, at, 2 + varintBytes(row) + tail.length);
      // No attributes, and the time of the batch.
      at = writeVarint(batch, batch.writeInt16BE(0, at), row);
      batch.set(tail, at);
      at += tail.length;
    }
    const head = batch.subarray(0, layout.RECORDS_AT).fill(0);
    if (compression === 'none') batch = batch.subarray(0, at);
    else batch = Buffer.concat([head, COMPRESSORS[compression](batch.subarray(layout.RECORDS_AT, at))]);
    const attributes = COMPRESSIONS.indexOf(compression) | (hasTransactions ? layout.TRANSACTIONAL_BIT : 0);
    const timeMs = BigInt(Date.now());
    batch.writeInt32BE(batch.length - layout.LENGTH_COUNTS_FROM, layout.LENGTH_AT);
    batch.writeInt8(2, layout.MAGIC_AT);
    batch.writeInt16BE(attributes, layout.BATCH_ATTRIBUTES_AT);
    batch.writeInt32BE(rows - 1, layout.LAST_OFFSET_DELTA_AT);
    batch.writeBigInt64BE(timeMs, layout.BASE_TIMESTAMP_AT);
    batch.writeBigInt64BE(timeMs, layout.MAX_TIMESTAMP_AT);
    batch.writeBigInt64BE(this.identity.id, layout.PRODUCER_ID_AT);
    batch.writeInt16BE(this.identity.epoch, layout.PRODUCER_EPOCH_AT);
    batch.writeInt32BE(hasTransactions ? firstRow : -1, BASE_SEQUENCE_AT);
    batch.writeInt32BE(rows, layout.RECORD_COUNT_AT);
    return sealBatch(batch);
  }

  private async register(): Promise<void> {
    const ofTransactions = 1;
    await this.insist('FindCoordinator', new RawWriter().text(TRANSACTION_ID).int8(ofTransactions));
    const reply = await this.insist('InitProducerId', new RawWriter().text(TRANSACTION_ID).int32(TIMEOUT_MS));
    this.identity = { id: reply.readBigInt64BE(6), epoch: reply.readInt16BE(14) };
  }

  private async beginTransaction(): Promise<void> {
    const request = this.aboutTransaction().int32(1).text(TOPIC).int32(this.partitions);
    for (let partition = 0; partition < this.partitions; partition += 1) request.int32(partition);
    // All partitions get the same error, and the last one's ends the reply.
    await this.insist('AddPartitionsToTxn', request, (reply) => reply.readInt16BE(reply.length - 2));
    this.transactionRow = this.rows;
  }

  private async endTransaction(commits = (this.transactions + 1) % ABORT_EVERY !== 0): Promise<void> {
    if (this.transactionRow === undefined) return;
    await Promise.all(this.inFlight.splice(0));
    await this.insist('EndTxn', this.aboutTransaction().int8(commits ? 1 : 0));
    if (!commits) this.offsets.fill(ABORTED, this.transactionRow);
    this.transactionRow = undefined;
    this.transactions += 1;
    // The marker takes an offset.
    this.endOffset += 1;
  }

  private aboutTransaction(): RawWriter {
    return new RawWriter().text(TRANSACTION_ID).int64(this.identity.id).int16(this.identity.epoch);
  }

  /** Asks in version 1 until the broker is ready. In most replies the error follows the throttle time. */
  private async insist(
    name: keyof typeof APIS,
    request: RawWriter,
    errorOf = (reply: Buffer): number => reply.readInt16BE(4),
  ): Promise<Buffer> {
    for (const untilMs = performance.now() + TIMEOUT_MS; ; await setTimeout(RETRY_MS)) {
      const reply = await this.ask(name, 1, request);
      const error = errorOf(reply);
      if (error === 0) return reply;
      if (!PASSING_ERRORS.has(error) || performance.now() > untilMs)
        throw new Error(`${name} returned Kafka error ${error}`);
    }
  }

  private ask(name: keyof typeof APIS, version: number, request: RawWriter): Promise<Buffer> {
    const api = { ...APIS[name], oldest: version, newest: version };
    return this.connection.send({ api, write: () => request.finish(), read: (reply) => reply });
  }
}

function tailOf({ key, value, headers }: CycleRecord): Buffer {
  const sized = (bytes: Uint8Array): Uint8Array[] => [varint(bytes.length), bytes];
  const texts = Object.entries(headers).flat();
  const noKey = varint(-1);
  return Buffer.concat([
    ...(key === undefined ? [noKey] : sized(Buffer.from(key))),
    ...sized(value),
    varint(texts.length / 2),
    ...texts.flatMap((text) => sized(Buffer.from(text))),
  ]);
}
