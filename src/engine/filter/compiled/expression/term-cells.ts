/**
 * Reads parsed values for expressions from a tape: a flat array with one cell per value. A loop may need a container's
 * size or any entry, so each container gets an index on its first use in an evaluation. These then take constant time.
 *
 * An index is a run of words in one pool: a head, the cells of the entries, and for an object a hash table of its keys.
 * A bucket has two words, the entry and its key's hash, so a search never decodes a long key that it doesn't want.
 * A repeated key has one entry, at the position of the first member and with the value of the last.
 *
 * Instead of a hash table, the index of a `bytes` value (a list on the tape) has its bytes, and a UUID's has its text.
 * Objects may also share members: a schema's defaults are stored once for many objects.
 */
import { TERM_MEMORY_BYTES_KEPT } from '../../../../core/limits/expression-limits.js';
import {
  DECIMAL_BYTES_MAX,
  DECIMAL_SCALE_MAX,
  KEY_MEANING,
  type Meaning,
  meaningAt,
  type MeaningSource,
  MESSAGE_SECONDS_MAX,
} from '../../../../core/record/meaning.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_INTEGER,
  SLOT_INTEGER_WIDE,
  SLOT_MISSING,
  SLOT_NEGATIVE_WIDE,
  SLOT_NULL,
  SLOT_PLAIN,
  SLOT_STRING,
  SLOT_TRUE,
  SLOT_TYPED,
  SLOT_UNSET,
  type Slots,
} from '../../../../core/record/slots.js';
import { UUID_TEXT_BYTES, writeUuid } from '../../../../core/record/uuid.js';
import type { ValueTape } from '../../../../core/record/value-tape.js';
import { scaledOf, unitsOf } from '../../term-decimals.js';
import { UNREAD_NUMBER } from './embedded-json.js';
import { hashOf } from '../literal-table.js';
import { readNumber } from './number-text.js';
import { EQUAL } from '../../compare.js';
import {
  areAlike,
  booleanOf,
  BYTES,
  DECIMAL,
  DOUBLE,
  DURATION,
  INTEGER,
  IS_ABSENT,
  IS_UNSET,
  isText,
  LIST,
  NO,
  NULL_VALUE,
  OBJECT,
  Operand,
  orderOf,
  TEXT,
  TIME,
  type Typing,
  YES,
} from './operand.js';
import type { Texts } from '../record.js';
import type { TextArena } from './term-texts.js';
import { innerCell, withMeaning } from './typed-operands.js';
import { NOWHERE } from '../values.js';

/** The kind of a cell or key whose value is `held[starts]`. SLOT_TYPED is added if the value has a logical type. */
export const HELD = UNREAD_NUMBER + 1;

// The head of an index. ENTRIES includes the shared members, and OWN doesn't. PAST is where the next index begins.
const CELL = 0;
const ENTRIES = 1;
const OWN = 2;
const TABLE = 3;
const PAST = 4;
const HEAD_WORDS = 5;

/** Word 0 is unused, so that 0 can mean "none". */
const FIRST_INDEX = 1;

/** The table of an object with up to ten members has at most this many words. */
const SMALL_TABLE_WORDS = 32;
const SHORT_KEY_BYTES_MAX = 32;

const NINE = 0x39;

/** The fields of Protobuf's well-known messages. */
const SECONDS = new Operand().setConstant('seconds');
const NANOS = new Operand().setConstant('nanos');
const VALUE = new Operand().setConstant('value');
const SCALE = new Operand().setConstant('scale');

export class TermCells {
  readonly tape: ValueTape;
  /** Gives access to the payload's strings. Null for the cells of `json(text)`, whose strings are in `arena`. */
  texts: Texts | null = null;
  /** If `texts` is null, only cells copied from the record's key have logical types. This walker knows those types. */
  keyWalker: MeaningSource = {};
  /** The entries and keys of the containers that terms have made (`made-containers.ts`). */
  readonly held: Operand[] = [];
  private readonly arena: TextArena;
  private pool: Int32Array = new Int32Array(0);
  /** The same memory as `pool`, as bytes. If the pool grows, existing operands keep pointing to the old memory. */
  private poolBytes: Uint8Array = new Uint8Array(0);
  private used = FIRST_INDEX;
  /** For each cell: where its index is in the pool, or 0. */
  private indexes: Int32Array = new Int32Array(0);
  private readonly key = new Operand();

  constructor(tape: ValueTape, arena: TextArena) {
    this.tape = tape;
    this.arena = arena;
  }

  /** Forgets every index. */
  clear(): void {
    const { pool, indexes } = this;
    if (this.held.length > 0) this.held.length = 0;
    if (this.used === FIRST_INDEX) return;
    for (let index = FIRST_INDEX; index < this.used; index = pool[index + PAST]!) indexes[pool[index + CELL]!] = 0;
    this.used = FIRST_INDEX;
    if (4 * pool.length > TERM_MEMORY_BYTES_KEPT) this.usePool(new Int32Array(0));
    if (4 * indexes.length > TERM_MEMORY_BYTES_KEPT) this.indexes = new Int32Array(0);
  }

  /** Removes the cells from `count` on. */
  truncate(count: number): void {
    if (this.tape.count === count) return;
    this.indexes.fill(0, count, this.tape.count);
    this.tape.count = count;
  }

  /** Returns the value in a slot that holds no container: `out`, its typed copy or a shared constant. */
  scalar(slots: Slots, index: number, out: Operand): Operand {
    const kind = slots.kinds[index]!;
    if (kind < SLOT_TYPED) return this.plainScalar(kind, slots, index, out);
    if (kind === SLOT_UNSET) return IS_UNSET;
    return withMeaning(this.plainScalar(kind & SLOT_PLAIN, slots, index, out), this.meaningAt(slots, index));
  }

  private meaningAt(slots: Slots, index: number): Meaning {
    return meaningAt(this.texts?.walker ?? this.keyWalker, slots, index);
  }

  private plainScalar(kind: number, slots: Slots, index: number, out: Operand): Operand {
    switch (kind) {
      case SLOT_MISSING:
        return IS_ABSENT;
      case SLOT_NULL:
        return NULL_VALUE;
      case SLOT_FALSE:
        return NO;
      case SLOT_TRUE:
        return YES;
      case SLOT_INTEGER:
      case SLOT_DOUBLE:
        out.kind = kind === SLOT_INTEGER ? INTEGER : DOUBLE;
        out.number = slots.numbers[index]!;
        out.rest = 0;
        return out;
      case SLOT_INTEGER_WIDE:
      case SLOT_NEGATIVE_WIDE:
        out.number = (slots.high[index]! - (kind === SLOT_NEGATIVE_WIDE ? 2 ** 32 : 0)) * 2 ** 32;
        out.rest = slots.low[index]!;
        return out.normalizeInteger();
      default:
        return this.text(kind, slots.starts[index]!, slots.ends[index]!, out);
    }
  }

  /** Like `scalar`, for any cell or NOWHERE. */
  value(cell: number, out: Operand): Operand {
    if (cell === NOWHERE) return IS_ABSENT;
    const { slots } = this.tape;
    const kind = slots.kinds[cell]!;
    if ((kind & SLOT_PLAIN) < SLOT_ARRAY) return this.scalar(slots, cell, out);
    if (kind === UNREAD_NUMBER) return this.number(cell, out);
    if ((kind & SLOT_PLAIN) === HELD) return this.held[slots.starts[cell]!]!;
    const index = this.indexOf(cell);
    out.kind = (kind & SLOT_PLAIN) === SLOT_ARRAY ? LIST : OBJECT;
    out.cell = cell;
    out.cells = this;
    out.entries = this.pool[index + ENTRIES]!;
    if (kind < SLOT_TYPED) return out;
    const twin = withMeaning(out, this.meaningAt(slots, cell));
    this.readContainer(cell, twin.typing!);
    return twin;
  }

  /** Computes the logical value of a typed container, such as the time of a `Timestamp` message. */
  private readContainer(cell: number, typing: Typing): void {
    const { meaning, meantOut, innerOut } = typing;
    if (meaning.kind === 'wrapper') {
      const inner = innerCell(this.tape, cell);
      typing.inner = inner === NOWHERE ? NULL_VALUE : this.value(inner, innerOut);
    } else if (meaning.kind === 'bytes' || meaning.kind === 'uuid') {
      const index = this.indexes[cell]!;
      const start = 4 * this.pool[index + TABLE]!;
      const end = start + meantBytes(meaning, this.pool[index + ENTRIES]!);
      typing.meant = typing.bytesOut.setBytes(meaning.kind === 'uuid' ? TEXT : BYTES, this.poolBytes, start, end);
    } else if (meaning.kind === 'decimal') {
      typing.meant = this.decimal(cell, meaning.scale, meantOut);
    } else if (meaning.kind === 'Decimal') {
      const scale = this.value(this.member(cell, SCALE), innerOut).number | 0;
      typing.meant = this.decimal(this.member(cell, VALUE), scale, meantOut);
    } else if (meaning.kind !== 'message') {
      meantOut.number = this.value(this.member(cell, SECONDS), innerOut).number;
      meantOut.rest = this.value(this.member(cell, NANOS), innerOut).number;
      if (Math.abs(meantOut.number) > MESSAGE_SECONDS_MAX) return;
      typing.meant = meantOut.normalizeNanos(meaning.kind === 'Timestamp' ? TIME : DURATION);
    }
  }

  /** Reads the list of bytes at `cell`. Returns null if the decimal is beyond the limits. A negative scale allocates. */
  private decimal(cell: number, scale: number, out: Operand): Operand | null {
    const { slots, past } = this.tape;
    const length = past[cell]! - cell - 1;
    if (length > DECIMAL_BYTES_MAX || scale > DECIMAL_SCALE_MAX) return null;
    const { bytes } = out.setBytes(DECIMAL, out.bytes, 0, length);
    for (let at = 0; at < length; at++) bytes[at] = slots.numbers[cell + 1 + at]!;
    if (scale < 0) {
      const whole = scaledOf(unitsOf(bytes.subarray(0, length)), scale);
      return whole === undefined ? null : out.setConstant(whole);
    }
    out.number = length > 0 && bytes[0]! >= 0x80 ? -1 : 0;
    for (let at = 0; at < length; at++) out.number = out.number * 256 + bytes[at]!;
    out.rest = scale;
    return out;
  }

  /** Returns the key of an object's member. */
  keyOf(member: number, out: Operand): Operand {
    const { keyKinds, keyStarts, keyEnds } = this.tape;
    if (keyKinds[member] === HELD) return this.held[keyStarts[member]!]!;
    return this.text(keyKinds[member]! & SLOT_PLAIN, keyStarts[member]!, keyEnds[member]!, out);
  }

  /** Like `keyOf`, but an integer or a boolean has its type. An integer key also equals its text. */
  typedKeyOf(member: number, out: Operand): Operand {
    const key = this.keyOf(member, out);
    if (this.tape.keyKinds[member]! < SLOT_TYPED) return key;
    const { bytes, start, end } = key;
    if (bytes[start]! > NINE) return booleanOf(end - start === 'true'.length);
    if (readNumber(bytes, start, end, out).kind !== INTEGER) return out.setBytes(TEXT, bytes, start, end);
    const typed = withMeaning(out, KEY_MEANING);
    typed.typing!.meant = typed.typing!.bytesOut.setBytes(TEXT, bytes, start, end);
    return typed;
  }

  /** Returns the cell of the member with this key, or NOWHERE. A payload's keys are found by their text. */
  member(object: number, key: Operand): number {
    const index = this.indexOf(object);
    const entry = this.pool[this.bucketOf(index, key)]!;
    if (entry !== 0) return this.pool[entry]!;
    const shared = this.tape.sharedOf(object);
    return shared < 0 ? NOWHERE : this.member(shared, key);
  }

  /** Returns the cell of an entry. `entryIndex` must be below `container.entries`. Shared keys come first. */
  entry({ cell, entries }: Operand, entryIndex: number): number {
    const { pool, indexes, arena } = this;
    const index = indexes[cell]!;
    const sharedCount = entries - pool[index + OWN]!;
    if (entryIndex >= sharedCount) return pool[index + HEAD_WORDS + entryIndex - sharedCount]!;
    const { used } = arena;
    const fallback = pool[indexes[this.tape.sharedOf(cell)]! + HEAD_WORDS + entryIndex]!;
    const member = this.member(cell, this.keyOf(fallback, this.key));
    arena.used = used;
    return member;
  }

  /** Parses a number that is still text. A double is cached in its cell, because it may have any number of digits. */
  private number(cell: number, out: Operand): Operand {
    const { kinds, numbers, starts, ends } = this.tape.slots;
    if (readNumber(this.arena.bytes, starts[cell]!, ends[cell]!, out).kind === DOUBLE) {
      kinds[cell] = SLOT_DOUBLE;
      numbers[cell] = out.number;
    }
    return out;
  }

  private text(kind: number, start: number, end: number, out: Operand): Operand {
    const { texts, arena } = this;
    if (texts === null) return out.setBytes(TEXT, arena.bytes, start, end);
    if (kind === SLOT_STRING) return out.setBytes(TEXT, texts.record.bytes, start, end);
    // The walker has only one buffer for decoded text.
    const length = texts.walker.unescape(texts.record.bytes, start, end);
    return arena.copy(texts.walker.unescaped, 0, length, out);
  }

  private indexOf(cell: number): number {
    this.indexes = grown(this.indexes, this.tape.count);
    if (this.indexes[cell] === 0) {
      // The cell that holds shared members has no kind.
      this.indexes[cell] =
        (this.tape.slots.kinds[cell]! & SLOT_PLAIN) === SLOT_ARRAY ? this.indexList(cell) : this.indexObject(cell);
    }
    return this.indexes[cell]!;
  }

  private indexList(cell: number): number {
    const { past, slots } = this.tape;
    const count = this.countFrom(cell + 1, cell);
    const meaning = slots.kinds[cell]! < SLOT_TYPED ? undefined : this.meaningAt(slots, cell);
    const length = meantBytes(meaning, count);
    const index = this.addIndex(cell, count, Math.ceil(length / 4));
    const { pool, poolBytes } = this;
    const start = 4 * pool[index + TABLE]!;
    const { numbers } = slots;
    if (meaning?.kind === 'uuid') writeUuid(numbers, cell + 1, poolBytes, start);
    else for (let at = 0; at < length; at++) poolBytes[start + at] = numbers[cell + 1 + at]!;
    pool[index + ENTRIES] = pool[index + OWN] = count;
    for (let at = 0, element = cell + 1; at < count; at++, element = past[element]!) {
      pool[index + HEAD_WORDS + at] = element;
    }
    return index;
  }

  /** Members that replace a shared one are put at the end of the entries, where only the table finds them. */
  private indexObject(cell: number): number {
    const { tape, arena } = this;
    const shared = tape.sharedOf(cell);
    const sharedIndex = shared < 0 ? 0 : this.indexOf(shared);
    const first = tape.firstMember(cell);
    const count = this.countFrom(first, cell);
    const index = this.addIndex(cell, count, 2 << (32 - Math.clz32(count + (count >> 1))));
    const { pool } = this;
    const { used } = arena;
    let own = 0;
    let last = count;
    for (let member = first; member < tape.past[cell]!; member = tape.past[member]!) {
      const key = this.keyOf(member, this.key);
      const bucket = this.bucketOf(index, key);
      if (pool[bucket] === 0) {
        const isOwn = shared < 0 || pool[this.bucketOf(sharedIndex, key)] === 0;
        pool[bucket] = index + HEAD_WORDS + (isOwn ? own++ : --last);
      }
      pool[pool[bucket]!] = member;
      arena.used = used;
    }
    pool[index + OWN] = own;
    pool[index + ENTRIES] = own + (shared < 0 ? 0 : pool[sharedIndex + OWN]!);
    return index;
  }

  private countFrom(first: number, container: number): number {
    const { past } = this.tape;
    let count = 0;
    for (let cell = first; cell < past[container]!; cell = past[cell]!) count += 1;
    return count;
  }

  private addIndex(cell: number, entries: number, tableWords: number): number {
    const index = this.used;
    const table = index + HEAD_WORDS + entries;
    this.used = table + tableWords;
    if (this.used > this.pool.length) this.usePool(grown(this.pool, this.used));
    const { pool } = this;
    pool[index + CELL] = cell;
    pool[index + TABLE] = table;
    pool[index + PAST] = this.used;
    for (let bucket = table; bucket < this.used; bucket += 2) pool[bucket] = 0;
    return index;
  }

  private usePool(pool: Int32Array): void {
    this.pool = pool;
    this.poolBytes = new Uint8Array(pool.buffer);
  }

  /**
   * Returns the key's bucket in an object's table, or the empty one where it would go, with the hash filled in. Only the
   * first key with some quick hash is stored under it. The others get a full hash, so a search compares at most two keys.
   */
  private bucketOf(index: number, key: Operand, mayBeQuick = true): number {
    const { pool } = this;
    const { kind, bytes, start, end } = key;
    const table = pool[index + TABLE]!;
    const mask = pool[index + PAST]! - table - 2;
    const isQuick = mayBeQuick && mask < SMALL_TABLE_WORDS && isShortText(key);
    const hash = isQuick ? quickHashOf(key) : kind === TEXT ? hashOf(bytes, start, end) | 0 : key.number << 1;
    for (let at = hash & mask; ; at = (at + 2) & mask) {
      const entry = pool[table + at]!;
      if (entry === 0) pool[table + at + 1] = hash;
      else if (pool[table + at + 1] !== hash) continue;
      if (entry === 0 || this.hasKey(pool[entry]!, key)) return table + at;
      if (isQuick) return this.bucketOf(index, key, false);
    }
  }

  private hasKey(member: number, key: Operand): boolean {
    const { tape, texts } = this;
    if (tape.keyKinds[member] === HELD) {
      const own = this.held[tape.keyStarts[member]!]!;
      return areAlike(own, key) && orderOf(own, key) === EQUAL;
    }
    if (key.kind !== TEXT) return false;
    if (texts === null) return isText(key, this.arena.bytes, tape.keyStarts[member]!, tape.keyEnds[member]!);
    return isText(key, texts.ofKey(tape, member), texts.start, texts.end);
  }
}

function isShortText({ kind, start, end }: Operand): boolean {
  return kind === TEXT && end > start && end - start <= SHORT_KEY_BYTES_MAX;
}

/** PERF: a few short keys mostly differ in their length or their ends, which spares hashing every byte. */
function quickHashOf({ bytes, start, end }: Operand): number {
  return (end - start + 3 * bytes[start]! + 7 * bytes[end - 1]!) << 1;
}

/** Returns the byte length of a `bytes` value or a UUID's text that is stored as a list. 0 for any other list. */
function meantBytes(meaning: Meaning | undefined, entries: number): number {
  return meaning?.kind === 'bytes' ? entries : meaning?.kind === 'uuid' ? UUID_TEXT_BYTES : 0;
}

function grown(words: Int32Array, length: number): Int32Array {
  if (length <= words.length) return words;
  const larger = new Int32Array(Math.max(length, 2 * words.length));
  larger.set(words);
  return larger;
}
