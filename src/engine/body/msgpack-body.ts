/**
 * Decodes MessagePack request bodies to plain values (docs/reference/http.md "Encodings").
 *
 * We have our own reader because the body must be read exactly:
 * - Keys must be strings, duplicate keys are refused, and strings must be valid UTF-8.
 * - Integers keep all 64 bits. Beyond ±(2^53−1) they become decimal strings.
 * - `bin` values are views of the body, not copies, because a body can contain 64 MiB of segments.
 * - A list of records is converted to binary frames while it is read, so the parsed records are short-lived.
 * - Filters, records and schemas are converted to JSON text, including any duplicate keys. That way the worker uses one
 *   parser for both encodings.
 *
 * Every length is checked against the remaining bytes before use. The depth and the number of values are limited.
 */
import { refuse } from '../../core/error-codes.js';
import { pointerToken } from '../../core/json/json-pointer.js';
import { NumberedMembers } from '../../core/json/numbered-members.js';
import { JSON_DEPTH_MAX, JSON_VALUES_MAX } from '../../core/limits/limits.js';
import { WORKER_BODY_BYTES_MIN, WORKER_LIST_BYTES_MIN } from '../../core/limits/service-limits.js';
import { type Head, type Mistake, MsgpackReader } from '../../core/msgpack-reader.js';
import { PackedRecords } from '../segment/list/packed-records.js';
import { KNOWN_POINTER_LENGTH_MAX, staysJsonText } from '../../api/exact-members.js';
import { type FilterListHint, locate } from '../../api/filter-list-range.js';
import { SegmentArena } from './segment-room.js';
import { refuseTooManyValues } from '../../api/too-many-values.js';
import { integerOf } from '../segment/record-parts.js';

type Plain = null | boolean | number | string | Uint8Array | Plain[] | { [key: string]: Plain };

/** The head of a value that a body may have. */
type BodyHead = Exclude<Head, { readonly is: 'extension' }>;

const MISTAKES: Readonly<Record<Mistake, string>> = {
  cut_off: 'The body ends inside this value.',
  not_utf8: 'This string is not valid UTF-8.',
  unused_byte: 'No value starts with the byte c1.',
};

const LIST_POINTER = /^\/segments\/\d+\/records$/;
const BYTES_POINTER = /^\/segments\/\d+\/bytes$/;

const DIGIT_NINE = 0x39;

const FOR_A_WORKER = new Error('This body is too much work for the main thread.');

/**
 * Reads a MessagePack body. Only its segments' `bytes` share memory with the input. Throws `invalid_request` with
 * `position` (bytes from 0) or, for members, `field`.
 */
export function readMsgpackBody(
  bytes: Uint8Array,
  room: SegmentArena = new SegmentArena(),
  hint?: FilterListHint,
): Plain {
  return new Reader(bytes, room, false, hint).readWhole();
}

/**
 * Like {@link readMsgpackBody}, for the main thread. No `bin` value is copied, so they cost nothing. Returns undefined
 * if a large body has much other content, such as a list of records or base64 text: a worker must parse that.
 */
export function readMsgpackInPlace(bytes: Uint8Array, hint?: FilterListHint): Plain | undefined {
  try {
    return new Reader(bytes, new SegmentArena(), true, hint).readWhole();
  } catch (thrown) {
    if (thrown === FOR_A_WORKER) return undefined;
    throw thrown;
  }
}

class Reader extends MsgpackReader {
  private readonly room: SegmentArena;
  private readonly isInPlace: boolean;
  private readonly hint: FilterListHint | undefined;
  /**
   * False if the list of filters can't be cached: a value's memory is out of proportion, or is shared with the body.
   */
  private mayRememberFilters = true;
  private depth = 0;
  private values = 0;
  private isInList = false;
  /** The position at which the main thread gives up, and leaves the body to a worker. */
  private giveUpAt = WORKER_BODY_BYTES_MIN;
  private readonly numbered = new NumberedMembers();

  constructor(bytes: Uint8Array, room: SegmentArena, isInPlace: boolean, hint: FilterListHint | undefined) {
    super(bytes);
    this.room = room;
    this.isInPlace = isInPlace;
    this.hint = hint;
  }

  readWhole(): Plain {
    const value = this.plain('');
    if (this.at < this.bytes.length) this.fail('Expected the end of the body after the value.');
    return value;
  }

  private plain(pointer: string): Plain {
    if (!this.isInList && staysJsonText(pointer)) return this.jsonText(pointer);
    const head = this.head();
    switch (head.is) {
      case 'scalar':
        return typeof head.value === 'bigint' ? integerOf(head.value) : head.value;
      case 'text':
        return this.text(head.length);
      case 'bytes':
        return this.bin(head.length, pointer);
      case 'list': {
        this.enter();
        const items =
          (this.room.isOfBatch ? pointer === '/records' : isAt(pointer, LIST_POINTER)) && head.length > 0
            ? this.records(head.length, pointer)
            : this.items(head.length, pointer);
        this.depth -= 1;
        return items;
      }
      case 'map': {
        this.enter();
        const members: { [key: string]: Plain } = {};
        for (let i = 0; i < head.length; i += 1) {
          const key = this.key();
          this.numbered.count(key);
          // V8 may give an object a large array for a name that is a number.
          if (key.charCodeAt(0) <= DIGIT_NINE) this.mayRememberFilters = false;
          const at = `${pointer}/${pointerToken(key)}`;
          if (Object.hasOwn(members, key)) {
            refuse('invalid_request', 'This member is given more than once. Remove the duplicate.', { field: at });
          }
          const value = pointer === '' && key === 'filters' ? this.filters() : this.plain(at);
          // Assigning `__proto__` would set the prototype instead of a member.
          if (key !== '__proto__') members[key] = value;
          else Object.defineProperty(members, key, { value, enumerable: true, configurable: true, writable: true });
        }
        this.depth -= 1;
        return members;
      }
    }
  }

  private filters(): Plain {
    const { at: position, values, hint } = this;
    if (hint?.known?.position === position) {
      this.at += hint.known.length;
      this.giveUpAt += hint.known.length;
      this.values += hint.known.values;
      if (this.values > JSON_VALUES_MAX) refuseTooManyValues();
      return locate([], hint.known, true) as Plain;
    }
    this.mayRememberFilters = true;
    const entries = this.plain('/filters');
    if (hint === undefined || !this.mayRememberFilters || !Array.isArray(entries)) return entries;
    return locate(entries, { position, length: this.at - position, values: this.values - values }, false) as Plain;
  }

  private items(count: number, pointer: string): Plain[] {
    const items: Plain[] = [];
    for (let i = 0; i < count; i += 1) items.push(this.plain(`${pointer}/${i}`));
    return items;
  }

  private records(count: number, pointer: string): Plain[] {
    const unknownBytes = this.bytes.length - (this.hint?.known?.length ?? 0);
    if (this.isInPlace && unknownBytes >= WORKER_LIST_BYTES_MIN) throw FOR_A_WORKER;
    this.isInList = true;
    const packed = new PackedRecords(this.bytes);
    const list = this.room.takeList(pointer, {
      count,
      usual: () => {
        this.checkMainThreadBudget(0);
        const record = packed.read(this.at, JSON_VALUES_MAX - this.values);
        if (record === undefined) return undefined;
        this.at = packed.at;
        this.values = JSON_VALUES_MAX - packed.valuesLeft;
        return record;
      },
      plain: (index) => this.plain(`${pointer}/${index}`),
    });
    this.isInList = false;
    return list;
  }

  private bin(length: number, pointer: string): Uint8Array {
    const bytes = this.take(length);
    this.giveUpAt += length;
    this.mayRememberFilters = false;
    return this.isInPlace || this.isInList || isAt(pointer, BYTES_POINTER) ? bytes : new Uint8Array(bytes);
  }

  protected override text(length: number): string {
    this.checkMainThreadBudget(length);
    return super.text(length);
  }

  /** Throws FOR_A_WORKER if decoding the next `length` bytes would be too much for the main thread. */
  private checkMainThreadBudget(length: number): void {
    if (this.isInPlace && this.at + length >= this.giveUpAt) throw FOR_A_WORKER;
  }

  /** Reads the next value as JSON text. Bytes become base64, and doubles stay doubles (1 is written as `1.0`). */
  private jsonText(pointer: string): string {
    const head = this.head();
    switch (head.is) {
      case 'scalar':
        return typeof head.value === 'number' ? doubleText(head.value, pointer) : String(head.value);
      case 'text':
        return JSON.stringify(this.text(head.length));
      case 'bytes':
        this.checkMainThreadBudget(head.length);
        return `"${Buffer.from(this.take(head.length)).toString('base64')}"`;
      case 'list': {
        this.enter();
        const items: string[] = [];
        for (let i = 0; i < head.length; i += 1) items.push(this.jsonText(pointer));
        this.depth -= 1;
        return `[${items.join(',')}]`;
      }
      case 'map': {
        this.enter();
        const members: string[] = [];
        for (let i = 0; i < head.length; i += 1)
          members.push(`${JSON.stringify(this.key())}:${this.jsonText(pointer)}`);
        this.depth -= 1;
        return `{${members.join(',')}}`;
      }
    }
  }

  private key(): string {
    const head = this.head();
    if (head.is !== 'text') this.fail('Map keys must be strings.');
    return this.text(head.length);
  }

  protected override head(): BodyHead {
    this.checkMainThreadBudget(0);
    this.values += 1;
    if (this.values > JSON_VALUES_MAX) refuseTooManyValues();
    const start = this.at;
    const head = super.head();
    if (head.is !== 'extension') return head;
    this.at = start;
    return this.fail('Extension types are not supported. Use plain maps, arrays and scalars.');
  }

  protected reject(mistake: Mistake): never {
    if (mistake === 'unused_byte') this.at -= 1;
    this.fail(MISTAKES[mistake]);
  }

  private enter(): void {
    this.depth += 1;
    if (this.depth > JSON_DEPTH_MAX) {
      refuse('invalid_request', `The body nests deeper than ${JSON_DEPTH_MAX} levels. Reduce the nesting.`, {
        limit: JSON_DEPTH_MAX,
        given: this.depth,
        position: this.at,
      });
    }
  }

  private fail(detail: string): never {
    refuse('invalid_request', `Invalid MessagePack at byte ${this.at}. ${detail}`, { position: this.at });
  }
}

function isAt(pointer: string, pattern: RegExp): boolean {
  return pointer.length <= KNOWN_POINTER_LENGTH_MAX && pattern.test(pointer);
}

function doubleText(value: number, pointer: string): string {
  if (!Number.isFinite(value)) {
    refuse('invalid_request', `Numbers must be finite, but ${pointer} contains ${value}.`, {
      field: pointer,
      given: String(value),
    });
  }
  if (Object.is(value, -0)) return '-0.0';
  const text = String(value);
  return /^-?\d+$/.test(text) ? `${text}.0` : text;
}
