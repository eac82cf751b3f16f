/** CEL's macros that loop over the elements of a list or the keys of an object, such as `exists` and `map`. */
import type { CelFunction, Signature } from './declaration.js';
import { macroParameter } from './parameters.js';

const HEAD = [macroParameter('list | object', ['a list or an object']), macroParameter('name')];
const LOOP: Signature = { takes: [...HEAD, macroParameter('condition')], gives: ['a condition'] };
const ITEMS = '{"items":[{"qty":1},{"qty":2}]}';

export const LIST_FUNCTIONS: readonly CelFunction[] = [
  {
    name: 'exists',
    form: 'method',
    description: 'whether some element passes a test',
    example: { call: 'items.exists(i, i.qty > 1)', payload: ITEMS, gives: 'true' },
    completion: 'x, |',
    isMacro: true,
    overloads: [LOOP],
  },
  {
    name: 'all',
    form: 'method',
    description: 'whether each element passes a test',
    example: { call: 'items.all(i, i.qty > 1)', payload: ITEMS, gives: 'false' },
    completion: 'x, |',
    isMacro: true,
    overloads: [LOOP],
  },
  {
    name: 'exists_one',
    form: 'method',
    description: 'whether exactly one element passes a test',
    example: { call: 'items.exists_one(i, i.qty > 1)', payload: ITEMS, gives: 'true' },
    completion: 'x, |',
    isMacro: true,
    overloads: [LOOP],
  },
  {
    name: 'filter',
    form: 'method',
    description: 'the list of the elements that pass a test',
    example: { call: 'items.filter(i, i.qty > 1)', payload: ITEMS, gives: '[{"qty": 2}]' },
    completion: 'x, |',
    isMacro: true,
    overloads: [{ ...LOOP, gives: ['a list or an object'] }],
  },
  {
    name: 'map',
    form: 'method',
    description: 'the list of one value for each element, or for each that passes a test',
    example: { call: 'items.map(i, i.qty)', payload: ITEMS, gives: '[1, 2]' },
    completion: 'x, |',
    isMacro: true,
    overloads: [
      { takes: [...HEAD, macroParameter('value')], gives: ['a list or an object'] },
      { takes: [...LOOP.takes, macroParameter('value')], gives: ['a list or an object'] },
    ],
  },
];
