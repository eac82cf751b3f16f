/**
 * One worker's compiled lists of channels' filters. A batch needs all lists of its channel at once, so they must not
 * evict each other, as the programs of scans do. They stay until the main thread marks them as replaced or closed. The
 * main thread also bounds their memory, by refusing filters that don't fit.
 *
 * Invariants:
 * - A list is compiled whole or not at all: a filter that doesn't compile here throws, and never just matches nothing.
 * - No filter of a list stops at a record.
 */
import { Refusal } from '../../../core/error-codes.js';
import { withExtraTime } from '../../../core/extra-time.js';
import type { Steps } from '../../../core/steps.js';
import { withoutGuesses } from '../../../api/findings.js';
import type { FilterWarning } from '../../filter/dialect/compiled-filter.js';
import type { CompileCost } from '../compile/compilations.js';
import type { CompiledFilterEntry, CompiledScan, ScanCompiler } from '../compile/compile.js';
import { entriesBytes } from '../compile/compiled-memory.js';
import { stricterRules } from '../compile/filter-tasks.js';
import { addCounters, noCounters } from '../counters.js';
import type { FilterEntrySpec } from '../plan/spec.js';
import type { SliceRunner } from '../slice.js';
import type { SliceCounters } from '../task.js';
import { LIST_CLOSED, LIST_IN_USE, PackedList } from './plan-list.js';
import { isTurnOver } from './is-turn-over.js';
import type { ChannelFilter, Join, JoinResult, JoinsTask, ListVersion } from './task.js';

/** A filter that stops at no record. */
interface ChannelEntry extends CompiledFilterEntry {
  /** The filter with its own fault policies. */
  readonly original: CompiledFilterEntry;
}

export interface CompiledList {
  readonly packed: PackedList;
  readonly scan: Omit<CompiledScan, 'entries'> & { readonly entries: readonly ChannelEntry[] };
  /** Set it to that of the `ListVersion` before each slice. */
  removals: number;
  /** True if the last sweep has found the list out of use. */
  isExpiring: boolean;
}

/** A replaced list stays for one or two of these periods, so that the list which replaces it can take its filters. */
const SWEEP_PERIOD_MS = 5000;

/** PERF: taking over a compiled filter costs less than a pause and its look at the clock. */
const KNOWN_FILTERS_PER_STEP = 64;

const START = { at: 'first', pointer: '/start' } as const;

export class CompiledLists {
  readonly #runner: SliceRunner;
  readonly #compiler: ScanCompiler;
  readonly #lists = new Map<string, CompiledList>();
  #sweptAtMs = -Infinity;

  constructor(runner: SliceRunner) {
    this.#runner = runner;
    this.#compiler = runner.compiler;
  }

  /** Compiles new filters until the task's time is up, or another shard needs the worker. */
  check({ joins, timeMaxMs }: JoinsTask): JoinResult[] {
    const { deps } = this.#runner;
    const startedAtMs = deps.clock.nowMs();
    const results: JoinResult[] = [];
    for (const join of joins) {
      results.push(withExtraTime(() => this.#checkOne(join)));
      if (isTurnOver(deps, startedAtMs, timeMaxMs)) break;
    }
    return results;
  }

  /**
   * Returns the compiled list, whose `key` is then the `scanKey` of its slices. Returns undefined if `isSliceOver` came
   * first, and the next call goes on compiling. Adds the cost to `counters`.
   */
  prepare({ key, memory }: ListVersion, isSliceOver: () => boolean, counters: SliceCounters): CompiledList | undefined {
    const known = this.#lists.get(key);
    if (known !== undefined) return known;
    const start = (cost: CompileCost): Steps<void> => this.#compile(key, new PackedList(memory), cost);
    const cost = this.#compiler.compilations.run(key, start, isSliceOver);
    if (cost !== undefined) addCounters(counters, cost);
    return this.#lists.get(key);
  }

  /** Frees the lists that are out of use. Call it before any task. */
  sweep(): void {
    if (this.#lists.size === 0) return;
    const nowMs = this.#runner.deps.clock.nowMs();
    if (nowMs - this.#sweptAtMs < SWEEP_PERIOD_MS) return;
    this.#sweptAtMs = nowMs;
    for (const [key, list] of this.#lists) {
      if (list.isExpiring || list.packed.status === LIST_CLOSED) this.#drop(key);
      list.isExpiring = list.packed.status !== LIST_IN_USE;
    }
  }

  #checkOne({ filter, schemas }: Join): JoinResult {
    const compiler = this.#compiler;
    try {
      const cost = { counters: noCounters(), bytes: 0 };
      const seen = compiler.schemaCache.seenBy(schemas, true);
      let found: readonly FilterWarning[] = [];
      // As in a scan, a saved filter gets no warnings.
      const onWarnings = filter.resolved ? undefined : (warnings: typeof found): void => void (found = warnings);
      const { entry, memory } = compiler.compileEntry(withStart(filter), seen, cost, onWarnings);
      if (onWarnings !== undefined) found = found.concat(stricterRules(entry.lowered));
      return { bytes: memory.compiledBytes + memory.linkedBytes + entriesBytes(1), warnings: withoutGuesses(found) };
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return { problem: thrown.problem };
    }
  }

  *#compile(key: string, packed: PackedList, cost: CompileCost): Steps<void> {
    const compiler = this.#compiler;
    const sent = packed.readSpec();
    const { filters, entries } = this.#takeOver(packed, sent.requestId);
    const schemas = yield* compiler.schemaCache.seenInSteps(sent.schemas, true);
    for (let index = 0; index < packed.count; index++) {
      const isKnown = entries[index] !== undefined;
      if (isKnown) cost.counters.filterCacheHits += 1;
      else {
        filters[index] = withStart(packed.readFilter(index));
        entries[index] = withoutStops(compiler.compileEntry(filters[index]!, schemas, cost).entry);
      }
      if (!isKnown || index % KNOWN_FILTERS_PER_STEP === KNOWN_FILTERS_PER_STEP - 1) yield;
    }
    // PERF: a program ignores fault policies, and what the index needs to know is cached for the original filters.
    const originals = entries.map(({ original }) => original);
    const linked = { ...(yield* compiler.link(key, originals, schemas)), filters: entries };
    cost.counters.programsLinked += 1;
    const isRemoved = (filter: number): boolean => list.removals > 0 && packed.isRemoved(filter, list.removals);
    const listsMatches = entries.every(({ table, rewriter }) => table === undefined && rewriter === undefined);
    const spec = { ...sent, filters, filtersKey: key, start: START, isRemoved, listsMatches };
    const list: CompiledList = { packed, scan: { spec, schemas, entries, ...linked }, removals: 0, isExpiring: false };
    this.#lists.set(key, list);
    compiler.pinned.set(key, list.scan);
  }

  /**
   * Returns the filters of `packed` that other lists of the channel have compiled, with holes for the rest. Frees the
   * lists that are out of use, so that the heap needn't hold them beside the new one.
   */
  #takeOver(packed: PackedList, requestId: string): { filters: FilterEntrySpec[]; entries: ChannelEntry[] } {
    const { serials, count } = packed;
    const [filters, entries]: [FilterEntrySpec[], ChannelEntry[]] = [Array(count), Array(count)];
    for (const [key, { packed: old, scan }] of this.#lists) {
      const isOwn = scan.spec.requestId === requestId;
      if (old.status === LIST_CLOSED || (isOwn && old.status !== LIST_IN_USE)) this.#drop(key);
      if (!isOwn || old.serials.at(-1)! < serials[0]!) continue;
      for (let from = 0, to = 0; from < old.count && to < count;) {
        if (old.serials[from]! < serials[to]!) from += 1;
        else if (old.serials[from]! > serials[to]!) to += 1;
        else [filters[to], entries[to++]] = [scan.spec.filters[from]!, scan.entries[from++]!];
      }
    }
    return { filters, entries };
  }

  #drop(key: string): void {
    this.#lists.delete(key);
    this.#compiler.pinned.delete(key);
  }
}

function withStart(filter: ChannelFilter): FilterEntrySpec {
  return Object.assign(filter, { start: START });
}

/** Makes a filter drop the records at which a scan would stop it. The reply names each such record. */
function withoutStops(entry: CompiledFilterEntry): ChannelEntry {
  const { lowered } = entry;
  const faultPolicy = lowered.faultPolicy === 'pass' ? 'pass' : 'drop';
  return {
    ...entry,
    original: entry,
    lowered: { ...lowered, faultPolicy, tooLargePolicy: faultPolicy, usesRegistry: false },
  };
}
