/**
 * Builds the lists and maps that an expression creates, such as `[a, b]`, on the tape (array of cells) of `json(text)`.
 *
 * A string is stored as an ordinary cell. Any other entry is a `HELD` cell, which points to a copy of its operand, so
 * it can be a time, keep its logical type, or refer to a container in the payload. Temporary cells that were added
 * while an entry was computed lie within that entry's range, so iteration skips them.
 */
import { HEADER_MAP_ENTRIES_MAX, HOLD_WORK, PLAIN_HOLD_CHARGE } from '../../../../core/limits/expression-limits.js';
import { MARK_KEY_LAST, RECORD_KEY_HEADER } from '../../../../core/record/record-marks.js';
import { SLOT_ARRAY, SLOT_OBJECT, SLOT_STRING, SLOT_TYPED, type Slots } from '../../../../core/record/slots.js';
import type { ProgramDeps } from '../deps.js';
import type { ProgramRecord } from '../record.js';
import { BOOLEAN, BYTES, DECIMAL, IS_TOO_LARGE, isText, LIST, OBJECT, Operand, TEXT, Typing } from './operand.js';
import { HELD } from './term-cells.js';
import { arithmetic, isSafe } from './term-operations.js';
import type { TermRun } from './term-run.js';
import { asBytes, unwrap } from './typed-operands.js';

const scratch = new Operand();

/** Adds a cell for a container or for its next entry. */
export function nextCell(run: TermRun): number {
  return run.embedded.tape.add();
}

/** Closes the container at `cell` after its last entry, and returns it in `out`. */
export function finish(run: TermRun, cell: number, kind: number, out: Operand): Operand {
  const { tape } = run.embedded;
  tape.slots.kinds[cell] = kind === LIST ? SLOT_ARRAY : SLOT_OBJECT;
  tape.past[cell] = tape.count;
  return run.embedded.value(cell, out);
}

/** Stores a value in an entry's cell, and charges its deep size as work. Returns false if the budget is used up. */
export function put(run: TermRun, cell: number, value: Operand): boolean {
  return run.spendDeepSize(value, 0) && putBounded(run, cell, value);
}

/** Like `put`, for a value whose size is known to be bounded. */
export function putBounded(run: TermRun, cell: number, value: Operand): boolean {
  const isPlain = value.kind === TEXT || value.kind <= BOOLEAN;
  if (!run.spend(HOLD_WORK, isPlain ? PLAIN_HOLD_CHARGE : HOLD_WORK)) return false;
  fill(run, cell, value);
  return true;
}

function fill(run: TermRun, cell: number, value: Operand): void {
  const { tape } = run.embedded;
  store(run, value, tape.slots.kinds, tape.slots.starts, tape.slots.ends, cell);
  tape.past[cell] = tape.count;
}

/** Stores an entry's key, which must be a text, an integer or a boolean without a logical type. */
export function putKey(run: TermRun, cell: number, key: Operand): void {
  const { keyKinds, keyStarts, keyEnds } = run.embedded.tape;
  store(run, key, keyKinds, keyStarts, keyEnds, cell);
}

function store(
  run: TermRun,
  value: Operand,
  kinds: Uint8Array,
  starts: Int32Array,
  ends: Int32Array,
  at: number,
): void {
  if (value.kind === TEXT && value.typing === null) {
    kinds[at] = SLOT_STRING;
    ({ start: starts[at], end: ends[at] } = run.arena.copy(value.bytes, value.start, value.end, scratch));
  } else {
    kinds[at] = value.typing === null ? HELD : HELD + SLOT_TYPED;
    starts[at] = run.embedded.held.push(copyOf(value)) - 1;
  }
}

/** Makes a shallow copy: bytes and cells stay valid until the evaluation ends. Only a decimal's digits get reused. */
function copyOf(value: Operand, copy?: Operand): Operand {
  if (value.kind <= BOOLEAN) return value;
  const { typing } = value;
  const made = Object.assign(copy ?? new Operand(), value);
  made.typedCopy = null;
  if (value.kind === DECIMAL && !isSafe(value)) made.bytes = Uint8Array.from(value.bytes);
  if (typing === null) return made;
  made.typing = new Typing(copyOf(typing.plain), typing.meaning);
  made.typing.meant = typing.meant && copyOf(typing.meant, made.typing.meantOut);
  return made;
}

const element = new Operand();

/** Implements `+` where the operands may be lists or bytes (the term `join`). */
export function joined(run: TermRun, left: Operand, right: Operand, out: Operand): Operand {
  if (asBytes(left).kind === BYTES && asBytes(right).kind === BYTES) {
    run.arena.join(asBytes(left), asBytes(right), out).kind = BYTES;
    return out;
  }
  if (!isList(left) || !isList(right)) return arithmetic('add', left, right, out, run.arena);
  const list = nextCell(run);
  return putAll(run, left) && putAll(run, right) ? finish(run, list, LIST, out) : IS_TOO_LARGE;
}

/** A decimal is stored as a list too. */
function isList({ kind, typing }: Operand): boolean {
  return kind === LIST && !typing?.meant;
}

function putAll(run: TermRun, list: Operand): boolean {
  const cells = run.cellsOf(list);
  for (let entryIndex = 0; entryIndex < list.entries; entryIndex++)
    if (!put(run, nextCell(run), unwrap(cells.value(cells.entry(list, entryIndex), element)))) return false;
  return true;
}

const KEY_NAME = new Operand().setConstant(RECORD_KEY_HEADER);

/** Returns a function that builds the map `headers` for the current record, whose header block must be valid. */
export function headerMap(
  run: TermRun,
  record: ProgramRecord,
  { someHeader, recordKeyStart }: Pick<ProgramDeps, 'someHeader' | 'recordKeyStart'>,
): () => Operand {
  const out = new Operand();
  let count = 0;
  let keyStart = -1;
  const addIsTooMany = (slots: Slots, nameStart: number, nameEnd: number): boolean => {
    const { bytes } = record;
    if (++count > HEADER_MAP_ENTRIES_MAX) return true;
    if (keyStart >= 0 && isText(KEY_NAME, bytes, nameStart, nameEnd)) return false;
    const cell = nextCell(run);
    putKey(run, cell, element.setBytes(TEXT, bytes, nameStart, nameEnd));
    if (slots.kinds[0] === SLOT_OBJECT)
      fill(run, cell, element.setBytes(BYTES, bytes, slots.starts[0]!, slots.ends[0]!));
    else fill(run, cell, run.taped.scalar(slots, 0, element));
    return false;
  };
  return () => {
    const { marks, bytes, headersStart, headersEnd } = record;
    const map = nextCell(run);
    count = 0;
    keyStart = (marks & MARK_KEY_LAST) === 0 ? -1 : recordKeyStart(bytes, headersStart, headersEnd);
    return someHeader(bytes, headersStart, headersEnd, keyStart, addIsTooMany)
      ? IS_TOO_LARGE
      : finish(run, map, OBJECT, out);
  };
}
