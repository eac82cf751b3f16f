/** An empty head of a segment. With it, a reader assumes its format's most common layout. */
import type { SegmentHead } from '../../../src/engine/segment/head.js';

export const NO_HEAD = (): SegmentHead => ({ bytes: new Uint8Array(0), length: 0 });
