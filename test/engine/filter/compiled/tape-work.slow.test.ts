/**
 * What one record costs grows with its payload plus the filter, not with their product: counted in values written and keys
 * read, since times differ.
 */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Adapter } from '../../../../src/engine/codec/adapter.js';
import { decodeJson } from '../../../../src/engine/codec/json/decode.js';
import { PAYLOAD_BYTES_MAX } from '../../../../src/core/limits/limits.js';
import { ValueTape } from '../../../../src/core/record/value-tape.js';
import { compileProgram } from '../../../../src/engine/filter/compiled/program.js';
import { elementAt } from '../../../../src/engine/filter/compiled/values.js';
import { loweredIn } from '../../../support/filter/languages.js';
import { beginRecord, DEFAULT_LIMITS, shown } from '../../../support/filter/program.js';
import { ADAPTER_ENGINE } from '../../../support/codec/walker-engine.js';

const NO_HEADERS = new Uint8Array(0);
const MEMBERS = 5000;

afterEach(() => vi.restoreAllMocks());

/** Evaluates filters, in `iii` over the payload as the input, or in `net`; their verdicts. */
function verdictsOn(payload: string, filters: readonly (readonly [dialect: string, filter: unknown])[]): string[] {
  const lowered = filters.map(([dialect, filter]) =>
    loweredIn(dialect, JSON.stringify(filter), dialect === 'iii' ? { document: 'input' } : {}),
  );
  const program = compileProgram(lowered, ADAPTER_ENGINE.programInputs({ maxPayloadBytes: PAYLOAD_BYTES_MAX }));
  beginRecord(program, new TextEncoder().encode(payload), NO_HEADERS);
  return lowered.map((_, i) => shown(program.evaluate(i)).verdict);
}

/** An object whose keys all have to be unescaped before they can be compared. */
function escapedObject(keyOf: (i: number) => string): string {
  const members = Array.from({ length: MEMBERS }, (_, i) => `"\\u006b${keyOf(i)}":${i}`);
  return `{${members.join()}}`;
}

describe('the work for one record', () => {
  it('reads the keys of a wide object a few times, however many paths lead into it', () => {
    const unescape = vi.spyOn(Adapter.prototype, 'unescape');
    const object = escapedObject(String);
    const leaves = Array.from({ length: 200 }, (_, i) => ({ path: `0.k${i}`, value: -1 }));
    const verdicts = verdictsOn(`[${object}]`, [
      ['net', { $or: leaves }],
      ['net', { $or: [...leaves, { path: '0.k4999', value: 4999 }] }],
      ['iii', { $or: [{ 'input.0.k17': { $eq: 17 } }], 'input.0.k5000': { $exists: false } }],
    ]);
    expect(verdicts).toEqual(['rejected', 'selected', 'selected']);
    expect(unescape.mock.calls.length).toBeLessThan(MEMBERS * 12);
  });

  it('reads the members under a repeated key once, however many objects they are compared with', () => {
    const unescape = vi.spyOn(Adapter.prototype, 'unescape');
    const objects = (from: number) => Array.from({ length: 250 }, (_, i) => ({ k: from + i }));
    const verdicts = verdictsOn(
      escapedObject(() => ''),
      [
        ['iii', { input: { $in: objects(MEMBERS) } }],
        ['iii', { input: { $in: objects(MEMBERS - 250) } }],
        ['net', { path: '', value: { k: MEMBERS - 1 } }],
        ['net', { path: '', value: { k: MEMBERS - 1, l: 1 } }],
        ['net', { path: '', value: { l: MEMBERS - 1 } }],
      ],
    );
    expect(verdicts).toEqual(['rejected', 'selected', 'selected', 'rejected', 'rejected']);
    expect(unescape.mock.calls.length).toBeLessThan(MEMBERS + 500 * 300);
  });

  it('goes through a wide array once, however many elements of it are asked for', () => {
    const tape = new ValueTape();
    const cells = new TextEncoder().encode(`[${'[0],'.repeat(MEMBERS)}1]`);
    const walker = new Adapter([[]], DEFAULT_LIMITS, [decodeJson]);
    walker.walk(cells, 0, cells.length);
    walker.writeTape(tape, cells, 0);
    let hops = 0;
    const past = new Proxy(tape.past, { get: (cellsPast, cell) => ((hops += 1), Reflect.get(cellsPast, cell)) });
    const counted = Object.assign(tape, { past });
    for (let index = 0; index < MEMBERS; index += 7) expect(elementAt(counted, 0, index)).toBe(1 + index * 2);
    expect(elementAt(counted, 0, MEMBERS)).toBe(1 + MEMBERS * 2);
    for (const index of [-1, MEMBERS + 1, MEMBERS + 300, 2 ** 32 - 1]) expect(elementAt(counted, 0, index)).toBe(-1);
    expect(hops).toBeLessThan(MEMBERS + (MEMBERS / 7 + 5) * 258);
  });

  it('writes an array once for all that search it or the arrays in it, and writes nothing else for `contains`', () => {
    const writeTape = vi.spyOn(Adapter.prototype, 'writeTape');
    const contains = (field: string, value: unknown) =>
      [
        'laser',
        { v: 1, evaluator_version: 1, codec: 'json', expr: { pred: { field, op: 'contains', value } } },
      ] as const;
    const verdicts = verdictsOn('{"a":[[1],{"0":[2],"b":["x"]},3],"text":"xyz","object":{"y":1}}', [
      contains('a[0]', { kind: 'int', value: 1 }),
      contains('a[1].b', { kind: 'string', value: 'x' }),
      contains('a', { kind: 'int', value: 3 }),
      contains('text', { kind: 'string', value: 'y' }),
      ['iii', { 'input.a': { $any: { $eq: 3 } } }],
      contains('a', { kind: 'int', value: 1 }),
      contains('a[1][0]', { kind: 'int', value: 2 }),
      contains('object', { kind: 'string', value: 'y' }),
    ]);
    expect(verdicts).toEqual([...Array(5).fill('selected'), ...Array(3).fill('rejected')]);
    expect(writeTape).toHaveBeenCalledTimes(1);
  });

  it('tells the tape how large the payload is, so that it keeps a cell for each byte', () => {
    const clearIfFull = vi.spyOn(ValueTape.prototype, 'clearIfFull');
    const writeTape = vi.spyOn(Adapter.prototype, 'writeTape');
    const filters = ['a', 'b', 'a', 'b'].map((key) => ['iii', { [`input.${key}`]: { $any: { $eq: 2 } } }] as const);
    expect(verdictsOn('{"a":[0,1],"b":[1,2]}', filters)).toEqual(['rejected', 'selected', 'rejected', 'selected']);
    expect(clearIfFull.mock.calls).toEqual([[21], [21]]);
    expect(writeTape).toHaveBeenCalledTimes(2);
  });

  it('writes no value twice where the paths of filters lie within each other', () => {
    const writeTape = vi.spyOn(Adapter.prototype, 'writeTape');
    const paths = Array.from({ length: 12 }, (_, i) => '.a'.repeat(i + 1));
    const payload = `${'{"a":'.repeat(12)}[1,{"b":2}]${'}'.repeat(12)}`;
    const verdicts = verdictsOn(payload, [
      ['iii', { $or: paths.toReversed().map((path) => ({ [`input${path}`]: { $eq: [2] } })) }],
      ['iii', { [`input${paths.at(-1)}`]: { $any: { $eq: { b: 2 } } } }],
      ['iii', { [`input${paths.at(-1)}.1.b`]: { $eq: 2 } }],
      ['net', { path: `${paths.at(-1)!.slice(1)}.1`, value: { b: 2 } }],
    ]);
    expect(verdicts).toEqual(['rejected', 'selected', 'selected', 'selected']);
    expect(writeTape).toHaveBeenCalledTimes(1);
  });
});
