/**
 * Compares the program with the oracle on seeded random `net` and `iii` filters, on every engine, with and without the
 * many-filter index. They share one program with `laser` filters, so shared decoding is tested too.
 */
import { plainDecoder } from '../../../src/engine/codec/codecs.js';
import { decodeJson } from '../../../src/engine/codec/json/decode.js';
import type { Value } from '../../../src/engine/codec/value.js';
import { DEPTH_MAX, PAYLOAD_BYTES_MAX } from '../../../src/core/limits/limits.js';
import { type Outcome, REASON_NAMES, reasonOf, VERDICT_NAMES, verdictOf } from '../../../src/core/record/verdict.js';
import type { FilterOptions } from '../../../src/engine/filter/dialect/compiled-filter.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import type { EvaluationLimits, LoweredFilter } from '../../../src/engine/filter/ir.js';
import { compileProgram, type Program } from '../../../src/engine/filter/compiled/program.js';
import { explainedRecord } from '../../../src/engine/scan/preview/explained-record.js';
import { loweredIn } from './languages.js';
import { shown } from './program.js';
import { breakCbor, encodeCbor } from '../random/random-cbor.js';
import { randomFilter } from '../random/random-filter.js';
import { randomIiiDocument, randomIiiFilter } from '../random/random-iii-filter.js';
import { breakJson } from '../random/random-json.js';
import { randomNetFilter } from '../random/random-net.js';
import { maybeOdd, randomRecord } from '../random/random-record.js';
import { cachedRegexEngine } from './regex-engine.js';
import { Seeded } from '../random/seeded.js';
import { beginStaged, gapsFor, type RecordBytes, stageBatch } from '../codec/staged-batch.js';
import type { WalkerEngine } from '../codec/walker-engine.js';
import { WALKER_ENGINES } from '../codec/walker-engines.js';

const FILTERS_PER_PROGRAM = 12;
const RECORDS_PER_PROGRAM = 40;
/** Few, so that most pairs are of the language at hand. */
const GUESTS_PER_PROGRAM = 2;

/** What a run met. */
export interface LanguageSpread {
  pairs: number;
  readonly verdicts: Map<string, number>;
  readonly reasons: Map<string, number>;
}

interface Written {
  readonly dialect: string;
  readonly text: string;
  readonly filter: LoweredFilter;
}

export type TwoValued = 'net' | 'iii';

/** Compares at least `pairs` pairs of filter and record. Throws an `Error` that names everything where one differs. */
export function runLanguageDifferential(dialect: TwoValued, seed: number, pairs: number): LanguageSpread {
  const random = new Seeded(seed);
  const spread: LanguageSpread = { pairs: 0, verdicts: new Map(), reasons: new Map() };
  while (spread.pairs < pairs) {
    // A depth of the caller's, or each language's own; small payloads reach every fault.
    const limits: EvaluationLimits = { maxPayloadBytes: 600, ...(random.chance(0.5) ? { maxDepth: 5 } : {}) };
    const codec = dialect === 'iii' && random.chance(0.3) ? 'cbor' : 'json';
    const own = Array.from({ length: 1 + random.below(FILTERS_PER_PROGRAM) }, () => writtenIn(dialect, codec, random));
    const guests = Array.from({ length: random.below(GUESTS_PER_PROGRAM + 1) }, () =>
      writtenIn(random.pick(['net', 'iii', 'laser']), 'json', random),
    );
    const written = [...own, ...guests];
    const records = Array.from({ length: RECORDS_PER_PROGRAM }, () =>
      maybeOdd(random, recordFor(dialect, codec, random)),
    );
    const filters = written.map(({ filter }) => filter);
    const names = written.map(({ dialect: name, text }) => `seed ${seed}, ${name} filter ${text}`);
    for (const outcomes of compareFilters(filters, records, limits, random, names)) {
      for (const outcome of outcomes.slice(0, own.length)) {
        spread.pairs += 1;
        count(spread.verdicts, VERDICT_NAMES[verdictOf(outcome)]);
        count(spread.reasons, REASON_NAMES[reasonOf(outcome)]);
      }
    }
  }
  return spread;
}

/**
 * Judges every record with every filter, in the oracle and in one program over each engine, with and without an index.
 * Returns the outcomes by record and filter; throws an `Error` that names everything where one differs.
 */
export function compareFilters(
  filters: readonly LoweredFilter[],
  records: readonly RecordBytes[],
  limits: EvaluationLimits,
  random: Seeded,
  names: readonly string[] = filters.map((_, i) => `filter ${i}`),
): readonly Outcome[][] {
  const wanted = outcomesOf(filters, records, limits);
  const gaps = gapsFor(random, records);
  for (const engine of WALKER_ENGINES) {
    for (const isIndexed of [false, true]) {
      const program = compileProgram(filters, engine.programInputs(limits), { isIndexed });
      const difference = firstDifference(program, engine, records, gaps, wanted, isIndexed);
      if (difference === null) continue;
      throw new Error(`${difference.text}\n${names[difference.filter]!}, indexed ${isIndexed}`);
    }
  }
  return wanted;
}

function writtenIn(dialect: string, codec: 'json' | 'cbor', random: Seeded): Written {
  const filterOptions: Partial<FilterOptions> = { faultPolicy: random.pick(['stop', 'pass', 'drop']) };
  if (dialect === 'laser') {
    const text = randomFilter(random);
    return { dialect, text, filter: loweredIn(dialect, text) };
  }
  if (dialect === 'net') {
    const text = randomNetFilter(random);
    return { dialect, text, filter: loweredIn(dialect, text, filterOptions) };
  }
  const text = randomIiiFilter(random);
  const document = random.chance(0.3) ? 'input' : 'payload';
  return { dialect, text, filter: loweredIn(dialect, text, { ...filterOptions, codec, document }) };
}

/** A record of the language's vocabulary; a tenth of the payloads is broken. */
function recordFor(dialect: TwoValued, codec: 'json' | 'cbor', random: Seeded): RecordBytes {
  const record = randomRecord(random);
  if (dialect === 'net') return record;
  const payload = new TextEncoder().encode(randomIiiDocument(random));
  if (codec === 'cbor') {
    const bytes = encodeCbor(valueOf(payload), random);
    // Mostly without the headers of JSON records, which name another codec.
    const headerBlock = random.chance(0.9) ? new Uint8Array(0) : record.headerBlock;
    return { payload: random.chance(0.1) ? breakCbor(random, bytes) : bytes, headerBlock };
  }
  return { payload: random.chance(0.1) ? breakJson(random, payload) : payload, headerBlock: record.headerBlock };
}

function outcomesOf(
  filters: readonly LoweredFilter[],
  records: readonly RecordBytes[],
  limits: EvaluationLimits,
): readonly Outcome[][] {
  const oracles = filters.map((filter) => {
    const decode = plainDecoder(filter.codec === 'cbor' || filter.codec === 'msgpack' ? filter.codec : 'json');
    return new Evaluator(filter, decode, cachedRegexEngine);
  });
  return records.map(({ payload, headerBlock, marks, entry }) => {
    const bytes = Buffer.concat([payload, headerBlock]);
    const record = explainedRecord(Infinity, bytes, 0, payload.length, payload.length, bytes.length, marks, entry);
    return oracles.map((oracle) => oracle.evaluate(record, limits));
  });
}

/** What a valid JSON text says, as the other codecs are given it. */
export function valueOf(json: Uint8Array): Value {
  const decoded = decodeJson(json, { maxPayloadBytes: PAYLOAD_BYTES_MAX, maxDepth: DEPTH_MAX });
  if (!decoded.ok) throw new Error(`no JSON: ${new TextDecoder().decode(json)}`);
  return decoded.value;
}

function count(map: Map<string, number>, key: string): void {
  map.set(key, (map.get(key) ?? 0) + 1);
}

/**
 * The first pair that the program judges in another way. Under the index only what it selects is evaluated, and what it
 * leaves out has to be rejected.
 */
function firstDifference(
  program: Program,
  engine: WalkerEngine,
  records: readonly RecordBytes[],
  gaps: readonly Uint8Array[],
  wanted: readonly (readonly Outcome[])[],
  isIndexed: boolean,
): { text: string; filter: number } | null {
  const staged = stageBatch(engine, records, gaps);
  for (let filter = 0; filter < program.count; filter++) program.setActive(filter, true);
  for (const [index, { payload, headerBlock, marks = 0, entry }] of records.entries()) {
    beginStaged(program, engine, staged, index, entry);
    const selected = new Set(program.candidates.slice(0, isIndexed ? program.select() : 0));
    for (const [filter, outcome] of wanted[index]!.entries()) {
      const isLeftOut = isIndexed && !selected.has(filter);
      const given = isLeftOut ? null : program.evaluate(filter);
      const isRight =
        isIndexed && VERDICT_NAMES[verdictOf(outcome)] === 'rejected'
          ? given === null || verdictOf(given) === verdictOf(outcome)
          : given === outcome;
      if (isRight) continue;
      const text = [
        `${engine.name} ${given === null ? 'left out' : JSON.stringify(shown(given))}, oracle ${JSON.stringify(shown(outcome))}`,
        `payload ${new TextDecoder().decode(payload)}`,
        `headers ${Buffer.from(headerBlock).toString('hex')}, marks ${marks}`,
      ].join('\n');
      return { text, filter };
    }
  }
  return null;
}
