/**
 * The values that every codec decodes to (docs/contract/codecs.md §2). The reference evaluator, the simple and slow
 * implementation of filters, works on these values.
 */
import type { SchemaCodec } from '../../core/codecs.js';
import type { Diagnosis } from '../../core/record/diagnosis.js';
import { Meaning } from '../../core/record/meaning.js';
import type { Path } from '../../core/record/path.js';
import type { Reason } from '../../core/record/verdict.js';
import { hasTypedKey } from './map-keys.js';
import type { PackedParts } from './schema-source.js';
import type { DecoderLimits, Presence } from './walker.js';

/**
 * A `bigint` is an integer in −2^63 … 2^64−1 and a `number` is a double, so `5n` and `5` have different kinds
 * but may compare equal. A `Map` is an object in insertion order. Each codec decides what a duplicate key means.
 */
export type PlainValue = null | boolean | bigint | number | string | Value[] | Map<string, Value>;

/** Only decoders with `isTyped` in their limits give `Typed` values. */
export type Value = PlainValue | Typed;

/** A value with the logical type from its schema, such as decimal or enum (docs/contract/typed-values.md). */
export class Typed {
  readonly plain: PlainValue;
  readonly meaning: Meaning;

  constructor(plain: PlainValue, meaning: Meaning) {
    this.plain = plain;
    this.meaning = meaning.symbols?.get(Number(plain)) ?? meaning;
  }
}

/**
 * A Protobuf wrapper field, such as a `StringValue`, that isn't set. It counts as missing, but equals null in
 * comparisons. Only `childOf` returns it.
 */
export const UNSET = new Typed(null, new Meaning('wrapper'));

export function plainOf<Other>(value: Typed | Other): PlainValue | Other {
  return value instanceof Typed ? value.plain : value;
}

/** Returns the value inside a wrapper such as `StringValue`. Any other value is returned unchanged. */
export function unwrapped<Other>(value: Typed | Other): Value | Other {
  if (!(value instanceof Typed) || value.meaning.kind !== 'wrapper') return value;
  const [inner = null] = value.plain instanceof Map ? value.plain.values() : [];
  // The only enum in a wrapper is the `null_value` of a `Value`.
  return inner instanceof Typed && inner.meaning.kind === 'enum' ? null : unwrapped(inner);
}

/**
 * Returns the member or element `step` of a value. In a wrapper, a step that names one of the wrapper's own fields
 * returns that field. Any other step is applied to the wrapped value. A number also finds an integer key of a map.
 */
export function childOf(value: Value | undefined, step: string | number): Value | undefined {
  const isNamed = value instanceof Typed && value.meaning.names.some((name) => name === step);
  if (!isNamed && value instanceof Typed && value.meaning.kind === 'wrapper') return childOf(unwrapped(value), step);
  const parent = plainOf(value);
  if (!(parent instanceof Map)) return Array.isArray(parent) && typeof step === 'number' ? parent[step] : undefined;
  if (typeof step === 'number') return hasTypedKey(parent, String(step)) ? parent.get(String(step)) : undefined;
  if (!(value instanceof Typed) || value.meaning.kind !== 'message' || parent.has(step)) return parent.get(step);
  return isNamed ? UNSET : (value.meaning.fields?.defaultOf(step) as Value | undefined);
}

/** Says how the value at `path` is there. The result means nothing if that value is missing. */
export function presenceAt(root: Value | undefined, path: Path): Presence {
  let [value, presence]: [Value | undefined, Presence] = [root, 'set'];
  for (const step of path) {
    const holder = unwrapped(value);
    const fields = holder instanceof Typed && typeof step === 'string' ? holder.meaning.fields : undefined;
    const isOwnOfWrapper = holder !== value && (value as Typed).meaning.names.includes(step as string);
    value = childOf(value, step);
    if (fields === undefined || isOwnOfWrapper) presence = 'set';
    else if (!(plainOf(holder) as Map<string, Value>).has(step as string)) return 'default';
    else presence = fields.implicit.has(step as string) && isZero(value!) ? 'zero' : 'set';
  }
  return presence;
}

/** As in Protobuf, −0.0 isn't zero. */
export function isZero(value: Value): boolean {
  const plain = plainOf(value);
  if (typeof plain !== 'object') return !plain && !Object.is(plain, -0) && !Number.isNaN(plain);
  return (plain instanceof Map ? plain.size : plain?.length) === 0;
}

/**
 * The result of decoding a whole payload. `detail` tells a person what is wrong and where, for example
 * `byte 21: expected , or }`. Bytes count from 1. It never quotes the payload, because it may end up in a log. The
 * decoders of Avro and Protobuf don't see a payload's prefix, so they give the byte apart, as `position` from 0. They
 * also set `isRepaired`, and leave it to their caller to check `mayRepair` (`repairs.ts`).
 */
export type Decoded =
  | { readonly ok: true; readonly value: Value; readonly packed?: PackedParts | undefined; readonly isRepaired?: true }
  | ({ readonly ok: false; readonly reason: Reason; readonly position?: number } & Partial<Diagnosis>);

/** Decodes a whole payload; reasons are `too_large`, `too_deep`, `malformed`, in the codec's order of checks. */
export type PayloadDecoder = (payload: Uint8Array, limits: DecoderLimits) => Decoded;

/** A schema's family is the name of its codec. */
export type SchemaFamily = SchemaCodec;
