/** The functions of lists and objects. A loop goes over the elements of a list, or the keys of an object. */
import type { CelFunction, Signature } from './declaration.js';
import { written } from './parameters.js';

const LOOP: Signature = {
  takes: [written('list | object', ['a list or an object']), written('name'), written('condition')],
  gives: ['a condition'],
};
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
];
