/**
 * Checks the lists of records in a request, and turns each into a segment of plain frames (docs/contract/formats.md §6).
 * That happens once, where the body is read, so the main thread never sees the records of a large list.
 */
import { Refusal, refuse } from '../../../core/error-codes.js';
import { FRAME_BYTES_MAX, LISTED_RECORDS_MAX, OFFSET_MAX } from '../../../core/limits/limits.js';
import {
  bytesOf,
  contentOf,
  headerOf,
  headersIn,
  integerOf,
  type Members,
  members,
  U64_MAX,
} from '../../../core/record/given-record.js';
import { TEXT_KEY_KIND } from '../../../core/record/header-value.js';
import { type SuspectMember, UnencodedText } from '../../../core/record/unencoded-text.js';
import { FrameWriter, type ListedHeader, type ListedRecord } from './frame-writer.js';

const RECORD_MEMBERS = ['offset', 'payload', 'payload_text', 'key', 'key_text', 'headers', 'timestamp'];
const HEADER_MEMBERS = ['key', 'key_kind', 'value'];
const HIGHEST_OFFSET = BigInt(OFFSET_MAX);

/**
 * What replaces a list in the body. To the request's schema it is an empty list. No caller can forge one, because the
 * lists of JSON and MessagePack have no named members.
 */
export type FramedList = never[] & {
  bytes: Uint8Array;
  /** 0 if no record has a time. */
  readonly firstTime: number;
  readonly doubted: readonly SuspectMember[];
};

export function isFramed(records: unknown): records is FramedList {
  return Array.isArray(records) && 'bytes' in records;
}

/** Stands for the offset of a record that has none. */
export const NO_OFFSET = -1;

export interface UsualRecord extends ListedRecord {
  /** The members that were given in base64, as plain values. They may be text by mistake (`UnencodedText`). */
  readonly given?: Members | undefined;
}

/** Iterates over the records of a list. Each is read once, in order. */
export interface ListReader {
  /** How many records the list is known to have before it is read. */
  readonly count: number;
  /** For a list of unknown length, as in JSON. Called after the first `count` records, and after each further one. */
  hasMore?(): boolean;
  /** The fast path: returns the next record if it is valid and simple. Otherwise it doesn't advance. */
  usual?(): UsualRecord | undefined;
  /** Returns the next record as plain values, unchecked. */
  plain(index: number): unknown;
}

/** The lists of one request. */
export class RecordLists {
  #count = 0;
  #lastOffset = -1;
  readonly #numbersRecords: boolean;

  /** With `numbersRecords`, a record without an offset gets its index in its list. Otherwise it is refused. */
  constructor(numbersRecords = false) {
    this.#numbersRecords = numbersRecords;
  }

  /** Frames the records of the list at `field`, in `buffer` if they fit. */
  frame(field: string, reader: ListReader, buffer: Buffer): FramedList {
    const { count } = reader;
    this.#add(count, field);
    const writer = new FrameWriter(buffer);
    const unencoded = new UnencodedText();
    let firstTime = 0;
    for (let index = 0; index < count || reader.hasMore?.(); index += 1) {
      if (index >= count) this.#add(1, field);
      const usual = reader.usual?.();
      const given = usual === undefined ? reader.plain(index) : usual.given;
      try {
        const record = usual ?? parseRecord(given, this.#numbersRecords);
        if (record.offset === NO_OFFSET) record.offset = this.#numbersRecords ? index : parseOffset(undefined);
        if (given !== undefined) unencoded.note(given as Members);
        this.#checkOrder(record.offset);
        firstTime ||= Number(record.timestamp);
        checkSize(writer.write(record));
      } catch (thrown) {
        throw prefixRefusalField(`${field}/${index}`, thrown);
      }
    }
    return Object.assign([], { bytes: writer.frames, firstTime, doubted: unencoded.doubted });
  }

  #add(count: number, field: string): void {
    this.#count += count;
    if (this.#count <= LISTED_RECORDS_MAX) return;
    const detail = `The request lists ${this.#count} records, but the limit is ${LISTED_RECORDS_MAX}. Send them in several requests.`;
    refuse('too_large', detail, { field, limit: LISTED_RECORDS_MAX, given: this.#count });
  }

  #checkOrder(offset: number): void {
    if (offset <= this.#lastOffset) {
      const detail = `Offset ${offset} follows offset ${this.#lastOffset}. List the records in rising order, each offset once.`;
      refuse('invalid_request', detail, { field: '/offset', given: offset });
    }
    this.#lastOffset = offset;
  }
}

/** Validates a record. The `field` of a refusal is a JSON pointer relative to the record. */
function parseRecord(given: unknown, mayLackOffset: boolean): ListedRecord {
  const record = members(given, '', RECORD_MEMBERS);
  const payload = contentOf(record, '', 'payload', 'payload_text');
  if (payload === undefined)
    refuse('invalid_request', 'A record needs `payload` or `payload_text`. Either may be empty.');
  return {
    offset: mayLackOffset && record['offset'] === undefined ? NO_OFFSET : parseOffset(record['offset']),
    timestamp: integerOf(record['timestamp'] ?? 0n, 0n, U64_MAX, '/timestamp', 'timestamp'),
    key: contentOf(record, '', 'key', 'key_text') ?? null,
    headers: headersIn(record, '').map(parseListedHeader),
    payload,
  };
}

function parseOffset(given: unknown): number {
  return Number(integerOf(given, 0n, HIGHEST_OFFSET, '/offset', 'offset'));
}

/** Validates a header. It accepts `key_kind`, so that the records of a scan's reply can be sent back unchanged. */
export function parseListedHeader(given: unknown, index: number): ListedHeader {
  const field = `/headers/${index}`;
  const header = members(given, field, HEADER_MEMBERS);
  const [key, value] = headerOf(header, field);
  if ((header['key_kind'] ?? TEXT_KEY_KIND) === TEXT_KEY_KIND) return { key, keyKind: TEXT_KEY_KIND, value };
  const keyKind = Number(integerOf(header['key_kind'], 1n, 255n, `${field}/key_kind`, 'key_kind'));
  return { key: keyKind === TEXT_KEY_KIND ? key : bytesOf(key, `${field}/key`), keyKind, value };
}

function checkSize(bytes: number): void {
  if (bytes <= FRAME_BYTES_MAX) return;
  const detail = `The record takes ${bytes} bytes, but the limit is ${FRAME_BYTES_MAX}.`;
  refuse('too_large', detail, { limit: FRAME_BYTES_MAX, given: bytes });
}

/** Prefixes a refusal's `field` with the record's JSON pointer. PERF: so the pointer is built only on failure. */
function prefixRefusalField(record: string, thrown: unknown): unknown {
  if (!(thrown instanceof Refusal)) return thrown;
  const field = record + (thrown.problem.field ?? '');
  return new Refusal({ ...thrown.problem, field, detail: `${field}: ${thrown.problem.detail}` });
}
