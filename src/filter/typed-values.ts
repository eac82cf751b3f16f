/**
 * Works out what a decoded value means, and which of its two readings an operation takes
 * (docs/contract/typed-values.md). The reference evaluator uses this, and so does whoever shows a payload to people.
 */
import { plainOf, type PlainValue, Typed, unwrapped, type Value } from '../codec/value.js';
import { DECIMAL_BYTES_MAX, MESSAGE_SECONDS_MAX } from '../core/record/meaning.js';
import { isScaled, type Scaled, scaledOf, scaledText, unitsOf } from './term-decimals.js';
import { type Nanos, nanosOf, nanosText, SECOND_NANOS } from './term-times.js';
import { type Atom, isNanos, orderAtoms } from './term-values.js';

const DAY_NANOS = 86_400n * SECOND_NANOS;

/**
 * Returns the second reading of a value that is no wrapper, or undefined if it has none. A time or duration may be
 * outside CEL's range.
 */
export function meantOf(value: unknown): Scaled | Nanos | string | undefined {
  if (!(value instanceof Typed)) return undefined;
  const { kind, scale, names } = value.meaning;
  const field = (name: string): Value => (value.plain as Map<string, Value>).get(name)!;
  switch (kind) {
    case 'enum':
      return names[0];
    case 'decimal':
      return decimalOf(value.plain, scale);
    case 'Decimal':
      return decimalOf(field('value'), Number(field('scale')));
    case 'time':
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
  const bytes = list as bigint[];
  return bytes.length > DECIMAL_BYTES_MAX ? undefined : scaledOf(unitsOf(Uint8Array.from(bytes, Number)), scale);
}

/** A value of an expression, and one that has no meaning any more. */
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

/** Returns an enum's name, and the plain reading of any other value. */
export function byName(value: TermValue): TypedReading {
  const meant = meantOf(value);
  return typeof meant === 'string' ? meant : plainOf(value);
}

/** True if `value` is an enum, and `text` is one of its names. */
export function isNamed(value: TermValue, text: TermValue): boolean {
  return value instanceof Typed && value.meaning.kind === 'enum' && value.meaning.names.some((name) => name === text);
}

/**
 * Returns the reading in which `value` is compared with `other`: what it means, if that can be compared with a reading
 * of the other. Two enums are compared by number.
 */
export function comparedAs(value: TermValue, other: TermValue): TypedReading {
  const meant = meantOf(value);
  if (meant === undefined) return plainOf(value);
  const isWanted =
    areAlike(meant, plainOf(other)) || (typeof meant !== 'string' && areAlike(meant, meantOf(other) ?? null));
  return isWanted ? meant : plainOf(value);
}

/** Returns the reading in which `value` takes part in arithmetic. An integer stays one beside a number or decimal. */
export function calculatedAs(value: TermValue, other: TermValue): TypedReading {
  const plain = plainOf(value);
  return areAlike(plain, plainOf(other)) || areAlike(plain, meantOf(other) ?? null) ? plain : (meantOf(value) ?? plain);
}

/** Returns the reading in which people see a value: what it means, unless that is a time outside CEL's range. */
export function shownAs(whole: Value): TypedReading {
  const value = unwrapped(whole);
  const meant = meantOf(value);
  const isBeyondRange = isNanos(meant) && nanosOf(meant.kind, meant.nanos) === undefined;
  return meant === undefined || isBeyondRange ? plainOf(value) : meant;
}

/**
 * Prints a value as compact JSON for people: decimals with all their digits, times as RFC 3339, enums by name, wrappers
 * as what they hold, and NaN and the infinities as text. A value that can't be shown that way stays plain.
 */
export function readableJson(whole: Value): string {
  const plain = shownAs(whole);
  if (isScaled(plain)) return scaledText(plain);
  if (isNanos(plain)) return `"${nanosText(plain)}"`;
  if (Array.isArray(plain)) return `[${plain.map(readableJson).join(',')}]`;
  if (plain instanceof Map) {
    return `{${Array.from(plain, ([key, member]) => `${JSON.stringify(key)}:${readableJson(member)}`).join(',')}}`;
  }
  if (typeof plain === 'bigint') return String(plain);
  return typeof plain === 'number' && !Number.isFinite(plain) ? `"${plain}"` : JSON.stringify(plain);
}
