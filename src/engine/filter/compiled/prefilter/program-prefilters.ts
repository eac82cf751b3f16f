/** The prefilters of one program: one for each set of its filters that runs in a pass. Each is made when it is first needed. */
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

  /** Returns null if one of the filters has no clause, or if they have too many probes. By default all filters run. */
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

  /** True if the filter validates only candidates, and the current record, which has this fault, is none. */
  excuses(filter: number, fault: Reason): boolean {
    if (this.filters[filter]!.validate !== 'candidates' || !isDataFault(fault) || fault === SCHEMA_PENDING)
      return false;
    return this.probesOf(filter)?.excuses(fault) === true;
  }
}
