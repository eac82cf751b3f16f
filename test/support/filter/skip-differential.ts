/**
 * Checks that the kernel skips only records that every filter rejects without a reason.
 *
 * The records come in runs that look alike and are rejected. Now and then one differs only in something that the kernel's
 * answers don't show, such as its content type, its size or a schema id in a header.
 */
import type { WriterSchema } from '../../../src/engine/codec/codecs.js';
import type { SchemaFinder } from '../../../src/engine/codec/schema-source.js';
import { MARK_NULL_PAYLOAD } from '../../../src/core/record/record-marks.js';
import { NO_REASON, outcome, REJECTED, SCHEMA_PENDING, UNKNOWN_SCHEMA } from '../../../src/core/record/verdict.js';
import { compileProgram, type Program } from '../../../src/engine/filter/compiled/program.js';
import type { LoweredFilter } from '../../../src/engine/filter/ir.js';
import { programInputs } from '../../../src/engine/scan/compile/program-inputs.js';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { newKernel } from '../kernel.js';
import { Seeded } from '../random/seeded.js';
import { encodeIggySegment } from '../segment/iggy-frames.js';
import { loweredIn } from './languages.js';
import { cachedRegexEngine } from './regex-engine.js';

export interface SkipCounts {
  skipped: number;
  /** Those of the skipped records for which no JavaScript ran. */
  skippedInKernel: number;
  evaluated: number;
}

const RECORDS = 200;
const LIMITS = { maxPayloadBytes: 1000 };
const SMALL_PAYLOAD_BYTES = 100;

const EXPRESSIONS = [
  'a != "x"',
  'a != "x" && a != "y"',
  'a != "x" || n > 5',
  'n >= 6',
  'a == "z"',
  '!has(a)',
  '!a.startsWith("x")',
  'a.matches("^(z|yy)+$")',
  '!a.matches("x")',
];

const REJECTED_PAYLOAD = '{"a":"x","n":1}';
const OTHER_PAYLOADS = [
  ...['"y"', '"z"', '"yy"', '"zq"', '"\\u007a"', '7', 'null'].map((value) => `{"a":${value},"n":1}`),
  ...[SMALL_PAYLOAD_BYTES, SMALL_PAYLOAD_BYTES + 1].map((length) => REJECTED_PAYLOAD.padEnd(length)),
  '{"a":"x","n":6}',
  '{"a":"x","n":"6"}',
  '{}',
  '{"a":"x","n":1',
  ` ${REJECTED_PAYLOAD}`,
  '[1]',
  '2',
  '',
  `{"a":"x","n":1,"deep":${'['.repeat(130)}${']'.repeat(130)}}`,
];

const PENDING_ID = 9;
const traced = { key: 'trace', value: { kind: 'string', value: 'abc' } } as const;
const contentType = (value: number) => ({ key: 'agdx.ct', value: { kind: 'u8', value } }) as const;
const confluentId = (id: number) =>
  ({ key: '__value_schema_id', value: { kind: 'raw', value: Uint8Array.of(0, 0, 0, 0, id) } }) as const;
const HEADER_BLOCKS: readonly Uint8Array[] = [
  ...[
    [],
    [traced],
    ...[0, 1, 2, 3].map((code) => [traced, contentType(code)]),
    [{ key: 'agdx.sid', value: { kind: 'u32', value: 7 } } as const],
    [confluentId(7)],
    [confluentId(PENDING_ID)],
  ].map((entries) => encodeHeaders(entries)),
  encodeHeaders([traced, contentType(3)]).subarray(0, -1),
];

/** A registry that has no schema, and that hasn't been asked for one id yet. */
const FINDER: SchemaFinder<WriterSchema> = {
  options: { hasRegistry: true, idBytes: 4, origin: '' },
  named: (name) => (name === PENDING_ID ? SCHEMA_PENDING : UNKNOWN_SCHEMA),
  localIds: () => [],
};

const kernel = newKernel();
const { frames, readBuffer } = kernel;

/** Compares `programs` programs with evaluations that use neither the kernel nor an index. Throws at a difference. */
export function runSkipDifferential(seed: number, programs: number): SkipCounts {
  const random = new Seeded(seed);
  const counts = { skipped: 0, skippedInKernel: 0, evaluated: 0 };
  for (let round = 0; round < programs; round++) {
    const filters = Array.from({ length: random.pick([1, 1, 1, 2, 3]) }, () => randomFilter(random));
    const options = { finder: FINDER, isCounting: true };
    const program = compileProgram(filters, programInputs(cachedRegexEngine, LIMITS, kernel), options);
    const plain = compileProgram(filters, programInputs(cachedRegexEngine, LIMITS), { ...options, isIndexed: false });
    for (const filter of filters.keys()) program.setActive(filter, true);
    readRandomBatch(random);
    compareOnBatch(program, plain, random, counts);
  }
  return counts;
}

function randomFilter(random: Seeded): LoweredFilter {
  const filter = loweredIn('cel', random.pick(EXPRESSIONS), { codec: random.pick(['json', 'auto']) });
  return random.chance(0.3) ? { ...filter, payloadBytesMax: SMALL_PAYLOAD_BYTES } : filter;
}

function readRandomBatch(random: Seeded): void {
  let headers = random.pick(HEADER_BLOCKS);
  const records = Array.from({ length: RECORDS }, (_, offset) => {
    if (random.chance(0.05)) headers = random.pick(HEADER_BLOCKS);
    const payload = Buffer.from(random.chance(0.08) ? random.pick(OTHER_PAYLOADS) : REJECTED_PAYLOAD);
    return { offset, headers, payload };
  });
  const bytes = encodeIggySegment(records);
  readBuffer.set(bytes);
  frames.begin(kernel.exports.readFrames(0, bytes.length, RECORDS, 0));
  for (let row = 0; row < frames.count; row++) frames.marks[row] = random.chance(0.01) ? MARK_NULL_PAYLOAD : 0;
}

function compareOnBatch(program: Program, plain: Program, random: Seeded, counts: SkipCounts): void {
  const begin = program.begin.bind(program);
  let begun = 0;
  program.begin = (...record) => {
    begun += 1;
    begin(...record);
  };
  const compare = (row: number, candidates: readonly number[]): void => {
    beginRow(plain, row);
    for (let filter = 0; filter < program.count; filter++) {
      const given = candidates.includes(filter) ? program.evaluate(filter) : outcome(REJECTED, NO_REASON);
      const wanted = plain.evaluate(filter);
      if (given === wanted) continue;
      const record = Buffer.from(readBuffer.subarray(frames.payloadStarts[row], frames.frameEnds[row]));
      throw new Error(`outcome ${given} instead of ${wanted} for ${JSON.stringify(record.toString('latin1'))}`);
    }
  };
  for (let row = 0; row < frames.count;) {
    const end = Math.min(frames.count, row + 1 + random.below(80));
    begun = 0;
    const count = program.skipRejected(frames, readBuffer, row, end);
    if (row + count > end) throw new Error(`skipped to row ${row + count}, beyond ${end}`);
    counts.skipped += count;
    counts.skippedInKernel += Math.max(0, count - begun);
    for (const past = row + count; row < past; row++) compare(row, []);
    if (row === end) continue;
    frames.row = row;
    beginRow(program, row);
    compare(row++, [...program.candidates.subarray(0, program.select())]);
    counts.evaluated += 1;
  }
}

function beginRow(program: Program, row: number): void {
  const { payloadStarts, payloadEnds, frameEnds, marks } = frames;
  program.begin(readBuffer, payloadStarts[row]!, payloadEnds[row]!, payloadEnds[row]!, frameEnds[row]!, marks[row]);
}
