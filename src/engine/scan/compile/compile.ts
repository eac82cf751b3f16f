/**
 * Compiles the encoded spec of a scan into a program, which evaluates all of the scan's filters in one pass. Each
 * worker thread has its own compiler.
 *
 * User input is compiled only here, in a worker. Each slice of a scan may go to any worker,
 * which finds the scan in its cache or compiles it from the same bytes. There are three stages, each with a cache:
 * decoding the spec and its list of filters, compiling each filter (`filter-compiler.ts`), and linking the filters into
 * one program. An "entry" is one item of that list. In a sparse scan, an invalid entry fails alone.
 *
 * A long list takes many slices to compile. So the work is written as generators, which `compilations.ts` pauses.
 *
 * Invariants: the `field` of a refusal points into the request, not just into the filter. All caches are bounded, and
 * only the cache of programs keeps a program alive.
 */
import {
  type IdentifiedSchema,
  NO_REGISTRY,
  type RegistrySchema,
  type SchemaOptions,
} from '../../codec/schema-source.js';
import { NO_ID } from '../../codec/walker.js';
import { type FilterColumns, filterColumns } from '../columns/filter-columns.js';
import type { Clock } from '../../../core/clock.js';
import { domainDigest } from '../../../core/digest.js';
import { type Problem, Refusal } from '../../../core/error-codes.js';
import type { Kernel } from '../../../core/kernel.js';
import { withExtraTime } from '../../../core/extra-time.js';
import {
  type CacheLimits,
  divideCacheBytes,
  PROGRAM_IDLE_MS,
  SCANS_CACHED_MAX,
} from '../../../core/limits/compiled-limits.js';
import { SHARED_TOPICS_MAX } from '../../../core/limits/fetch-filter-limits.js';
import { PAYLOAD_BYTES_MAX } from '../../../core/limits/limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { ValueTape } from '../../../core/record/value-tape.js';
import { finishSteps, type Steps } from '../../../core/steps.js';
import type { CompiledFilter } from '../../filter/dialect/compiled-filter.js';
import type { EvaluationLimits, LoweredFilter } from '../../filter/ir.js';
import { compileProgramInSteps, type Program } from '../../filter/compiled/program.js';
import { TableProgram } from '../../filter/compiled/table-program.js';
import type { RegexEngine } from '../../filter/text/regex.js';
import { decodeFromThread } from '../../../api/msgpack.js';
import type { ResolvedPolicy, PagePolicy } from '../../../api/policy.js';
import { createSlotReader, type RowSlots } from '../count/slot-rows.js';
import { createLineReader, MatchJson } from '../lines/match-json.js';
import { noCounters } from '../counters.js';
import type { FilterEntrySpec, FilterSetSpec, FilterSpec, FilterTextSpec, ScanSpec } from '../plan/spec.js';
import { withSparsePolicy } from '../fault-policy.js';
import { StageClock } from '../stage-clock.js';
import type { FilterPolicy, HashSecrets, SliceCounters, SliceTask } from '../task.js';
import { Compilations, type CompileCost, type CompileSteps } from './compilations.js';
import { decodedBytes, entriesBytes, programBytes, schemaBytes } from './compiled-memory.js';
import { checkOptions } from './entry-refusals.js';
import {
  type CompileResult,
  FilterCompiler,
  filterKeysOf,
  isUnfiltered,
  type OnWarnings,
  REFUSED,
  type RunnableFilter,
} from './filter-compiler.js';
import { Hiding } from './hiding.js';
import { ProgramCache } from './program-cache.js';
import { outlineOf, programInputs } from './program-inputs.js';
import { SchemaCache, type SeenSchemas } from './schema-cache.js';

/** One filter of a compiled scan. It says nothing about the scan's source (see `binding.ts`). */
export interface CompiledFilterEntry extends RunnableFilter {
  readonly policy: FilterPolicy;
  /** The name of its dialect. Empty if it has no filter. */
  readonly dialect: string;
  readonly resolved: ResolvedPolicy | undefined;
  /** Only in a sparse scan: why the entry doesn't run. It then selects nothing, reads nothing and never faults. */
  readonly refusal?: Problem;
}

/** The filters of one pass, ready to run. */
export interface CompiledFilterSet {
  readonly filters: readonly RunnableFilter[];
  /** The writer schemas that its filters may refer to. */
  readonly schemas: SeenSchemas;
  readonly program: Program;
  /** Times the decoding inside `program`. */
  readonly stages: StageClock;
  readonly columns: FilterColumns;
  /** Set if the spec has `countBy`. */
  readonly rowSlots: RowSlots | undefined;
  /** Set if the spec has `lines`, and printing them needs the JSON of each match. */
  readonly matchJson: MatchJson | undefined;
}

export interface CompiledScan extends CompiledFilterSet {
  readonly spec: ScanSpec;
  readonly entries: readonly CompiledFilterEntry[];
}

type LinkedFilters = Omit<CompiledFilterSet, 'schemas'>;

/** Scans with the same filters share a program, whatever their ids, starts and sources are. */
interface ScanProgram extends LinkedFilters {
  /** By entry. Undefined if the planner has refused the entry. */
  readonly results: readonly (CompileResult | undefined)[];
}

/** The decoded filters of one scan, or of all scans with the same `filtersKey`. */
interface FilterList {
  readonly filters: readonly FilterEntrySpec[];
  readonly bytes: number;
  /** The cache keys of its filters and of its program, once they are computed. */
  keys?: { readonly ofFilters: readonly string[]; readonly ofProgram: string };
  /** Set once the list has been compiled. The map is weak, so that the entries are freed with their program. */
  entries?: WeakMap<ScanProgram, readonly CompiledFilterEntry[]>;
}

interface DecodedScan extends Pick<CompiledScan, 'spec' | 'schemas'> {
  readonly list: FilterList;
}

/** PERF: finding a cached filter takes only a few times as long as a pause and its look at the clock. */
const CACHED_FILTERS_PER_STEP = 16;

/** The members of a task that say what to compile. */
export type PackedScan = Pick<SliceTask, 'scanKey' | 'spec' | 'packedFilters'>;

export class ScanCompiler {
  readonly compilations: Compilations;
  /** By `scanKey`: scans that their owner has compiled, and will delete. No cache holds or evicts them. */
  readonly pinned = new Map<string, CompiledScan>();
  /** The counters of the latest `prepare`, until `compiled` reports them. */
  private prepared: { readonly scanKey: string; readonly counters: SliceCounters } | undefined;
  private readonly clock: Clock;
  /** Holds the patterns of all of this worker's filters. */
  readonly regex: RegexEngine;
  private readonly filters: FilterCompiler;
  private readonly scans: RecentlyUsed<DecodedScan>;
  private readonly lists: RecentlyUsed<FilterList>;
  private readonly programs: ProgramCache<ScanProgram, CompiledFilterSet>;
  /** For the Kafka proxy: the key of the latest program of each `FilterSetSpec.series`, to free it when replaced. */
  private readonly lastFetches = new RecentlyUsed<string>(SHARED_TOPICS_MAX, Infinity);
  private sweptAtMs = -Infinity;
  /** Shared by all programs of the worker. Only one of them runs at a time. */
  readonly tape: ValueTape;
  private readonly isIndexed: boolean;
  private readonly kernel: Kernel | undefined;
  /** The writer schemas of this worker. */
  readonly schemaCache: SchemaCache;
  /** The limits of every scan (docs/contract/codecs.md §1). The depth limit is the filter's own. */
  readonly limits: EvaluationLimits;

  /**
   * Programs use the WebAssembly `kernel` if it is given, otherwise the TypeScript implementation. `registered` are the
   * writer schemas that every request can use.
   */
  constructor(
    regex: RegexEngine,
    clock: Clock,
    isIndexed = true,
    kernel?: Kernel,
    registered: readonly IdentifiedSchema[] = [],
    maxPayloadBytes: number = PAYLOAD_BYTES_MAX,
    schemaOptions: SchemaOptions = NO_REGISTRY,
    hashSecrets?: HashSecrets,
    caches: CacheLimits = divideCacheBytes(),
  ) {
    this.scans = new RecentlyUsed(SCANS_CACHED_MAX, caches.specBytes);
    this.lists = new RecentlyUsed(SCANS_CACHED_MAX, caches.specBytes);
    this.programs = new ProgramCache(caches.programBytes);
    this.limits = { maxPayloadBytes };
    this.schemaCache = new SchemaCache(registered, schemaOptions, caches.schemaBytes);
    this.regex = regex;
    this.filters = new FilterCompiler(
      regex,
      new Hiding(this.limits, kernel, hashSecrets),
      this.limits,
      caches.filterBytes,
    );
    this.clock = clock;
    this.compilations = new Compilations(clock, caches.compilationBytes);
    this.isIndexed = isIndexed;
    this.kernel = kernel;
    this.tape = kernel?.tape ?? new ValueTape();
  }

  /**
   * Compiles a scan until it is done or `isSliceOver`. Returns the scan if it is done, and {@link compiled} then finds
   * it at once. Throws like `compiled`.
   */
  prepare(packed: PackedScan, isSliceOver: () => boolean): CompiledScan | undefined {
    const { scanKey } = packed;
    const ready = this.findScan(scanKey);
    if (ready !== undefined) return ready;
    const counters = this.compilations.run(scanKey, (cost) => this.compileScan(packed, cost), isSliceOver);
    if (counters === undefined) return undefined;
    this.prepared = { scanKey, counters };
    // If this scan has joined another scan's compilation, the program is ready, but the scan's own entries aren't.
    return (
      this.findScan(scanKey) ??
      withExtraTime(() => finishSteps(this.compileScan(packed, { counters: noCounters(), bytes: 0 })))
    );
  }

  /** Like {@link prepare}, for the filters of a Kafka Fetch, which need no source, pages or continuation tokens. */
  prepareFilters(key: string, specBytes: SharedArrayBuffer, isSliceOver: () => boolean): CompiledFilterSet | undefined {
    const known = this.programs.getFetch(key);
    if (known !== undefined) return known;
    this.compilations.run(key, (cost) => this.compileFetch(key, specBytes, cost), isSliceOver);
    return this.programs.getFetch(key);
  }

  /**
   * Returns the compiled scan for `scanKey`, and counts compile time and cache hits. If the spec has a `filtersKey`, its
   * filters are in `packedFilters`.
   *
   * Throws a `Refusal` if a schema or filter doesn't compile, and `conflict` if a digest isn't the expected one or a
   * schema differs from the registered one. In a sparse scan, an entry gets its `refusal` instead.
   */
  compiled(
    scanKey: string,
    specBytes: SharedArrayBuffer,
    counters: SliceCounters,
    packedFilters?: SharedArrayBuffer,
  ): CompiledScan {
    const scan = this.prepare({ scanKey, spec: specBytes, packedFilters }, never)!;
    if (this.prepared?.scanKey === scanKey) Object.assign(counters, this.prepared.counters);
    this.prepared = undefined;
    return scan;
  }

  /** Call it when a scan has ended, so that its spec can be freed before it reaches V8's old generation. */
  forget(scanKey: string): void {
    this.scans.delete(scanKey);
  }

  /**
   * Compiles one filter against `schemas`. `validate` sets `seeksMistakes` to get warnings about likely mistakes; an
   * unknown schema id is then a warning too, not a refusal. `latest` is the latest schema of the topic. Throws like
   * `compiled`.
   */
  compileText(
    filter: FilterTextSpec,
    schemas: SeenSchemas,
    seeksMistakes = false,
    latest?: RegistrySchema,
  ): CompiledFilter {
    const schema = latest && this.schemaCache.compileFetched(latest);
    return this.filters.compileText(filter, schemas, seeksMistakes, schema && { id: latest?.id ?? NO_ID, schema });
  }

  /** Compiles a filter with all that its `Output` needs. Throws like `compiled`. */
  compileRunnable(filter: FilterTextSpec, schemas: SeenSchemas): RunnableFilter & Pick<CompiledFilter, 'canonical'> {
    const compiled = this.compileText(filter, schemas);
    return { ...this.filters.runnableOf(filter, compiled, schemas), canonical: compiled.canonical };
  }

  /**
   * Finds or compiles one entry, for a list that the caller puts together and `link`s. Throws the entry's refusal. With
   * `onWarnings`, it compiles even a cached filter.
   */
  compileEntry(
    entry: FilterEntrySpec,
    schemas: SeenSchemas,
    cost: CompileCost,
    onWarnings?: OnWarnings,
  ): Pick<CompileResult, 'memory'> & { readonly entry: CompiledFilterEntry } {
    const [key] = finishSteps(filterKeysOf([entry], schemas));
    const result = onWarnings
      ? this.filters.add(key!, entry, schemas, 0, onWarnings)
      : this.resultFinder({ filters: [entry], schemas: [] }, schemas, cost)(key!, entry);
    return { entry: this.checkedEntry(entry, result), memory: result.memory };
  }

  private *decodeScan({ spec: specBytes, packedFilters }: PackedScan, cost: CompileCost): Steps<DecodedScan> {
    const sent = decoded(specBytes) as ScanSpec;
    cost.bytes = decodedBytes(specBytes) + schemaBytes(sent);
    const schemas = yield* this.schemaCache.seenInSteps(sent.schemas, sent.isSparse);
    // Warnings and decoders compile the spec's schemas again, and must not fail at an unusable one.
    const spec = { ...sent, schemas: sent.schemas.filter(({ id }) => !schemas.unusable.has(id)) };
    const { filtersKey, filters, isSparse, countBy, lines } = spec;
    if (filtersKey === undefined) return { spec, schemas, list: { filters, bytes: entriesBytes(filters.length) } };
    // The same filters compile to something else for a caller who sees other schemas.
    const key = JSON.stringify([filtersKey, schemas.key, isSparse, countBy, lines]);
    let list = this.lists.get(key);
    if (list === undefined) {
      if (packedFilters === undefined) throw new Error('a spec with a filtersKey came without its packed filters');
      const unpacked = decoded(packedFilters) as FilterEntrySpec[];
      list = { filters: unpacked, bytes: decodedBytes(packedFilters) + entriesBytes(unpacked.length) };
      this.lists.set(key, list, list.bytes + key.length);
    }
    return { spec: { ...spec, filters: list.filters }, schemas, list };
  }

  private findScan(scanKey: string): CompiledScan | undefined {
    const known = this.scans.get(scanKey);
    return known === undefined ? this.pinned.get(scanKey) : this.findCompiled(known);
  }

  /** Returns the scan if its list is compiled and its program is still cached. It does no work for each filter. */
  private findCompiled({ spec, schemas, list }: DecodedScan): CompiledScan | undefined {
    const program = list.keys && this.programs.getScan(list.keys.ofProgram);
    const entries = program && list.entries?.get(program);
    return entries && { spec, schemas, entries, ...program };
  }

  private *compileScan(packed: PackedScan, cost: CompileCost): CompileSteps<CompiledScan> {
    const scan = this.scans.get(packed.scanKey) ?? (yield* this.decodeScan(packed, cost));
    const bytes = (cost.bytes = decodedBytes(packed.spec) + scan.list.bytes + schemaBytes(scan.spec));
    let compiled = this.findCompiled(scan);
    if (compiled !== undefined) cost.counters.filterCacheHits += compiled.entries.length;
    else compiled = yield* unlessSingle(scan.spec, this.compileList(scan, cost));
    this.scans.set(packed.scanKey, scan, bytes);
    return compiled;
  }

  private *compileList({ spec, schemas, list }: DecodedScan, cost: CompileCost): CompileSteps<CompiledScan> {
    if (list.keys === undefined) {
      const ofFilters = yield* filterKeysOf(spec.filters, schemas);
      list.keys = { ofFilters, ofProgram: programKeyOf(spec, ofFilters, schemas) };
    }
    const { ofFilters: keys, ofProgram: programKey } = list.keys;
    const cached = this.programs.getScan(programKey);
    // Scans that share a compilation also share what it throws, so they must agree on all that a refusal depends on.
    if (cached === undefined) yield spec.isSparse === true ? programKey : programKey + digestChecks(spec.filters);
    const results: (CompileResult | undefined)[] = [];
    const entries: CompiledFilterEntry[] = [];
    const resultOf = this.resultFinder(spec, schemas, cost);
    for (const [i, entry] of spec.filters.entries()) {
      const misses = cost.counters.filterCacheMisses;
      results.push(entry.refusal === undefined ? resultOf(keys[i]!, entry, cached?.results[i]) : undefined);
      entries.push(this.checkedEntry(entry, results[i], spec.isSparse));
      if (cost.counters.filterCacheMisses > misses || i % CACHED_FILTERS_PER_STEP === 0) yield;
    }
    // The program must be in the cache when the compilation ends. It may have come or gone during a pause.
    let program = this.programs.getScan(programKey);
    if (program === undefined) {
      cost.counters.programsLinked += 1;
      const filters = results.map((result, i) =>
        entries[i]!.refusal === undefined && result !== undefined && 'filter' in result ? result.filter : REFUSED,
      );
      const linking = this.link(programKey, filters, schemas, spec);
      const bytes = (cost.bytes = programBytes(spec, results));
      program = yield* this.programs.addScan(programKey, keys, bytes, withMembers(linking, { results }));
    }
    list.entries = new WeakMap([[program, entries]]);
    return { spec, schemas, entries, ...program };
  }

  /** Throws the entry's refusal, unless the scan is sparse. `result` is undefined if the planner has refused the entry. */
  private checkedEntry(
    entry: FilterEntrySpec,
    result: CompileResult | undefined,
    isSparse = false,
  ): CompiledFilterEntry {
    try {
      if (result === undefined) throw new Refusal(entry.refusal!);
      const compiled = compiledEntry(entry, this.filters.checked(entry, result));
      return isSparse ? withSparsePolicy(compiled, entry) : compiled;
    } catch (thrown) {
      if (!isSparse || !(thrown instanceof Refusal)) throw thrown;
      return refusedEntry(entry, thrown.problem);
    }
  }

  private *compileFetch(key: string, specBytes: SharedArrayBuffer, cost: CompileCost): CompileSteps<void> {
    const spec = decoded(specBytes) as FilterSetSpec;
    cost.bytes = decodedBytes(specBytes) + schemaBytes(spec);
    const schemas = yield* this.schemaCache.seenInSteps(spec.schemas);
    yield* unlessSingle(spec, this.compileFilterSet(key, spec, schemas, cost));
  }

  private *compileFilterSet(key: string, spec: FilterSetSpec, schemas: SeenSchemas, cost: CompileCost): Steps<void> {
    const resultOf = this.resultFinder(spec, schemas, cost);
    const results: CompileResult[] = [];
    const filters: RunnableFilter[] = [];
    for (const [i, filterKey] of (yield* filterKeysOf(spec.filters, schemas)).entries()) {
      const entry = spec.filters[i]!;
      filters.push(this.filters.checked(entry, (results[i] = resultOf(filterKey, entry))));
      checkOptions(entry, filters[i]!.options);
      yield;
    }
    const { series = key } = spec;
    this.programs.deleteFetch(this.lastFetches.get(series) ?? key);
    this.lastFetches.set(series, key, 0);
    const bytes = (cost.bytes = programBytes(spec, results));
    yield* this.programs.addFetch(key, bytes, withMembers(this.link(key, filters, schemas), { schemas }));
  }

  /**
   * Returns a function that finds or compiles one filter of `spec`. `linked` is the result in a cached program, which
   * may have more filters than the cache of single filters holds.
   */
  private resultFinder(
    spec: FilterSetSpec,
    schemas: SeenSchemas,
    cost: CompileCost,
  ): (key: string, entry: FilterSpec, linked?: CompileResult) => CompileResult {
    const schemaShare = Math.ceil(schemaBytes(spec) / spec.filters.length);
    return (key, entry, linked) => {
      // The lookup also marks the filter as recently used, so it is still cached when the list gains another filter.
      const cached = this.filters.find(key, schemas);
      const known = linked ?? cached;
      cost.counters[known === undefined ? 'filterCacheMisses' : 'filterCacheHits'] += 1;
      const result = known ?? this.filters.add(key, entry, schemas, schemaShare);
      cost.bytes += result.memory.compiledBytes;
      return result;
    };
  }

  /** Makes one program of compiled filters. */
  *link(
    key: string,
    filters: readonly RunnableFilter[],
    schemas: SeenSchemas,
    { countBy, lines }: Pick<FilterSetSpec, 'countBy' | 'lines'> = {},
  ): Steps<LinkedFilters> {
    const stages = new StageClock(this.clock);
    const inputs = programInputs(this.regex, this.limits, this.kernel, this.tape);
    const lowered = filters.map(asJudged);
    const reader = countBy && createSlotReader(lowered[0]!, countBy);
    const lineReader = lines && createLineReader(lowered[0]!, lines);
    const jsonReader = reader && createLineReader(lowered[0]!, { isAvro: false });
    const readers = [reader, jsonReader, lineReader].filter((one) => one !== undefined);
    const timed: typeof inputs = {
      ...inputs,
      makeWalker: (...wanted) => stages.timed(inputs.makeWalker(...wanted)),
      makeSchemaWalker: (...wanted) => stages.timedBySchema(inputs.makeSchemaWalker(...wanted)),
    };
    const { isIndexed, kernel } = this;
    const options = { isIndexed, isCounting: true, finder: schemas, kernel, readers };
    const program = lowered.some(({ asTable }) => asTable !== undefined)
      ? yield* TableProgram.create(
          lowered,
          (parts, selectable) => compileProgramInSteps(parts, timed, { ...options, selectable }),
          outlineOf,
        )
      : yield* compileProgramInSteps(lowered, timed, options);
    const columns = filterColumns({
      key,
      filters: lowered,
      deps: inputs,
      finder: schemas,
    });
    this.sweep();
    const rowSlots = countBy && { spec: countBy, program: program.places, reader, jsonReader, kernel };
    const matchJson = lineReader && new MatchJson(program.places, lineReader, lines, kernel);
    return { filters, program, stages, columns, rowSlots, matchJson };
  }

  private sweep(): void {
    const nowMs = this.clock.nowMs();
    if (nowMs - this.sweptAtMs < PROGRAM_IDLE_MS) return;
    this.sweptAtMs = nowMs;
    for (const cache of [this.scans, this.lists, this.programs]) cache.dropUnused();
    this.compilations.trim();
  }
}

/** A sparse scan leaves out a filter whose expected digest or saved options differ, so the key includes both. */
function programKeyOf(
  { filters, isSparse, countBy, lines }: ScanSpec,
  keys: readonly string[],
  schemas: SeenSchemas,
): string {
  const expected =
    isSparse &&
    filters.map(({ expectDigest, savedOptions, refusal }) => [expectDigest, savedOptions, refusal !== undefined]);
  return domainDigest('winnow.filter-set', `${JSON.stringify([schemas.key, countBy, lines, expected])}${keys.join()}`);
}

/** Digests the members of the entries that are no part of a filter's key, but decide whether and how it is refused. */
function digestChecks(entries: readonly FilterEntrySpec[]): string {
  const checks = entries.map((one) => [
    one.pointer,
    one.asText,
    one.expectDigest,
    one.savedOptions,
    one.resolved,
    one.refusal,
  ]);
  return domainDigest('winnow.filter-checks', JSON.stringify(checks));
}

/** Runs the steps without a pause if the spec has just one filter. Linking one filter is too quick to be worth a slice. */
function* unlessSingle<Result>({ filters }: FilterSetSpec, steps: CompileSteps<Result>): CompileSteps<Result> {
  return filters.length === 1 ? finishSteps(steps) : yield* steps;
}

function* withMembers<More>(linking: Steps<LinkedFilters>, more: More): Steps<LinkedFilters & More> {
  return { ...(yield* linking), ...more };
}

function never(): boolean {
  return false;
}

/** Adds the policy that reply frames and pages report for a filter. Throws `conflict` if it was saved with other options. */
function compiledEntry(entry: FilterEntrySpec, filter: RunnableFilter): CompiledFilterEntry {
  checkOptions(entry, filter.options);
  const policy = { id: entry.id, policy: policyOf(entry, filter.digest) };
  return { policy, dialect: isUnfiltered(entry) ? '' : entry.dialect, resolved: entry.resolved, ...filter };
}

function refusedEntry({ id, dialect }: FilterEntrySpec, refusal: Problem): CompiledFilterEntry {
  return {
    policy: { id, policy: { dialect, digest: REFUSED.digest } },
    dialect: '',
    resolved: undefined,
    ...REFUSED,
    refusal,
  };
}

function policyOf({ dialect, resolved }: FilterEntrySpec, digest: string): PagePolicy {
  if (resolved === undefined) return { dialect, digest };
  if (resolved.revision === undefined) return { mode: 'unfiltered', ...resolved.group };
  return { mode: 'filtered', dialect, digest, ...resolved.revision, ...resolved.group };
}

/** Returns the filter to link. A view that delivers unreadable records gets `pass` policies, so none is dropped. */
function asJudged({ lowered, deliversFaults }: RunnableFilter): LoweredFilter {
  return deliversFaults === true ? { ...lowered, faultPolicy: 'pass', foreignPolicy: 'pass' } : lowered;
}

/** Copies the bytes first, because text can't be decoded from shared memory. */
function decoded(bytes: SharedArrayBuffer): unknown {
  return decodeFromThread(new Uint8Array(bytes).slice());
}
