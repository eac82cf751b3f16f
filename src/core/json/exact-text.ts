/** Serializes a JavaScript value as JSON without changing any number. This file also runs in browsers. */
import { refuse } from '../error-codes.js';

/** Deeper than any filter or payload may be, and far from the end of the stack. It catches circular values. */
const DEPTH_MAX = 512;

/**
 * Like `JSON.stringify`, but a `bigint` is a number with all its digits, and bytes are base64. Throws `invalid_request`
 * for values that `JSON.stringify` would turn into `null` or `{}`, such as NaN or a `Set`. `check` sees each member and
 * item before it is written, also a member that is left out because it is `undefined`.
 */
export function exactText(given: unknown, check?: (key: string | number, member: unknown) => void, depth = 0): string {
  if (typeof given === 'bigint') return String(given);
  if (typeNameOf(given) === 'Uint8Array') return `"${Uint8Array.prototype.toBase64.call(given)}"`;
  if (given instanceof Date && Number.isNaN(given.getTime())) refuse('invalid_request', 'The Date is invalid.');
  const value = hasJsonForm(given) ? given.toJSON() : given;
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
    return JSON.stringify(value);
  if (typeNameOf(value) === 'RawJSON') return JSON.stringify(value);
  if (depth === DEPTH_MAX) refuse('invalid_request', `The value is circular, or nested over ${DEPTH_MAX} levels deep.`);
  const entries = Array.isArray(value) ? [...value.entries()] : membersOf(value);
  for (const [key, member] of entries) check?.(key, member);
  const write = (member: unknown): string => exactText(member, check, depth + 1);
  if (Array.isArray(value)) return `[${Array.from(value, write).join(',')}]`;
  const members = entries.filter(([, member]) => member !== undefined);
  return `{${members.map(([key, member]) => `${JSON.stringify(key)}:${write(member)}`).join(',')}}`;
}

/** Returns the members of an object. Refuses anything else, also an object whose content is elsewhere, such as a `Map`. */
export function membersOf(value: unknown): [string, unknown][] {
  const type = typeNameOf(value);
  if (type === 'Object') return Object.entries(value as object);
  return refuse(
    'invalid_request',
    `${type} cannot be written as JSON. Use a string, a finite number, an array or a plain object.`,
  );
}

/** Names a value in a message without showing its content: `Date`, `Set`, `undefined`, `NaN`. */
export function typeNameOf(value: unknown): string {
  if (value === undefined || (typeof value === 'number' && !Number.isFinite(value))) return String(value);
  if ((JSON as { isRawJSON?(value: unknown): boolean }).isRawJSON?.(value)) return 'RawJSON';
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

function hasJsonForm(value: unknown): value is { toJSON(): unknown } {
  return typeof value === 'object' && value !== null && 'toJSON' in value && typeof value.toJSON === 'function';
}
