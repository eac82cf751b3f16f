/**
 * The Protobuf parser (*walker*). It reads a message once, validates all of it, and copies the values that a filter
 * reads (*wanted* paths) into *slots* (docs/contract/codecs.md §2).
 *
 * A value is skipped first and checked against the limit at the next field. Fewer than 64 bytes past the payload may
 * therefore be loaded, but the payload is then reported as malformed whatever they contain.
 *
 * Invariants: it reports the first error in reading order. Errors that show only after merging, such as a missing
 * required field, come last. The depth limit bounds the stack.
 */
import { PROTOBUF_SLOTS_AT, READ_BUFFER_AT } from '../layout';
import { capture } from './protobuf-capture';
import { beginChains, ROOT } from './protobuf-chains';
import {
  codeOf,
  fieldOf,
  header,
  IS_REQUIRED,
  IS_WANTED,
  isDeclared,
  ImageMessage,
  OP_MASK,
  ImagePathNode,
  shortCode,
} from './protobuf-image';
import { isSoundPayload } from './protobuf-merged';
import { begin, fillBelow, noteMessage, notePacked, noteScalar } from './protobuf-places';
import {
  areValid,
  isValid32,
  isValid64,
  isPacked,
  lengthAt,
  OP_BYTES,
  OP_DOUBLE,
  OP_FIXED64,
  OP_FLOAT,
  OP_MESSAGE,
  OP_PACKED,
  OP_STRING,
  OP_VARINT,
  skipUnknown,
  skipVarint,
  varintAt,
} from './protobuf-wire';
import { openRow } from '../slots';
import { isText } from '../texts';

// Error codes (*reasons*), as in `src/core/record/verdict.ts`.
const NO_REASON: i32 = 0;
const MALFORMED: i32 = 6;
const TOO_LARGE: i32 = 7;
const TOO_DEEP: i32 = 8;

/** A stack entry: the parent's table, its end, and the bits of its required fields so far. */
const LEVEL_BYTES: usize = 12;
const STACK_AT: usize = memory.data(<i32>LEVEL_BYTES * 128);

/** True if a part of a message lacked a required field, or a float was invalid. A later occurrence may fix either. */
let hasDoubt: bool = false;

/** Returned for a valid message with an unknown field, as in `src/engine/codec/protobuf/kernel-walker.ts`. */
const HAS_UNKNOWN_FIELDS: i32 = -1;
/** NO_REASON or HAS_UNKNOWN_FIELDS. */
let success: i32 = NO_REASON;

/**
 * Walks the payload at `start`…`end` of the read buffer with the schema at that index. Returns a reason, or NO_REASON
 * or HAS_UNKNOWN_FIELDS after filling the slots.
 */
export function walkProtobuf(start: i32, end: i32, schema: i32): i32 {
  const root = rootOf(schema);
  const reason = walkFields(root, READ_BUFFER_AT + <usize>start, READ_BUFFER_AT + <usize>end);
  if (reason != NO_REASON) return reason;
  if (hasDoubt && !isSoundPayload(root)) return MALFORMED;
  openRow(PROTOBUF_SLOTS_AT, 1, header().slotCount, 0);
  if (root.slot >= 0) capture(root, ROOT, root.slot);
  fillBelow(root);
  return success;
}

/** True if the message at the addresses `start`…`end` is valid without checks after merging. For the prefilter. */
export function isClearlyProtobuf(start: usize, end: usize, schema: i32): bool {
  return walkFields(rootOf(schema), start, end) == NO_REASON && !hasDoubt;
}

function rootOf(schema: i32): ImagePathNode {
  return load<ImagePathNode>(header().roots + ((<usize>schema) << 2));
}

function walkFields(root: ImagePathNode, start: usize, end: usize): i32 {
  if (<i32>(end - start) > header().payloadBytesMax) return TOO_LARGE;
  beginChains(start, end);
  begin(root, ROOT);
  hasDoubt = false;
  success = NO_REASON;
  return run(root.message, start, end);
}

function run(root: ImageMessage, start: usize, end: usize): i32 {
  const top = STACK_AT + <usize>header().depthMax * LEVEL_BYTES;
  let level = STACK_AT;
  let message = root;
  let seen: u32 = 0;
  let limit = end;
  let p = start;
  while (p <= limit) {
    if (p == limit) {
      if (seen != message.requiredBits) hasDoubt = true;
      if (level == STACK_AT) return NO_REASON;
      level -= LEVEL_BYTES;
      message = load<ImageMessage>(level);
      limit = load<u32>(level, 4);
      seen = load<u32>(level, 8);
      continue;
    }
    const tagAt = p;
    let tag = <u32>load<u8>(p);
    let code: u32;
    if (tag < 0x80) {
      p++;
      code = shortCode(message, tag);
    } else {
      p = skipVarint(p, limit);
      if (p == 0) return MALFORMED;
      const whole = varintAt(tagAt);
      if (whole >> 32 != 0) return MALFORMED;
      tag = <u32>whole;
      code = codeOf(message, tag);
    }
    const from = p;
    const op = code & OP_MASK;
    if (op == OP_STRING || op == OP_MESSAGE || op >= OP_BYTES) {
      let length = <u32>load<u8>(p);
      p++;
      if (length >= 0x80) {
        p = skipVarint(from, limit);
        if (p == 0) return MALFORMED;
        length = lengthAt(from);
      }
      const past = p + <usize>length;
      if (past > limit) return MALFORMED;
      if (op == OP_STRING) {
        // PERF: inlined, and the same for all lengths up to 32, so that no branch depends on the length. This saves 10
        // %.
        if (length <= 32) {
          const high = <u64>(<u32>(i8x16.bitmask(v128.load(p)) | (i8x16.bitmask(v128.load(p, 16)) << 16)));
          if ((high & (((<u64>1) << (<u64>length)) - 1)) != 0 && !isText(p, length)) return MALFORMED;
        } else if (!isText(p, length)) return MALFORMED;
      } else if (op == OP_MESSAGE) {
        if (level == top) return TOO_DEEP;
        const field = fieldOf(code);
        store<ImageMessage>(level, message);
        store<u32>(level, <u32>limit, 4);
        store<u32>(level, seen | field.requiredBit, 8);
        level += LEVEL_BYTES;
        message = (code & IS_WANTED) == 0 ? field.message : noteMessage(changetype<ImagePathNode>(field), from);
        seen = 0;
        limit = past;
        continue;
      } else if (op == OP_PACKED) {
        const field = fieldOf(code);
        if (!isPacked(field.op, p, past)) return MALFORMED;
        if (!areValid(field.op, p, past)) hasDoubt = true;
        if ((code & IS_WANTED) != 0) notePacked(changetype<ImagePathNode>(field), from, past);
        p = past;
        continue;
      }
      p = past;
    } else if (op == OP_DOUBLE) {
      if (!isValid64(p)) hasDoubt = true;
      p += 8;
    } else if (op == OP_VARINT) {
      p = skipVarint(p, limit);
      if (p == 0) return MALFORMED;
    } else if (op == 0) {
      const number = tag >> 3;
      if (number == 0 || isDeclared(message, number)) return MALFORMED;
      success = HAS_UNKNOWN_FIELDS;
      p = skipUnknown(tag & 7, p, limit);
      if (p == 0) return MALFORMED;
      continue;
    } else if (op == OP_FIXED64) {
      p += 8;
    } else {
      if (op == OP_FLOAT && !isValid32(p)) hasDoubt = true;
      p += 4;
    }
    if ((code & (IS_WANTED | IS_REQUIRED)) != 0) {
      const field = fieldOf(code);
      seen |= field.requiredBit;
      if ((code & IS_WANTED) != 0) noteScalar(changetype<ImagePathNode>(field), from);
    }
  }
  return MALFORMED;
}
