/**
 * Plans the entries of a scan's `filters` (docs/contract/scan-protocol.md §1 "A filter entry").
 *
 * A broker sends the same thousand filters with every request. The request body parser recognises such a list, and
 * returns the same frozen array each time. The plan of a frozen list is cached.
 *
 * Invariant: a cached plan depends only on the list. It holds nothing from the catalog, and nothing about the caller.
 */
import { type Problem, Refusal, refuse } from '../../../core/error-codes.js';
import { FILTER_TEXTS_BYTES_MAX } from '../../../core/limits/limits.js';
import type { StartInput } from '../../../api/scan-request.js';
import { planFilterText } from './plan-filter.js';
import { parseRequestOffset } from './plan-offset.js';
import { catalogNameOf, nextStart, planResolvedFilter, type ResolvedEntry, startInputOf } from './plan-resolved.js';
import { planTime } from './plan-times.js';
import type { QueryFilter, ScanQuery } from './query.js';
import type { FilterEntrySpec, ScanSpec, SegmentSpec, StartSpec } from './spec.js';

/** In UTF-8 bytes. The request's schema can only count characters. */
export const FILTER_ID_BYTES_MAX = 128;

const REQUEST_START = '/start';

/** What the catalog said about the entries that name a group or a revision, by their index. */
export interface CatalogAnswers {
  readonly resolved: ReadonlyMap<number, ResolvedEntry>;
  /** Only in a sparse scan: the entries that the catalog has refused. */
  readonly refusals: ReadonlyMap<number, Problem>;
}

type PlannedEntries = Pick<ScanSpec, 'filters' | 'filtersKey' | 'start'>;

interface CachedPlan {
  /** The other members of the request that the plan depends on. */
  readonly variant: string;
  readonly filters: readonly FilterEntrySpec[];
  readonly filtersKey: string;
  readonly usesRequestStart: boolean;
}

/** A plan stays cached as long as the request body parser keeps its list. */
const cachedPlans = new WeakMap<ScanQuery['filters'], CachedPlan>();
let cachedPlanCount = 0;

/**
 * Throws a `Refusal` for an invalid entry. With `isSparse`, sets that entry's `refusal` instead, and the others run.
 */
export function planEntries(
  query: ScanQuery,
  segments: readonly SegmentSpec[],
  answers: CatalogAnswers,
): PlannedEntries {
  const { filters: list, start = 'first', sparse: isSparse = false } = query;
  const isOfCatalog = answers.resolved.size + answers.refusals.size > 0 || start === 'next';
  if (!Object.isFrozen(list) || isOfCatalog || isContinuation(start))
    return { filters: planAll(query, segments, answers) };
  // An entry may start at a time only if the format has times.
  const variant = `${isSparse} ${segments[0]?.format}`;
  let plan = cachedPlans.get(list);
  const usesRequestStart = plan?.usesRequestStart ?? list.some((entry) => entry.start === undefined);
  const requestStart = usesRequestStart && { start: planStart(start, REQUEST_START, segments) };
  if (plan?.variant !== variant) {
    const filters = planAll({ ...query, start: 'first' }, segments, answers);
    plan = { variant, filters, filtersKey: String((cachedPlanCount += 1)), usesRequestStart };
    cachedPlans.set(list, plan);
  }
  return { filters: plan.filters, filtersKey: plan.filtersKey, ...requestStart };
}

/** Returns where the filter with this index starts. The entries of a cached plan don't have the request's `start`. */
export function startSpecOf({ filters, start }: Pick<ScanSpec, 'filters' | 'start'>, index: number): StartSpec {
  const own = filters[index]!.start;
  return start !== undefined && isStartOfRequest(own) ? start : own;
}

/** True if the entry that has this start names none of its own. */
export function isStartOfRequest({ pointer }: StartSpec): boolean {
  return pointer === REQUEST_START;
}

/**
 * Returns the spec with these entries refused, by index. Drops `filtersKey`, as the list now differs from the cached
 * one.
 */
export function withRefusedEntries(spec: ScanSpec, refusals: ReadonlyMap<number, Problem>): ScanSpec {
  if (refusals.size === 0) return spec;
  const { filtersKey: _filtersKey, ...rest } = spec;
  const filters = spec.filters.map((entry, index) => {
    const refusal = refusals.get(index);
    return refusal === undefined ? entry : refusedEntry(entry.id, `/filters/${index}`, refusal);
  });
  return { ...rest, filters };
}

/** Returns the start of each filter, with `next` resolved. */
export function plannedStarts(query: ScanQuery, resolved: CatalogAnswers['resolved']): StartInput[] {
  return query.filters.map((entry, index) => resolvedStart(query, entry, index, resolved.get(index)));
}

/** Refuses a request that names a group or a saved filter, when the service has no catalog. */
export function refuseWithoutCatalog(field: string): never {
  refuse(
    'unsupported',
    'This service has no catalog, so it has no groups or saved filters. Send the filter itself, or configure a catalog.',
    { field },
  );
}

export function checkNameBytes(text: string, limit: number, field: string): void {
  const given = Buffer.byteLength(text);
  if (given > limit)
    refuse('invalid_request', `This name has ${given} bytes in UTF-8, but the limit is ${limit}. Use a shorter one.`, {
      field,
      limit,
      given,
    });
}

function planAll(query: ScanQuery, segments: readonly SegmentSpec[], answers: CatalogAnswers): FilterEntrySpec[] {
  const { sparse: isSparse = false, start } = query;
  const ids = new Set<string>();
  let textBytes = 0;
  const entries = query.filters.map((entry, index) => {
    const field = `/filters/${index}`;
    const { id = '' } = entry;
    checkId(id, ids, `${field}/id`);
    const ofCatalog = answers.refusals.get(index);
    if (ofCatalog !== undefined) return refusedEntry(id, field, ofCatalog);
    try {
      const planned = { id, ...planEntry(query, index, segments, answers.resolved.get(index)) };
      const bytes = textBytes + Buffer.byteLength(planned.text);
      if (isSparse) checkTextBytes(bytes, planned.pointer);
      textBytes = bytes;
      return planned;
    } catch (thrown) {
      if (!isSparse || !isRefusalOfEntry(thrown, index)) throw thrown;
      return refusedEntry(id, field, thrown.problem);
    }
  });
  if (start !== undefined && isContinuation(start) && entries.length !== 1) {
    refuse(
      'invalid_request',
      `A continuation belongs to one filter, but the request has ${entries.length}. Put each continuation in its filter's own \`start\`.`,
      { field: '/start/continue', limit: 1, given: entries.length },
    );
  }
  checkTextBytes(textBytes, '/filters');
  return entries;
}

function planEntry(
  query: ScanQuery,
  index: number,
  segments: readonly SegmentSpec[],
  answer: ResolvedEntry | undefined,
): Omit<FilterEntrySpec, 'id'> {
  const [entry, field] = [query.filters[index]!, `/filters/${index}`];
  const startField = entry.start === undefined ? REQUEST_START : `${field}/start`;
  const start = planStart(resolvedStart(query, entry, index, answer), startField, segments);
  const name = catalogNameOf(entry, field);
  if (answer !== undefined) return { ...planResolvedFilter(entry, answer, field), start };
  if (name !== undefined) refuseWithoutCatalog(`${field}/${'group' in name ? 'group' : 'revision'}`);
  return { ...planFilterText(entry, field), start };
}

/**
 * True if an exception refuses only the entry with this index, so that the other filters of a sparse scan can still run.
 * A missing permission and a failure of the service refuse the whole request.
 */
export function isRefusalOfEntry(thrown: unknown, index: number): thrown is Refusal {
  if (!(thrown instanceof Refusal)) return false;
  const { code, field = '' } = thrown.problem;
  return !REFUSALS_OF_REQUESTS.includes(code) && `${field}/`.startsWith(`/filters/${index}/`);
}

const REFUSALS_OF_REQUESTS: readonly Problem['code'][] = [
  'unauthenticated',
  'forbidden',
  'capacity_exhausted',
  'catalog_unavailable',
  'unavailable',
  'backend',
];

function refusedEntry(id: string, pointer: string, refusal: Problem): FilterEntrySpec {
  const start = { at: 'first', pointer } as const;
  return { id, dialect: '', text: '', pointer, asText: false, strict: false, start, refusal };
}

function checkId(id: string, earlierIds: Set<string>, field: string): void {
  checkNameBytes(id, FILTER_ID_BYTES_MAX, field);
  if (earlierIds.has(id))
    refuse('invalid_request', `Filter id ${JSON.stringify(id)} is given twice. Each filter needs its own id.`, {
      field,
      given: id,
    });
  earlierIds.add(id);
}

function checkTextBytes(given: number, field: string): void {
  if (given <= FILTER_TEXTS_BYTES_MAX) return;
  refuse(
    'too_large',
    `The filters have ${given} bytes in total, but the limit is ${FILTER_TEXTS_BYTES_MAX}. Split them over several scans.`,
    { field, limit: FILTER_TEXTS_BYTES_MAX, given },
  );
}

function isContinuation(start: StartInput): boolean {
  return typeof start === 'object' && 'continue' in start;
}

/** Returns an entry's start. `next` becomes the offset after the one that its group has stored. */
function resolvedStart(
  query: ScanQuery,
  entry: QueryFilter,
  index: number,
  resolved: ResolvedEntry | undefined,
): StartInput {
  const start = startInputOf(query, entry);
  if (start !== 'next') return start;
  if (resolved?.stored !== undefined) return nextStart(resolved.stored?.offset ?? null);
  return refuse(
    'invalid_request',
    'Start "next" needs a group\'s stored offset. Name a `group`, or choose another start.',
    { field: entry.start === undefined ? REQUEST_START : `/filters/${index}/start` },
  );
}

function planStart(start: StartInput, field: string, segments: readonly SegmentSpec[]): StartSpec {
  if (start === 'next') throw new Error('the next record was not looked up');
  if (start === 'first' || start === 'last') return { at: start, pointer: field };
  if ('offset' in start)
    return { at: 'offset', offset: parseRequestOffset(start.offset, `${field}/offset`), pointer: field };
  if ('continue' in start) return { at: 'continue', token: start.continue, pointer: `${field}/continue` };
  const timestamp = planTime(start.timestamp, segments[0]?.format, `${field}/timestamp`);
  return { at: 'timestamp', timestamp, pointer: field };
}
