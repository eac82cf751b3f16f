/**
 * Finds the top-level type of an Avro or Protobuf value (a datum), and its name. A record can select that type, by a
 * union's branch or by a message's name (docs/contract/schema-payloads.md).
 */
import type { AvroSchema } from './avro/schema.js';
import type { ProtobufSchema } from './protobuf/message.js';
import type { PayloadDecoder } from './value.js';

const DOT = 0x2e;

/** Returns the named type of the valid datum at `start`: its message, its Avro type, or the branch of its union. */
export function namedTypeOf(
  schema: AvroSchema | ProtobufSchema,
  bytes: Uint8Array,
  start: number,
): { readonly name: string } | undefined {
  if (schema.family === 'protobuf') return schema.root;
  let type = schema.root;
  if (type.kind === 'union') {
    let zigzag = 0;
    let scale = 1;
    let at = start;
    for (; bytes[at]! >= 0x80; scale *= 128) zigzag += (bytes[at++]! - 0x80) * scale;
    type = type.branches[(zigzag + bytes[at]! * scale) / 2]!;
  }
  return type.kind === 'record' || type.kind === 'enum' || type.kind === 'fixed' ? type : undefined;
}

/** Returns the names of the records or the message that a datum can be. */
export function rootNamesOf({ family, root }: AvroSchema | ProtobufSchema): string[] {
  if (family === 'protobuf') return [root.name];
  return (root.kind === 'union' ? root.branches : [root]).flatMap((type) => (type.kind === 'record' ? type.name : []));
}

/** Returns the file's top-level message whose name, without its package, is at `start`…`end`. */
export function messageNamed(
  { messages }: ProtobufSchema,
  bytes: Uint8Array,
  start: number,
  end: number,
): ProtobufSchema | undefined {
  for (let index = 0; index < messages.length; index++) {
    const { schema } = messages[index]!;
    if (schema === null) continue;
    const { name } = schema.root;
    const first = name.length - (end - start);
    let at = first;
    while (at < name.length && name.charCodeAt(at) === bytes[start + at - first]) at++;
    if (at === name.length && (first === 0 || name.charCodeAt(first - 1) === DOT)) return schema;
  }
  return undefined;
}

/** An Avro schema whose datum, if `lacksLength` is true, is bytes without the length in front. */
export type RootedAvro = AvroSchema & { readonly lacksLength?: boolean };

const WITHOUT_LENGTH = new WeakMap<AvroSchema, RootedAvro>();

/** Confluent's serializers write a datum of the schema `"bytes"` without its length. */
export function asConfluentWrites(schema: AvroSchema): RootedAvro {
  if (schema.root.kind !== 'bytes') return schema;
  if (!WITHOUT_LENGTH.has(schema)) WITHOUT_LENGTH.set(schema, { ...schema, lacksLength: true });
  return WITHOUT_LENGTH.get(schema)!;
}

/** Wraps a decoder of the Avro schema `"bytes"`, so that it accepts payloads that lack the length prefix. */
export function addingLength(decode: PayloadDecoder): PayloadDecoder {
  return (payload, limits) => {
    const length: number[] = [];
    let zigzag = 2 * payload.length;
    for (; zigzag >= 0x80; zigzag >>>= 7) length.push(0x80 | (zigzag & 0x7f));
    length.push(zigzag);
    const maxPayloadBytes = limits.maxPayloadBytes + length.length;
    return decode(Buffer.concat([Uint8Array.from(length), payload]), { ...limits, maxPayloadBytes });
  };
}
