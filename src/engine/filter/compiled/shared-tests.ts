/**
 * The tests that the index runs once on a record, in place of many filters that have them in common: its checks, and
 * the reading of the values that it looks up (`covers.ts`).
 *
 * The time limit isn't checked while the index selects, so these tests stop after `INDEX_WORK_MAX` work on a record.
 * They then return FAULTED, as for any fault, and the filters are evaluated one by one.
 */
import {
  INDEX_WORK_MAX,
  QUICK_WORK_MAX,
  TERM_WORK,
  UNPACKED_BYTE_WORK,
} from '../../../core/limits/expression-limits.js';
import { SLOT_ARRAY, SLOT_MISSING, SLOT_PLAIN, SLOT_TYPED } from '../../../core/record/slots.js';
import { NO_MATCH, UNKNOWN } from '../../../core/record/truth.js';
import { finishSteps } from '../../../core/steps.js';
import { forEachLeaf, type Leaf, type LoweredFilter, type Predicate, sourcesOf, type ValueSource } from '../ir.js';
import type { CompiledRegex } from '../text/regex.js';
import { lowercase } from '../text/text.js';
import type { Check, KeyKind, Probe, Subject } from './covers.js';
import { expressionTest, type ProgramParts } from './expression/expression-test.js';
import {
  ABSENT,
  BOOLEAN,
  FAULT_TOO_LARGE,
  IS_ABSENT,
  IS_MISMATCH,
  IS_TOO_LARGE,
  LIST,
  NO,
  OBJECT,
  Operand,
  operandError,
  TEXT,
} from './expression/operand.js';
import { isLinear } from './expression/term-faults.js';
import { type TermRun, termRunFor } from './expression/term-run.js';
import type { ValueTest } from './expression/terms.js';
import { unwrap } from './expression/typed-operands.js';
import { checkedBytesOf } from './filter-covers.js';
import { buildKeyTable, isEquality } from './key-tables.js';
import { type Test, type TestResult, textTest } from './leaf-tests.js';
import { FAULTED, type SlotSource } from './record.js';
import { NOWHERE } from './values.js';

/** The parts of a program that its index uses. */
export interface IndexParts extends ProgramParts {
  readonly headers: SlotSource;
  readonly compileLeaf: (filter: LoweredFilter, leaf: Leaf, parts: ProgramParts) => Test;
}

/** The test returns FAULTED for a possible fault, and sets `record.mismatch` for a possible mismatch. */
export function checkTest(filter: LoweredFilter, { leaf, probe, kind }: Check, parts: IndexParts): Test {
  const { record } = parts;
  if (probe !== undefined) return probeTest(filter, probe, kind, parts, createTypeTest(kind, parts));
  // It has no probe. A search, for example, has a separate work budget and may decompress values, so it is never quick.
  if (leaf.node === 'expression') return () => FAULTED;
  let test: Test;
  if (leaf.node === 'text' && leaf.kind === 'regex') {
    // A regex can't fault on a short text, so nothing is searched.
    const compile = (): CompiledRegex => ({ search: () => false });
    const subjectBytesMax = Math.min(parts.deps.regex.subjectBytesMax ?? Infinity, checkedBytesOf(leaf.pattern));
    const regex = { subjectBytesMax, compile, compileBriefly: compile };
    test = textTest(...parts.slotFor(filter, leaf.source), leaf, regex, parts.typedOf(filter, leaf.source));
  } else test = parts.compileLeaf(filter, leaf, parts);
  return () => {
    if (record.work > INDEX_WORK_MAX) return FAULTED;
    record.refillForQuickTest();
    return test();
  };
}

/** The test gives NO for a value that can be compared with any key of this kind. Without a kind, it takes a condition. */
function createTypeTest(kind: KeyKind | undefined, { record }: IndexParts): ValueTest {
  if (kind === undefined) return (value) => (value.kind === BOOLEAN ? NO : operandError(value));
  if (isEquality(kind)) return () => NO;
  const table = finishSteps(buildKeyTable(kind, [], record));
  const sink = { found: (): void => {} };
  return (value) => table.find(value, sink);
}

/**
 * Calls `find`, which is like `KeyTable.find`, with each value of the subject. The test returns NO_MATCH if there is
 * a value wherever one is expected, and `find` gives NO for all. It returns FAULTED if some value may have been left out.
 */
export function subjectTest(
  filter: LoweredFilter,
  subject: Subject,
  kind: KeyKind,
  parts: IndexParts,
  find: ValueTest,
): Test {
  switch (subject.via) {
    case 'term':
      return probeTest(filter, subject, kind, parts, find);
    case 'slot':
      return slotTest(filter, subject.source, parts, subject.ignoresCase ? ignoringCase(find, parts) : find);
    case 'tape':
      return tapeTest(filter, subject.sources, parts, find);
  }
}

function toResult({ kind }: Operand): TestResult {
  return kind < ABSENT ? NO_MATCH : kind < FAULT_TOO_LARGE ? UNKNOWN : FAULTED;
}

function slotTest(filter: LoweredFilter, from: ValueSource, parts: IndexParts, find: ValueTest): Test {
  const [{ slots, texts }, slot] = parts.slotFor(filter, from);
  const readTyped = parts.typedOf(filter, from);
  const run = termRunFor(parts.deps.tape);
  const out = new Operand();
  const scalar = (): Operand => run.taped.scalar(slots, slots.base + slot, out);
  return () => {
    const kind = slots.kinds[slots.base + slot]!;
    const isScalar = (kind & SLOT_PLAIN) < SLOT_ARRAY;
    const value = isScalar ? run.read(scalar, texts) : kind < SLOT_TYPED ? IS_MISMATCH : readTyped!();
    return toResult(value.kind >= ABSENT ? value : find(value));
  };
}

function ignoringCase(find: ValueTest, { record }: IndexParts): ValueTest {
  const lowered = new Operand(TEXT);
  return (value) => {
    // Only `cel` has logical types, and it has no test that ignores case.
    if (value.kind !== TEXT || value.typing !== null) return value.typing === null ? find(value) : IS_TOO_LARGE;
    if (value.end - value.start > QUICK_WORK_MAX) return IS_TOO_LARGE;
    record.countWork(value.end - value.start);
    lowercase(value.bytes, value.start, value.end, lowered);
    return find(lowered);
  };
}

function tapeTest(filter: LoweredFilter, sources: readonly ValueSource[], parts: IndexParts, find: ValueTest): Test {
  const { record, deps } = parts;
  const { tape } = deps;
  const first = sources[0]!;
  const [source, slot] = parts.slotFor(filter, first);
  const { slots } = source;
  const texts = first.from === 'metadata' ? record.headerTexts : source.texts;
  const run = termRunFor(tape);
  const out = new Operand();
  let worst = NO;
  const visitAll = parts.tapeTests.visitor(filter, sources, (cell) => {
    const isScalar = cell !== NOWHERE && (tape.slots.kinds[cell]! & SLOT_PLAIN) < SLOT_ARRAY;
    const value = isScalar ? run.taped.scalar(tape.slots, cell, out) : IS_ABSENT;
    const result = value.kind >= ABSENT ? value : find(value);
    if (result.kind > worst.kind) worst = result;
    record.countWork(TERM_WORK);
  });
  const read = (): Operand => {
    // On the tape, an index also finds a key of an object, so only the slot knows if the value is missing.
    worst = first.from === 'payload' && slots.kinds[slots.base + slot] === SLOT_MISSING ? IS_ABSENT : NO;
    visitAll();
    return worst;
  };
  return () => (record.work > INDEX_WORK_MAX ? FAULTED : toResult(run.read(read, texts)));
}

function probeTest(
  filter: LoweredFilter,
  { leaf, term, isContainer }: Probe,
  kind: KeyKind | undefined,
  parts: IndexParts,
  find: ValueTest,
): Test {
  const { record } = parts;
  const { inputs, workMax } = leaf;
  const findOne = (wrapped: Operand): Operand => {
    const value = unwrap(wrapped);
    return value.kind >= ABSENT ? value : find(value);
  };
  const apply = isContainer ? createEntriesTest(termRunFor(parts.deps.tape), kind === 'string', find) : findOne;
  const test = expressionTest(filter, leaf, parts, { term, apply });
  const key = inputs.some(({ from }) => from === 'key') ? parts.keyOf(filter) : null;
  // `skipRejected` doesn't tell the program a record's offset and time.
  const needsEntry = inputs.some((input) => input.from === 'record' && ['offset', 'time'].includes(input.field));
  return () => {
    if (record.work > INDEX_WORK_MAX || (needsEntry && record.entry === undefined)) return FAULTED;
    record.refillForQuickTest(workMax);
    const truth = test();
    return (key?.unpacked?.length ?? 0) * UNPACKED_BYTE_WORK > QUICK_WORK_MAX ? FAULTED : truth;
  };
}

/** Calls `find` with everything that `in` compares an item with. `seeksText` is true if that item is a text. */
function createEntriesTest(run: TermRun, seeksText: boolean, find: ValueTest): ValueTest {
  const out = new Operand();
  return (container) => {
    // `in` also finds the fields of a Protobuf wrapper itself.
    if (unwrap(container) !== container) return IS_TOO_LARGE;
    if (container.kind !== LIST && container.kind !== OBJECT) return operandError(container);
    if (container.kind === OBJECT && !seeksText) return IS_TOO_LARGE;
    const cells = run.cellsOf(container);
    for (let entryIndex = 0; entryIndex < container.entries; entryIndex++) {
      const cell = cells.entry(container, entryIndex);
      const entry = run.counted(container.kind === LIST ? cells.value(cell, out) : cells.keyOf(cell, out));
      if (entry === IS_TOO_LARGE || (entry.kind < ABSENT && find(entry) === IS_TOO_LARGE)) return IS_TOO_LARGE;
    }
    return NO;
  };
}

/** True if the subtree reads only named headers, and is quick enough to run without checking the time limit. */
export function isQuickOnHeaders(node: Predicate): boolean {
  let holds = true;
  forEachLeaf(node, (leaf) => {
    holds &&= sourcesOf(leaf).every(({ from }) => from === 'header');
    holds &&= leaf.node !== 'expression' || isLinear(leaf.term);
  });
  return holds;
}
