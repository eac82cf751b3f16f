/**
 * Compiles the text of one `.proto` file (proto2, proto3 or editions) into the same schema as its descriptor set.
 *
 * The library only parses. Names are linked and checked by the same code as for descriptor sets. The file may use
 * only the types of its references and the built-in files. The parser has limits of its own; for example, like other
 * compilers it refuses a message nested in more than 32 others.
 *
 * Wherever a schema registry can give a file's text, it can give the file's descriptor in base64 instead.
 */
import type protobuf from 'protobufjs';
import { Refusal, refuse } from '../../../core/error-codes.js';
import { SCHEMA_BYTES_MAX } from '../../../core/limits/limits.js';
import type { SchemaReference } from '../schema-source.js';
import { builtInText, wellKnownFile } from './built-in-files.js';
import {
  type DeclaredEnum,
  type FieldDeclaration,
  type DeclaredFile,
  type DeclaredMessage,
  FIELD_TYPES,
  type FieldType,
  KEY_TYPES,
  type Presence,
} from './declaration.js';
import { unescapedBytes } from './defaults.js';
import { declaredFile, readFileDescriptor } from './descriptor-set.js';
import { parser } from './libraries.js';
import { linkSchema, type ProtobufSchema } from './schema.js';
import { quoteName } from './shown.js';

/** The file's name in error messages. */
const FILE_NAME = 'text.proto';

/** No `.proto` text that declares something looks like this, because it needs a semicolon or a brace. */
const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/;

/**
 * Compiles a `.proto` file. `messageType` is the full name of the root message, with or without a leading dot, or
 * empty for the file's first message. Refuses with `invalid_request`, naming the line of a syntax error or bad import,
 * or the message and field that can't be linked.
 */
export function compileProtoText(
  text: string,
  messageType: string,
  references: readonly SchemaReference[] = [],
): ProtobufSchema {
  const bytes = Buffer.byteLength(text, 'utf8');
  if (bytes > SCHEMA_BYTES_MAX) {
    const detail = `The .proto file has ${bytes} bytes, but the limit is ${SCHEMA_BYTES_MAX}. Remove comments or unused messages.`;
    refuse('invalid_request', detail, { limit: SCHEMA_BYTES_MAX, given: bytes });
  }
  const used = references.filter(({ name }) => wellKnownFile(name) === undefined);
  const names = new Set(used.map(({ name }) => name));
  const texts = [{ name: names.has(FILE_NAME) ? '' : FILE_NAME, text }, ...used];
  const read = texts.map(readFile);
  const isAvailable = (path: string): boolean =>
    names.has(path) || (builtInText(path) ?? wellKnownFile(path)) !== undefined;
  // A registry may have more files built in, such as `buf/validate/validate.proto`. Most declare only options.
  const files = new Map<string, DeclaredFile>(
    read.map((file) => [file.name, { ...file, imports: file.imports.filter(isAvailable) }]),
  );
  const own = files.get(texts[0]!.name)!;
  // The map grows during the loop.
  for (const { imports } of files.values()) {
    for (const name of imports) if (!files.has(name)) files.set(name, builtInFile(name));
  }
  try {
    const schema = linkSchema([...files.values()], messageType === '' ? firstMessage(own, files) : messageType);
    return messageType === '' && hasOtherRoots(schema) ? Object.assign(schema, { isRootUncertain: true }) : schema;
  } catch (thrown) {
    const at = read.findIndex(({ imports }) => !imports.every(isAvailable));
    if (!(thrown instanceof Refusal) || at < 0) throw thrown;
    const path = read[at]!.imports.find((one) => !isAvailable(one))!;
    return refuseImport(texts[at]!.text, path, thrown.problem.detail);
  }
}

/** True if the file has a top-level message that the root message doesn't contain, at any depth. */
function hasOtherRoots({ root, messages }: ProtobufSchema): boolean {
  const parts = new Set([root]);
  for (const { fields } of parts) for (const { message } of fields) if (message !== null) parts.add(message);
  return messages.some(({ schema }) => schema === null || !parts.has(schema.root));
}

/**
 * Returns the full name of the file's first message. A file with nothing but one import stands for the imported file.
 */
function firstMessage(own: DeclaredFile, files: ReadonlyMap<string, DeclaredFile>): string {
  // The set grows during the loop, and ends it if files import each other.
  const chain = new Set([own]);
  for (const { package: packageName, messages, enums, imports } of chain) {
    if (messages.length > 0) return `${packageName}.${messages[0]!.name}`;
    if (enums.length === 0 && imports.length === 1) chain.add(files.get(imports[0]!)!);
  }
  return refuse('invalid_request', 'The .proto file declares no message, so no record can be read with it.');
}

function builtInFile(name: string): DeclaredFile {
  const text = builtInText(name);
  return text === undefined ? declaredFile(wellKnownFile(name)!) : parsedFile(name, text);
}

function isDescriptor(text: string): boolean {
  return BASE64.test(text.trim()) && text.trim().length % 4 === 0;
}

function readFile({ name, text }: SchemaReference): DeclaredFile {
  return isDescriptor(text) ? { ...readFileDescriptor(Buffer.from(text, 'base64')), name } : parsedFile(name, text);
}

/** `failure` says what couldn't be linked without the file. */
function refuseImport(text: string, path: string, failure: string): never {
  const location = isDescriptor(text) ? 'A descriptor' : `Line ${importLine(text, path)}`;
  const detail = `${location} imports ${quoteName(path)}, but only the files of google/protobuf, google/type, confluent and AWS Glue's serializer are built in. Declare its types in the schema itself, register it as a reference, or use a descriptor set made with protoc --include_imports. ${failure}`;
  return refuse('invalid_request', detail, { given: quoteName(path) });
}

function parsedFile(name: string, text: string): DeclaredFile {
  refuseUnreadableNames(text);
  const { root, package: packageName = '', imports = [], weakImports = [] } = parse(text);
  const scope = packageName === '' ? root : root.lookup(packageName);
  const objects = scope instanceof parser().Namespace ? scope.nestedArray : [];
  return {
    name,
    package: packageName,
    imports: [...imports, ...weakImports],
    messages: messagesAmong(objects).map((type) => declaredMessage(type, featuresOf(type, editionFeatures(type)))),
    enums: enumsAmong(objects),
  };
}

function parse(text: string): protobuf.IParserResult {
  const library = parser();
  try {
    return library.parse(withDefaultsAsHex(withoutComments(text)), new library.Root(), { keepCase: true });
  } catch (thrown) {
    if (!(thrown instanceof Error)) throw thrown;
    return refuse('invalid_request', `The .proto text cannot be parsed: ${shownMessage(thrown.message)}.`);
  }
}

/** Shortens a parser error in the middle. It may quote a token of any length, and it ends with the line number. */
function shownMessage(message: string): string {
  return message.length > MESSAGE_CHARACTERS_MAX
    ? `${message.slice(0, MESSAGE_CHARACTERS_MAX / 2)}…${message.slice(-MESSAGE_CHARACTERS_MAX / 2)}`
    : message;
}

const MESSAGE_CHARACTERS_MAX = 160;

/** The parser silently drops anything with this name. A dropped field would not be validated in payloads. */
const UNREADABLE_NAME = '__proto__';

function refuseUnreadableNames(text: string): void {
  const code = text.replaceAll(COMMENT_OR_STRING, blanked);
  const found = /\b__proto__\b/.exec(code);
  if (found === null) return;
  const detail = `Line ${lineAt(code, found.index)} uses the name ${UNREADABLE_NAME}, which is not supported in .proto text. Rename it, or use a descriptor set.`;
  refuse('invalid_request', detail, { given: UNREADABLE_NAME });
}

/**
 * Matches comments and strings, whose words must not be mistaken for names or statements. It also matches those that
 * are never closed, because searching again from each of them would take quadratic time.
 */
const COMMENT_OR_STRING = /\/\/[^\n]*|\/\*[^]*?(?:\*\/|$)|"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?/g;

/** Blanks comments, since the parser joins one to an adjacent word. An unclosed comment stays, and fails to parse. */
function withoutComments(text: string): string {
  return text.replaceAll(COMMENT_OR_STRING, (match) => (/^\/(?:\/|\*[^]*\*\/$)/.test(match) ? blanked(match) : match));
}

const HEX_DEFAULT = '(winnow.hex_default)';
const STRING = /"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?/g;
const STRING_OR_DEFAULT = new RegExp(
  String.raw`${STRING.source}|(?<=[[,]\s{0,99})default\s*=(\s*)((?:(?:${STRING.source})\s*)+|[-+\w.]+)`,
  'g',
);

/** Carries each option `default` through the parser, which would round a 64-bit integer and drop some escapes. */
function withDefaultsAsHex(text: string): string {
  return text.replaceAll(STRING_OR_DEFAULT, (match, space?: string, value?: string) =>
    value === undefined
      ? match
      : `${HEX_DEFAULT}=${space}"${Buffer.from(value).toString('hex')}"${value.replaceAll(/./g, '')}`,
  );
}

/** Returns the option `default` as a descriptor has it: a string without escapes, and bytes with them. */
function defaultTextOf({ options, type }: protobuf.Field): string {
  const written = Buffer.from(String(options?.[HEX_DEFAULT] ?? ''), 'hex').toString();
  const text = written.match(STRING)?.reduce((all, part) => all + part.slice(1, -1), '') ?? written;
  return type === 'string' ? unescapedBytes(text).toString() : text;
}

/** Replaces all characters but newlines by spaces, so that positions and line numbers stay the same. */
function blanked(text: string): string {
  return text.replaceAll(/[^\n]/g, ' ');
}

/** The line, from 1, of the statement that imports `name`. */
function importLine(text: string, name: string): number {
  const code = withoutComments(text);
  for (const { index, 0: statement, 1: quoted } of code.matchAll(/\bimport\b[^"';]*(["'][^;]*)/g)) {
    if (quoted!.includes(name)) return lineAt(code, index + statement.length - quoted!.length);
  }
  return 1;
}

function lineAt(text: string, index: number): number {
  return text.slice(0, index).split('\n').length;
}

/** The features that affect how payloads are read, spelled as in options. */
interface Features {
  readonly presence: string;
  readonly encoding: string;
}

const EDITIONS: ReadonlyMap<string, Features> = new Map([
  ['proto2', { presence: 'EXPLICIT', encoding: 'LENGTH_PREFIXED' }],
  ['proto3', { presence: 'IMPLICIT', encoding: 'LENGTH_PREFIXED' }],
  ...['2023', '2024', '2026'].map(
    (edition) => [edition, { presence: 'EXPLICIT', encoding: 'LENGTH_PREFIXED' }] as const,
  ),
]);

const PRESENCES: Readonly<Record<string, Presence>> = {
  EXPLICIT: 'explicit',
  IMPLICIT: 'implicit',
  LEGACY_REQUIRED: 'required',
};

/** The parser stores the file's edition and features on each top-level type. */
function editionFeatures(type: protobuf.Type): Features {
  const edition = String((type as unknown as Record<string, unknown>)['_edition']);
  const features = EDITIONS.get(edition);
  if (features !== undefined) return features;
  const known = [...EDITIONS.keys()].join(', ');
  return refuse('invalid_request', `Unknown .proto syntax or edition ${quoteName(edition)}. Use one of: ${known}.`, {
    given: quoteName(edition),
    limit: known,
  });
}

function featuresOf({ options }: protobuf.ReflectionObject, inherited: Features): Features {
  const own = (options?.['features'] ?? {}) as Readonly<Record<string, unknown>>;
  return {
    presence: String(own['field_presence'] ?? inherited.presence),
    encoding: String(own['message_encoding'] ?? inherited.encoding),
  };
}

function messagesAmong(objects: readonly protobuf.ReflectionObject[]): protobuf.Type[] {
  return objects.filter((object) => object instanceof parser().Type);
}

function enumsAmong(objects: readonly protobuf.ReflectionObject[]): DeclaredEnum[] {
  const enums = objects.filter((object) => object instanceof parser().Enum);
  return enums.map(({ name, values }) => ({
    name,
    values: Object.entries(values).map(([symbol, number]) => ({ name: symbol, number })),
  }));
}

function declaredMessage(type: protobuf.Type, features: Features): DeclaredMessage {
  // Leave out extensions, which are not the message's own fields.
  const fields = type.fieldsArray.filter(({ declaringField }) => declaringField === null);
  const oneofs = type.oneofsArray;
  const users = soleUsers(fields);
  return {
    name: type.name,
    isMapEntry: false,
    oneofCount: oneofs.length,
    fields: fields.map((field) => declaredField(field, featuresOf(field, features), type)),
    // Message indexes count the messages as they stand in the text, so the entries of `map<K, V>` come last.
    messages: [
      ...messagesAmong(type.nestedArray).map((nested) => {
        const message = declaredMessage(nested, featuresOf(nested, features));
        const isEntry = isWrittenEntry(message, nested.options?.['map_entry'], users.get(nested.name));
        return isEntry ? { ...message, isWrittenEntry: true } : message;
      }),
      ...fields.filter((field) => field instanceof parser().MapField).map(mapEntry),
    ],
    enums: enumsAmong(type.nestedArray),
  };
}

/** Returns the field that uses each type, by the last part of the type's name. Undefined if several do. */
function soleUsers(fields: readonly protobuf.Field[]): ReadonlyMap<string, protobuf.Field | undefined> {
  const users = new Map<string, protobuf.Field | undefined>();
  for (const field of fields) {
    const name = field.type.split('.').at(-1)!;
    users.set(name, users.has(name) ? undefined : field);
  }
  return users;
}

/**
 * True if a nested message is the entry type of a map. `option` is its `map_entry`. Some registries drop that option,
 * so the name counts too: protoc's (`TagsEntry` for the field `tags`) or Kafka Connect's (`ConnectDefault2Entry`).
 */
function isWrittenEntry(message: DeclaredMessage, option: unknown, user?: protobuf.Field): boolean {
  const { name, fields, messages, enums } = message;
  if (!user?.repeated || fields.length !== 2 || messages.length + enums.length > 0) return false;
  const plain = fields.filter(({ isRepeated, presence, oneof }) => !isRepeated && presence !== 'required' && oneof < 0);
  const hasKey = plain.some((field) => field.name === 'key' && field.number === 1 && KEY_TYPES.has(field.type));
  const hasValue = plain.some((field) => field.name === 'value' && field.number === 2);
  const isMarked = option ?? (name === entryName(user) || /^ConnectDefault\d+Entry$/.test(name));
  return hasKey && hasValue && isMarked === true;
}

function declaredField(field: protobuf.Field, features: Features, parent: protobuf.Type): FieldDeclaration {
  const isMap = field instanceof parser().MapField;
  const group = parent.nested?.[field.type];
  const isGroup = group instanceof parser().Type && 'group' in group && group.group === true;
  const isOptional = field.options?.['proto3_optional'] === true;
  const oneof = field.partOf !== null && !isOptional ? parent.oneofsArray.indexOf(field.partOf) : -1;
  const defaultText = defaultTextOf(field);
  const presence = PRESENCES[features.presence] ?? 'explicit';
  return {
    ...singularField(field.name, field.id, isMap ? entryName(field) : field.type),
    ...(isGroup ? { type: 'group' } : {}),
    isDelimited: features.encoding === 'DELIMITED',
    isRepeated: isMap || field.repeated,
    presence: field.rule === 'required' ? 'required' : oneof >= 0 || isOptional ? 'explicit' : presence,
    oneof,
    ...tagsOf(field),
    ...(defaultText !== '' && { defaultText }),
  };
}

/**
 * The option is written as `(confluent.field_meta).tags = "PII"` or as `(confluent.field_meta) = { tags: ["PII"] }`.
 */
function tagsOf({ parsedOptions }: protobuf.Field): Pick<FieldDeclaration, 'tags'> {
  const options: [string, { tags?: unknown } | null][] = (parsedOptions ?? []).flatMap(Object.entries);
  const tags = options.flatMap(([name, meta]) =>
    /^\(\.?(confluent\.)?field_meta\)$/.test(name) ? (meta?.tags ?? []) : [],
  );
  return tags.length === 0 ? {} : { tags: tags.map(String) };
}

/** Builds the entry message that a descriptor would declare next to a map field, for example `TagsEntry` for `tags`. */
function mapEntry(field: protobuf.MapField): DeclaredMessage {
  return {
    name: entryName(field),
    isMapEntry: true,
    oneofCount: 0,
    fields: [singularField('key', 1, field.keyType), singularField('value', 2, field.type)],
    messages: [],
    enums: [],
  };
}

function entryName({ name }: protobuf.FieldBase): string {
  const words = name.split('_').map((word) => word.charAt(0).toUpperCase() + word.slice(1));
  return `${words.join('')}Entry`;
}

const SCALARS: ReadonlySet<string> = new Set(
  Object.values(FIELD_TYPES).filter((type) => type !== 'message' && type !== 'enum' && type !== 'group'),
);

/** Declares a singular field with a scalar or named type. */
function singularField(name: string, number: number, type: string): FieldDeclaration {
  const isScalar = SCALARS.has(type);
  return {
    name,
    number,
    type: isScalar ? (type as FieldType) : 'named',
    typeName: isScalar ? '' : type,
    isDelimited: false,
    isRepeated: false,
    presence: 'explicit',
    oneof: -1,
  };
}
