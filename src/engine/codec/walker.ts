/**
 * The interface between compiled filters and payload codecs. A walker validates a payload and extracts only the values
 * that the filters read, such as `user.id`. It puts each value into a slot: an entry in reused typed arrays
 * (`core/record/slots.ts`). On demand it copies a whole array or object to a tape, a flat list with one cell per value.
 *
 * JSON, CBOR, Avro and Protobuf have walkers that run in the WebAssembly module, the "kernel". Those of MessagePack
 * and text are in TypeScript. The adapter (`adapter.ts`) is a slower walker that works for every codec without the
 * kernel.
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
  /** If true, accept what common encoders write. Otherwise the stricter rules of the filter language `laser` apply. */
  readonly isLenient?: boolean;
  /**
   * If true, JSON is read as the codec `auto` reads it: `NaN`, `Infinity` and `-Infinity` are doubles, an unpaired
   * surrogate such as `\ud83d` is U+FFFD, and a leading byte order mark is skipped.
   */
  readonly isLenientJson?: boolean;
  /**
   * If true, JSON may have `NaN` and the infinities even without `isLenientJson`. Meant for record keys. The kernel
   * ignores this option.
   */
  readonly allowsNonFinite?: boolean;
  /**
   * If true, values carry the logical type that their schema or encoding gives them, such as decimal or timestamp. NaN
   * is then a double, and binary payloads are repaired (`repairs.ts`). Only `cel` sets this option.
   */
  readonly isTyped?: boolean;
  /** The names of Protobuf fields that stay lists of entries even if typed values would make them maps. */
  readonly entryLists?: readonly string[];
  /** Only with `isTyped`. */
  readonly celRules?: CelRules | undefined;
}

/**
 * What a filter sees from `cel_version` 2 on: which fields of a Protobuf message are set, which keys of a map are
 * integers or booleans, CBOR's infinities, MessagePack inside LZ4, and repaired text. With `all`, an unset field with explicit presence also has its default, and isn't missing.
 */
export type CelRules = 'all' | 'without_defaults';

/**
 * Says how a value that isn't missing came into its slot. `zero` is a Protobuf field without presence that has its zero
 * value. `default` is an unset field with explicit presence, or a part of one.
 */
export type Presence = 'set' | 'zero' | 'default';

/**
 * Evaluates filters on a whole batch of payloads that a walker has read ahead. Each payload is one row.
 * `workers/kernel/row-filters.ts` defines the layouts of `image` (the encoded filters) and `rowAnswers` (the results).
 */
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
   * After `judgeRows`: skips up to `most` of the following rows that have answers, and returns how many it skipped. It
   * stops at a payload with more than `payloadBytesMax` bytes, and at a record that might have to be decoded
   * differently from the current record (`workers/kernel/alike-rows.ts`).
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
  /** The logical types, such as decimal or timestamp, that typed slots refer to. Absent for JSON and text. */
  readonly meanings?: MeaningTable['meanings'];
  /**
   * Set if the tape may list an object's members in a different order than the codec's full decoder does. With
   * `by_name_start`, sorting a message's fields by `keyStarts` restores the decoder's order. With `lost`, nothing does.
   */
  readonly memberOrder?: 'by_name_start' | 'lost' | undefined;
  /** Set if the last valid payload has a Protobuf `Any` that couldn't be unpacked. Only for walkers with schemas. */
  readonly packed?: PackedParts | undefined;
  /** True if the last valid Avro or Protobuf payload had to be repaired (`repairs.ts`). */
  readonly isRepaired?: boolean;
  /** True if the last valid payload is known to have no Protobuf field that its schema doesn't declare. */
  readonly lacksUnknownFields?: boolean;
  /** Present only if the walker reads payloads in batches. */
  readonly rowJudge?: RowJudge | undefined;
  /**
   * Lets the kernel's prefilter validate payloads with this walker's schemas. Present only if the walker has schemas
   * and the kernel can read all its payloads without help.
   */
  readonly validator?: SchemaValidator | undefined;
  /** The last walk must have succeeded. Without this method, every value is `set`. */
  presenceOf?(slot: number): Presence;
  /** Call this before overwriting the slots, so that the walker discards the results that it has read ahead. */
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

/** A filter's settings that decide which schemas a record may refer to. See `LoweredFilter`. */
export interface NameRules {
  readonly codec: CodecName;
  readonly schemaRefs: readonly number[];
  readonly isLenient?: boolean;
  readonly findsSchemas?: boolean;
  /** False for `cel_version` 1, which repairs nothing (`repairs.ts`), and needs Protobuf's message indexes. */
  readonly followsCelGo?: boolean;
}

/** Used in place of a schema id if there is no id. */
export const NO_ID = -1;

/**
 * Reads a record's schema name (an id or GUID) from a header or from the payload's prefix, and looks up that schema.
 * The datum is the encoded value after the prefix. A null schema stands for a JSON Schema.
 */
export interface NameReader<Schema> {
  /** The id or GUID that was read last. */
  name: SchemaName;
  /** The id of the schema that was found last. */
  readonly id: number;
  /**
   * The position after the id or GUID in the prefix. Once `resolve` has returned a schema, it is the position after the
   * whole prefix, including Protobuf's message indexes.
   */
  readonly datumStart: number;
  /** True if the name came from a zlib-compressed AWS Glue frame, so the datum must be decompressed first. */
  readonly isPacked: boolean;
  /** True if `resolve` has found a Protobuf message right after the id or GUID, without message indexes. */
  readonly lacksIndexes: boolean;
  /** Returns false if the bytes don't begin like a prefix. */
  readPrefix(bytes: Uint8Array, start: number, end: number): boolean;
  /** Reads the schema name from the record's headers. Returns NO_REASON, MISSING_SCHEMA or MALFORMED. */
  readHeaders(bytes: Uint8Array, slots: Slots, headers: SchemaHeaders<number>): Reason;
  /** Returns the schema for the name that was read last, or the reason why there is no usable schema. */
  resolve(bytes: Uint8Array): Schema | null | Reason;
  /** Returns the schema called `name`, or the reason why the filter can't use it. */
  schemaOf(name: SchemaName): Schema | null | Reason;
  /**
   * Apicurio may write a Protobuf message's name both in a header and at the start of the payload. Returns the position
   * after that second copy, or `start` if there is none.
   */
  pastRepeatedName(bytes: Uint8Array, start: number, end: number): number;
  /** Returns the encrypted fields of `schema`, or null if it has none. `schema` must be the last one looked up. */
  encryptedFields(schema: Schema | null, reader: Schema | undefined): EncryptedFields | null;
  /**
   * Like `encryptedFields`, for a JSON payload without a prefix, whose schema only Confluent's header can name. Returns
   * SCHEMA_PENDING if that schema hasn't been fetched yet.
   */
  encryptedInJson(bytes: Uint8Array, slots: Slots, headers: SchemaHeaders<number>): EncryptedFields | null | Reason;
  /** Returns the full name, in UTF-8, of the type of the valid datum at `start`. Null if the type has no name. */
  typeName(schema: Schema, bytes: Uint8Array, start: number): Uint8Array | null;
  /** True if `test` is true for one of the valid datum's unknown Protobuf fields (`protobuf/unknown-fields.ts`). */
  someUnknownField(schema: Schema, datum: Uint8Array, test: (content: Uint8Array) => boolean): boolean;
}
