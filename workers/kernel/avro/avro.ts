/**
 * Validates an Avro datum, and copies the values that a filter reads into *slots* (docs/contract/codecs.md §2). It
 * interprets bytecode that was compiled from the schema and the filter's paths (the *image*, `avro-image.ts`).
 * `src/engine/codec/avro/instructions.ts` lists the instructions.
 *
 * Invariants: bytes outside the payload never affect the result. Open arrays, maps and record calls are kept on a
 * fixed-size stack, bounded by the depth limit. Every value is counted before the next loop or call, so the payload's
 * size and the value budget bound the work.
 */
import { blockEnd, blockItems, itemsAt, MALFORMED, NO_REASON, readBlock, TOO_DEEP, TOO_LARGE } from './avro-blocks';
import {
  budgetFor,
  codeAt,
  codeByKey,
  depthMax,
  entryOf,
  MAP,
  NONE,
  slotCount,
  typeAt,
  wantsFinite,
} from './avro-image';
import {
  isInt,
  long,
  readLong,
  skipBooleans,
  skipDoubles,
  skipFloats,
  skipInts,
  skipLongs,
  skipScalars,
  skipStrings,
  valuesLeft,
} from './avro-scalars';
import {
  openSlot,
  putConstant,
  putDouble,
  putLong,
  putPromoted,
  putSpan,
  putSymbol,
  putText,
  textStart,
} from './avro-values';
import { AVRO_SLOTS_AT, READ_BUFFER_AT } from '../layout';
import {
  clearSlots,
  openRow,
  putEnd,
  putKind,
  putMeaning,
  putNumber,
  SLOT_ARRAY,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_NULL,
  SLOT_OBJECT,
} from '../slots';

// The operands of ARRAY and MAP, in bytes from the start of the instruction.
const HEADER_SLOT: usize = 8;
const HEADER_BODY: usize = 12;
const HEADER_AFTER: usize = 16;
const HEADER_FIRST: usize = 20;
const HEADER_TYPE: usize = 24;
const HEADER_TARGETS: usize = 28;

/** Stack entry of an array or map: items left in the block, the block's end or 0, item index, next target's address. */
const LOOP_BYTES: usize = 16;
/** Stack entry of a call: the return address and the caller's depth. */
const CALL_BYTES: usize = 8;
/** A level has at most one entry of each kind, and the host allows at most 127 levels. */
const STACK_LEVELS: i32 = 130;
const STACK_AT: usize = memory.data(STACK_LEVELS * 24, 16);

/** The prefilter's limit on values per byte. It is enough for a boolean in three nested records. */
const USUAL_VALUES_PER_BYTE_MAX: i32 = 4;

/** Returned for a valid datum that zero bytes follow, as in `src/engine/codec/avro/kernel-walker.ts`. */
const PADDED: i32 = -1;

/** The most values that the current datum may have. */
let budget: i32 = 0;

/**
 * Walks the payload at `start`…`end` of the read buffer with one of the image's schemas. Returns a reason, or NO_REASON
 * or PADDED after filling the slots at AVRO_SLOTS_AT.
 */
export function walkAvro(start: i32, end: i32, schema: i32): i32 {
  budget = budgetFor(end - start);
  if (end - start > budget) return TOO_LARGE;
  openRow(AVRO_SLOTS_AT, 1, slotCount(), 0);
  return run(entryOf(schema), READ_BUFFER_AT + <usize>start, READ_BUFFER_AT + <usize>end);
}

/**
 * True if the datum at the addresses `start`…`end` is certainly valid. For the prefilter; it overwrites the slots. A
 * datum with very many values for its size, such as nulls, gives false: the caller can't check its deadline meanwhile.
 */
export function isClearlyAvro(start: usize, end: usize, schema: i32): bool {
  const bytes = <i32>(end - start);
  budget = min(budgetFor(bytes), USUAL_VALUES_PER_BYTE_MAX * bytes);
  openRow(AVRO_SLOTS_AT, 1, slotCount(), 0);
  return bytes <= budget && run(entryOf(schema), start, end) == NO_REASON;
}

function run(entry: usize, start: usize, end: usize): i32 {
  let pc = entry;
  let p = start;
  /** Values counted so far, excluding those in the current instruction's operand. */
  let count: i32 = 0;
  /** Depth of the record whose procedure is executing. */
  let depth: i32 = 0;
  let top = STACK_AT;
  /** Where BYTES or FIXED found their bytes; they end at `p`. */
  let spanStart: usize = 0;
  let values: i32;
  for (;;) {
    switch (load<i32>(pc)) {
      case 0: // END
        if (count + load<i32>(pc, 4) > budget) return TOO_LARGE;
        return p == end ? NO_REASON : checkPadding(p, end);
      case 1: {
        // STRING
        const past = skipStrings(p, end, 1);
        if (past == 0) return fault(count + load<i32>(pc, 4));
        putText(load<i32>(pc, 8), p, past);
        p = past;
        pc += 12;
        continue;
      }
      case 2: // LONG
        p = readLong(p, end);
        if (p == 0) return fault(count + load<i32>(pc, 4));
        putLong(load<i32>(pc, 8));
        pc += 12;
        continue;
      case 3: // INT
        p = readLong(p, end);
        if (p == 0 || !isInt(long)) return fault(count + load<i32>(pc, 4));
        putLong(load<i32>(pc, 8));
        pc += 12;
        continue;
      case 4: {
        // DOUBLE
        const value = load<f64>(p);
        p += 8;
        if (p > end || (value - value != 0 && wantsFinite())) return fault(count + load<i32>(pc, 4));
        putDouble(load<i32>(pc, 8), value);
        pc += 12;
        continue;
      }
      case 5: {
        // FLOAT
        const value = <f64>load<f32>(p);
        p += 4;
        if (p > end || (value - value != 0 && wantsFinite())) return fault(count + load<i32>(pc, 4));
        putDouble(load<i32>(pc, 8), value);
        pc += 12;
        continue;
      }
      case 6: {
        // BOOLEAN
        const byte = load<u8>(p);
        p++;
        if (p > end || byte > 1) return fault(count + load<i32>(pc, 4));
        putKind(load<i32>(pc, 8), SLOT_FALSE + byte);
        pc += 12;
        continue;
      }
      case 7: // STRINGS
        values = load<i32>(pc, 4);
        p = skipStrings(p, end, values);
        if (p == 0) return faultIn(pc, values, count);
        pc += 8 + ((<usize>values) << 2);
        continue;
      case 8: // LONGS
        values = load<i32>(pc, 4);
        p = skipLongs(p, end, values);
        if (p == 0) return faultIn(pc, values, count);
        pc += 8 + ((<usize>values) << 2);
        continue;
      case 9: // INTS
        values = load<i32>(pc, 4);
        p = skipInts(p, end, values);
        if (p == 0) return faultIn(pc, values, count);
        pc += 8 + ((<usize>values) << 2);
        continue;
      case 10: // DOUBLES
        values = load<i32>(pc, 4);
        p = skipDoubles(p, end, values);
        if (p == 0) return faultIn(pc, values, count);
        pc += 8 + ((<usize>values) << 2);
        continue;
      case 11: // FLOATS
        values = load<i32>(pc, 4);
        p = skipFloats(p, end, values);
        if (p == 0) return faultIn(pc, values, count);
        pc += 8 + ((<usize>values) << 2);
        continue;
      case 12: // BOOLEANS
        values = load<i32>(pc, 4);
        p = skipBooleans(p, end, values);
        if (p == 0) return faultIn(pc, values, count);
        pc += 8 + ((<usize>values) << 2);
        continue;
      case 13: {
        // UNION
        count += load<i32>(pc, 4);
        const byte = <u32>load<u8>(p);
        let branch = byte >> 1;
        if ((byte & 0x81) == 0) {
          p++;
          if (p > end) return fault(count);
        } else {
          p = readLong(p, end);
          if (p == 0 || <u64>long > 0x7fffffff) return fault(count);
          branch = <u32>long;
        }
        if (branch >= load<u32>(pc, 8)) return fault(count);
        const way = pc + 12 + ((<usize>branch) << 3);
        count += load<i32>(way, 4);
        pc = codeAt(load<u32>(way));
        continue;
      }
      case 14: {
        // NEXT
        count += load<i32>(pc, 4);
        if (count > budget) return TOO_LARGE;
        const header = codeAt(load<u32>(pc, 8));
        const loop = top - LOOP_BYTES;
        let left = load<i32>(loop);
        if (left == 0) {
          const ends = <usize>load<u32>(loop, 4);
          if (ends != 0 && ends != p) return MALFORMED;
          const reason = readBlock(p, end, budget - count);
          if (reason != NO_REASON) return reason;
          p = itemsAt;
          left = blockItems;
          if (left == 0) {
            if (load<i32>(header, HEADER_SLOT) != NONE) putEnd(load<i32>(header, HEADER_SLOT), p - READ_BUFFER_AT);
            top = loop;
            pc = codeAt(load<u32>(header, HEADER_AFTER));
            continue;
          }
          count += left;
          store<u32>(loop, <u32>blockEnd, 4);
        }
        store<i32>(loop, left - 1);
        pc = codeAt(load<u32>(header, HEADER_BODY));
        if (load<i32>(header) != MAP) {
          const index = load<i32>(loop, 8);
          store<i32>(loop, index + 1, 8);
          const target = <usize>load<u32>(loop, 12);
          if (load<i32>(target) == index) {
            pc = codeAt(load<u32>(target, 4));
            store<u32>(loop, <u32>(target + 8), 12);
          }
          continue;
        }
        const past = skipStrings(p, end, 1);
        if (past == 0) return MALFORMED;
        const key = textStart(p, past);
        pc = codeByKey(header + HEADER_TARGETS, key, <i32>(past - key), pc);
        p = past;
        continue;
      }
      case 15: // ARRAY
      case 16: {
        // MAP
        count += load<i32>(pc, 4);
        store<u64>(top, 0);
        store<i32>(top, 0, 8);
        store<u32>(top, <u32>(pc + HEADER_TARGETS), 12);
        top += LOOP_BYTES;
        const slot = load<i32>(pc, HEADER_SLOT);
        if (slot != NONE)
          openSlot(slot, load<i32>(pc) == MAP ? SLOT_OBJECT : SLOT_ARRAY, p, load<i32>(pc, HEADER_TYPE));
        pc = codeAt(load<u32>(pc, HEADER_FIRST));
        continue;
      }
      case 17: {
        // LEAVES
        count += load<i32>(pc, 4);
        if (count > budget) return TOO_LARGE;
        const slot = load<i32>(pc, 8);
        if (slot != NONE) openSlot(slot, SLOT_ARRAY, p, load<i32>(pc, 12));
        for (;;) {
          let items = <i32>load<u8>(p);
          let ends: usize = 0;
          // PERF: nearly all block heads are one byte, and calling `readBlock` would cost more than the rest of the
          // loop.
          if ((items & 0x81) == 0 && p < end) {
            p++;
            items >>= 1;
            if (items == 0) break;
            if (items > budget - count) return TOO_LARGE;
          } else {
            const reason = readBlock(p, end, budget - count);
            if (reason != NO_REASON) return reason;
            p = itemsAt;
            items = blockItems;
            ends = blockEnd;
            if (items == 0) break;
          }
          count += items;
          p = skipScalars(load<i32>(pc, 16), p, end, items);
          if (p == 0 || (ends != 0 && ends != p)) return MALFORMED;
        }
        if (slot != NONE) putEnd(slot, p - READ_BUFFER_AT);
        pc += 20;
        continue;
      }
      case 18: // CALL
        count += load<i32>(pc, 4);
        if (count > budget) return TOO_LARGE;
        store<u32>(top, <u32>(pc + 16));
        store<i32>(top, depth, 4);
        top += CALL_BYTES;
        depth += load<i32>(pc, 12);
        pc = codeAt(load<u32>(pc, 8));
        continue;
      case 19: // RETURN
        count += load<i32>(pc, 4);
        top -= CALL_BYTES;
        pc = <usize>load<u32>(top);
        depth = load<i32>(top, 4);
        continue;
      case 20: // JUMP
        count += load<i32>(pc, 4);
        pc = codeAt(load<u32>(pc, 8));
        continue;
      case 21: // DEPTH
        if (depth + load<i32>(pc, 8) > depthMax()) {
          return count + load<i32>(pc, 4) > budget ? TOO_LARGE : TOO_DEEP;
        }
        pc += 12;
        continue;
      case 22: // NULL
        putKind(load<i32>(pc, 8), SLOT_NULL);
        pc += 12;
        continue;
      case 23: // BYTES
        p = readLong(p, end);
        if (p == 0 || <u64>long > <u64>(end - p)) return fault(count + load<i32>(pc, 4));
        spanStart = p;
        p += <usize>long;
        if (load<i32>(pc, 8) != NONE) putSpan(load<i32>(pc, 8), spanStart, p);
        pc += 12;
        continue;
      case 24: // FIXED
        if (<usize>load<u32>(pc, 12) > end - p) return fault(count + load<i32>(pc, 4));
        spanStart = p;
        p += <usize>load<u32>(pc, 12);
        if (load<i32>(pc, 8) != NONE) putSpan(load<i32>(pc, 8), spanStart, p);
        pc += 16;
        continue;
      case 25: // PICK
        if (<usize>load<u32>(pc, 12) < p - spanStart) {
          putKind(load<i32>(pc, 8), SLOT_INTEGER);
          putNumber(load<i32>(pc, 8), <f64>load<u8>(spanStart + <usize>load<u32>(pc, 12)));
        }
        pc += 16;
        continue;
      case 26: {
        // ENUM
        const byte = <u32>load<u8>(p);
        let symbol = byte >> 1;
        if ((byte & 0x81) == 0) {
          p++;
          if (p > end) return fault(count + load<i32>(pc, 4));
        } else {
          p = readLong(p, end);
          if (p == 0 || <u64>long > 0x7fffffff) return fault(count + load<i32>(pc, 4));
          symbol = <u32>long;
        }
        if (symbol >= load<u32>(pc, 12)) return fault(count + load<i32>(pc, 4));
        if (load<i32>(pc, 8) != NONE) putSymbol(load<i32>(pc, 8), load<i32>(pc, 16) + <i32>symbol);
        pc += 20;
        continue;
      }
      case 27: // OBJECT
        openSlot(load<i32>(pc, 8), SLOT_OBJECT, p, load<i32>(pc, 12));
        pc += 16;
        continue;
      case 28: // OBJECT_END
        putEnd(load<i32>(pc, 8), p - READ_BUFFER_AT);
        pc += 12;
        continue;
      case 30: // CONSTANT
        putConstant(load<i32>(pc, 8), typeAt(load<i32>(pc, 12)));
        pc += 16;
        continue;
      case 31: // TUPLE
        openSlot(load<i32>(pc, 8), SLOT_ARRAY, p, load<i32>(pc, 12));
        pc += 16;
        continue;
      case 32: // PROMOTED
        putPromoted(load<i32>(pc, 8), load<i32>(pc, 12));
        pc += 16;
        continue;
      case 33: // TYPED
        putMeaning(load<i32>(pc, 8), load<i32>(pc, 12));
        pc += 16;
        continue;
      default: // CLEAR
        clearSlots(load<i32>(pc, 8), load<i32>(pc, 12));
        pc += 16;
        continue;
    }
  }
}

/** Only `cel`, which also reads floats that aren't finite, accepts zero bytes after the datum. */
function checkPadding(start: usize, end: usize): i32 {
  let p = start;
  while (p < end && load<u8>(p) == 0) p++;
  return p == end && !wantsFinite() ? PADDED : MALFORMED;
}

/** Returns MALFORMED, or TOO_LARGE if the value budget ran out first. */
function fault(count: i32): i32 {
  return count > budget ? TOO_LARGE : MALFORMED;
}

/** Like `fault`, inside a span of values of which `valuesLeft` were not read. */
function faultIn(pc: usize, values: i32, count: i32): i32 {
  return fault(count + load<i32>(pc + ((<usize>(values - valuesLeft)) << 2), 8));
}
