/** Random records in JSON, proto2 and proto3, with the fields that the expressions of `../random-expression.ts` read. */
import { create, createFileRegistry, fromJsonString, toBinary } from '@bufbuild/protobuf';
import {
  FieldDescriptorProto_Label as Label,
  FieldDescriptorProto_Type as Type,
  FileDescriptorProtoSchema,
  type FileDescriptorProto,
  FileDescriptorSetSchema,
  file_google_protobuf_duration,
  file_google_protobuf_struct,
  file_google_protobuf_timestamp,
  file_google_protobuf_wrappers,
} from '@bufbuild/protobuf/wkt';
import { randomIpTexts } from '../../../../../support/random/random-addresses.js';
import type { Seeded } from '../../../../../support/random/seeded.js';
import { randomPayload, randomScalar } from '../random-expression.js';
import { DOUBLES, DURATIONS, INTEGERS, TEXTS } from './grammars.js';

export const FORMATS = ['json', 'proto2', 'proto3'] as const;
export type Format = (typeof FORMATS)[number];
type Syntax = Exclude<Format, 'json'>;

export interface PeerRecord {
  readonly format: Format;
  /** The payload as JSON, also if it is stored as Protobuf. */
  readonly json: string;
  readonly payload: Uint8Array;
  readonly headers: Readonly<Record<string, string | number>>;
}

interface Field {
  /** A scalar type, or the name of a message or an enum. */
  readonly type: Type | string;
  /** Returns a value in Protobuf's JSON. A field without it holds records. */
  readonly value?: (random: Seeded) => string;
  /** Makes the field a map, with some of these keys. */
  readonly keys?: readonly [type: Type, ...keys: string[]];
  /** `optional` is proto3's keyword, and all fields with `oneof` are members of the same one. */
  readonly label?: 'repeated' | 'optional' | 'oneof';
  /** Only proto2 has defaults. */
  readonly defaultValue?: string;
}

const oneOf =
  (...values: string[]) =>
  (random: Seeded): string =>
    random.pick(values);
const small = oneOf('0', '0', '1', '2', '-1', '3', '7', '20');
const text = (random: Seeded): string => randomScalar(random, 's');
const time = (random: Seeded): string => randomScalar(random, 't');

/** The fields that `randomPayload` gives a JSON record too. */
const BASIC_FIELDS: Readonly<Record<string, Field>> = {
  n: { type: Type.INT64, value: small, defaultValue: '7' },
  s: { type: Type.STRING, value: text },
  b: { type: Type.BOOL, value: oneOf('true', 'false'), defaultValue: 'true' },
  t: { type: Type.STRING, value: time },
  u: { type: Type.STRING, value: time },
  o: { type: 'Record' },
  ns: { type: Type.SINT32, value: small, label: 'repeated' },
  ss: { type: Type.STRING, value: text, label: 'repeated' },
  items: { type: 'Record', label: 'repeated' },
};

const MORE_FIELDS: Readonly<Record<string, Field>> = {
  big: { type: Type.INT64, value: oneOf(...INTEGERS) },
  size: { type: Type.UINT64, value: oneOf('0', '1', '7', '9223372036854775808', '18446744073709551615') },
  x: { type: Type.DOUBLE, value: oneOf(...DOUBLES), defaultValue: '2.5' },
  ratio: { type: Type.FLOAT, value: oneOf('0.0', '0.5', '2.5', '19.99') },
  note: { type: Type.STRING, value: oneOf(...TEXTS), defaultValue: 'ab' },
  span: { type: Type.STRING, value: oneOf(...DURATIONS) },
  host: { type: Type.STRING, value: (random) => JSON.stringify(randomIpTexts(random).address) },
  net: { type: Type.STRING, value: (random) => JSON.stringify(randomIpTexts(random).range) },
  raw: { type: Type.BYTES, value: oneOf('""', '"YQ=="', '"YWI="', '"gQD/"'), defaultValue: 'a' },
  state: { type: 'State', value: oneOf('0', '1', '2'), defaultValue: 'OPEN' },
  limit: { type: Type.INT32, value: small, label: 'optional' },
  card: { type: Type.STRING, value: text, label: 'oneof' },
  cash: { type: Type.INT32, value: small, label: 'oneof', defaultValue: '3' },
  m: { type: Type.INT32, value: small, keys: [Type.STRING, 'a', 'n', 'ab', '12', ''] },
  stock: { type: Type.INT32, value: small, keys: [Type.INT32, '0', '1', '7', '-1'] },
  flags: { type: Type.STRING, value: text, keys: [Type.BOOL, 'true', 'false'] },
  at: { type: '.google.protobuf.Timestamp', value: time },
  took: { type: '.google.protobuf.Duration', value: oneOf('"0s"', '"0.120s"', '"61.5s"', '"-2.100s"', '"7200s"') },
  count: { type: '.google.protobuf.Int64Value', value: small },
  meta: { type: '.google.protobuf.Struct', value: oneOf('{}', '{"n":1.5,"s":"a"}', '{"n":null,"o":{"s":"ab"}}') },
};

const FIELDS = Object.entries({ ...BASIC_FIELDS, ...MORE_FIELDS });

const IMPORTS = [
  file_google_protobuf_timestamp,
  file_google_protobuf_duration,
  file_google_protobuf_wrappers,
  file_google_protobuf_struct,
].map(({ proto }) => proto);

const FILES = create(FileDescriptorSetSchema, { file: [...IMPORTS, describeFile('proto2'), describeFile('proto3')] });
export const DESCRIPTOR_SET: Uint8Array = toBinary(FileDescriptorSetSchema, FILES);
export const REGISTRY = createFileRegistry(FILES);

export function messageTypeOf(syntax: Syntax): string {
  return `${syntax}.Record`;
}

export function createRecord(format: Format, json: string, headers: PeerRecord['headers'] = {}): PeerRecord {
  if (format === 'json') return { format, json, headers, payload: Buffer.from(json) };
  const type = REGISTRY.getMessage(messageTypeOf(format))!;
  // Protobuf's JSON needs quotes around an integer that a double can't hold.
  const quoted = json.replaceAll(/(?<=:)-?\d{16,}(?=[,}])/g, '"$&"');
  return { format, json, headers, payload: toBinary(type, fromJsonString(type, quoted)) };
}

export function randomRecord(random: Seeded, format: Format): PeerRecord {
  const all = Object.entries({ n: random.below(4), s: random.pick(['a', '12', '2.5']) });
  const headers = Object.fromEntries(all.filter(() => random.chance(0.8)));
  if (format !== 'json') return createRecord(format, randomMessage(random, 0), headers);
  const more = Object.entries(MORE_FIELDS).map(([name, field]) => [name, randomValue(random, field, 0)] as const);
  return createRecord(format, randomPayload(random, Object.fromEntries(more)), headers);
}

function randomMessage(random: Seeded, depth: number): string {
  const unset = random.pick(['card', 'cash']);
  const fields = FIELDS.filter(
    ([name]) =>
      name !== unset && (depth === 0 || /^(?:[nsb]|limit|stock)$/.test(name) || (name === 'o' && depth === 1)),
  );
  const members = fields.filter(() => random.chance(0.75));
  return `{${members.map(([name, field]) => `"${name}":${randomValue(random, field, depth)}`).join()}}`;
}

function randomValue(random: Seeded, { value, keys, label }: Field, depth: number): string {
  const one = (): string => value?.(random) ?? randomMessage(random, depth + 1);
  if (label === 'repeated') return `[${Array.from({ length: random.below(4) }, one).join()}]`;
  const kept = keys?.slice(1).filter(() => random.chance(0.6));
  return kept === undefined ? one() : `{${kept.map((key) => `"${key}":${one()}`).join()}}`;
}

function describeFile(syntax: Syntax): FileDescriptorProto {
  const typeOf = (type: Field['type']) =>
    typeof type === 'string'
      ? { type: type === 'State' ? Type.ENUM : Type.MESSAGE, typeName: type.replace(/^\w/, `.${syntax}.$&`) }
      : { type };
  const entryOf = (name: string): string => `${name[0]!.toUpperCase()}${name.slice(1)}Entry`;
  const field = FIELDS.map(([name, { type, keys, label, defaultValue }], at) => ({
    name,
    jsonName: name,
    number: at + 1,
    label: keys || label === 'repeated' ? Label.REPEATED : Label.OPTIONAL,
    ...typeOf(keys ? `Record.${entryOf(name)}` : type),
    ...(label === 'oneof' && { oneofIndex: 0 }),
    ...(label === 'optional' && syntax === 'proto3' && { oneofIndex: 1, proto3Optional: true }),
    ...(defaultValue !== undefined && syntax === 'proto2' && { defaultValue }),
  }));
  const nestedType = FIELDS.filter(([, { keys }]) => keys).map(([name, { type, keys }]) => ({
    name: entryOf(name),
    options: { mapEntry: true },
    field: [
      { name: 'key', number: 1, label: Label.OPTIONAL, type: keys![0] },
      { name: 'value', number: 2, label: Label.OPTIONAL, ...typeOf(type) },
    ],
  }));
  const oneofDecl = [{ name: 'payment' }, ...(syntax === 'proto3' ? [{ name: '_limit' }] : [])];
  return create(FileDescriptorProtoSchema, {
    name: `${syntax}.proto`,
    package: syntax,
    syntax,
    dependency: IMPORTS.map(({ name }) => name),
    messageType: [{ name: 'Record', field, nestedType, oneofDecl }],
    enumType: [{ name: 'State', value: ['NEW', 'OPEN', 'PAID'].map((name, number) => ({ name, number })) }],
  });
}
