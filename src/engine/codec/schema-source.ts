/**
 * A writer schema before it is compiled (`schemas` in docs/contract/scan-protocol.md §1), and the hash that identifies
 * it. These are plain data, because they are sent from the main thread to the workers.
 */
import { bytesDigest } from '../../core/digest.js';
import type { Cause } from '../../core/record/diagnosis.js';
import { GLUE_NAME_START } from '../../core/record/glue-frame.js';
import type { Reason } from '../../core/record/verdict.js';

/** A schema that another one uses: an Avro type, or a `.proto` file under the name by which it is imported. */
export interface SchemaReference {
  readonly name: string;
  readonly text: string;
}

/** A JSON Schema, and the files that its `$ref` may name. */
export interface JsonSchemaTexts {
  readonly text: string;
  readonly references?: readonly SchemaReference[] | undefined;
}

/**
 * Requests give Protobuf schemas as descriptor sets, never as `proto_text`. Only a schema registry gives `references`,
 * with dependencies before the schemas that use them. Only a registry gives an empty `messageType`, which means the
 * file's first message.
 */
export type SchemaSource =
  | { readonly kind: 'avro'; readonly schema: string; readonly references?: readonly SchemaReference[] }
  | { readonly kind: 'protobuf'; readonly descriptorSet: Uint8Array; readonly messageType: string }
  | {
      readonly kind: 'proto_text';
      readonly text: string;
      readonly messageType: string;
      readonly references?: readonly SchemaReference[];
    };

/** A schema under the id that records carry in `agdx.sid` (u32). */
export interface IdentifiedSchema {
  readonly id: number;
  /** {@link schemaHash} of `source`. */
  readonly hash: string;
  readonly source: SchemaSource;
}

/**
 * The key for looking up a record's schema in a registry: a numeric id, or a lower-case GUID with hyphens. For Apicurio
 * it may also be an id with its kind, as in `globalId:7`. For AWS Glue it is `glue:` and a UUID, written like a GUID.
 */
export type SchemaName = number | string;

/** PERF: returns V8's one shared copy of a text, which a `Map` finds by its address. Property names are such copies. */
export function interned(text: string): string {
  return Object.keys({ [text]: true })[0]!;
}

/** Apicurio numbers schema versions and schema contents separately. A header's name says which id it holds. */
export type IdKind = 'globalId' | 'contentId';

export function kindAndIdOf(name: SchemaName): readonly [IdKind, number] | undefined {
  const [, kind, id] = /^(globalId|contentId):(\d+)$/.exec(String(name)) ?? [];
  return kind === undefined ? undefined : [kind as IdKind, Number(id)];
}

/** What the rules of a registry's schema encrypt. */
export interface EncryptionRules {
  /** True if the whole payload is ciphertext. */
  readonly isWhole: boolean;
  /** A field is encrypted if it has one of these tags, or if its full name matches one of these patterns. */
  readonly tags: readonly string[];
  readonly names: readonly string[];
  /** A JSON Schema has no `source`, so its text is here, followed by its references. */
  readonly jsonSchema?: readonly SchemaReference[];
}

/**
 * A value that a filter reads. A null in `path` stands for any key or index. With `isDeep`, the filter also reads
 * everything inside the value.
 */
export interface ValueRead {
  readonly path: readonly (string | number | null)[];
  readonly isDeep: boolean;
  /** True if the filter only tests whether the value exists and whether it is null. */
  readonly isLookup?: boolean;
  /** Set if the filter only tests whether the object has this member. */
  readonly member?: string;
}

/** Returns the full name of an encrypted field that `read` touches, if any. Repeated calls allocate nothing. */
export type EncryptedFields = (read: ValueRead) => string | undefined;

/**
 * Tells whether `read` touches a packed part: a Protobuf `Any` that couldn't be unpacked. `isInside` is true if the
 * path continues into that part, and false if the read takes the part whole. `detail` says why it wasn't unpacked.
 */
export type PackedParts = (read: ValueRead) => { readonly detail: string; readonly isInside: boolean } | undefined;

export interface Encryption<Schema> {
  /** A null `writer` stands for the JSON Schema. `reader` must be able to read it, and paths are then the reader's. */
  fieldsOf(writer: Schema | null, reader: Schema | undefined): EncryptedFields;
}

/** What a schema registry has under a name. */
export interface RegistrySchema {
  /** Missing for Glue's schemas, and if it was asked for by GUID and the registry doesn't tell its id. */
  readonly id?: number;
  readonly guid?: string;
  /** Null for a JSON Schema, whose records are read without it. */
  readonly source: SchemaSource | null;
  /** The text of a JSON Schema. A view that hides fields needs it. */
  readonly jsonSchema?: string;
  /** Its references. Missing if it has none, or if the registry doesn't give all of them. */
  readonly jsonReferences?: readonly SchemaReference[];
  /** The size of the schema with its references. */
  readonly bytes: number;
  readonly encryption?: EncryptionRules;
}

/**
 * Restricts the schemas for a worker task that reads data sent by a caller. The task may use a registry's schema only
 * if the schema is in the task's own `SchemaAnswers`.
 */
export interface SchemaLimit {
  /** The ids of the schemas in the server's schema folder that the task may use. */
  readonly folderIds: readonly number[];
  /** Equal for callers that may use the same schemas. */
  readonly key: string;
}

/** What the main thread tells a worker about the schemas that records named. */
export interface SchemaAnswers {
  /** `schema` is null if the registry has none with that name. */
  readonly answers: readonly {
    readonly name: SchemaName;
    readonly schema: RegistrySchema | null;
    /** Why the registry's schema can't be used, as a sentence. `schema` is then null. */
    readonly problem?: string;
    readonly cause?: Cause | undefined;
  }[];
  /** True during a flood: so many names were unknown that registry lookups are paused. New names count as unknown. */
  readonly isFlooded: boolean;
  /** The names that are still looked up during a flood: those in `cached` (as strings), and ids up to `idMax`. */
  readonly stillAnswered?: { readonly cached: readonly string[]; readonly idMax: number } | undefined;
  readonly limit?: SchemaLimit | undefined;
}

/** The settings that decide how a worker finds the schemas that records name. */
export interface SchemaOptions {
  readonly hasRegistry: boolean;
  /** The length of the id in a prefix. */
  readonly idBytes: 4 | 8;
  /** True if the registry is Apicurio, and can be asked for each kind of id. */
  readonly hasIdKinds?: boolean;
  /** True if the registry is AWS Glue's. */
  readonly isGlue?: boolean;
  /** Identifies the registry in the keys of caches. */
  readonly origin: string;
}

/** Where a worker finds writer schemas. */
export interface SchemaSetup {
  /** The schemas from the server's schema folder. None by default. */
  readonly schemas?: readonly IdentifiedSchema[];
  /** The registries by name. The default registry has the key undefined. None by default. */
  readonly registries?: ReadonlyMap<string | undefined, SchemaOptions>;
  /** The name of the registry that the Kafka proxy uses for all fetches and views. */
  readonly proxyRegistry?: string | undefined;
}

export const NO_REGISTRY: SchemaOptions = { hasRegistry: false, idBytes: 4, origin: '' };

/** True if a registry is configured that could know `name`. Glue knows only `glue:` names, and only Glue does. */
export function hasRegistryFor(name: SchemaName, { hasRegistry, isGlue = false }: SchemaOptions): boolean {
  return hasRegistry && isGlue === (typeof name === 'string' && name.startsWith(GLUE_NAME_START));
}

/** The result of looking up a record's schema name. */
export interface FoundSchema<Schema> {
  readonly id: number | undefined;
  /** Null for a JSON Schema, whose records are read without it, and if there is a `mistake`. */
  readonly schema: Schema | null;
  /** Set for a JSON Schema. It is the same object for as long as the worker keeps the schema. */
  readonly jsonSchema?: JsonSchemaTexts;
  /** Why the schema can't be used, in whole sentences. */
  readonly mistake?: string;
  readonly cause?: Cause | undefined;
  /** Set if some fields of its records are ciphertext. */
  readonly encryption?: Encryption<Schema>;
}

/** Looks up the schemas that records name. Compiled filters and the reference evaluator call it for each record. */
export interface SchemaFinder<Schema> {
  readonly options: SchemaOptions;
  /** Returns the schema, or else UNKNOWN_SCHEMA or SCHEMA_PENDING. Finding a schema again allocates nothing. */
  named(name: SchemaName, kind?: IdKind): FoundSchema<Schema> | Reason;
  /** For a name that gave UNKNOWN_SCHEMA: true if the lookup was skipped, because too many names were unknown. */
  isUnasked?(name: SchemaName, kind?: IdKind): boolean;
  /** The ids of the schemas that need no registry: those of the request and the folder. */
  localIds(): readonly number[];
}

/**
 * Returns the SHA-256 of a schema's kind, message name, references and bytes, in lower-case hex. A leading dot in the
 * name makes no difference.
 */
export function schemaHash(source: SchemaSource): string {
  const messageType = source.kind === 'avro' ? '' : source.messageType.replace(/^\./, '');
  const references = source.kind === 'protobuf' ? [] : (source.references ?? []);
  const used = references.map(({ name, text }) => JSON.stringify([name, text]));
  const texts = [source.kind, messageType, ...used].map((text) => Buffer.from(`${text}\0`, 'utf8'));
  return bytesDigest('winnow.writer-schema', [...texts, schemaBytes(source)]);
}

/** Returns the bytes that count against the size limits. */
export function schemaBytes(source: SchemaSource): Uint8Array {
  switch (source.kind) {
    case 'avro':
      return Buffer.from(source.schema, 'utf8');
    case 'protobuf':
      return source.descriptorSet;
    case 'proto_text':
      return Buffer.from(source.text, 'utf8');
  }
}
