/** The open segments of one slice. */
import type { OpenedBefore, SegmentSource } from '../source/segment-source.js';

type Open = (index: number, before: OpenedBefore | null) => SegmentSource;

/**
 * Opens the segments of one slice. A first slice detects a segment's format, checks a continuation's position in it and
 * then reads it. Opening a file safely takes a dozen system calls, so one file stays open between these steps, but
 * never between slices.
 */
export class SliceSources {
  private readonly open: Open;
  private kept: { readonly index: number; readonly source: SegmentSource } | undefined;

  constructor(open: Open) {
    this.open = open;
  }

  /** Returns a segment that the caller has to close. */
  take(index: number, before: OpenedBefore | null): SegmentSource {
    const { kept } = this;
    if (kept?.index !== index) return this.open(index, before);
    this.kept = undefined;
    return kept.source;
  }

  /** Calls `use` with a segment. The first one stays open, since a pass most often starts there. */
  withSegment<T>(index: number, before: OpenedBefore | null, use: (source: SegmentSource) => T): T {
    const source = this.take(index, before);
    try {
      return use(source);
    } finally {
      if (this.kept === undefined) this.kept = { index, source };
      else source.close();
    }
  }

  close(): void {
    this.kept?.source.close();
    this.kept = undefined;
  }
}
