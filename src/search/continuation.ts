/**
 * Writes and reads a search's continuation token, which has the position in every partition so a request can resume.
 *
 * The token is JSON, deflated and signed. It contains a scan's token, and so is valid only for the same filter and
 * source, as that token is.
 *
 * A search with `topics` writes `version: 2` and a list of topics. A search of one topic writes no version, and puts
 * the topic's members at the top level.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { domainDigest } from '../core/digest.js';
import { refuse } from '../core/error-codes.js';
import { readSearchToken, writeSearchToken } from '../api/continuation.js';
import { Cursor, type SavedCursor } from './cursor/cursor.js';
import { needsLossWarning } from './miss-warnings.js';
import type { Partitions } from './partitions.js';
import { replyOf, type SearchQuery } from './query.js';
import type { TimeRange } from '../server/samples/ranges.js';
import type { KeyChoice, Loss, SearchedTopic } from './searched-topic.js';

export const CONTINUATION_FIELD = '/continuation';

export interface SearchPosition<Topic> extends TimeRange {
  readonly scanToken: string;
  readonly topics: readonly Topic[];
}

export interface SavedTopic {
  readonly name: string;
  readonly isNew?: true;
  /** The version of the view that the name stood for. */
  readonly view: string | undefined;
  readonly loss?: Loss | undefined;
  readonly keyChoice?: KeyChoice | undefined;
  /** One saved cursor per partition. Empty if the topic's partitions aren't known. */
  readonly rows: readonly SavedCursor[];
}

type OwnMembers = Pick<SavedTopic, 'view' | 'loss' | 'keyChoice' | 'rows'>;

type Saved = Omit<SearchPosition<never>, 'topics'> & { readonly binding: string } & (
    | OwnMembers
    | { readonly version: 2; readonly topics: readonly SavedTopic[] }
  );

export function writePosition(
  keys: readonly Uint8Array[],
  query: SearchQuery,
  { topics: read, ...place }: SearchPosition<Partitions>,
): string {
  const topics = read.map((one) => savedTopicOf(one, needsLossWarning(place.sinceUs, one.topic)));
  const own = query.topics === undefined ? ownMembersOf(topics[0]!) : ({ version: 2, topics } as const);
  const saved: Saved = { ...place, binding: bindingOf(query), ...own };
  return writeSearchToken(keys[0]!, deflateRawSync(JSON.stringify(saved), { level: 1 }));
}

function ownMembersOf({ view, loss, keyChoice, rows }: OwnMembers): OwnMembers {
  return { view, loss, keyChoice, rows };
}

function savedTopicOf({ topic, cursors }: Partitions, keepsLoss: boolean): SavedTopic {
  const { name, isNew, place, loss, hasMatch } = topic;
  const rows = cursors.map((cursor) => cursor.save());
  const keyChoice = topic.keyChoice && { ...topic.keyChoice, ...(hasMatch && { hasMatch }) };
  return { name, ...(isNew && { isNew }), view: place.view?.version, ...(keepsLoss && { loss }), keyChoice, rows };
}

/** Throws `invalid_request` for a token that we didn't sign, and `conflict` for that of another search. */
export function readPosition(
  keys: readonly Uint8Array[],
  query: SearchQuery,
  token: string,
): SearchPosition<SavedTopic> {
  const bytes = readSearchToken(keys, token, CONTINUATION_FIELD);
  const place = JSON.parse(inflateRawSync(bytes).toString()) as Saved;
  const { sinceUs = place.sinceUs, untilUs = place.untilUs } = query;
  if (place.binding !== bindingOf(query) || sinceUs !== place.sinceUs || untilUs !== place.untilUs) {
    refuse(
      'conflict',
      'The continuation belongs to a search with other topics, or another log, order, range or kind of result. Repeat the original request, or start a new search.',
      { field: CONTINUATION_FIELD },
    );
  }
  const topics = 'version' in place ? place.topics : [{ name: query.log.source.topic, ...ownMembersOf(place) }];
  return { sinceUs, untilUs, scanToken: place.scanToken, topics };
}

/** Restores the cursors. Throws `conflict` if the name's view was changed, created or deleted since the token. */
export function cursorsOf({ view, rows }: SavedTopic, topic: SearchedTopic, query: SearchQuery): Cursor[] {
  if (view !== topic.place.view?.version) {
    const detail = 'The continuation is from before a change of the view, or from another topic. Start a new search.';
    refuse('conflict', detail, { field: CONTINUATION_FIELD });
  }
  return rows.map((row) => Cursor.restore(topic, row, query));
}

function bindingOf(query: SearchQuery): string {
  const { log, order = 'oldest', offsets, isInverted = false } = query;
  const partitions = log.partitions?.toSorted((a, b) => a - b);
  const place = [log.store, log.broker, log.isolation ?? 'committed', partitions, offsets?.start, offsets?.end];
  const kind = [order, isInverted, replyOf(query) === 'count', ...(query.readsToEnd === true ? ['to_end'] : [])];
  if (query.latest === true) kind.push('latest');
  if (query.key !== undefined) kind.push(`key ${query.key}`);
  if (query.countBy !== undefined) kind.push(JSON.stringify(query.countBy.rows));
  const names = query.topics === undefined ? [] : [query.topics.names.toSorted()];
  return domainDigest('winnow.search', JSON.stringify([place, ...names, ...kind]));
}
