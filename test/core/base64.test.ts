/** The decoder accepts exactly what the grammar of padded base64 does. */
import { expect, it } from 'vitest';
import { decodeBase64 } from '../../src/core/base64.js';

/** Node's decoder takes `-` and `_`, skips white space, and may read `Ł` (U+0141) as `A`. */
const CHARACTERS = [...'AR/=-_ \nŁ'];

function isMisread(text: string): boolean {
  const bytes = decodeBase64(text, Buffer.alloc);
  const isValid = text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text);
  return isValid ? bytes?.equals(Buffer.from(text, 'base64')) !== true : bytes !== undefined;
}

function textsUpTo(length: number): string[] {
  return length === 0 ? [''] : ['', ...textsUpTo(length - 1).flatMap((text) => CHARACTERS.map((one) => text + one))];
}

it('judges every group of four, alone, first and last', () => {
  const texts = textsUpTo(4).flatMap((group) => [group, `${group}QQ==`, `QUJD${group}`]);
  expect(texts.filter(isMisread)).toEqual([]);
});

it('judges every character of Latin-1 at every place, alone and four times', () => {
  const text = 'QUJD'.repeat(20);
  const runs = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code)).flatMap((one) => [
    one,
    one.repeat(4),
  ]);
  const texts = runs.flatMap((run) =>
    Array.from(text, (_, at) => text.slice(0, at) + run + text.slice(at + run.length)),
  );
  expect(texts.filter(isMisread)).toEqual([]);
});

it('finds a wrong character anywhere in a long text', () => {
  const text = Buffer.alloc(50_000, 'Winnow\xff', 'latin1').toString('base64');
  for (const at of [0, 32_767, 32_768, 65_535, 65_536, text.length - 5]) {
    const misread = CHARACTERS.filter((one) => isMisread(text.slice(0, at) + one + text.slice(at + 1)));
    expect(misread, `at ${at}`).toEqual([]);
  }
});
