/** What runs where a group has no filter: every engine selects every record, whatever it holds. */
import { expect, it } from 'vitest';
import { NO_REASON, outcome, SELECTED } from '../../../src/core/record/verdict.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import { EVERYTHING } from '../../../src/engine/filter/ir.js';
import { compileProgram } from '../../../src/engine/filter/compiled/program.js';
import { programInputs } from '../../../src/engine/scan/compile/program-inputs.js';
import { newKernel } from '../../support/kernel.js';
import { cachedRegexEngine } from '../../support/filter/regex-engine.js';

const BYTES = Buffer.from('no json, and no header block');

it('every record is selected and none is looked at', () => {
  const oracle = new Evaluator(EVERYTHING, () => never(), cachedRegexEngine);
  const record = { payload: BYTES, headers: () => never() };
  expect(oracle.evaluate(record, { maxPayloadBytes: 1 })).toBe(outcome(SELECTED, NO_REASON));
  for (const kernel of [undefined, newKernel()]) {
    const program = compileProgram([EVERYTHING], programInputs(cachedRegexEngine, { maxPayloadBytes: 1 }, kernel));
    program.setActive(0, true);
    program.begin(BYTES, 0, 8, 8, BYTES.length);
    expect(program.select()).toBe(1);
    expect(program.evaluate(0)).toBe(outcome(SELECTED, NO_REASON));
  }
});

function never(): never {
  throw new Error('nothing is looked at');
}
