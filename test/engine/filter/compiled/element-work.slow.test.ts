/** Conditions on the elements of wide arrays are bounded: a filter with many looks only into smaller payloads. */
import { describe, expect, it } from 'vitest';
import { decodeJson } from '../../../../src/engine/codec/json/decode.js';
import { ELEMENT_WORK_MAX, PAYLOAD_BYTES_CEILING, PAYLOAD_BYTES_MAX } from '../../../../src/core/limits/limits.js';
import { Evaluator } from '../../../../src/engine/filter/reference/evaluate.js';
import type { LoweredFilter } from '../../../../src/engine/filter/ir.js';
import { compileProgram } from '../../../../src/engine/filter/compiled/program.js';
import { fuzzScale } from '../../../support/fuzz-mode.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { storedRecord } from '../../../support/filter/oracle.js';
import { beginRecord, shown } from '../../../support/filter/program.js';
import { cachedRegexEngine } from '../../../support/filter/regex-engine.js';
import { WALKER_ENGINES } from '../../../support/codec/walker-engines.js';

const LIMITS = { maxPayloadBytes: PAYLOAD_BYTES_MAX };
const NO_HEADERS = new Uint8Array(0);

/** A filter with so many tests on each element, none of which 0 passes: each looks for `items`. */
function withTests(count: number, items: readonly unknown[] = [1]): LoweredFilter {
  const tests = Array.from({ length: count }, (_, i) => ({ '@': { $in: [i + 1, ...items] } }));
  return loweredIn('iii', JSON.stringify({ 'input.list': { $any: { $or: tests } } }));
}

/** A document of exactly this size. Elements fill it, or a twentieth of it in `npm test`; the rest is spaces. */
function documentOf(bytes: number): Uint8Array {
  const [open, close] = ['{"input":{"list":[0', ']}}'];
  const elements = ',0'.repeat(fuzzScale((bytes - open.length - close.length) >> 1));
  return new TextEncoder().encode(`${open}${elements}${close}`.padEnd(bytes));
}

describe('a filter with conditions on elements', () => {
  it('looks into payloads of any size with up to 15 tests, and into smaller ones with more', () => {
    expect(withTests(15).payloadBytesMax).toBe(PAYLOAD_BYTES_CEILING);
    expect(withTests(31).payloadBytesMax).toBe(ELEMENT_WORK_MAX / 32);
    const list = Array.from({ length: 200 }, (_, i) => `item ${i}`);
    expect(withTests(2, list).payloadBytesMax).toBe(PAYLOAD_BYTES_CEILING);
    // Arrays and objects are compared one by one.
    const wholes = Array.from({ length: 200 }, (_, i) => [i]);
    expect(withTests(2, wholes).payloadBytesMax).toBe(2 ** 15);
  });

  it('finds a payload beyond that too large, whoever evaluates it and whatever stands beside it', () => {
    const narrow = withTests(127);
    const wide = loweredIn('iii', '{"input.list":{"$any":{"$eq":1}}}');
    expect(narrow.payloadBytesMax).toBe(128 * 1024);
    for (const [bytes, wanted] of [
      [128 * 1024, { verdict: 'rejected', reason: null }],
      [128 * 1024 + 1, { verdict: 'fault', reason: 'too_large' }],
    ] as const) {
      const payload = documentOf(bytes);
      expect(payload).toHaveLength(bytes);
      const oracle = new Evaluator(narrow, decodeJson, cachedRegexEngine);
      expect(shown(oracle.evaluate(storedRecord(NO_HEADERS, payload), LIMITS))).toEqual(wanted);
      for (const engine of WALKER_ENGINES) {
        const program = compileProgram([wide, narrow], engine.programInputs(LIMITS));
        beginRecord(program, payload, NO_HEADERS);
        expect(shown(program.evaluate(0))).toEqual({ verdict: 'rejected', reason: null });
        expect(shown(program.evaluate(1))).toEqual(wanted);
      }
    }
  });
});
