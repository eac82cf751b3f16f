/** Checks the times at which a scan starts and ends. */
import { refuse } from '../../../core/error-codes.js';
import { SEGMENT_FORMATS, type SegmentFormatName } from '../../segment/formats.js';
import type { ScanSpec } from './spec.js';
import type { ScanCursorState } from '../task.js';

const U64_MAX = 2n ** 64n - 1n;

export const UNTIL_FIELD = '/until/timestamp';

/** Returns microseconds as decimal text. `format` is that of the first segment, if the request names it. */
export function planTime(given: number | string, format: SegmentFormatName | undefined, field: string): string {
  checkHasTimes(format, field);
  const timestamp = BigInt(given);
  if (timestamp > U64_MAX) {
    refuse('invalid_request', `Timestamp ${timestamp} doesn't fit in 64 bits. Give microseconds since 1970.`, {
      field,
      limit: String(U64_MAX),
      given: String(timestamp),
    });
  }
  return String(timestamp);
}

/**
 * Refuses a scan that starts or ends at a timestamp, if a segment turns out to have no timestamps. `startField` is the
 * JSON pointer of a start by timestamp, if there is one.
 */
export function checkTimestamps(
  spec: ScanSpec,
  startField: string | undefined,
  opened: ScanCursorState['opened'],
): void {
  for (const [index, segment] of opened.entries()) {
    const { lacksTimes } = spec.segments[index]!;
    if (startField !== undefined) checkHasTimes(segment?.format, startField, lacksTimes);
    if (spec.until !== undefined) checkHasTimes(segment?.format, UNTIL_FIELD, lacksTimes);
  }
}

function checkHasTimes(format: SegmentFormatName | undefined, field: string, lacksTimes = false): void {
  if (format === undefined || (SEGMENT_FORMATS[format].hasTimestamps && !lacksTimes)) return;
  const which = lacksTimes ? 'The listed records' : `Records of format ${format}`;
  const way = field === UNTIL_FIELD ? 'Test a field of the payload instead of `until`' : 'Start at an offset instead';
  refuse('invalid_request', `${which} have no timestamps. ${way}.`, { field });
}
