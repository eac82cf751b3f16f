/**
 * Creates and caches the prefilters of a program (filters that are compiled together). A prefilter lets the WebAssembly
 * kernel skip records that lack bytes which every match must contain: `mode == "safe"` needs `safe`. One pass over the
 * records may run only some of the filters, so each such set gets its own prefilter on first use.
 */
import type { Kernel } from '../../../../core/kernel.js';
import { RecentlyUsed } from '../../../../core/recently-used.js';
import { isDataFault, type Reason, SCHEMA_PENDING } from '../../../../core/record/verdict.js';
import { type LoweredFilter, readsPayload } from '../../ir.js';
import type { ProgramDeps } from '../deps.js';
import type { SearchParts } from '../expression/record-search.js';
import type { ProgramRecord } from '../record.js';
import { FilterProbes } from './filter-probes.js';
import { PROBES_MAX, PREFILTERS_MAX } from './limits.js';
import { PassPrefilter } from './prefilter.js';

export class ProgramPrefilters {
  private readonly filters: readonly LoweredFilter[];
  private readonly probesOf: (filter: number) => FilterProbes | null;
  private readonly record: ProgramRecord;
  private readonly kernel: Kernel | undefined;
  private readonly prefilters = new RecentlyUsed<PassPrefilter | null>(PREFILTERS_MAX, Infinity);

  constructor(
    filters: readonly LoweredFilter[],
    { payloadOf, keyOf }: Pick<SearchParts, 'payloadOf' | 'keyOf'>,
    record: ProgramRecord,
    deps: ProgramDeps,
    kernel: Kernel | undefined,
  ) {
    const probes: FilterProbes[] = [];
    this.probesOf = (index) => {
      const filter = filters[index]!;
      if (!readsPayload(filter.root)) return null;
      probes[index] ??= new FilterProbes(filter, payloadOf(filter), () => keyOf(filter), record, deps);
      return probes[index].clauses.length > 0 ? probes[index] : null;
    };
    this.filters = filters;
    this.record = record;
    this.kernel = kernel;
  }

  /**
   * Returns the prefilter for the filters whose indexes are in `running`, by default all. Null if there is no kernel, a
   * filter requires nothing that can be searched for, or there are too many probes (byte patterns to search for).
   */
  of(running?: readonly number[]): PassPrefilter | null {
    const { kernel, prefilters } = this;
    const count = (running ?? this.filters).length;
    if (kernel === undefined || count === 0 || count > PROBES_MAX) return null;
    const isWhole = count === this.filters.length;
    const key = isWhole ? '' : running!.toSorted((one, other) => one - other).join();
    let prefilter = prefilters.get(key);
    if (prefilter !== undefined) return prefilter;
    const probes = (running ?? [...this.filters.keys()]).map(this.probesOf);
    const fits = probes.every((one) => one !== null) && probes.flatMap((one) => one.inHeaders).length <= PROBES_MAX;
    prefilter = fits ? new PassPrefilter(probes, this.record, kernel, isWhole) : null;
    prefilters.set(key, prefilter, 0);
    return prefilter;
  }

  /**
   * True if `fault`, such as malformed JSON, is to be ignored for the current record: the filter has `validate:
   * "candidates"`, and the record lacks bytes that every match needs, so a prefilter could have skipped it.
   */
  mayIgnoreFault(filter: number, fault: Reason): boolean {
    if (this.filters[filter]!.validate !== 'candidates' || !isDataFault(fault) || fault === SCHEMA_PENDING)
      return false;
    return this.probesOf(filter)?.mayIgnoreFault(fault) === true;
  }
}
