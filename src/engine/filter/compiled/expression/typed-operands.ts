/**
 * A typed operand has two readings: its raw value, and the logical value that its schema type ("meaning") gives it. An
 * enum is a number and a name, and a timestamp a count and a time. This file computes the logical value, and picks the
 * reading for an operation. It follows `typed-values.ts`, but allocates only on the first use of a meaning's names.
 */
import type { Meaning } from '../../../../core/record/meaning.js';
import { SLOT_INTEGER, SLOT_TYPED } from '../../../../core/record/slots.js';
import type { ValueTape } from '../../../../core/record/value-tape.js';
import { EQUAL } from '../../compare.js';
import { shortenFloat } from '../../term-floats.js';
import { TextTable } from '../literal-table.js';
import { NOWHERE } from '../values.js';
import {
  areAlike,
  DOUBLE,
  DURATION,
  INTEGER,
  LIST,
  NANOS_PER_SECOND,
  Operand,
  orderOf,
  TEXT,
  TIME,
  Typing,
} from './operand.js';
import { readTime } from './time-text.js';

const DAY_SECONDS = 86_400;

/** Beyond this, seconds may be inexact. Only a 64-bit count of milliseconds can get there. */
const EXACT_SECONDS_MAX = 1e15;

interface Names {
  readonly table: TextTable;
  readonly first: Operand | null;
}

const preparedNames = new WeakMap<Meaning, Names>();

function namesOf(meaning: Meaning): Names {
  const { utf8 } = meaning;
  let names = preparedNames.get(meaning);
  if (names === undefined) {
    const first = utf8.length === 0 ? null : new Operand().setBytes(TEXT, utf8[0]!, 0, utf8[0]!.length);
    preparedNames.set(meaning, (names = { table: new TextTable(utf8), first }));
  }
  return names;
}

export function hasName(meaning: Meaning, bytes: Uint8Array, start: number, end: number): boolean {
  return namesOf(meaning).table.findIndex(bytes, start, end) >= 0;
}

/** Returns a typed copy of `plain`. A scalar gets its logical value here; the caller sets any other. */
export function withMeaning(plain: Operand, meaning: Meaning): Operand {
  const typed = (plain.typedCopy ??= new Operand());
  const typing = (typed.typing ??= new Typing(plain, meaning));
  typed.kind = plain.kind;
  typed.number = plain.number;
  typed.rest = plain.rest;
  typed.cell = plain.cell;
  typed.cells = plain.cells;
  typed.entries = plain.entries;
  typing.meaning = meaning;
  typing.inner = null;
  if (plain.kind === TEXT) typed.setBytes(TEXT, plain.bytes, plain.start, plain.end);
  typing.meant = meantOfScalar(plain, meaning, typing.meantOut);
  return typed;
}

const FLOAT = new Float64Array(1);

function meantOfScalar(plain: Operand, meaning: Meaning, out: Operand): Operand | null {
  switch (plain.kind) {
    case INTEGER:
      if (meaning.kind === 'key') return null;
      return meaning.kind === 'enum' ? namesOf(meaning).first : nanosOfCount(plain, meaning, out);
    case DOUBLE:
      FLOAT[0] = plain.number;
      shortenFloat(FLOAT);
      out.kind = DOUBLE;
      out.number = FLOAT[0];
      out.rest = 0;
      return out;
    case TEXT:
      return readTime(plain, out) === out ? out : null;
    default:
      return null;
  }
}

function nanosOfCount({ number, rest }: Operand, { kind, scale }: Meaning, out: Operand): Operand {
  const perSecond = 10 ** scale;
  const units = number % perSecond;
  out.kind = kind === 'time' ? TIME : DURATION;
  out.number = scale === 0 ? number * DAY_SECONDS : Math.round((number - units) / perSecond);
  out.rest = (units + rest) * (NANOS_PER_SECOND / perSecond);
  if (Math.abs(out.number) <= EXACT_SECONDS_MAX) return out.normalizeNanos(out.kind);
  // Such a time is only ever compared. The count itself lies beyond all other times, and orders exactly.
  out.number = number;
  out.rest = rest;
  return out;
}

/** Returns the cell of what the wrapper at `cell` holds, which may be another wrapper, or NOWHERE for null. */
export function innerCell(tape: ValueTape, cell: number): number {
  // Take the first field. A wrapper has only one, which is set or has its default. A Protobuf `Value` has at most one
  // set, and an unpacked `Any` has its message first.
  const own = tape.firstMember(cell);
  const shared = tape.sharedOf(cell);
  const inner = own < tape.past[cell]! ? own : shared < 0 ? NOWHERE : shared + 1;
  const kind = inner === NOWHERE ? undefined : tape.slots.kinds[inner];
  // The only typed integer in a wrapper is the `null_value` of a `Value`.
  return kind === SLOT_TYPED + SLOT_INTEGER ? NOWHERE : inner;
}

/** Returns what a wrapper stands for, and any other operand as it is. */
export function unwrap(value: Operand): Operand {
  const inner = value.typing?.inner ?? null;
  return inner === null ? value : unwrap(inner);
}

/** Returns the operand in which `key` is looked up. A wrapper's own fields go first. */
export function holderOf(value: Operand, key: Operand): Operand {
  const { typing } = value;
  if (typing === null || typing.inner === null) return value;
  return key.kind === TEXT && hasName(typing.meaning, key.bytes, key.start, key.end) ? value : unwrap(value);
}

/** Returns an enum's name, the text of a UUID or of an integer key, and any other operand as it is. */
export function byName(value: Operand): Operand {
  const meant = value.typing?.meant;
  return meant?.kind === TEXT ? meant : value;
}

/** Returns the bytes that a payload's list of bytes stands for, and any other operand as it is. */
export function asBytes(value: Operand): Operand {
  return value.typing?.meaning.kind === 'bytes' ? value.typing.meant! : value;
}

/** True if `value` is an enum, and `text` is one of its names. */
export function isNamed({ typing }: Operand, text: Operand): boolean {
  return (
    typing?.meaning.kind === 'enum' && text.kind === TEXT && hasName(typing.meaning, text.bytes, text.start, text.end)
  );
}

/**
 * Returns the reading in which `value` is compared with `other`. Two enums are compared by number. A float also equals
 * the exact value of its bits.
 */
export function comparedAs(value: Operand, other: Operand): Operand {
  const meant = value.typing?.meant ?? null;
  if (meant === null || (value.kind === DOUBLE && other.isNumber && orderOf(value, other) === EQUAL)) return value;
  const otherMeant = other.typing?.meant ?? null;
  const isWanted =
    areAlike(meant, other) || (otherMeant !== null && meant.kind !== TEXT && areAlike(meant, otherMeant));
  return isWanted ? meant : value;
}

/** Returns the reading in which `value` takes part in arithmetic with `other`. */
export function calculatedAs(value: Operand, other: Operand): Operand {
  const meant = value.typing?.meant ?? null;
  return meant !== null &&
    (value.kind >= LIST ||
      value.kind === DOUBLE ||
      !areAlike(value, other.kind >= LIST ? (other.typing?.meant ?? other) : other))
    ? meant
    : value;
}
