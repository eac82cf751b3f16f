/** The compressed payloads and the nested `Any`s that keep a worker longest. The plain decoders read them. */
import { gzipSync } from 'node:zlib';
import { UNPACKED_CONTAINERS_PER_MIB } from '../../../src/core/limits/limits.js';
import { repeated, sized } from './protobuf.js';
import type { WorstCase } from './worst-case.js';

const SCHEMA = `syntax = "proto3"; import "google/protobuf/any.proto";
  message M { repeated google.protobuf.Any events = 1; repeated M many = 2; repeated bytes fields = 3; }`;

/** Room for what surrounds the repeated part of a payload. */
const SPARE_BYTES = 1024;

const filters = ['search("absent")', 'events.exists(e, e.absent == 1)'].map((document) => ({
  dialect: 'cel',
  document,
}));

function inJson(name: string, element: string): WorstCase {
  const payload = (bytes: number): Buffer => {
    const count = (bytes - SPARE_BYTES) / (element.length + 1);
    return gzipSync(`{"events":[${`${element},`.repeat(count)}0]}`);
  };
  return { name, payload, filters };
}

function inProtobuf(name: string, payload: (bytes: number) => Uint8Array): WorstCase {
  const schema = { kind: 'proto_text', text: SCHEMA, messageType: 'M' } as const;
  return {
    name,
    payload: (bytes) => payload(bytes - SPARE_BYTES),
    filters,
    schema,
  };
}

function event(type: string, held: Buffer): Buffer {
  return sized(1, Buffer.concat([sized(1, Buffer.from(type)), sized(2, held)]));
}

function nested(levels: number, inner: Buffer): Buffer {
  return levels === 0 ? inner : nested(levels - 1, event('M', inner));
}

/** Nearly as many as are unpacked, if each takes this many containers. */
function mostAnys(type: string, containers: number): Buffer {
  const count = Math.floor(UNPACKED_CONTAINERS_PER_MIB / containers) - 10;
  return Buffer.concat(Array<Buffer>(count).fill(event(type, Buffer.of())));
}

export const PACKED_CASES: WorstCase[] = [
  inJson('gzip of empty objects', '{}'),
  inJson('gzip of digits', '0'),
  inProtobuf('gzip of empty messages', (bytes) => gzipSync(repeated(bytes, sized(2, [])))),
  inProtobuf('64 fields of gzip', (bytes) => {
    const field = sized(3, gzipSync(Buffer.alloc(bytes / 64)));
    return repeated(64 * field.length, field);
  }),
  inProtobuf('the most Anys of a known type', () => mostAnys('M', 6)),
  inProtobuf('the most Anys of an unknown type', () => mostAnys('X', 3)),
  inProtobuf('too many Anys', (bytes) => repeated(bytes, event('M', Buffer.of()))),
  inProtobuf('gzip of too many Anys', (bytes) => gzipSync(repeated(bytes, event('M', Buffer.of())))),
  inProtobuf('an Any of empty messages', (bytes) => nested(1, repeated(bytes, sized(2, [])))),
  inProtobuf('30 Anys in each other', (bytes) => nested(30, sized(3, Buffer.alloc(bytes)))),
];
