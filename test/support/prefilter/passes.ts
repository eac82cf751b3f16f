/** Takes a log through the oracle, through the slices of a scan and through the fetch pass, with results of one shape. */
import { gzipSync } from 'node:zlib';
import { compressFrameSync } from 'lz4-napi';
import { schemaHash, type SchemaName, type SchemaSource } from '../../../src/engine/codec/schema-source.js';
import type { Kernel } from '../../../src/core/kernel.js';
import {
  MARK_KEY_LAST,
  MARK_NULL_PAYLOAD,
  MARK_ODD_HEADERS,
  RECORD_KEY_HEADER,
} from '../../../src/core/record/record-marks.js';
import { type Outcome, type Reason, REASON_NAMES } from '../../../src/core/record/verdict.js';
import type { LoweredFilter, Predicate } from '../../../src/engine/filter/ir.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import type { CompiledScan } from '../../../src/engine/scan/compile/compile.js';
import { sharedDecoders } from '../../../src/engine/scan/compile/payload-decoders.js';
import { noCounters } from '../../../src/engine/scan/counters.js';
import { runFetchTask } from '../../../src/views/tasks/fetch/run-fetch-task.js';
import * as fetched from '../../../src/views/tasks/fetch/fetch-task.js';
import { explainedRecord } from '../../../src/engine/scan/preview/explained-record.js';
import type { SliceRunner } from '../../../src/engine/scan/slice.js';
import { CONTROL_CELLS, type SliceBounds } from '../../../src/engine/scan/task.js';
import { encodeHeaders, type HeaderInput } from '../../../src/engine/segment/header-encode.js';
import { kafkaReader } from '../../../src/engine/segment/kafka/reader.js';
import { packedForThread } from '../../../src/api/msgpack.js';
import type { PageRecord } from '../../../src/api/page.js';
import { cachedRegexEngine } from '../filter/regex-engine.js';
import { storedBatches } from '../kafka/kafka-drain.js';
import { kafkaBatch } from '../kafka/kafka-writer.js';
import { newRunner, planOf, scanned, WIDE_BOUNDS } from '../scan/scan-harness.js';
import { requestOf } from '../scan/scan-requests.js';
import { drainBatches } from '../segment/batch-drain.js';
import { encodeIggySegment } from '../segment/iggy-frames.js';
import { encodeBatch } from '../segment/iggy-writer.js';
import { encodeNdjson } from '../segment/ndjson-lines.js';

export const PAYLOAD_BYTES_MAX = 4096;

export interface World {
  readonly folder?: ReadonlyMap<number, SchemaSource>;
  /** Null is a JSON Schema. */
  readonly registry?: ReadonlyMap<number, SchemaSource | null>;
  /** True if the registry is Glue's. Its UUIDs are the GUIDs. */
  readonly isGlue?: boolean;
  readonly payloadBytesMax?: number;
}

export const guidOf = (id: number): string => `abababab-abab-abab-abab-${id.toString(16).padStart(12, '0')}`;

/** Its offset is its index in the log. Only Kafka has keys and null payloads, and only Iggy can break headers. */
export interface LogRecord {
  readonly payload: Uint8Array | null;
  readonly headers?: readonly (readonly [key: string, value: Uint8Array | number])[];
  readonly hasBrokenHeaders?: boolean;
  readonly key?: Uint8Array;
  /** True if the payload is in an encoding that Winnow doesn't know, and so doesn't begin like its codec. */
  readonly isDisguised?: boolean;
}

export type SegmentFormat = 'ndjson' | 'iggy' | 'iggy_batch' | 'kafka';
export type FilterEntry = Readonly<Record<string, unknown>>;

export interface Segment {
  readonly format: SegmentFormat;
  readonly bytes: Uint8Array;
}

/** What one filter made of a log. */
export interface PassResult {
  /** Each record that was delivered, as its offset and its payload in base64. */
  readonly delivered: [number, string][];
  readonly leftOut: Record<string, number>;
  examined: number;
  unevaluated: number;
  dropped: number;
  unvalidated: number;
  fault?: { readonly offset: number; readonly reason: string };
}

export function noResult(): PassResult {
  return { delivered: [], leftOut: {}, examined: 0, unevaluated: 0, dropped: 0, unvalidated: 0 };
}

export function countLeftOut({ leftOut }: PassResult, reason: string, count = 1): void {
  leftOut[reason] = (leftOut[reason] ?? 0) + count;
}

export function base64Of(payload: Uint8Array | null): string {
  return Buffer.from(payload ?? []).toString('base64');
}

/** The header block of the record's plain frame. Kafka's headers are untyped, but for the two that Winnow reserves. */
function headerBlockOf({ headers = [], key, hasBrokenHeaders }: LogRecord, format: SegmentFormat): Uint8Array {
  const entries = [...headers, ...(key ? [[RECORD_KEY_HEADER, key] as const] : [])].map(
    ([name, value]): HeaderInput => {
      if (typeof value !== 'number') return { key: name, value: { kind: 'raw', value } };
      const isText = format === 'kafka' && !name.startsWith('agdx.');
      return { key: name, value: isText ? { kind: 'string', value: String(value) } : { kind: 'u32', value } };
    },
  );
  return Buffer.concat([encodeHeaders(entries, true), Buffer.from(hasBrokenHeaders === true ? [2, 9] : [])]);
}

const LZ4 = [3, (bytes: Uint8Array) => compressFrameSync(Buffer.from(bytes))] as const;
/** Kafka's batches take these in turn. The kernel unpacks LZ4 itself, but not gzip. */
const COMPRESSIONS = [{}, {}, { codec: LZ4 }, { codec: LZ4 }, { codec: [1, gzipSync] }] as const;

export function segmentOf(format: SegmentFormat, records: readonly LogRecord[], batchRecords = 100): Segment {
  if (format === 'ndjson') return { format, bytes: encodeNdjson(records.map(({ payload }) => payload!)) };
  const batches: Uint8Array[] = [];
  for (let first = 0; first < records.length; first += batchRecords) {
    const some = records.slice(first, first + batchRecords);
    if (format === 'kafka') {
      const written = some.map(({ payload, key = null, headers = [] }) => ({
        value: payload,
        key,
        headers: headers.map(([name, value]) => [name, typeof value === 'number' ? String(value) : value] as const),
      }));
      const compression = COMPRESSIONS[batches.length % COMPRESSIONS.length];
      batches.push(kafkaBatch({ baseOffset: first, records: written, ...compression }));
    } else {
      const written = some.map((record, index) => ({
        offset: first + index,
        payload: record.payload!,
        headers: headerBlockOf(record, format),
      }));
      batches.push(format === 'iggy' ? encodeIggySegment(written) : encodeBatch({ records: written }));
    }
  }
  return { format, bytes: Buffer.concat(batches) };
}

let tasks = 0;

/** A worker, and a main thread that answers its questions about schemas. */
export class TrialWorker {
  /** The pairs of a record and a filter that the prefilter has spared its scans. */
  ruledOut = 0;
  private readonly runner: SliceRunner;
  private readonly registry: World['registry'];
  private readonly asked = new Set<SchemaName>();

  constructor(
    { folder = new Map(), registry, isGlue = false, payloadBytesMax = PAYLOAD_BYTES_MAX }: World,
    kernel: Kernel | undefined,
  ) {
    this.registry = registry;
    this.runner = newRunner({
      kernel,
      payloadBytesMax,
      schemas: Array.from(folder, ([id, source]) => ({ id, source, hash: schemaHash(source) })),
      schemaOptions: { hasRegistry: registry !== undefined, isGlue, idBytes: 4, origin: '' },
    });
    const run = this.runner.run.bind(this.runner);
    this.runner.run = (task) => {
      const reply = this.asTask(() => run(task));
      if ('ok' in reply) this.ruledOut += reply.ok.counters.skippedByPrefilter;
      return reply;
    };
  }

  /** Throws a `Refusal` if a filter is not valid. */
  compiled(filters: readonly FilterEntry[]): CompiledScan {
    return this.runner.compiler.compiled(`trial-${tasks++}`, specOf(filters), noCounters());
  }

  /** Returns the oracle's outcome for each record. With `part`, it evaluates only that node of the filter. */
  judge(
    entry: FilterEntry,
    format: SegmentFormat,
    records: readonly LogRecord[],
    limits = this.runner.compiler.limits,
    part?: Predicate,
  ): [LoweredFilter, Outcome[]] {
    const { entries, schemas } = this.compiled([entry]);
    const { lowered } = entries[0]!;
    const oracle = new Evaluator(
      { ...lowered, root: part ?? lowered.root },
      sharedDecoders(schemas)(lowered),
      cachedRegexEngine,
    );
    const outcomeOf = (record: LogRecord): Outcome => {
      const { length } = record.payload ?? [];
      const bytes = Buffer.concat([record.payload ?? Buffer.of(), headerBlockOf(record, format)]);
      const marks =
        (record.payload === null ? MARK_NULL_PAYLOAD : 0) |
        (record.key === undefined ? 0 : MARK_KEY_LAST | MARK_ODD_HEADERS);
      const seen = explainedRecord(Infinity, bytes, 0, length, length, bytes.length, marks);
      for (;;) {
        const { size } = this.asked;
        const outcome = this.asTask(() => oracle.counted(oracle.evaluate(seen, limits), seen, limits));
        if (this.asked.size === size) return outcome;
      }
    };
    const outcomes = new Map(Array.from(new Set(records), (record) => [record, outcomeOf(record)]));
    return [lowered, records.map((record) => outcomes.get(record)!)];
  }

  scan(filters: readonly FilterEntry[], segment: Segment, bounds: SliceBounds = WIDE_BOUNDS): PassResult[] {
    const request = requestOf([segment], { filters: withIds(filters), pages: 0 });
    const { pages, filters: ends } = scanned([this.runner], request, { encoding: 'json', framed: true, bounds });
    return ends.map(({ id, totals, fault }) => ({
      delivered: pages
        .flatMap((page) => (page.id === id ? (page.records as PageRecord[]) : []))
        .map(({ offset, payload }) => [offset, (payload as string | null) ?? '']),
      leftOut: totals.left_out ?? {},
      examined: totals.examined,
      unevaluated: totals.unevaluated_count,
      dropped: totals.dropped,
      unvalidated: totals.unvalidated ?? 0,
      ...(fault && { fault: { offset: fault.offset!, reason: fault.reason } }),
    }));
  }

  /** Filters that stand at the same offset share a pass. */
  fetch(filters: readonly FilterEntry[], { bytes }: Segment, bounds: SliceBounds = WIDE_BOUNDS): PassResult[] {
    const batches = storedBatches(bytes);
    const scan = { scanKey: `trial-${tasks++}`, spec: specOf(filters), topic: 'orders', partition: 0, aborted: [] };
    const owner = { skips: [], ownerBytesMax: 2 ** 30, isFirst: true };
    const terms = { acquired: undefined, owner, cachedBytesMax: 2 ** 30, compression: 'none' as const };
    const control = new SharedArrayBuffer(4 * CONTROL_CELLS);
    const results = filters.map(noResult);
    const next = filters.map(() => 0);
    for (let from = 0; from <= batches.at(-1)!.lastOffset; from = Math.min(...next)) {
      const running = [...next.keys()].filter((filter) => next[filter] === from);
      const records = bytes.subarray(batches.find(({ lastOffset }) => lastOffset >= from)!.start);
      const job = { ...scan, ...terms, filters: running, answers: this.answers(), records, from };
      const [pass] = runFetchTask(this.runner, { kind: 'fetch', control, bounds, jobs: [job] }).passes;
      if ('problem' in pass! || pass!.end?.damage !== undefined) throw new Error(JSON.stringify(pass));
      for (const [index, filter] of running.entries())
        next[filter] = addFetched(results[filter]!, pass!, index) ?? from;
      const { fault, wanted = [] } = pass!.end ?? {};
      for (const name of wanted) this.asked.add(name);
      if (fault === undefined) continue;
      results[running[0]!]!.fault = { offset: fault.offset, reason: fault.reason };
      next[running[0]!] = Infinity;
    }
    return results;
  }

  private asTask<Result>(run: () => Result): Result {
    const { schemaCache } = this.runner.compiler;
    schemaCache.learn(this.answers());
    const result = run();
    for (const name of schemaCache.takeWanted()) this.asked.add(name);
    return result;
  }

  private answers(): fetched.FetchJob['answers'] {
    const answers = Array.from(this.asked, (name) => {
      const [id, source] =
        [...this.registry!].find(([one]) => [one, guidOf(one), `glue:${guidOf(one)}`].includes(name)) ?? [];
      const isOfGlue = String(name).startsWith('glue:');
      return { name, schema: id === undefined ? null : { ...(!isOfGlue && { id }), source: source ?? null, bytes: 1 } };
    });
    return { answers, isFlooded: false };
  }
}

function withIds(filters: readonly FilterEntry[]): object[] {
  return filters.map((filter, index) => ({ id: `f${index}`, ...filter }));
}

function specOf(filters: readonly FilterEntry[]): SharedArrayBuffer {
  const bytes = packedForThread(planOf(requestOf([], { filters: withIds(filters) })).spec);
  const shared = new SharedArrayBuffer(bytes.length);
  new Uint8Array(shared).set(bytes);
  return shared;
}

/** Returns the offset at which the filter goes on, or undefined if it made no progress. */
function addFetched(result: PassResult, pass: fetched.FetchPassReply, index: number): number | undefined {
  const { cells, starts } = pass;
  if (starts[index] === starts[index + 1]) return undefined;
  // Counts run from the start of the pass. A filter's bytes and pairs begin where those of the step before end.
  const last = (cell: number): number => cells[starts[index + 1]! - fetched.SECTION_CELLS + cell]!;
  const before = (cell: number): number =>
    starts[index] === starts[0] ? 0 : cells[starts[index]! - fetched.SECTION_CELLS + cell]!;
  const bytes = pass.bytes.subarray(before(fetched.SECTION_BYTES_END), last(fetched.SECTION_BYTES_END));
  const reader = kafkaReader({ partitionId: 0, baseOffset: 0, sealed: true, verifyChecksums: true });
  for (const { offset, value } of drainBatches(reader, bytes).records) result.delivered.push([offset, base64Of(value)]);
  for (let at = before(fetched.SECTION_LEFT_OUT_END); at < last(fetched.SECTION_LEFT_OUT_END); at += 2)
    countLeftOut(result, REASON_NAMES[pass.leftOut[at] as Reason], pass.leftOut[at + 1]);
  result.examined += last(fetched.CHECKPOINT_EXAMINED);
  result.unevaluated += last(fetched.SECTION_UNEVALUATED);
  result.dropped += last(fetched.SECTION_DROPPED);
  result.unvalidated += last(fetched.CHECKPOINT_UNVALIDATED);
  return last(fetched.CHECKPOINT_LAST_OFFSET) + 1;
}
