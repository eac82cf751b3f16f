/**
 * What the reference evaluator, the simple and slow implementation of filters, needs to decode the payloads and keys of
 * one filter. A datum is the encoded value in a payload or key, without any schema id prefix.
 */
import type { HeaderCodec } from '../../core/codecs.js';
import type { Diagnosis } from '../../core/record/diagnosis.js';
import type { DescribePath } from './schema-shape.js';
import type { EncryptedFields, SchemaFinder } from './schema-source.js';
import type { PayloadDecoder, SchemaFamily } from './value.js';

/** Decodes the datums written with one schema. */
export interface SchemaDecoder {
  readonly family: SchemaFamily;
  readonly decode: PayloadDecoder;
  readonly describe?: DescribePath;
  /** The full names of the Avro records, or of the Protobuf message, that a datum can be. */
  readonly rootNames?: readonly string[];
  /** Set if some fields hold ciphertext. */
  readonly encrypted?: EncryptedFields | undefined;
  /** Returns the full name of a valid datum's record, message or union branch. */
  readonly typeName?: (datum: Uint8Array) => string | undefined;
  /** Protobuf: as in `ProtobufSchema`. */
  readonly isRootUncertain?: boolean | undefined;
  /** Protobuf: true if the schema declares one of the fields that a valid datum has. */
  readonly hasKnownField?: (datum: Uint8Array) => boolean;
  /** Protobuf: true if `test` is true for one of a valid datum's unknown fields (`protobuf/unknown-fields.ts`). */
  readonly someUnknownField?: (datum: Uint8Array, test: (content: Uint8Array) => boolean) => boolean;
  /** Avro: returns the eight bytes by which a single-object prefix names the schema. */
  readonly fingerprint?: () => Uint8Array;
  /** Avro: returns the decoder for what Confluent's serializers write. */
  readonly asConfluentWrites?: () => SchemaDecoder;
  /**
   * Protobuf: returns the decoder of a message, given Confluent's message indexes, Glue's index or the message's name.
   * Returns undefined if there is no such message.
   */
  readonly message?: (named: readonly number[] | number | Uint8Array) => SchemaDecoder | undefined;
}

export interface RecordDecoders {
  /** For the filter's codec if that needs no schema, and otherwise for JSON. */
  readonly plain: PayloadDecoder;
  /** For the codec that a record's header names, under `auto`. */
  readonly ofCodec: (codec: HeaderCodec) => PayloadDecoder;
  /** The schemas of payloads, as the filter's reader schema sees them. */
  readonly ofPayloads: SchemaFinder<SchemaDecoder>;
  readonly ofKeys: SchemaFinder<SchemaDecoder>;
  /** Returns what a compressed payload or key holds, or why it can't be unpacked. */
  readonly unpack?: (payload: Uint8Array, maxPayloadBytes: number, isKey?: boolean) => Uint8Array | Diagnosis;
  /** Names the codec that would fit a payload that can't be read. */
  readonly advise?: (payload: Uint8Array) => Diagnosis | undefined;
}

/** Besides `RecordDecoders`, callers may pass one decoder for all payloads, or one for each schema id. */
export type PayloadDecoders = RecordDecoders | PayloadDecoder | ReadonlyMap<number, SchemaDecoder>;
