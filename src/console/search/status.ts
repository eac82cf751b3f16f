/**
 * Says in words how far a search has read, and what it couldn't evaluate.
 *
 * Invariant: "No match" appears only if the whole range was read, and the filter could evaluate a fair part of it.
 */
import { ServiceError, WinnowError } from '../../client/client.js';
import { SEARCH_CUT_OFF } from '../../api/search-cut-off.js';
import { counted, countText, heldBackText, sumOf, timeText, zoneText } from '../parts/format.js';
import { messageOf } from '../parts/own-words.js';
import { partKey, type Phase, type SearchReader, type SearchTrouble } from './reading.js';
import type { SearchRun } from './run.js';

export interface StatusText {
  readonly text: string;
  /** `warn` and `bad` mean that matches may be missing, other than pages that the user hasn't scrolled to yet. */
  readonly tone: 'plain' | 'warn' | 'bad';
  /** Why a complete search has no rows. `unjudged`: the filter couldn't evaluate nearly all records. */
  readonly nothing?: 'empty' | 'no match' | 'unjudged';
}

/** If this share of the records can't be evaluated, the codec or a type is wrong, and "no match" would mislead. */
const UNJUDGED_SHARE_HIGH = 0.9;

const ENDINGS: Readonly<Record<Phase, readonly [string, StatusText['tone']]>> = {
  new: ['Searching…', 'plain'],
  reading: ['Searching…', 'plain'],
  paused: ['The table lists more as you scroll.', 'plain'],
  ended: ['Some records were deleted before they were read.', 'warn'],
  spent: ['Stopped at the limit for one request. The rest was not read.', 'warn'],
  stopped: ['Stopped. The rest was not read.', 'warn'],
  'cut off': ['The search was cut off.', 'bad'],
  failed: ['The search failed.', 'bad'],
};

export function statusOf(run: SearchRun, nowMs: number): StatusText {
  const { past, live, isFull, dropped } = run;
  if (live === undefined)
    return statusOfReading(past, isFull ? 'No more fit here. Narrow the search, or export it.' : undefined);
  const { phase, matches, reported, examined, error } = live;
  const isOn = phase === 'new' || phase === 'reading';
  const told = isOn ? reported : matches;
  const read = `${isOn ? '' : boundText(live)}${counted(Math.max(examined, told), 'new record')}`;
  const found = `${counted(told, 'new match', 'new matches')} in ${read}.`;
  if (error !== undefined)
    return {
      text: `Live is off. ${matches > 0 ? `${found} ` : ''}${ENDINGS[phase][0]} ${reasonOf(error)}`,
      tone: 'bad',
    };
  const lag = isOn ? Math.round(run.behindMs(nowMs) / 1000) : 0;
  const { text, tone } = statusOfReading(past, isFull ? 'No more fit here.' : undefined, overlapOf(past, live));
  const parts = [
    `${isOn ? 'Live' : 'Live is stopped'}: ${found}`,
    lag > 0 && `It is ${countText(lag)} s behind. A narrower filter helps it to keep up.`,
    dropped > 0 && `Dropped ${counted(dropped, 'older match', 'older matches')} from view.`,
    live.heldBack.length > 0 && past.heldBack.length === 0 && heldBackText(live.heldBack.length),
    dropped === 0 && past.phase !== 'new' && `Before that: ${text}`,
  ];
  return { text: parts.filter(Boolean).join(' '), tone: !isOn || lag > 0 ? 'warn' : dropped > 0 ? 'plain' : tone };
}

/** Counts the records that arrived between the starts of the two searches. Only `live` delivers their matches. */
function overlapOf(past: SearchReader, live: SearchReader): number {
  const starts = new Map(live.partitions.map((part) => [partKey(part), part.range?.start]));
  return sumOf(
    past.partitions.map((part) => Math.max(0, (part.range?.end ?? 0) - (starts.get(partKey(part)) ?? Infinity))),
  );
}

/** `whyFull` replaces the usual reason for an early end. `overlap` is subtracted from the records read. */
export function statusOfReading(reading: SearchReader, whyFull?: string, overlap: number = 0): StatusText {
  const status = statusOfRecords(reading, whyFull, overlap);
  const doubts = [
    ...listIncompletenessWarnings(reading),
    ...(reading.progress?.warnings ?? []).map(({ hint }) => hint),
  ];
  if (doubts.length === 0) return status;
  return { ...status, text: [status.text, ...doubts].join(' '), tone: status.tone === 'bad' ? 'bad' : 'warn' };
}

/** Says why there may be matches that the search can't give. */
function listIncompletenessWarnings({ heldBack, unsure }: SearchReader): string[] {
  const disorder = `Times are out of order in ${counted(unsure.length, 'partition')}, so more records of the time range may follow its end. To be sure, leave "To" empty.`;
  return [...(heldBack.length > 0 ? [heldBackText(heldBack.length)] : []), ...(unsure.length > 0 ? [disorder] : [])];
}

function statusOfRecords(reading: SearchReader, whyFull: string | undefined, overlap: number): StatusText {
  const { phase, matches, broken, error, progress, options } = reading;
  const examined = Math.max(reading.examined - overlap, matches + broken);
  const found = counted(matches, 'match', 'matches');
  if (phase === 'ended' && reading.deleted === 0 && listIncompletenessWarnings(reading).length > 0)
    return { text: `${found} so far in ${counted(examined, 'record')}.`, tone: 'warn' };
  if (reading.isComplete) {
    const ofTopics = progress?.topics ? ` of ${counted(progress.topics.length, 'topic')}` : '';
    if (matches > 0)
      return {
        text: `${found} in ${examined > 1 && !progress?.is_narrowed ? 'all ' : ''}${counted(examined, 'record')}${ofTopics}.`,
        tone: 'plain',
      };
    const isNarrowed = progress?.is_narrowed === true;
    const where = isNarrowed ? 'range that the filter allows' : rangeName(options);
    if (examined === 0 && isNarrowed)
      return { text: 'No record here has such a partition and offset.', tone: 'plain', nothing: 'no match' };
    if (examined === 0 && options.key !== undefined && options.latest)
      return { text: 'No match.', tone: 'plain', nothing: 'no match' };
    if (examined === 0 && broken === 0) return { text: `This ${where} is empty.`, tone: 'plain', nothing: 'empty' };
    if (reading.leftOut['no_key'] === examined)
      return {
        text: `No record of this ${where} has a key. Turn off "Latest per key".`,
        tone: 'warn',
        nothing: 'unjudged',
      };
    const unjudged = broken + sumOf(Object.values(reading.leftOut));
    if (unjudged >= UNJUDGED_SHARE_HIGH * (examined - reading.unvalidated) && unjudged > 0) {
      const text = `The filter couldn't evaluate ${countText(unjudged)} of ${counted(examined, 'record')}.`;
      return { text, tone: 'warn', nothing: 'unjudged' };
    }
    const whole = progress?.warnings ? '.' : `. The whole ${where} was read.`;
    const judged = unjudged === 0 ? whole : ' that the filter could evaluate.';
    return {
      text: `No match in ${counted(examined - unjudged, 'record')}${ofTopics}${judged}`,
      tone: 'plain',
      nothing: 'no match',
    };
  }
  if (phase === 'reading' && progress?.keys_read !== undefined && matches === reading.reported)
    return { text: `Finding the latest record of each key… ${countText(progress.keys_read)} read.`, tone: 'plain' };
  const [ending, tone] =
    whyFull === undefined || phase === 'ended' || phase === 'reading' ? ENDINGS[phase] : [whyFull, 'warn' as const];
  // Records without a time have the time 0.
  const reached = phase === 'ended' ? undefined : progress?.reached_timestamp;
  const time = !reached
    ? ''
    : `, ${options.order === 'newest' ? 'back' : 'up'} to ${timeText(reached).slice(0, -4)} ${zoneText(reached)}`;
  const parts = [
    progress && `${found} so far in ${boundText(reading)}${readText(reading, overlap)}${time}.`,
    ending,
    error && reasonOf(error),
  ];
  return { text: parts.filter(Boolean).join(' '), tone };
}

function rangeName({ since, until, partitions, offsets, topics }: SearchReader['options']): string {
  if (since ?? until) return 'time range';
  if (topics) return 'range';
  return (partitions ?? offsets) ? 'part of the topic' : 'topic';
}

/** If matches came after the last progress frame, that frame's count of records read is only a lower bound. */
function boundText({ matches, reported }: SearchReader): string {
  return matches > reported ? 'at least ' : '';
}

/** True for a mistake in the filter's text, which another try won't fix. */
export function isFilterError(error: Error | undefined): boolean {
  return error instanceof ServiceError && error.problem.position !== undefined;
}

/** True if the search can't be resumed: the service rejects its continuation token, or the source has changed. */
export function cannotResume(error: Error | undefined): boolean {
  return isContinuationRejected(error) || (error instanceof WinnowError && error.code === 'source_changed');
}

function isContinuationRejected(error: Error | undefined): boolean {
  return error instanceof ServiceError && error.code === 'invalid_request' && error.problem.field === '/continuation';
}

/** Returns an error's text. For a filter error, only its first line, since the editor underlines the position. */
function reasonOf(error: Error): string {
  if (isContinuationRejected(error))
    return "It can't go on, because the service has restarted or another Winnow server answers.";
  // The status line already says that the search was cut off.
  if (!isFilterError(error)) return messageOf(error).replace(`${SEARCH_CUT_OFF} `, '');
  const isOverLimit = (error as ServiceError).problem.limit !== undefined;
  return error.message.split('\n')[0] + (isOverLimit ? '' : ' To find this as text, choose "Plain text".');
}

/** Says how many records were read. Uses offsets if possible, because `examined` also counts read-ahead. */
function readText({ partitions, progress, examined, matches, broken }: SearchReader, overlap: number): string {
  const all = sumOf(partitions.map(({ range }) => (range?.end ?? Number.NaN) - (range?.start ?? 0)));
  const share = progress?.share_read;
  if (Number.isNaN(all) || share === undefined) return counted(Math.max(examined, matches + broken), 'record');
  return `${countText(Math.max(Math.round(share * all) - overlap, matches + broken))} of ${counted(all - overlap, 'record')}`;
}

/** Lists the read errors, without a topic's error that only repeats one of its partitions'. */
export function troublesOf(readings: readonly SearchReader[]): SearchTrouble[] {
  const all = [...new Map(readings.flatMap(({ troubles }) => [...troubles])).values()];
  const told = new Set(
    all.flatMap(({ topic, partition, detail }) => (partition === undefined ? [] : `${topic} ${detail}`)),
  );
  return all.filter(({ topic, partition, detail }) => partition !== undefined || !told.has(`${topic} ${detail}`));
}

/** Among several topics, one of plain text often has all the broken records. */
function whereBroken(readings: readonly SearchReader[]): string {
  const topics = [...new Set(readings.flatMap(({ brokenTopics }) => [...brokenTopics]))];
  if (topics.length === 0) return '';
  return ` in ${topics.length === 1 ? `the topic ${topics[0]}` : counted(topics.length, 'topic')}`;
}

/** Describes, with counts, all that was skipped without being rejected by the filter, such as unreadable records. */
export function describeSkipped(readings: readonly SearchReader[]): string[] {
  const sum = (count: (reading: SearchReader) => number): number => sumOf(readings.map(count));
  const reasons = new Set(readings.flatMap(({ leftOut }) => Object.keys(leftOut)));
  const troubles = troublesOf(readings);
  const topics = new Set(troubles.flatMap(({ topic }) => topic ?? []));
  const partitions = troubles.filter(({ partition }) => partition !== undefined);
  const hasOtherTrouble = troubles.some(({ topic, partition }) => (topic ?? partition) === undefined);
  const counts: (readonly [number, string, string])[] = [
    [sum(({ broken }) => broken), 'unreadable record', whereBroken(readings)],
    ...[...reasons].map((why) => [sum(({ leftOut }) => leftOut[why] ?? 0), 'record', ` left out (${why})`] as const),
    [sum(({ deleted }) => deleted), 'offset', ' deleted unread'],
    [sum(({ tornBytes }) => tornBytes), 'byte', ' of unfinished writes'],
    [topics.size, 'topic', ' not fully read'],
    [partitions.length, 'unreadable partition', ''],
    [Number(hasOtherTrouble), 'problem', ' with decoding'],
  ];
  return counts.filter(([count]) => count > 0).map(([count, what, how]) => counted(count, what) + how);
}
