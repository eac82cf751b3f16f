/**
 * Compares a program's index with the oracle and with a program without an index, on families of filters in every
 * language and codec. A filter that the index skips must reject the record, for no reason that `left_out` counts.
 */
import { Refusal } from '../../../src/core/error-codes.js';
import { MARK_KEY_LAST, MARK_ODD_HEADERS } from '../../../src/core/record/record-marks.js';
import {
  NO_REASON,
  type Outcome,
  outcome,
  REASON_NAMES,
  reasonOf,
  REJECTED,
  SELECTED,
  verdictOf,
} from '../../../src/core/record/verdict.js';
import type { SchemaSource } from '../../../src/engine/codec/schema-source.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import type { FilterOptions } from '../../../src/engine/filter/dialect/compiled-filter.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import { explainedRecord } from '../../../src/engine/scan/preview/explained-record.js';
import { encodeHeaders, type HeaderValueInput } from '../../../src/engine/segment/header-encode.js';
import { beginStaged, gapsFor, type RecordBytes, stageBatch } from '../codec/staged-batch.js';
import { WALKER_ENGINES } from '../codec/walker-engines.js';
import { encodeCbor } from '../random/random-cbor.js';
import {
  type Family,
  type FamilyWords,
  JSON_WORDS,
  randomCelFamily,
  randomFamilyDocument,
  randomIiiFamily,
  randomLaserFamily,
  randomNetFamily,
} from '../random/random-families.js';
import { breakJson } from '../random/random-json.js';
import { maybeOdd, randomRecord } from '../random/random-record.js';
import {
  randomTypedAvro,
  randomTypedProtobuf,
  TYPED_AVRO,
  TYPED_FIELDS,
  TYPED_PROTOBUF,
} from '../random/random-typed.js';
import { UUID, WRITTEN } from '../random/random-written.js';
import { Seeded } from '../random/seeded.js';
import type { IndexCase } from './index-cases.js';
import { valueOf } from './language-differential.js';
import { loweredIn } from './languages.js';
import { shown } from './program.js';
import { cachedRegexEngine } from './regex-engine.js';
import { compiledSchemas, decodersOf, NO_SOURCES, type Sources } from './schemas.js';

/** More than the index needs to share a lookup of any kind. */
const FAMILY_SIZE = 24;
const FAMILY_TRIES_MAX = 8;
const RECORDS_PER_ROUND = 16;
const LIMITS = { maxPayloadBytes: 2 ** 20 };
const SAYS_NO = outcome(REJECTED, NO_REASON);

export const INDEX_TRIALS = ['cel', 'laser', 'net', 'iii', 'typed'] as const;

/** How many pairs of an active filter and a record were `skipped`, `selected`, or had each reason. */
export type IndexSpread = Record<string, number>;

interface Round {
  readonly filters: readonly { readonly text: string; readonly filter: LoweredFilter }[];
  readonly records: readonly RecordBytes[];
  readonly sources: Sources;
}

/** Throws an `Error` that names the first pair that differs. */
export function runIndexDifferential(trial: (typeof INDEX_TRIALS)[number], seed: number, rounds: number): IndexSpread {
  const random = new Seeded(seed);
  const spread: IndexSpread = {};
  for (let done = 0; done < rounds; done++) {
    const round = trial === 'typed' ? typedRound(random) : plainRound(trial, random);
    if (round.filters.length > 0) compareRound(round, random, spread, `seed ${seed}, round ${done}`);
  }
  return spread;
}

/** Like `runIndexDifferential`, for one given family and record. */
export function compareIndexCase({ name, dialect, filterOf, record }: IndexCase): IndexSpread {
  const texts = Array.from({ length: FAMILY_SIZE }, (_, n) => filterOf(n));
  const filters = texts.map((text) => ({ text, filter: loweredIn(dialect, text) }));
  const spread: IndexSpread = {};
  compareRound({ filters, records: [record], sources: NO_SOURCES }, new Seeded(1), spread, name);
  return spread;
}

function membersOf(family: Family, lower: (text: string) => LoweredFilter, length = FAMILY_SIZE): Round['filters'] {
  return Array.from({ length }, family).flatMap((text) => {
    try {
      return { text, filter: lower(text) };
    } catch (thrown) {
      if (thrown instanceof Refusal) return [];
      throw thrown;
    }
  });
}

function plainRound(dialect: 'cel' | 'laser' | 'net' | 'iii', random: Seeded): Round {
  const codec = dialect !== 'net' && random.chance(0.2) ? 'cbor' : 'json';
  const familyIn = (language: typeof dialect): Round['filters'] => {
    const mismatchPolicy = random.pick(['reject', 'reject', 'pass'] as const);
    if (language === 'net') return membersOf(randomNetFamily(random, JSON_WORDS), (text) => loweredIn('net', text));
    if (language === 'iii')
      return membersOf(randomIiiFamily(random, JSON_WORDS), (text) =>
        loweredIn('iii', text, { codec, document: 'input' }),
      );
    if (language === 'laser') {
      const rest = `"codec":"${codec}","mismatch_policy":"${mismatchPolicy}"`;
      const lower = (expr: string) => loweredIn('laser', `{"v":1,"evaluator_version":1,"expr":${expr},${rest}}`);
      return membersOf(randomLaserFamily(random, JSON_WORDS), lower);
    }
    const fields = [...JSON_WORDS.fields, ...(random.chance(0.4) ? ['headers.h', 'headers.n', 'record.key'] : [])];
    const options: Partial<FilterOptions> = {
      mismatchPolicy,
      ...((codec === 'cbor' || random.chance(0.5)) && { codec }),
    };
    return membersOf(randomCelFamily(random, { ...JSON_WORDS, fields }), (text) => loweredIn('cel', text, options));
  };
  const guests = random.chance(0.3) ? familyIn(random.pick(['cel', 'laser', 'net', 'iii'])) : [];
  const records = Array.from({ length: RECORDS_PER_ROUND }, (_, at): RecordBytes => {
    const json = Buffer.from(randomFamilyDocument(random, at));
    const whole = codec === 'cbor' ? encodeCbor(valueOf(json), random) : json;
    const payload = random.chance(0.05) ? breakJson(random, whole) : whole;
    if (random.chance(0.15)) return maybeOdd(random, { payload, headerBlock: randomRecord(random).headerBlock });
    return { payload, headerBlock: randomHeaders(random), marks: MARK_ODD_HEADERS | MARK_KEY_LAST };
  });
  return { filters: [...familyIn(dialect), ...guests], records, sources: NO_SOURCES };
}

/** The last header is the record's key. */
function randomHeaders(random: Seeded): Uint8Array {
  const value = (): HeaderValueInput =>
    random.chance(0.5)
      ? { kind: 'string', value: random.pick(JSON_WORDS.texts.slice(1)) }
      : { kind: random.pick(['f32', 'f64'] as const), value: random.pick([...JSON_WORDS.numbers.map(Number), NaN]) };
  const headers = ['h', 'n'].filter(() => random.chance(0.85)).map((key) => ({ key, value: value() }));
  const key = Buffer.from(random.chance(0.5) ? random.pick(JSON_WORDS.texts) : randomFamilyDocument(random, 2));
  return encodeHeaders([...headers, { key: 'kafka.key', value: { kind: 'raw', value: key } }], true);
}

const TYPED_WORDS: Omit<FamilyWords, 'fields'> = {
  texts: [...'north nor th PAID SETTLED OPEN P a value fields 2 0f8f 2026'.split(' '), UUID],
  numbers: '0 1 2 10 80 40.58 -0.5 19.99 19.989999771118164 0.1 123456792 1767225600000 9007199254740993'.split(' '),
};

const TYPED_TOPICS: readonly {
  readonly codec: NonNullable<FilterOptions['codec']>;
  readonly source: SchemaSource | undefined;
  readonly fields: readonly string[];
  readonly randomPayload: (random: Seeded) => Uint8Array;
}[] = [
  { codec: 'avro', source: TYPED_AVRO, fields: TYPED_FIELDS.avro, randomPayload: randomTypedAvro },
  { codec: 'protobuf', source: TYPED_PROTOBUF, fields: TYPED_FIELDS.protobuf, randomPayload: randomTypedProtobuf },
  ...(['avro', 'protobuf', 'cbor', 'msgpack'] as const).map((codec) => ({ codec, ...WRITTEN[codec] })),
];

function typedRound(random: Seeded): Round {
  const { codec, source, fields, randomPayload } = random.pick(TYPED_TOPICS);
  const mismatchPolicy = random.pick(['reject', 'reject', 'pass'] as const);
  const lower = (text: string) => loweredIn('cel', text, { codec, mismatchPolicy, ...(source && { schemaRefs: [0] }) });
  const headerBlock = encodeHeaders(source ? [{ key: 'agdx.sid', value: { kind: 'u32', value: 0 } }] : []);
  const records = Array.from({ length: RECORDS_PER_ROUND }, () => ({ payload: randomPayload(random), headerBlock }));
  const sources = new Map(source && [[0, source]]);
  // Most random conditions don't fit the types of their fields, so look for a family that matches something.
  for (let triesLeft = FAMILY_TRIES_MAX; ; triesLeft--) {
    const family = randomCelFamily(random, { ...TYPED_WORDS, fields });
    const sample = { filters: membersOf(family, lower, 2), records, sources };
    if (
      triesLeft === 0 ||
      countedOutcomes(sample)
        .flat()
        .some((one) => verdictOf(one) === SELECTED)
    )
      return { ...sample, filters: membersOf(family, lower) };
  }
}

/** Returns the oracle's outcomes by record and filter, with the reasons that a scan counts. */
function countedOutcomes({ filters, records, sources }: Round): Outcome[][] {
  const oracles = filters.map(({ filter }) => new Evaluator(filter, decodersOf(filter, sources), cachedRegexEngine));
  return records.map(({ payload, headerBlock, marks }) => {
    const bytes = Buffer.concat([payload, headerBlock]);
    const record = explainedRecord(Infinity, bytes, 0, payload.length, payload.length, bytes.length, marks);
    return oracles.map((oracle) => oracle.counted(oracle.evaluate(record, LIMITS), record, LIMITS));
  });
}

function compareRound(
  { filters: written, records, sources }: Round,
  random: Seeded,
  spread: IndexSpread,
  name: string,
): void {
  const filters = written.map(({ filter }) => filter);
  const wanted = countedOutcomes({ filters: written, records, sources });
  const isActive = filters.map((_, at) => at % 10 !== 9);
  const gaps = gapsFor(random, records);
  const runs = [
    ...WALKER_ENGINES.map((engine) => [engine, true] as const),
    [random.pick(WALKER_ENGINES), false] as const,
  ];
  for (const [engine, isIndexed] of runs) {
    const options = { schemas: compiledSchemas(sources), isIndexed, isCounting: true };
    const program = compileProgram(filters, engine.programInputs(LIMITS), options);
    for (const [filter, value] of isActive.entries()) program.setActive(filter, value);
    const staged = stageBatch(engine, records, gaps);
    for (const [at, outcomes] of wanted.entries()) {
      beginStaged(program, engine, staged, at);
      const candidates = [...program.candidates.subarray(0, program.select())];
      if (new Set(candidates).size < candidates.length || candidates.some((filter) => !isActive[filter]))
        throw new Error(`${name}: the candidates ${candidates.join()} repeat a filter, or have an inactive one`);
      for (const [filter, expected] of outcomes.entries()) {
        if (!isActive[filter]) continue;
        const isSkipped = !candidates.includes(filter);
        const given = isSkipped ? SAYS_NO : program.evaluate(filter);
        const kind = isSkipped ? 'skipped' : verdictOf(given) === SELECTED ? 'selected' : REASON_NAMES[reasonOf(given)];
        if (engine === WALKER_ENGINES[0] && isIndexed) spread[kind] = (spread[kind] ?? 0) + 1;
        if (given === expected) continue;
        const { payload, headerBlock } = records[at]!;
        const lines = [
          `${name}, ${engine.name}, indexed ${isIndexed}: ${isSkipped ? 'skipped' : JSON.stringify(shown(given))}`,
          `oracle ${JSON.stringify(shown(expected))} for ${filters[filter]!.codec} ${written[filter]!.text.slice(0, 2000)}`,
          `payload ${JSON.stringify(Buffer.from(payload.subarray(0, 2000)).toString('latin1'))}`,
          `headers ${Buffer.from(headerBlock).toString('hex')}`,
        ];
        throw new Error(lines.join('\n'));
      }
    }
  }
}
