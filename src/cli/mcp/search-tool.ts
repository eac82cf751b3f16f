/** The tool `search`, which finds or counts the matches in one topic or several. */
import * as z from 'zod';
import { WALL_CLOCK } from '../../core/clock.js';
import { refuse } from '../../core/error-codes.js';
import { isBeyondAscii } from '../search/grep/encoding.js';
import { intervalMsOf, microsOf } from '../search/time-options.js';
import { CompactedTopics } from './compacted-topics.js';
import { searchFindings } from './search-findings.js';
import { CODEC, definitionOf, PATHS, SELECT, SOURCE, type Tool } from './tool.js';
import { resolveTopics } from './topic-places.js';

const LIMIT_DEFAULT = 20;

/** The largest `limit`. More records wouldn't fit a reply, however small they are. */
const LIMIT_MAX = 500;

/** About ten payloads of this size fit a reply. */
const VALUE_BYTES_MAX = 2_000;

/** The most names or patterns in `topics`. Each is compared with every topic. */
const PATTERNS_MAX = 100;

const DESCRIPTION = `Finds or counts the records that match a filter, in one topic or several, in the order of time.
Find an id in all topics: ${JSON.stringify({ topics: ['*'], filter: "search('ORD-1042')" })}
Count errors by service: ${JSON.stringify({ topics: ['*logs*'], filter: "level == 'error'", count_by: ['service'] })}
Take the real names and values from the tool fields. Say "none" or "all" only if the reply has is_complete: true, and \
tell the user of its notes. Totals and counts include the earlier replies of the same search. A long payload is cut, \
and the tool record has all of it. If nothing matches, ask the tool why_no_match.`;

const FILTER = `An expression in CEL. The fields of the payload are its variables. Examples:
search('cust-42') finds a string anywhere in the payload, key or headers, and search('timeout', 'i') ignores case
customer.id == 42 && status in ['paid', 'sent']
message.contains('refused') || message.matches('^E[0-9]+')
items.exists(item, item.qty > 10)
record.key == 'A1' && headers['trace-id'] == 'abc'
A string never equals a number. An id may be either, and search() finds both.
A record without the field fails even a test with !=, so use !has(field) for it.`;

const INPUT = z.object({
  topics: z.array(z.string()).min(1).max(PATTERNS_MAX).describe('Names, or patterns in which * stands for any text.'),
  filter: z.string().default('true').describe(FILTER),
  since: z
    .string()
    .optional()
    .describe(
      'From this time on: 2026-01-31T14:30Z, or how long ago: 15m, 2h, 7d. Lines of a file need a field "time".',
    ),
  until: z.string().optional().describe('Before this time, written like since.'),
  read_to_end: z
    .boolean()
    .optional()
    .describe('Leave it out. With until, false is faster, but may miss records that were written late.'),
  key: z
    .string()
    .optional()
    .describe(
      "Only records with this Kafka key, as text. Finds them sooner than record.key. With latest: the key's present value.",
    ),
  latest: z
    .boolean()
    .optional()
    .describe(
      'Search only the last record of each key, and no deleted key. Use it to ask how things are now, in a Kafka ' +
        'topic that has a record for each change, such as a compacted one.',
    ),
  order: z.enum(['oldest', 'newest']).default('oldest').describe('Which records come first.'),
  limit: z
    .int()
    .min(1)
    .max(LIMIT_MAX)
    .optional()
    .describe(`The most records or counts in one reply. Default ${LIMIT_DEFAULT} records, or all counts that fit.`),
  select: SELECT,
  count_by: PATHS.describe(
    'Give no records, but count all matches by their values at these paths, most frequent first. ' +
      'For a plain total, give ["record.topic"].',
  ),
  every: z.string().optional().describe('Count the matches in each interval of this length: 5m, 1h, 1d.'),
  source: SOURCE,
  codec: CODEC,
});

export const SEARCH: Tool<typeof INPUT> = {
  name: 'search',
  title: 'Search or count records',
  description: DESCRIPTION,
  input: INPUT,
  async run(given, { clientFor, codec, hasOtherEncoding }, signal) {
    const { since, until, read_to_end, key, latest, order, limit, select, count_by, every } = given;
    const isCounting = count_by !== undefined || every !== undefined;
    const { place, fits, viewsLeftOut } = await resolveTopics(clientFor(signal), given.topics, given.source);
    const options = {
      ...place,
      filter: definitionOf(given.filter, given.codec ?? codec),
      order,
      ...(since !== undefined && { since: timeOf(since, 'since') }),
      ...(until !== undefined && { until: timeOf(until, 'until') }),
      ...(read_to_end !== undefined && { read_to_end }),
      ...(key !== undefined && { key }),
      ...(latest && { latest }),
      ...(select && { select }),
      ...(count_by && { count_by }),
      ...(every !== undefined && { every_ms: intervalMsOf(every) }),
      ...(!isCounting && { limit: limit ?? LIMIT_DEFAULT, max_value_bytes: VALUE_BYTES_MAX }),
    };
    if (options.since && options.until && options.since >= options.until)
      refuse('invalid_request', `since ${since} is not before until ${until}, so no record lies between them.`);
    const notes = viewsLeftOut.length > 0 ? [`These views are searched only by name: ${viewsLeftOut.join(', ')}.`] : [];
    const compacted = latest ? undefined : new CompactedTopics(fits, clientFor);
    const isWide = isBeyondAscii(given.filter);
    const misread = (): string[] => fits.filter((one) => isWide && hasOtherEncoding?.(one)).map(({ topic }) => topic);
    return searchFindings({ clientFor, options, compacted, countsMax: limit, misread }, signal, notes);
  },
};

export function timeOf(text: string, name: string): Date {
  return new Date(Number(microsOf(text, name, WALL_CLOCK.unixMs()) / 1000n));
}
