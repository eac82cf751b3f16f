/**
 * Parses the JSON text between two scalars, and adds it to the shape cache as a *step* (see `steps.ts`). Only this file
 * of the shape cache checks JSON's grammar and the depth limit.
 *
 *     step = (space close)* space "," entry (space open entry)* space [`"` | open space close]   between two values
 *          | (space close)+                                                                      up to the root's end
 *          | (open entry space)* [`"` | open space close]                                        from the root's start
 *     entry = space key space ":" in an object, and nothing in an array
 */
import { isSpace } from '../json-bitmaps';
import { holdsBackslash } from '../json-values';
import { childByKey, firstIndexOf, indexOf, keyMarksOf, nextIndexOf, nodeAt, NONE, slotOf } from '../../paths';
import { ACTION_BYTES, CONTAINER_ENDS, VALUE_STARTS } from './fill-slots';
import { pastString } from './scalars';
import {
  AFTER_EMPTY,
  ALTERNATIVE,
  ANY_INDEX,
  BEFORE_DIGITS,
  BEFORE_STRING,
  BEFORE_WORD,
  createStep,
  DEPTH,
  findPath,
  FIRST_STEP,
  INDEX,
  keepBytes,
  LAST,
  MEMBER,
  NODE,
  PARENT,
  STEP_COUNT,
  suitsValue,
} from './steps';

/** Room for a few long keys, or for the indentation of a dozen closing brackets. */
const TEXT_BYTES_MAX: usize = 512;
/**
 * A full list starts again, so that old shapes make room for new ones. There is room for 40 kinds of event in one
 * envelope, each of which can begin with three different members.
 */
const STEPS_PER_PATH_MAX: u32 = 128;

/**
 * The actions (`fill-slots.ts`) of the current step. It can close 127 containers, open as many, and reach one scalar.
 */
const NEW_ACTIONS: usize = memory.data(260 * <i32>ACTION_BYTES, 16);
let newActionsEnd: usize = 0;

/** The step's text starts at `textStart`, has been parsed up to `cursor`, and must end by `limit`. */
let textStart: usize = 0;
let cursor: usize = 0;
let limit: usize = 0;

/**
 * Learns the step at `start`, which follows a value at `path`, or begins the payload if `path` is the root. Returns 0
 * if the text is invalid, too deep or too long, or has a key with an escape.
 */
export function learnStep(path: usize, start: usize, end: usize, depthMax: i32): usize {
  textStart = cursor = start;
  limit = min(end, start + TEXT_BYTES_MAX);
  newActionsEnd = NEW_ACTIONS;
  const step = isRoot(path) ? parseToValue(path, depthMax) : parseAfterValue(path, depthMax);
  if (step == 0) return 0;
  const count = load<u32>(path, STEP_COUNT) % STEPS_PER_PATH_MAX;
  // PERF: a list is tried from its start, and common steps are usually learnt first. So a new step goes to the end.
  let link = path + FIRST_STEP;
  for (let before = count; before > 0; before--) link = load<usize>(link) + ALTERNATIVE;
  store<u32>(link, step);
  store<u32>(path, count + 1, STEP_COUNT);
  return step;
}

/** Closes containers until a comma comes, or until the root is closed. */
function parseAfterValue(path: usize, depthMax: i32): usize {
  while (!isRoot(path)) {
    const parent = load<usize>(path, PARENT);
    const index = load<i32>(path, INDEX);
    const byte = peek();
    cursor++;
    if (byte == 0x2c) {
      const next = index == MEMBER ? parseKey(parent) : index == ANY_INDEX ? path : findElement(parent, index + 1);
      return parseToValue(next, depthMax);
    }
    if (byte != (index == MEMBER ? 0x7d : 0x5d)) return 0;
    path = parent;
    addAction(path, CONTAINER_ENDS);
  }
  return finishStep(LAST, path);
}

/**
 * Opens containers until a scalar or an empty container comes. `path` is that of the next value, or 0 after a fault.
 */
function parseToValue(path: usize, depthMax: i32): usize {
  while (path != 0) {
    const byte = peek();
    addAction(path, VALUE_STARTS);
    if (suitsValue(BEFORE_DIGITS, byte)) return finishStep(BEFORE_DIGITS, path);
    if (suitsValue(BEFORE_WORD, byte)) return finishStep(BEFORE_WORD, path);
    cursor++;
    if (byte == 0x22) return finishStep(BEFORE_STRING, path);
    if ((byte != 0x7b && byte != 0x5b) || load<i32>(path, DEPTH) >= depthMax) return 0;
    // In ASCII, each closing bracket comes two after its opening bracket.
    if (peek() == byte + 2) {
      cursor++;
      addAction(path, CONTAINER_ENDS);
      return finishStep(isRoot(path) ? LAST : AFTER_EMPTY, path);
    }
    path = byte == 0x7b ? parseKey(path) : findElement(path, 0);
  }
  return 0;
}

/** Parses a key and its colon. Returns the member's path, or 0. */
function parseKey(object: usize): usize {
  if (peek() != 0x22) return 0;
  const key = cursor + 1;
  cursor = pastString(key, limit);
  if (cursor == 0) return 0;
  const keyEnd = cursor - 1;
  if (holdsBackslash(key, keyEnd) || peek() != 0x3a) return 0;
  cursor++;
  const node = load<usize>(object, NODE);
  const child = node != 0 && keyMarksOf(node) != 0 ? childByKey(node, key, keyEnd - key) : NONE;
  let hash: u32 = 0;
  for (let at = key; at < keyEnd; at++) hash = hash * 31 + load<u8>(at);
  return findPath(object, child == NONE ? 0 : nodeAt(child), MEMBER, hash);
}

function findElement(array: usize, index: i32): usize {
  const node = load<usize>(array, NODE);
  let child = node == 0 ? NONE : firstIndexOf(node);
  while (child != NONE && indexOf(nodeAt(child)) < <u32>index) child = nextIndexOf(nodeAt(child));
  if (child == NONE) return findPath(array, 0, ANY_INDEX, 0);
  return findPath(array, indexOf(nodeAt(child)) == <u32>index ? nodeAt(child) : 0, index, 0);
}

/** Adds an action at the cursor, unless it would do nothing. */
function addAction(path: usize, type: u32): void {
  const node = load<usize>(path, NODE);
  if (node == 0) return;
  // A value without a slot only clears the slots below it. Those below the root are clear already.
  if (slotOf(node) == NONE && (type == CONTAINER_ENDS || isRoot(path))) return;
  store<u32>(newActionsEnd, node);
  store<u32>(newActionsEnd, type, 4);
  store<u32>(newActionsEnd, cursor - textStart, 8);
  newActionsEnd += ACTION_BYTES;
}

function finishStep(kind: u32, target: usize): usize {
  store<u32>(newActionsEnd, 0);
  const actions: usize = newActionsEnd == NEW_ACTIONS ? 0 : keepBytes(NEW_ACTIONS, newActionsEnd + 4 - NEW_ACTIONS);
  return createStep(textStart, cursor, kind, target, actions);
}

/** Moves the cursor past white space, and returns the byte there. At the limit it returns 0, which no rule accepts. */
function peek(): u32 {
  while (cursor < limit && isSpace(load<u8>(cursor))) cursor++;
  return cursor < limit ? <u32>load<u8>(cursor) : 0;
}

function isRoot(path: usize): bool {
  return load<u32>(path, PARENT) == 0;
}
