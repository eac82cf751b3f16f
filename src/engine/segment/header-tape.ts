/**
 * Writes a record's headers as the object `{"headers": {key: value, …}}` to a tape, the flat form in which filters read
 * nested values (`core/record/value-tape.ts`). Used for `document: "input"` (docs/contract/iii-filter.md §1).
 *
 * Raw bytes become text if they are UTF-8, and otherwise an array of numbers. NaN becomes null. Entries keep their
 * stored order, the last of a repeated key wins, and non-text keys are left out. Nothing is allocated.
 *
 * Invariant: the whole block was already validated, so nothing is checked here.
 */
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_INTEGER,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_PLAIN,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  type Slots,
} from '../../core/record/slots.js';
import type { ValueTape } from '../../core/record/value-tape.js';
import { TEXT_KEY_KIND } from '../../core/record/header-value.js';
import { HeaderWalker } from './header-walker.js';
import { readU32 } from './little-endian.js';

/** Kind and length in front of every key and value. */
const PREFIX_BYTES = 5;

export class HeaderTape {
  /** Reads one value at a time into its one slot. */
  private readonly reader = new HeaderWalker(['value']);

  /**
   * Appends the block `bytes[start, end)` to the tape. The key `headers` isn't in the record's bytes, so it is written
   * as a SLOT_STRING_ESCAPED with an empty range.
   */
  writeTape(tape: ValueTape, bytes: Uint8Array, start: number, end: number): void {
    const root = addContainer(tape, SLOT_OBJECT);
    const headers = addContainer(tape, SLOT_OBJECT);
    tape.keyKinds[headers] = SLOT_STRING_ESCAPED;
    tape.keyStarts[headers] = 0;
    tape.keyEnds[headers] = 0;
    for (let p = start; p < end;) {
      const keyStart = p + PREFIX_BYTES;
      const keyEnd = keyStart + readU32(bytes, p + 1);
      const valueStart = keyEnd + PREFIX_BYTES;
      const valueEnd = valueStart + readU32(bytes, keyEnd + 1);
      if (bytes[p] === TEXT_KEY_KIND) {
        const cell = tape.count;
        this.writeTapeValue(tape, bytes[keyEnd]!, bytes, valueStart, valueEnd);
        tape.keyKinds[cell] = SLOT_STRING;
        tape.keyStarts[cell] = keyStart;
        tape.keyEnds[cell] = keyEnd;
      }
      p = valueEnd;
    }
    tape.past[root] = tape.count;
    tape.past[headers] = tape.count;
  }

  /**
   * Returns true if `test` accepts any header with a text key, including repeated keys. `test` finds the header's value
   * in slot 0. The entry whose value starts at `keyStart` holds the record's key, and is skipped.
   */
  some(
    bytes: Uint8Array,
    start: number,
    end: number,
    keyStart: number,
    test: (slots: Slots, nameStart: number, nameEnd: number) => boolean,
  ): boolean {
    for (let p = start; p < end;) {
      const isNamed = bytes[p] === TEXT_KEY_KIND;
      const nameStart = p + PREFIX_BYTES;
      const keyEnd = nameStart + readU32(bytes, p + 1);
      const valueStart = keyEnd + PREFIX_BYTES;
      p = valueStart + readU32(bytes, keyEnd + 1);
      if (!isNamed || valueStart === keyStart) continue;
      this.reader.readGoodValue(bytes[keyEnd]!, bytes, valueStart, p);
      if (test(this.reader.slots, nameStart, keyEnd)) return true;
    }
    return false;
  }

  private writeTapeValue(tape: ValueTape, kind: number, bytes: Uint8Array, start: number, end: number): void {
    const { slots } = this.reader;
    this.reader.readGoodValue(kind, bytes, start, end);
    if (slots.kinds[0] === SLOT_OBJECT) {
      const array = addContainer(tape, SLOT_ARRAY);
      for (let at = start; at < end; at++) {
        const cell = tape.add();
        tape.slots.kinds[cell] = SLOT_INTEGER;
        tape.slots.numbers[cell] = bytes[at]!;
      }
      tape.past[array] = tape.count;
      return;
    }
    slots.kinds[0]! &= SLOT_PLAIN;
    if (slots.kinds[0] === SLOT_DOUBLE && Number.isNaN(slots.numbers[0])) slots.kinds[0] = SLOT_NULL;
    tape.addScalar(slots, 0);
  }
}

function addContainer(tape: ValueTape, kind: number): number {
  const cell = tape.add();
  tape.slots.kinds[cell] = kind;
  return cell;
}
