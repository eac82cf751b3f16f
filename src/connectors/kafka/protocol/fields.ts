/**
 * The types of fields that `messages.ts` is written in. Each takes the versions that have the field, as Kafka writes
 * them (`3`, `3-5`, `3+`, `none`), and a default. For example, `leaderEpoch: int32('7+', -1)` reads as −1 up to version
 * 6, and is written as −1 if it isn't given. A null reads as the default, so a field that may be null has that as its
 * default.
 *
 * In "flexible" versions lengths are compact, and a structure ends with tagged fields: count, [tag, length, bytes],
 * with varints for the numbers. A message is compiled into closures once for each version, so reading it checks no
 * version.
 */
import { BrokenMessage, MessageReader } from './message-reader.js';
import { MessageWriter } from './message-writer.js';

interface Encoding {
  readonly version: number;
  readonly isFlexible: boolean;
}

interface Codec<Value> {
  read(this: void, reader: MessageReader): Value;
  write(this: void, writer: MessageWriter, value: Value): void;
  /** Allocates nothing. */
  skip(this: void, reader: MessageReader): unknown;
}

export interface MessageField<Value> {
  readonly versions: string;
  readonly fallback: Value;
  readonly tag?: number;
  compile(encoding: Encoding): Codec<Value>;
}

interface Tag {
  readonly tag: number;
  readonly bytes: Uint8Array;
}

/** A value that is kept as bytes, and decoded only on demand. To write a new value, give only `decode`. */
export interface Lazy<Value> {
  readonly bytes?: Buffer;
  decode(): Value;
}

type ListStart<Item> = { readonly length: number; readonly items: readonly Item[] };
export type MessageFields = Readonly<Record<string, MessageField<unknown>>>;
type Values = Record<string, unknown> & { tags?: readonly Tag[] };
export type Struct<Of extends MessageFields> = {
  readonly [Name in Exclude<keyof Of, 'tags'>]: Of[Name]['fallback'];
} & Pick<Values, 'tags'>;

/** A value to write, in which any field may be missing. */
export type Writable<Value> = Value extends Uint8Array
  ? Uint8Array
  : Value extends Lazy<infer Inner>
    ? Lazy<Writable<Inner>>
    : Value extends readonly (infer Item)[]
      ? readonly Writable<Item>[]
      : { readonly [Name in keyof Value]?: Writable<Value[Name]> | undefined };

export const NO_BYTES = Buffer.alloc(0);
export const NO_UUID = '0'.repeat(32);

export function covers(versions: string, version: number): boolean {
  const [from, to = from] = versions.replace('+', '-Infinity').split('-').map(Number);
  return version >= from! && version <= to!;
}

/** Throws if the number is too large to be exact. */
export function offsetOf(value: bigint): number {
  const number = Number(value);
  if (!Number.isSafeInteger(number)) throw new BrokenMessage(`an offset of ${number}`);
  return number;
}

function fixed<Value>(width: number, zero: Value, read: Codec<Value>['read'], write: Codec<Value>['write']) {
  const codec: Codec<Value> = { read, write, skip: (reader) => reader.take(width) };
  return (versions = '0+', fallback = zero): MessageField<Value> => ({ versions, fallback, compile: () => codec });
}

// oxfmt-ignore
export const boolean = fixed(1, false, (from) => from.int8() !== 0, (to, value) => to.int8(Number(value))),
  int8 = fixed(1, 0, (from) => from.int8(), (to, value) => to.int8(value)),
  int16 = fixed(2, 0, (from) => from.int16(), (to, value) => to.int16(value)),
  int32 = fixed(4, 0, (from) => from.int32(), (to, value) => to.int32(value)),
  int64 = fixed(8, 0n, (from) => from.int64(), (to, value) => to.int64(value)),
  /** An int64 as a `number`, for offsets that Winnow computes with. */
  offset = fixed(8, 0, (from) => offsetOf(from.int64()), (to, value) => to.int64(BigInt(value))),
  /** As 32 hex digits. */
  uuid = fixed(16, NO_UUID, (from) => from.text(16, 'hex'), (to, value) => to.text(value, 16, 'hex'));

export function string<Null extends null = never>(
  versions = '0+',
  fallback: Null | '' = '',
): MessageField<string | NoInfer<Null>> {
  const compile = ({ isFlexible }: Encoding): Codec<string | Null> => {
    const type = isFlexible ? 'compact' : 'int16';
    return {
      read(reader) {
        const length = reader.length(type);
        return length < 0 ? fallback : reader.text(length, 'utf8');
      },
      write(writer, value) {
        const length = value === null ? -1 : Buffer.byteLength(value);
        writer.length(type, length);
        if (value !== null) writer.text(value, length, 'utf8');
      },
      skip: (reader) => reader.take(reader.length(type)),
    };
  };
  return { versions, fallback, compile };
}

/** A view of the message, never a copy. */
export function bytes(versions = '0+'): MessageField<Uint8Array> {
  const compile = ({ isFlexible }: Encoding): Codec<Uint8Array> => {
    const type = isFlexible ? 'compact' : 'int32';
    return {
      read: (reader) => reader.slice(reader.length(type)),
      write(writer, value) {
        writer.length(type, value.length);
        writer.raw(value);
      },
      skip: (reader) => reader.take(reader.length(type)),
    };
  };
  return { versions, fallback: NO_BYTES, compile };
}

export function list<Item, Null extends null = never>(
  item: MessageField<Item>,
  versions = '0+',
  fallback: Null | readonly never[] = [],
): MessageField<readonly Item[] | NoInfer<Null>> {
  const compile = (encoding: Encoding): Codec<readonly Item[] | Null> => {
    const type = encoding.isFlexible ? 'compact' : 'int32';
    const { read, write, skip } = item.compile(encoding);
    return {
      read(reader) {
        const length = reader.length(type);
        return length < 0 ? fallback : reader.items(length, read);
      },
      write(writer, items) {
        writer.length(type, items?.length ?? -1);
        if (items !== null) for (const one of items) write(writer, one);
      },
      skip(reader) {
        // Every item has at least one byte, so a bogus length runs into the end of the message and throws.
        for (let left = reader.length(type); left > 0; left -= 1) skip(reader);
      },
    };
  };
  return { versions, fallback, compile };
}

/** The length of a list that may be too long to read, and its first items. Only `rest` can follow it. */
export function listStart<Item>(
  item: MessageField<Item>,
  itemsMax: number,
  versions: string,
): MessageField<ListStart<Item>> {
  const compile = (encoding: Encoding): Codec<ListStart<Item>> => {
    const type = encoding.isFlexible ? 'compact' : 'int32';
    const codec = item.compile(encoding);
    const read = (reader: MessageReader): ListStart<Item> => {
      const length = Math.max(reader.length(type), 0);
      return { length, items: reader.items(Math.min(length, itemsMax), codec.read) };
    };
    const write = (writer: MessageWriter, { length, items }: ListStart<Item>): void => {
      writer.length(type, length);
      for (const one of items) codec.write(writer, one);
    };
    return { read, write, skip: read };
  };
  return { versions, fallback: { length: 0, items: [] }, compile };
}

/** All bytes up to the end of the message, tagged fields included. A structure has it last, under the name `rest`. */
export function rest(): MessageField<Uint8Array> {
  const read = (reader: MessageReader): Buffer => reader.slice(reader.buffer.length - reader.position);
  const codec: Codec<Uint8Array> = { read, write: (writer, value) => writer.raw(value), skip: read };
  return { versions: '0+', fallback: NO_BYTES, compile: () => codec };
}

/** For large values that are mostly forwarded undecoded. Their item count is limited only by their size in bytes. */
export function lazy<Value>(field: MessageField<Value>): MessageField<Lazy<Value>> {
  const compile = (encoding: Encoding): Codec<Lazy<Value>> => {
    const { read, write, skip } = field.compile(encoding);
    return {
      read(reader) {
        const start = reader.position;
        skip(reader);
        const span = reader.buffer.subarray(start, reader.position);
        return { bytes: span, decode: () => read(new MessageReader(span, span.length)) };
      },
      write: (writer, value) => (value.bytes === undefined ? write(writer, value.decode()) : writer.raw(value.bytes)),
      skip,
    };
  };
  return { versions: field.versions, fallback: { decode: () => field.fallback }, compile };
}

/** A field that keeps the non-compact encoding even in flexible versions. */
export function neverCompact<Value>(field: MessageField<Value>): MessageField<Value> {
  return { ...field, compile: ({ version }) => field.compile({ version, isFlexible: false }) };
}

/** A tagged field, which only flexible versions can have. It is undefined if the message lacks it. */
export function tagged<Value>(tag: number, field: MessageField<Value>): MessageField<Value | undefined> {
  return { ...field, tag, fallback: undefined };
}

/** `tags: DROPPED` makes a structure forget the tagged fields that it doesn't declare. */
export const DROPPED: MessageField<undefined> = {
  versions: 'none',
  fallback: undefined,
  compile: () => absent(undefined),
};

/** Tagged fields that aren't declared are kept in `tags`, and written again. */
export function struct<Of extends MessageFields>(fields: Of): MessageField<Struct<Of>> {
  const { tags: unknownTags, ...declared } = fields;
  const compile = (encoding: Encoding): Codec<Values> => {
    const members = Object.entries<MessageField<unknown>>(declared).map(([name, field]) => {
      const { versions, fallback, tag } = field;
      const isPresent = covers(versions, encoding.version);
      return { name, fallback, tag, isPresent, ...(isPresent ? field.compile(encoding) : absent(fallback)) };
    });
    const plain = members.filter(({ tag }) => tag === undefined);
    const present = plain.filter(({ isPresent }) => isPresent);
    const known = members.filter(({ tag, isPresent }) => tag !== undefined && isPresent);
    const hasTags = encoding.isFlexible && !('rest' in fields);
    return {
      read(reader) {
        const values: Values = {};
        for (const { name, read } of plain) values[name] = read(reader);
        const count = hasTags ? reader.varint() : 0;
        if (count === 0) return values;
        const tags = reader.items(count, readTag);
        for (const { name, tag, read } of known) {
          // Kafka takes the last of two fields with one tag.
          const found = tags.findLast((one) => one.tag === tag);
          if (found !== undefined) values[name] = read(new MessageReader(found.bytes, reader.itemsLeft));
        }
        if (unknownTags !== DROPPED) values.tags = tags.filter(({ tag }) => known.every((one) => one.tag !== tag));
        return values;
      },
      write(writer, values) {
        for (const { name, fallback, write } of present) write(writer, values[name] ?? fallback);
        if (!hasTags) return;
        let { tags = NO_TAGS } = values;
        for (const { name, tag, write } of known) {
          if (values[name] === undefined) continue;
          const field = { tag: tag!, bytes: Buffer.concat(partsOf(write, values[name])) };
          tags = [...tags, field].sort((a, b) => a.tag - b.tag);
        }
        writer.varint(tags.length);
        for (const one of tags) writeTag(writer, one);
      },
      skip(reader) {
        for (const { skip } of present) skip(reader);
        for (let left = hasTags ? reader.varint() : 0; left > 0; left -= 1) {
          reader.varint();
          reader.take(reader.varint());
        }
      },
    };
  };
  // SAFETY: the codec reads and writes exactly the members of `fields`, each with its own codec.
  return { versions: '0+', fallback: {}, compile } as MessageField<unknown> as MessageField<Struct<Of>>;
}

/** A fast path for a structure's common values. For other values, `read` returns undefined and `write` false. */
interface Shortcut<Value> {
  read(this: void, reader: MessageReader): Value | undefined;
  write(this: void, writer: MessageWriter, value: Partial<Value>): boolean;
}

/** For a structure that is so frequent that its speed matters. The shortcut is tried from version `from` on. */
export function withShortcut<Value>(
  field: MessageField<Value>,
  from: number,
  shortcutOf: (isFlexible: boolean) => Shortcut<NoInfer<Value>>,
): MessageField<Value> {
  const compile = (encoding: Encoding): Codec<Value> => {
    const declared = field.compile(encoding);
    if (encoding.version < from) return declared;
    const { read, write } = shortcutOf(encoding.isFlexible);
    return {
      read(reader) {
        const start = reader.position;
        const value = read(reader);
        if (value !== undefined) return value;
        reader.position = start;
        return declared.read(reader);
      },
      write(writer, value) {
        if (!write(writer, value)) declared.write(writer, value);
      },
      skip: declared.skip,
    };
  };
  return { ...field, compile };
}

const NO_TAGS: readonly Tag[] = [];

function absent<Value>(fallback: Value): Codec<Value> {
  return { read: () => fallback, write() {}, skip() {} };
}

function readTag(reader: MessageReader): Tag & { readonly bytes: Buffer } {
  return { tag: reader.varint(), bytes: reader.slice(reader.varint()) };
}

function writeTag(writer: MessageWriter, tag: Tag): void {
  writer.varint(tag.tag);
  writer.varint(tag.bytes.length);
  writer.raw(tag.bytes);
}

function partsOf<Value>(write: Codec<Value>['write'], value: Value): Uint8Array[] {
  const writer = new MessageWriter();
  write(writer, value);
  return writer.parts();
}

/** A header, or the body of a request or a reply. Reading throws `BrokenMessage`, and ignores bytes after the end. */
export class Message<Value> {
  readonly #codecs: Codec<Value>[] = [];
  readonly #field: MessageField<Value>;
  readonly #flexibleFrom: number;
  readonly #itemsMax: number;

  constructor(field: MessageField<Value>, flexibleFrom: number, itemsMax: number) {
    this.#field = field;
    this.#flexibleFrom = flexibleFrom;
    this.#itemsMax = itemsMax;
  }

  read(message: Buffer, version: number): Value {
    return this.#codecOf(version).read(new MessageReader(message, this.#itemsMax));
  }

  /** Also returns the bytes that follow. */
  split(message: Buffer, version: number): [Value, Buffer] {
    const reader = new MessageReader(message, this.#itemsMax);
    return [this.#codecOf(version).read(reader), message.subarray(reader.position)];
  }

  /** Encodes `value` as a list of buffers. Large byte fields are in that list as they are, without a copy. */
  parts(value: Writable<Value>, version: number): Uint8Array[] {
    return partsOf(this.#codecOf(version).write, value as Value);
  }

  write(value: Writable<Value>, version: number): Uint8Array {
    const parts = this.parts(value, version);
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  }

  #codecOf(version: number): Codec<Value> {
    return (this.#codecs[version] ??= this.#field.compile({ version, isFlexible: version >= this.#flexibleFrom }));
  }
}

export type ValueOf<Of> = Of extends Message<infer Value> ? Value : never;
