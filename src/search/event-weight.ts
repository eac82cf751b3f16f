/**
 * Tells how many bytes a match or problem counts towards the size limit of a `records` event. Events must stay quick to
 * process, because the deadline is checked only between two events.
 */
import { compressionOf, isCompressedKey } from '../core/record/compression.js';
import { partsOf } from '../engine/scan/pages/plain-page.js';
import type { Finding } from './cursor/findings.js';
import { EVENT_BYTES } from './limits.js';

/**
 * The most compressed records in one event. The event's consumer still has to decompress them, to as much as 16 MiB
 * each. A lower number would slow down a topic of small compressed records.
 */
const PACKED_PER_EVENT = 16;

export function eventBytesOf({ bytes, record }: Finding): number {
  return record !== undefined && isPacked(record) ? Math.max(bytes, EVENT_BYTES / PACKED_PER_EVENT) : bytes;
}

function isPacked(record: NonNullable<Finding['record']>): boolean {
  const { payload, key } = partsOf(record);
  if (payload && compressionOf(payload, 0, payload.length) !== undefined) return true;
  return key ? isCompressedKey(key, 0, key.length) : false;
}
