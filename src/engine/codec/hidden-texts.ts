/**
 * Finds the texts that a filter can see in an Avro or Protobuf value, although the payload doesn't hold them. A search
 * of the payload's bytes would miss these:
 *
 * | text | a filter that sees it |
 * |---|---|
 * | a field's name | `"note" in order`, `order.exists(k, k == "note")` |
 * | an enum's symbol | `status == "PAID"` |
 * | a default of the reader schema | `region == "north"` |
 * | an integer or boolean key of a Protobuf map | `"7" in stock` |
 * | a UUID in 16 bytes | `id == "0f8fad5b-d9cb-469f-a165-70867728950e"` |
 * | the default of an unset Protobuf field | `note == ""`, `currency == "EUR"` |
 *
 * Numbers, decimals, times and durations don't count as texts. Only `search` converts them to text, and `SoughtText`
 * knows if that matters. A `google.protobuf.Any` can hide any text, but only from a filter that reads its contents.
 */
import { Refusal } from '../../core/error-codes.js';
import { type Path, pathKey } from '../../core/record/path.js';
import { mayBeInUuid, UUID_BYTES } from '../../core/record/uuid.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import { resolveAvro } from './avro/resolve.js';
import type { AvroConstant, AvroSchema, AvroType } from './avro/schema.js';
import { meaningOf } from './avro/type-tree.js';
import type { WriterSchema } from './codecs.js';
import { mayNeedUnpacking } from './protobuf/any-places.js';
import { meaningOfMessage } from './protobuf/meanings.js';
import type { ProtobufField, ProtobufMessage, ProtobufSchema } from './protobuf/message.js';
import type { ValueRead } from './schema-source.js';

/** The most characters of hidden texts to collect, because every string of every filter is searched for in them. */
const HIDDEN_LENGTH_MAX = 32_768;

/** Stands for the text of every integer. */
const INTEGER = '-0';
/** Stands for the text of every UUID. */
const UUID = '<UUID>';
/** Marks a field of bytes, which may hold any text in compressed form. */
const BYTES = '<#>';

interface Known {
  readonly reader: WriterSchema | undefined;
  readonly seen: WriterSchema | null;
  /** `hidden` caches the hidden texts of the path whose `pathKey` is `key`. */
  key?: string;
  hidden?: string | null;
}

/** The last results for each schema, since filters ask about many texts at each path. */
const known = new WeakMap<object, Known>();

/**
 * Returns true if a search of the payload's bytes could miss `text`. False guarantees that every string or key at or
 * below `path` that contains `text`, ignoring case, is stored whole in the payload, right after its length. A null path
 * means anywhere.
 */
export function mayHideText(
  schema: WriterSchema,
  reader: WriterSchema | undefined,
  path: Path | null,
  text: string,
): boolean {
  const hidden = hiddenTexts(schema, reader, path);
  if (hidden === null || hidden.includes(folded(text))) return true;
  return (/^-?\d+$/.test(text) && hidden.includes(INTEGER)) || (mayBeInUuid(text) && hidden.includes(UUID));
}

/** Returns true if `reads` may reach the contents of a Protobuf `Any`. `mayHideText` doesn't cover that case. */
export function mayReadPacked(schema: WriterSchema, reads: readonly ValueRead[]): boolean {
  return schema.family === 'protobuf' && mayNeedUnpacking(schema.root, reads);
}

/** Returns true if a filter may see a field of type bytes in this schema. */
export function mayHaveBytes(schema: WriterSchema, reader: WriterSchema | undefined): boolean {
  return hiddenTexts(schema, reader, null)?.includes(BYTES) !== false;
}

/** Returns null if any text may be hidden. */
function hiddenTexts(schema: WriterSchema, reader: WriterSchema | undefined, path: Path | null): string | null {
  let last = known.get(schema);
  if (last === undefined || last.reader !== reader)
    known.set(schema, (last = { reader, seen: asSeen(schema, reader) }));
  const { seen } = last;
  if (seen === null) return null;
  // An index doesn't change the type, so arrays are looked through.
  const names = (path ?? []).filter((step) => typeof step === 'string');
  const key = pathKey(names);
  if (last.key !== key) last.hidden = joined(seen.family === 'avro' ? inAvro(seen, names) : inProtobuf(seen, names));
  last.key = key;
  return last.hidden ?? null;
}

/** Returns the schema as a filter sees it, or null if no search of the bytes can be trusted. */
function asSeen(schema: WriterSchema, reader: WriterSchema | undefined): WriterSchema | null {
  if (schema.family !== 'avro' || reader?.family !== 'avro') return schema;
  // Confluent's serializers write top-level bytes without a length, and the reader may read them as a string.
  if (schema.root.kind === 'bytes') return null;
  return unlessThrown(() => resolveAvro(schema, reader), Refusal) ?? null;
}

/** Joins the texts into one case-folded string. Returns null if it would exceed HIDDEN_LENGTH_MAX. */
function joined(texts: Iterable<string>): string | null {
  let all = '';
  for (const text of texts) {
    if (all.length + text.length > HIDDEN_LENGTH_MAX) return null;
    all += `${text}\n`;
  }
  return folded(all);
}

/**
 * Folds case, so that letters that `search` treats as equal become equal. `search` treats `İ` as `i`, so the combining
 * dot is removed.
 */
function folded(text: string): string {
  return text.toLowerCase().toUpperCase().replaceAll('\u0307', '');
}

function* inAvro({ root }: AvroSchema, steps: string[]): Iterable<string> {
  let types = new Set([root]);
  for (const step of steps) {
    const inner = new Set<AvroType>();
    for (const type of types) {
      if (type.kind === 'map') inner.add(type.values);
      else if (type.kind !== 'record') for (const part of partsOf(type)) types.add(part);
      else for (const field of type.fields) if (field.name === step) inner.add(field.type);
    }
    types = inner;
  }
  for (const type of types) {
    if (type.kind === 'enum') yield* type.symbols;
    if (type.kind === 'constant' && typeof type.value === 'string') yield type.value;
    if (type.kind === 'record') for (const { name } of type.fields) yield name;
    const meaning = meaningOf(type)?.kind;
    if (meaning === 'uuid') yield UUID;
    if (meaning === 'bytes') yield BYTES;
    // A default of bytes may hold a text, or a UUID that `search` finds.
    if (meaning === 'bytes' && type.kind === 'tuple') {
      yield Buffer.from(type.items.map((byte) => Number((byte as AvroConstant).value))).toString();
      if (type.items.length >= UUID_BYTES) yield UUID;
    }
    for (const part of partsOf(type)) types.add(part);
  }
}

/** The types right inside a type, as far as a filter sees them. */
function partsOf(type: AvroType): readonly AvroType[] {
  if (type.kind === 'record') return type.fields.map((field) => field.type);
  if (type.kind === 'union') return type.branches;
  if (type.kind === 'map') return [type.values];
  return 'items' in type ? [type.items].flat() : [];
}

function* inProtobuf({ root }: ProtobufSchema, steps: string[]): Iterable<string> {
  let reached: Pick<ProtobufField, 'message' | 'enumeration' | 'defaultText'> | undefined = { message: root };
  for (const step of steps) {
    const message: ProtobufMessage | null | undefined = reached?.message;
    // A step into a map or a wrapper needn't name a field, so all that is inside counts.
    if (!message || isEntry(message) || meaningOfMessage(message)?.kind === 'wrapper') break;
    reached = message.fields.find(({ name }) => name === step);
  }
  const fields = reached ? [reached] : [];
  const seen = new Set<ProtobufMessage>();
  for (const { message, enumeration, defaultText } of fields) {
    if (defaultText !== undefined) yield defaultText;
    for (const { names } of enumeration?.symbols?.values() ?? []) yield* names;
    if (message === null || seen.has(message)) continue;
    seen.add(message);
    const keyType = isEntry(message) ? message.byNumber.get(1)!.type : 'string';
    if (keyType !== 'string') yield keyType === 'bool' ? 'true false' : INTEGER;
    if (!message.isMapEntry) for (const { name } of message.fields) yield name;
    if (message.fields.some(({ type }) => type === 'bytes')) yield BYTES;
    for (const field of message.fields) fields.push(field);
  }
}

function isEntry({ isMapEntry, isWrittenEntry }: ProtobufMessage): boolean {
  return isMapEntry || isWrittenEntry === true;
}
