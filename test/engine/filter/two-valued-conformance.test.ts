/** Every case of the corpora of `net` and `iii` that has a record, in the oracle and in the program over each engine. */
import { describe, expect, it } from 'vitest';
import { PAYLOAD_BYTES_MAX } from '../../../src/core/limits/limits.js';
import type { Outcome } from '../../../src/core/record/verdict.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import { compareFilters } from '../../support/filter/language-differential.js';
import { storedRecord } from '../../support/filter/oracle.js';
import { shown } from '../../support/filter/program.js';
import { cachedRegexEngine } from '../../support/filter/regex-engine.js';
import { decodersOf, NO_SOURCES } from '../../support/filter/schemas.js';
import { Seeded } from '../../support/random/seeded.js';
import { bareRecords, beginStaged, gapsFor, stageBatch } from '../../support/codec/staged-batch.js';
import { cborCases, iiiCases, netCases, RARE_PAIRS } from '../../support/filter/two-valued-cases.js';
import { BATCH_RECORDS_MAX } from '../../support/codec/walker-engine.js';
import { WALKER_ENGINES } from '../../support/codec/walker-engines.js';

/** The depth is the language's own. */
const LIMITS = { maxPayloadBytes: PAYLOAD_BYTES_MAX };

const verdictOf = (outcome: Outcome) => shown(outcome).verdict;

describe.each([
  ['net', netCases, 136],
  ['iii', iiiCases, 77],
  ['iii in CBOR', cborCases, 77],
])('%s', (_, cases, count) => {
  it(`has ${count} cases with a record`, () => {
    expect(cases).toHaveLength(count);
  });

  it.each(cases)('$id in the oracle', ({ filter, payload, verdict }) => {
    const oracle = new Evaluator(filter, decodersOf(filter, NO_SOURCES), cachedRegexEngine);
    expect(verdictOf(oracle.evaluate(storedRecord(new Uint8Array(0), payload), LIMITS))).toBe(verdict);
  });

  describe.each(WALKER_ENGINES)('$name', (engine) => {
    it.each(cases)('$id', ({ id, filter, payload, verdict }) => {
      const program = compileProgram([filter], engine.programInputs(LIMITS));
      const records = bareRecords([payload]);
      beginStaged(program, engine, stageBatch(engine, records, gapsFor(new Seeded(id.length), records)), 0);
      expect(verdictOf(program.evaluate(0))).toBe(verdict);
    });

    it('gives the same verdicts when all filters share one program, and many records a batch', () => {
      const program = compileProgram(
        cases.map(({ filter }) => filter),
        engine.programInputs(LIMITS),
      );
      for (let from = 0; from < cases.length; from += BATCH_RECORDS_MAX) {
        const records = bareRecords(cases.slice(from, from + BATCH_RECORDS_MAX).map(({ payload }) => payload));
        const staged = stageBatch(engine, records, gapsFor(new Seeded(from), records));
        for (const [index, { id, verdict }] of cases.slice(from, from + BATCH_RECORDS_MAX).entries()) {
          beginStaged(program, engine, staged, index);
          for (let other = 0; other < 3; other++) program.evaluate((index * 7 + other) % cases.length);
          expect(verdictOf(program.evaluate(from + index)), id).toBe(verdict);
        }
      }
    });
  });
});

it('rare pairs of filter and record are judged alike by all engines', () => {
  for (const { filters, records } of RARE_PAIRS) compareFilters(filters, records, LIMITS, new Seeded(1));
});
