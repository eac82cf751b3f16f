/**
 * Evaluates many filters on up to 32 records (*rows*) at once: it tests each distinct condition, then combines the
 * results by bit operations.
 *
 * Some conditions can be tested only by the *host*, the calling TypeScript code. So this computes lower and upper
 * *bounds* on each result, in the order no match < unknown < match. They are four sets of rows in one vector:
 *
 *     is a match | may be a match | is at least unknown | may be at least unknown
 *
 * `all` is then a bitwise and, `any` an or, and `not` the complement with the four in reverse order.
 *
 * `src/engine/filter/compiled/row-image.ts` writes the image as these words:
 *
 *     image  = number of conditions | conditions | number of groups | groups
 *     group  = number of filters, at most 32 | the root node of each
 *     node   = kind + 8 × (the condition's number, or the number of children) | children, in evaluation order
 */
import { PAYLOAD_REASONS } from './json/json';
import { ROW_ANSWERS_AT, ROW_BOUNDS_AT, ROW_IMAGE_AT } from './layout';
import { beginRows, testCondition } from './row-conditions';

const NODE_CONDITION = 0;
const NODE_ALL = 1;
const NODE_ANY = 2;
const NODE_NOT = 3;
/** A condition that only the host can test, and whose evaluation may fail (a fault). Kind 4 is one that can't fail. */
const NODE_MAY_FAULT = 5;

let next: usize = 0;
/** The rows on which the current filter may reach a condition whose evaluation may fail. */
let faultRows: u32 = 0;
/** The rows on which it may reach a condition that only the host can test. Only those can report a type mismatch. */
let hostRows: u32 = 0;

/**
 * Evaluates the rows of the last `walkJson(first, count)`, whose table has `slots` slots in a row and `cells` in all.
 * For each group of 32 filters, ROW_ANSWERS gets a word per row with the filters that don't certainly reject it, and
 * then a word per row with those that certainly match it. The words are undefined for a row that isn't valid JSON.
 */
export function judgeRows(first: usize, count: usize, slots: usize, cells: usize): void {
  let valid: u32 = 0;
  for (let row: usize = 0; row < count; row++) valid |= u32(load<u8>(PAYLOAD_REASONS + first + row) == 0) << (<u32>row);
  beginRows(count, valid, slots, cells);
  next = ROW_IMAGE_AT;
  const conditions = <usize>readWord();
  for (let at: usize = 0; at < conditions; at++) next = testCondition(next, ROW_BOUNDS_AT + (at << 4));
  const filterGroups = <usize>readWord();
  for (let filterGroup: usize = 0; filterGroup < filterGroups; filterGroup++)
    judgeFilterGroup(valid, ROW_ANSWERS_AT + (filterGroup << 8));
}

function judgeFilterGroup(valid: u32, answers: usize): void {
  for (let at: usize = 0; at < 256; at += 16) v128.store(answers + at, i32x4.splat(0));
  const filters = readWord();
  for (let filter = 0; filter < filters; filter++) {
    faultRows = 0;
    hostRows = 0;
    const bounds = boundsOf(valid);
    const mismatchRows = i32x4.extract_lane(bounds, 3) & hostRows;
    addToRows(answers, (i32x4.extract_lane(bounds, 1) | mismatchRows | faultRows) & valid, 1 << filter);
    addToRows(answers + 128, i32x4.extract_lane(bounds, 0) & ~faultRows & valid, 1 << filter);
  }
}

/** Sets the bit `filter` in the word of each of `rows`, four rows at a time. */
function addToRows(words: usize, rows: u32, filter: i32): void {
  let bits = i32x4(1, 2, 4, 8);
  for (let at = words; at < words + 128; at += 16) {
    const isIn = i32x4.eq(v128.and(i32x4.splat(rows), bits), bits);
    v128.store(at, v128.or(v128.load(at), v128.and(isIn, i32x4.splat(filter))));
    bits = i32x4.shl(bits, 4);
  }
}

/** Reads the next node. `reached` has the rows on which an evaluation from left to right may get to it. */
function boundsOf(reached: u32): v128 {
  const word = readWord();
  const kind = word & 7;
  const operand = word >> 3;
  if (kind == NODE_CONDITION) {
    const bounds = v128.load(ROW_BOUNDS_AT + ((<usize>operand) << 4));
    hostRows |= reached & i32x4.extract_lane(bounds, 1) & ~i32x4.extract_lane(bounds, 0);
    return bounds;
  }
  if (kind == NODE_ALL) {
    let all = i32x4.splat(-1);
    for (let child = 0; child < operand; child++) all = v128.and(all, boundsOf(reached & i32x4.extract_lane(all, 3)));
    return all;
  }
  if (kind == NODE_ANY) {
    let any = i32x4.splat(0);
    for (let child = 0; child < operand; child++) any = v128.or(any, boundsOf(reached & ~i32x4.extract_lane(any, 0)));
    return any;
  }
  if (kind == NODE_NOT) {
    const opposite = v128.not(boundsOf(reached));
    return v128.shuffle<i32>(opposite, opposite, 3, 2, 1, 0);
  }
  if (kind == NODE_MAY_FAULT) faultRows |= reached;
  hostRows |= reached;
  return i32x4(0, -1, 0, -1);
}

function readWord(): i32 {
  next += 4;
  return load<i32>(next - 4);
}
