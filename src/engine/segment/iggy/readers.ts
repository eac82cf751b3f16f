/**
 * Creates the reader for a detected Iggy layout (`layout.ts`).
 */
import type { BatchReader } from '../batch.js';
import type { FrameReader, ReaderOptions } from '../frame.js';
import { iggyBatchReader } from './batches.js';
import { iggyEarlyReader } from './early-frames.js';
import { iggyReader } from './frames.js';
import type { IggyLayout, IggyPolledLayout } from './layout.js';
import { iggyPolledBatchReader, iggyPolledReader } from './polled.js';

/** Makes a reader of a segment with this layout. */
export function createIggyReader(layout: IggyLayout, options: ReaderOptions): FrameReader | BatchReader {
  switch (layout) {
    case 'frames':
      return iggyReader(options);
    case 'early_frames':
      return iggyEarlyReader(options);
    case 'batches':
      return iggyBatchReader(options);
  }
}

/** Makes a reader of a poll reply whose body has this layout. */
export function createIggyPolledReader(
  { layout, prefixBytes }: IggyPolledLayout,
  given: ReaderOptions,
): FrameReader | BatchReader {
  const options = { ...given, isReply: true };
  switch (layout) {
    case 'frames':
      return iggyPolledReader(options);
    case 'early_frames':
      return iggyPolledBatchReader(prefixBytes, iggyEarlyReader(options), options);
    case 'batches':
      return iggyPolledBatchReader(prefixBytes, iggyBatchReader(options), options);
  }
}
