/** Thousands of `iii` filters that each ask for a tenant of their own: how many of them a record makes run. */
import { describe, expect, it } from 'vitest';
import { PAYLOAD_BYTES_MAX } from '../../../../src/core/limits/limits.js';
import { SELECTED, verdictOf } from '../../../../src/core/record/verdict.js';
import { compileProgram, type Program } from '../../../../src/engine/filter/compiled/program.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { beginRecord } from '../../../support/filter/program.js';
import { WALKER_ENGINES } from '../../../support/codec/walker-engines.js';
import { fuzzScale } from '../../../support/fuzz-mode.js';

const TENANTS = fuzzScale(4000);
const LIMITS = { maxPayloadBytes: PAYLOAD_BYTES_MAX };

describe.each(WALKER_ENGINES)('$name', (engine) => {
  const programOf = (...filters: readonly object[]): Program => {
    const lowered = filters.map((filter) => loweredIn('iii', JSON.stringify(filter)));
    const program = compileProgram(lowered, engine.programInputs(LIMITS));
    for (let filter = 0; filter < program.count; filter++) program.setActive(filter, true);
    return program;
  };

  /** The filters that have to be evaluated on a document, and those of them that select it. */
  const run = (program: Program, document: string): { evaluated: number; selected: number[] } => {
    beginRecord(program, new TextEncoder().encode(document), new Uint8Array(0));
    const evaluated = program.select();
    const candidates = Array.from(program.candidates.slice(0, evaluated));
    return { evaluated, selected: candidates.filter((filter) => verdictOf(program.evaluate(filter)) === SELECTED) };
  };

  it(`evaluates one filter of ${TENANTS} for a record of a tenant, and none for a stranger`, () => {
    const program = programOf(
      ...Array.from({ length: TENANTS }, (_, i) => ({ 'input.tenant': { $eq: `t${i}` }, 'input.op': { $ne: 'read' } })),
    );
    let evaluations = 0;
    for (let record = 0; record < 2 * TENANTS; record += 1) {
      const { evaluated, selected } = run(program, `{"input":{"op":"write","tenant":"t${record}"}}`);
      evaluations += evaluated;
      expect(selected).toEqual(record < TENANTS ? [record] : []);
    }
    expect(evaluations / (2 * TENANTS)).toBe(0.5);
    expect(run(program, '{"input":{"op":"write"}}')).toEqual({ evaluated: 0, selected: [] });
  });

  it('finds filters by numbers, booleans and null under the equality of the language', () => {
    const values = [1, 1.5, 2 ** 53, true, null, 'x'];
    const program = programOf(...values.map((value) => ({ 'input.tenant': { $eq: value } })));
    const found = (text: string) => run(program, `{"input":{"tenant":${text}}}`);
    expect(found('1.0')).toEqual({ evaluated: 1, selected: [0] });
    expect(found('15e-1')).toEqual({ evaluated: 1, selected: [1] });
    // Rounded to 2^53.
    expect(found('9007199254740993').selected).toEqual([2]);
    expect(found('true')).toEqual({ evaluated: 1, selected: [3] });
    expect(found('null')).toEqual({ evaluated: 1, selected: [4] });
    expect(found('"\\u0078"')).toEqual({ evaluated: 1, selected: [5] });
    expect(found('[1]')).toEqual({ evaluated: 0, selected: [] });
  });

  it('looks up the value that fewest others ask for, a single one before a list', () => {
    const program = programOf(
      ...Array.from({ length: 50 }, (_, i) => ({
        'input.kind': { $eq: 'order' },
        'input.list': { $in: [`a${i}`, `b${i}`] },
        'input.tenant': { $eq: i },
      })),
    );
    // None of the others' conditions holds: had they been looked up, filter 7 would not have been evaluated.
    const document = '{"input":{"kind":"other","list":"none","tenant":7}}';
    expect(run(program, document)).toEqual({ evaluated: 1, selected: [] });
  });
});
