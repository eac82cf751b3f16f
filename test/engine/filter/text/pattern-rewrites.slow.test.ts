/** The rewrites of patterns, compared with what the engine makes of the pattern as it was written. */
import { expect, test } from 'vitest';
import { forAsciiTexts, withoutIdleFolding } from '../../../../src/engine/filter/text/pattern-rewrites.js';
import { RegexInstance, UNLIMITED_FUEL } from '../../../../src/engine/filter/text/regex-instance.js';
import { loadRegexModule } from '../../../../workers/regex-module.js';

const instance = new RegexInstance(loadRegexModule(), 2 ** 26);
const ASCII = Array.from({ length: 128 }, (_, point) => String.fromCodePoint(point));
const BEYOND_ASCII = ['\u212a', 'ſ', 'ß', 'ẞ', 'é', 'É', 'İ', '\u0345', 'ι', 'Ⓐ', 'ⓐ', '٣', '\u00a0', '€', '😀'];
const split = (patterns: string): string[] => patterns.split(' ');

function findMatching(source: string, texts: readonly string[]): string[] {
  const program = instance.compile(source, UNLIMITED_FUEL)!;
  return texts.filter((text) =>
    instance.search(program, Buffer.from(text), 0, Buffer.byteLength(text), UNLIMITED_FUEL),
  );
}

test.each([
  ...split(String.raw`\w \W \d \D \pL \PL \p{Lu} \P{Ll} \p{Greek} \p{gc!=Lu} \b\w \\w|\d [\\d\W]`),
  ...split(String.raw`[\w-] [^\W_] [\w--k] [\w&&\D] [\w~~\p{Lu}] []\d] [^\p{Lu}\d] [\x{212a}\d] [\w--\x{17f}]`),
])('the ASCII form of %s matches the same ASCII characters', (pattern) => {
  for (const source of [pattern, `(?i)${pattern}`]) {
    expect(forAsciiTexts(source)).not.toBe(source);
    expect(findMatching(forAsciiTexts(source), ASCII)).toEqual(findMatching(source, ASCII));
  }
});

test.each(split(String.raw`[\s\S] [\W\w] [\d\D] [^\W_] [\S\n] [\w.-] [^\w\]] [\w&&\D]`))(
  '%s matches the same without folding',
  (bracket) => {
    const [source, texts] = [`(?i)^(?:${bracket}+)$`, [...ASCII, ...BEYOND_ASCII]];
    expect(withoutIdleFolding(source)).toBe(`(?i)^(?:(?-i:${bracket})+)$`);
    expect(findMatching(withoutIdleFolding(source), texts)).toEqual(findMatching(source, texts));
  },
);

test.each(split(String.raw`[\Wa] [\W@-\[] [\d\x41] [\dé] [\d\p{Lu}] \[\s\S] [a[\s\S]] [\d[:upper:]]`))(
  '%s is still folded',
  (pattern) => expect(withoutIdleFolding(`(?i)${pattern}`)).toBe(`(?i)${pattern}`),
);
