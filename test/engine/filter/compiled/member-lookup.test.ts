/** An expression finds the members of a small object whose keys have the same length, first byte and last byte. */
import { afterEach, expect, it, vi } from 'vitest';
import { SELECTED, verdictOf } from '../../../../src/core/record/verdict.js';
import { compileProgram } from '../../../../src/engine/filter/compiled/program.js';
import { Texts } from '../../../../src/engine/filter/compiled/record.js';
import { bareRecords, beginStaged, stageBatch } from '../../../support/codec/staged-batch.js';
import { KERNEL_ENGINE } from '../../../support/codec/walker-engines.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { DEFAULT_LIMITS } from '../../../support/filter/program.js';

const MEMBERS = Array.from({ length: 9 }, (_, n) => `"a${n}z":${n}`).join();

function isSelected(filter: string, payload: string): boolean {
  const program = compileProgram([loweredIn('cel', filter)], KERNEL_ENGINE.programInputs(DEFAULT_LIMITS));
  const staged = stageBatch(KERNEL_ENGINE, bareRecords([Buffer.from(payload)]), [new Uint8Array(0)]);
  beginStaged(program, KERNEL_ENGINE, staged, 0);
  return verdictOf(program.evaluate(0)) === SELECTED;
}

afterEach(() => vi.restoreAllMocks());

it('finds each key, the last value of a repeated one, and no other key', () => {
  const filter = 'size(m) == 9 && !("a9z" in m) && m.all(k, m[k] == (k == "a4z" ? -1 : int(k.substring(1, 2))))';
  expect(isSelected(filter, `{"m":{${MEMBERS},"a\\u0034z":-1}}`)).toBe(true);
});

it('compares at most two keys in each search, because a search is charged as one step', () => {
  const ofKey = vi.spyOn(Texts.prototype, 'ofKey');
  const countFor = (searches: number): number => {
    ofKey.mockClear();
    const keys = JSON.stringify(Array(searches).fill('a8z'));
    expect(isSelected('keys.all(k, m[k] == 8)', `{"m":{${MEMBERS}},"keys":${keys}}`)).toBe(true);
    return ofKey.mock.calls.length;
  };
  expect(countFor(101) - countFor(1)).toBeLessThanOrEqual(200);
});
