/**
 * The payloads that keep the prefilter longest: nearly every place looks like a probe, and none is one. A broken payload
 * is also searched without the kernel, for each filter, to see whether its fault counts.
 */
import { repeated } from './json.js';
import type { WorstCase } from './worst-case.js';

function against(name: string, conditions: readonly string[], payload: WorstCase['payload']): WorstCase[] {
  const filters = conditions.map((document) => ({ dialect: 'cel', document }));
  const usual = Buffer.from('{"a":"0123456789"}');
  return [
    { name, filters, usual, payload },
    { name: `${name}, cut off`, filters, usual, payload: (bytes) => payload(bytes).subarray(0, -1) },
  ];
}

const numbered = (count: number, text: (index: number) => string): string[] =>
  Array.from({ length: count }, (_, index) => text(index));

/** Its texts begin with the same letter. */
function among(count: number, filter = 0): string {
  return numbered(count, (index) => `a.endsWith("${'a'.repeat(20)}${filter}-${index}")`).join(' || ');
}

const ONE_LETTER = repeated('{"a":"', 'a', '"}');
const ESCAPES = repeated('{"a":"', '\\u007a', '"}');
const oneEach = (count: number): string[] => numbered(count, (filter) => among(1, filter));

export const PREFILTER_CASES: WorstCase[] = [
  ...against('one letter, 8 probes that begin with it', [among(8)], ONE_LETTER),
  ...against('one letter, 64 probes that begin with it', [among(64)], ONE_LETTER),
  ...against('one letter, 64 filters with a probe each', oneEach(64), ONE_LETTER),
  ...against(
    'one letter, 256 filters with 8 probes each',
    numbered(256, (filter) => among(8, filter)),
    ONE_LETTER,
  ),
  ...against('escapes, 64 filters with a probe each', oneEach(64), ESCAPES),
  ...against('the value under other keys', ['a == "x"'], repeated('{', '"b":"x",', '"b":0}')),
  ...against('the value after white space', ['a == "x"'], repeated('[', `${' '.repeat(30)}"x",`, '0]')),
  ...against('the key before other numbers', ['n > 5'], repeated('{', '"n":1.000000000000,', '"n":0}')),
  ...against('the key before one long number', ['n > 5'], repeated('{"n":1.', '0', '}')),
];
