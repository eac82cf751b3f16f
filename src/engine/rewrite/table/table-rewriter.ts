/**
 * Makes the records of a view with `as_table`: creates, deletes and tombstones (docs/guides/copy-part-of-a-table.md).
 * Each has the offset, time and key of the stored one. Fields are hidden afterwards.
 *
 * Invariant: it fails closed. Unless `rewrite` returns NO_REASON, there is no record to deliver.
 */
import { pastByteOrderMark } from '../../../core/record/byte-order-mark.js';
import { compressionOf } from '../../../core/record/compression.js';
import { KEY_HEADERS } from '../../../core/record/key-headers.js';
import { MARK_NULL_PAYLOAD } from '../../../core/record/record-marks.js';
import { PAYLOAD_SCHEMA_HEADERS } from '../../../core/record/schema-headers.js';
import {
  AS_CREATE,
  AS_DELETE,
  AS_TOMBSTONE,
  MALFORMED,
  NO_REASON,
  NOT_REWRITABLE,
  type Outcome,
  type Reason,
} from '../../../core/record/verdict.js';
import { slotsOfHeaders } from '../../filter/compiled/payloads.js';
import { limitsFor } from '../../filter/ir.js';
import { eventPathsOf } from '../../filter/table/conditions.js';
import type { Frame } from '../../segment/frame.js';
import { RewriteFault } from '../fault.js';
import { FIELD_HEAD_BYTES, fieldEnd, FrameWriter, keyEntryStart } from '../frame-writer.js';
import { HEADER_SLOTS, KEPT_IN_REMOVALS, namingRecord } from '../naming-headers.js';
import { PartRewriter } from '../part-rewriter.js';
import type { RewriterSetting } from '../record-rewriter.js';
import { avroEventEditor } from './avro-event.js';
import { eventEdit, type Operation } from './event-edit.js';
import { jsonEventEditor } from './json-event.js';
import { protobufEventEditor } from './protobuf-event.js';

const KEY_HEADER_BYTES: readonly Buffer[] = KEY_HEADERS.map((name) => Buffer.from(name));

/** How Connect's `JsonConverter` writes a delete after `ExtractNewRecordState`, without and with its schema. */
const NULL = Buffer.from('null');
const ENVELOPE_START = Buffer.from('{"schema":{');
const NULL_IN_ENVELOPE = Buffer.from('},"payload":null}');

/** All tables of a thread share them, because each record is copied before the next is written. */
const writer = new FrameWriter();
const { out } = writer;
const record = namingRecord();

const NO_BYTES = new Uint8Array(0);

type TableSetting = Pick<RewriterSetting, 'filter' | 'finder' | 'limits'>;

export class TableRewriter {
  /** The new record, in `bytes`. It lasts until any table's rewriter is called again. */
  readonly frame: Frame = writer.frame;
  readonly part = 'payload';
  /** After a fault: what is wrong, if the rewriter can say. */
  detail: string | undefined;
  private readonly setting: TableSetting;
  private readonly editors: Partial<Record<Operation, PartRewriter>> = {};

  constructor(setting: TableSetting) {
    this.setting = setting;
  }

  get bytes(): Uint8Array {
    return out.bytes;
  }

  /** False if a record that was selected with this outcome can leave as it is stored. */
  changes(outcome: Outcome, bytes: Uint8Array, stored: Frame): boolean {
    const { headersStart, headersEnd } = stored;
    if (outcome === AS_CREATE || removesRow(outcome) || this.isFlattenedDelete(bytes, stored)) return true;
    for (let at = headersStart; at < headersEnd; at = fieldEnd(bytes, fieldEnd(bytes, at)))
      if (isKeyHeader(bytes, at + FIELD_HEAD_BYTES, fieldEnd(bytes, at))) return true;
    return false;
  }

  /** Returns NO_REASON, or why the record can't be made. That may be SCHEMA_PENDING. */
  rewrite(bytes: Uint8Array, stored: Frame, outcome: Outcome): Reason {
    try {
      writer.begin(bytes, stored);
      if (outcome === AS_TOMBSTONE || this.isFlattenedDelete(bytes, stored)) writer.frame.marks |= MARK_NULL_PAYLOAD;
      else if (outcome === AS_CREATE) this.edit('c', bytes, stored);
      else if (outcome === AS_DELETE) this.edit('d', bytes, stored);
      else out.copy(bytes, stored.payloadStart, stored.payloadEnd);
      writer.endPayload();
      copyHeadersAndKey(bytes, stored, removesRow(outcome));
      writer.end();
      return NO_REASON;
    } catch (thrown) {
      if (!(thrown instanceof RewriteFault)) throw thrown;
      this.detail = thrown.detail;
      return thrown.reason;
    } finally {
      // It must not keep a batch of records alive.
      record.bytes = NO_BYTES;
    }
  }

  /** A filter such as `record.key.id < 7` matches such a delete, which readers would then store as a value. */
  private isFlattenedDelete(bytes: Uint8Array, { payloadStart, payloadEnd: end }: Frame): boolean {
    const { asTable, codec } = this.setting.filter;
    if (asTable !== 'upsert' || (codec !== 'auto' && codec !== 'json')) return false;
    const start = codec === 'auto' ? pastByteOrderMark(bytes, payloadStart, end) : payloadStart;
    if (end - start < ENVELOPE_START.length + NULL_IN_ENVELOPE.length) return NULL.compare(bytes, start, end) === 0;
    return (
      NULL_IN_ENVELOPE.compare(bytes, end - NULL_IN_ENVELOPE.length, end) === 0 &&
      ENVELOPE_START.compare(bytes, start, start + ENVELOPE_START.length) === 0
    );
  }

  private edit(op: Operation, bytes: Uint8Array, stored: Frame): void {
    const { payloadStart: start, payloadEnd: end, headersStart, headersEnd, marks } = stored;
    const editor = (this.editors[op] ??= editorOf(op, this.setting));
    record.begin(bytes, start, end, headersStart, headersEnd, marks, stored);
    const reason = editor.rewrite(start, end);
    if (reason === MALFORMED && !editor.wasUnpacked && compressionOf(bytes, start, end) !== undefined)
      throw new RewriteFault(NOT_REWRITABLE, "a compressed payload can't be turned into a create or a delete");
    if (reason !== NO_REASON) throw new RewriteFault(reason, editor.detail);
  }
}

function editorOf(op: Operation, { filter, finder, limits }: TableSetting): PartRewriter {
  // Only a filter that reads the row can tell its two versions apart, and such a filter has one path.
  const edits = eventEdit(op, eventPathsOf(filter.root)[0]!);
  const { maxDepth, isLenientJson = false, maxPayloadBytes } = limitsFor(filter, limits);
  return new PartRewriter({
    isKey: false,
    filter,
    codecs: {
      out,
      json: () => jsonEventEditor(edits, out, { maxDepth, isLenientJson }),
      avro: (schema) => avroEventEditor(schema, edits, out, maxDepth),
      protobuf: (schema) => protobufEventEditor(schema, edits, out, maxDepth),
    },
    record,
    headers: slotsOfHeaders(PAYLOAD_SCHEMA_HEADERS, HEADER_SLOTS),
    finder,
    maxPayloadBytes,
  });
}

/** If the row is removed, the stored headers describe a version that the reader may not see. */
function copyHeadersAndKey(bytes: Uint8Array, stored: Frame, isRemoved: boolean): void {
  const keyStart = keyEntryStart(bytes, stored);
  for (let at = stored.headersStart; at < keyStart;) {
    const nameStart = at + FIELD_HEAD_BYTES;
    const nameEnd = fieldEnd(bytes, at);
    const end = fieldEnd(bytes, nameEnd);
    const stays = isRemoved
      ? KEPT_IN_REMOVALS.memberAt(bytes, nameStart, nameEnd).action === 'keep'
      : !isKeyHeader(bytes, nameStart, nameEnd);
    if (stays) out.copy(bytes, at, end);
    at = end;
  }
  out.copy(bytes, keyStart, stored.headersEnd);
}

function removesRow(outcome: Outcome): boolean {
  return outcome === AS_DELETE || outcome === AS_TOMBSTONE;
}

function isKeyHeader(bytes: Uint8Array, nameStart: number, nameEnd: number): boolean {
  for (const name of KEY_HEADER_BYTES)
    if (name.length === nameEnd - nameStart && name.compare(bytes, nameStart, nameEnd) === 0) return true;
  return false;
}
