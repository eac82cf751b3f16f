/** Plans the filters of fetches as a scan would, but only once, because a consumer fetches many times a second. */
import { savedOptionsOf } from '../../../core/options/saved-filter.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { FETCH_FILTERS_BYTES_MAX, FETCH_FILTERS_MAX } from '../../../core/limits/fetch-filter-limits.js';
import { rewritesRecords } from '../../../core/options/filter-options.js';
import { planResolvedFilter, type ResolvedEntry, tableTermsOf } from '../../../engine/scan/plan/plan-resolved.js';
import type { FilterSetSpec, FilterSpec, SchemaSpec } from '../../../engine/scan/plan/spec.js';
import { packedForThread } from '../../../api/msgpack.js';
import type { FetchedSchemas } from '../../../server/run/fetched-schemas.js';
import { sharedCopyOf } from '../../../core/copy-bytes.js';

/** Filters in the form that workers compile and cache. */
export interface FetchProgram {
  readonly scanKey: string;
  /** See `FilterSetSpec`. */
  readonly series: string;
  readonly spec: SharedArrayBuffer;
}

/** Readers whose output is identical share this object. Its identity is the key of programs, passes and results. */
export interface PlannedFilter {
  /** Gives the filters of a pass an order that doesn't depend on their readers. */
  readonly serial: number;
  readonly entry: FilterSpec;
  readonly schemas: readonly SchemaSpec[];
  readonly alone: FetchProgram;
  /** Set if the filter failed when run alone. It is then planned again, as a missing schema may exist by now. */
  hasFailed: boolean;
  /** Worker time that `load/` hasn't collected yet. */
  spentMs: number;
}

let programs = 0;

/** `series` is that of the program which this one replaces. */
export function fetchProgramOf(
  members: readonly Pick<PlannedFilter, 'entry' | 'schemas'>[],
  series?: string,
): FetchProgram {
  const byId = new Map(members.flatMap(({ schemas }) => schemas.map((schema) => [schema.id, schema] as const)));
  const scanKey = `fetch ${(programs += 1)}`;
  series ??= scanKey;
  const spec: FilterSetSpec = { filters: members.map(({ entry }) => entry), schemas: [...byId.values()], series };
  return { scanKey, series, spec: sharedCopyOf(packedForThread(spec)) };
}

export class PlannedFilters {
  private readonly known = new RecentlyUsed<PlannedFilter>(FETCH_FILTERS_MAX, FETCH_FILTERS_BYTES_MAX);
  private readonly keys = new WeakMap<ResolvedEntry, string>();
  private readonly fetched: Pick<FetchedSchemas, 'complete'> | undefined;

  constructor(fetched: Pick<FetchedSchemas, 'complete'> | undefined) {
    this.fetched = fetched;
  }

  /** Returns the filter if it is planned already. */
  find(resolved: ResolvedEntry): PlannedFilter | undefined {
    const filter = this.known.get(this.keyOf(resolved));
    return filter?.hasFailed === false ? filter : undefined;
  }

  /** Throws a `Refusal` if this version can't run the filter, or if the registry doesn't give its schemas in time. */
  async plan(resolved: ResolvedEntry, deadlineAtMs: number, disconnected: AbortSignal): Promise<PlannedFilter> {
    const entry = planResolvedFilter({ id: '', group: '' }, resolved, '');
    const schemas = (await this.fetched?.complete([], [entry], { deadlineAtMs, signals: [disconnected] })) ?? [];
    const filter = this.find(resolved) ?? {
      serial: programs,
      entry,
      schemas,
      alone: fetchProgramOf([{ entry, schemas }]),
      hasFailed: false,
      spentMs: 0,
    };
    this.known.set(this.keyOf(resolved), filter, filter.alone.spec.byteLength);
    return filter;
  }

  private keyOf(resolved: ResolvedEntry): string {
    const { definition, policy, view } = resolved;
    if (definition === null) return policy.revision === undefined ? 'unfiltered' : 'missing';
    let key = this.keys.get(resolved);
    if (key === undefined) {
      const { dialect, digest, options, beside, filter_text: text } = definition;
      // Only a view may rewrite records, so no other reader may find them planned.
      const role = view === 'faults' || rewritesRecords(beside) ? view : undefined;
      key = JSON.stringify([
        dialect,
        digest,
        options,
        savedOptionsOf(definition),
        text,
        role,
        resolved.isOfTenant,
        tableTermsOf(resolved),
      ]);
      this.keys.set(resolved, key);
    }
    return key;
  }
}
