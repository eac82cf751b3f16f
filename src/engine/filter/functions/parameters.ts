/**
 * The parameter types for declaring CEL functions.
 *
 * A value with a schema can be read in two ways (docs/contract/typed-values.md): an Avro timestamp is an integer as
 * stored, and a time by its logical type. Each parameter accepts the *reading* that fits its type, so the order of the
 * overloads decides which reading a function prefers.
 */
import { plainOf, type Value } from '../../codec/value.js';
import { COPY_WORK_FACTOR } from '../../../core/limits/expression-limits.js';
import { isScaled, type Scaled } from '../term-decimals.js';
import type { Nanos } from '../term-times.js';
import { isNanos } from '../term-values.js';
import { deepWork, visitCharge } from '../term-work.js';
import { byName, isContainer, meantOf, type TermValue, textInBytes } from '../typed-values.js';
import type { Container, Parameter } from './declaration.js';
import { ALL_TYPES, type Types } from './value-types.js';

/** A parameter that takes the values whose `reading` passes a test. */
function parameter<Taken>(
  name: string,
  types: Types,
  reading: (value: TermValue) => unknown,
  isTaken: (value: unknown) => value is Taken,
): Parameter<Taken> {
  const read = (value: TermValue): Taken | undefined => {
    const candidate = reading(value);
    return isTaken(candidate) ? candidate : undefined;
  };
  return { name, types, read };
}

function byMeaning(value: TermValue): unknown {
  return meantOf(value) ?? plainOf(value);
}

export const BOOLEAN = parameter('boolean', ['a condition'], plainOf, (value) => typeof value === 'boolean');
export const INTEGER = parameter('integer', ['an integer'], plainOf, (value) => typeof value === 'bigint');
export const DOUBLE = parameter('double', ['a double'], byMeaning, (value) => typeof value === 'number');
export const DECIMAL: Parameter<Scaled> = parameter('decimal', [], byMeaning, isScaled);

/** A text, the name of an enum, or a UUID. */
export const TEXT = parameter('text', ['a string'], byName, (value) => typeof value === 'string');
/** A text, but no enum. */
export const PLAIN_TEXT = parameter('text', ['a string'], plainOf, (value) => typeof value === 'string');

/** The text in bytes that are UTF-8. */
export const TEXT_IN_BYTES = parameter(
  'bytes',
  ['a string', 'bytes'],
  textInBytes,
  (value) => typeof value === 'string',
);

export const TIME = parameter('time', ['a time'], byMeaning, (value) => isNanosOf('time', value));
export const DURATION = parameter('duration', ['a duration'], byMeaning, (value) => isNanosOf('duration', value));

function isNanosOf(kind: Nanos['kind'], value: unknown): value is Nanos {
  return isNanos(value) && value.kind === kind;
}

/** A key or a header that is not UTF-8, or bytes in a payload. */
export const BYTES: Parameter<Uint8Array> = parameter(
  'bytes',
  ['a string', 'bytes'],
  byMeaning,
  (value) => value instanceof Uint8Array,
);
/** Like `BYTES`, but also accepts a string (as UTF-8) or a list of integers from 0 to 255, as payloads store bytes. */
export const AS_BYTES: Parameter<Uint8Array> = {
  ...BYTES,
  types: [...BYTES.types, 'a list or an object'],
  makesBytes: true,
};

/** Every value, also null. A body can't look into a list or an object that it gets this way. */
export const ANY: Parameter<TermValue> = { name: 'value', types: ALL_TYPES, read: (value) => value };

const CONTAINER_TYPES: Types = ['a list or an object'];

export function copyWork(value: Container): number {
  return COPY_WORK_FACTOR * deepWork(value);
}

function copyCharge(value: Container): number {
  return COPY_WORK_FACTOR * deepWork(value, visitCharge);
}

/**
 * `LIST` and `OBJECT` reject a logical type that is merely stored as a list or an object, such as a decimal. Their
 * entries may have logical types too, so read each entry through a parameter, as in `TEXT.read(entry)`.
 */
export const LIST: Parameter<Value[]> = {
  ...parameter('list', CONTAINER_TYPES, byMeaning, (value): value is Value[] => Array.isArray(value)),
  entriesWork: copyWork,
  entriesCharge: copyCharge,
};
export const OBJECT: Parameter<Map<string, Value>> = {
  ...parameter('object', CONTAINER_TYPES, byMeaning, (value): value is Map<string, Value> => value instanceof Map),
  entriesWork: copyWork,
  entriesCharge: copyCharge,
};

/** A list or an object. `entriesWork` returns the work units that the function spends on its entries. */
export function container(
  entriesWork: (container: Container) => number,
  entriesCharge: typeof entriesWork = entriesWork,
): Parameter<Container> {
  return { ...parameter('list | object', CONTAINER_TYPES, plainOf, isContainer), entriesWork, entriesCharge };
}

/** A list or an object. The body gets only the number of its entries. */
export const ENTRY_COUNT: Parameter<number> = {
  name: 'list | object',
  types: CONTAINER_TYPES,
  onlyCounts: true,
  read(value) {
    const plain = plainOf(value);
    if (plain instanceof Map) return plain.size;
    return Array.isArray(plain) ? plain.length : undefined;
  },
};

/** One of a few texts, which must be written in quotes, as the unit in `timestamp(at, "ms")`. */
export function oneOf<const Word extends string>(...words: Word[]): Parameter<Word> {
  const name = words.map((word) => `"${word}"`).join(' | ');
  return { name, types: ['a string'], words, read: (value) => words.find((word) => word === value) };
}

/** A string that `parse` must accept. The type checker refuses an invalid literal, and adds `says` to the message. */
export function textFor(parse: (text: string) => unknown, says: string): Parameter<string> {
  return { ...TEXT, literalRule: { holds: (text) => parse(text) !== undefined, says } };
}

/** A parameter of a macro. Its argument is not evaluated. */
export function macroParameter(name: string, types: Types = []): Parameter<never> {
  return { name, types, read: () => undefined };
}
