/**
 * `npm run bench:worst -- [CODEC] [--mib N] [--rounds N]` prints how long the worst payloads that we know keep a
 * worker.
 *
 * The times are CPU time for one record and all filters of its case. The first round is shown apart, because it may
 * also pay for fresh memory and for code that isn't optimised yet. Every round must give the same outcomes.
 */
import { parseArgs } from 'node:util';
import { compileSchema } from '../../../src/engine/codec/codecs.js';
import { DEPTH_MAX } from '../../../src/core/limits/limits.js';
import { FAULT, type Outcome, REASON_NAMES, reasonOf, SELECTED, verdictOf } from '../../../src/core/record/verdict.js';
import { compileFilter } from '../../../src/engine/filter/dialect/dialects.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import { programInputs } from '../../../src/engine/scan/compile/program-inputs.js';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { regex, theKernel } from '../programs.js';
import { AVRO_CASES } from './avro.js';
import { CBOR_CASES } from './cbor.js';
import { CEL_CASES } from './cel.js';
import { JSON_CASES } from './json.js';
import { PACKED_CASES } from './packed.js';
import { PROTOBUF_CASES } from './protobuf.js';
import { PREFILTER_CASES } from './prefilter.js';
import type { WorstCase } from './worst-case.js';

const CASES: Record<string, readonly WorstCase[]> = {
  json: JSON_CASES,

  cbor: CBOR_CASES,
  avro: AVRO_CASES,

  protobuf: PROTOBUF_CASES,
  packed: PACKED_CASES,
  prefilter: PREFILTER_CASES,
  cel: CEL_CASES,
};

/** Enough to wake a prefilter and to give it its sample. */
const USUAL_RECORDS = 200;

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { mib: { type: 'string', default: '1' }, rounds: { type: 'string', default: '5' } },
});
const maxPayloadBytes = Math.floor(Number(options.mib) * 2 ** 20);

console.log('| codec | payload | bytes | outcomes | first, ms | median (min–max), ms |\n|---|---|---|---|---|---|');
for (const [codec, cases] of Object.entries(CASES)) {
  if (positionals.length > 0 && !positionals.includes(codec)) continue;
  for (const worst of cases) console.log(`| ${codec} | ${worst.name} | ${measure(worst).join(' | ')} |`);
}

function measure(worst: WorstCase): (string | number)[] {
  const kernel = theKernel();
  const filters = worst.filters.map(({ dialect, document }) => {
    const text = dialect === 'cel' ? String(document) : JSON.stringify(document);
    const { lowered } = compileFilter(dialect, text, { strict: true, regex });
    return worst.usual === undefined ? lowered : { ...lowered, validate: 'candidates' as const };
  });
  const schemas = new Map(worst.schema === undefined ? [] : [[1, compileSchema(worst.schema)]]);
  const inputs = programInputs(regex, { maxPayloadBytes, maxDepth: DEPTH_MAX }, kernel);
  const program = compileProgram(filters, inputs, { schemas, kernel });
  const prefilter = worst.usual === undefined ? null : program.prefilterFor();
  const payload = worst.payload(maxPayloadBytes);
  const headers = encodeHeaders(
    worst.schema === undefined ? [] : [{ key: 'agdx.sid', value: { kind: 'u32', value: 1 } }],
  );
  const { readBuffer, frames } = kernel;
  const put = (bytes: Uint8Array): void => {
    readBuffer.set(bytes);
    readBuffer.set(headers, bytes.length);
  };
  const judge = ({ length }: Uint8Array): Outcome[] => {
    frames.payloadStarts[0] = frames.marks[0] = 0;
    frames.payloadEnds[0] = length;
    frames.frameEnds[0] = length + headers.length;
    kernel.usePrefilter(prefilter);
    kernel.exports.siftRows(1);
    program.begin(readBuffer, 0, length, length, length + headers.length, frames.marks[0]);
    if (prefilter !== null) program.select();
    return frames.marks[0] === 0 ? filters.map((_, filter) => program.evaluate(filter)) : [];
  };
  if (worst.usual !== undefined) {
    for (const filter of filters.keys()) program.setActive(filter, true);
    put(worst.usual);
    for (let record = 0; record < USUAL_RECORDS; record++) judge(worst.usual);
  }
  put(payload);
  const outcomes = new Set<string>();
  const [first, ...times] = Array.from({ length: Number(options.rounds) + 1 }, () => {
    const before = process.cpuUsage();
    const found = judge(payload);
    const { user, system } = process.cpuUsage(before);
    outcomes.add([...new Set(found.map(nameOf))].join(', ') || 'ruled out');
    return Math.round((user + system) / 1000);
  });
  if (outcomes.size > 1) throw new Error(`${worst.name}: the outcomes differ between rounds`);
  times.sort((a, b) => a - b);
  return [payload.length, ...outcomes, first!, `${times[times.length >> 1]} (${times[0]}–${times.at(-1)})`];
}

function nameOf(outcome: Outcome): string {
  if (verdictOf(outcome) === FAULT) return REASON_NAMES[reasonOf(outcome)];
  return verdictOf(outcome) === SELECTED ? 'selected' : 'rejected';
}
