/**
 * Presents Avro, Protobuf and JSON Schemas as one kind of tree, for `encrypted-fields.ts` to search: types, the types
 * inside them, and the names and tags of their fields. A field's name is the full name that Confluent's metadata uses
 * to tag the field.
 */
import type { AvroSchema, AvroType } from './avro/schema.js';
import { type JsonForm, refTargets } from './json-schema-refs.js';
import type { ProtobufField, ProtobufMessage, ProtobufSchema } from './protobuf/message.js';
import type { SchemaReference } from './schema-source.js';
import { tryParseJson } from '../../core/json/is-json.js';

/** The step to any element of a list, or any value of a map. */
export const ANY_STEP = 0;

interface Part<Type> {
  readonly type: Type;
  /** A field's key, or ANY_STEP. A branch of a union takes no step. */
  readonly step?: string | typeof ANY_STEP;
  /** The part's full name, if it differs from the name of the enclosing field. */
  readonly name?: string;
  readonly tags?: readonly string[] | undefined;
}

export interface SchemaTree<Type> {
  readonly root: Type;
  /**
   * True if a field's name is its path from the root, as in JSON Schema, and the rules match on names. The same type
   * then has different field names wherever it is used.
   */
  readonly namesArePaths: boolean;
  /** Returns the types directly inside `type`. `name` is the full name of the enclosing field. */
  partsOf(type: Type, name: string): readonly Part<Type>[] | 'scalar' | 'unknown';
}

export function avroTree({ root }: AvroSchema): SchemaTree<AvroType> {
  return {
    root,
    namesArePaths: false,
    partsOf(type) {
      switch (type.kind) {
        case 'record':
          return type.fields.map(({ name, type: own, tags, writtenName = `${type.name}.${name}` }) => ({
            type: own,
            step: name,
            name: writtenName,
            tags,
          }));
        case 'union':
          return type.branches.map((branch) => ({ type: branch }));
        case 'array':
        case 'map':
          return [{ type: type.kind === 'array' ? type.items : type.values, step: ANY_STEP }];
        default:
          return type.kind === 'string' || type.kind === 'bytes' || type.kind === 'fixed' ? 'scalar' : [];
      }
    },
  };
}

/** A node of the tree. A field stands for its whole value, even a list or map. Null stands for a string or bytes. */
type ProtobufType = ProtobufMessage | ProtobufField | null;

export function protobufTree({ root }: ProtobufSchema): SchemaTree<ProtobufType> {
  return {
    root,
    namesArePaths: false,
    partsOf(type) {
      if (type === null) return 'scalar';
      if ('fields' in type) {
        // `cel` sees a wrapper such as `StringValue` as its value.
        if (type.name.startsWith('google.protobuf.')) return 'scalar';
        return type.fields.map((field) => ({
          type: field,
          step: field.name,
          name: `${type.name}.${field.name}`,
          tags: field.tags,
        }));
      }
      const { message, shape } = type;
      if (message === null && type.type !== 'string' && type.type !== 'bytes') return [];
      if (shape === 'singular') return [{ type: message }];
      const value = message?.isMapEntry || message?.isWrittenEntry ? message.byNumber.get(2) : undefined;
      // A filter sees entries as a map or as a list.
      const asMap = value && ({ type: value, step: ANY_STEP, tags: value.tags } as const);
      return [{ type: message, step: ANY_STEP }, ...(asMap ? [asMap] : [])];
    },
  };
}

type JsonObject = Readonly<Record<string, unknown>>;

const PLAIN_JSON: JsonForm<unknown> = {
  child: memberOf,
  children: (value) => (typeof value === 'object' && value !== null ? Object.values(value) : []),
  text(value, key) {
    const member = memberOf(value, key);
    return typeof member === 'string' ? member : undefined;
  },
};

/** The first document is the schema, and the others are its references. */
export function jsonSchemaTree(texts: readonly SchemaReference[], namesArePaths: boolean): SchemaTree<unknown> {
  const files = texts.map(({ name, text }) => ({ name, root: tryParseJson(text) }));
  const targets = refTargets(files, PLAIN_JSON);

  function partsOf(type: unknown, name: string): ReturnType<SchemaTree<unknown>['partsOf']> {
    if (type === undefined) return 'unknown';
    const listed = (...keys: string[]): unknown[] => keys.flatMap((key) => memberOf(type, key) ?? []);
    const parts: Part<unknown>[] = [
      ...Object.entries(memberOf(type, 'properties') ?? {}).map(([step, own]) => ({
        type: own,
        step,
        name: `${name}.${step}`,
      })),
      ...listed('items', 'prefixItems').map((own) => ({ type: own, step: ANY_STEP, name: `${name}[0]` }) as const),
      ...listed('allOf', 'anyOf', 'oneOf').map((own) => ({ type: own })),
    ];
    if (targets.has(type)) parts.push({ type: targets.get(type) });
    if (parts.length === 0) return 'scalar';
    return parts.map((part) => ({ ...part, tags: [memberOf(part.type, 'confluent:tags') ?? []].flat().map(String) }));
  }

  return { root: files[0]?.root, namesArePaths, partsOf };
}

function memberOf(value: unknown, key: string): unknown {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, key)
    ? (value as JsonObject)[key]
    : undefined;
}
