/** Writes and reads messages by the definitions in Kafka's own jar, so no layout in these tests is ours. */
import { MessageReader } from '../../../src/connectors/kafka/protocol/message-reader.js';
import { RawWriter } from '../../support/kafka/raw-writer.js';
import {
  covers,
  type Definition as Layout,
  type Field,
  readDefinitions,
} from '../../support/kafka/kafka-definitions.js';
import type { Seeded } from '../../support/random/seeded.js';

// oxlint-disable-next-line no-explicit-any
export type Message = Record<string, any>;

export const DEFINITIONS = readDefinitions();

export class Definition {
  readonly #fields: readonly Field[];
  readonly #shared: NonNullable<Layout['commonStructs']>;
  readonly #version: number;
  readonly #isFlexible: boolean;

  constructor(name: string, version: number) {
    const { fields, flexibleVersions, commonStructs = [] } = DEFINITIONS.get(name)!;
    this.#fields = fields;
    this.#shared = commonStructs;
    this.#version = version;
    this.#isFlexible = covers(flexibleVersions, this.#version);
  }

  /** Missing fields get their defaults. */
  encode(message: Message): Buffer {
    return Buffer.from(this.#writeAll(new RawWriter(), this.#fields, message).finish());
  }

  /** Leaves out tagged fields. Ids are in hex. */
  decode(reader: MessageReader): Message {
    return this.#readAll(reader, this.#fields);
  }

  /** Lists have one or two items, and topic ids ascend. */
  random(random: Seeded): Message {
    let ids = 0;
    const all = (fields: readonly Field[]): Message =>
      Object.fromEntries(
        this.#present(fields)
          .filter(({ tag }) => tag === undefined || random.chance(0.5))
          .map((field) => [field.name, one(field, field.type)]),
      );
    const one = (field: Field, type: string): unknown => {
      if (type.startsWith('[]')) return Array.from({ length: 1 + random.below(2) }, () => one(field, type.slice(2)));
      if (field.fields !== undefined) return all(field.fields);
      if (type === 'uuid' || type === 'string') return String(++ids).padStart(32, '0');
      if (type === 'records' || type === 'bytes') return Buffer.alloc(random.pick([0, 3, 200, 5000]), ++ids);
      return random.below({ int16: 2 ** 15, int32: 2 ** 31, int64: 2 ** 40 }[type] ?? 2);
    };
    return all(this.#fields);
  }

  #writeAll(writer: RawWriter, fields: readonly Field[], message: Message): RawWriter {
    const present = this.#present(fields);
    for (const field of present)
      if (field.tag === undefined) this.#write(writer, field, field.type, message[field.name]);
    const tagged = present.filter(({ tag, name }) => tag !== undefined && message[name] !== undefined);
    if (this.#isFlexible) writer.varint(tagged.length);
    for (const field of tagged) {
      const bytes = this.#write(new RawWriter(), field, field.type, message[field.name]).finish();
      writer.varint(field.tag!).varint(bytes.length).raw(bytes);
    }
    return writer;
  }

  #write(writer: RawWriter, field: Field, type: string, value: Message[string]): RawWriter {
    if (value === null || (value === undefined && field.default === 'null')) return this.#writeNull(writer, field);
    if (type.startsWith('[]') || type === 'records' || type === 'bytes') {
      writer[this.#isFlexible ? 'compactCount' : 'int32'](value?.length ?? 0);
      if (!type.startsWith('[]')) return writer.raw(value ?? Buffer.of());
      for (const item of value ?? []) this.#write(writer, field, type.slice(2), item);
      return writer;
    }
    if (this.#hasNullMark(field)) writer.int8(1);
    if (field.fields !== undefined) return this.#writeAll(writer, field.fields, value ?? {});
    if (type === 'uuid') return writer.raw(Buffer.from(value ?? '0'.repeat(32), 'hex'));
    if (type === 'string') return writer[this.#isFlexible ? 'compactText' : 'text'](value ?? '');
    return type === 'bool'
      ? writer.int8(value ?? 0)
      : writer[type.replace(/uint|float/, 'int') as 'int8'](value ?? Number(field.default ?? 0));
  }

  #writeNull(writer: RawWriter, field: Field): RawWriter {
    if (this.#hasNullMark(field)) return writer.int8(-1);
    if (this.#isFlexible) return writer.varint(0);
    return field.type === 'string' ? writer.int16(-1) : writer.int32(-1);
  }

  #readAll(reader: MessageReader, fields: readonly Field[]): Message {
    const untagged = this.#present(fields).filter(({ tag }) => tag === undefined);
    const message = Object.fromEntries(untagged.map((field) => [field.name, this.#read(reader, field, field.type)]));
    for (let tags = this.#isFlexible ? reader.varint() : 0; tags > 0; tags -= 1) {
      reader.varint();
      reader.take(reader.varint());
    }
    return message;
  }

  #read(reader: MessageReader, field: Field, type: string): unknown {
    if (type.startsWith('[]') || ['records', 'bytes', 'string'].includes(type)) {
      const oldLength = type === 'string' ? 'int16' : 'int32';
      const length = reader.length(this.#isFlexible ? 'compact' : oldLength);
      if (length < 0) return null;
      if (type.startsWith('[]')) return reader.items(length, () => this.#read(reader, field, type.slice(2)));
      return type === 'string' ? reader.text(length, 'utf8') : reader.slice(length);
    }
    if (this.#hasNullMark(field) && reader.int8() < 0) return null;
    if (field.fields !== undefined) return this.#readAll(reader, field.fields);
    if (type === 'uuid') return reader.text(16, 'hex');
    return Number(reader[type.replace('uint', 'int').replace('bool', 'int8') as 'int8']());
  }

  /** A single structure that may be null begins with a byte that says whether it is. */
  #hasNullMark({ type, fields, nullableVersions = 'none' }: Field): boolean {
    return fields !== undefined && !type.startsWith('[]') && covers(nullableVersions, this.#version);
  }

  #present(fields: readonly Field[]): Field[] {
    return fields
      .filter(({ versions }) => covers(versions, this.#version))
      .map((field) => ({ ...this.#shared.find(({ name }) => name === field.type.replace('[]', '')), ...field }));
  }
}
