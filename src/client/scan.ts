/**
 * Reads the frames of a streamed scan and yields typed pages (docs/contract/scan-protocol.md §1 "Reply").
 *
 * Invariant: the pages end without an error only after the service's last frame, and only if every filter has seen all
 * its records. With `partial`, a filter may also stop where its continuation gets further.
 */
import type { ErrorCode } from '../core/error-codes.js';
import { faultText } from '../core/record/fault-advice.js';
import { isStuckStop } from '../core/stop-names.js';
import type { BeginFrame, EndFrame, ErrorFrame, ProgressFrame } from '../api/reply-frames.js';
import type { PageFrame } from '../api/page.js';
import { RECORD_FRAMES_TYPE } from '../api/record-types.js';
import type { FilterEntryInput, ScanRequest, SegmentInput } from '../api/scan-request.js';
import type { Connection, Exchange } from './connection.js';
import { documentText } from './document-text.js';
import { ConnectionError, ReplyError, ServiceError, WinnowError } from './errors.js';
import { MsgpackDecoder } from './msgpack-decode.js';
import { encodeMsgpack } from './msgpack-encode.js';
import { type ExpectedPage, parsePage, type ScanPage } from './page.js';
import { wireText } from './wire-text.js';

type Frame = BeginFrame | PageFrame | ProgressFrame | EndFrame | ErrorFrame;

type WireRecord = NonNullable<SegmentInput['records']>[number];
type WireHeader = NonNullable<WireRecord['headers']>[number];
type ExactValue = { kind: 'raw'; value: Uint8Array } | { kind: 'int' | 'uint'; value: bigint };

/** One of a segment's `records`. Give bytes as a `Uint8Array`, and text in `payload_text` or `key_text`. */
export interface ListedRecord extends Omit<WireRecord, 'offset' | 'key' | 'timestamp' | 'headers'> {
  offset: WireRecord['offset'] | bigint;
  key?: Uint8Array | null;
  /** Microseconds since 1970. */
  timestamp?: WireRecord['offset'] | bigint;
  headers?: readonly (Omit<WireHeader, 'value'> & { value: WireHeader['value'] | ExactValue })[];
}

/** The members of a scan's request (docs/contract/scan-protocol.md §1 "Request"). `pages` is 0 by default: no limit. */
export interface ScanOptions extends Omit<ScanRequest, 'segments' | 'filters' | 'sparse'> {
  /** A `filter` is a document or its text, so `` { id: 'eu', ...cel`region == "eu"` } `` is an entry. */
  filters: readonly (Omit<FilterEntryInput, 'filter'> & { filter?: string | object })[];
  segments?: readonly (Omit<SegmentInput, 'records'> & { records?: readonly ListedRecord[] })[];
  /** Throws no error if a budget or a shutdown stops a filter. Read the `stop` of each filter's last page then. */
  partial?: boolean;
}

/** How the filters of a scan ended. */
export type ScanEnd = EndFrame['filters'];

/** The scan failed in the middle of its reply. `filters` says where each filter can resume. */
export class ScanBrokenError extends ServiceError {
  readonly filters: ErrorFrame['filters'];

  constructor({ problem, filters }: ErrorFrame) {
    super(problem);
    this.filters = filters;
  }
}

const STOP_CODES: Readonly<Record<string, ErrorCode>> = {
  budget: 'too_large',
  oversized_record: 'too_large',
  fault: 'conflict',
  corrupt: 'source_corrupt',
};

/** More records may match than the scan's pages have given. Those pages stay valid. */
export class ScanIncompleteError extends WinnowError {
  override readonly name = 'ScanIncompleteError';
  /** Why each filter of the scan stopped, and where it can resume. */
  readonly filters: ScanEnd;

  constructor(stopped: ScanEnd[number], filters: ScanEnd) {
    const message = `The scan is incomplete. Filter ${JSON.stringify(stopped.id)} ${explainStop(stopped)}`;
    const retryable = stopped.stop === 'deadline' || stopped.stop === 'cancelled';
    super(STOP_CODES[stopped.stop] ?? 'unavailable', message, { retryable });
    this.filters = filters;
  }
}

function explainStop({ stop, budget, fault }: ScanEnd[number]): string {
  if (stop === 'oversized_record')
    return `matches record ${fault?.offset}, which needs a larger max_reply_bytes or large_records.`;
  if (stop === 'fault')
    return `can't evaluate record ${fault?.offset}: ${faultText(fault!).replace(/\.$/, '')}. It may need another codec or a schema. Only if it is broken, start after it or give the filter a fault_policy.`;
  if (stop === 'corrupt') return `stopped at damage in segment ${fault?.segment}, at byte ${fault?.position}.`;
  return `was stopped by ${budget ? `the budget for ${budget}` : stop}. Scan again from its continuation. With partial: true, such a stop is no error.`;
}

/** True if the filter has seen all its records. */
export function isComplete({ stop }: ScanEnd[number]): boolean {
  return stop === 'end_of_visible' || stop === 'until';
}

/** Yields every page of a scan, of all its filters, and returns how they ended. Leaving the loop cancels the scan. */
export async function* scanPages(
  connection: Connection,
  { partial, ...request }: ScanOptions,
  signal?: AbortSignal,
): AsyncGenerator<ScanPage, ScanEnd, unknown> {
  // Most matches of a sparse reply are in no page, so this loop would lose them.
  if ('sparse' in request && request.sparse === true)
    throw new WinnowError('invalid_request', 'scan() does not take "sparse". Call scanSparse() instead.');
  const wanted = expectedPageOf(request);
  const exchange = await openScan(connection, request, signal);
  const begun = new Map<string, Pick<ScanPage, 'warnings' | 'hints'>>();
  for await (const frame of readFrames<Frame>(exchange)) {
    if (frame.frame === 'begin') for (const filter of frame.filters) begun.set(filter.id, filter);
    else if (frame.frame === 'page') {
      const first = begun.get(frame.id);
      const all = [...(first?.warnings ?? []), ...(frame.warnings ?? [])];
      const hints = first?.hints ?? frame.hints;
      yield { ...parsePage(frame, wanted), warnings: all.length > 0 ? all : undefined, ...(hints && { hints }) };
      begun.delete(frame.id);
    } else if (frame.frame === 'error') throw new ScanBrokenError(frame);
    else if (frame.frame === 'end') {
      const { filters } = frame;
      const stopped = filters.find(({ stop }) => isStuckStop(stop)) ?? filters.find((one) => !isComplete(one));
      if (stopped === undefined || (partial === true && !isStuckStop(stopped.stop))) return filters;
      throw new ScanIncompleteError(stopped, filters);
    }
  }
  throw new ConnectionError(
    "The scan's reply was cut off before its last frame. Continue from the last page's continuation.",
  );
}

/** Sends the request, and waits for the headers of its streamed reply. */
export function openScan(connection: Connection, request: ScanOptions, signal?: AbortSignal): Promise<Exchange> {
  const body = { ...request, filters: request.filters?.map(toWireEntry), pages: request.pages ?? 0 };
  const packed = request.segments === undefined ? undefined : encodeMsgpack(body);
  // PERF: without records, JSON is faster, because V8 decodes it natively.
  const hasRecords = request.reply !== 'offsets' && request.reply !== 'count';
  const accept = hasRecords ? `${RECORD_FRAMES_TYPE}, application/x-ndjson;q=0.9` : 'application/x-ndjson';
  return connection.open({ method: 'POST', path: '/v1/scan', body, packed, signal }, accept);
}

/** Returns a filter entry as the service takes it, with text in `filter_text`. */
export function toWireEntry(entry: ScanOptions['filters'][number]): object {
  const { filter, ...others } = entry;
  if (filter === undefined || entry.filter_text !== undefined) return entry;
  const text = documentText(filter, entry.dialect);
  // The service's errors can point into a document that is sent as an object. But only text keeps a bigint a number.
  return typeof filter === 'object' && text === wireText(filter) ? entry : { ...others, filter_text: text };
}

export function expectedPageOf(request: ScanOptions): ExpectedPage {
  return {
    partitionId: request.partition_id,
    generation: request.source.generation ?? '',
    isCountOnly: request.reply === 'count',
  };
}

/** Yields the frames of a reply, which aren't checked against `F`, and then ends the exchange. */
export async function* readFrames<F>(exchange: Exchange): AsyncGenerator<F, void, void> {
  try {
    const reader = exchange.response.body?.getReader();
    if (reader === undefined) return;
    const decoder = exchange.hasType(RECORD_FRAMES_TYPE) ? new MsgpackDecoder() : new LineDecoder();
    for (;;) {
      const { done, value } = await exchange.wait(reader.read());
      if (done) return;
      decoder.add(value as Uint8Array);
      for (let frame; (frame = decoder.next()) !== undefined;) yield frame as F;
    }
  } finally {
    exchange.end();
  }
}

/** Decodes the complete lines of a reply in NDJSON while its bytes arrive. */
class LineDecoder {
  private readonly utf8 = new TextDecoder('utf-8', { fatal: true });
  /** The parts of a line are joined only when it is complete, because a page can arrive in hundreds of chunks. */
  private readonly parts: string[] = [];
  /** The last chunk, split at its newlines, in reverse order. */
  private pieces: string[] = [];

  add(chunk: Uint8Array): void {
    this.pieces = this.utf8.decode(chunk, { stream: true }).split('\n').toReversed();
  }

  /** Returns the next frame, or undefined if it needs more bytes. */
  next(): unknown {
    this.parts.push(this.pieces.pop()!);
    if (this.pieces.length === 0) return undefined;
    return parseFrame(this.parts.splice(0).join(''));
  }
}

function parseFrame(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch (cause) {
    throw new ReplyError('The reply has a frame that is not JSON. Check any proxy in between.', { cause });
  }
}
