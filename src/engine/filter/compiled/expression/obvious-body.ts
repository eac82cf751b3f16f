/**
 * Runs a CEL function that has no implementation in `fast-bodies.ts`. It converts the operands to ordinary JavaScript
 * values, calls the function's reference implementation, and converts the result back. All of that allocates.
 */
import { type PlainValue, Typed, type Value } from '../../../codec/value.js';
import { COPY_WORK_FACTOR } from '../../../../core/limits/expression-limits.js';
import {
  SLOT_ARRAY,
  SLOT_DOUBLE,
  SLOT_FALSE,
  SLOT_NULL,
  SLOT_OBJECT,
  SLOT_STRING,
  SLOT_TRUE,
} from '../../../../core/record/slots.js';
import { Fault, TOO_DEEP, TOO_LARGE } from '../../../../core/record/verdict.js';
import { type Call, parametersAt, applyCall } from '../../functions/call.js';
import type { ContainedValue, Parameter, Result } from '../../functions/declaration.js';
import { copyWork } from '../../functions/parameters.js';
import { isContainer, type TermValue } from '../../typed-values.js';
import { UNREAD_NUMBER } from './embedded-json.js';
import { declaredOrder } from './json-text.js';
import { booleanOf, IS_ABSENT, IS_MISMATCH, IS_TOO_DEEP, IS_TOO_LARGE, LIST, NULL, Operand } from './operand.js';
import type { Body, TermRun } from './term-run.js';
import { asBytes } from './typed-operands.js';

export function referenceBody(run: TermRun, out: Operand, call: Call): Body {
  const readers = call.overloads[0]!.takes.map((_, at) => readerOf(run, parametersAt(call.overloads, at)));
  return (...args) => {
    try {
      const values = args.map((arg, at) => readers[at]!(asBytes(arg)));
      const result = applyCall(call, values, run.spendOrThrow);
      if (result !== undefined) return operandOf(run, result, out);
      return args.some(({ kind }) => kind === NULL) ? IS_ABSENT : IS_MISMATCH;
    } catch (thrown) {
      if (thrown instanceof Fault) return thrown.reason === TOO_DEEP ? IS_TOO_DEEP : IS_TOO_LARGE;
      throw thrown;
    }
  };
}

/** Returns a converter for one argument. It copies a container's entries only if a parameter charges work for them. */
function readerOf(run: TermRun, parameters: readonly Parameter[]): (argument: Operand) => TermValue {
  const entriesWork = parameters.find((parameter) => parameter.entriesWork !== undefined)?.entriesWork;
  const isCounted = parameters.some(({ onlyCounts }) => onlyCounts);
  return (argument) => {
    if (argument.kind < LIST || argument.typing?.meant) return valueOf(run, argument, true);
    if (entriesWork === undefined && !isCounted) return argument.kind === LIST ? [] : new Map();
    if (entriesWork === copyWork && !canPayForCopy(run, argument)) throw new Fault(TOO_LARGE);
    return valueOf(run, argument, entriesWork !== undefined);
  };
}

/** Checks the work budget in advance, because a copy is only charged after it was made. */
function canPayForCopy(run: TermRun, container: Operand): boolean {
  const { workLeft, budget } = run;
  const budgetLeft = budget.workLeft;
  budget.workLeft = Math.floor(budgetLeft / COPY_WORK_FACTOR);
  run.workLeft = Math.floor(workLeft / COPY_WORK_FACTOR);
  const canPay = run.spendDeepSize(container, 0);
  budget.workLeft = budgetLeft;
  run.workLeft = canPay ? workLeft : -1;
  return canPay;
}

/**
 * Converts an operand. Unless `readsEntries`, the function isn't charged for a container's entries, and gets a
 * placeholder with null for each. A decimal or a time is always copied whole, because its entries are its value.
 */
function valueOf(run: TermRun, operand: Operand, readsEntries: boolean): TermValue {
  const { kind, typing } = operand;
  const plain = kind < LIST ? operand.toConstant() : entriesOf(run, operand, readsEntries || Boolean(typing?.meant));
  if (typing === null) return plain;
  // The logical value is computed from the entries, so a placeholder gets no logical type.
  return kind < LIST || readsEntries || typing.meant !== null ? new Typed(plain as PlainValue, typing.meaning) : plain;
}

function entriesOf(run: TermRun, container: Operand, readsEntries: boolean): PlainValue {
  const cells = run.cellsOf(container);
  const order = readsEntries ? declaredOrder(cells, container) : undefined;
  // The decoder didn't keep the order of the members. Fault, so that the caller evaluates the original record.
  if (order === 'lost') throw new Fault(TOO_LARGE);
  const entries =
    order ?? Array.from({ length: container.entries }, (_, entryIndex) => cells.entry(container, entryIndex));
  const { used } = run.arena;
  const entry = new Operand();
  const valueAt = (cell: number): Value =>
    readsEntries ? (valueOf(run, cells.value(cell, entry), true) as Value) : null;
  const keyAt = (cell: number): string => cells.keyOf(cell, entry).toConstant() as string;
  const copy =
    container.kind === LIST ? entries.map(valueAt) : new Map(entries.map((cell) => [keyAt(cell), valueAt(cell)]));
  run.arena.used = used;
  return copy;
}

function operandOf(run: TermRun, result: Result, out: Operand): Operand {
  if (typeof result === 'boolean') return booleanOf(result);
  return isContainer(result)
    ? run.embedded.value(writeCell(run, result as ContainedValue), out)
    : out.setConstant(result);
}

/** Appends a value to the cells that `json(text)` uses too, and returns its cell. */
function writeCell(run: TermRun, value: ContainedValue): number {
  const { tape } = run.embedded;
  const cell = tape.add();
  if (Array.isArray(value)) for (const element of value) writeCell(run, element);
  if (value instanceof Map) {
    for (const [key, inner] of value) {
      const member = writeCell(run, inner);
      tape.keyKinds[member] = SLOT_STRING;
      [tape.keyStarts[member], tape.keyEnds[member]] = writeText(run, key);
    }
  }
  // Adding cells may have replaced the tape's columns.
  const { slots, past } = tape;
  past[cell] = tape.count;
  slots.kinds[cell] = kindOf(value);
  if (typeof value === 'number') slots.numbers[cell] = value;
  if (typeof value === 'string' || typeof value === 'bigint')
    [slots.starts[cell], slots.ends[cell]] = writeText(run, String(value));
  return cell;
}

/** An integer is kept as its digits, as in `json(text)`. */
function kindOf(value: ContainedValue): number {
  switch (typeof value) {
    case 'boolean':
      return value ? SLOT_TRUE : SLOT_FALSE;
    case 'bigint':
      return UNREAD_NUMBER;
    case 'number':
      return SLOT_DOUBLE;
    case 'string':
      return SLOT_STRING;
    default:
      if (value === null) return SLOT_NULL;
      return Array.isArray(value) ? SLOT_ARRAY : SLOT_OBJECT;
  }
}

function writeText({ arena }: TermRun, text: string): [start: number, end: number] {
  const bytes = Buffer.from(text);
  const start = arena.take(bytes.length);
  arena.bytes.set(bytes, start);
  return [start, arena.used];
}
