/**
 * The basic types used in request and reply schemas (docs/reference/http.md "Encodings").
 *
 * The same schemas validate requests and appear in `/openapi.json`. The planner checks two things that JSON Schema
 * can't express: lengths in bytes, and the range of a 64-bit number given as a string.
 */
import * as Type from 'typebox';
import { INTEGER_DIGITS_MAX, OFFSET_MAX } from '../core/limits/limits.js';

/** Makes an object refuse unknown members, so that a misspelled option is never silently ignored. */
export const CLOSED = { additionalProperties: false } as const;

/** An offset or count: an integer from 0 to 2^53−1. */
export const Uint53 = Type.Integer({ minimum: 0, maximum: OFFSET_MAX });

/**
 * An unsigned 64-bit integer in a request: a number, or a decimal string. The body readers also turn integers that
 * don't fit a double into strings.
 */
export const Uint64Input = Type.Union([Uint53, Type.String({ pattern: '^(0|[1-9][0-9]{0,19})$' })], {
  description: 'Unsigned integer: a number up to 2^53−1, or a decimal string.',
});

/**
 * A budget in a request: an integer of at least `least`, as a number or a decimal string. It has no maximum, because
 * values above the cap are lowered instead of refused.
 */
export function Budget(least: 0 | 1) {
  const pattern = least === 0 ? '^(0|[1-9][0-9]*)$' : '^[1-9][0-9]*$';
  return Type.Union([Type.Integer({ minimum: least }), Type.String({ pattern, maxLength: INTEGER_DIGITS_MAX })], {
    description:
      `An integer of at least ${least}, as a number or decimal string. Values above the configured cap are ` +
      'lowered to it.',
  });
}

/** A 64-bit integer in a reply: a number if that is exact, otherwise a decimal string. */
export const Int64Output = Type.Union([Type.Integer(), Type.String({ pattern: '^-?[0-9]+$' })], {
  description: 'Integer: a number within ±(2^53−1), a decimal string beyond.',
});

/** Bytes: base64 text in JSON, `bin` in MessagePack. */
export const Bytes = Type.Unsafe<string | Uint8Array>({
  contentEncoding: 'base64',
  description: 'Bytes: base64 text in JSON, bin in MessagePack.',
});

/** A string enum. */
export function words<const T extends readonly string[]>(list: T, description: string) {
  return Type.Unsafe<T[number]>({ type: 'string', enum: [...list], description });
}

/**
 * Any JSON value that the body readers keep as text for a worker to parse exactly. The client sends a value, but our
 * code sees a string.
 */
export function JsonValue(description: string) {
  return Type.Unsafe<string>({ description });
}
