/** Reads a tape back into values of the kind that the plain decoders return. */
import type { Value } from '../../../src/engine/codec/value.js';
import type { PayloadWalker } from '../../../src/engine/codec/walker.js';
import { SLOT_ARRAY, SLOT_OBJECT } from '../../../src/core/record/slots.js';
import type { ValueTape } from '../../../src/core/record/value-tape.js';
import { MISSING, slotValue, textAt } from './slot-value.js';

type Unescaper = Pick<PayloadWalker, 'unescape' | 'unescaped'>;

/** The value that begins at `cell`, which `walker` wrote from `bytes`. Throws an `Error` where the cells are in disorder. */
export function valueOfTape(tape: ValueTape, cell: number, bytes: Uint8Array, walker: Unescaper): Value {
  const past = tape.past[cell]!;
  if (past <= cell || past > tape.count) throw new Error(`cell ${cell} ends at ${past} of ${tape.count}`);
  const kind = tape.slots.kinds[cell];
  if (kind === SLOT_ARRAY) {
    return childrenFrom(tape, cell + 1, past).map((child) => valueOfTape(tape, child, bytes, walker));
  }
  if (kind === SLOT_OBJECT) {
    const shared = tape.sharedOf(cell);
    const members = new Map<string, Value>();
    for (const child of [
      ...(shared < 0 ? [] : childrenFrom(tape, shared + 1, tape.past[shared]!)),
      ...childrenFrom(tape, tape.firstMember(cell), past),
    ]) {
      const key = textAt(walker, bytes, tape.keyKinds[child]!, tape.keyStarts[child]!, tape.keyEnds[child]!);
      members.set(key, valueOfTape(tape, child, bytes, walker));
    }
    return members;
  }
  const value = slotValue(walker, tape.slots, cell, bytes);
  if (value === MISSING || past !== cell + 1) throw new Error(`cell ${cell} is no value`);
  return value;
}

/** Neighbours from `first` on, up to `past`. */
function childrenFrom(tape: ValueTape, first: number, past: number): number[] {
  const children: number[] = [];
  let child = first;
  for (; child < past; child = tape.past[child]!) children.push(child);
  if (child !== past) throw new Error(`the last child before cell ${past} ends at ${child}`);
  return children;
}
