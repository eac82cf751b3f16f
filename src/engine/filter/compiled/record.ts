/**
 * The current record of a program: where its bytes are, what has been read so far, and how leaves get at the values.
 *
 * The header block, the content type and the payload (per codec) are each read on first use and only once, however many
 * filters need them. docs/contract/codecs.md §1 gives the order of the checks. Bad data is reported as a number,
 * not thrown.
 *
 * Nothing is allocated per record. Slots are never used after a failed read.
 */
import { contentTypesOf, type PayloadCodec } from '../../../core/codecs.js';
import { CONTENT_TYPE_NAMES, SCHEMA_ID_MAX } from '../../../core/record/header-value.js';
import { MARK_NULL_PAYLOAD, MARK_ODD_HEADERS } from '../../../core/record/record-marks.js';
import { SLOT_INTEGER, SLOT_MISSING, SLOT_PLAIN, SLOT_STRING, type Slots } from '../../../core/record/slots.js';
import type { ValueTape } from '../../../core/record/value-tape.js';
import { FOREIGN_CODEC, NO_REASON, type Reason } from '../../../core/record/verdict.js';
import { WorkBudget } from '../work-budget.js';
import type { HeaderReader } from './deps.js';
import type { Unescaper } from './literal-table.js';

/** Supplies the member name `headers` for parsed headers. It isn't in the record's bytes, so `unescape` returns it. */
const HEADERS_KEY = { unescaped: new TextEncoder().encode('headers'), unescape: () => 7 } as const;

/** Codes in the content type header `agdx.ct` that name a codec run 0…8 (docs/contract/codecs.md §1). */
const CONTENT_TYPE_CODE_MAX = 8;

/** Where and when a record was logged. The time is in microseconds, and 0 if the log has none. A `Frame` fits. */
export interface LogEntry {
  readonly offset: number;
  readonly timestampHigh: number;
  readonly timestampLow: number;
}

/** Wraps a counter so that it stays a V8 small integer, which needs no allocation. */
export const COUNT_MASK = 2 ** 30 - 1;

const UNREAD = 0;
const READ = 1;
const BROKEN = 2;

/** The current record, and the work budget of the filter that is being evaluated on it. */
export class ProgramRecord extends WorkBudget {
  bytes: Uint8Array = new Uint8Array(0);
  payloadStart = 0;
  payloadEnd = 0;
  /** Set by a leaf that saw a type it can't compare. It stays set until the next filter is evaluated. */
  mismatch = false;
  /** Like `mismatch`, for a leaf that is unknown because a value, such as a Protobuf `Any`, couldn't be unpacked. */
  dependsOnPacked = false;
  /** Why the last test or `SlotSource.load` failed. */
  fault: Reason = NO_REASON;
  /** The codec code in the last `agdx.ct` header, or −1 if there is none. */
  contentType = -1;
  /** Goes up with every record, so that cached results can be recognised as stale. */
  serial = 0;
  /** Gives access to the text of headers. */
  readonly headerTexts: Texts = new Texts(this, HEADERS_KEY);
  headersStart = 0;
  headersEnd = 0;
  /** True for a tombstone, which has no payload at all, not even an empty one. Every path is then missing. */
  isPayloadNull = false;
  marks = 0;
  entry: LogEntry | undefined;
  /** The topic of the records, and its UTF-8. Empty if they have none. */
  topic = '';
  topicBytes: Uint8Array = new Uint8Array(0);
  /** The partition of the records, or −1 if they have none. */
  partition = -1;
  /** The record as it is stored: this one, or the original if this one holds a decompressed payload. */
  stored: ProgramRecord = this;
  /** True once the payload or the key has turned out to have ciphertext or a packed value (see `leaf-guards.ts`). */
  needsGuards = false;
  readonly headerSlots: Slots;
  /** How often a payload was read, within COUNT_MASK. */
  payloadReads = 0;
  /** The serial number of the record whose whole header block will probably be needed. */
  private wholeSerial = 0;
  private hasOddHeaders = false;
  private allState = UNREAD;
  private contentTypeState = UNREAD;
  private readonly headers: HeaderReader;
  private readonly contentTypeSlot: number;
  private readonly schemaIdSlot: number;
  private readonly isReadWhole: boolean;

  /**
   * Takes the slot of `agdx.ct` and, if some filter has schemas, the slot of `agdx.sid`. `isReadWhole` is true if some
   * filter reads whole header blocks.
   */
  constructor(headers: HeaderReader, contentTypeSlot: number, schemaIdSlot: number, isReadWhole: boolean) {
    super();
    this.headers = headers;
    this.headerSlots = headers.slots;
    this.contentTypeSlot = contentTypeSlot;
    this.schemaIdSlot = schemaIdSlot;
    this.isReadWhole = isReadWhole;
  }

  /**
   * Moves to a record. `marks` flags what the bytes can't show, such as a null payload (`core/record/record-marks.ts`).
   */
  begin(
    bytes: Uint8Array,
    payloadStart: number,
    payloadEnd: number,
    headersStart: number,
    headersEnd: number,
    marks: number,
    entry: LogEntry | undefined,
  ): void {
    this.marks = marks;
    this.entry = entry;
    this.serial += 1;
    this.bytes = bytes;
    this.payloadStart = payloadStart;
    this.payloadEnd = payloadEnd;
    this.headersStart = headersStart;
    this.headersEnd = headersEnd;
    this.isPayloadNull = (marks & MARK_NULL_PAYLOAD) !== 0;
    this.hasOddHeaders = (marks & MARK_ODD_HEADERS) !== 0;
    this.needsGuards = false;
    this.allState = UNREAD;
    this.contentTypeState = UNREAD;
  }

  /** Sets `needsGuards`. A running evaluation will be repeated with guards, so it loses its budget and ends soon. */
  requireGuards(): void {
    if (!this.needsGuards) this.workLeft = 0;
    this.needsGuards = true;
  }

  /** Reads all headers on the first call. Returns false if the block is malformed. */
  hasHeaders(): boolean {
    if (this.allState === UNREAD) {
      const isGood = this.headers.readAll(this.bytes, this.headersStart, this.headersEnd, this.hasOddHeaders);
      this.allState = isGood ? READ : BROKEN;
      if (isGood) this.keepContentType();
    }
    return this.allState === READ;
  }

  /**
   * Reads the content type, and returns false if that fails. It reads as little as possible, but if some filter needs
   * the whole block anyway, it tries that first so that one read serves both.
   */
  isContentTypeJudged(): boolean {
    const isReadWhole = this.isReadWhole || this.wholeSerial === this.serial;
    return (isReadWhole && this.hasHeaders()) || this.hasContentType();
  }

  /** Says that this record needs its whole header block after all. The next one probably does too. */
  expectHeaders(): void {
    this.wholeSerial = this.serial + 1;
  }

  /** The name of `contentType`, such as `avro`. */
  get contentTypeName(): string | undefined {
    return this.contentType < 0 ? undefined : CONTENT_TYPE_NAMES.get(this.contentType);
  }

  /** The writer schema id in the headers, or −1 if there is none. The whole block must have been read. */
  get schemaId(): number {
    const { base, kinds, numbers, high } = this.headers.slots;
    const index = base + this.schemaIdSlot;
    const isId = kinds[index] === SLOT_INTEGER && high[index] === 1 && numbers[index]! <= SCHEMA_ID_MAX;
    return isId ? numbers[index]! : -1;
  }

  /** Reads only the content type, on the first call. Returns false if the part that was read is malformed. */
  private hasContentType(): boolean {
    if (this.contentTypeState === UNREAD && this.headersStart === this.headersEnd) {
      this.contentType = -1;
      this.contentTypeState = READ;
    }
    if (this.contentTypeState === UNREAD) {
      const { contentTypeSlot, bytes, headersStart, headersEnd, hasOddHeaders } = this;
      if (this.headers.readOnly(contentTypeSlot, bytes, headersStart, headersEnd, hasOddHeaders)) {
        this.keepContentType();
      } else {
        this.contentTypeState = BROKEN;
      }
    }
    return this.contentTypeState === READ;
  }

  /** Copies the content type out of its slot, because a later failed read of the whole block invalidates the slots. */
  private keepContentType(): void {
    const { base, kinds, numbers } = this.headers.slots;
    const index = base + this.contentTypeSlot;
    const code = kinds[index] === SLOT_INTEGER ? numbers[index]! : -1;
    this.contentType = code >= 0 && code <= CONTENT_TYPE_CODE_MAX ? code : -1;
    this.contentTypeState = READ;
  }
}

/** Gives access to the text that slots and cells refer to. */
export class Texts {
  readonly record: ProgramRecord;
  /** The parser that filled the slots. Only it can decode their escaped text. */
  walker: Unescaper;
  /** The range of the last text in the bytes that were returned for it. */
  start = 0;
  end = 0;

  constructor(record: ProgramRecord, walker: Unescaper) {
    this.record = record;
    this.walker = walker;
  }

  /** Returns bytes that hold the text in `slots[index]` at `start`…`end`, until the next call. */
  ofValue(slots: Slots, index: number): Uint8Array {
    return this.locate(slots.kinds[index]! & SLOT_PLAIN, slots.starts[index]!, slots.ends[index]!);
  }

  /** Like `ofValue`, for the key of an object's member. */
  ofKey(tape: ValueTape, member: number): Uint8Array {
    return this.locate(tape.keyKinds[member]! & SLOT_PLAIN, tape.keyStarts[member]!, tape.keyEnds[member]!);
  }

  private locate(kind: number, start: number, end: number): Uint8Array {
    const { bytes } = this.record;
    if (kind === SLOT_STRING) {
      this.start = start;
      this.end = end;
      return bytes;
    }
    this.start = 0;
    this.end = this.walker.unescape(bytes, start, end);
    return this.walker.unescaped;
  }
}

/** True if `has` finds the value in `slot`. An unset Protobuf field may have a value all the same. */
export function isSet({ slots, texts }: { readonly slots: Slots; readonly texts: Texts }, slot: number): boolean {
  if ((slots.kinds[slots.base + slot]! & SLOT_PLAIN) === SLOT_MISSING) return false;
  return texts.walker.presenceOf === undefined || texts.walker.presenceOf(slot) === 'set';
}

/** The record can't be evaluated. The reason is in `record.fault`. */
export const FAULTED = 3;

/** Returns a bit for each `agdx.ct` code that is foreign to the codec (docs/contract/codecs.md §1). */
function foreignCodes(codec: PayloadCodec): number {
  const own = contentTypesOf(codec);
  return [...CONTENT_TYPE_NAMES].reduce((bits, [code, name]) => (own.includes(name) ? bits : bits | (1 << code)), 0);
}

/** Reads the payload as one group of filters sees it. The slots are filled only if the result is NO_REASON. */
export type ReadPayload = () => Reason;

/**
 * The slots of the record's headers, or of its payload as one group of filters reads it. A leaf may only use them if
 * `isReady` is true or `load` has returned true.
 */
export class SlotSource {
  readonly record: ProgramRecord;
  readonly slots: Slots;
  readonly texts: Texts;
  /** True while the slots hold this record's values. Header slots are filled before any leaf runs. */
  isReady: boolean;
  private readonly read: ReadPayload | null;
  private readonly foreignCodes: number;
  private readonly values: { readonly isPlain: boolean } | undefined;
  /** Why this record's payload can't be loaded, or NO_REASON if that isn't known. */
  private failure: Reason = NO_REASON;

  /** `read` is null for headers, which have no `values`. `codec` is null if the content type is ignored. */
  constructor(
    slots: Slots,
    texts: Texts,
    read: ReadPayload | null,
    codec: PayloadCodec | null,
    values?: { readonly isPlain: boolean },
  ) {
    this.record = texts.record;
    this.slots = slots;
    this.texts = texts;
    this.read = read;
    this.isReady = read === null;
    this.foreignCodes = codec === null ? 0 : foreignCodes(codec);
    this.values = values;
  }

  /** For `json` and `auto`, right after the payload was loaded: true if all of it was read as JSON. */
  get isPlainJson(): boolean {
    return this.values?.isPlain === true;
  }

  /** True if the record's content type names another codec. It must have been read. */
  get isForeign(): boolean {
    const { contentType } = this.record;
    return contentType >= 0 && ((this.foreignCodes >> contentType) & 1) === 1;
  }

  /** Forgets the previous record. */
  begin(): void {
    this.isReady = this.read === null;
    this.failure = NO_REASON;
  }

  /**
   * Fills the slots from the payload, checking its content type, size, schema and bytes in that order. Returns false if
   * the slots can't be used; `record.fault` then says why. The caller must already have read the headers that the
   * filter needs.
   *
   * A null payload is not a fault in any codec, whatever its headers say. Every path is simply missing.
   */
  load(): boolean {
    const { record } = this;
    if (record.isPayloadNull) {
      this.slots.clearRow();
      this.isReady = true;
      return true;
    }
    record.payloadReads = (record.payloadReads + 1) & COUNT_MASK;
    const result = this.isForeign ? FOREIGN_CODEC : this.failure === NO_REASON ? this.read!() : this.failure;
    this.failure = result;
    this.isReady = result === NO_REASON;
    record.fault = result;
    return this.isReady;
  }
}
