/** CBOR and Avro values that don't fit the kernel's tape are written in parts, which may end at any cell. */
import { describe, expect, it } from 'vitest';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import type { Value } from '../../../src/engine/codec/value.js';
import { ValueTape } from '../../../src/core/record/value-tape.js';
import { NO_REASON } from '../../../src/core/record/verdict.js';
import { avroOnKernel, cborOnKernel, kernel } from '../../support/codec/binary-engines.js';
import { fromHex } from '../../support/codec/cbor-bytes.js';
import { compareTapes } from '../../support/codec/tape-comparison.js';

const LIMITS = { maxPayloadBytes: 32 << 20, maxDepth: 64 };
/** The item takes seven cells, so seven parts in a row end at a different cell of it. */
const ITEM: Value = new Map<string, Value>([
  ['a', [1n, 255n]],
  ['b', new Map([['k', 'x']])],
  ['c', []],
]);
const ITEM_CELLS = 7;
const FIELDS = [
  { name: 'a', type: 'bytes' },
  { name: 'b', type: { type: 'map', values: ['null', 'string'] } },
  { name: 'c', type: { type: 'array', items: 'int' } },
];
const SCHEMA = compileAvro(JSON.stringify({ type: 'array', items: { type: 'record', name: 'Item', fields: FIELDS } }));

describe.each([
  {
    codec: 'CBOR',
    walker: cborOnKernel([[]], LIMITS),
    hexOf: (count: number) =>
      `9a${count.toString(16).padStart(8, '0')}${'a361614201ff6162a1616b6178616380'.repeat(count)}`,
  },
  {
    codec: 'Avro',
    walker: avroOnKernel([[]], LIMITS, [SCHEMA]),
    hexOf: (count: number) => `${'020401ff02026b0202780000'.repeat(count)}00`,
  },
])('an array in $codec', ({ walker, hexOf }) => {
  function check(tape: ValueTape, count: number): void {
    const bytes = fromHex(hexOf(count));
    const before = tape.count;
    expect(walker.walk(bytes, 0, bytes.length)).toBe(NO_REASON);
    compareTapes(
      walker,
      [[]],
      tape,
      bytes,
      Array.from({ length: count }, () => ITEM),
    );
    expect(tape.count - before).toBe(1 + count * ITEM_CELLS);
  }

  it('is whole wherever a part ends', () => {
    const cells = kernel.exports.PART_CELLS.value;
    expect(cells % ITEM_CELLS).not.toBe(0);
    check(new ValueTape(), cells);
  });

  it("is whole however few cells the kernel's tape has left", () => {
    const { tape } = kernel;
    for (let left = 0; left <= ITEM_CELLS + 2; left++) {
      tape.clear();
      tape.beginFor(walker, left);
      expect(tape.hasGrown).toBe(false);
      tape.count = tape.past.length - left;
      check(tape, 1);
    }
  });
});
