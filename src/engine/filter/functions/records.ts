/** The CEL functions `has`, `search` and `size`. */
import { type CelFunction, overload } from './declaration.js';
import { BYTES, ENTRY_COUNT, oneOf, PLAIN_TEXT, macroParameter } from './parameters.js';

export const RECORD_FUNCTIONS: readonly CelFunction[] = [
  {
    name: 'has',
    form: 'function',
    description: 'whether the field is there',
    example: { call: 'has(order.refund)', payload: '{"order":{"refund":null}}', gives: 'true' },
    isMacro: true,
    overloads: [{ takes: [macroParameter('field')], gives: ['a condition'] }],
  },
  {
    name: 'search',
    form: 'function',
    description: 'whether a string is anywhere in the record',
    example: { call: 'search("cust-42")', payload: '{"note":"for cust-42"}', gives: 'true' },
    completion: '"|"',
    isMacro: true,
    overloads: [
      { takes: [macroParameter('"text"')], gives: ['a condition'] },
      { takes: [macroParameter('"text"'), oneOf('i')], gives: ['a condition'] },
    ],
  },
  {
    name: 'size',
    form: 'function',
    isCalledBothWays: true,
    description: 'the length of a string, a list or an object',
    example: { call: 'size(items)', payload: '{"items":[7,8]}', gives: '2' },
    cost: { work: 0, score: 25, growth: 1 },
    overloads: [
      overload([PLAIN_TEXT], 'an integer', (text) => BigInt(Array.from(text).length)),
      overload([BYTES], 'an integer', (bytes) => BigInt(bytes.length)),
      overload([ENTRY_COUNT], 'an integer', (count) => BigInt(count)),
    ],
  },
];
