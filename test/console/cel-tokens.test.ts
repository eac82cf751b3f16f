/** The console's tokenizer of CEL. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { indexOfByte, tokensOf } from '../../src/console/cel/tokens.js';

const shown = (text: string): string[] => tokensOf(text).map((token) => `${token.kind} ${token.text}`);

test.each([
  String.raw`"a \" && b"`,
  String.raw`'it\'s // no comment'`,
  String.raw`r"C:\"`,
  String.raw`b"\x00"`,
  String.raw`BR'\'`,
  '"""a "b"\nc"""',
  '""',
])('%s is one string', (text) => {
  expect(shown(`${text} in x`)).toEqual([`string ${text}`, 'keyword in', 'name x']);
});

test.each(['7', '7u', '0x1Fu', '1.5', '.5', '1e-3', '2.5E3', '2252587866922698251'])('%s is one number', (text) => {
  expect(shown(`-${text}`)).toEqual(['operator -', `number ${text}`]);
});

test('a name may begin like a keyword, and a comment ends with its line', () => {
  expect(shown('index>=1// "a\n||😀')).toEqual([
    'name index',
    'operator >=',
    'number 1',
    'comment // "a',
    'operator ||',
    'other 😀',
  ]);
});

test('a string without its closing quote ends with its line', () => {
  expect(tokensOf('"a\\"\nb')).toMatchObject([{ text: '"a\\"', isOpen: true }, { text: 'b' }]);
});

test('the tokens of any text hold all of it but its white space', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom(...'"\'\\rb1.e/ \n=😀') }), (text) => {
      const parts = tokensOf(text).map(({ from, to }) => text.slice(from, to));
      expect(parts.join('').replace(/\s/g, '')).toBe(text.replace(/\s/g, ''));
    }),
  );
});

test('a position in bytes becomes an index, and never splits a character', () => {
  expect([0, 2, 4, 6, 7, 99].map((position) => indexOfByte('é😀x', position))).toEqual([0, 1, 1, 3, 4, 4]);
});
