/**
 * Copies the values that a filter reads (*wanted* values) into *slots*, for a payload that the shape cache has found
 * valid, exactly as `json-values.ts` would. A *step* is the text between two scalars (`steps.ts`).
 *
 * A step knows which wanted values begin or end in its text: these are its **actions**. While a payload is validated,
 * the steps that have actions are logged as **visits**. The actions run afterwards, because they rely on valid JSON.
 *
 * Invariant: a value first clears the slots below it, so the last of several duplicate keys wins.
 */
import { NUMBER_START_MAX, putJsonNumber } from '../json-numbers';
import { holdsBackslash } from '../json-values';
import { BITMAPS_AT, READ_BUFFER_AT } from '../../layout';
import { belowEndOf, belowOf, NONE, slotOf } from '../../paths';
import {
  clearSlots,
  putEnd,
  putKind,
  putRange,
  SLOT_ARRAY,
  SLOT_FALSE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
} from '../../slots';
import { hasEscape } from './scalars';
import { ACTIONS } from './steps';

/** An action has three words: a node of `paths.ts`, a type, and an offset in the step's text. Node 0 ends the list. */
export const ACTION_BYTES: usize = 12;
/** The offset is that of the value's first byte. */
export const VALUE_STARTS: u32 = 0;
/** The offset is just past the closing bracket. */
export const CONTAINER_ENDS: u32 = 1;

/** A visit has three words: the step, the address of its text in the payload, and the end of the scalar after it. */
const VISIT_BYTES: usize = 12;
/** The log borrows the region of the bitmaps, which aren't in use meanwhile. */
const VISITS: usize = BITMAPS_AT;
let visitsEnd: usize = VISITS;

export function resetVisits(): void {
  visitsEnd = VISITS;
}

/** Logs the step if it has actions. */
export function visit(step: usize, text: usize, scalarEnd: usize): void {
  if (load<u32>(step, ACTIONS) == 0) return;
  store<u32>(visitsEnd, step);
  store<u32>(visitsEnd, text, 4);
  store<u32>(visitsEnd, scalarEnd, 8);
  visitsEnd += VISIT_BYTES;
}

/** Fills the current row of slots from the payload for which `hasKnownShape` has just returned true. */
export function fillSlotsByShape(): void {
  for (let entry = VISITS; entry < visitsEnd; entry += VISIT_BYTES) {
    const text = load<usize>(entry, 4);
    for (let action = load<usize>(load<usize>(entry), ACTIONS); load<u32>(action) != 0; action += ACTION_BYTES) {
      const node = load<usize>(action);
      const at = text + load<usize>(action, 8);
      if (load<u32>(action, 4) == CONTAINER_ENDS) putEnd(slotOf(node), at - READ_BUFFER_AT);
      else inline.always(startValue(node, at, load<usize>(entry, 8)));
    }
  }
}

function startValue(node: usize, start: usize, scalarEnd: usize): void {
  if (belowOf(node) != belowEndOf(node)) clearSlots(belowOf(node), belowEndOf(node));
  const slot = slotOf(node);
  if (slot == NONE) return;
  const byte = <u32>load<u8>(start);
  if (byte == 0x22) {
    putKind(slot, hasEscape && holdsBackslash(start, scalarEnd) ? SLOT_STRING_ESCAPED : SLOT_STRING);
    putRange(slot, start + 1 - READ_BUFFER_AT, scalarEnd - 1 - READ_BUFFER_AT);
  } else if (byte <= NUMBER_START_MAX)
    putRange(slot, start - READ_BUFFER_AT, putJsonNumber(slot, start) - READ_BUFFER_AT);
  else if (byte == 0x7b || byte == 0x5b) {
    putKind(slot, byte == 0x7b ? SLOT_OBJECT : SLOT_ARRAY);
    // A later action sets the end.
    putRange(slot, start - READ_BUFFER_AT, 0);
  } else putKind(slot, byte == 0x74 ? SLOT_TRUE : byte == 0x66 ? SLOT_FALSE : SLOT_NULL);
}
