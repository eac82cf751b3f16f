/**
 * Rewrites change events for a view with `as_table`, which copies the matching rows of a database table
 * (docs/guides/copy-part-of-a-table.md). For example, an update that moves a row into the filter becomes a create, and
 * an update that moves a row out becomes a delete or a tombstone. The new record has the offset, timestamp and key of
 * the stored record. The view's fields are hidden in a later step.
 *
 * Invariant: rewriting fails closed. Unless `rewrite` returns NO_REASON (success), there is no record to deliver.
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

/**
 * Shared by all TableRewriters of a thread. That is safe because callers copy each record before the next is written.
 */
const writer = new FrameWriter();
const { out } = writer;
const record = namingRecord();

const NO_BYTES = new Uint8Array(0);

type TableSetting = Pick<RewriterSetting, 'filter' | 'finder' | 'limits'>;

export class TableRewriter {
  /** Where the new record lies in `bytes`. Valid until the next `rewrite` of any TableRewriter on this thread. */
  readonly frame: Frame = writer.frame;
  readonly part = 'payload';
  /** After `rewrite` has failed: a description of the problem, if there is one. */
  detail: string | undefined;
  private readonly setting: TableSetting;
  private readonly editors: Partial<Record<Operation, PartRewriter>> = {};

  constructor(setting: TableSetting) {
    this.setting = setting;
  }

  get bytes(): Uint8Array {
    return out.bytes;
  }

  /** True if the record needs `rewrite`, false if it can be delivered as stored. `outcome` is the filter's result. */
  changes(outcome: Outcome, bytes: Uint8Array, stored: Frame): boolean {
    const { headersStart, headersEnd } = stored;
    if (outcome === AS_CREATE || removesRow(outcome) || this.isFlattenedDelete(bytes, stored)) return true;
    for (let at = headersStart; at < headersEnd; at = fieldEnd(bytes, fieldEnd(bytes, at)))
      if (isKeyHeader(bytes, at + FIELD_HEAD_BYTES, fieldEnd(bytes, at))) return true;
    return false;
  }

  /**
   * Returns NO_REASON on success, or else the reason for the failure. SCHEMA_PENDING means a schema is still loading.
   */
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
      // `record` outlives this call, and must not keep the batch's buffer from being garbage collected.
      record.bytes = NO_BYTES;
    }
  }

  /**
   * In `upsert` mode, detects a delete that `ExtractNewRecordState` has flattened to a JSON null. A filter such as
   * `record.key.id < 7` matches that delete. Unless it becomes a tombstone, consumers would store it as a value.
   */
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
  // An update only becomes a create or a delete if the filter reads the row. For such a filter, `eventPathsOf` returns
  // exactly one location of the event in the payload.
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

/**
 * Copies the key and the headers, except Debezium's headers with the row's other key, which may be another tenant's. If
 * the row is removed, only the headers needed for deserializing are copied: the others describe a version of the row
 * that the consumer isn't allowed to see.
 */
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
