/** The methods of an optional field, such as `user.?name`. `../dialect/cel/optionals.ts` rewrites their calls. */
import type { CelFunction } from './declaration.js';
import { macroParameter } from './parameters.js';
import { FIELD_TYPES } from './value-types.js';

const OPTIONAL = macroParameter('optional');

export const OPTIONAL_METHODS: readonly CelFunction[] = [
  {
    name: 'orValue',
    form: 'method',
    description: 'the value of an optional field, or this default if the field is missing',
    example: { call: 'user.?name.orValue("")', payload: '{"user":{}}', gives: '""' },
    isMacro: true,
    overloads: [{ takes: [OPTIONAL, macroParameter('default')], gives: FIELD_TYPES }],
  },
  {
    name: 'hasValue',
    form: 'method',
    description: 'whether an optional field is there',
    example: { call: 'items[?0].hasValue()', payload: '{"items":[]}', gives: 'false' },
    isMacro: true,
    overloads: [{ takes: [OPTIONAL], gives: ['a condition'] }],
  },
  {
    name: 'value',
    form: 'method',
    description: 'the value of an optional field, which is unknown if the field is missing',
    example: { call: 'user.?name.value()', payload: '{"user":{"name":"Ada"}}', gives: '"Ada"' },
    isMacro: true,
    overloads: [{ takes: [OPTIONAL], gives: FIELD_TYPES }],
  },
  {
    name: 'or',
    form: 'method',
    description: 'the first of two optional fields that is there',
    example: { call: 'user.?name.or(user.?id).orValue("")', payload: '{"user":{"id":"u-1"}}', gives: '"u-1"' },
    isMacro: true,
    overloads: [{ takes: [OPTIONAL, OPTIONAL], gives: FIELD_TYPES }],
  },
];
