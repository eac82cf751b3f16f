/**
 * Records of a batch that every filter rejects, by their headers or in the kernel, are skipped up to the first that some
 * filter may not reject.
 */
import { describe, expect, it } from 'vitest';
import { compileLaser } from '../../../../src/engine/filter/dialect/laser/compile.js';
import { NO_REASON, outcome, REJECTED } from '../../../../src/core/record/verdict.js';
import { compileProgram } from '../../../../src/engine/filter/compiled/program.js';
import { readsHeaders } from '../../../../src/engine/filter/ir.js';
import { programInputs } from '../../../../src/engine/scan/compile/program-inputs.js';
import { encodeHeaders } from '../../../../src/engine/segment/header-encode.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { encodeIggySegment, type IggyRecord } from '../../../support/segment/iggy-frames.js';
import { newKernel } from '../../../support/kernel.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { DEFAULT_LIMITS } from '../../../support/filter/program.js';
import { cachedRegexEngine } from '../../../support/filter/regex-engine.js';
import { runSkipDifferential } from '../../../support/filter/skip-differential.js';
import { Seeded } from '../../../support/random/seeded.js';

const kernel = newKernel();
const { frames } = kernel;

const VALUES = ['a', 'b', 'c', 'd'] as const;
const text = (value: string) => ({ kind: 'string', value }) as const;
const header = (key: string, value: string) => ({ header: { key, op: 'eq', value: text(value) } });
const field = (name: string, value: string) => ({ pred: { field: name, op: 'eq', value: text(value) } });

function randomFilter(random: Seeded): string {
  const value = () => random.pick(VALUES);
  const [expr, codec] = random.pick([
    [header('h', value()), 'headers_only'],
    [{ all: [header('h', value()), header('g', value())] }, 'headers_only'],
    // The other header is text: a mismatch, which the policy lets pass.
    [
      { all: [header('h', value()), { header: { key: 'g', op: 'gte', value: { kind: 'int', value: 2 } } }] },
      'headers_only',
    ],
    [field('f', value()), 'json'],
    [{ all: [header('h', value()), field('f', value())] }, 'json'],
    [{ all: [field('f', value()), { present: 'g' }] }, 'json'],
  ]);
  const policy = random.pick(['pass', 'drop']);
  return JSON.stringify({ v: 1, evaluator_version: 1, expr, codec, fault_policy: policy, mismatch_policy: 'pass' });
}

/**
 * Mostly records that no filter wants, now and then one that is wanted, broken, of another codec or of another type.
 */
function randomRecord(random: Seeded, offset: number): IggyRecord {
  const value = () => (random.chance(0.1) ? random.pick(VALUES) : 'other');
  const entries = [
    { key: 'h', value: text(value()) },
    { key: 'g', value: text(value()) },
  ];
  if (random.chance(0.02)) entries.push({ key: 'agdx.ct', value: { kind: 'u8', value: 3 } as never });
  const headers = encodeHeaders(entries);
  if (random.chance(0.02)) headers[random.below(headers.length)] = 0;
  const payload = random.chance(0.03) ? random.pick(['{"f":', '{"f":7}', '{}', '[]']) : `{"f":"${value()}","g":1}`;
  return { offset, headers, payload: Buffer.from(payload) };
}

describe('passing over rows', () => {
  it('ends before the first record that some filter does not plainly reject, and counts what it evaluated', () => {
    const random = new Seeded(fuzzSeed(17));
    let passed = 0;
    let met = 0;
    let evaluated = 0;
    for (let round = 0; round < fuzzScale(200); round++) {
      const filters = Array.from(
        { length: 1 + random.below(4) },
        () => compileLaser(randomFilter(random), { strict: true, regex: cachedRegexEngine }).lowered,
      );
      // The kernel rejects for these without an evaluation.
      const readers = filters.filter(({ root }) => !readsHeaders(root));
      const isBatched = readers.length === 1 ? filters.length === 1 : readers.some(({ root }) => root.node === 'all');
      const wanted = compileProgram(filters, programInputs(cachedRegexEngine, DEFAULT_LIMITS));
      const program = compileProgram(filters, programInputs(cachedRegexEngine, DEFAULT_LIMITS, kernel));
      for (const filter of filters.keys()) {
        const isActive = random.chance(0.9);
        wanted.setActive(filter, isActive);
        program.setActive(filter, isActive);
      }
      const bytes = encodeIggySegment(Array.from({ length: 200 }, (_, offset) => randomRecord(random, offset)));
      kernel.readBuffer.set(bytes);
      frames.begin(kernel.exports.readFrames(0, bytes.length, 200, 0));
      for (let row = 0; row < frames.count;) {
        const end = Math.min(frames.count, row + 1 + random.below(60));
        const count = program.skipRejected(frames, kernel.readBuffer, row, end);
        let candidates = 0;
        for (const to = row + count; row < to; row++) {
          wanted.begin(bytes, ...rangesOf(row));
          const found = wanted.select();
          candidates += found;
          for (const filter of wanted.candidates.subarray(0, found)) {
            expect(wanted.evaluate(filter), `round ${round}, row ${row}`).toBe(outcome(REJECTED, NO_REASON));
          }
          passed += 1;
        }
        expect(program.evaluatedInSkipping).toBe(isBatched ? 0 : candidates);
        evaluated += program.evaluatedInSkipping;
        if (row === end) continue;
        // Whoever is evaluated now sees its own record, whatever was read on the way.
        frames.row = row;
        program.begin(kernel.readBuffer, ...rangesOf(row));
        wanted.begin(bytes, ...rangesOf(row));
        // The kernel may rule out more candidates than the index does, but only those that reject.
        const kept = [...program.candidates.subarray(0, program.select())];
        const indexed = [...wanted.candidates.subarray(0, wanted.select())];
        expect(indexed).toEqual(expect.arrayContaining(kept));
        for (const filter of indexed.filter((one) => !kept.includes(one))) {
          expect(wanted.evaluate(filter)).toBe(outcome(REJECTED, NO_REASON));
        }
        for (const filter of filters.keys()) expect(program.evaluate(filter)).toBe(wanted.evaluate(filter));
        met += 1;
        row += 1;
      }
    }
    expect(passed).toBeGreaterThan(fuzzScale(10_000));
    expect(met).toBeGreaterThan(fuzzScale(2_000));
    expect(evaluated).toBeGreaterThan(fuzzScale(100));
  });

  it.each([
    ['a second header', (n: number) => `headers.h == "a" && headers.g == "g${n}"`],
    ['a prefix below a header', (n: number) => `headers.h == "a" && headers.g.startsWith("g${n}")`],
    ['a prefix of a header', (n: number) => `headers.g.startsWith("g${n}")`],
    ['either of two headers', (n: number) => `headers.h == "h${n}" || headers.g == "g${n}"`],
    ['a list in the payload', (n: number) => `"g${n}" in tags`],
  ])('ends at the first match of many filters that the index finds by %s', (_, filterOf) => {
    const filters = Array.from({ length: 20 }, (_filter, n) => loweredIn('cel', filterOf(n)));
    const program = compileProgram(filters, programInputs(cachedRegexEngine, DEFAULT_LIMITS, kernel));
    for (const filter of filters.keys()) program.setActive(filter, true);
    const records = ['x', 'g7', 'z'].map((value, offset) => ({
      offset,
      headers: encodeHeaders([
        { key: 'h', value: text(offset === 0 ? 'b' : 'a') },
        { key: 'g', value: text(value) },
      ]),
      payload: Buffer.from(`{"tags":["${value}"]}`),
    }));
    const bytes = encodeIggySegment(records);
    kernel.readBuffer.set(bytes);
    frames.begin(kernel.exports.readFrames(0, bytes.length, records.length, 0));
    expect(program.skipRejected(frames, kernel.readBuffer, 0, frames.count)).toBe(1);
  });

  it('runs no JavaScript for most rejected rows, and stops at every record that is read by other rules', () => {
    const { skipped, skippedInKernel, evaluated } = runSkipDifferential(fuzzSeed(23), fuzzScale(4_000));
    expect(skippedInKernel / skipped).toBeGreaterThan(0.6);
    expect(skipped).toBeGreaterThan(fuzzScale(200_000));
    expect(evaluated).toBeGreaterThan(fuzzScale(100_000));
  });
});

function rangesOf(row: number): [number, number, number, number] {
  const payloadEnd = frames.payloadEnds[row]!;
  return [frames.payloadStarts[row]!, payloadEnd, payloadEnd, frames.frameEnds[row]!];
}
