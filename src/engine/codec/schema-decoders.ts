/** What the obvious evaluator needs to decode the payloads and keys of one filter. */
import type { Diagnosis } from '../../core/record/diagnosis.js';
import type { DescribePath } from './schema-shape.js';
import type { EncryptedFields, SchemaFinder } from './schema-source.js';
import type { PayloadDecoder, SchemaFamily } from './value.js';

/** Decodes the datums written with one schema. */
export interface SchemaDecoder {
  readonly family: SchemaFamily;
  readonly decode: PayloadDecoder;
  readonly describe?: DescribePath;
  /** Those of the records or the message that a datum can be. */
  readonly rootNames?: readonly string[];
  /** Set if some fields hold ciphertext. */
  readonly encrypted?: EncryptedFields | undefined;
  /** Returns the full name of a valid datum's record, message or union branch. */
  readonly typeName?: (datum: Uint8Array) => string | undefined;
  /** Avro: returns the eight bytes by which a single-object prefix names the schema. */
  readonly fingerprint?: () => Uint8Array;
  /** Avro: returns the decoder for what Confluent's serializers write. */
  readonly asConfluentWrites?: () => SchemaDecoder;
  /** Protobuf: returns the decoder of the message at some indexes, at Glue's index, or with some name, if there is one. */
  readonly message?: (named: readonly number[] | number | Uint8Array) => SchemaDecoder | undefined;
}

export interface RecordDecoders {
  /** For the filter's codec if that needs no schema, and otherwise for JSON. */
  readonly plain: PayloadDecoder;
  /** The schemas of payloads, as the filter's reader schema sees them. */
  readonly ofPayloads: SchemaFinder<SchemaDecoder>;
  readonly ofKeys: SchemaFinder<SchemaDecoder>;
  /** Returns what a compressed payload or key holds, or why it can't be unpacked. */
  readonly unpack?: (payload: Uint8Array, maxPayloadBytes: number, isKey?: boolean) => Uint8Array | Diagnosis;
  /** Names the codec that would fit a payload that can't be read. */
  readonly advise?: (payload: Uint8Array) => Diagnosis | undefined;
}

/** There are two short forms: one decoder for all payloads, or one for each schema id. */
export type PayloadDecoders = RecordDecoders | PayloadDecoder | ReadonlyMap<number, SchemaDecoder>;
