/** The sieves of one program: one for each set of its filters that runs in a pass. Each is made when it is first needed. */
import type { Kernel } from '../../../core/kernel.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { isDataFault, type Reason, SCHEMA_PENDING } from '../../../core/record/verdict.js';
import { type LoweredFilter, readsPayload } from '../../ir.js';
import type { ProgramDeps } from '../deps.js';
import type { Payload } from '../payloads.js';
import type { ProgramRecord } from '../record.js';
import { FilterProbes } from './filter-probes.js';
import { PROBES_MAX, SIEVES_MAX } from './limits.js';
import { PassSieve } from './sieve.js';

export class ProgramSieves {
  private readonly filters: readonly LoweredFilter[];
  private readonly probesOf: (filter: number) => FilterProbes | null;
  private readonly record: ProgramRecord;
  private readonly kernel: Kernel | undefined;
  private readonly sieves = new RecentlyUsed<PassSieve | null>(SIEVES_MAX, Infinity);

  constructor(
    filters: readonly LoweredFilter[],
    payloadOf: (filter: LoweredFilter) => Payload,
    record: ProgramRecord,
    deps: ProgramDeps,
    kernel: Kernel | undefined,
  ) {
    const probes: FilterProbes[] = [];
    this.probesOf = (index) => {
      const filter = filters[index]!;
      if (!readsPayload(filter.root)) return null;
      probes[index] ??= new FilterProbes(filter, payloadOf(filter), record, deps);
      return probes[index].legs.length > 0 ? probes[index] : null;
    };
    this.filters = filters;
    this.record = record;
    this.kernel = kernel;
  }

  /** Returns null if one of the filters has no leg, or if they have too many probes. By default all filters run. */
  of(running?: readonly number[]): PassSieve | null {
    const { kernel, sieves } = this;
    const count = (running ?? this.filters).length;
    if (kernel === undefined || count === 0 || count > PROBES_MAX) return null;
    const key = running?.toSorted((one, other) => one - other).join() ?? '';
    let sieve = sieves.get(key);
    if (sieve !== undefined) return sieve;
    const probes = (running ?? [...this.filters.keys()]).map(this.probesOf);
    const fits = probes.every((one) => one !== null) && probes.flatMap((one) => one.inHeaders).length <= PROBES_MAX;
    sieve = fits ? new PassSieve(probes, this.record, kernel) : null;
    sieves.set(key, sieve, 0);
    return sieve;
  }

  /** True if the filter validates only candidates, and the current record, which has this fault, is none. */
  excuses(filter: number, fault: Reason): boolean {
    if (this.filters[filter]!.validate !== 'candidates' || !isDataFault(fault) || fault === SCHEMA_PENDING)
      return false;
    return this.probesOf(filter)?.excuses(fault) === true;
  }
}
