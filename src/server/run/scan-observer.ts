/**
 * The one way to follow a running scan. The audit, the group monitor and the request log's summary are observers.
 *
 * Invariants:
 * - Observers are called synchronously, in the order of their list, and before the data is sent.
 * - If an observer throws, the scan fails and the data is not sent.
 */
import type { Problem } from '../../core/error-codes.js';
import type { PageOut, SliceReply } from '../../engine/scan/task.js';

/** What one slice has produced for the client. */
export type SliceOutput = Pick<SliceReply, 'begin' | 'pages' | 'sparse' | 'sampledForHints'>;

export interface ScanObserver {
  /** Called once for each slice, before any of the slice's frames is sent. */
  beforeSliceSent?(output: SliceOutput): void;
  /** Called for each page of the slice, after every observer's `beforeSliceSent`. */
  beforePageSent?(page: PageOut): void;
  /** Called if the scan is refused before its first frame, for example at a damaged segment. */
  onRefusal?(problem: Problem): void;
}
