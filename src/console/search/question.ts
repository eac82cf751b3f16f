/** Turns what the user typed, and the rest of the URL, into what the service is asked. */
import type { FilterDefinition, PayloadCodec, SearchOptions } from '../../client/client.js';
import { CEL_MARK } from '../../core/filter-mark.js';
import { shellWord } from '../../core/shell-word.js';
import { readUserTime } from '../../core/time-text.js';
import { textSearch } from '../cel/literals.js';
import { operandOf } from '../cel/parts.js';
import type { Params } from '../parts/address.js';
import { membersOf, type ShownPlace } from '../parts/place.js';
import { escapeOf } from '../records/hidden.js';

/** The text of the filter box. `as` is `text` or `filter` if it overrides the guess. */
export type FilterBoxText = { readonly q: string; readonly as: string | undefined };

export type SearchQuestion = Pick<
  SearchOptions,
  'source' | 'store' | 'broker' | 'partitions' | 'order' | 'since' | 'until'
> & {
  readonly filter: FilterDefinition;
};

export function isPlainText({ q, as }: FilterBoxText): boolean {
  const looksLikeFilter = CEL_MARK.test(q) || /^\s*(?:true|false)\s*$/.test(q);
  return q.trim() !== '' && (as === 'text' || (as !== 'filter' && !looksLikeFilter));
}

/** Sets `as` only if the guess would be wrong. */
export function typedAs(as: 'text' | 'filter', q: string): FilterBoxText {
  return { q, as: isPlainText({ q, as }) === isPlainText({ q, as: undefined }) ? undefined : as };
}

/** Returns CEL, or nothing for an empty box. */
export function expressionOf(typed: FilterBoxText): string {
  if (isPlainText(typed)) return textSearch(typed.q);
  return typed.q.trim() === '' ? '' : typed.q;
}

export function filterOf(typed: FilterBoxText, codec: string | undefined): FilterDefinition {
  // The service refuses a codec that it doesn't know.
  return { dialect: 'cel', filter: expressionOf(typed) || 'true', ...(codec && { codec: codec as PayloadCodec }) };
}

/** Returns a filter that selects only what both select. */
export function narrowed(typed: FilterBoxText, condition: string): FilterBoxText {
  const [before, added] = [operandOf(expressionOf(typed)), operandOf(condition)];
  if (before === '') return typedAs('filter', condition);
  const isThere = before === added || before.endsWith(` && ${added}`);
  return typedAs('filter', isThere ? before : `${before} && ${added}`);
}

/** Throws if a time or a partition can't be read, because a search without it would be wider than asked. */
export function questionOf(place: ShownPlace, params: Params, nowMs: number): SearchQuestion {
  const typed = { q: params['q'] ?? '', as: params['as'] };
  const [since, until] = [timeOf(params['since'], nowMs), timeOf(params['until'], nowMs)];
  if (since !== undefined && until !== undefined && since >= until)
    throw new Error('The time range ends before it starts. Choose another.');
  const { partitions } = params;
  if (partitions && !/^\d{1,9}(,\d{1,9})*$/.test(partitions))
    throw new Error(`"${partitions}" is not a list of partitions such as 0,2.`);
  return {
    ...membersOf(place),
    ...(partitions && { partitions: partitions.split(',').map(Number) }),
    // Only `all` reports every broken record. Text is also found in those, so it can take the faster way.
    filter: { ...filterOf(typed, params['codec']), validate: isPlainText(typed) ? 'candidates' : 'all' },
    order: params['order'] === 'oldest' && !isLive(params) ? 'oldest' : 'newest',
    ...(since && { since }),
    ...(until && { until }),
  };
}

/** A range with an end gets no new records. */
export function isLive({ live, until }: Params): boolean {
  return live === '1' && !until;
}

/** A time needs its day and zone, because the page shows local times, and a link must mean the same everywhere. */
function timeOf(text: string | undefined, nowMs: number): Date | undefined {
  if (!text) return undefined;
  const time = readUserTime(text, nowMs);
  if (time?.hasZone === true && time.hasDay) return new Date(Number(time.us / 1000n));
  throw new Error(`"${text}" is not a time such as 15m or 2026-01-31T08:00:00Z. Choose another time range.`);
}

/** Writes the request for a shell. The page knows only the service's address, not that of a broker or a store. */
export function curlOf(
  { filter, since, until, ...rest }: SearchQuestion,
  address: string,
  needsToken: boolean,
): string {
  const { filter: filter_text, ...options } = filter;
  const micros = (time: Date | undefined): object | undefined => time && { timestamp: time.getTime() * 1000 };
  const body = JSON.stringify({ ...rest, ...options, filter_text, since: micros(since), until: micros(until) });
  // Beyond ASCII lie characters that a terminal acts on, or that hide the text around them.
  const plain = body.replaceAll(/[^ -~]/g, escapeOf);
  return [
    `curl -sSNg ${shellWord(`${address}/v1/search`)}`,
    ...(needsToken ? ['-H "authorization: Bearer $WINNOW_TOKEN"'] : []),
    "-H 'content-type: application/json'",
    `-d ${shellWord(plain)}`,
  ].join(' \\\n  ');
}
