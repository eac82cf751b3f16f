/**
 * The current record of a program: where its bytes are, and which parts have been read so far.
 *
 * The header block, the content type and the payload (per codec) are each read on first use and only once, however many
 * filters need them. docs/contract/laser-filter.md §4 gives the order of the checks. Bad data is reported as a number,
 * not thrown.
 *
 * Nothing is allocated per record. Slots are never used after a failed read.
 */
import { SCHEMA_ID_MAX } from '../../core/header-value.js';
import { MARK_NULL_PAYLOAD, MARK_ODD_HEADERS } from '../../core/record-marks.js';
import { SLOT_INTEGER, type Slots } from '../../core/slots.js';
import { NO_REASON, type Reason } from '../../core/verdict.js';
import type { Texts } from './cell.js';

/** Reads header blocks; the segment formats implement it. Slot `i` gets the value of the reader's key `i`. */
export interface HeaderReader {
  readonly slots: Slots;
  /**
   * Reads and validates the whole block. Returns false if it is malformed; the slots must then not be used. If `isOdd`
   * is true, keys and values may be null or of any length.
   */
  readAll(bytes: Uint8Array, start: number, end: number, isOdd?: boolean): boolean;
  /** Reads one key and skips the other entries without validating them. Returns false if the block is malformed. */
  readOnly(slot: number, bytes: Uint8Array, start: number, end: number, isOdd?: boolean): boolean;
  /**
   * Reads the header blocks of one or more of the rows `[from, end)` of the kernel's frame table, and returns the first
   * row not read. Each result goes into the table's `headerReasons`. Afterwards the current row of slots belongs to
   * `from`, and the other rows follow it. Only available with a kernel.
   */
  readRows?(from: number, end: number): number;
}

/** Supplies the key `headers` for headers on the tape. It isn't in the record's bytes, so it poses as escaped text. */
const HEADERS_KEY = { unescaped: new TextEncoder().encode('headers'), unescape: () => 7 } as const;

/** `agdx.ct` codes that name a codec run 0…8 (docs/contract/laser-filter.md §4). */
const CONTENT_TYPE_CODE_MAX = 8;

const UNREAD = 0;
const READ = 1;
const BROKEN = 2;

export class ProgramRecord {
  bytes: Uint8Array = new Uint8Array(0);
  payloadStart = 0;
  payloadEnd = 0;
  /** Set by a leaf that saw a type it can't compare. It stays set until the next filter is evaluated. */
  mismatch = false;
  /** Why the last test or `SlotSource.load` failed. NO_REASON after a barren payload, which is not a fault. */
  fault: Reason = NO_REASON;
  /** The codec code in the last `agdx.ct` header, or −1 if there is none. */
  contentType = -1;
  /** Goes up with every record, so that cached results can be recognised as stale. */
  serial = 0;
  /** Gives access to the text of headers on the tape. */
  readonly headerTexts: Texts = { record: this, walker: HEADERS_KEY };
  headersStart = 0;
  headersEnd = 0;
  /** True for a tombstone, which has no payload at all, not even an empty one. Every path is then missing. */
  isPayloadNull = false;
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
    this.headers = headers;
    this.contentTypeSlot = contentTypeSlot;
    this.schemaIdSlot = schemaIdSlot;
    this.isReadWhole = isReadWhole;
  }

  /** Moves to a record. `marks` flags what the bytes can't show, such as a null payload (`core/record-marks.ts`). */
  begin(
    bytes: Uint8Array,
    payloadStart: number,
    payloadEnd: number,
    headersStart: number,
    headersEnd: number,
    marks: number,
  ): void {
    this.serial += 1;
    this.bytes = bytes;
    this.payloadStart = payloadStart;
    this.payloadEnd = payloadEnd;
    this.headersStart = headersStart;
    this.headersEnd = headersEnd;
    this.isPayloadNull = (marks & MARK_NULL_PAYLOAD) !== 0;
    this.hasOddHeaders = (marks & MARK_ODD_HEADERS) !== 0;
    this.allState = UNREAD;
    this.contentTypeState = UNREAD;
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
    return (this.isReadWhole && this.hasHeaders()) || this.hasContentType();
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
