/** The CBOR payloads that keep a worker longest: maps that load the duplicate checks, and arrays that fill the tape. */
import type { WorstCase } from './worst-case.js';

const BYTES = 0x5a;
const ARRAY = 0x9a;
const MAP = 0xba;
/** Room for the heads around the repeated part. */
const FRAME_BYTES = 16;

const laser = (expr: unknown) => [
  { dialect: 'laser', document: { v: 1, evaluator_version: 1, codec: 'cbor', fault_policy: 'stop', expr } },
];
const PRESENT = laser({ present: 'a.x' });
const CONTAINS = laser({ pred: { field: 'a', op: 'contains', value: { kind: 'long', value: 7 } } });

function head(first: number, count: number): Buffer {
  const bytes = Buffer.alloc(5, first);
  bytes.writeUInt32BE(count, 1);
  return bytes;
}

/** Returns `{"a": [item, item, …]}`, or the same with a byte string. */
function repeated(item: Uint8Array, bytes: number, first = ARRAY): Buffer {
  const count = Math.floor((bytes - FRAME_BYTES) / item.length);
  return Buffer.concat([Buffer.from('a16161', 'hex'), head(first, count), Buffer.alloc(count * item.length, item)]);
}

/** Returns a map of zeros whose keys have `length` bytes, at most 255. They differ only in a few bytes from `at` on. */
function map(count: number, length: number, at = 0): Buffer {
  const keyHead = length < 24 ? [0x60 + length] : [0x78, length];
  const entry = Buffer.from([...keyHead, ...Buffer.alloc(length + 1)]);
  const entries = Buffer.alloc(count * entry.length, entry);
  for (let index = 0; index < count; index++) {
    let place = index * entry.length + keyHead.length + at;
    for (let rest = index; rest > 0; rest >>= 7) entries[place++] = rest & 0x7f;
  }
  return Buffer.concat([head(MAP, count), entries]);
}

/** Returns 60 maps, each the last value of the one before. */
function nested(bytes: number): Buffer {
  const open = map(Math.floor((bytes / 60 - FRAME_BYTES) / 5), 3).subarray(0, -1);
  return Buffer.concat([Buffer.alloc(60 * open.length, open), Buffer.of(0)]);
}

const walked = (name: string, payload: WorstCase['payload']): WorstCase => ({ name, payload, filters: PRESENT });
const searched = (name: string, hex: string, first = ARRAY): WorstCase => ({
  name: `\`contains\` in ${name}`,
  payload: (bytes) => repeated(Buffer.from(hex, 'hex'), bytes, first),
  filters: CONTAINS,
});

export const CBOR_CASES: WorstCase[] = [
  walked('one map of short keys', (bytes) => map(Math.floor((bytes - FRAME_BYTES) / 6), 4)),
  walked('one map of keys that differ in the middle', (bytes) => map(Math.floor((bytes - FRAME_BYTES) / 31), 28, 16)),
  walked('nested wide maps', nested),
  walked('maps of 65 keys', (bytes) => repeated(map(65, 1), bytes)),
  walked('maps of 64 keys with one hash', (bytes) => repeated(map(64, 25, 16), bytes)),
  searched('zeros', '00'),
  searched('half floats', 'f93555'),
  searched('deep arrays', `${'81'.repeat(60)}00`),
  searched('a byte string', '00', BYTES),
];
