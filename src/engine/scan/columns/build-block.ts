/** Builds one block of the column cache (`block.ts`). This is a worker task of its own, separate from any scan. */
import type { MadeBlock } from './exchange.js';
import { BlockRecorder } from './recorder.js';
import type { Clock } from '../../../core/clock.js';
import { BLOCK_WORK_MS_MAX } from './limits.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import { type CursorMark, startMark } from '../../source/cursor-place.js';
import { CURSOR_DAMAGED, CURSOR_FRAME, CURSOR_SKIPPED } from '../../source/cursor-status.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import type { SegmentSource } from '../../source/segment-source.js';
import type { CompiledScan } from '../compile/compile.js';
import { identifySegment, openCursor } from '../open-segment.js';
import type { BlockReply, BlockTask } from '../task.js';
import { TransactionOutcomes } from '../transaction-outcomes.js';
import type { WorkerColumns } from './worker-columns.js';

export interface BlockBuildDeps {
  readonly columns: WorkerColumns;
  readonly cursor: FrameCursor;
  readonly clock: Clock;
}

/** Returns no block if the segment can't be cached, or has changed since a scan requested the block. */
export function buildBlock(
  { columns, cursor, clock }: BlockBuildDeps,
  scan: CompiledScan,
  source: SegmentSource,
  { segment, block }: BlockTask,
): BlockReply {
  const opened = identifySegment(source, scan.spec, segment);
  const keyed = columns.keyed(scan.spec, segment, source, opened);
  const plan = scan.columns.plan();
  if (keyed === undefined || plan === null || (block ?? keyed).segmentKey !== keyed.segmentKey) return {};
  const { index = 0, leadIn = startMark() } = block ?? {};
  // Ignore this scan's last visible offset: the block also serves scans that may read further.
  const segments = scan.spec.segments.with(segment, {
    ...scan.spec.segments[segment]!,
    lastOffset: OFFSET_MAX,
    isStable: false,
  });
  cursor.readAheadBytes = columns.spanBytes / 8;
  // Only the segment's own markers hold for every scan, so the block ends at a transaction that goes on beyond it.
  const isCommitted = new TransactionOutcomes(segments, () => undefined).judgeOf(segment, source);
  openCursor(cursor, { ...scan.spec, segments }, segment, source, opened, leadIn, 0, isCommitted);

  // The cursor has no prefilter now, so every record has its bytes and is validated, whatever the filters ask for.
  const recording = scan.columns.recording();
  const recorder = new BlockRecorder(plan, recording);
  const made = (): MadeBlock => columns.finish(keyed, index, recorder);
  const endsAtMs = clock.nowMs() + BLOCK_WORK_MS_MAX;
  const { frame } = cursor;
  const mark: CursorMark = startMark();
  for (let isRecording = true; ;) {
    cursor.saveNext(mark);
    const status = cursor.next();
    // A scan that jumped to the end of these rows would not see that their last batch is damaged.
    if (status === CURSOR_DAMAGED && cursor.unpacks && mark.ordinal > 0)
      return { made: columns.finish(keyed, index, new BlockRecorder(plan, recording)) };
    if (status !== CURSOR_FRAME && status !== CURSOR_SKIPPED) break;
    // Scans report the bytes of a torn write, so the block ends there: a scan must not skip them.
    isRecording &&= cursor.skippedBytes === 0;
    if (isRecording && status === CURSOR_FRAME && Math.floor(cursor.framePosition / columns.spanBytes) === index) {
      recording.program.begin(
        cursor.bytes,
        frame.payloadStart,
        frame.payloadEnd,
        frame.headersStart,
        frame.headersEnd,
        frame.marks,
      );
      isRecording = recorder.add(frame, cursor.framePosition);
    }
    if (cursor.nextPosition >= source.length) break;
    // If time runs out, the block stays incomplete. The next build skips the rest of this block's byte range.
    const next = Math.max(
      Math.floor(cursor.nextPosition / columns.spanBytes),
      index + Number(clock.nowMs() >= endsAtMs),
    );
    if (next * columns.spanBytes >= source.length) break;
    if (next > index) return { made: made(), next: { segmentKey: keyed.segmentKey, index: next, leadIn: mark } };
  }
  return { made: made() };
}
