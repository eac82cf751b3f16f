/**
 * The fast bodies of CEL's strings extension (`../../functions/strings.ts`). They work on the UTF-8 of their operands:
 * a substring points into its string, and a new string is written to the arena.
 *
 * Invariant: each does the same searches as its reference body, in the same order, and so is charged the same.
 */
import { COPY_WORK_FACTOR, PIECE_WORK } from '../../../../core/limits/expression-limits.js';
import { SLOT_STRING } from '../../../../core/record/slots.js';
import { LETTER_WORK, UPPER_ASCII } from '../../functions/strings.js';
import { addSurcharge, takeSurcharge } from '../../functions/surcharge.js';
import { endOfFirst, forEachOccurrence, indexAt, positionOf } from '../../functions/utf8-texts.js';
import { visitCharge } from '../../term-work.js';
import { finish, nextCell } from './made-containers.js';
import { referenceBody } from './obvious-body.js';
import { INTEGER, IS_MISMATCH, IS_TOO_LARGE, LIST, Operand, TEXT } from './operand.js';
import { type BodyMaker, sizeWork, type TermRun } from './term-run.js';
import { countCodePoints } from './term-texts.js';
import { byName } from './typed-operands.js';

/** Gets arguments of the declared types. Returns null, before it charges anything, to run the reference body. */
type StringBody = (run: TermRun, out: Operand, text: Operand, a: Operand, b: Operand, c: Operand) => Operand | null;

/** Stands for an argument that the call doesn't have. As a count it means all, and as a text it is empty. */
const OMITTED = new Operand().setConstant(-1n);

const element = new Operand();
const reversedText = new Operand();
const reversedPart = new Operand();

export const STRING_BODIES: Readonly<Record<string, BodyMaker>> = {
  upperAscii: stringBody(({ arena }, out, text) => arena.fold(text, UPPER_ASCII, out)),
  trim: stringBody(trim),
  charAt: stringBody((_run, out, text, { number }) => slice(text, number, number + 1, out) ?? rest(text, number, out)),
  substring: stringBody((_run, out, text, from, to) =>
    to === OMITTED ? rest(text, from.number, out) : (slice(text, from.number, to.number, out) ?? IS_MISMATCH),
  ),
  indexOf: (run, out, call) =>
    (call.isVersion1 === true && call.overloads[0]!.takes.length > 2 ? referenceBody : stringBody(indexOf))(
      run,
      out,
      call,
    ),
  lastIndexOf: stringBody(lastIndexOf),
  replace: stringBody(replace),
  split: stringBody(split),
  join: stringBody(join),
  reverse: stringBody(reverse),
};

function stringBody(body: StringBody): BodyMaker {
  return (run, out, call) => {
    const ofOtherValues = referenceBody(run, out, call);
    const kinds = call.overloads[0]!.takes.map(({ name }) =>
      name === 'text' ? TEXT : name === 'list' ? LIST : INTEGER,
    );
    const read = (given: Operand | undefined, at: number): Operand | null => {
      if (given === undefined) return OMITTED;
      const value = kinds[at] === TEXT ? byName(given) : given;
      return value.kind === kinds[at] ? value : null;
    };
    return (...args) => {
      const [text, a, b, c] = [read(args[0], 0), read(args[1], 1), read(args[2], 2), read(args[3], 3)];
      takeSurcharge();
      const result = text && a && b && c && body(run, out, text, a, b, c);
      if (result === null) return ofOtherValues(...args);
      return run.spend(0, takeSurcharge()) ? result : IS_TOO_LARGE;
    };
  };
}

/** Leaves a text to the reference body if white space beyond ASCII might remain at an end. */
function trim(_run: TermRun, out: Operand, { bytes, start, end }: Operand): Operand | null {
  while (start < end && isSpace(bytes[start]!)) start += 1;
  while (start < end && isSpace(bytes[end - 1]!)) end -= 1;
  let last = end - 1;
  while (last > start && (bytes[last]! & 0xc0) === 0x80) last -= 1;
  if (start < end && (mayBeginSpace(bytes[start]!) || mayBeginSpace(bytes[last]!))) return null;
  return out.setBytes(TEXT, bytes, start, end);
}

function isSpace(byte: number): boolean {
  return byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
}

function mayBeginSpace(byte: number): boolean {
  return byte === 0xc2 || (byte >= 0xe1 && byte <= 0xe3);
}

function slice(text: Operand, from: number, to: number, out: Operand): Operand | null {
  const start = positionOf(text, from);
  const end = positionOf(text, to);
  return start < 0 || end < start ? null : out.setBytes(TEXT, text.bytes, start, end);
}

function rest(text: Operand, from: number, out: Operand): Operand {
  const start = positionOf(text, from);
  return start < 0 ? IS_MISMATCH : out.setBytes(TEXT, text.bytes, start, text.end);
}

function indexOf(_run: TermRun, out: Operand, text: Operand, part: Operand, from: Operand): Operand {
  const index = from === OMITTED ? 0 : from.number;
  if (index < 0) return IS_MISMATCH;
  const start = positionOf(text, index);
  const end = endOfFirst(text, part, start < 0 ? text.end : start);
  return out.setSmallInteger(end < 0 ? -1 : indexAt(text, end - (part.end - part.start)));
}

function lastIndexOf({ arena }: TermRun, out: Operand, text: Operand, part: Operand, upTo: Operand): Operand {
  const latest = upTo === OMITTED ? text.end : positionOf(text, upTo.number);
  if (latest < 0) return IS_MISMATCH;
  const { used } = arena;
  arena.reverse(text.bytes, text.start, Math.min(text.end, latest + part.end - part.start), reversedText);
  arena.reverse(part.bytes, part.start, part.end, reversedPart);
  const end = endOfFirst(reversedText, reversedPart, reversedText.start);
  arena.used = used;
  return out.setSmallInteger(end < 0 ? -1 : indexAt(text, text.start + reversedText.end - end));
}

function replace(run: TermRun, out: Operand, text: Operand, part: Operand, instead: Operand, count: Operand): Operand {
  if (!spendOnPieces(run, text, part, count, PIECE_WORK + instead.end - instead.start)) return IS_TOO_LARGE;
  const { arena } = run;
  const first = arena.used;
  let from = text.start;
  const found = forEachOccurrence(text, part, count.number, (start, end) => {
    arena.copy(text.bytes, from, start, out);
    arena.copy(instead.bytes, instead.start, instead.end, out);
    from = end;
  });
  addSurcharge(found * PIECE_WORK);
  arena.copy(text.bytes, from, text.end, out).start = first;
  return out;
}

function split(run: TermRun, out: Operand, text: Operand, separator: Operand, count: Operand): Operand {
  if (!spendOnPieces(run, text, separator, count, PIECE_WORK)) return IS_TOO_LARGE;
  const list = nextCell(run);
  if (count.number === 0) return finish(run, list, LIST, out);
  // The cells of a list that an expression makes can only point into the arena.
  const copy = run.arena.copy(text.bytes, text.start, text.end, out);
  const hasSeparator = separator.end > separator.start;
  let from = copy.start;
  const addPiece = (start: number, end: number): void => {
    if (hasSeparator || start > from) {
      const cell = nextCell(run);
      const { kinds, starts, ends } = run.embedded.tape.slots;
      kinds[cell] = SLOT_STRING;
      starts[cell] = from;
      ends[cell] = start;
    }
    from = end;
  };
  addSurcharge(PIECE_WORK * forEachOccurrence(copy, separator, count.number - Number(hasSeparator), addPiece));
  addPiece(copy.end, copy.end);
  return finish(run, list, LIST, out);
}

/** It is charged for the copy of the list that the reference body gets. That body also reports any error. */
function join(run: TermRun, out: Operand, list: Operand, separator: Operand): Operand | null {
  if (list.typing !== null) return null;
  const { arena } = run;
  const cells = run.cellsOf(list);
  const first = arena.used;
  let work = COPY_WORK_FACTOR * sizeWork(list);
  let charge = COPY_WORK_FACTOR * visitCharge(sizeWork(list), true);
  for (let at = 0; at < list.entries; at++) {
    const text = cells.value(cells.entry(list, at), element);
    arena.used = first;
    work += COPY_WORK_FACTOR * sizeWork(text);
    charge += COPY_WORK_FACTOR * visitCharge(sizeWork(text), false);
    if (text.kind !== TEXT || text.typing !== null || work > run.workLeft) return null;
  }
  if (work > run.workLeft || charge > run.budget.workLeft) return null;
  const separatorsWork = list.entries * sizeWork(separator);
  if (!run.spend(work, charge) || !run.spend(separatorsWork, Math.floor(separatorsWork / 2))) return IS_TOO_LARGE;
  for (let at = 0; at < list.entries; at++) {
    if (at > 0) arena.copy(separator.bytes, separator.start, separator.end, out);
    const { used } = arena;
    const text = cells.value(cells.entry(list, at), element);
    // Reading an escaped text has appended it to the arena already.
    if (arena.used === used) arena.copy(text.bytes, text.start, text.end, out);
  }
  return out.setBytes(TEXT, arena.bytes, first, arena.used);
}

/** Takes only ASCII, whose characters are bytes. */
function reverse(run: TermRun, out: Operand, text: Operand): Operand | null {
  if (countCodePoints(text) < text.end - text.start) return null;
  const work = LETTER_WORK * (text.end - text.start);
  if (!run.spend(work, work + Math.floor(work / 2))) return IS_TOO_LARGE;
  run.arena.reverse(text.bytes, text.start, text.end, out);
  return out;
}

/** Charges `pieceWork` for each occurrence, before any is copied. Returns false if the budget is used up. */
function spendOnPieces(run: TermRun, text: Operand, part: Operand, count: Operand, pieceWork: number): boolean {
  const work = forEachOccurrence(text, part, count.number) * pieceWork;
  return run.spend(work, Math.floor(work / 2) + takeSurcharge());
}
