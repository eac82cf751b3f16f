/** Cutting values out of JSON text. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { textAt } from '../../src/core/json/text-at.js';
import type { Path } from '../../src/core/record/path.js';

function* valuesIn(value: unknown, path: Path = []): Generator<[Path, unknown]> {
  yield [path, value];
  if (typeof value !== 'object' || value === null) return;
  for (const [key, child] of Object.entries(value))
    yield* valuesIn(child, [...path, Array.isArray(value) ? Number(key) : key]);
}

it('finds every value that JSON.parse finds, and none beside them', async () => {
  const stringUnit = fc.constantFrom(...'a"\\,:{}[] é');
  await fc.assert(
    fc.property(fc.jsonValue({ stringUnit }), fc.nat(2), (whole, indent) => {
      const json = JSON.stringify(whole, undefined, indent);
      for (const [path, value] of valuesIn(JSON.parse(json))) {
        expect(JSON.parse(textAt(json, path)!)).toEqual(value);
        expect(textAt(json, [...path, 'other'])).toBeUndefined();
        expect(textAt(json, [...path, Array.isArray(value) ? value.length : 0])).toBeUndefined();
      }
    }),
  );
});

it('keeps every digit, reads escaped keys, and takes the last of equal ones', () => {
  expect(textAt(String.raw`{"a":1,"\u0061":0.10000000000000000001e400}`, ['a'])).toBe('0.10000000000000000001e400');
});
