/** CEL's `type()`. A type is represented by its name, so the parser reads `int` in `type(a) == int` as "int". */
import { plainOf } from '../../codec/value.js';
import { REFERENCE_CALL_SURCHARGE, REFERENCE_CALL_WORK } from '../../../core/limits/expression-limits.js';
import { isScaled } from '../term-decimals.js';
import { INT_MAX, isNanos } from '../term-values.js';
import { meantOf, type TermValue } from '../typed-values.js';
import { type Callee, type CelFunction, type Cost, overload } from './declaration.js';
import { ANY } from './parameters.js';

const TEMPORAL_NAMES = { time: 'google.protobuf.Timestamp', duration: 'google.protobuf.Duration' } as const;

export const TYPE_NAMES: readonly string[] = [
  ...'bool int uint double string bytes list map null_type type'.split(' '),
  ...Object.values(TEMPORAL_NAMES),
];

const COST: Cost = {
  work: REFERENCE_CALL_WORK,
  surcharge: REFERENCE_CALL_SURCHARGE,
  score: 250,
  growth: 1,
  printedBytes: TEMPORAL_NAMES.time.length,
};

export const TYPE: CelFunction = {
  name: 'type',
  form: 'function',
  description: 'the type of a value, such as int, double, string, list or map',
  example: { call: 'type(id)', payload: '{"id":7}', gives: 'int' },
  cost: COST,
  overloads: [overload([ANY], 'a string', typeNameOf)],
};

/** `type()` where only the filter's syntax shows the type, as in `type(1u)`. Errors in the argument still propagate. */
export function knownType(name: 'uint' | 'type'): Callee {
  return { name: `type of ${name}`, cost: COST, overloads: [overload([ANY], 'a string', () => name)] };
}

/** A logical type wins over the stored type: an Avro timestamp is a Timestamp. As in CEL, an enum is an integer. */
function typeNameOf(value: TermValue): string {
  const [plain, meant] = [plainOf(value), meantOf(value) ?? value];
  if (isNanos(meant)) return TEMPORAL_NAMES[meant.kind];
  if (isScaled(meant) || typeof plain === 'number') return 'double';
  if (typeof plain === 'bigint') return plain > INT_MAX ? 'uint' : 'int';
  if (typeof plain === 'string' || typeof meant === 'string') return 'string';
  if (typeof plain === 'boolean') return 'bool';
  if (meant instanceof Uint8Array) return 'bytes';
  return plain === null ? 'null_type' : Array.isArray(plain) ? 'list' : 'map';
}
