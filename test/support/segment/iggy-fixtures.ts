/** Recorded Iggy segments, and what the official client read from them (`test/fixtures/iggy/README.md`). */
import { readdirSync, readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import {
  encodeHeaders,
  HEADER_KIND_CODES,
  type HeaderInput,
  type HeaderValueInput,
} from '../../../src/engine/segment/header-encode.js';
import type { IggyRecord } from './iggy-frames.js';
import { writeU32 } from '../../../src/engine/segment/little-endian.js';

const ROOT = new URL(
  import.meta.url.endsWith('.ts') ? '../../fixtures/iggy/' : '../../../../test/fixtures/iggy/',
  import.meta.url,
);

/** One record as the official client returned it. Integers beyond 2^53 are decimal text, raw bytes are hex. */
export interface ExpectedRecord {
  readonly offset: number;
  readonly id: string;
  readonly timestamp: number;
  readonly origin_timestamp: number;
  readonly payload: string;
  readonly headers: readonly {
    readonly key: { readonly kind: string; readonly value: string | number };
    readonly kind: string;
    readonly value: string | number | boolean;
  }[];
}

/** One partition of one server, its files in order. */
export interface RecordedPartition {
  readonly name: string;
  readonly files: readonly { readonly baseOffset: number; readonly bytes: Uint8Array }[];
  readonly expected: readonly ExpectedRecord[];
}

/** A file of the fixtures; what was recorded large is kept compressed. */
export function fixtureBytes(path: string): Uint8Array {
  const bytes = readFileSync(new URL(path, ROOT));
  return new Uint8Array(path.endsWith('.br') ? brotliDecompressSync(bytes) : bytes);
}

function expectedOf(path: string): ExpectedRecord[] {
  const text = Buffer.from(fixtureBytes(path)).toString();
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
}

function partition(name: string, folder: string, expected: string): RecordedPartition {
  const files = readdirSync(new URL(folder, ROOT))
    .filter((file) => /\.log(\.br)?$/.test(file))
    .toSorted()
    .map((file) => ({ baseOffset: Number(file.slice(0, 20)), bytes: fixtureBytes(`${folder}${file}`) }));
  return { name, files, expected: expectedOf(expected) };
}

export function recordedPartitions(): readonly RecordedPartition[] {
  const stored = ['iggy-0.8.0', 'iggy-0.9.0-edge.5'].flatMap((server) =>
    [0, 1].map((id) =>
      partition(
        `${server}, partition ${id}`,
        `${server}/streams/0/topics/0/partitions/${id}/`,
        `${server}/expected-${id}.jsonl`,
      ),
    ),
  );
  return [
    ...stored,
    partition('iggy-0.9.0-edge.5, rolled', 'iggy-0.9.0-edge.5/rolled/', 'iggy-0.9.0-edge.5/rolled/expected.jsonl.br'),
    {
      name: 'protocol 0.12.2 with a producer',
      files: [{ baseOffset: 0, bytes: fixtureBytes('protocol-0.12.2-encoded/producer-section.log') }],
      expected: expectedOf('protocol-0.12.2-encoded/expected.jsonl'),
    },
  ];
}

/** Bodies of poll replies, with the partition's records that they hold. */
export function recordedReplies(): readonly {
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly expected: readonly ExpectedRecord[];
}[] {
  return [
    {
      name: 'iggy-0.8.0',
      bytes: fixtureBytes('iggy-0.8.0/polled-partition-0-from-12.bin'),
      expected: expectedOf('iggy-0.8.0/expected-0.jsonl').slice(12, 27),
    },
    {
      name: 'iggy-0.9.0-edge.5',
      bytes: fixtureBytes('iggy-0.9.0-edge.5/polled-partition-0-from-15.bin'),
      expected: expectedOf('iggy-0.9.0-edge.5/expected-0.jsonl').slice(15, 35),
    },
  ];
}

/** The record as a program would write it again: its frame can then be compared byte for byte. */
export function recordOf(expected: ExpectedRecord): IggyRecord {
  return {
    offset: expected.offset,
    payload: new Uint8Array(Buffer.from(expected.payload)),
    id: BigInt(expected.id),
    timestamp: BigInt(expected.timestamp),
    originTimestamp: BigInt(expected.origin_timestamp),
    headers: encodeHeaders(expected.headers.map(headerOf)),
  };
}

function headerOf({ key, kind, value }: ExpectedRecord['headers'][number]): HeaderInput {
  if (key.kind === 'String') return { key: String(key.value), value: valueOf(kind, value) };
  // The only other keys that were recorded are numbers of 32 bits.
  const bytes = new Uint8Array(4);
  writeU32(bytes, 0, Number(key.value));
  return { key: bytes, keyCode: HEADER_KIND_CODES.u32, value: valueOf(kind, value) };
}

function valueOf(kind: string, value: string | number | boolean): HeaderValueInput {
  const name = kind.replace('UnsignedInt', 'u').replace('Int', 'i').replace('Float', 'f').toLowerCase();
  switch (name) {
    case 'raw':
      return { kind: 'raw', value: new Uint8Array(Buffer.from(String(value), 'hex')) };
    case 'string':
      return { kind: 'string', value: String(value) };
    case 'bool':
      return { kind: 'bool', value: value === true };
    case 'i64':
    case 'u64':
    case 'i128':
    case 'u128':
      return { kind: name, value: BigInt(value) };
    default:
      return { kind: name as 'i8', value: Number(value) };
  }
}
