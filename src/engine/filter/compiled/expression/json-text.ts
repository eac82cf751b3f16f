/** Prints a list or an object for `string(x)`. The text is that of `readableJson` in `../../typed-values.ts`. */
import { TERM_WORK } from '../../../../core/limits/expression-limits.js';
import { SLOT_STRING_ESCAPED } from '../../../../core/record/slots.js';
import { BYTES, DOUBLE, FAULT_TOO_LARGE, IS_TOO_LARGE, LIST, NULL, OBJECT, Operand, TIME } from './operand.js';
import type { TermCells } from './term-cells.js';
import { printScalar, printWork, shownAs, shownText } from './term-conversions.js';
import { sizeWork, type TermRun } from './term-run.js';
import { TextArena } from './term-texts.js';
import { unwrap } from './typed-operands.js';

/** For each byte that JSON escapes, its escape. */
const ESCAPES = Array.from({ length: 256 }, (_, byte) => {
  const escape = JSON.stringify(String.fromCharCode(byte)).slice(1, -1);
  return escape.length > 1 ? escape : undefined;
});

/** The output so far. Temporary pieces, such as unescaped strings, go to the separate buffer `run.arena`. */
const json = new TextArena();
const piece = new Operand();

export function printJson(run: TermRun, container: Operand, out: Operand): Operand {
  const text = write(run, container, 0) ? run.arena.copy(json.bytes, 0, json.used, out) : IS_TOO_LARGE;
  json.clear();
  return text;
}

/** Returns false if the work budget is used up. The output is charged too, so this stops once it exceeds the budget. */
function write(run: TermRun, whole: Operand, depth: number): boolean {
  const typed = unwrap(whole);
  const value = shownAs(typed);
  const work = TERM_WORK + sizeWork(typed);
  if (value.kind >= FAULT_TOO_LARGE || !run.spend(work, work)) return false;
  if (!run.spend(printWork(value)) || json.used > run.workLeft) return false;
  if (value.kind === NULL) writeAscii('null');
  else if (value.kind === BYTES) writeNumbers(value);
  else if (value.kind < LIST) {
    const isQuoted = value.kind >= TIME || (value.kind === DOUBLE && !Number.isFinite(value.number));
    writeText(shownText(typed, value, piece, run.arena), isQuoted);
  } else return writeEntries(run, value, depth);
  return true;
}

function writeEntries(run: TermRun, container: Operand, depth: number): boolean {
  const cells = run.cellsOf(container);
  const isObject = container.kind === OBJECT;
  const fields = declaredOrder(cells, container);
  // The decoder didn't keep the order of the members. Fault, so that the caller evaluates the original record.
  if (fields === 'lost') return false;
  const { used } = run.arena;
  writeAscii(isObject ? '{' : '[');
  for (let entryIndex = 0; entryIndex < container.entries; entryIndex++) {
    const cell = fields?.[entryIndex] ?? cells.entry(container, entryIndex);
    if (entryIndex > 0) writeAscii(',');
    if (isObject) {
      writeText(printScalar(cells.keyOf(cell, piece), piece, run.arena), true);
      writeAscii(':');
    }
    if (!write(run, cells.value(cell, run.scratchOperand(depth)), depth + 1)) return false;
    run.arena.used = used;
  }
  writeAscii(isObject ? '}' : ']');
  return true;
}

/** Returns an object's cells in schema order if `cells.entry` has another order, or `lost` if the order is unknown. */
export function declaredOrder(cells: TermCells, container: Operand): number[] | 'lost' | undefined {
  const order = container.kind === OBJECT ? cells.texts?.walker.memberOrder : undefined;
  if (order === 'lost') return order;
  return order === 'by_name_start' ? fieldsOf(cells, container) : undefined;
}

/** Returns the fields of a message in their declared order, or undefined for a map. Allocates. */
function fieldsOf(cells: TermCells, object: Operand): number[] | undefined {
  const { keyKinds, keyStarts } = cells.tape;
  const members = Array.from({ length: object.entries }, (_, entryIndex) => cells.entry(object, entryIndex));
  const areFields = members.every((cell) => keyKinds[cell] === SLOT_STRING_ESCAPED && keyStarts[cell]! >= 0);
  return areFields ? members.sort((a, b) => keyStarts[a]! - keyStarts[b]!) : undefined;
}

function writeText({ bytes, start, end }: Operand, isQuoted: boolean): void {
  if (isQuoted) writeAscii('"');
  for (let at = start; at < end; at++) {
    const escape = ESCAPES[bytes[at]!];
    if (escape === undefined) writeByte(bytes[at]!);
    else writeAscii(escape);
  }
  if (isQuoted) writeAscii('"');
}

/** Prints bytes as a list of numbers, the same way as a payload's bytes field. */
function writeNumbers({ bytes, start, end }: Operand): void {
  writeAscii('[');
  for (let at = start; at < end; at++) writeAscii(at > start ? `,${bytes[at]}` : `${bytes[at]}`);
  writeAscii(']');
}

function writeAscii(text: string): void {
  for (let at = 0; at < text.length; at++) writeByte(text.charCodeAt(at));
}

function writeByte(byte: number): void {
  const at = json.take(1);
  json.bytes[at] = byte;
}
