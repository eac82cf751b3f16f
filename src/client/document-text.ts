/** Serializes a filter that a program gives as an object to JSON text. */
import { refuse } from '../core/error-codes.js';
import { typeNameOf } from '../core/json/exact-text.js';
import { base64Of } from './wire-text.js';

/** The operators of `iii` whose operand holds values and no conditions. */
const LITERAL_OPERATORS: ReadonlySet<string> = new Set(['$eq', '$ne', '$in', '$nin']);
const KEPT_TYPES = new Set(['Null', 'Boolean', 'Number', 'String', 'Array', 'Object', 'Module', 'RawJSON']);
const OMITTED_TYPES = new Set(['undefined', 'function', 'symbol']);

/**
 * As in the rest of a request, bytes become base64 and a `bigint` a decimal string. Filter digests depend on this.
 * Throws `invalid_request` for a value that JSON would turn into `null` or `{}`, such as NaN or a Map. It also throws
 * for a condition that JSON would omit. That concerns only the `iii` dialect, whose conditions are object members. In
 * the other dialects, the service rejects a filter that lacks a required member.
 *
 * An `undefined` condition beside others, such as an optional bound, is left out with a warning.
 */
export function documentText(filter: string | object, dialect: string | undefined): string {
  if (typeof filter === 'string') return filter;
  const literals = new Set<unknown>();
  return JSON.stringify(filter, function (this: Record<string, unknown>, key, value: unknown) {
    // `value` is what `toJSON` has made of the member.
    const given = this[key];
    if (given instanceof Uint8Array) return base64Of(given);
    if (typeof value === 'bigint') return String(value);
    if (literals.has(this) || LITERAL_OPERATORS.has(key)) literals.add(value);
    const isOptional = !Array.isArray(this) && (dialect !== 'iii' || literals.has(this));
    const type = given instanceof Date && value === null ? 'an invalid Date' : typeNameOf(value);
    if (KEPT_TYPES.has(type) || (isOptional && OMITTED_TYPES.has(typeof value))) return value;
    const place = given === filter ? 'The filter' : `In the filter, ${JSON.stringify(key)}`;
    if (given === undefined && !Array.isArray(this) && Object.values(this).some((other) => other !== undefined)) {
      console.warn(`winnow: ${place} is undefined, so it is left out and more may match. Omit it if you mean that.`);
      return undefined;
    }
    return refuse('invalid_request', `${place} is ${type}, which JSON would drop or change. Give it a JSON value.`);
  });
}
