/** The shortcuts with which texts are read from a binary payload and printed change no character. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { PayloadTexts } from '../../../src/engine/codec/payload-texts.js';
import { Fault } from '../../../src/core/record/verdict.js';
import { readableJson } from '../../../src/engine/filter/typed-values.js';

it('texts of any length come back from any place of a payload, in any order', async () => {
  const text = fc.oneof(fc.string({ maxLength: 150, size: 'max' }), fc.string({ unit: 'binary' }));
  const property = fc.property(fc.array(text, { maxLength: 80, size: 'max' }), (written) => {
    const texts = new PayloadTexts(new TextEncoder().encode(`-${written.join('')}`).subarray(1));
    let end = 0;
    const places = written.map((one): [number, number] => [end, (end += Buffer.byteLength(one))]);
    expect(places.map((place) => texts.between(...place))).toEqual(written);
    expect(places.toReversed().map((place) => texts.between(...place))).toEqual(written.toReversed());
  });
  await fc.assert(property, { numRuns: 50 });
});

it('a byte order mark stays, and half a character is a fault', () => {
  const texts = new PayloadTexts(Buffer.from('\ufeffaé'));
  expect(texts.between(0, 4)).toBe('\ufeffa');
  expect(() => texts.between(3, 5)).toThrow(Fault);
});

it('every character of a text or a name is printed as JSON.stringify prints it', () => {
  const texts = ['😀', ...Array.from({ length: 0x1_0000 }, (_, code) => `a${String.fromCharCode(code)}`)];
  const differs = (text: string): boolean => {
    const json = JSON.stringify(text);
    return readableJson(new Map([[text, text]])) !== `{${json}:${json}}`;
  };
  expect(texts.filter(differs)).toEqual([]);
});
