/**
 * How much memory the pages of one scan may take. A worker ends its slice at that limit, and the main thread reserves
 * the memory before the slice begins (`server/run/page-budget.ts`).
 */
import {
  DELIVERED_BYTES_MAX,
  DELIVERED_BYTES_PER_FILTER,
  DELIVERED_OFFSETS_BYTES_MAX,
  OFFSET_REPLY_BYTES,
  OVERHEAD_PER_FILTER,
  OVERHEAD_PER_RECORD,
  PLAIN_PAGES_BYTES_MAX,
} from '../../../core/limits/page-limits.js';
import type { ScanSpec } from './spec.js';

/**
 * Returns the most that a scan's open pages hold before they are flushed, and at which a slice stops delivering. It is
 * more than one full page, so a scan with one filter is never flushed for its size.
 */
export function openPagesBytesMax(spec: ScanSpec): number {
  if (spec.encoding === 'plain') return PLAIN_PAGES_BYTES_MAX;
  const deliveredBytesMax = hasRecords(spec) ? DELIVERED_BYTES_MAX : DELIVERED_OFFSETS_BYTES_MAX;
  return fullPageBytes(spec) + Math.min(spec.filters.length * DELIVERED_BYTES_PER_FILTER, deliveredBytesMax);
}

/** Returns the most memory that the pages take after a slice, unless one record is larger than `max_reply_bytes`. */
export function estimatePagesBytes(spec: ScanSpec): number {
  const { filters, budgets } = spec;
  const allPagesBytes = budgets.pages === 0 ? Infinity : filters.length * budgets.pages * fullPageBytes(spec);
  // An open page's buffer grows by doubling, and base64 adds a third to a closed page.
  const factor = hasRecords(spec) ? 2 : 1;
  return factor * Math.min(allPagesBytes, openPagesBytesMax(spec)) + filters.length * OVERHEAD_PER_FILTER;
}

function fullPageBytes(spec: ScanSpec): number {
  const { count, max_reply_bytes: replyBytes } = spec.budgets;
  return count * OVERHEAD_PER_RECORD + (hasRecords(spec) ? replyBytes : count * OFFSET_REPLY_BYTES);
}

function hasRecords({ reply }: ScanSpec): boolean {
  return reply === 'records' || reply === 'headers';
}
