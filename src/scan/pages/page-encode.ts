/**
 * Encodes a closed page in the form and encoding of the reply (docs/contract/scan-protocol.md §1 "A page").
 *
 * The main thread writes the result to the socket unchanged. It is either one JSON or MessagePack page object, or a
 * frame with its `frame` member (and, in NDJSON, its newline).
 */
import type { EvaluationLimits, LoweredFilter } from '../../filter/ir.js';
import { copyBytes } from '../../core/copy-bytes.js';
import { REGEX_SUBJECT_BYTES_FLOOR } from '../../core/limits/limits.js';
import { commonSubjectBytesMax } from '../../filter/text/pattern-bound.js';
import { type FrameFormat, REPLY_FORMATS } from '../../segment/formats.js';
import type { ReplyFormat } from '../../segment/reply-format.js';
import { pageHead, pageTail, type RecordLists } from '../../wire/msgpack-page.js';
import { packed } from '../../wire/msgpack.js';
import type { StopName } from '../../core/stop-names.js';
import type { Page, PageFault } from '../../wire/page.js';
import type { CompiledFilterEntry } from '../compile/compile.js';
import type { PageBuffers } from './page-buffers.js';
import type { OpenPage } from './page.js';
import type { ReplyEncoding, ScanSpec } from '../plan/spec.js';
import type { FilterTotals } from '../task.js';

/** The members of a page other than its counts and records. */
export interface PageEnding {
  readonly stop: StopName;
  readonly budget?: 'examined' | 'examined_bytes';
  readonly filled_by?: 'count' | 'reply_bytes';
  readonly fault?: PageFault;
  readonly next_scan_offset?: number;
  readonly safe_ack_offset?: number;
  readonly frontier?: number;
  readonly torn_bytes?: number;
  readonly continuation: string;
}

/** Returns the evaluation limits, which a page reports if it has unevaluated records. */
function evaluationLimits(
  { payloadBytesMax, depthMax, root }: LoweredFilter,
  limits: EvaluationLimits,
  page: OpenPage,
): Page['evaluation_limits'] {
  return {
    max_payload_bytes: Math.min(payloadBytesMax, limits.maxPayloadBytes),
    max_depth: depthMax,
    regex_subject_bytes_max: hasOnlyShortRecords(page) ? REGEX_SUBJECT_BYTES_FLOOR : commonSubjectBytesMax(root),
  };
}

/**
 * True if the page's records are too short to reach any regex bound. Such a page reports the floor, which gives the
 * same verdicts and is the only value that the guard of 0.1.0 accepts.
 */
function hasOnlyShortRecords(page: OpenPage): boolean {
  if (page.form !== 'records') return false;
  for (let at = 0; at < page.recordCount; at += 1) {
    if (page.position(at + 1) - page.position(at) > REGEX_SUBJECT_BYTES_FLOOR) return false;
  }
  return true;
}

/** Encodes a page of a filter, with the page's own counts, and closes it. The result is shared or may be transferred. */
export function encodePage(
  {
    spec,
    limits,
    buffers,
  }: { readonly spec: ScanSpec; readonly limits: EvaluationLimits; readonly buffers: PageBuffers },
  { policy, lowered }: Pick<CompiledFilterEntry, 'policy' | 'lowered'>,
  frameFormat: FrameFormat,
  page: OpenPage,
  counts: Omit<FilterTotals, 'pages'>,
  ending: PageEnding,
): Uint8Array {
  const { continuation, ...end } = ending;
  const unevaluated = page.unevaluated();
  const members = {
    ...(spec.framed ? { frame: 'page' } : { request_id: spec.requestId, budgets: spec.budgets }),
    v: 1,
    id: policy.id,
    partition_id: spec.partitionId,
    generation: spec.generation,
    policy: policy.policy,
    ...counts,
    ...end,
    unevaluated,
    ...(unevaluated.length > 0 ? { evaluation_limits: evaluationLimits(lowered, limits, page) } : {}),
  };
  if (page.form === 'records' && spec.encoding === 'msgpack') {
    const tail = pageTail(sealRecords(frameFormat, page), continuation);
    return buffers.join(pageHead(members, frameFormat, page.bytesUsed), page.bytes, page.bytesUsed, tail);
  }
  const object = Object.assign(members, deliveredOf(spec, frameFormat, page), { continuation });
  const encoded = spec.encoding === 'msgpack' ? packed(object) : JSON.stringify(object) + (spec.framed ? '\n' : '');
  page.close();
  const bytes = buffers.forEncoded(Buffer.byteLength(encoded));
  if (typeof encoded === 'string') Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).write(encoded);
  else copyBytes(encoded, bytes, 0);
  return bytes;
}

function deliveredOf(spec: ScanSpec, format: FrameFormat, page: OpenPage): Record<string, unknown> {
  if (page.form === 'count') return {};
  const offsets: number[] = [];
  for (let at = 0; at < page.recordCount; at += 1) offsets.push(page.offset(at));
  if (page.form === 'offsets') return { offsets };
  const records = offsets.map((offset, i) => {
    const hasPayload = page.form === 'records';
    const [start, end] = [page.position(i), page.position(i + 1)];
    return recordObject(REPLY_FORMATS[format], spec.encoding, offset, page.bytes, start, end, hasPayload);
  });
  return { records };
}

/** Finishes records that are sent as raw bytes (stored frames, or batches), and lists where each starts. */
function sealRecords(format: FrameFormat, page: OpenPage): RecordLists {
  const positions: number[] = [];
  const offsets: number[] = [];
  for (let at = 0; at < page.recordCount; at += 1) {
    positions.push(page.position(at));
    offsets.push(page.offset(at));
  }
  const reply = REPLY_FORMATS[format];
  reply.batches?.seal(page.bytes, page.bytesUsed);
  return { positions, offsets, timestamps: reply.timestampsOf(page.bytes, positions) };
}

/**
 * Returns the record at `bytes[start, end)` as an object. JSON pages use this for every record, MessagePack pages only
 * for `reply: headers`. It parses the stored bytes again, a cost that only delivered records pay.
 *
 * `hasPayload` is true if the payload was kept between the frame header and the header block (`reply: records`).
 * Otherwise the payload is left out, but a null one is still reported.
 */
function recordObject(
  format: ReplyFormat,
  encoding: ReplyEncoding,
  offset: number,
  bytes: Uint8Array,
  start: number,
  end: number,
  hasPayload: boolean,
): Record<string, unknown> {
  const record: Record<string, unknown> = { offset, ...format.membersOf(bytes, start, end, hasPayload) };
  for (const name of Object.keys(record)) {
    const value = record[name];
    if (typeof value === 'bigint') record[name] = integer(encoding, value);
    else if (value instanceof Uint8Array) record[name] = binary(encoding, value);
  }
  return record;
}

/** Returns a 64-bit integer as a number if that is exact, otherwise as a string (JSON) or a bigint (MessagePack). */
function integer(encoding: ReplyEncoding, value: bigint): number | string | bigint {
  const double = Number(value);
  if (Number.isSafeInteger(double)) return double;
  return encoding === 'json' ? String(value) : value;
}

/** Returns bytes as base64 (JSON) or as they are (MessagePack). */
function binary(encoding: ReplyEncoding, bytes: Uint8Array): string | Uint8Array {
  if (encoding === 'msgpack') return bytes;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}
