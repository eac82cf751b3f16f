/** Turns an Avro, Protobuf or JSON Schema from the registry into the tree of `field-tree.ts`, for a view's checks. */
import type { AvroType } from '../../../engine/codec/avro/schema.js';
import { compileSchema, type WriterSchema } from '../../../engine/codec/codecs.js';
import type { ProtobufField, ProtobufMessage, ProtobufSchema } from '../../../engine/codec/protobuf/message.js';
import type { RegistrySchema } from '../../../engine/codec/schema-source.js';
import { jsonSchemaTree, type SchemaTree } from '../../../engine/codec/schema-trees.js';
import type { RecordPart } from '../../../engine/rewrite/field-rule.js';
import type { RecordPath } from '../../../engine/scan/plan/field-lists.js';
import { withImages } from './change-events.js';
import type { Content, FieldTree, Member } from './field-tree.js';
import { formOfAvro } from './hash-traps.js';

const TEXT: Content = { mayBeText: true, isOpen: true };
const BYTES: Content = { mayBeText: true };
const OTHER: Content = {};

/** Throws a `Refusal` if the schema doesn't compile. */
export function schemaTree(
  { source, jsonSchema, jsonReferences = [] }: RegistrySchema,
  paths: readonly RecordPath[],
): FieldTree {
  if (source === null) {
    const tree = jsonSchemaTree([{ name: '', text: jsonSchema ?? '' }, ...jsonReferences], false);
    return { payload: jsonContents(tree, tree.root) };
  }
  return { payload: schemaContents(likelyType(compileSchema(source), paths, 'payload')) };
}

export function schemaContents(schema: WriterSchema): Content[] {
  return schema.family === 'avro' ? avroContents(schema.root) : [ofMessage(schema.root)];
}

/**
 * Guesses which message of a Protobuf file the topic uses, since only a record could tell. It picks the message with
 * the most fields that begin a listed path, and among equals the one with the most fields.
 */
export function likelyType(schema: WriterSchema, paths: readonly RecordPath[], part: RecordPart): WriterSchema {
  if (schema.family === 'avro') return schema;
  const names = new Set(paths.filter((path) => path.part === part).map(({ steps }) => steps[0]));
  const fit = ({ root }: ProtobufSchema): number => root.fields.filter(({ name }) => names.has(name)).length;
  const all = [schema, ...schema.messages.flatMap((message) => message.schema ?? [])];
  return all.toSorted((a, b) => fit(b) - fit(a) || b.root.fields.length - a.root.fields.length)[0]!;
}

function ofMap(values: () => Content[]): Content {
  return { isOpen: true, members: () => [{ name: '', isKey: true, contents: values(), isFilled: false }] };
}

function avroContents(type: AvroType): Content[] {
  switch (type.kind) {
    case 'null':
      return [];
    case 'union':
      return type.branches.flatMap(avroContents);
    case 'array':
      return avroContents(type.items);
    case 'map':
      return [ofMap(() => avroContents(type.values))];
    case 'string':
      return [TEXT];
    case 'bytes':
    case 'fixed':
      return [{ ...BYTES, binary: formOfAvro(type) }];
    case 'record': {
      const members = (): Member[] =>
        type.fields.map(({ name, aliases, type: own }) => ({
          name,
          ...(aliases && { aliases: [...aliases] }),
          contents: avroContents(own),
          isFilled: (own.kind === 'union' ? own.branches : [own]).every(({ kind }) => kind !== 'null'),
        }));
      return [{ identity: type, members: () => withImages(members()) }];
    }
    default:
      return [OTHER];
  }
}

function ofMessage(message: ProtobufMessage): Content {
  if (/^google\.protobuf\.(String|Bytes)Value$/.test(message.name)) return BYTES;
  if (/^(google\.protobuf|confluent\.type)\./.test(message.name)) return OTHER;
  if (message.isMapEntry || message.isWrittenEntry)
    return ofMap(() => [...protobufMember(message.byNumber.get(2)!).contents]);
  return { identity: message, members: () => withImages(message.fields.map(protobufMember)) };
}

/** Without explicit presence, a Protobuf field is never null: a consumer reads a missing field as zero or empty. */
function protobufMember({ name, number, type, message, presence }: ProtobufField): Member {
  const scalar = type === 'string' ? TEXT : type === 'bytes' ? BYTES : OTHER;
  return {
    name,
    contents: [message === null ? scalar : ofMessage(message)],
    isFilled: presence !== 'explicit',
    isNullable: /^google\.protobuf\.\w*Value$/.test(message?.name ?? ''),
    // These types can replace each other on the wire.
    slot: `${number} ${type === 'bytes' ? 'string' : type.replace(/^(u?int(32|64)|enum)$/, 'int')}`,
  };
}

type JsonTree = SchemaTree<unknown>;
type JsonPart = Exclude<ReturnType<JsonTree['partsOf']>, string>[number];

function jsonContents(tree: JsonTree, schema: unknown): Content[] {
  const all = reachedFrom(tree, schema, ({ step }) => typeof step !== 'string');
  const types = listedIn(all, 'type').filter((type) => type !== 'array' && type !== 'null');
  const named = all.flatMap((one) => partsOf(tree, one)).filter(({ step }) => typeof step === 'string');
  const required = new Set(listedIn(all, 'required'));
  const members = (): Member[] =>
    named.map(({ step, type }) => ({
      name: String(step),
      contents: jsonContents(tree, type),
      isFilled: (required.has(step) || 'connect.index' in Object(type)) && !takesNull(tree, type),
      isNullable: takesNull(tree, type),
    }));
  const mayBeText = types.length === 0 || types.includes('string');
  const isOpen = named.length === 0 && (mayBeText || types.includes('object'));
  return [{ identity: schema, members: () => withImages(members()), mayBeText, isOpen }];
}

function takesNull(tree: JsonTree, schema: unknown): boolean {
  const all = reachedFrom(tree, schema, ({ step }) => step === undefined);
  const [types, values] = [listedIn(all, 'type'), [...listedIn(all, 'enum'), ...listedIn(all, 'const')]];
  return values.length > 0 ? values.includes(null) : types.length === 0 || types.includes('null');
}

function reachedFrom(tree: JsonTree, schema: unknown, isFollowed: (part: JsonPart) => boolean): unknown[] {
  const all = new Set([schema]);
  for (const one of all) for (const { type } of partsOf(tree, one).filter(isFollowed)) all.add(type);
  return [...all];
}

function partsOf(tree: JsonTree, schema: unknown): readonly JsonPart[] {
  const parts = tree.partsOf(schema, '');
  return typeof parts === 'string' ? [] : parts;
}

function listedIn(schemas: readonly unknown[], keyword: string): unknown[] {
  return schemas.flatMap((one): unknown => Object(one)[keyword]).filter((value) => value !== undefined);
}
