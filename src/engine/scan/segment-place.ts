/**
 * Opens a segment of a scan, wherever its bytes are: in the task, in a listed partition, or at a path that the request
 * gives.
 */
import { inlineSource } from '../source/inline.js';
import type { OpenedBefore, SegmentSource } from '../source/segment-source.js';
import type { Stores } from '../source/files/store.js';
import type { SegmentSpec } from './plan/spec.js';
import type { SliceTask } from './task.js';

/** Opens segment `index` of the request. `before` is what an earlier slice saw of it. Throws like {@link Stores}. */
export function openSegmentSource(
  stores: Stores,
  { place, isListed, listed, grants }: SegmentSpec,
  index: number,
  { inline, chunk }: Pick<SliceTask, 'inline' | 'chunk'>,
  before: OpenedBefore | null,
): SegmentSource {
  if ('inline' in place) return inlineSource(inline[place.inline]!);
  // A broker's log is empty until its first chunk arrives.
  if ('broker' in place) return inlineSource(chunk?.bytes ?? new Uint8Array(0));
  const { store, path } = place;
  if (isListed !== true) return stores.open(store, path, `/segments/${index}`, before ?? listed, grants);
  return stores.openListed(store, path, '/store', { listed, before: before ?? undefined });
}
