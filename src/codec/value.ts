/** The values that every codec decodes to (docs/contract/laser-filter.md §5). The obvious evaluator works on these. */
import type { SchemaCodec } from '../core/codecs.js';
import type { Reason } from '../core/record/verdict.js';
import type { DecoderLimits } from './walker.js';

/**
 * A `bigint` is an integer in −2^63 … 2^64−1 and a `number` is a finite double, so `5n` and `5` have different kinds
 * but may compare equal. A `Map` is an object in insertion order. Each codec decides what a duplicate key means.
 */
export type Value = null | boolean | bigint | number | string | Value[] | Map<string, Value>;

/**
 * The result of decoding a whole payload. `detail` tells a person what is wrong and where, for example
 * `byte 21: expected , or }`. Bytes count from 1. It never quotes the payload, because it may end up in a log.
 */
export type Decoded =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly reason: Reason; readonly detail?: string };

/** Decodes a whole payload; reasons are `too_large`, `too_deep`, `malformed`, in the codec's order of checks. */
export type PayloadDecoder = (payload: Uint8Array, limits: DecoderLimits) => Decoded;

/** A schema's family is the name of its codec. */
export type SchemaFamily = SchemaCodec;

/** Decodes the payloads written with one schema. */
export interface SchemaDecoder {
  readonly family: SchemaFamily;
  readonly decode: PayloadDecoder;
  /** Avro: returns the eight bytes by which a single-object prefix names the schema. */
  readonly fingerprint?: () => Uint8Array;
  /** Protobuf: returns the decoder of the message that the indexes of a prefix name, if there is one. */
  readonly messageAt?: (indexes: readonly number[]) => PayloadDecoder | undefined;
}

/** Either one decoder for all payloads, or one for each schema id. */
export type PayloadDecoders = PayloadDecoder | ReadonlyMap<number, SchemaDecoder>;
