/**
 * Compiles an `expression` leaf, a CEL condition such as `size(items) > 3`, into a test. It connects the expression's
 * inputs to the record, and turns its result into match, no match, unknown or a fault.
 */
import { NO_ID } from '../../../codec/walker.js';
import { windowedTextEnd } from '../../../../core/record/key-window.js';
import { type Path, pathKey } from '../../../../core/record/path.js';
import { MARK_KEY_LAST } from '../../../../core/record/record-marks.js';
import {
  SLOT_ARRAY,
  SLOT_MISSING,
  SLOT_OBJECT,
  SLOT_PLAIN,
  SLOT_STRING,
  SLOT_STRING_ESCAPED,
  SLOT_UNSET,
} from '../../../../core/record/slots.js';
import { MATCH, NO_MATCH, UNKNOWN } from '../../../../core/record/truth.js';
import { isUtf8 } from '../../../../core/utf8.js';
import { NO_REASON, type Reason, TOO_DEEP, TOO_LARGE } from '../../../../core/record/verdict.js';
import type { LoweredFilter, ValueSource } from '../../ir.js';
import {
  type ExpressionLeaf,
  loneSearchOf,
  needsValidPayload,
  type RecordField,
  type SearchInput,
  type TermInput,
} from '../../term.js';
import type { KeyValues } from '../key-values.js';
import type { Test, TestResult, TypedReader } from '../leaf-tests.js';
import {
  BYTES,
  FAULT_TOO_LARGE,
  INTEGER,
  IS_ABSENT,
  IS_TOO_LARGE,
  IS_UNSET,
  MISMATCH,
  NO,
  NULL_VALUE,
  Operand,
  operandError,
  TEXT,
  TIME,
  YES,
} from './operand.js';
import type { Payload } from '../payloads.js';
import { FAULTED, isSet, type ProgramRecord, type SlotSource } from '../record.js';
import type { TapeTests } from '../tape-tests.js';
import { headerMap } from './made-containers.js';
import { RecordSearch, type SearchParts } from './record-search.js';
import { termRunFor, type TermRun } from './term-run.js';
import { type CompiledInput, TermCompiler, type TermHook } from './terms.js';

/** The parts of a program that its leaves use. */
export interface ProgramParts extends SearchParts {
  /** Returns the slot that has the value of a filter's leaf. */
  readonly slotFor: (filter: LoweredFilter, source: ValueSource) => readonly [source: SlotSource, slot: number];
  /** Returns a reader of that slot's value with its logical type, or undefined if the filter ignores such types. */
  readonly typedOf: (filter: LoweredFilter, source: ValueSource) => TypedReader | undefined;
  readonly tapeTests: TapeTests;
}

/** With a hook, the expression needn't be a condition, if the hook makes it one. */
export function expressionTest(
  filter: LoweredFilter,
  leaf: ExpressionLeaf,
  parts: ProgramParts,
  hook?: TermHook,
): Test {
  const { record, deps } = parts;
  const lone = loneSearchOf(leaf);
  if (lone !== undefined) return searchTest(filter, lone, parts);
  const run = termRunFor(deps.tape);
  const payload = needsValidPayload(leaf) ? parts.payloadOf(filter).source : null;
  const loads = leaf.inputs.flatMap((input) => loadOf(filter, input, parts) ?? []);
  const searches = leaf.inputs.flatMap((input, at) =>
    input.from === 'search' ? [{ at, test: searchTest(filter, input, parts) }] : [],
  );
  const texts = payload?.texts ?? record.headerTexts;
  // Each input is cached for one evaluation, because finding it in the parsed payload may take long.
  const known = leaf.inputs.map((): Operand | null => null);
  const inputs = leaf.inputs.map((input, at): CompiledInput => {
    if (input.from === 'search') return { value: () => known[at]!, isPresent: () => true };
    const { value, isPresent } = inputOf(filter, input, parts);
    return { value: () => (known[at] ??= value()), isPresent };
  });
  const compiled = new TermCompiler(run, inputs, deps.regex, record, hook).compile(leaf.term);
  // A loop frees the values that were built inside it. These inputs are cached, so they are built before any loop.
  const early = inputs.filter((_, at) => ['key', 'headers'].includes(leaf.inputs[at]!.from));
  const withEarly = (): Operand => {
    for (const input of early) if (input.value() === IS_TOO_LARGE) return IS_TOO_LARGE;
    return compiled();
  };
  const key = leaf.inputs.some(({ from }) => from === 'key') ? parts.keyOf(filter) : null;
  const term = early.length === 0 ? compiled : withEarly;
  return () => {
    if (payload !== null && !payload.isReady && !payload.load()) return FAULTED;
    for (let at = 0; at < loads.length; at++) if ((record.fault = loads[at]!()) !== NO_REASON) return FAULTED;
    for (let at = 0; at < known.length; at++) known[at] = null;
    for (let searchIndex = 0; searchIndex < searches.length; searchIndex++) {
      const { at, test } = searches[searchIndex]!;
      const truth = test();
      if (truth !== MATCH && truth !== NO_MATCH) return truth;
      known[at] = truth === MATCH ? YES : NO;
    }
    const { workLeft } = record;
    const result = run.evaluate(term, texts, leaf.workMax, record);
    record.countWork(Math.max(leaf.workMax - run.workLeft, workLeft - record.workLeft));
    const truth = truthOf(result, record);
    if (truth === UNKNOWN && key?.state === 'unstructured') record.mismatch = true;
    return truth;
  };
}

function searchTest(filter: LoweredFilter, input: SearchInput, parts: ProgramParts): Test {
  const search = new RecordSearch(filter, input, parts, {
    payload: inputOf(filter, { from: 'payload', path: [] }, parts).value,
    payloadCell: parts.tapeTests.finder(filter, { from: 'payload', path: [] }),
    key: inputOf(filter, { from: 'key', keyPath: [] }, parts).value,
  });
  const { record } = parts;
  const { byteWork } = input;
  if (byteWork === undefined) return () => search.test();
  return () => {
    if (!record.spend(byteWork * (record.payloadEnd - record.payloadStart))) {
      record.fault = TOO_LARGE;
      return FAULTED;
    }
    const truth = search.test();
    if (truth === MATCH) record.workLeft += byteWork * search.unreadBytes;
    return truth;
  };
}

function truthOf(result: Operand, record: ProgramRecord): TestResult {
  if (result === NO) return NO_MATCH;
  if (result === YES) return MATCH;
  const { kind } = operandError(result);
  if (kind === MISMATCH) record.mismatch = true;
  if (kind < FAULT_TOO_LARGE) return UNKNOWN;
  record.fault = kind === FAULT_TOO_LARGE ? TOO_LARGE : TOO_DEEP;
  return FAULTED;
}

/** Returns what has to be read for an input besides the payload, if anything. */
function loadOf(filter: LoweredFilter, input: TermInput, parts: ProgramParts): (() => Reason) | null {
  if (input.from === 'key') return parts.keyOf(filter).load;
  if (input.from !== 'record' || input.field !== 'schema_id') return null;
  const { named } = parts.payloadOf(filter);
  return named && (() => (parts.record.isPayloadNull ? NO_REASON : named.findId()));
}

function inputOf(filter: LoweredFilter, input: Exclude<TermInput, SearchInput>, parts: ProgramParts): CompiledInput {
  const out = new Operand();
  const run = termRunFor(parts.deps.tape);
  if (input.from === 'key') return keyInput(parts.keyOf(filter), input.keyPath, run, out);
  if (input.from === 'headers') return { value: headerMap(run, parts.record, parts.deps), isPresent: () => true };
  if (input.from === 'record') {
    const read = RECORD_FIELDS[input.field];
    const named = input.field === 'schema' || input.field === 'schema_id' ? parts.payloadOf(filter).named : null;
    const value = () => read(parts, out, parts.record.isPayloadNull ? null : named);
    return { value, isPresent: () => input.field === 'key' || value() !== IS_ABSENT };
  }
  const [source, slot] = parts.slotFor(filter, input);
  const { slots, record } = source;
  const cellOf = input.from === 'payload' ? parts.tapeTests.finder(filter, input) : null;
  const isPresent = (): boolean => isSet(source, slot);
  if (input.from === 'payload' && input.isBytes && filter.codec === 'text') {
    const value = () =>
      isPresent() ? out.setBytes(BYTES, record.bytes, record.payloadStart, record.payloadEnd) : IS_ABSENT;
    return { isPresent, value };
  }
  return {
    isPresent,
    value() {
      const index = slots.base + slot;
      if ((slots.kinds[index]! & SLOT_PLAIN) < SLOT_ARRAY) return run.taped.scalar(slots, index, out);
      if (cellOf === null) return out.setBytes(BYTES, record.bytes, slots.starts[index]!, slots.ends[index]!);
      const cell = cellOf(run.holdsCells);
      run.holdsCells = true;
      return run.taped.value(cell, out);
    },
  };
}

/** Reads a value in the record's key. It is copied to the tape of `json(text)`, as the main tape is the payload's. */
function keyInput(key: KeyValues, path: Path, { embedded, arena }: TermRun, out: Operand): CompiledInput {
  const slot = key.slots.get(pathKey(path))!;
  const moveText = (kinds: Uint8Array, starts: Int32Array, ends: Int32Array, cell: number): void => {
    const { walker, record } = key.values.texts;
    const length = walker.unescape(record.bytes, starts[cell]!, ends[cell]!);
    ({ start: starts[cell], end: ends[cell] } = arena.copy(walker.unescaped, 0, length, out));
    kinds[cell]! += SLOT_STRING - SLOT_STRING_ESCAPED;
  };
  return {
    isPresent: () => key.state === 'structured' && isSet(key.values, slot),
    value() {
      const { values } = key;
      if (key.state !== 'structured' || (values.slots.kinds[slot]! & SLOT_PLAIN) === SLOT_MISSING)
        return key.state === 'structured' && values.slots.kinds[slot] === SLOT_UNSET ? IS_UNSET : IS_ABSENT;
      embedded.keyWalker = values.texts.walker;
      const { tape } = embedded;
      const first = tape.count;
      values.writeTape(slot, tape);
      const { slots, past, keyKinds, keyStarts, keyEnds } = tape;
      for (let cell = first; cell < tape.count; cell++) {
        const kind = slots.kinds[cell]! & SLOT_PLAIN;
        if (kind === SLOT_STRING_ESCAPED) moveText(slots.kinds, slots.starts, slots.ends, cell);
        if (kind !== SLOT_OBJECT) continue;
        for (let member = cell + 1; member < past[cell]!; member = past[member]!) {
          moveText(keyKinds, keyStarts, keyEnds, member);
        }
      }
      return embedded.value(first, out);
    },
  };
}

const MICROS_PER_SECOND = 1_000_000;

const RECORD_FIELDS: Record<RecordField, (parts: ProgramParts, out: Operand, named: Payload['named']) => Operand> = {
  key(parts, out) {
    const stored = RECORD_FIELDS.stored_key(parts, out, null);
    const textEnd = windowedTextEnd(stored.bytes, stored.start, stored.end);
    return textEnd < 0 ? stored : out.setBytes(TEXT, stored.bytes, stored.start, textEnd);
  },
  stored_key({ record: { marks, bytes, headersStart, headersEnd: end }, deps }, out) {
    if ((marks & MARK_KEY_LAST) === 0) return NULL_VALUE;
    const start = deps.recordKeyStart(bytes, headersStart, end);
    return out.setBytes(isUtf8(bytes, start, end) ? TEXT : BYTES, bytes, start, end);
  },
  offset({ record: { entry } }, out) {
    if (entry === undefined) return IS_ABSENT;
    out.kind = INTEGER;
    out.number = entry.offset;
    return out;
  },
  topic({ record: { topicBytes } }, out) {
    return topicBytes.length === 0 ? IS_ABSENT : out.setBytes(TEXT, topicBytes, 0, topicBytes.length);
  },
  partition({ record: { partition } }, out) {
    out.kind = INTEGER;
    out.number = partition;
    return partition < 0 ? IS_ABSENT : out;
  },
  size({ record: { stored } }, out) {
    out.kind = INTEGER;
    out.number = stored.payloadEnd - stored.payloadStart;
    return out;
  },
  schema(_parts, out, named) {
    const name = named?.typeName() ?? null;
    return name === null ? IS_ABSENT : out.setBytes(TEXT, name, 0, name.length);
  },
  schema_id(_parts, out, named) {
    out.kind = INTEGER;
    out.number = named?.id ?? NO_ID;
    return out.number === NO_ID ? IS_ABSENT : out;
  },
  time({ record: { entry } }, out) {
    if (entry === undefined || entry.timestampHigh + entry.timestampLow === 0) return IS_ABSENT;
    // Long division word by word, because the microseconds may pass 2^53.
    const high = Math.floor(entry.timestampHigh / MICROS_PER_SECOND);
    const micros = (entry.timestampHigh - high * MICROS_PER_SECOND) * 2 ** 32 + entry.timestampLow;
    const low = Math.floor(micros / MICROS_PER_SECOND);
    out.kind = TIME;
    out.number = high * 2 ** 32 + low;
    out.rest = (micros - low * MICROS_PER_SECOND) * 1000;
    return out;
  },
};
