/**
 * Builds the `begin`, `progress`, `end` and `error` frames on the main thread
 * (docs/contract/scan-protocol.md §1 "Reply"). Pages aren't built here; they arrive from the workers already encoded.
 */
import type { FilterProgress, ScanBegin, ScanEnd, ScanFailure, ScanStatus } from '../run/sink.js';
import type { BeginFrame, EndFrame, ErrorFrame, LeftOutFrame, ProgressFrame } from '../../api/reply-frames.js';
import { encodeMsgpack } from '../../api/msgpack.js';
import { problemDocument } from '../../api/problem.js';
import type { ScanReplyForm } from './accept.js';

export type ScanReplyFrame = BeginFrame | ProgressFrame | LeftOutFrame | EndFrame | ErrorFrame;

/** Encodes a frame as an NDJSON line or a MessagePack object. No number in a frame exceeds 2^53. */
export function encodeReplyFrame(encoding: ScanReplyForm['encoding'], frame: ScanReplyFrame): Uint8Array {
  return encoding === 'json' ? new TextEncoder().encode(`${JSON.stringify(frame)}\n`) : encodeMsgpack(frame);
}

export function beginFrame({ requestId, budgets, filters }: ScanBegin): BeginFrame {
  return { frame: 'begin', request_id: requestId, budgets, filters: [...filters] };
}

/** Builds the progress frames of one scan. Each lists only the filters that changed since the previous frame. */
export class ProgressReport {
  /** The match count and offset last reported for each filter, by its id. */
  private readonly lastReported = new Map<string, { matched: number; next: number | undefined }>();

  frame({ recordsScanned, bytesScanned, filters }: ScanStatus): ProgressFrame {
    const changed: ProgressFrame['filters'] = [];
    filters.forEach(({ id, totals: { matched }, reached_offset: next }) => {
      const before = this.lastReported.get(id);
      if (before !== undefined && before.matched === matched && before.next === next) return;
      this.lastReported.set(id, { matched, next });
      changed.push({ id, matched, ...(next === undefined ? {} : { next_scan_offset: next }) });
    });
    return { frame: 'progress', records_scanned: recordsScanned, bytes_scanned: bytesScanned, filters: changed };
  }
}

export function endFrame({ filters, others, refused }: ScanEnd, requestId: string): EndFrame {
  return {
    frame: 'end',
    filters: filters.map(({ stop, budget, filled_by, fault, frontier, held_back, ...filter }) => ({
      id: filter.id,
      stop,
      ...(budget === undefined ? {} : { budget }),
      ...(filled_by === undefined ? {} : { filled_by }),
      ...(fault === undefined ? {} : { fault }),
      ...(frontier === undefined ? {} : { frontier }),
      ...(held_back === undefined ? {} : { held_back }),
      totals: filter.totals,
      ...offsets(filter),
      continuation: filter.continuation,
    })),
    ...(others && { others }),
    ...(refused && {
      refused: refused.map(({ id, problem }) => ({ id, problem: problemDocument(problem, requestId) })),
    }),
  };
}

export function errorFrame({ problem, filters }: ScanFailure, requestId: string): ErrorFrame {
  return {
    frame: 'error',
    problem: problemDocument(problem, requestId),
    filters: filters.map((filter) => ({ id: filter.id, ...offsets(filter), continuation: filter.continuation })),
  };
}

function offsets(filter: Pick<FilterProgress, 'next_scan_offset' | 'safe_ack_offset'>) {
  const { next_scan_offset: next, safe_ack_offset: ack } = filter;
  return {
    ...(next === undefined ? {} : { next_scan_offset: next }),
    ...(ack === undefined ? {} : { safe_ack_offset: ack }),
  };
}
