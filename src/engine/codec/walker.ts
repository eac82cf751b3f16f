/**
 * The interface between filter programs and codecs. A walker validates a payload and extracts the values that the
 * filters need. Each codec has one that uses the WebAssembly kernel. The adapter serves all codecs without it.
 */
import type { CodecName } from '../../core/codecs.js';
import type { SchemaValidator } from '../../core/kernel.js';
import type { MeaningTable } from '../../core/record/meaning.js';
import type { SchemaHeaders } from '../../core/record/schema-headers.js';
import type { Slots } from '../../core/record/slots.js';
import type { ValueTape } from '../../core/record/value-tape.js';
import type { Reason } from '../../core/record/verdict.js';
import type { EncryptedFields, PackedParts, SchemaName } from './schema-source.js';

/** Limits on a payload (docs/contract/codecs.md §1). They are passed with each scan, so tests can lower them. */
export interface DecoderLimits {
  /** Size of the largest payload that a walker reads. */
  readonly maxPayloadBytes: number;
  /** Deepest nesting, 0…127. */
  readonly maxDepth: number;
  /** If true, payloads are read as encoders write them. Otherwise the stricter rules of `laser` apply. */
  readonly isLenient?: boolean;
  /**
   * If true, JSON is read as the codec `auto` reads it: `NaN`, `Infinity` and `-Infinity` are doubles, an unpaired
   * surrogate such as `\ud83d` is U+FFFD, and a leading byte order mark is skipped.
   */
  readonly isLenientJson?: boolean;
  /** If true, JSON may have `NaN` and the infinities even without `isLenientJson`. For keys: the kernel ignores it. */
  readonly allowsNonFinite?: boolean;
  /** If true, values mean what their schema or their encoding says, and NaN in Avro and Protobuf is a double. */
  readonly isTyped?: boolean;
  /** The names of Protobuf fields that stay lists of entries even if typed values would make them maps. */
  readonly entryLists?: readonly string[];
}

/** Judges filters on all payloads that a walker read in one go. `workers/kernel/row-filters.ts` has both layouts. */
export interface RowJudge {
  readonly rowAnswers: Int32Array;
  /**
   * Returns the row in `rowAnswers` of the payload that was walked last, or −1 if it has none. Only the first call for
   * a batch does any work. `image` must be the same in every call.
   */
  judgeRows(image: Int32Array): number;
  /** After `judgeRows`: how many rows after the current one have answers too. */
  readonly judgedAhead: number;
  /**
   * After `judgeRows`: skips up to `most` of those rows, and returns their number. It stops at a payload with more than
   * `payloadBytesMax` bytes, and at a record that might be read by other rules than the current one
   * (`workers/kernel/alike-rows.ts`).
   */
  skipAlikeRows(most: number, payloadBytesMax: number): number;
}

/**
 * Validates a whole payload and fills the slots of the wanted paths.
 *
 * A walker is created for one list of paths and reused for every record. Slot `i` belongs to path `i`; the list is
 * sorted by `comparePaths` and has no duplicates. Bytes outside `start`…`end` never matter. A walker never throws, and
 * only the adapter allocates. After a fault, the contents of the slots are undefined.
 */
export interface PayloadWalker {
  readonly slots: Slots;
  /** The output of `unescape`. Read this property after each call, because a longer string replaces the buffer. */
  readonly unescaped: Uint8Array;
  /** What the typed values in its slots mean. Walkers of JSON and text have none. */
  readonly meanings?: MeaningTable['meanings'];
  /**
   * Set if an object's members on the tape may not be in the decoder's order. With `by_name_start`, sorting the fields of
   * a message by `keyStarts` gives that order.
   */
  readonly memberOrder?: 'by_name_start' | 'lost' | undefined;
  /** Set if parts of the last valid payload stayed packed. Only walkers with schemas have any. */
  readonly packed?: PackedParts | undefined;
  /** Only a walker that reads payloads in batches has one. */
  readonly rowJudge?: RowJudge | undefined;
  /** Only a walker with schemas has one, and only if the kernel reads all its payloads without help. */
  readonly validator?: SchemaValidator | undefined;
  /** Says that the caller is about to overwrite the slots, so that no walker trusts what it has read ahead. */
  lendSlots?(): void;
  /** Returns NO_REASON, or else MALFORMED, TOO_LARGE or TOO_DEEP, with the precedence that the contract defines. */
  walk(bytes: Uint8Array, start: number, end: number): Reason;
  /**
   * Decodes a SLOT_STRING_ESCAPED from a slot or a tape cell into `unescaped`. Returns its length in bytes.
   */
  unescape(bytes: Uint8Array, start: number, end: number): number;
  /**
   * Appends the SLOT_ARRAY or SLOT_OBJECT in `slot` to `tape`, starting at cell `tape.count`. The last walk must have
   * succeeded on the same `bytes`. Numbers are exact. Takes time linear in the payload, and allocates only if the tape
   * grows.
   */
  writeTape(tape: ValueTape, bytes: Uint8Array, slot: number): void;
}

/** A walker for payloads that can only be read with their writer schema. */
export interface SchemaWalker extends PayloadWalker {
  /** Selects the schema for the next payloads, by its index in the list that the walker was created with. */
  chooseSchema(index: number): void;
}

/** What a filter says about the schemas that records may name. See `LoweredFilter`. */
export interface NameRules {
  readonly codec: CodecName;
  readonly schemaRefs: readonly number[];
  readonly isLenient?: boolean;
  readonly findsSchemas?: boolean;
}

/** Stands for an id if there is none. */
export const NO_ID = -1;

/** Reads the name of a schema in a record, and finds that schema. Null stands for a JSON Schema. */
export interface NameReader<Schema> {
  /** The id or GUID that was read last. */
  name: SchemaName;
  /** The id of the schema that was found last. */
  readonly id: number;
  /** The position after the prefix's name, and after all of the prefix once `resolve` has returned a schema. */
  readonly datumStart: number;
  /** True if the name stands in Glue's frame with zlib, whose datum can't be read in place. */
  readonly isPacked: boolean;
  /** Returns false if the bytes don't begin like a prefix. */
  readPrefix(bytes: Uint8Array, start: number, end: number): boolean;
  /** Returns NO_REASON if one of the headers in these slots has a name, or else MISSING_SCHEMA or MALFORMED. */
  readHeaders(bytes: Uint8Array, slots: Slots, headers: SchemaHeaders<number>): Reason;
  /** Returns the schema of the datum whose name was read last, or why there is none. */
  resolve(bytes: Uint8Array): Schema | null | Reason;
  /** Returns the schema with a name, or why the filter can't use it. */
  schemaOf(name: SchemaName): Schema | null | Reason;
  /** Returns the position behind the message's name, if Apicurio has put it both in a header and in the payload. */
  pastRepeatedName(bytes: Uint8Array, start: number, end: number): number;
  /** Returns the encrypted fields of `schema`, which was returned last, or null if it has none. */
  encryptedFields(schema: Schema | null, reader: Schema | undefined): EncryptedFields | null;
  /** The same for a JSON object, which only Confluent's header can give a schema. It may return SCHEMA_PENDING. */
  encryptedInJson(bytes: Uint8Array, slots: Slots, headers: SchemaHeaders<number>): EncryptedFields | null | Reason;
  /** Returns the full name, in UTF-8, of the type of the valid datum at `start`. Null if the type has no name. */
  typeName(schema: Schema, bytes: Uint8Array, start: number): Uint8Array | null;
}
