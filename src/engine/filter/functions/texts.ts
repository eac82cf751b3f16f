/** The CEL functions that test a string, such as `contains` and `matches`, and `lowerAscii`. */
import { LiteralSearch, SAME_BYTES } from '../text/text-search.js';
import { type CelFunction, overload } from './declaration.js';
import { TEXT, macroParameter } from './parameters.js';
import { addSurcharge } from './surcharge.js';

export const TEXT_FUNCTIONS: readonly CelFunction[] = [
  {
    name: 'contains',
    form: 'method',
    description: 'whether it has this string',
    example: { call: 'name.contains("a")', payload: '{"name":"sat"}', gives: 'true' },
    textTest: 'contains',
    cost: { work: 0, score: 25, growth: 1 },
    overloads: [overload([TEXT, TEXT], 'a condition', contains)],
  },
  {
    name: 'startsWith',
    form: 'method',
    description: 'whether it begins with this string',
    example: { call: 'name.startsWith("a")', payload: '{"name":"alpha"}', gives: 'true' },
    textTest: 'prefix',
    cost: { work: 0, score: 25, growth: 1 },
    overloads: [overload([TEXT, TEXT], 'a condition', (text, part) => text.startsWith(part))],
  },
  {
    name: 'endsWith',
    form: 'method',
    description: 'whether it ends with this string',
    example: { call: 'name.endsWith("a")', payload: '{"name":"beta"}', gives: 'true' },
    textTest: 'suffix',
    cost: { work: 0, score: 25, growth: 1 },
    overloads: [overload([TEXT, TEXT], 'a condition', (text, part) => text.endsWith(part))],
  },
  {
    name: 'matches',
    form: 'method',
    isCalledBothWays: true,
    description: 'whether a regular expression finds a match in it',
    example: { call: 'name.matches("^a+$")', payload: '{"name":"aaa"}', gives: 'true' },
    completion: 'r"|"',
    // A literal pattern is compiled with the filter.
    isMacro: true,
    overloads: [{ takes: [TEXT, macroParameter('pattern', ['a string'])], gives: ['a condition'] }],
  },
  {
    name: 'lowerAscii',
    form: 'method',
    description: 'the string with A to Z in lower case',
    example: { call: 'name.lowerAscii()', payload: '{"name":"Sat-É"}', gives: '"sat-É"' },
    isConversion: true,
    cost: { work: 0, score: 60, growth: 1 },
    overloads: [overload([TEXT], 'a string', (text) => text.replaceAll(/[A-Z]+/g, (upper) => upper.toLowerCase()))],
  },
];

/** Both texts may come from the record, and `includes` is not linear in the worst case. */
function contains(text: string, part: string): boolean {
  const [bytes, sought] = [Buffer.from(text), Buffer.from(part)];
  const end = new LiteralSearch(sought, SAME_BYTES).endOfFirst(bytes, 0, bytes.length);
  addSurcharge(containsCharge(bytes.length, sought.length, end));
  return end >= 0;
}

/** The charge for the bytes that `contains` reads. `end` is where the first occurrence ends, or −1. */
export function containsCharge(textBytes: number, partBytes: number, end: number): number {
  return partBytes > textBytes ? 0 : partBytes + (((end < 0 ? textBytes : end) * 5) >> 2);
}
