/** Presents the segments (log files) that a request sends or names as a {@link Log} with the given partition id. */
import { planSegments } from '../../../engine/scan/plan/plan-segments.js';
import type { SegmentInput } from '../../../api/scan-request.js';
import type { Log } from './log.js';

export function givenSegments(segments: readonly SegmentInput[], partition: number): Log {
  return {
    title: 'The request',
    lacksIndex: true,
    neverHoldsBack: true,
    topics: async () => [],
    partitions: async () => [partition],
    open: async ({ place }) => planSegments(segments, place.isolation),
  };
}
