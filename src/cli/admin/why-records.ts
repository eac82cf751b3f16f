/**
 * Finds records by offset or by filter, and asks the service what became of each in a view. `winnow view why` and the
 * tool for AI assistants share this code.
 *
 * Invariant: an incomplete search says so in `doubts`, so its result is never mistaken for "no such record".
 */
import type { FilterDefinition } from '../../client/change.js';
import type { Winnow } from '../../client/winnow.js';
import { refuse } from '../../core/error-codes.js';
import type { WhyReply, WhyRequest } from '../../api/view-why.js';
import { messageOf } from '../command-output.js';
import { EXPRESSION_DIALECT } from '../filter-options.js';

/** Most records explained: enough for the events of one order, say. Each costs broker requests about all groups. */
const RECORDS_MAX = 10;

/** The options that the search copies from the view, so that it decodes the source topic in the same way. */
const DECODING_OPTIONS = ['codec', 'schema_refs', 'reader_schema'];

export interface WhyQuery {
  readonly view: string;
  readonly partition?: number | undefined;
  readonly offset?: number | undefined;
  readonly filter?: string | undefined;
  readonly since?: Date | undefined;
  readonly group?: string | undefined;
  readonly deadlineMs?: number;
}

export interface WhyFindings {
  readonly replies: readonly WhyReply[];
  /** Reasons why more records may match than were found. */
  readonly doubts: readonly string[];
}

export const NOTHING_FOUND =
  'No record in the searched range of the base matches. Check the names of the fields and the types of the values. ' +
  'Retention or compaction may also have deleted it.';

export async function askWhy(winnow: Winnow, question: WhyQuery): Promise<WhyFindings> {
  const { view, partition, offset, filter, since, group } = question;
  const isPlace = partition !== undefined && offset !== undefined && (filter ?? since) === undefined;
  if (!isPlace && (filter === undefined || offset !== undefined))
    refuse(
      'invalid_request',
      'Name the record either by its partition and offset alone, or by a filter that finds it.',
    );
  const { places, doubts } = isPlace
    ? { places: [{ partition_id: partition, offset }], doubts: [] }
    : await findRecordOffsets(winnow, question, filter!);
  const replies: WhyReply[] = [];
  for (const place of places)
    replies.push(await winnow.view(view).why({ ...place, ...(group !== undefined && { group }) }));
  return { replies, doubts };
}

async function findRecordOffsets(
  winnow: Winnow,
  { view, partition, since, deadlineMs }: WhyQuery,
  filter: string,
): Promise<{ places: WhyRequest[]; doubts: string[] }> {
  const { stream, topic, revision } = await winnow.view(view).status();
  const decoding = Object.entries(revision?.beside ?? {}).filter(([name]) => DECODING_OPTIONS.includes(name));
  let example = '';
  const search = winnow.search({
    source: { stream, topic },
    broker: stream,
    isolation: 'uncommitted',
    filter: { ...Object.fromEntries(decoding), dialect: EXPRESSION_DIALECT, filter } as FilterDefinition,
    order: 'newest',
    limit: RECORDS_MAX + 1,
    ...(partition !== undefined && { partitions: [partition] }),
    ...(since && { since }),
    ...(deadlineMs !== undefined && { deadline_ms: deadlineMs }),
    onProblem: (one) => {
      if (one.reason !== undefined) example ||= ` One is at partition ${one.partition}, offset ${one.offset}.`;
    },
  });
  const places: WhyRequest[] = [];
  const doubts: string[] = [];
  try {
    for await (const record of search) places.push({ partition_id: record.partition, offset: record.offset });
  } catch (thrown) {
    if (search.summary === undefined) throw thrown;
    const isLate = search.summary.stop === 'deadline';
    doubts.push(isLate ? 'The search ran out of time. Name a partition, or a time to start at.' : messageOf(thrown));
  }
  const { broken, left_out, deleted } = search.summary!.totals;
  const unjudged = Object.values(left_out).reduce((sum, count) => sum + count, broken);
  if (unjudged > 0) doubts.push(`Records that your filter couldn't evaluate: ${unjudged}.${example}`);
  if (deleted > 0) doubts.push(`Offsets that were deleted during the search: ${deleted}.`);
  if (places.length > RECORDS_MAX) doubts.push(`Only the newest ${RECORDS_MAX} matches are shown. Narrow the filter.`);
  return { places: places.slice(0, RECORDS_MAX), doubts };
}
