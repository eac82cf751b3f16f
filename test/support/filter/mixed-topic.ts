/**
 * Records that name their schemas in every way, and a worker's cache with a registry behind it. The oracle and every
 * engine judge the records, and must agree.
 */
import assert from 'node:assert/strict';
import { schemaHash, type SchemaName, type SchemaSource } from '../../../src/engine/codec/schema-source.js';
import {
  MARK_KEY_LAST,
  MARK_NULL_PAYLOAD,
  MARK_ODD_HEADERS,
  RECORD_KEY_HEADER,
} from '../../../src/core/record/record-marks.js';
import { type Outcome, reasonOf, REJECTED, SCHEMA_PENDING } from '../../../src/core/record/verdict.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import type { EvaluatedRecord, RecordValues } from '../../../src/engine/filter/reference/record-values.js';
import type { RegexEngine } from '../../../src/engine/filter/text/regex.js';
import { sharedDecoders } from '../../../src/engine/scan/compile/payload-decoders.js';
import { SchemaCache } from '../../../src/engine/scan/compile/schema-cache.js';
import { storedHeaders } from '../../../src/engine/scan/preview/explained-record.js';
import { encodeHeaders, type HeaderInput } from '../../../src/engine/segment/header-encode.js';
import { beginStaged, gapsFor, type RecordBytes, stageBatch } from '../codec/staged-batch.js';
import { BATCH_RECORDS_MAX } from '../codec/walker-engine.js';
import { WALKER_ENGINES } from '../codec/walker-engines.js';
import { Seeded } from '../random/seeded.js';
import { storedRecord } from './oracle.js';
import { shown } from './program.js';
import { cachedRegexEngine } from './regex-engine.js';
import { avroSource } from './schema-verdicts.js';

/** Null is a JSON Schema. */
export type Schemas = ReadonlyMap<number, SchemaSource | null>;

export interface World {
  readonly folder?: Schemas;
  readonly registry?: Schemas;
  /** True if the registry is Glue's. Its UUIDs are the GUIDs. */
  readonly isGlue?: boolean;
  readonly idBytes?: 4 | 8;
}

/** Bytes are in hex, but text between backquotes stands for itself. A header that is a number is a u32. */
export interface TopicRecord {
  readonly payload: string | null;
  readonly key?: string;
  readonly headers?: readonly (readonly [key: string, value: string | number])[];
}

const TOPIC = 'aufträge';
export const PARTITION = 3;
const LIMITS = { maxPayloadBytes: 4096 };

export function bytesOf(written: string): Buffer {
  const parts = written.split('`');
  return Buffer.concat(
    parts.map((part, at) => (at % 2 ? Buffer.from(part) : Buffer.from(part.replaceAll(' ', ''), 'hex'))),
  );
}

export const hexId = (id: number, bytes = 4): string => id.toString(16).padStart(2 * bytes, '0');
/** Every schema of the registry has a GUID that ends in its id. */
export const hexGuid = (id: number): string => 'ab'.repeat(12) + hexId(id);
export const guidOf = (id: number): string => `abababab-abab-abab-abab-abab${hexId(id)}`;

export function avroRecord(name: string, fields: Record<string, unknown>): object {
  const list = Object.entries(fields).map(([field, type]) => ({ name: field, type }));
  return { type: 'record', name, namespace: 'shop', fields: list };
}

const PROTO = `syntax = "proto3"; package shop;
  message Order { int32 qty = 1; string tag = 2; } message Refund { int32 fee = 1; int32 qty = 2; }`;

/** In 1, the datum `0e 02 61` is qty 7 and tag "a". In 2 it is size 7. */
export const SHOP: Schemas = new Map<number, SchemaSource | null>([
  [1, avroSource(avroRecord('Order', { qty: 'int', tag: 'string' }))],
  [2, avroSource(avroRecord('Box', { size: 'int', tag: 'string' }))],
  [3, { kind: 'proto_text', text: PROTO, messageType: '' }],
  [4, null],
  [5, avroSource([avroRecord('Created', { qty: 'int' }), avroRecord('Cancelled', { qty: 'int' }), 'string'])],
  [6, avroSource({ type: 'bytes' })],
  [7, avroSource({ type: 'no such type' })],
  [8, avroSource(avroRecord('Order', { qty: 'long' }))],
]);

function stored({ payload, key, headers = [] }: TopicRecord): RecordBytes {
  const entries = [...headers, ...(key === undefined ? [] : [[RECORD_KEY_HEADER, key] as const])].map(
    ([name, value]): HeaderInput => ({
      key: name,
      value: typeof value === 'number' ? { kind: 'u32', value } : { kind: 'raw', value: bytesOf(value) },
    }),
  );
  const isOdd = entries.some(({ value }) => value.kind === 'raw' && value.value.length === 0);
  return {
    payload: bytesOf(payload ?? ''),
    headerBlock: encodeHeaders(entries, isOdd),
    marks:
      (payload === null ? MARK_NULL_PAYLOAD : 0) |
      (key === undefined ? 0 : MARK_KEY_LAST) |
      (isOdd ? MARK_ODD_HEADERS : 0),
  };
}

function evaluated(record: TopicRecord): EvaluatedRecord {
  const { headerBlock, payload, marks } = stored(record);
  const key = record.key === undefined ? null : bytesOf(record.key);
  return {
    ...storedRecord(headerBlock, payload, marks),
    ...storedHeaders(headerBlock, 0, headerBlock.length, marks),
    key,
    topic: TOPIC,
    partition: PARTITION,
  };
}

/** A worker that starts with nothing but the schemas that the filters list. */
export class Worker {
  readonly asked: SchemaName[] = [];
  readonly schemas: ReturnType<SchemaCache['seenBy']>;
  private readonly cache: SchemaCache;
  private readonly registry: Schemas | undefined;

  constructor({ folder = new Map(), registry, isGlue = false, idBytes = 4 }: World, filters: readonly LoweredFilter[]) {
    const local = [...folder].flatMap(([id, source]) => (source ? [{ id, source, hash: schemaHash(source) }] : []));
    this.registry = registry;
    this.cache = new SchemaCache(local, { hasRegistry: registry !== undefined, isGlue, idBytes, origin: '' });
    const listed = new Set(filters.flatMap(({ schemaRefs, readerSchema }) => schemaRefs.concat(readerSchema ?? [])));
    const fetched = [...listed].filter((id) => !folder.has(id));
    this.schemas = this.cache.seenBy(
      fetched.map((id) => ({ id, source: registry!.get(id) ?? null, guid: guidOf(id), bytes: 1, isFetched: true })),
    );
  }

  /** Runs `judge` until none of its outcomes waits for a schema. Each run is a new task. */
  settled(judge: () => readonly Outcome[]): readonly Outcome[] {
    const names: SchemaName[] = [];
    for (;;) {
      this.cache.learn({ answers: names.map((name) => ({ name, schema: this.answer(name) })), isFlooded: false });
      const outcomes = judge();
      if (outcomes.every((outcome) => reasonOf(outcome) !== SCHEMA_PENDING)) return outcomes;
      const wanted = this.cache.takeWanted();
      if (wanted.length === 0) throw new Error('a record waits, but no schema is wanted');
      names.push(...wanted);
      this.asked.push(...wanted);
    }
  }

  private answer(name: SchemaName) {
    const id = typeof name === 'number' ? name : Number.parseInt(name.slice(-8), 16);
    const isOfGlue = name === `glue:${guidOf(id)}`;
    const source = name === id || name === guidOf(id) || isOfGlue ? this.registry!.get(id) : undefined;
    return source === undefined ? null : { ...(!isOfGlue && { id }), source, bytes: 1 };
  }
}

/** Returns how the oracle reads a record, once the registry has answered. */
export function readingIn(world: World, filter: LoweredFilter, record: TopicRecord): RecordValues {
  const worker = new Worker(world, [filter]);
  const oracle = new Evaluator(filter, sharedDecoders(worker.schemas)(filter), cachedRegexEngine);
  worker.settled(() => [oracle.evaluate(evaluated(record), LIMITS)]);
  return oracle.read(evaluated(record), LIMITS)!;
}

/** Returns each record's results, such as "selected" or "fault malformed", and the names that each engine asked for. */
export function agreedIn(world: World, filters: readonly LoweredFilter[], records: readonly TopicRecord[]) {
  const ofOracle = new Worker(world, filters);
  const decodersOf = sharedDecoders(ofOracle.schemas);
  const oracles = filters.map((filter) => new Evaluator(filter, decodersOf(filter), cachedRegexEngine));
  const verdicts = records
    .map(evaluated)
    .map((record) => ofOracle.settled(() => oracles.map((oracle) => oracle.evaluate(record, LIMITS))).map(inWords));
  const asked = WALKER_ENGINES.map((engine) => {
    const worker = new Worker(world, filters);
    const program = compileProgram(filters, engine.programInputs(LIMITS), { finder: worker.schemas });
    program.topic = TOPIC;
    program.partition = PARTITION;
    for (const filter of filters.keys()) program.setActive(filter, true);
    for (let first = 0; first < records.length; first += BATCH_RECORDS_MAX) {
      const batch = records.slice(first, first + BATCH_RECORDS_MAX).map(stored);
      const staged = stageBatch(engine, batch, gapsFor(new Seeded(first), batch));
      for (const index of batch.keys()) {
        let candidates = new Set<number>();
        // The second round shows that no filter has spoiled the values of another.
        const order = [...filters.keys(), ...[...filters.keys()].toReversed()];
        const outcomes = worker.settled(() => {
          beginStaged(program, engine, staged, index);
          candidates = new Set(program.candidates.subarray(0, program.select()));
          return order.map((filter) => program.evaluate(filter));
        });
        for (const [at, filter] of order.entries()) {
          const wanted = verdicts[first + index]![filter]!;
          const found = candidates.has(filter) || wanted.startsWith('rejected') ? inWords(outcomes[at]!) : 'skipped';
          // A record that fails the filter's requirement is rejected without a look at the types.
          if (found === wanted || (found === 'rejected' && wanted === 'rejected type_mismatch')) continue;
          const { root, spans, codec, schemaRefs } = filters[filter]!;
          const what = `${spans?.get(root)?.text} as ${codec} [${schemaRefs}] on ${JSON.stringify(records[first + index])}`;
          throw new Error(`${engine.name}: ${found}, not ${wanted}: ${what}`);
        }
      }
    }
    return worker.asked;
  });
  return { verdicts, asked };
}

/**
 * Returns each record's candidates on the last engine. Throws unless, on every engine, evaluating only the candidates
 * gives the verdicts and counted reasons of a program without an index.
 */
export function candidatesIn(
  world: World,
  filters: readonly LoweredFilter[],
  records: readonly TopicRecord[],
  regex: RegexEngine = cachedRegexEngine,
): number[][] {
  const batch = records.map(stored);
  const candidates: number[][] = [];
  for (const engine of WALKER_ENGINES) {
    const [wanted, found] = [false, true].map((isIndexed) => {
      const worker = new Worker(world, filters);
      const options = { finder: worker.schemas, isIndexed, isCounting: true };
      const program = compileProgram(filters, { ...engine.programInputs(LIMITS), regex }, options);
      for (const filter of filters.keys()) program.setActive(filter, true);
      const staged = stageBatch(engine, batch, gapsFor(new Seeded(0), batch));
      return batch.map((_, index) =>
        worker.settled(() => {
          beginStaged(program, engine, staged, index);
          const own = (candidates[index] = [...program.candidates.subarray(0, program.select())]);
          assert.equal(new Set(own).size, own.length);
          const outcomes = filters.map((): Outcome => REJECTED);
          for (const filter of own) outcomes[filter] = program.evaluate(filter);
          return outcomes;
        }),
      );
    });
    for (const [index, record] of records.entries()) {
      const wrong = filters.find((_, filter) => found![index]![filter] !== wanted![index]![filter]);
      if (wrong)
        throw new Error(
          `${engine.name}: the index changes ${wrong.spans?.get(wrong.root)?.text} on ${JSON.stringify(record)}`,
        );
    }
  }
  return candidates;
}

function inWords(outcome: Outcome): string {
  const { verdict, reason } = shown(outcome);
  return reason === null ? verdict : `${verdict} ${reason}`;
}
