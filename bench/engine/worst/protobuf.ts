/** The Protobuf payloads that keep a worker longest. */
import type { WorstCase } from './worst-case.js';

const WANTED = Array.from({ length: 120 }, (_, index) => index);

const SCHEMA = `
  message M {
    oneof choice { M left = 1; int32 right = 2; }
    repeated int32 numbers = 3;
    repeated M many = 4;
    optional bytes raw = 5;
    map<sint64, M> by_number = 6;
    map<string, M> by_text = 7;
    optional Needy needy = 8;
    map<int32, Needy> needy_map = 9;
    ${WANTED.map((index) => `repeated int32 f${index} = ${100 + index * 100};`).join(' ')}
  }
  message Needy { required int32 id = 1; optional Needy next = 2; }`;

/** Room for what surrounds the repeated part of a payload. */
const SPARE_BYTES = 256;

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value & 127) | 128, ...varint(value >>> 7)];
}

export function sized(number: number, contents: Uint8Array | readonly number[]): Buffer {
  return Buffer.concat([Buffer.from([number * 8 + 2, ...varint(contents.length)]), Buffer.from(contents)]);
}

export function repeated(bytes: number, unit: Uint8Array | readonly number[]): Buffer {
  return Buffer.alloc(bytes - (bytes % unit.length), Buffer.from(unit));
}

/** Returns as many entries of the map `number` as fit in `bytes`. */
function entries(bytes: number, number: number, entryOf: (index: number) => number[]): Buffer {
  const all = Buffer.alloc(bytes);
  for (let index = 0, at = 0; ; index++) {
    const entry = entryOf(index);
    if (at + 2 + entry.length > bytes) return all.subarray(0, at);
    all.set([number * 8 + 2, entry.length, ...entry], at);
    at += 2 + entry.length;
  }
}

function nested(levels: number, inner: Buffer, wrap: (inner: Buffer) => Buffer): Buffer {
  return levels === 0 ? inner : nested(levels - 1, wrap(inner), wrap);
}

function worst(name: string, expr: unknown, payload: (bytes: number) => Uint8Array): WorstCase {
  const document = { v: 1, evaluator_version: 1, codec: 'protobuf', schema_refs: [1], fault_policy: 'stop', expr };
  return {
    name,
    payload: (bytes) => payload(bytes - SPARE_BYTES),
    filters: [{ dialect: 'laser', document }],
    schema: { kind: 'proto_text', text: SCHEMA, messageType: 'M' },
  };
}

const contains = (field: string) => ({ pred: { field, op: 'contains', value: { kind: 'long', value: 7 } } });
const anyPresent = (pathOf: (index: number) => string) => ({ any: WANTED.map((at) => ({ present: pathOf(at) })) });
const numberKey = (index: number): number[] => [8, ...varint(index)];
const textKey = (index: number): number[] => [...sized(1, Buffer.from(`k${100 + (index % 900)}k`))];

export const PROTOBUF_CASES: WorstCase[] = [
  worst(
    'a oneof replaced under 120 paths',
    anyPresent((at) => `left.f${at}`),
    (bytes) => repeated(bytes, [10, 0, 16, 0]),
  ),
  worst(
    'a map value replaced under 120 paths',
    anyPresent((at) => `by_number.0.f${at}`),
    (bytes) => repeated(bytes, sized(6, [])),
  ),
  worst(
    'bytes replaced under 120 paths',
    anyPresent((at) => `raw[${at}]`),
    (bytes) => repeated(bytes, sized(5, [])),
  ),
  worst(
    'integer keys, 120 wanted',
    anyPresent((at) => `by_number.${at}`),
    (bytes) => repeated(bytes, sized(6, [])),
  ),
  worst(
    'similar text keys, 120 wanted',
    anyPresent((at) => `by_text.k${100 + at}k`),
    (bytes) => entries(bytes, 7, textKey),
  ),
  worst('maps in maps', { present: `${'by_number.0.'.repeat(7)}right` }, (bytes) =>
    nested(7, repeated(bytes, [16, 0]), (inner) => sized(6, sized(2, inner))),
  ),
  worst('sparse field numbers', contains('f0'), (bytes) => repeated(bytes, [...varint(800), 0, ...varint(808), 0])),
  worst('a required field in the last chunk', { present: 'needy.id' }, (bytes) =>
    Buffer.concat([repeated(bytes, sized(8, [])), sized(8, [8, 1])]),
  ),
  worst('required fields in deep chunks', { present: 'needy.id' }, (bytes) =>
    repeated(
      bytes,
      sized(
        8,
        nested(60, Buffer.alloc(0), (inner) => sized(2, inner)),
      ),
    ),
  ),
  worst('a map whose values lack a required field', { present: 'needy_map.1' }, (bytes) =>
    entries(bytes, 9, numberKey),
  ),
  worst('one key whose values lack a required field', { present: 'needy_map.0' }, (bytes) =>
    repeated(bytes, sized(9, [])),
  ),
  worst('scattered elements, on a tape', contains('numbers'), (bytes) => repeated(bytes, [24, 0, 16, 0])),
  worst('packed elements, on a tape', contains('numbers'), (bytes) => sized(3, Buffer.alloc(bytes))),
  worst('bytes, on a tape', contains('raw'), (bytes) => sized(5, Buffer.alloc(bytes))),
  worst('empty messages, on a tape', contains('many'), (bytes) => repeated(bytes, sized(4, []))),
  worst('lists in lists, on a tape', contains('many'), (bytes) =>
    repeated(
      bytes,
      nested(60, Buffer.alloc(0), (inner) => sized(4, inner)),
    ),
  ),
  worst('empty map entries, on a tape', contains('many'), (bytes) => sized(4, repeated(bytes, sized(6, [])))),
];
