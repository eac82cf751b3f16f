/** Encodes and decodes messages by the definitions in Kafka's own jar, so no layout in these tests is ours. */
import { MessageReader } from '../../../src/kafka/protocol/message-reader.js';
import { MessageWriter } from '../../../src/kafka/protocol/message-writer.js';
import { covers, type Field, readDefinitions } from '../../support/kafka/kafka-definitions.js';
import type { Seeded } from '../../support/random/seeded.js';

// oxlint-disable-next-line no-explicit-any
export type Message = Record<string, any>;

const DEFINITIONS = readDefinitions();

export class Definition {
  readonly #fields: readonly Field[];
  readonly #version: number;
  readonly #isFlexible: boolean;

  constructor(name: string, version: number) {
    const { fields, flexibleVersions } = DEFINITIONS.get(name)!;
    this.#fields = fields;
    this.#version = version;
    this.#isFlexible = covers(flexibleVersions, this.#version);
  }

  /** Missing fields get their defaults. */
  encode(message: Message): Buffer {
    return Buffer.from(this.#writeAll(new MessageWriter(), this.#fields, message).finish());
  }

  decode(...parts: readonly Uint8Array[]): Message {
    const reader = new MessageReader(Buffer.concat(parts));
    const message = this.#readAll(reader, this.#fields);
    if (reader.position < reader.buffer.length) throw new Error('bytes follow the message');
    return message;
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
      if (type === 'records') return Buffer.alloc(random.pick([0, 3, 200, 5000]), ++ids);
      return random.below({ int16: 2 ** 15, int32: 2 ** 31, int64: 2 ** 40 }[type] ?? 2);
    };
    return all(this.#fields);
  }

  #writeAll(writer: MessageWriter, fields: readonly Field[], message: Message): MessageWriter {
    const present = this.#present(fields);
    for (const field of present)
      if (field.tag === undefined) this.#write(writer, field, field.type, message[field.name]);
    const tagged = present.filter(({ tag, name }) => tag !== undefined && message[name] !== undefined);
    if (this.#isFlexible) writer.varint(tagged.length);
    for (const field of tagged) {
      const bytes = this.#write(new MessageWriter(), field, field.type, message[field.name]).finish();
      writer.varint(field.tag!).varint(bytes.length).raw(bytes);
    }
    return writer;
  }

  #write(writer: MessageWriter, field: Field, type: string, value: Message[string]): MessageWriter {
    if (type.startsWith('[]') || type === 'records') {
      writer[this.#isFlexible ? 'compactCount' : 'int32'](value?.length ?? 0);
      if (type === 'records') return writer.raw(value ?? Buffer.of());
      for (const item of value ?? []) this.#write(writer, field, type.slice(2), item);
      return writer;
    }
    if (field.fields !== undefined) return this.#writeAll(writer, field.fields, value ?? {});
    if (type === 'uuid') return writer.raw(Buffer.from(value, 'hex'));
    if (type === 'string') return writer[this.#isFlexible ? 'compactText' : 'text'](value ?? '');
    return type === 'bool' ? writer.int8(value ?? 0) : writer[type as 'int8'](value ?? Number(field.default ?? 0));
  }

  #readAll(reader: MessageReader, fields: readonly Field[]): Message {
    const present = this.#present(fields);
    const message: Message = {};
    for (const field of present)
      if (field.tag === undefined) message[field.name] = this.#read(reader, field, field.type);
    for (let left = this.#isFlexible ? reader.varint() : 0; left > 0; left--) {
      const [tag] = [reader.varint(), reader.varint()];
      const field = present.find((one) => one.tag === tag)!;
      message[field.name] = this.#read(reader, field, field.type);
    }
    return message;
  }

  #read(reader: MessageReader, field: Field, type: string): unknown {
    if (type.startsWith('[]'))
      return reader[this.#isFlexible ? 'compactArray' : 'array'](() => this.#read(reader, field, type.slice(2)));
    if (field.fields !== undefined) return this.#readAll(reader, field.fields);
    if (type === 'uuid') return Buffer.from(reader.uuid(), 'base64url').toString('hex');
    if (type === 'string') return this.#isFlexible ? reader.compactText() : reader.text();
    if (type === 'records') return this.#isFlexible ? reader.compactBytes() : reader.bytes();
    return Number(reader[(type === 'bool' ? 'int8' : type) as 'int64']());
  }

  #present(fields: readonly Field[]): Field[] {
    return fields.filter(({ versions }) => covers(versions, this.#version));
  }
}
