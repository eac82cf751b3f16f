/**
 * The basic types used in request and reply schemas (docs/reference/http.md "Encodings").
 *
 * The same schemas validate requests and appear in `/openapi.json`. The planner checks two things that JSON Schema
 * can't express: lengths in bytes, and the range of a 64-bit number given as a string.
 *
 * If a schema has `x-published`, the OpenAPI document shows that instead. It is a simpler form, which generated clients
 * can handle. A schema with an `$id` becomes a named type in the document.
 */
import * as Type from 'typebox';
import { INTEGER_DIGITS_MAX, OFFSET_MAX } from '../core/limits/limits.js';

/** Makes an object refuse unknown members, so that a misspelled option is never silently ignored. */
export const CLOSED = { additionalProperties: false } as const;

/** An offset or count: an integer from 0 to 2^53−1. */
export const Uint53 = Type.Integer({ minimum: 0, maximum: OFFSET_MAX });

/** The same with a description. */
export function uint53(description: string): Type.TInteger {
  return Type.Integer({ ...Uint53, description });
}

/**
 * An unsigned 64-bit integer in a request: a number, or a decimal string. The body readers also turn integers that
 * don't fit a double into strings.
 */
export function uint64Input(description: string) {
  return Type.Union([Uint53, Type.String({ pattern: '^(0|[1-9][0-9]{0,19})$' })], {
    description,
    'x-published': Type.Integer({ minimum: 0 }),
  });
}

/**
 * A budget in a request: an integer of at least `least`, as a number or a decimal string. It has no maximum, because
 * values above the cap are lowered instead of refused.
 */
export function Budget(least: 0 | 1, meaning: string) {
  const pattern = least === 0 ? '^(0|[1-9][0-9]*)$' : '^[1-9][0-9]*$';
  return Type.Union([Type.Integer({ minimum: least }), Type.String({ pattern, maxLength: INTEGER_DIGITS_MAX })], {
    description: `${meaning} A value above the service's cap is lowered to it.`,
    'x-published': Type.Integer({ minimum: least }),
  });
}

/** A record's timestamp in a reply. A producer can set any 64-bit value, so a decimal string is allowed too. */
export const RecordTime = Type.Union([Type.Integer(), Type.String({ pattern: '^-?[0-9]+$' })], {
  $id: 'RecordTime',
  description:
    'Microseconds since 1970, or 0 for none. Beyond ±(2^53−1), which is the year 2255, JSON has decimal text instead.',
});

/** A number in a reply, which is text if it is too large or no number at all. Generated clients get it untyped. */
export function numberOrText(what: string) {
  return Type.Union([Type.Number(), Type.String()], {
    description: `${what}: a number or a string.`,
    'x-published': {},
  });
}

export const BASE64 = { type: 'string', format: 'byte' } as const;

/** Bytes: base64 text in JSON, `bin` in MessagePack. */
export const Bytes = Type.Unsafe<string | Uint8Array>({
  description: 'Bytes: base64 text in JSON, bin in MessagePack.',
  'x-published': BASE64,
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
  return Type.Unsafe<string>({ description, 'x-published': { type: 'object' } });
}

/**
 * A union of objects in a reply. OpenAPI shows one object with the members of all variants, because a generated client
 * takes the first variant that fits and drops the other members. `common` defines members that differ among variants.
 */
export function anyObjectOf<Variants extends Type.TObject[]>(
  variants: [...Variants],
  options: { readonly $id: string; readonly description: string },
  common: Type.TProperties = {},
) {
  const properties = Object.assign({}, ...variants.map((one) => one.properties), common);
  const required = Object.keys(properties).filter((name) =>
    variants.every((one) => (one.required as readonly string[] | undefined)?.includes(name)),
  );
  return Type.Union<Variants>(variants, { ...options, 'x-published': { type: 'object', required, properties } });
}

/** The frames of a stream, which their member `frame` tells apart. */
export function anyFrameOf($id: string, frames: readonly Type.TObject[]): Type.TSchema {
  return Type.Union([...frames], { $id, discriminator: { propertyName: 'frame' } });
}
