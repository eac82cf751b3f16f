/**
 * Compiles the encoded spec of a scan into a program, which evaluates all of the scan's filters in one pass. Each
 * worker thread has its own compiler.
 *
 * User input is compiled only here, in a worker. A scan runs in short tasks (slices), and each may go to any worker,
 * which finds the scan in its cache or compiles it from the same bytes. There are three steps, each with a cache:
 * decoding the spec and its list of filters, compiling each filter (`filter-compiler.ts`), and linking the filters into
 * one program. An "entry" is one item of that list. In a "sparse" scan, an invalid entry fails alone.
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
import { DECODED_SPECS_BYTES_MAX, PROGRAM_IDLE_MS, SCANS_CACHED_MAX } from '../../../core/limits/compiled-limits.js';
import { SHARED_TOPICS_MAX } from '../../../core/limits/fetch-filter-limits.js';
import { PAYLOAD_BYTES_MAX } from '../../../core/limits/limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { ValueTape } from '../../../core/record/value-tape.js';
import type { CompiledFilter } from '../../filter/dialect/compiled-filter.js';
import type { EvaluationLimits, LoweredFilter } from '../../filter/ir.js';
import { compileProgram, type Program } from '../../filter/compiled/program.js';
import { TableProgram } from '../../filter/compiled/table-program.js';
import type { RegexEngine } from '../../filter/text/regex.js';
import { decodeFromThread } from '../../../api/msgpack.js';
import type { ResolvedPolicy, PagePolicy } from '../../../api/policy.js';
import { createSlotReader, SlotRows } from '../count/slot-rows.js';
import { noCounters } from '../counters.js';
import type { FilterEntrySpec, FilterSetSpec, FilterSpec, FilterTextSpec, ScanSpec } from '../plan/spec.js';
import { StageClock } from '../stage-clock.js';
import type { FilterPolicy, HashSecrets, SliceCounters } from '../task.js';
import { decodedBytes, entriesBytes, programBytes, schemaBytes } from './compiled-memory.js';
import { checkOptions } from './entry-refusals.js';
import {
  type CompileResult,
  FilterCompiler,
  filterKeysOf,
  isUnfiltered,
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
  /** Set if the spec has `countBy`, and the values to count can be taken from the fields that the program reads. */
  readonly slotRows: SlotRows | undefined;
}

export interface CompiledScan extends CompiledFilterSet {
  readonly spec: ScanSpec;
  readonly entries: readonly CompiledFilterEntry[];
}

type LinkedFilters = Omit<CompiledFilterSet, 'schemas'>;

/** Scans with the same filters share a program, whatever their ids, starts and sources are. */
interface ScanProgram {
  readonly linked: LinkedFilters;
  /** By entry. Undefined if the planner has refused the entry. */
  readonly results: readonly (CompileResult | undefined)[];
}

/** The decoded filters of one scan, or of all scans with the same `filtersKey`. */
interface FilterList {
  readonly filters: readonly FilterEntrySpec[];
  readonly bytes: number;
  /** Set once the list has been compiled. The map is weak, so that the entries are freed with their program. */
  compiled?: { readonly programKey: string; readonly entries: WeakMap<ScanProgram, readonly CompiledFilterEntry[]> };
}

interface DecodedScan extends Pick<CompiledScan, 'spec' | 'schemas'> {
  readonly list: FilterList;
}

export class ScanCompiler {
  private readonly clock: Clock;
  /** Holds the patterns of all of this worker's filters. */
  readonly regex: RegexEngine;
  private readonly filters: FilterCompiler;
  private readonly scans = new RecentlyUsed<DecodedScan>(SCANS_CACHED_MAX, DECODED_SPECS_BYTES_MAX);
  private readonly lists = new RecentlyUsed<FilterList>(SCANS_CACHED_MAX, DECODED_SPECS_BYTES_MAX);
  private readonly programs = new ProgramCache<ScanProgram, CompiledFilterSet>();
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
  ) {
    this.limits = { maxPayloadBytes };
    this.schemaCache = new SchemaCache(registered, schemaOptions);
    this.regex = regex;
    this.filters = new FilterCompiler(regex, new Hiding(this.limits, kernel, hashSecrets), this.limits);
    this.clock = clock;
    this.isIndexed = isIndexed;
    this.kernel = kernel;
    this.tape = kernel?.tape ?? new ValueTape();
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
    const known = this.scans.get(scanKey);
    const ready = known && this.findCompiled(known);
    if (ready !== undefined) return ready;
    const spec = known?.spec ?? (decoded(specBytes) as ScanSpec);
    const startedAtMs = this.clock.nowMs();
    try {
      const scan = known ?? this.decodedScan(spec, packedFilters);
      const found = this.findCompiled(scan);
      if (found !== undefined) counters.filterCacheHits += found.entries.length;
      const compiled = found ?? this.compileScan(scan, counters);
      this.scans.set(scanKey, scan, decodedBytes(specBytes) + scan.list.bytes + schemaBytes(spec));
      return compiled;
    } finally {
      counters.compileMs += this.clock.nowMs() - startedAtMs;
    }
  }

  /** Like {@link compiled}, for the filters of a Kafka Fetch, which need no source, pages or continuation tokens. */
  compiledFilters(key: string, specBytes: SharedArrayBuffer): CompiledFilterSet {
    const known = this.programs.getFetch(key);
    if (known !== undefined) return known;
    const spec = decoded(specBytes) as FilterSetSpec;
    const schemas = this.schemaCache.seenBy(spec.schemas);
    const resultOf = this.resultFinder(spec, schemas, noCounters());
    const results: CompileResult[] = [];
    const filters = filterKeysOf(spec.filters, schemas).map((filterKey, i) => {
      const entry = spec.filters[i]!;
      const filter = this.filters.checked(entry, (results[i] = resultOf(filterKey, entry)));
      checkOptions(entry, filter.options);
      return filter;
    });
    const { series = key } = spec;
    this.programs.deleteFetch(this.lastFetches.get(series) ?? key);
    this.lastFetches.set(series, key, 0);
    return this.programs.addFetch(key, programBytes(spec, results), () => ({
      schemas,
      ...this.link(key, filters, schemas),
    }));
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

  private decodedScan(sent: ScanSpec, packedFilters: SharedArrayBuffer | undefined): DecodedScan {
    const schemas = this.schemaCache.seenBy(sent.schemas, sent.isSparse);
    // Warnings and decoders compile the spec's schemas again, and must not fail at an unusable one.
    const spec = { ...sent, schemas: sent.schemas.filter(({ id }) => !schemas.unusable.has(id)) };
    const { filtersKey, filters, isSparse, countBy } = spec;
    if (filtersKey === undefined) return { spec, schemas, list: { filters, bytes: entriesBytes(filters.length) } };
    // The same filters compile to something else for a caller who sees other schemas.
    const key = JSON.stringify([filtersKey, schemas.key, isSparse, countBy]);
    let list = this.lists.get(key);
    if (list === undefined) {
      if (packedFilters === undefined) throw new Error('a spec with a filtersKey came without its packed filters');
      const unpacked = decoded(packedFilters) as FilterEntrySpec[];
      list = { filters: unpacked, bytes: decodedBytes(packedFilters) + entriesBytes(unpacked.length) };
      this.lists.set(key, list, list.bytes + key.length);
    }
    return { spec: { ...spec, filters: list.filters }, schemas, list };
  }

  /** Returns the scan if its list is compiled and its program is still cached. It does no work for each filter. */
  private findCompiled({ spec, schemas, list: { compiled } }: DecodedScan): CompiledScan | undefined {
    const program = compiled && this.programs.getScan(compiled.programKey);
    const entries = program && compiled.entries.get(program);
    return entries && { spec, schemas, entries, ...program!.linked };
  }

  private compileScan({ spec, schemas, list }: DecodedScan, counters: SliceCounters): CompiledScan {
    const keys = filterKeysOf(spec.filters, schemas);
    const programKey = programKeyOf(spec, keys, schemas);
    let program = this.programs.getScan(programKey);
    const resultOf = this.resultFinder(spec, schemas, counters);
    const results: (CompileResult | undefined)[] = spec.filters.map(() => undefined);
    const filterAt = (entry: FilterEntrySpec, i: number): RunnableFilter =>
      this.filters.checked(entry, (results[i] = resultOf(keys[i]!, entry, program?.results[i])));
    const entries = spec.isSparse === true ? sparseEntries(spec.filters, filterAt) : allEntries(spec.filters, filterAt);
    if (program === undefined) {
      counters.programsLinked += 1;
      const filters = results.map((result, i) =>
        entries[i]!.refusal === undefined && result !== undefined && 'filter' in result ? result.filter : REFUSED,
      );
      program = this.programs.addScan(programKey, keys, programBytes(spec, results), () => ({
        results,
        linked: this.link(programKey, filters, schemas, spec.countBy),
      }));
    }
    list.compiled = { programKey, entries: new WeakMap([[program, entries]]) };
    return { spec, schemas, entries, ...program.linked };
  }

  /**
   * Returns a function that finds or compiles one filter of `spec`. `linked` is the result in a cached program, which
   * may have more filters than the cache of single filters holds.
   */
  private resultFinder(
    spec: FilterSetSpec,
    schemas: SeenSchemas,
    counters: SliceCounters,
  ): (key: string, entry: FilterSpec, linked?: CompileResult) => CompileResult {
    const schemaShare = Math.ceil(schemaBytes(spec) / spec.filters.length);
    return (key, entry, linked) => {
      // The lookup also marks the filter as recently used, so it is still cached when the list gains another filter.
      const cached = this.filters.find(key, schemas);
      const known = linked ?? cached;
      counters[known === undefined ? 'filterCacheMisses' : 'filterCacheHits'] += 1;
      return known ?? this.filters.add(key, entry, schemas, schemaShare);
    };
  }

  private link(
    key: string,
    filters: readonly RunnableFilter[],
    schemas: SeenSchemas,
    countBy?: FilterSetSpec['countBy'],
  ): LinkedFilters {
    const stages = new StageClock(this.clock);
    const inputs = programInputs(this.regex, this.limits, this.kernel, this.tape);
    const lowered = filters.map(asJudged);
    const reader = countBy && createSlotReader(lowered[0]!, countBy);
    const timed: typeof inputs = {
      ...inputs,
      makeWalker: (...wanted) => stages.timed(inputs.makeWalker(...wanted)),
      makeSchemaWalker: (...wanted) => stages.timedBySchema(inputs.makeSchemaWalker(...wanted)),
    };
    const { isIndexed, kernel } = this;
    const options = { isIndexed, isCounting: true, finder: schemas, kernel, readers: reader ? [reader] : [] };
    const program = lowered.some(({ asTable }) => asTable !== undefined)
      ? new TableProgram(
          lowered,
          (parts, selectable) => compileProgram(parts, timed, { ...options, selectable }),
          outlineOf,
        )
      : compileProgram(lowered, timed, options);
    const columns = filterColumns({
      key,
      filters: lowered,
      deps: inputs,
      finder: schemas,
      schemaHash: (id) =>
        `${schemas.find(id)?.hash ?? ''}${schemas.find(id)?.isEncrypted === true ? ' encrypted' : ''}`,
    });
    this.sweep();
    return { filters, program, stages, columns, slotRows: reader && new SlotRows(program.places, reader, countBy) };
  }

  private sweep(): void {
    const nowMs = this.clock.nowMs();
    if (nowMs - this.sweptAtMs < PROGRAM_IDLE_MS) return;
    this.sweptAtMs = nowMs;
    for (const cache of [this.scans, this.lists, this.programs]) cache.dropUnused();
  }
}

/** A sparse scan leaves out a filter whose expected digest or saved options differ, so the key includes both. */
function programKeyOf({ filters, isSparse, countBy }: ScanSpec, keys: readonly string[], schemas: SeenSchemas): string {
  const expected =
    isSparse &&
    filters.map(({ expectDigest, savedOptions, refusal }) => [expectDigest, savedOptions, refusal !== undefined]);
  return domainDigest('winnow.filter-set', `${JSON.stringify([schemas.key, countBy, expected])}${keys.join()}`);
}

/** Returns the compiled filter of the entry with this index, or throws its `Refusal`. */
type FilterAt = (entry: FilterEntrySpec, index: number) => RunnableFilter;

/** Throws at the first refusal. */
function allEntries(specs: readonly FilterEntrySpec[], filterAt: FilterAt): CompiledFilterEntry[] {
  const filters = specs.map((entry, i) => {
    if (entry.refusal !== undefined) throw new Refusal(entry.refusal);
    return filterAt(entry, i);
  });
  return specs.map((entry, i) => compiledEntry(entry, filters[i]!));
}

/** Refuses entries one by one. */
function sparseEntries(specs: readonly FilterEntrySpec[], filterAt: FilterAt): CompiledFilterEntry[] {
  return specs.map((entry, i) => {
    if (entry.refusal !== undefined) return refusedEntry(entry, entry.refusal);
    try {
      return compiledEntry(entry, filterAt(entry, i));
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return refusedEntry(entry, thrown.problem);
    }
  });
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
