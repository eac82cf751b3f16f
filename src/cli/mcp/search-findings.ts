/**
 * Makes one request of a search for an MCP tool, and reports what it has found and what it couldn't read.
 *
 * Invariant: totals, counts and notes cover the search from its start, so its last reply alone tells how far to trust it.
 */
import { isRetryable } from '../../client/connection.js';
import type { SearchCount } from '../../client/search-progress.js';
import type { SearchOptions, SearchProblem, SearchRecord, SearchSummary } from '../../client/search.js';
import { objectText } from '../../core/json/object-text.js';
import { NO_KEY } from '../../core/record/verdict.js';
import { KEY_ENCODING } from '../../search/by-key/choice-warnings.js';
import { messageOf } from '../command-output.js';
import type { CompactedTopics } from './compacted-topics.js';
import type { Findings } from './replies.js';
import type { Session } from './tool.js';

/** The timeout of one search request. Many MCP hosts time out a call after 30 or 60 seconds. */
export const DEADLINE_MS = 20_000;

/** The most bad records to describe. With a wrong codec all are bad: the totals count them, and a few show why. */
const EXAMPLES_MAX = 5;

const UNDECODED = "A payload that doesn't decode is in payload_base64. If it is plain text, give the codec text.";
const NOT_UTF8 =
  "Matches may be missing. Only ASCII is found in lines that aren't UTF-8, so search for an ASCII part of the text. " +
  'Such lines, perhaps in Windows-1252, are in:';
const CUT = 'Some values are too long for this list, and `cut` has their start. The tool record has all of them.';
const NO_MATCH =
  'Nothing matched. A misspelt field, or a string compared with a number, looks the same. If the filter names a ' +
  'field, ask the tool why_no_match before you answer.';

export interface ToolSearch extends Pick<Session, 'clientFor'> {
  readonly options: SearchOptions;
  /** Set if the matches are to get a note on compacted topics. */
  readonly compacted?: CompactedTopics | undefined;
  /** The most counts in one reply. */
  readonly countsMax?: number | undefined;
  /** Returns the files that aren't UTF-8, if the filter has non-ASCII text, which can't match there. */
  readonly misread?: () => string[];
}

/** `earlierNotes` are repeated in every reply. */
export async function searchFindings(
  asked: ToolSearch,
  signal: AbortSignal,
  earlierNotes: readonly string[] = [],
): Promise<Findings> {
  const { clientFor, options, compacted, countsMax } = asked;
  const problems: string[] = [];
  // Errors of this request only. Later replies don't repeat them, because a continuation may succeed.
  const failures: string[] = [];
  const examples: string[] = [];
  const examplesMax = EXAMPLES_MAX - (options.after?.totals.broken ?? 0);
  const onProblem = (problem: SearchProblem): void => {
    if (problem.problem !== undefined) problems.push(problemNote(problem));
    else if (problem.reason !== undefined && examples.length < examplesMax) examples.push(problemNote(problem));
  };
  const search = clientFor(signal).search({ ...options, deadline_ms: DEADLINE_MS, signal, onProblem });
  const records: SearchRecord[] = [];
  try {
    for await (const record of search) records.push(record);
  } catch (thrown) {
    // Without the last frame, no continuation fits these records. The same call can be made again.
    if (search.summary === undefined) throw thrown;
    if (hasFailedPermanently(search.summary, thrown)) throw thrown;
    if (search.summary.stop === 'error') failures.push(messageOf(thrown));
  }
  if (records.some((record) => record.payload_base64 ?? record.cut?.['payload_base64'])) problems.push(UNDECODED);
  const summary = search.summary!;
  const { counts, totals, share_read } = summary;
  const notes = [...new Set([...earlierNotes, ...search.warnings.map(({ hint }) => hint), ...problems, ...examples])];
  const withMatches = (summary.topics ?? []).filter((one) => one.totals.matched > 0).map(({ topic }) => topic);
  const misread = asked.misread?.() ?? [];
  const goesOn = hasMore(summary);
  const rest = { ...asked, options: { ...options, after: summary } };
  return {
    items: counts?.map(countText) ?? records.map(recordText),
    itemsMax: counts && countsMax,
    isComplete: isRead(summary) && isExact(summary) && misread.length === 0,
    totals: { ...totals, unvalidated: undefined, share_read },
    notes: [
      ...incompletenessNotes(summary),
      ...failures,
      ...(misread.length > 0 ? [`${NOT_UTF8} ${misread.join(', ')}.`] : []),
      ...((await compacted?.notesOn(withMatches, signal)) ?? []),
      ...emptyResultHints(options, summary, counts ?? records),
      ...notes,
      ...(records.some(({ cut }) => cut !== undefined) ? [CUT] : []),
    ],
    next: goesOn ? (later) => searchFindings(rest, later, notes) : undefined,
    isInterim: goesOn && counts !== undefined,
  };
}

/** True if the whole search failed permanently before its first record, as `latest` does on a file. */
function hasFailedPermanently({ stop, totals, partitions, topics = [] }: SearchSummary, thrown: unknown): boolean {
  const isOfPart = [...topics, ...partitions].some(({ problem }) => problem !== undefined);
  return stop === 'error' && totals.examined === 0 && !isOfPart && !isRetryable(thrown);
}

/** True if a continuation would read more. After an error, look at each partition: a damaged one fails every reply. */
function hasMore({ stop, is_complete, partitions }: SearchSummary): boolean {
  if (stop !== 'error') return stop !== 'end_of_range' && !is_complete;
  return partitions.some(({ problem, range, read }) => problem === undefined && lengthOf(read) < lengthOf(range));
}

function lengthOf(range: SearchSummary['partitions'][number]['range']): number {
  return range === undefined ? 0 : (range.end ?? Infinity) - range.start;
}

/** True if the filter evaluated the whole range. With `latest`, it evaluates nothing if no record has a key. */
function isRead(summary: SearchSummary): boolean {
  const { examined, left_out } = summary.totals;
  return summary.is_complete && left_out[NO_KEY] !== examined;
}

/** True if the items are all that match, and every count is right. */
function isExact({ totals, counts_approximate = false, counts_undecoded = 0, warnings = [] }: SearchSummary): boolean {
  const hasKeyDoubt = warnings.some(({ reason }) => reason === KEY_ENCODING);
  return totals.broken === 0 && !counts_approximate && counts_undecoded === 0 && !hasKeyDoubt;
}

/** Says why there may be more matches than were given. */
function incompletenessNotes(summary: SearchSummary): string[] {
  const { totals, counts, counts_approximate, counts_undecoded = 0 } = summary;
  const { [NO_KEY]: keyless = 0, ...leftOut } = totals.left_out;
  const unjudged = Object.values(leftOut).reduce((sum, count) => sum + count, totals.broken);
  const early = counts
    ? 'These are the counts so far. Those of the next reply include them, so do not add them up.'
    : 'The search has not reached its end. More records may match.';
  return [
    hasMore(summary) && early,
    summary.partitions.some(({ unread }) => unread) && 'Late records from before until may be missing.',
    totals.deleted > 0 && `Offsets that were deleted before they could be read: ${totals.deleted}.`,
    unjudged > 0 && `Records that the filter couldn't evaluate, and that may be what you look for: ${unjudged}.`,
    keyless > 0 && `Records that have no key, and that latest leaves out: ${keyless}.`,
    counts_approximate === true && 'There are too many values. Rare ones are missing, and a count may be too low.',
    counts_undecoded > 0 && `Matches that don't decode, and are counted without their values: ${counts_undecoded}.`,
  ].filter((doubt) => doubt !== false);
}

/** Says where an empty answer may come from a mistake in the call. */
function emptyResultHints(
  { select, count_by }: SearchOptions,
  summary: SearchSummary,
  items: readonly Partial<Pick<SearchRecord, 'values_json' | 'cut'>>[],
): string[] {
  const { matched, examined } = summary.totals;
  if (examined === 0 && summary.is_narrowed && isRead(summary))
    return ['No record in the searched range has such a partition and offset. The topic may have other records.'];
  if (items.length === 0) return matched === 0 && examined > 0 && isRead(summary) ? [NO_MATCH] : [];
  return (select ?? count_by ?? [])
    .filter((path) => items.every(({ values_json, cut }) => (values_json?.[path] ?? cut?.[path]) === undefined))
    .map((path) => `None of these matches has a value at ${path}. The tool fields lists the paths.`);
}

function problemNote({ topic, partition, offset, reason, detail, problem }: SearchProblem): string {
  const known = Object.entries({ topic, partition, offset }).filter(([, value]) => value !== undefined);
  const place = known.map((pair) => pair.join(' ')).join(', ');
  return [place, reason, problem?.detail ?? detail].filter(Boolean).join(': ');
}

function recordText(record: SearchRecord): string {
  const { topic, partition, offset, time, schema, key, key_text, key_window, headers_text } = record;
  const { key_json, payload_json, payload_base64, values_json, is_undecoded, cut } = record;
  return objectText(
    {
      topic,
      partition,
      offset,
      time,
      schema,
      key_base64: key ?? undefined,
      key_text,
      key_window,
      headers_text,
      payload_base64,
      is_undecoded,
      cut,
    },
    { key_value: key_json, payload: payload_json, values: values_json && valuesText(values_json) },
  );
}

function countText({ count, timestamp, values_json }: SearchCount): string {
  const time = timestamp === undefined ? undefined : new Date(timestamp / 1000);
  return objectText({ count, time }, { values: values_json && valuesText(values_json) });
}

function valuesText(values: Readonly<Record<string, string>>): string {
  const members = Object.entries(values).map(([path, json]) => `${JSON.stringify(path)}:${json}`);
  return `{${members.join()}}`;
}
