/**
 * Looks for a text anywhere in the current record, for `search("…")` (docs/contract/expressions.md).
 *
 * JSON is searched in its raw bytes, so a number matches as it is written. Other codecs are searched on the tape, the
 * parsed form. To report the same fault as the reference evaluator, the order is: headers, payload, key.
 */
import { FILTER_WORK_MAX, PRINT_WORK, TERM_WORK } from '../../../../core/limits/expression-limits.js';
import { isCompressedField, isUnknownBinary } from '../../../../core/record/compression.js';
import { MARK_KEY_LAST } from '../../../../core/record/record-marks.js';
import { SLOT_OBJECT, SLOT_STRING, type Slots } from '../../../../core/record/slots.js';
import { MATCH, NO_MATCH, UNKNOWN } from '../../../../core/record/truth.js';
import { MALFORMED, NO_REASON, type Reason, SCHEMA_PENDING, TOO_LARGE } from '../../../../core/record/verdict.js';
import { isUtf8 } from '../../../../core/utf8.js';
import { type LoweredFilter, mayBeBinaryId } from '../../ir.js';
import { isInCompressed } from '../../text/compressed-fields.js';
import type { SearchInput } from '../../term.js';
import { SoughtText } from '../../text/sought-text.js';
import { WorkBudget } from '../../work-budget.js';
import type { ProgramDeps } from '../deps.js';
import type { KeyValues } from '../key-values.js';
import type { TestResult } from '../leaf-tests.js';
import type { Payload } from '../payloads.js';
import { FAULTED, type ProgramRecord } from '../record.js';
import { BYTES, FAULT_TOO_LARGE, INTEGER, LIST, NO, Operand, TEXT, YES } from './operand.js';
import { TapeSieve } from './tape-sieve.js';
import { printScalar, printWork, shownAs, shownText } from './term-conversions.js';
import { type CompiledTerm, termRunFor, type TermRun } from './term-run.js';
import { asBytes } from './typed-operands.js';

const SPACE = 0x20;
const QUOTE = 0x22;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPEN_OBJECT = 0x7b;

/** The bytes with which a JSON number can begin (including NaN and Infinity), and those with which it can continue. */
const BEGINS_NUMBER = byteSet(/[-\dNI]/);
const IS_IN_NUMBER = byteSet(/[-+.\w]/);

/** The values that a search visits count only toward its own limit, which ends before this budget does. */
const OWN_BUDGET = new WorkBudget(FILTER_WORK_MAX);

function byteSet(pattern: RegExp): Uint8Array {
  return Uint8Array.from({ length: 256 }, (_, byte) => Number(pattern.test(String.fromCharCode(byte))));
}

/** The parts of a program that a search uses. */
export interface SearchParts {
  readonly record: ProgramRecord;
  readonly payloadOf: (filter: LoweredFilter) => Payload;
  readonly keyOf: (filter: LoweredFilter) => KeyValues;
  readonly deps: Pick<ProgramDeps, 'regex' | 'tape' | 'recordKeyStart' | 'someHeader' | 'unpackPayload' | 'limits'>;
}

/** Functions that return the whole payload, its cell on the tape, and the whole decoded key. */
export interface SearchedValues {
  readonly payload: CompiledTerm;
  readonly payloadCell: (keepsCells: boolean) => number;
  readonly key: CompiledTerm;
}

export class RecordSearch {
  private readonly sought: SoughtText;
  private readonly workMax: number;
  private readonly parts: SearchParts;
  private readonly record: ProgramRecord;
  private readonly payload: Payload;
  private readonly mayBeJson: boolean;
  private readonly readsUnknownFields: boolean;
  private readonly key: KeyValues;
  private readonly run: TermRun;
  private readonly inPayload: CompiledTerm;
  private readonly inKey: CompiledTerm;
  private readonly out = new Operand();
  /** Why a part of this record couldn't be read, so that "not found" would be a guess. */
  private unreadReason: Reason = NO_REASON;
  private workLeft = 0;
  /** The bytes of the payload that the last test didn't read, because it found a text in a header or in JSON. */
  unreadBytes = 0;
  private usesSieve = true;
  /** Copies of this record's `bytes` fields that hold compressed data. */
  private compressed: Uint8Array[] | null = null;

  constructor(
    filter: LoweredFilter,
    input: SearchInput,
    parts: SearchParts,
    { payload, payloadCell, key }: SearchedValues,
  ) {
    this.sought = SoughtText.of(input);
    this.workMax = input.workMax;
    this.parts = parts;
    this.record = parts.record;
    this.payload = parts.payloadOf(filter);
    this.mayBeJson = filter.codec === 'auto' || filter.codec === 'json';
    this.key = parts.keyOf(filter);
    this.readsUnknownFields = input.isVersion1 !== true;
    this.run = termRunFor(parts.deps.tape);
    const sieve = new TapeSieve(this.sought, this.run, (value) => this.isInValue(value, 0));
    this.inPayload = () => {
      const { workLeft } = this.run;
      if (this.usesSieve && !sieve.mayContain(payloadCell(false)) && this.compressed === null) return NO;
      this.run.workLeft = workLeft;
      this.compressed = null;
      return this.isInValue(payload(), 0) ? YES : NO;
    };
    this.inKey = () => (this.isInValue(key(), 0) ? YES : NO);
  }

  /** The whole header block must be valid. */
  test(): TestResult {
    this.usesSieve = true;
    this.workLeft = 0;
    const result = this.testOnce();
    if (this.workLeft >= 0) return result;
    // The quick pre-check (`TapeSieve`) may charge more work than the exact search, so retry without it.
    this.usesSieve = false;
    return this.testOnce();
  }

  private testOnce(): TestResult {
    const { record } = this;
    const { source } = this.payload;
    this.unreadReason = NO_REASON;
    this.compressed = null;
    if (!source.isReady && !source.load()) {
      if (record.fault === SCHEMA_PENDING || record.fault === TOO_LARGE) return FAULTED;
      const mayHideText =
        this.payload.named?.lacksSchemas() === true ||
        isUnknownBinary(record.bytes, record.payloadStart, record.payloadEnd);
      if (record.fault !== MALFORMED || mayHideText) this.unreadReason = record.fault;
    }
    this.workLeft = this.workMax;
    const keyStart = this.keyStart();
    const isInHeaders = this.isInHeaders(keyStart);
    this.unreadBytes = isInHeaders ? record.payloadEnd - record.payloadStart : 0;
    const isFound = isInHeaders || this.isInPayload() || (this.workLeft >= 0 && this.isInKey(keyStart));
    record.countWork(this.workMax - this.workLeft);
    record.fault = this.workLeft < 0 ? TOO_LARGE : isFound ? NO_REASON : this.unreadReason;
    if (record.fault !== NO_REASON) return FAULTED;
    return isFound ? MATCH : this.compressed === null ? NO_MATCH : this.testCompressed(this.compressed);
  }

  private testCompressed(fields: readonly Uint8Array[]): TestResult {
    const { record, deps } = this.parts;
    const bytesMax = Math.min(this.workMax, deps.limits.maxPayloadBytes);
    const result = isInCompressed(this.sought, fields, deps.unpackPayload, bytesMax);
    if (typeof result === 'boolean') return result ? MATCH : NO_MATCH;
    record.requireGuards();
    record.dependsOnPacked = true;
    return UNKNOWN;
  }

  /** Returns −1 if the record has no key. */
  private keyStart(): number {
    const { marks, bytes, headersStart, headersEnd } = this.record;
    return (marks & MARK_KEY_LAST) === 0 ? -1 : this.parts.deps.recordKeyStart(bytes, headersStart, headersEnd);
  }

  private isInHeaders(keyStart: number): boolean {
    const { bytes, headersStart, headersEnd } = this.record;
    return this.parts.deps.someHeader(bytes, headersStart, headersEnd, keyStart, this.isInHeader);
  }

  private readonly isInHeader = (slots: Slots): boolean => {
    const { sought, run, out } = this;
    const kind = slots.kinds[0];
    const isBytes = kind === SLOT_STRING || kind === SLOT_OBJECT;
    // True ends the search, and the caller sees that the work is used up.
    if (!this.spend(isBytes ? TERM_WORK + slots.ends[0]! - slots.starts[0]! : PRINT_WORK)) return true;
    if (isBytes) return sought.isInBytes(this.record.bytes, slots.starts[0], slots.ends[0]);
    if (!sought.mayBeInNumber) return false;
    const { isNumber, typing } = run.taped.scalar(slots, 0, out);
    if (!isNumber) return false;
    // Replies print all digits of a 32-bit float, so search both that form and its shortest decimal.
    if (this.isInText(printScalar(out, out, run.arena), 0)) return true;
    return typing !== null && this.isInText(printScalar(typing.meant!, out, run.arena), 0);
  };

  private isInPayload(): boolean {
    const { bytes, payloadStart, payloadEnd, isPayloadNull } = this.record;
    const { source, values, named } = this.payload;
    if (isPayloadNull) return false;
    if (!source.isReady)
      return this.spend(payloadEnd - payloadStart) && this.sought.isIn(bytes, payloadStart, payloadEnd);
    const start = this.mayBeJson ? values.plainStart : -1;
    if (start >= 0) {
      const past = this.spend(payloadEnd - start) ? this.findInJson(bytes, start, payloadEnd) : -1;
      if (past >= 0) this.unreadBytes = payloadEnd - past;
      return past >= 0;
    }
    if (this.isOnTape(this.inPayload)) return true;
    return !values.lacksUnknownFields && named?.someUnknownField(this.isInUnknownField) === true;
  }

  /** True also ends the search if the work is used up, which the caller sees. */
  private readonly isInUnknownField = (content: Uint8Array): boolean =>
    this.readsUnknownFields && (!this.spend(content.length) || this.sought.isInBytes(content));

  /** A quick check on the key's raw bytes, because decoding a key allocates. */
  private mayBeInKey(start: number): boolean {
    const { bytes, headersEnd: end } = this.record;
    if (bytes[start] === OPEN_OBJECT) for (let at = start; at < end; at++) if (bytes[at] === BACKSLASH) return true;
    return this.key.namesSchema(start, end) || this.sought.isInBytes(bytes, start, end);
  }

  private isInKey(start: number): boolean {
    const { key } = this;
    const { bytes, headersEnd: end } = this.record;
    if (start < 0 || !this.spend(end - start) || !this.mayBeInKey(start)) return false;
    const isNamed = key.namesSchema(start, end);
    const fault = isNamed || bytes[start] === OPEN_OBJECT ? key.load() : MALFORMED;
    if (fault === NO_REASON && key.state === 'structured') {
      const { plainStart } = key.values;
      if (plainStart >= 0) return this.findInJson(key.unpacked ?? bytes, plainStart, key.end) >= 0;
      return this.isOnTape(this.inKey) || key.someUnknownField(this.isInUnknownField);
    }
    if (isNamed && fault !== NO_REASON && !mayBeBinaryId(fault, bytes, start, end)) this.unreadReason = fault;
    if (fault === SCHEMA_PENDING) return false;
    return isNamed && key.unpacked ? this.sought.isInBytes(key.unpacked) : this.sought.isInBytes(bytes, start, end);
  }

  /**
   * Returns the end of the first value that has a text, or −1. The JSON must be valid, and the caller must have charged
   * its bytes as work. Member names are not searched.
   */
  private findInJson(bytes: Uint8Array, start: number, end: number): number {
    const { sought, run } = this;
    for (let at = start; at < end;) {
      const first = at++;
      if (bytes[first] === QUOTE) {
        let isEscaped = false;
        for (let byte = bytes[at++]; byte !== QUOTE; byte = bytes[at++]) {
          if (byte !== BACKSLASH) continue;
          isEscaped = true;
          at += 1;
        }
        const past = at;
        while (at < end && bytes[at]! <= SPACE) at += 1;
        if (at < end && bytes[at] === COLON) continue;
        const isFound = isEscaped
          ? this.isInText(run.parser.unescape(bytes, first + 1, past, this.out), 0)
          : sought.isIn(bytes, first + 1, past - 1);
        if (isFound) return past;
      } else if (sought.mayBeInNumber && BEGINS_NUMBER[bytes[first]!] === 1) {
        while (at < end && IS_IN_NUMBER[bytes[at]!] === 1) at += 1;
        if (sought.isIn(bytes, first, at)) return at;
      }
    }
    return -1;
  }

  private isOnTape(term: CompiledTerm): boolean {
    OWN_BUDGET.refill();
    const { kind, number } = this.run.evaluate(term, this.payload.source.texts, this.workLeft, OWN_BUDGET);
    this.workLeft = this.run.workLeft;
    return kind < FAULT_TOO_LARGE && number === 1;
  }

  /** Continues after a match, so that the work charged doesn't depend on the order of an object's members. */
  private isInValue(whole: Operand, depth: number): boolean {
    const { run, sought } = this;
    const { used } = run.arena;
    const typed = run.counted(whole);
    const value = shownAs(typed);
    const meaning = typed.typing?.meaning;
    if (value.kind < INTEGER || value.kind >= FAULT_TOO_LARGE) return false;
    if (meaning?.kind === 'uuid') return sought.isInUuid(value.bytes, value.start, value.end);
    if (value.kind === TEXT) return this.isInText(value, used);
    if (value.kind < LIST) {
      if (!sought.mayBeInNumber || !run.spend(printWork(value))) return false;
      if (meaning?.searchesRawInteger === true && this.isInText(printScalar(typed, this.out, run.arena), used))
        return true;
      return this.isInText(shownText(typed, value, this.out, run.arena), used);
    }
    const { kind, bytes, start, end } = asBytes(value);
    let isFound = kind === BYTES && sought.isInBytes(bytes, start, end);
    if (kind === BYTES && isCompressedField(bytes, start, end))
      (this.compressed ??= []).push(Buffer.from(bytes.subarray(start, end)));
    // Bytes that aren't UTF-8 print as a list of numbers, so those numbers are searched too.
    if (kind === BYTES && isUtf8(bytes, start, end)) return isFound;
    const cells = run.cellsOf(value);
    for (let entryIndex = 0; entryIndex < value.entries && run.workLeft >= 0; entryIndex++) {
      if (this.isInValue(cells.value(cells.entry(value, entryIndex), run.scratchOperand(depth)), depth + 1))
        isFound = true;
      run.arena.used = used;
    }
    return isFound;
  }

  /** Searches a temporary text, and frees the scratch buffer from position `used` on. */
  private isInText({ bytes, start, end }: Operand, used: number): boolean {
    this.run.arena.used = used;
    return this.sought.isIn(bytes, start, end);
  }

  private spend(work: number): boolean {
    return (this.workLeft -= work) >= 0;
  }
}
