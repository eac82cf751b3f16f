/**
 * Finds a partition's start and end offsets in a log that has no `measure` method, using unfiltered scans of at most
 * one record. That works for every file layout, and gives the offsets that a scan would see.
 */
import { asRefusal, Refusal, refuse } from '../../../core/error-codes.js';
import { DEADLINE_MS_DEFAULT, DEADLINE_MS_MAX, OFFSET_MAX } from '../../../core/limits/limits.js';
import { partsOf, type PlainPage, recordsOf } from '../../../engine/scan/pages/plain-page.js';
import { EVERY_RECORD, type PartitionLocation, type ScanQuery } from '../../../engine/scan/plan/query.js';
import type { Range, WantedRanges } from '../../../connectors/remote/remote-log.js';
import type { StartInput } from '../../../api/scan-request.js';

/** Scans from `start` and returns a page with at most one record. Throws if time runs out. */
type ReadOne = (start: StartInput, reply?: 'headers') => Promise<PlainPage>;

export async function scannedRange(
  readPage: (query: ScanQuery) => Promise<PlainPage>,
  place: PartitionLocation,
  wanted: WantedRanges | undefined,
  isPatient: boolean,
): Promise<Range> {
  const deadlineMs = wanted === undefined ? DEADLINE_MS_DEFAULT : DEADLINE_MS_MAX;
  const budgets = { max_examined: 1, deadline_ms: isPatient ? Infinity : deadlineMs };
  const readOne: ReadOne = async (start, reply) => {
    const page = await readPage({ place, filters: [EVERY_RECORD], start, reply: reply ?? 'offsets', ...budgets });
    if (page.stop !== 'deadline' && page.stop !== 'cancelled') return page;
    return refuse('unavailable', 'This partition was not measured in time. Try again.');
  };
  const { heldBack, ...whole } = await wholeRange(readOne);
  if (wanted === undefined) return whole;
  const { sinceUs, untilUs, wantsNewest } = wanted;
  const start = sinceUs === undefined ? Math.min(whole.start, whole.end) : await offsetAt(readOne, sinceUs, whole.end);
  const end = untilUs === undefined ? whole.end : Math.max(start, await offsetAt(readOne, untilUs, whole.end));
  const newestUs = wantsNewest && (await timeOfLast(readOne));
  const visible = wanted.wantsVisibleEnd && { visibleEnd: whole.end, heldBack };
  const loss = wanted.wantsLoss && start > 0 && start === whole.start && (await lossOf(readOne));
  return { start, end, ...(newestUs !== undefined && { newestUs }), ...visible, ...loss };
}

/**
 * Finds out whether records were deleted from the start of the log, and before which time. A first offset above 0
 * doesn't prove that: compaction or an aborted transaction also causes it, but a scan doesn't count those as skipped.
 */
async function lossOf(readOne: ReadOne): Promise<Pick<Range, 'lostBeforeUs'>> {
  const first = await readOne({ offset: 0 }, 'headers').catch(asRefusal);
  if (first instanceof Refusal || !first.skipped_offsets) return {};
  const [record] = recordsOf(first);
  return { lostBeforeUs: record === undefined ? 0 : Number(partsOf(record).timestamp) };
}

async function wholeRange(readOne: ReadOne): Promise<Range & { readonly heldBack: number }> {
  const first = await readOne('first');
  const end = await endOf(readOne);
  // `next_scan_offset` alone wouldn't do: it may be past markers and aborted records that follow the first record.
  const start = first.offsets?.[0] ?? first.next_scan_offset;
  return { start: start ?? (first.stop === 'corrupt' ? 0 : end), end, heldBack: first.held_back ?? 0 };
}

async function endOf(readOne: ReadOne): Promise<number> {
  // A start beyond all records opens only the newest file, while `last` also walks through the one before it.
  const { stop, frontier } = await readOne({ offset: OFFSET_MAX });
  if (stop === 'end_of_visible' && frontier !== undefined) return frontier + 1;
  const last = await readOne('last');
  if (last.stop === 'corrupt') refuseHidden('the end of the log');
  return last.next_scan_offset ?? (last.frontier ?? -1) + 1;
}

/** Returns the offset of the first record at or after a time, but at most `end`. */
async function offsetAt(readOne: ReadOne, timeUs: number, end: number): Promise<number> {
  const { stop, offsets: [offset] = [] } = await readOne({ timestamp: Math.max(timeUs, 0) });
  if (offset === undefined && stop !== 'end_of_visible') refuseHidden('the place of that time');
  return Math.min(offset ?? Infinity, end);
}

/** Returns the last record's timestamp, or undefined if it can't be read. The offset range is still valid then. */
async function timeOfLast(readOne: ReadOne): Promise<bigint | undefined> {
  const last = await readOne('last', 'headers').catch(asRefusal);
  const [record] = last instanceof Refusal ? [] : recordsOf(last);
  return record && partsOf(record).timestamp;
}

function refuseHidden(what: string): never {
  refuse('source_corrupt', `Damage hides ${what}. Check it with winnow inspect.`);
}
