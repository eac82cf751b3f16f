/**
 * Compares walkers with their codec's plain decoder and with each other. They must give the same reason, and the same
 * value at every requested path.
 */
import { isDeepStrictEqual } from 'node:util';
import { decodeJson } from '../../../src/engine/codec/json/decode.js';
import type { Decoded, PayloadDecoder, Value } from '../../../src/engine/codec/value.js';
import type { DecoderLimits, PayloadWalker } from '../../../src/engine/codec/walker.js';
import { comparePaths, type Path } from '../../../src/core/record/path.js';
import { SLOT_ARRAY } from '../../../src/core/record/slots.js';
import { ValueTape } from '../../../src/core/record/value-tape.js';
import { NO_REASON, REASON_NAMES, type Reason } from '../../../src/core/record/verdict.js';
import { type MISSING, slotValue, valueAt } from './slot-value.js';
import { compareTapes } from './tape-comparison.js';
import { valueOfTape } from './tape-value.js';

/** Paths that random documents have, and the root, in order. */
export const RANDOM_PATHS: readonly Path[] = (
  [
    [],
    ['a'],
    ['a', 'a'],
    ['a', 'b', 'c'],
    ['a', 0],
    ['b'],
    ['b', 'é'],
    ['mode'],
    ['é', 'k"y'],
    [''],
    ['键', '🛰'],
    [0],
    [1, 'a'],
    ['c', 2],
    ['a.b'],
  ] as Path[]
).sort(comparePaths);

/** Walks and decodes `bytes`; `walker` was made for `paths` and `limits`. Throws an `Error` where the two differ. */
export function compareWithDecoder(
  walker: PayloadWalker,
  paths: readonly Path[],
  bytes: Uint8Array,
  limits: DecoderLimits,
  decode: PayloadDecoder = decodeJson,
): Reason {
  try {
    return compareWithDecoded(walker, paths, bytes, 0, bytes.length, decode(bytes, limits));
  } catch (thrown) {
    throw new Error(`${(thrown as Error).message}: ${spellBytes(bytes)}`, { cause: thrown });
  }
}

/** As `compareWithDecoder`, for the payload at `start`…`end`, of which the decoder made `decoded`. */
export function compareWithDecoded(
  walker: PayloadWalker,
  paths: readonly Path[],
  bytes: Uint8Array,
  start: number,
  end: number,
  decoded: Decoded,
  tape: ValueTape = emptyTape(),
): Reason {
  const reason = walker.walk(bytes, start, end);
  const wanted = decoded.ok ? NO_REASON : decoded.reason;
  if (reason !== wanted) throw new Error(`walker ${REASON_NAMES[reason]}, decoder ${REASON_NAMES[wanted]}`);
  if (!decoded.ok) return reason;
  for (const [slot, path] of paths.entries()) {
    if (walker.slots.kinds[walker.slots.base + slot]! >= SLOT_ARRAY) continue;
    // Object.is inside: −0 is told from 0, an integer from a double by its type.
    const value = valueAt(decoded.value, path);
    if (!isDeepStrictEqual(slotValue(walker, walker.slots, slot, bytes), value)) {
      throw new Error(`another value at ${JSON.stringify(path)}`);
    }
  }
  compareTapes(walker, paths, tape, bytes, decoded.value);
  return reason;
}

const spareTape = new ValueTape();

function emptyTape(): ValueTape {
  spareTape.clear();
  return spareTape;
}

/** Returns the value in `slot`. An array or object is read from a tape. */
export function wholeValue(walker: PayloadWalker, slot: number, bytes: Uint8Array): Value | typeof MISSING {
  const { slots } = walker;
  if (slots.kinds[slots.base + slot]! < SLOT_ARRAY) return slotValue(walker, slots, slot, bytes);
  const tape = emptyTape();
  walker.writeTape(tape, bytes, slot);
  return valueOfTape(tape, 0, bytes, walker);
}

const SPELLED_BYTES_MAX = 2000;

/** Bytes as a failure shows them: each as the character of its number, cut where there are thousands. */
export function spellBytes(bytes: Uint8Array): string {
  const start = JSON.stringify(Buffer.from(bytes.subarray(0, SPELLED_BYTES_MAX)).toString('latin1'));
  return bytes.length > SPELLED_BYTES_MAX ? `${start}… (${bytes.length} bytes)` : start;
}
