/** The CEL functions that convert a value to a number, a string, a boolean or bytes. */
import {
  REFERENCE_CALL_SURCHARGE,
  REFERENCE_CALL_WORK,
  PRINT_WORK,
  SHORT_NUMBER_BYTES_MAX,
  WIDE_NUMBER_CHARGE,
} from '../../../core/limits/expression-limits.js';
import { scaledOf, unitsAt } from '../term-decimals.js';
import { secondsOf } from '../term-times.js';
import { atomText, doubleOf, INT_MAX, INT_MIN, parseDouble, parseInteger, within } from '../term-values.js';
import { shownWork } from '../term-work.js';
import { readableJson, textInBytes } from '../typed-values.js';
import { type Callee, type CelFunction, overload } from './declaration.js';
import {
  AS_BYTES,
  BOOLEAN,
  BYTES,
  container,
  DECIMAL,
  DOUBLE,
  DURATION,
  INTEGER,
  TEXT,
  textFor,
  TIME,
  macroParameter,
} from './parameters.js';
import { addSurcharge } from './surcharge.js';
import { FIELD_TYPES } from './value-types.js';

/** The operator in `-a`. No filter calls it by name. */
export const NEGATE: Callee = {
  name: '-',
  isConversion: true,
  cost: { work: 0, score: 60, growth: 1 },
  overloads: [
    overload([INTEGER], 'an integer', (integer) => within(-integer)),
    overload([DOUBLE], 'a double', (double) => -double),
    overload([DECIMAL], 'a double', ({ units, scale }) => scaledOf(-units, scale)),
  ],
};

/** `string()` for scalars only. It is used in operands of `<`, `>=` and so on, because JSON has no order. */
export const STRING_OF_ATOM: Callee = {
  name: 'string of an atom',
  isConversion: true,
  cost: { work: PRINT_WORK, score: 60, growth: 1, printedBytes: 32 },
  overloads: [
    ...[TEXT, BOOLEAN, INTEGER, DOUBLE, DECIMAL].map((one) => overload([one], 'a string', atomText)),
    overload([TIME], 'a string', (time) => {
      addSurcharge(PRINT_WORK);
      return atomText(time);
    }),
    overload([DURATION], 'a string', atomText),
    overload([BYTES], 'a string', textInBytes),
  ],
};

const BOOLEAN_TEXT = textFor(parseBoolean, 'It takes true, True, TRUE, t, T and 1, and false in the same ways');

/** A number in it is charged half of `PRINT_WORK`. */
const PRINTED_CONTAINER = container(
  (value) => shownWork(value, true),
  (value) => (shownWork(value, true) + shownWork(value, false)) / 2,
);

function parseChargedDouble(text: string): number | undefined {
  const double = parseDouble(text);
  if (double !== undefined && text.length > SHORT_NUMBER_BYTES_MAX) addSurcharge(WIDE_NUMBER_CHARGE);
  return double;
}

export const CONVERSIONS: readonly CelFunction[] = [
  {
    name: 'int',
    form: 'function',
    description: 'an integer, without any fraction; of a time, its seconds since 1970; of a duration, its nanoseconds',
    example: { call: 'int(count)', payload: '{"count":"12"}', gives: '12' },
    isConversion: true,
    cost: { work: 0, score: 60, growth: 1 },
    overloads: [
      overload([INTEGER], 'an integer', signed),
      // CEL excludes the double −2^63, because smaller numbers round to it.
      overload([DOUBLE], 'an integer', (double) =>
        double === Number(INT_MIN) ? undefined : signed(wholePart(double)),
      ),
      overload([DECIMAL], 'an integer', (decimal) => signed(unitsAt(decimal, 0))),
      overload([TEXT], 'an integer', (text) => signed(parseInteger(text))),
      overload([TIME], 'an integer', ({ nanos }) => secondsOf(nanos)),
      overload([DURATION], 'an integer', ({ nanos }) => nanos),
    ],
  },
  {
    name: 'uint',
    form: 'function',
    description: 'an unsigned integer, without any fraction',
    example: { call: 'uint(id)', payload: '{"id":"18446744073709551615"}', gives: '18446744073709551615u' },
    isConversion: true,
    cost: { work: 0, score: 60, growth: 1 },
    overloads: [
      overload([INTEGER], 'an integer', unsigned),
      overload([DOUBLE], 'an integer', (double) => (double < 0 ? undefined : unsigned(wholePart(double)))),
      overload([DECIMAL], 'an integer', (decimal) => (decimal.units < 0n ? undefined : unsigned(unitsAt(decimal, 0)))),
      overload([TEXT], 'an integer', (text) => unsigned(parseInteger(text))),
    ],
  },
  {
    name: 'double',
    form: 'function',
    description: 'a number that may have a fraction',
    example: { call: 'double(price)', payload: '{"price":"19.5"}', gives: '19.5' },
    isConversion: true,
    cost: { work: 64, score: 60, growth: 1 },
    overloads: [
      overload([INTEGER], 'a double', doubleOf),
      overload([DOUBLE], 'a double', doubleOf),
      overload([DECIMAL], 'a double', doubleOf),
      overload([TEXT], 'a double', parseChargedDouble),
    ],
  },
  {
    name: 'string',
    form: 'function',
    description: 'a value as a string; of bytes, their UTF-8; of a list or an object, its JSON',
    example: { call: 'string(code)', payload: '{"code":404}', gives: '"404"' },
    isConversion: true,
    cost: STRING_OF_ATOM.cost,
    overloads: [...STRING_OF_ATOM.overloads, overload([PRINTED_CONTAINER], 'a string', readableJson)],
  },
  {
    name: 'bool',
    form: 'function',
    description: 'true or false, from a string such as "true" or "0"',
    example: { call: 'bool(paid)', payload: '{"paid":"True"}', gives: 'true' },
    isConversion: true,
    cost: { work: REFERENCE_CALL_WORK, surcharge: REFERENCE_CALL_SURCHARGE, score: 250, growth: 1 },
    overloads: [
      overload([BOOLEAN], 'a condition', (value) => value),
      overload([BOOLEAN_TEXT], 'a condition', parseBoolean),
    ],
  },
  {
    name: 'bytes',
    form: 'function',
    description: 'the UTF-8 of a string, or the bytes in a list of numbers',
    example: { call: 'bytes(name)', payload: '{"name":"é"}', gives: String.raw`b"\xc3\xa9"` },
    cost: { work: 0, score: 60, growth: 1 },
    overloads: [overload([AS_BYTES], 'bytes', (bytes) => bytes)],
  },
  {
    name: 'dyn',
    form: 'function',
    description: 'the value, without the check of its type',
    example: { call: 'dyn(count)', payload: '{"count":12}', gives: '12' },
    isMacro: true,
    overloads: [{ takes: [macroParameter('value')], gives: FIELD_TYPES }],
  },
];

function parseBoolean(text: string): boolean | undefined {
  return /^(?:1|t|T|true|True|TRUE)$/.test(text)
    ? true
    : /^(?:0|f|F|false|False|FALSE)$/.test(text)
      ? false
      : undefined;
}

function signed(integer: bigint | undefined): bigint | undefined {
  return within(integer, INT_MIN, INT_MAX);
}

function unsigned(integer: bigint | undefined): bigint | undefined {
  return within(integer, 0n);
}

function wholePart(double: number): bigint | undefined {
  return Number.isFinite(double) ? BigInt(Math.trunc(double)) : undefined;
}
