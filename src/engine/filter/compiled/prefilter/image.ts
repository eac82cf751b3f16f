/**
 * Serializes a prefilter into the bytes that the WebAssembly kernel reads. `workers/kernel/prefilter/` has
 * the layouts.
 */
import { needsSchema } from '../../../../core/codecs.js';
import { KEY_PREFIXES_MAX } from './limits.js';
import { type Encoding, hidersOf, type Probe } from './probes.js';

const KEY_PREFIXES = 32;
const KEY_PREFIX_BYTES = 32;
export const KEY_PREFIX_BYTES_MAX = KEY_PREFIX_BYTES - 1;
const HEAD_BYTES = KEY_PREFIXES + KEY_PREFIXES_MAX * KEY_PREFIX_BYTES;
const FORMAT_BYTES = 392;
const PREFIX = 56;
const NAMES = 136;
export const PREFIX_BYTES_MAX = NAMES - PREFIX;

const ENCODING_CODES: Readonly<Record<Encoding, number>> = {
  text: 0,
  avro: 1,
  protobuf: 2,
  json: 3,
  cbor: 4,
  msgpack: 5,
};

const TABLES = 16;
const ESCAPES = 112;
const PROBES = 368;
const PROBE_BYTES = 128;
const BUCKETS = 8;
const TEDDY_BYTES = 3;

/** How many of a probe's rarest bytes `rarestPair` combines into pairs. */
const BYTES_TRIED = 4;

export interface PrefilterHead {
  /** 0 if records aren't validated. */
  readonly depthMax: number;
  readonly payloadBytesMax: number;
  readonly headerBytesMax: number;
  /** The clause for `search` in header blocks, and the length of the shortest text that could be part of a number. */
  readonly headerClause: Uint8Array | undefined;
  readonly numberLengthMin: number;
}

export interface ApprovedFormat {
  readonly names: Uint8Array;
  readonly prefix: Uint8Array;
  /** For each byte, whether it may follow the prefix. */
  readonly allows: readonly boolean[];
  /** One or two, from `clauseImage`. */
  readonly clauses: readonly Uint8Array[];
  readonly encoding: Encoding;
  /** For Avro and Protobuf: the schema to validate with, by its index in the walker's list. */
  readonly schema?: number | undefined;
}

/** A record key that starts with one of the `keyPrefixes` is searched as raw bytes, without decoding. */
export function prefilterImage(
  head: PrefilterHead,
  approved: readonly ApprovedFormat[],
  keyPrefixes: readonly Uint8Array[] = [],
): Uint8Array {
  let length = HEAD_BYTES + approved.length * FORMAT_BYTES;
  const places = new Map<Uint8Array | undefined, number>();
  for (const clause of new Set([
    ...approved.flatMap(({ clauses }) => clauses),
    ...(head.headerClause ? [head.headerClause] : []),
  ])) {
    places.set(clause, length);
    length += clause.length;
  }
  const image = new Uint8Array(length);
  const words = new Uint32Array(image.buffer);
  const placeOf = (clause: Uint8Array | undefined): number => places.get(clause) ?? 0;
  for (const [clause, place] of places) image.set(clause!, place);
  const { depthMax, payloadBytesMax, headerBytesMax, headerClause, numberLengthMin } = head;
  words.set([approved.length, depthMax, payloadBytesMax, headerBytesMax, placeOf(headerClause), numberLengthMin]);
  words[6] = keyPrefixes.length;
  for (const [at, prefix] of keyPrefixes.entries())
    image.set([prefix.length, ...prefix], KEY_PREFIXES + at * KEY_PREFIX_BYTES);
  // Longest prefix first: the kernel takes the first format that fits, and one without a prefix may fit any payload.
  const ordered = approved.toSorted((one, other) => other.prefix.length - one.prefix.length);
  for (const [index, { names, prefix, allows, clauses, encoding, schema }] of ordered.entries()) {
    const at = HEAD_BYTES + index * FORMAT_BYTES;
    for (let byte = 0; byte < 256; byte++) if (allows[byte]) image[at + (byte >> 3)]! |= 1 << (byte & 7);
    words.set([placeOf(clauses[0]), placeOf(clauses[1]), prefix.length, names.length], at / 4 + 8);
    if (!needsSchema(encoding) || schema !== undefined) words.set([ENCODING_CODES[encoding], schema ?? 0], at / 4 + 12);
    image.set(prefix, at + PREFIX);
    image.set(names, at + NAMES);
  }
  return image;
}

/** `sample` holds typical payloads. It decides only which bytes of a probe are looked for first. */
export function clauseImage(probes: readonly Probe[], encoding: Encoding, sample: Uint8Array): Uint8Array {
  const image = new Uint8Array(PROBES + probes.length * PROBE_BYTES);
  const words = new Uint32Array(image.buffer);
  const first = probes[0]!;
  const isAlone = probes.length === 1 && first.bytes.length > 1 && !first.ignoresCase;
  words.set([probes.length, hidersOf(probes, encoding), ...(isAlone ? rarestPair(first.bytes, sample) : [0, 0])]);
  const triples = isAlone ? null : countTriples(sample);
  for (const [index, probe] of probes.entries()) {
    const at = PROBES + index * PROBE_BYTES;
    writeProbe(image.subarray(at, at + PROBE_BYTES), probe);
    for (const character of probe.characters?.split('') ?? []) {
      const code = character.charCodeAt(0);
      image[ESCAPES + (code < 128 ? code : (code & 127) | 128)] = 1;
    }
    if (triples === null) continue;
    const anchor = rarestTriple(probe.bytes, triples);
    words[(at + 72) / 4] = anchor;
    for (let place = 0; place < TEDDY_BYTES; place++) {
      const byte = probe.bytes[anchor + place];
      for (const form of byte === undefined ? EVERY_HALF : [byte, byte & maskOf(probe, byte)]) {
        image[TABLES + 32 * place + (form & 15)]! |= 1 << (index % BUCKETS);
        image[TABLES + 32 * place + 16 + (form >> 4)]! |= 1 << (index % BUCKETS);
      }
    }
  }
  return image;
}

/** 0x00, 0x11 … 0xff cover every low and high nibble. They stand for "any byte" past the end of a short probe. */
const EVERY_HALF = Array.from({ length: 16 }, (_, half) => half * 0x11);

function writeProbe(row: Uint8Array, probe: Probe): void {
  const { bytes, afterKey, range, afterLength } = probe;
  const view = new DataView(row.buffer, row.byteOffset);
  row.set(bytes);
  for (const [at, byte] of bytes.entries()) row[32 + at] = maskOf(probe, byte);
  view.setUint32(64, bytes.length, true);
  view.setUint32(68, afterKey ? 1 : range ? 2 : afterLength ? 3 : 0, true);
  if (afterLength) row.fill(afterLength[0]!, 76, 80).set(afterLength, 76);
  if (range) [range.low, range.high].forEach((bound, at) => view.setFloat64(80 + 8 * at, bound, true));
  if (afterKey) row.fill(0xff, 128 - afterKey.length).set(afterKey, 112 - afterKey.length);
}

/** Returns the bits to compare. To ignore case, the bit 0x20 of a letter is left out. */
function maskOf({ ignoresCase }: Probe, byte: number): number {
  return ignoresCase && byte >= 0x61 && byte <= 0x7a ? 0xdf : 0xff;
}

/** Returns the indexes of the two probe bytes that occur together least often in the sample, at the same distance. */
function rarestPair(bytes: Uint8Array, sample: Uint8Array): number[] {
  const counts = new Uint32Array(256);
  for (let at = 0; at < sample.length; at++) counts[sample[at]!]! += 1;
  const rare = [...bytes.keys()].sort((a, b) => counts[bytes[a]!]! - counts[bytes[b]!]!).slice(0, BYTES_TRIED);
  const pairs = rare.flatMap((first) => rare.filter((second) => second > first).map((second) => [first, second]));
  return least(pairs, ([first, second]) => {
    let count = 0;
    for (let at = sample.indexOf(bytes[first!]!); at >= 0; at = sample.indexOf(bytes[first!]!, at + 1)) {
      if (sample[at + second! - first!] === bytes[second!]) count += 1;
    }
    return count;
  });
}

function countTriples(sample: Uint8Array): Uint16Array {
  const counts = new Uint16Array(1 << 14);
  for (let at = 0; at + TEDDY_BYTES <= sample.length; at++) counts[hashOfTriple(sample, at)]! += 1;
  return counts;
}

function rarestTriple(bytes: Uint8Array, counts: Uint16Array): number {
  const places = Array.from({ length: Math.max(1, bytes.length - TEDDY_BYTES + 1) }, (_, at) => at);
  return least(places, (at) => counts[hashOfTriple(bytes, at)]!);
}

function hashOfTriple(bytes: Uint8Array, at: number): number {
  return Math.imul(bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16), 0x9e3779b1) >>> 18;
}

function least<Item>(items: readonly Item[], costOf: (item: Item) => number): Item {
  const costs = items.map(costOf);
  return items[costs.indexOf(Math.min(...costs))]!;
}
