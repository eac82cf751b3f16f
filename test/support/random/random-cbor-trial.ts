/**
 * Compares all CBOR walkers with the plain decoder. Each payload is tried at varying positions between varying bytes,
 * and at the very end of a buffer. This file also makes maps with repeated keys.
 */
import { decodeCbor } from '../../../src/engine/codec/cbor/decode.js';
import type { Decoded } from '../../../src/engine/codec/value.js';
import type { DecoderLimits, PayloadWalker } from '../../../src/engine/codec/walker.js';
import type { Path } from '../../../src/core/record/path.js';
import { NO_REASON, type Reason } from '../../../src/core/record/verdict.js';
import { CBOR_ENGINES, kernel } from '../codec/binary-engines.js';
import { compareTapes } from '../codec/tape-comparison.js';
import { compareWithDecoded } from '../codec/walker-comparison.js';
import { beginWatched, endWatched } from '../watchdog.js';

/** Heads, and bytes that begin, continue or break a character of UTF-8. */
const FILLERS = [0x00, 0x41, 0x61, 0x7f, 0x80, 0xa0, 0xbf, 0xc3, 0xf4, 0xff];
const PLACES = 23;
const BEHIND_BYTES = 64;
const STAGE_BYTES_FIRST = 4096;

export class CborTrial {
  private readonly paths: readonly Path[];
  private readonly limits: DecoderLimits;
  private readonly walkers: readonly (readonly [name: string, walker: PayloadWalker])[];
  private stage = new Uint8Array(STAGE_BYTES_FIRST);
  /** One for all walkers, as a worker has. */
  private readonly tape = kernel.tape;
  private turn = 0;

  /** `paths` in order, without repeats. */
  constructor(paths: readonly Path[], limits: DecoderLimits) {
    this.paths = paths;
    this.limits = limits;
    this.walkers = CBOR_ENGINES.map(({ name, makeWalker }) => [name, makeWalker(paths, limits)]);
  }

  /** Every walker says what the decoder says; throws an `Error` that spells the payload otherwise. */
  check(payload: Uint8Array): Reason {
    this.tape.beginFor(this, this.turn);
    const start = this.turn % PLACES;
    const end = start + payload.length;
    if (this.stage.length < end + BEHIND_BYTES) this.stage = new Uint8Array((end + BEHIND_BYTES) * 2);
    this.stage.fill(FILLERS[this.turn++ % FILLERS.length]!, 0, end + BEHIND_BYTES);
    this.stage.set(payload, start);
    const decoded = decodeCbor(payload, this.limits);
    for (const [name, walker] of this.walkers) {
      beginWatched(name, payload);
      try {
        this.compare(walker, this.stage, start, end, decoded);
        this.compare(walker, payload.slice(), 0, payload.length, decoded);
      } catch (thrown) {
        const message = `${name}: ${(thrown as Error).message}: ${Buffer.from(payload).toString('hex')}`;
        throw new Error(message, { cause: thrown });
      } finally {
        endWatched();
      }
    }
    return decoded.ok ? NO_REASON : decoded.reason;
  }

  private compare(walker: PayloadWalker, bytes: Uint8Array, start: number, end: number, decoded: Decoded): void {
    compareWithDecoded(walker, this.paths, bytes, start, end, decoded);
    if (decoded.ok) compareTapes(walker, this.paths, this.tape, bytes, decoded.value);
  }
}

/** The encoded map of `keys`, each with `value`, a null unless it says otherwise. Keys may repeat. */
export function cborMap(keys: readonly Uint8Array[], value: Uint8Array = Uint8Array.of(0xf6)): Uint8Array {
  const parts: Uint8Array[] = [Uint8Array.of(0xba, 0, 0, keys.length >> 8, keys.length & 255)];
  for (const key of keys) {
    const head = key.length < 24 ? [0x60 + key.length] : [0x79, key.length >> 8, key.length & 255];
    parts.push(Uint8Array.from(head), key, value);
  }
  return Buffer.concat(parts);
}

/** Sizes on both sides of where a walker changes its way to look. */
export const MAP_SIZES = [2, 3, 8, 16, 17, 63, 64, 65, 66, 300, 1500];

/** Lists of the keys of a map of `size` as `spell` makes them: some in which two are the same, and one without such. */
export function* keyLists(size: number, spell: (index: number) => string): Generator<Uint8Array[]> {
  const keys = Array.from({ length: size }, (_, index) => new Uint8Array(Buffer.from(spell(index))));
  for (const [first, second] of [
    [0, size - 1],
    [0, 1],
    [size >> 1, size - 1],
    [size - 2, size - 1],
  ] as const) {
    if (first === second) continue;
    const repeated = [...keys];
    repeated[second] = keys[first]!;
    yield repeated;
  }
  yield keys;
}

/** Ways to spell keys: short ones, ones that differ in the middle, at the end, and that are not ASCII. */
export const KEY_SPELLINGS: readonly ((index: number) => string)[] = [
  (index) => `k${index}`,
  (index) => `${String(index).padStart(4, '0')}abcd`,
  (index) => `abcd${String(index).padStart(4, '0')}`,
  (index) => `a common beginning ${index} and end`,
  (index) => `é${index}`,
  (index) => `${'x'.repeat(index % 200)}${index}`,
];
