/**
 * Handles decoded values with a logical type (docs/contract/typed-values.md). Such a value has two *readings*: the
 * *plain* one as stored, and the *meant* one. For example, an Avro timestamp is stored as an integer and means a time.
 * This file chooses the reading for each operation, for the reference evaluator and for displaying payloads.
 */
import { isUtf8 } from 'node:buffer';
import { plainOf, type PlainValue, Typed, unwrapped, type Value } from '../codec/value.js';
import { refuse } from '../../core/error-codes.js';
import { DECIMAL_BYTES_MAX, MESSAGE_SECONDS_MAX } from '../../core/record/meaning.js';
import { uuidText } from '../../core/record/uuid.js';
import { clockText } from './term-clocks.js';
import { isScaled, type Scaled, scaledOf, unitsOf } from './term-decimals.js';
import { shortestOf } from './term-floats.js';
import { type Nanos, nanosOf, parseTime, SECOND_NANOS } from './term-times.js';
import { type Atom, atomText, isNanos, orderAtoms } from './term-values.js';

const DAY_NANOS = 86_400n * SECOND_NANOS;

/**
 * Returns the meant reading, or undefined if the value has no logical type. A wrapper, such as Protobuf's
 * `StringValue`, must be unwrapped first. A time or duration may be outside CEL's range.
 */
export function meantOf(value: unknown): Scaled | Nanos | Uint8Array | string | number | undefined {
  if (!(value instanceof Typed)) return undefined;
  const { kind, scale, names } = value.meaning;
  const field = (name: string): Value => (value.plain as Map<string, Value>).get(name)!;
  switch (kind) {
    case 'enum':
      return names[0];
    case 'key':
      return String(value.plain as bigint);
    case 'float':
      return shortestOf(value.plain as number);
    case 'bytes':
      return bytesOf(value);
    case 'uuid':
      return uuidText(bytesOf(value));
    case 'timeText':
      return parseTime(value.plain as string);
    case 'decimal':
      return decimalOf(value.plain, scale);
    case 'Decimal':
      return decimalOf(field('value'), Number(field('scale')));
    case 'time':
    case 'clock':
    case 'span': {
      const unitNanos = scale === 0 ? DAY_NANOS : 10n ** BigInt(9 - scale);
      return { kind: kind === 'time' ? 'time' : 'duration', nanos: (value.plain as bigint) * unitNanos };
    }
    case 'Timestamp':
    case 'Duration': {
      if (Math.abs(Number(field('seconds'))) > MESSAGE_SECONDS_MAX) return undefined;
      const nanos = (field('seconds') as bigint) * SECOND_NANOS + (field('nanos') as bigint);
      return { kind: kind === 'Timestamp' ? 'time' : 'duration', nanos };
    }
    default:
      return undefined;
  }
}

function decimalOf(list: Value, scale: number): Scaled | undefined {
  const bytes = plainOf(list) as bigint[];
  return bytes.length > DECIMAL_BYTES_MAX ? undefined : scaledOf(unitsOf(Uint8Array.from(bytes, Number)), scale);
}

/** A cache: a loop may read the same bytes many times, but their size is charged to the work budget only once. */
const knownBytes = new WeakMap<Typed, Uint8Array>();

function bytesOf(value: Typed): Uint8Array {
  if (!knownBytes.has(value)) knownBytes.set(value, Uint8Array.from(value.plain as bigint[], Number));
  return knownBytes.get(value)!;
}

/** Decodes bytes as UTF-8. Returns undefined if they are invalid, or if the value is not bytes. */
export function textInBytes(value: TermValue): string | undefined {
  const bytes = meantOf(value) ?? value;
  return bytes instanceof Uint8Array && isUtf8(bytes) ? Buffer.from(bytes).toString() : undefined;
}

/** `TermValue` is any value in an expression. `TypedReading` is such a value after one reading was chosen. */
export type TermValue = Value | Atom;
export type TypedReading = PlainValue | Atom;

export function isAtom(value: TypedReading): value is Atom {
  return value !== null && !Array.isArray(value) && !(value instanceof Map);
}

export function isContainer(value: unknown): value is Value[] | Map<string, Value> {
  return Array.isArray(value) || value instanceof Map;
}

function areAlike(a: TypedReading, b: TypedReading): boolean {
  return isAtom(a) && isAtom(b) && orderAtoms(a, b) !== undefined;
}

/** Returns an enum's name, the text of a UUID or of an integer key, and the plain reading of any other value. */
export function byName(value: TermValue): TypedReading {
  const meant = meantOf(value);
  return typeof meant === 'string' ? meant : plainOf(value);
}

/** True if `value` is an enum, and `text` is one of its names. */
export function isNamed(value: TermValue, text: TermValue): boolean {
  return (
    value instanceof Typed &&
    value.meaning.kind === 'enum' &&
    value.meaning.names.some((name) => name === plainOf(text))
  );
}

/**
 * Returns the reading in which `value` is compared with `other`: the meant one, if that is comparable with a reading of
 * `other`. Two enums are compared by number. A 32-bit float also equals the exact value of its bits.
 */
export function comparedAs(value: TermValue, other: TermValue): TypedReading {
  const meant = meantOf(value);
  if (meant === undefined) return plainOf(value);
  const [plain, otherPlain] = [plainOf(value), plainOf(other)];
  if (typeof plain === 'number' && isAtom(otherPlain) && orderAtoms(plain, otherPlain) === 0) return plain;
  const isWanted =
    areAlike(meant, otherPlain) || (typeof meant !== 'string' && areAlike(meant, meantOf(other) ?? null));
  return isWanted ? meant : plain;
}

/** Returns the reading of `value` for arithmetic. A stored integer stays one if `other` is a number or a decimal. */
export function calculatedAs(value: TermValue, other: TermValue): TypedReading {
  const plain = plainOf(value);
  const meant = meantOf(value) ?? plain;
  const otherReading = isContainer(plainOf(other)) ? (meantOf(other) ?? null) : plainOf(other);
  return typeof meant !== 'number' && areAlike(plain, otherReading) ? plain : meant;
}

/**
 * Returns the reading that is displayed to users: the meant one, unless that is a time outside CEL's range. Bytes stay
 * a list, and a string stays as it is written.
 */
export function shownAs(whole: Value): TypedReading {
  const value = unwrapped(whole);
  const meant = meantOf(value);
  const isBeyondRange = isNanos(meant) && nanosOf(meant.kind, meant.nanos) === undefined;
  const staysPlain = meant instanceof Uint8Array || typeof plainOf(value) === 'string';
  return meant === undefined || isBeyondRange || staysPlain ? plainOf(value) : meant;
}

/** Prints the result of `shownAs` for `whole`, if that is no container. */
export function shownText(whole: Value, shown: Exclude<Atom, Uint8Array>): string {
  const isClock = whole instanceof Typed && whole.meaning.kind === 'clock';
  return isClock && isNanos(shown) ? clockText(shown.nanos) : atomText(shown);
}

/**
 * Prints a value as compact JSON for people: decimals with all their digits, times as RFC 3339, enums by name, wrappers
 * as what they hold, and NaN and the infinities as text. A value that can't be shown that way stays plain. One
 * whose text wouldn't fit in memory is refused as `too_large`.
 */
export function readableJson(whole: Value): string {
  return jsonOf(whole, { left: SHOWN_CHARACTERS_MAX });
}

/**
 * The most characters in the keys and strings of one printed value. Five bytes of Avro can expand to 400,000 records,
 * each with its field names. Joining holds the text two or three times, which must fit in a worker's 512 MiB.
 */
const SHOWN_CHARACTERS_MAX = 128 * 1024 * 1024;

/** The characters that the names and texts of one value may still have. */
interface CharacterBudget {
  left: number;
}

function jsonOf(whole: Value, allowance: CharacterBudget): string {
  const shown = whole instanceof Typed ? shownAs(whole) : whole;
  if (typeof shown === 'string') return `"${escaped(shown, allowance)}"`;
  if (typeof shown === 'number' && !Number.isFinite(shown)) return `"${shown}"`;
  if (typeof shown !== 'object' || shown === null) return String(shown);
  if (shown instanceof Map) {
    const members: string[] = [];
    shown.forEach((member, key) => members.push(`"${escaped(String(key), allowance)}":${jsonOf(member, allowance)}`));
    return `{${members.join(',')}}`;
  }
  if (Array.isArray(shown)) return `[${shown.map((element) => jsonOf(element, allowance)).join(',')}]`;
  if (shown instanceof Uint8Array) return `[${shown.join(',')}]`;
  return isScaled(shown) ? shownText(whole, shown) : `"${shownText(whole, shown)}"`;
}

const TOO_LONG_TO_SHOW = 'A record is too large to show as JSON, because its schema repeats long names.';

/** Finds a control character, a quote, a backslash or a surrogate. */
const MAY_NEED_ESCAPE = /[^ !#-[\]-\ud7ff\ue000-\uffff]/;

/** PERF: few texts need an escape, and the test costs much less than `JSON.stringify`. */
function escaped(text: string, allowance: CharacterBudget): string {
  allowance.left -= text.length;
  if (allowance.left < 0) refuse('too_large', TOO_LONG_TO_SHOW);
  return MAY_NEED_ESCAPE.test(text) ? JSON.stringify(text).slice(1, -1) : text;
}
