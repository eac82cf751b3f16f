/**
 * Validates a MessagePack payload and extracts the values that filters read, in place and without WebAssembly. It finds
 * the same values and the same first error as `decode.ts`.
 *
 * Some texts aren't in the payload as they are: timestamps, keys that are integers or booleans, and repaired UTF-8.
 * Those are SLOT_STRING_ESCAPED, and start at their head, from which `unescape` makes the text if a filter reads it.
 *
 * Invariants: those of `PayloadWalker`. The depth limit bounds recursion. A method that reads a value returns the
 * position after that value, or minus the reason why it can't be read.
 */
import { releaseIfLarge } from '../../../core/large-record.js';
import { isMsgpackLz4 } from '../../../core/record/compression.js';
import { BYTES_MEANING, FLOAT_MEANING, putMeaning } from '../../../core/record/meaning.js';
import type { Path } from '../../../core/record/path.js';
import {
  SLOT_ARRAY,
  SLOT_INTEGER,
  SLOT_MISSING,
  SLOT_OBJECT,
  SLOT_PLAIN,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_TRUE,
  SLOT_TYPED,
  Slots,
} from '../../../core/record/slots.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import { MALFORMED, NO_REASON, type Reason, TOO_DEEP, TOO_LARGE } from '../../../core/record/verdict.js';
import { REPAIRED_BYTES_PER_BYTE, repairUtf8 } from '../../../core/utf8.js';
import { NONE, PathTrie } from '../path-trie.js';
import { mayRepair } from '../repairs.js';
import type { DecoderLimits, PayloadWalker } from '../walker.js';
import { BIN, BOOLEAN, EXTENSION, FLOAT, INTEGER, LIST, MAP, MsgpackCursor, TEXT } from './cursor.js';
import { isTimestamp, printTimestamp, TIME_TEXT, TIME_TEXT_BYTES_MAX, TIMESTAMP_TYPE } from './timestamp.js';

const MEANINGS = [undefined, BYTES_MEANING, FLOAT_MEANING, TIME_TEXT];
const [MEANS_BYTES, MEANS_FLOAT, MEANS_TIME] = [1, 2, 3];

/** An extension is an object with the keys `type` and `data`. No payload has their text, so these stand for a start. */
const TYPE_KEY = -1;
const DATA_KEY = -2;

/** All walkers share these, so that a cached program doesn't keep the last buffer that it has read. */
const cursor = new MsgpackCursor();
const scalarKey = new Slots(1);

export class MsgpackWalker implements PayloadWalker {
  readonly slots: Slots;
  readonly meanings = MEANINGS;
  unescaped: Uint8Array = new Uint8Array(TIME_TEXT_BYTES_MAX);
  private readonly trie: PathTrie;
  private readonly maxPayloadBytes: number;
  private readonly maxDepth: number;
  private readonly isTyped: boolean;
  private readonly hasCelRules: boolean;
  /** For a node whose value has been a map: its children by index, which find integer keys. */
  private readonly indexChildren = new Map<number, ReadonlyMap<number, number>>();
  /** The last payload. */
  private start = 0;
  private end = 0;
  private hasInvalidText = false;

  constructor(paths: readonly Path[], limits: DecoderLimits) {
    this.slots = new Slots(paths.length);
    this.trie = new PathTrie(paths);
    this.maxPayloadBytes = limits.maxPayloadBytes;
    this.maxDepth = limits.maxDepth;
    this.isTyped = limits.isTyped === true;
    this.hasCelRules = limits.celRules !== undefined;
  }

  walk(bytes: Uint8Array, start: number, end: number): Reason {
    if (end - start > this.maxPayloadBytes) return TOO_LARGE;
    if (this.hasCelRules && isMsgpackLz4(bytes, start, end)) return MALFORMED;
    cursor.open(bytes, end);
    this.start = start;
    this.end = end;
    this.hasInvalidText = false;
    const past = this.readValue(start, 0, this.maxDepth);
    return past === end ? NO_REASON : past < 0 ? (-past as Reason) : MALFORMED;
  }

  unescape(bytes: Uint8Array, start: number): number {
    if (start < 0) return this.print(start === TYPE_KEY ? 'type' : 'data');
    cursor.open(bytes, this.end);
    const content = cursor.head(start);
    const { family, length, view } = cursor;
    if (family === EXTENSION) return printTimestamp(view, content, length, this.unescaped);
    if (family === TEXT || family === BIN) {
      const needed = length * REPAIRED_BYTES_PER_BYTE;
      if (needed > this.unescaped.length) {
        this.unescaped = new Uint8Array(2 * needed);
        releaseIfLarge(needed, () => (this.unescaped = new Uint8Array(TIME_TEXT_BYTES_MAX)));
      }
      return repairUtf8(bytes, content, content + length, this.unescaped);
    }
    cursor.putScalar(scalarKey, 0, start);
    const kind = scalarKey.kinds[0];
    const number = scalarKey.numbers[0]!;
    if (family === BOOLEAN) return this.print(String(kind === SLOT_TRUE));
    if (kind === SLOT_INTEGER) return this.print(String(number));
    return this.print(String(number < 0 ? view.getBigInt64(content) : view.getBigUint64(content)));
  }

  writeTape(tape: ValueTape, bytes: Uint8Array, slot: number): void {
    cursor.open(bytes, this.end);
    const start = this.slots.starts[slot]!;
    const content = cursor.head(start);
    // The slot of an extension's `data` has the extension's start.
    if (cursor.family === EXTENSION && (this.slots.kinds[slot]! & SLOT_PLAIN) === SLOT_ARRAY)
      this.writeBytes(tape, tape.add(), content);
    else this.writeValue(tape, start);
  }

  /** Reads a value, and fills the slots of `node` and below it. `room` is how many levels may still open. */
  private readValue(start: number, node: number, room: number): number {
    const content = cursor.head(start);
    if (content < 0) return content;
    if (room < 0) return -TOO_DEEP;
    const { family, length } = cursor;
    if (family === TEXT && !this.acceptsText(content, content + length)) return -MALFORMED;
    if (node !== NONE) this.fillSlots(node, start, content);
    if (family < LIST) return content + length;
    return family === MAP
      ? this.readMembers(content, length, node, room - 1)
      : this.readElements(content, length, node, room - 1);
  }

  private readElements(first: number, count: number, node: number, room: number): number {
    const { firstIndex, nextIndex, indexAt } = this.trie;
    let wanted = node === NONE ? NONE : firstIndex[node]!;
    let at = first;
    for (let index = 0; index < count && at >= 0; index++) {
      const child = wanted !== NONE && indexAt[wanted] === index ? wanted : NONE;
      if (child !== NONE) wanted = nextIndex[child]!;
      const past = child === NONE && room >= 0 ? cursor.pastScalar(at) : at;
      at = past > at ? past : this.readValue(at, child, room);
    }
    return at;
  }

  private readMembers(first: number, count: number, node: number, room: number): number {
    const { trie } = this;
    const hasKeys = node !== NONE && trie.tableMask[node] !== 0;
    const hasIndexes = node !== NONE && trie.firstIndex[node] !== NONE && this.hasCelRules;
    let at = first;
    for (let left = count; left > 0 && at >= 0; left--) {
      const key = at;
      const content = cursor.head(key);
      if (content < 0) return content;
      const { family } = cursor;
      at = content + cursor.length;
      const isText = family === TEXT || family === BIN;
      if (isText ? !this.acceptsText(content, at) : family !== INTEGER && !(family === BOOLEAN && this.hasCelRules))
        return -MALFORMED;
      let child = NONE;
      if (hasKeys && isText && this.isVerbatim(content, at)) child = trie.childByKey(node, cursor.bytes, content, at);
      else if (hasKeys) {
        const length = this.unescape(cursor.bytes, key);
        child = trie.childByKey(node, this.unescaped, 0, length);
      }
      if (hasIndexes && family !== BOOLEAN) this.readByIndex(node, key, content, room);
      at = this.readValue(at, child, room);
    }
    return at;
  }

  /**
   * Reads a member for a path that has its key as an index, such as `registers[7]`. A later key "7" replaces the key 7,
   * but no index finds it. The caller reads the value again, and reports its errors.
   */
  private readByIndex(node: number, key: number, content: number, room: number): void {
    const { bytes, family, length } = cursor;
    if (family === INTEGER) cursor.putScalar(scalarKey, 0, key);
    const index = family === INTEGER ? scalarKey.numbers[0]! : indexSpelledAt(bytes, content, content + length);
    const child = this.indexChildren.getOrInsertComputed(node, this.mapIndexes).get(index);
    if (child === undefined) return;
    if (family === INTEGER) this.readValue(content + length, child, room);
    else this.clearSlots(child);
  }

  private readonly mapIndexes = (node: number): Map<number, number> => {
    const { firstIndex, nextIndex, indexAt } = this.trie;
    const children = new Map<number, number>();
    for (let child = firstIndex[node]!; child !== NONE; child = nextIndex[child]!) children.set(indexAt[child]!, child);
    return children;
  };

  private acceptsText(start: number, end: number): boolean {
    return (
      cursor.isUtf8(start, end) ||
      (this.hasInvalidText ||= this.hasCelRules && mayRepair(cursor.bytes, this.start, this.end))
    );
  }

  /** True if an accepted text needs no repair. */
  private isVerbatim(start: number, end: number): boolean {
    return !this.hasInvalidText || cursor.isUtf8(start, end);
  }

  private clearSlots(node: number): void {
    const { slotOf, below, belowEnd } = this.trie;
    const { kinds } = this.slots;
    if (slotOf[node] !== NONE) kinds[slotOf[node]!] = SLOT_MISSING;
    if (belowEnd[node]! > below[node]!) kinds.fill(SLOT_MISSING, below[node], belowEnd[node]);
  }

  /** Fills the slot of `node` from the last head, and the slots of the parts of a `bin` or an extension. */
  private fillSlots(node: number, start: number, content: number): void {
    const { trie, slots } = this;
    // The value may be that of a repeated key, whose last value counts.
    this.clearSlots(node);
    if (cursor.family === BIN) return this.fillBytes(node, start, content);
    if (trie.slotOf[node] !== NONE) this.put(slots, trie.slotOf[node]!, start, content);
    if (cursor.family !== EXTENSION || isTime(content)) return;
    const type = trie.childByKey(node, this.unescaped, 0, this.print('type'));
    if (type !== NONE) putInteger(slots, trie.slotOf[type]!, cursor.view.getInt8(content - 1));
    const data = trie.childByKey(node, this.unescaped, 0, this.print('data'));
    if (data !== NONE) this.fillBytes(data, start, content);
  }

  private fillBytes(node: number, start: number, content: number): void {
    const { slotOf, firstIndex, nextIndex, indexAt } = this.trie;
    const { slots } = this;
    if (slotOf[node] !== NONE) {
      slots.starts[slotOf[node]!] = start;
      this.putKind(slots, slotOf[node]!, SLOT_ARRAY, MEANS_BYTES);
    }
    for (let child = firstIndex[node]!; child !== NONE && indexAt[child]! < cursor.length; child = nextIndex[child]!)
      putInteger(slots, slotOf[child]!, cursor.bytes[content + indexAt[child]!]!);
  }

  /** Stores the value of the last head, which is no `bin`, without its entries. */
  private put(slots: Slots, index: number, start: number, content: number): void {
    const { family, length } = cursor;
    const isVerbatim = family === TEXT && this.isVerbatim(content, content + length);
    slots.starts[index] = isVerbatim ? content : start;
    slots.ends[index] = content + length;
    if (family === TEXT) slots.kinds[index] = isVerbatim ? SLOT_STRING : SLOT_STRING_ESCAPED;
    else if (family === EXTENSION && isTime(content)) this.putKind(slots, index, SLOT_STRING_ESCAPED, MEANS_TIME);
    else if (family >= EXTENSION) slots.kinds[index] = family === LIST ? SLOT_ARRAY : SLOT_OBJECT;
    else if (family === FLOAT && length === 4) {
      cursor.putScalar(slots, index, start);
      if (this.isTyped) putMeaning(slots, index, MEANS_FLOAT);
    } else cursor.putScalar(slots, index, start);
  }

  private putKind(slots: Slots, index: number, kind: number, meaning: number): void {
    slots.kinds[index] = kind;
    if (this.isTyped) putMeaning(slots, index, meaning);
  }

  /** Appends a validated value to the tape. */
  private writeValue(tape: ValueTape, start: number): number {
    const cell = tape.add();
    const content = cursor.head(start);
    const { family, length } = cursor;
    if (family === BIN) return this.writeBytes(tape, cell, content);
    this.put(tape.slots, cell, start, content);
    let at = family < LIST ? content + length : content;
    if (family === LIST) for (let left = length; left > 0; left--) at = this.writeValue(tape, at);
    else if (family === MAP) for (let left = length; left > 0; left--) at = this.writeMember(tape, at);
    else if (family === EXTENSION && !isTime(content)) {
      tape.reserve(2);
      putInteger(tape.slots, tape.add(), cursor.view.getInt8(content - 1));
      this.writeBytes(tape, tape.add(), content);
      putKey(tape, cell + 1, SLOT_STRING_ESCAPED, TYPE_KEY, TYPE_KEY);
      putKey(tape, cell + 2, SLOT_STRING_ESCAPED, DATA_KEY, DATA_KEY);
    }
    tape.past[cell] = tape.count;
    return at;
  }

  private writeMember(tape: ValueTape, key: number): number {
    const content = cursor.head(key);
    const keyEnd = content + cursor.length;
    const isText = cursor.family === TEXT || cursor.family === BIN;
    const cell = tape.count;
    const past = this.writeValue(tape, keyEnd);
    if (isText && this.isVerbatim(content, keyEnd)) putKey(tape, cell, SLOT_STRING, content, keyEnd);
    else putKey(tape, cell, SLOT_STRING_ESCAPED + (!isText && this.hasCelRules ? SLOT_TYPED : 0), key, keyEnd);
    return past;
  }

  /** Makes `cell`, the tape's last, the list of the last head's bytes. */
  private writeBytes(tape: ValueTape, cell: number, content: number): number {
    const { bytes, length } = cursor;
    tape.reserve(length);
    for (let at = content; at < content + length; at++) putInteger(tape.slots, tape.add(), bytes[at]!);
    this.putKind(tape.slots, cell, SLOT_ARRAY, MEANS_BYTES);
    tape.past[cell] = tape.count;
    return content + length;
  }

  /** Writes a short ASCII text to `unescaped`, and returns its length. */
  private print(text: string): number {
    for (let at = 0; at < text.length; at++) this.unescaped[at] = text.charCodeAt(at);
    return text.length;
  }
}

/** True if the extension whose head was read last is a timestamp. */
function isTime(content: number): boolean {
  return cursor.view.getInt8(content - 1) === TIMESTAMP_TYPE && isTimestamp(cursor.view, content, cursor.length);
}

/** Does nothing if `index` is NONE. */
function putInteger(slots: Slots, index: number, integer: number): void {
  if (index === NONE) return;
  slots.kinds[index] = SLOT_INTEGER;
  slots.numbers[index] = integer;
}

function putKey(tape: ValueTape, cell: number, kind: number, start: number, end: number): void {
  tape.keyKinds[cell] = kind;
  tape.keyStarts[cell] = start;
  tape.keyEnds[cell] = end;
}

/** Returns the number that the text spells in digits without a leading zero, or −1. */
function indexSpelledAt(bytes: Uint8Array, start: number, end: number): number {
  let index = start === end ? -1 : 0;
  for (let at = start; at < end; at++) {
    const digit = bytes[at]! - 0x30;
    if (digit < 0 || digit > 9 || (index === 0 && at > start)) return -1;
    index = index * 10 + digit;
  }
  return index;
}
