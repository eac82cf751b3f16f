/** Builds a search request from the filter box's text and the URL's parameters. */
import type { FilterDefinition, PayloadCodec, SearchOptions } from '../../client/client.js';
import { CEL_MARK } from '../../api/filter-mark.js';
import { readUserTime } from '../../core/time-text.js';
import { textSearch } from '../cel/literals.js';
import { operandOf } from '../cel/parts.js';
import type { Params } from '../parts/address.js';
import { scopeMembers, type SearchScope } from './scope.js';

/** The filter box's text `q`. Whether it is plain text or CEL is guessed, unless `as` is `text` or `filter`. */
export type FilterBoxText = { readonly q: string; readonly as: string | undefined };

export type SearchQuery = Pick<
  SearchOptions,
  'source' | 'topics' | 'store' | 'broker' | 'partitions' | 'offsets' | 'key' | 'latest' | 'order' | 'since' | 'until'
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

/** Returns CEL, or nothing for an empty box. The spaces around a plain text come from pasting, and don't count. */
export function expressionOf(typed: FilterBoxText): string {
  if (isPlainText(typed)) return textSearch(typed.q.trim());
  return typed.q.trim() === '' ? '' : typed.q;
}

/** `cel1` is the text of a saved filter with `cel_version` 1. The version applies until the text is edited. */
export function filterOf(typed: FilterBoxText, codec: string | undefined, cel1?: string): FilterDefinition {
  // The service refuses a codec that it doesn't know.
  return {
    dialect: 'cel',
    filter: expressionOf(typed) || 'true',
    ...(codec && { codec: codec as PayloadCodec }),
    ...(typed.q === cel1 && { cel_version: 1 }),
  };
}

/** Returns a filter that selects only what both select. */
export function narrowed(typed: FilterBoxText, condition: string): FilterBoxText {
  const [before, added] = [operandOf(expressionOf(typed)), operandOf(condition)];
  if (before === '') return typedAs('filter', condition);
  const isThere = before === added || before.endsWith(` && ${added}`);
  return typedAs('filter', isThere ? before : `${before} && ${added}`);
}

/** Throws if a time, a partition or an offset can't be read, because a search without it would be wider than asked. */
export function buildSearchQuery(scope: SearchScope, params: Params, nowMs: number): SearchQuery {
  const typed = { q: params['q'] ?? '', as: params['as'] };
  const [since, until] = [timeOf(params['since'], nowMs), timeOf(params['until'], nowMs)];
  if (since !== undefined && until !== undefined && since >= until)
    throw new Error('The time range ends before it starts. Choose another.');
  return {
    ...scopeMembers(scope),
    ...positionsOf(params),
    ...(params['key'] && { key: params['key'] }),
    ...(params['latest'] === '1' && { latest: true }),
    // Only `all` parses and reports every malformed record. A text search covers those anyway, so it skips that.
    filter: {
      ...filterOf(typed, params['codec'], params['cel1']),
      validate: isPlainText(typed) ? 'candidates' : 'all',
    },
    order: params['order'] === 'oldest' && !isLive(params) ? 'oldest' : 'newest',
    ...(since && { since }),
    ...(until && { until }),
  };
}

/** Reads `partitions`, and the offsets `from` and `to`, which are both included. Throws for a mistake. */
export function positionsOf({ partitions, from, to }: Params): Pick<SearchQuery, 'partitions' | 'offsets'> {
  if (partitions && !/^\d{1,9}( *, *\d{1,9})*$/.test(partitions))
    throw new Error(`"${partitions}" is not a list of partitions such as 0,2.`);
  const offsets = { ...(from && { start: offsetOf(from) }), ...(to && { end: offsetOf(to) + 1 }) };
  if ((offsets.start ?? 0) >= (offsets.end ?? Infinity)) throw new Error('The last offset lies before the first.');
  return {
    ...(partitions && { partitions: [...new Set(partitions.split(',').map(Number))] }),
    ...((from || to) && { offsets }),
  };
}

/** Other screens show offsets with commas, so those may be pasted. */
function offsetOf(text: string): number {
  const offset = Number(text.replaceAll(',', ''));
  if (/^\d+(,\d{3})*$/.test(text) && offset < Number.MAX_SAFE_INTEGER) return offset;
  throw new Error(`"${text}" is not an offset such as 1041.`);
}

/** Live mode is off if the range has an end or offsets, or with "Latest per key", which new records would outdate. */
export function isLive({ live, until, from, to, latest }: Params): boolean {
  return live === '1' && !until && !from && !to && latest !== '1';
}

/** A time needs its day and zone, because the page shows local times, and a link must mean the same everywhere. */
function timeOf(text: string | undefined, nowMs: number): Date | undefined {
  if (!text) return undefined;
  const time = readUserTime(text, nowMs);
  if (time?.hasZone === true && time.hasDay) return new Date(Number(time.us / 1000n));
  throw new Error(`"${text}" is not a time such as 15m or 2026-01-31T08:00:00Z. Choose another time range.`);
}
