/**
 * Finds the warnings and hints for the reply of a scan (docs/contract/scan-protocol.md §2 "Warnings" and "Hints").
 *
 * Warnings about a filter are given only if the request contains the filter, and not when it resumes from a
 * continuation token. So paging costs nothing, and a group's readers learn nothing about the group's filter. The schema
 * registry isn't asked for warnings: a scan waits for the registry only if a record needs a schema.
 *
 * The first warning about a segment goes to every filter, since all filters read that segment's records.
 */
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { Steps } from '../../../core/steps.js';
import { hintWarning, withoutGuesses } from '../../../api/findings.js';
import type { Warning } from '../../../api/warnings.js';
import type { FilterHints } from '../hints/scan-hint.js';
import type { FilterPolicy } from '../task.js';
import { base64Warnings } from './base64-warnings.js';
import type { CompiledScan, ScanCompiler } from './compile.js';
import { validateFilter } from './filter-tasks.js';

/** A scan with more filters gets no warnings. Each filter is compiled once more for them. */
export const WARNED_FILTERS_MAX = 8;

/** Limits of a worker's cache of warnings: filters, and their total text. Polling clients resend the same filters. */
const KEPT_MAX = 1024;
const KEPT_TEXTS_MAX = 2 * 1024 * 1024;

type WarningsAndHints = Pick<FilterPolicy, 'warnings' | 'hints'>;

function hintsMember(hints: FilterHints | undefined, index: number): Pick<FilterPolicy, 'hints'> {
  const ofFilter = hints?.get(index);
  return ofFilter === undefined ? {} : { hints: ofFilter.map(hintWarning) };
}

export class ScanWarnings {
  private readonly compiler: ScanCompiler;
  private readonly kept = new RecentlyUsed<Warning[]>(KEPT_MAX, KEPT_TEXTS_MAX);

  constructor(compiler: ScanCompiler) {
    this.compiler = compiler;
  }

  /** Puts the warnings about these filters into the cache, so that the scan's first slice needn't compile for them. */
  *findInSteps(scan: Pick<CompiledScan, 'spec' | 'schemas'>, indexes: readonly number[]): Steps<void> {
    for (const index of indexes) {
      if (index !== indexes[0]) yield;
      this.ofFilter(scan, index);
    }
  }

  /** Returns each filter's policy with its warnings, and these hints, for `SliceReply.begin`. */
  policiesAtStart(scan: CompiledScan, hints: FilterHints | undefined): FilterPolicy[] {
    const { spec, entries } = scan;
    if (spec.isSparse !== true)
      return entries.map(({ policy }, filter) => ({ ...policy, ...this.atStart(scan, filter, hints) }));
    const isAuditedByFilter = spec.segments.some(({ place }) => !('inline' in place));
    const policies = isAuditedByFilter ? entries.map(({ policy }) => policy) : [];
    if (spec.warns !== true) return policies;
    const mayWarn = entries.length <= WARNED_FILTERS_MAX || spec.segments.some((one) => one.warning ?? one.doubted);
    let warned = 0;
    // A warning about a segment concerns every filter, and must not make a sparse reply grow with their number.
    for (const filter of mayWarn ? entries.keys() : [...(hints?.keys() ?? [])].sort((a, b) => a - b)) {
      if (warned === WARNED_FILTERS_MAX) break;
      const { policy, refusal } = entries[filter]!;
      const isWarned = (mayWarn && refusal === undefined) || hints?.has(filter);
      const found = isWarned ? this.atStart(scan, filter, hints) : {};
      if (found.warnings === undefined && found.hints === undefined) continue;
      policies[isAuditedByFilter ? filter : warned] = { ...policy, ...found };
      warned += 1;
    }
    return policies;
  }

  /** Returns the warnings and hints that are known before the pass begins. A stream has them in its first frame. */
  atStart(scan: CompiledScan, index: number, hints?: FilterHints): WarningsAndHints {
    if (scan.spec.warns !== true) return {};
    const ofSegment = scan.spec.segments.find(({ warning }) => warning !== undefined)?.warning;
    // A caller that reads only through its groups must not learn what their filters test.
    const doubted = scan.spec.isRestricted === true ? [] : scan.spec.segments.flatMap((one) => one.doubted ?? []);
    const ofText = base64Warnings(scan.entries[index]!.lowered, doubted);
    const warnings = this.ofFilter(scan, index).concat(ofSegment ?? [], ofText);
    return { ...(warnings.length > 0 && { warnings }), ...hintsMember(hints, index) };
  }

  /** Returns a page's warnings and hints. Removes the filter's hints from `hints`, so that only one page has them. */
  ofPage(scan: CompiledScan, index: number, hints: FilterHints | undefined): WarningsAndHints {
    const known: WarningsAndHints = scan.spec.framed ? hintsMember(hints, index) : this.atStart(scan, index, hints);
    hints?.delete(index);
    return known;
  }

  private ofFilter({ spec, schemas }: Pick<CompiledScan, 'spec' | 'schemas'>, index: number): Warning[] {
    const filter = spec.filters[index]!;
    if (spec.filters.length > WARNED_FILTERS_MAX) return [];
    if (filter.resolved !== undefined || filter.start.at === 'continue') return [];
    const key = JSON.stringify([schemas.key, filter.dialect, filter.filterOptions, filter.text]);
    const warnings =
      this.kept.get(key) ?? withoutGuesses(validateFilter(this.compiler, { filter, schemas: spec.schemas }).warnings);
    this.kept.set(key, warnings, key.length);
    return warnings;
  }
}
