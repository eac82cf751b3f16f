/** Checks that a walker writes the same values to a tape as the plain decoder returns, nested values included. */
import { isDeepStrictEqual } from 'node:util';
import type { Value } from '../../../src/engine/codec/value.js';
import type { PayloadWalker } from '../../../src/engine/codec/walker.js';
import type { Path } from '../../../src/core/record/path.js';
import { SLOT_ARRAY, SLOT_OBJECT } from '../../../src/core/record/slots.js';
import type { ValueTape } from '../../../src/core/record/value-tape.js';
import { MISSING, valueAt } from './slot-value.js';
import { valueOfTape } from './tape-value.js';

/**
 * Writes every array and object that `walker` found at one of its `paths` on the end of `tape`, and compares them all with
 * what stands there in `value` when the last one lies. Returns how many there were; throws an `Error` where one differs.
 */
export function compareTapes(
  walker: PayloadWalker,
  paths: readonly Path[],
  tape: ValueTape,
  bytes: Uint8Array,
  value: Value,
): number {
  const written = new Map<Path, number>();
  for (const [slot, path] of paths.entries()) {
    const kind = walker.slots.kinds[walker.slots.base + slot];
    if (kind !== SLOT_ARRAY && kind !== SLOT_OBJECT) continue;
    written.set(path, tape.count);
    walker.writeTape(tape, bytes, slot);
  }
  for (const [path, cell] of written) {
    const wanted = valueAt(value, path);
    // Object.is inside: −0 is told from 0, an integer from a double by its type.
    if (wanted === MISSING || !isDeepStrictEqual(valueOfTape(tape, cell, bytes, walker), wanted)) {
      throw new Error(`another value written from ${JSON.stringify(path)}`);
    }
  }
  return written.size;
}
