/**
 * Turns the encoded spec of a scan into a program that a slice can run. Each worker has its own compiler.
 *
 * User input is compiled only here, in a worker. A slice may land on any worker, which either finds the compiled scan
 * under its key or compiles it from the same bytes. Programs are also cached by filter text, because a group sends the
 * same filters with every request.
 *
 * Invariants: the `field` of a refusal points into the request, not just into the filter. All caches are bounded.
 */
import {
  type IdentifiedSchema,
  NO_REGISTRY,
  type RegistrySchema,
  type SchemaOptions,
} from '../../codec/schema-source.js';
import { NO_ID } from '../../codec/walker.js';
import { type FilterColumns, filterColumns } from '../columns/filter-columns.js';
import type { Clock } from '../../core/clock.js';
import { domainDigest } from '../../core/digest.js';
import { type ErrorCode, type Problem, Refusal, refuse } from '../../core/error-codes.js';
import type { Kernel } from '../../core/kernel.js';
import { FETCHED_PAYLOAD_BYTES, PATTERNS_PER_SCAN_MAX, PAYLOAD_BYTES_MAX } from '../../core/limits/limits.js';
import { FILTER_OPTION_LIST, hidesFields, type OptionName, tableFormOf } from '../../core/options/filter-options.js';
import { ValueTape } from '../../core/record/value-tape.js';
import {
  OPTION_FIELD,
  type CompiledFilter,
  type FilterWarning,
  type OutsideOptions,
} from '../../filter/dialect/compiled-filter.js';
import { compileFilter } from '../../filter/dialect/dialects.js';
import { OUTSIDE_OPTIONS, savedValues } from '../../filter/dialect/filter-options.js';
import { type EvaluationLimits, EVERYTHING, type LoweredFilter } from '../../filter/ir.js';
import { compileProgram, type Program } from '../../filter/engine/program.js';
import { TableProgram } from '../../filter/engine/table-program.js';
import { regexesOf } from '../../filter/text/pattern-bound.js';
import type { RegexEngine } from '../../filter/text/regex.js';
import { TableRewriter } from '../../rewrite/table/table-rewriter.js';
import { NO_DIGEST } from '../../wire/continuation.js';
import { decodeFromThread } from '../../wire/msgpack.js';
import type { ResolvedPolicy, PagePolicy } from '../../wire/policy.js';
import { readerOf, SlotRows } from '../count/slot-rows.js';
import type { OutputRules } from '../output.js';
import { checkTable } from './check-table.js';
import { Hiding } from './hiding.js';
import { checkOptionSchemas } from './option-schemas.js';
import { PatternCache, patternKey } from './pattern-cache.js';
import { outlineOf, programInputs } from './program-inputs.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { FETCH_FILTERS_MAX, FETCH_TEXTS_CACHED_MAX, SHARED_TOPICS_MAX } from '../../core/limits/fetch-filter-limits.js';
import { SchemaCache, type SeenSchemas } from './schema-cache.js';
import type { FilterEntrySpec, FilterSetSpec, FilterSpec, FilterTextSpec, ScanSpec } from '../plan/spec.js';
import { StageClock } from '../stage-clock.js';
import type { FilterPolicy, HashSecrets, SliceCounters } from '../task.js';

/** Scans whose decoded spec and program a worker keeps: as many as run at once in the whole service by default. */
const SCANS_CACHED_MAX = 64;

/**
 * The total text, in characters, of the filters whose programs a worker caches. A single scan may exceed it. A compiled
 * filter takes about twenty times its text, so this is about a third of a worker's heap.
 */
const FILTER_TEXTS_CACHED_MAX = 8 * 1024 * 1024;

/** However short a filter is, its place in a program takes as much memory as this many characters do. */
const LINKED_FILTER_WEIGHT = 64;

/** The same for a rewriter. Each change for all tenants leaves a thousand behind. */
const REWRITER_WEIGHT = 1024;

/**
 * The scans whose next page a worker is prepared for, and the total length of their descriptions. That covers 1,024
 * pairs of a group and a partition, with filters of about a kilobyte.
 */
const PREPARED_SCANS_MAX = 1024;
const PREPARED_TEXTS_MAX = 2 * 1024 * 1024;

/**
 * A program that hasn't run for this long gives way to new ones. Its weight leaves out its patterns, about 1 MiB each,
 * because the programs that do run must all fit.
 */
const PROGRAM_IDLE_MS = 60_000;

/** One filter of a compiled scan. */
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
  /** Set if the spec has `countBy`, and the program's slots can give its rows. */
  readonly slotRows: SlotRows | undefined;
}

export interface CompiledScan extends CompiledFilterSet {
  readonly spec: ScanSpec;
  readonly entries: readonly CompiledFilterEntry[];
}

/** The parts of a compiled filter that are needed to run it. */
interface RunnableFilter extends OutputRules, Pick<CompiledFilter, 'digest' | 'formerDigest'> {
  /** See `optionsOf`. Empty for no filter. */
  readonly options: string;
}

/** A group without a filter. */
const UNFILTERED: RunnableFilter = { lowered: EVERYTHING, digest: NO_DIGEST, options: '' };

type CompiledFilters = Omit<CompiledFilterSet, 'schemas'>;

/** What the request for a scan's next page can use again. `key` is that of its `CompiledFilters`. */
interface PreparedEntries extends Pick<CompiledScan, 'entries'> {
  readonly key: string;
}

export class ScanCompiler {
  private readonly clock: Clock;
  private readonly patterns: PatternCache;
  private readonly scans = new RecentlyUsed<CompiledScan>(SCANS_CACHED_MAX, FILTER_TEXTS_CACHED_MAX);
  private readonly fetches = new RecentlyUsed<CompiledFilterSet>(SHARED_TOPICS_MAX, FETCH_TEXTS_CACHED_MAX);
  /** For the listener: the key of the last program of each series, and the filters that programs are linked from. */
  private readonly lastFetches = new RecentlyUsed<string>(SHARED_TOPICS_MAX, Infinity);
  private readonly fetchFilters = new RecentlyUsed<RunnableFilter>(FETCH_FILTERS_MAX, FETCH_TEXTS_CACHED_MAX);
  private readonly filterSets = new RecentlyUsed<CompiledFilters>(SCANS_CACHED_MAX, FILTER_TEXTS_CACHED_MAX);
  private readonly prepared = new RecentlyUsed<PreparedEntries>(PREPARED_SCANS_MAX, PREPARED_TEXTS_MAX);
  private sweptAtMs = -Infinity;
  /** Shared by all programs of the worker. Only one of them runs at a time. */
  readonly tape: ValueTape;
  private readonly hiding: Hiding;
  private readonly isIndexed: boolean;
  private readonly kernel: Kernel | undefined;
  /** The writer schemas of this worker. */
  readonly schemaCache: SchemaCache;
  /** The limits of every scan (docs/contract/codecs.md §1). The depth limit is the filter's own. */
  readonly limits: EvaluationLimits;

  /**
   * Programs use `kernel` if it is given, otherwise the adapter. `registered` are the writer schemas that
   * every request can use.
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
    this.hiding = new Hiding(this.limits, kernel, hashSecrets);
    this.schemaCache = new SchemaCache(registered, schemaOptions);
    this.patterns = new PatternCache(regex);
    this.clock = clock;
    this.isIndexed = isIndexed;
    this.kernel = kernel;
    this.tape = kernel?.tape ?? new ValueTape();
  }

  /**
   * Returns the compiled scan for `scanKey`, and counts compile time and cache hits. Throws a `Refusal` if a schema or
   * filter doesn't compile, and `conflict` if a digest isn't the expected one or a schema differs from the registered
   * one.
   */
  compiled(scanKey: string, specBytes: SharedArrayBuffer, counters: SliceCounters): CompiledScan {
    const known = this.scans.get(scanKey);
    if (known !== undefined) return known;
    const spec = specOf(specBytes) as ScanSpec;
    const startedAtMs = this.clock.nowMs();
    try {
      const compiled = this.compileScan(spec, counters);
      this.scans.set(scanKey, compiled, weightOf(spec));
      return compiled;
    } finally {
      counters.compileMs += this.clock.nowMs() - startedAtMs;
    }
  }

  /**
   * Like {@link compiled}, for a `FilterSetSpec`. A fetch has no source, pages or continuations to bind its filters to.
   */
  compiledFilters(key: string, specBytes: SharedArrayBuffer): CompiledFilterSet {
    const known = this.fetches.get(key);
    if (known !== undefined) return known;
    const spec = specOf(specBytes) as FilterSetSpec;
    const schemas = this.schemaCache.seenBy(spec.schemas);
    const filters = spec.filters.map((entry) => this.fetchFilter(entry, schemas));
    const limits = { maxPayloadBytes: Math.max(this.limits.maxPayloadBytes, FETCHED_PAYLOAD_BYTES) };
    const compiled = { schemas, ...this.link(key, filters, schemas, limits) };
    const { series = key } = spec;
    this.fetches.delete(this.lastFetches.get(series) ?? key);
    this.lastFetches.set(series, key, 0);
    this.fetches.set(key, compiled, weightOf(spec) + filters.length * LINKED_FILTER_WEIGHT);
    return compiled;
  }

  /** A filter is parsed once, however many others join its program. */
  private fetchFilter(entry: FilterSpec, schemas: SeenSchemas): RunnableFilter {
    const key = domainDigest('winnow.fetch-filter', `${schemas.key}\n${JSON.stringify(entry)}`);
    const filter = this.fetchFilters.get(key) ?? this.runnableOf(entry, schemas);
    this.fetchFilters.set(key, filter, entry.text.length + ((filter.rewriter ?? filter.table) ? REWRITER_WEIGHT : 0));
    checkOptions(entry, filter);
    return filter;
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
    const expected = latest && this.schemaCache.compileFetched(latest);
    const known = {
      find: (id: number) => schemas.find(id),
      mayLack: seeksMistakes,
      latest: expected && { id: latest?.id ?? NO_ID, schema: expected },
    };
    const { filterOptions } = filter;
    let ofSchemas: readonly FilterWarning[] = [];
    let compiled: CompiledFilter;
    this.hiding.checkSecret(filter);
    try {
      if (filterOptions !== undefined) ofSchemas = checkOptionSchemas(filterOptions, { ...schemas, ...known });
      compiled = compileFilter(filter.dialect, filter.text, {
        strict: filter.strict,
        regex: this.patterns,
        seeksMistakes,
        takesTextList: filter.takesTextList === true,
        schemas: known,
        ...(filterOptions === undefined ? {} : { filterOptions }),
      });
      this.hiding.check(filter, compiled.lowered);
      const asTable = tableFormOf(filter);
      if (asTable !== undefined) {
        checkTable(asTable, filter, compiled.lowered, this.hiding.listsOf(filter));
        compiled = {
          ...compiled,
          lowered: { ...compiled.lowered, asTable, ...(filter.table && { table: filter.table }) },
        };
      }
    } catch (thrown) {
      if (thrown instanceof Refusal) throw new Refusal(inRequest(thrown.problem, filter));
      throw thrown;
    }
    checkDigest(filter, compiled);
    const { findsSchemas = false, schemaRefs } = compiled.lowered;
    if (
      ((findsSchemas || hidesFields(filter)) && schemas.options.hasRegistry) ||
      schemaRefs.some((id) => schemas.fetched.has(id))
    ) {
      compiled = { ...compiled, lowered: { ...compiled.lowered, usesRegistry: true } };
    }
    return ofSchemas.length === 0 ? compiled : { ...compiled, warnings: [...compiled.warnings, ...ofSchemas] };
  }

  /** Compiles a filter with all that its `Output` needs. Throws like `compiled`. */
  compileRunnable(filter: FilterTextSpec, schemas: SeenSchemas): RunnableFilter & Pick<CompiledFilter, 'canonical'> {
    const { lowered, digest, formerDigest, canonical } = this.compileText(filter, schemas);
    return {
      lowered: withValidation(filter, lowered),
      digest,
      formerDigest,
      canonical,
      options: JSON.stringify([...optionsOf(filter, lowered, schemas), ...this.hiding.secretOptions(filter)]),
      table: lowered.asTable && new TableRewriter({ filter: lowered, finder: schemas, limits: this.limits }),
      rewriter: this.hiding.rewriterOf(filter, lowered, schemas),
      deliversFaults: filter.deliversFaults,
      passesToReport: filter.passesToReport,
    };
  }

  /** The caching regex engine, for evaluators that compile their own patterns. */
  get regex(): RegexEngine {
    return this.patterns;
  }

  private compileScan(spec: ScanSpec, counters: SliceCounters): CompiledScan {
    const schemas = this.schemaCache.seenBy(spec.schemas);
    const description = descriptionOf(spec, schemas);
    const prepared = this.prepared.get(description);
    const key = prepared?.key ?? filterSetKey(spec, schemas);
    const compiled = this.filterSet(key, spec, schemas, counters);
    const entries = prepared?.entries ?? compiled.filters.map((filter, i) => compiledEntry(spec.filters[i]!, filter));
    if (prepared === undefined && description.length <= PREPARED_TEXTS_MAX) {
      this.prepared.set(description, { key, entries }, description.length);
    }
    return { spec, entries, ...compiled };
  }

  /** Returns the compiled filters of a spec. Specs with the same `key` share their program. */
  private filterSet(
    key: string,
    spec: FilterSetSpec,
    schemas: SeenSchemas,
    counters: SliceCounters,
  ): CompiledFilterSet {
    const known = this.filterSets.get(key);
    if (known === undefined) counters.filterCacheMisses += spec.filters.length;
    else counters.filterCacheHits += spec.filters.length;
    const filters = known?.filters ?? spec.filters.map((entry) => this.runnableOf(entry, schemas));
    const compiled = known ?? this.link(key, filters, schemas, this.limits, spec.countBy);
    // Check on a cache hit too: this request may expect a different digest or secret for the same text.
    known?.filters.forEach((filter, i) => {
      checkDigest(spec.filters[i]!, filter);
      this.hiding.checkSecret(spec.filters[i]!);
    });
    this.filterSets.set(key, compiled, weightOf(spec));
    return { schemas, ...compiled };
  }

  private runnableOf(entry: FilterSpec, schemas: SeenSchemas): RunnableFilter {
    return isUnfiltered(entry.resolved) ? UNFILTERED : this.compileRunnable(entry, schemas);
  }

  private link(
    key: string,
    filters: readonly RunnableFilter[],
    schemas: SeenSchemas,
    limits: EvaluationLimits,
    countBy?: FilterSetSpec['countBy'],
  ): CompiledFilters {
    checkPatterns(filters);
    const stages = new StageClock(this.clock);
    const inputs = programInputs(this.patterns, limits, this.kernel, this.tape);
    const lowered = filters.map(asJudged);
    const reader = countBy && readerOf(lowered[0]!, countBy);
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
    this.patterns.trim();
    const nowMs = this.clock.nowMs();
    if (nowMs - this.sweptAtMs < PROGRAM_IDLE_MS) return;
    this.sweptAtMs = nowMs;
    for (const programs of [this.scans, this.fetches, this.filterSets]) programs.dropUnused();
  }
}

/**
 * Returns the source and all about the filters but their starts. It includes the catalog's answer to this very request,
 * so a scan never goes on under an earlier policy.
 */
function descriptionOf(
  { stream, topic, generation, partitionId, filters, countBy }: ScanSpec,
  schemas: SeenSchemas,
): string {
  const entries = filters.map((entry) => ({ ...entry, start: undefined }));
  return JSON.stringify([stream, topic, generation, partitionId, schemas.key, entries, countBy]);
}

function filterSetKey({ filters, countBy }: FilterSetSpec, schemas: SeenSchemas): string {
  const texts = filters.map((filter) => {
    const { dialect, strict, filterOptions, passesToReport, isOfView, deliversFaults, text, resolved } = filter;
    if (isUnfiltered(resolved)) return 'unfiltered';
    const outside = OUTSIDE_OPTIONS.map(({ key }) => filter[key as keyof OutsideOptions]);
    return [
      dialect,
      strict,
      filterOptions,
      outside,
      passesToReport,
      isOfView,
      deliversFaults,
      filter.takesTextList,
      filter.isOfTenant,
      filter.table,
      text,
    ];
  });
  return domainDigest('winnow.filter-set', `${schemas.key}\n${JSON.stringify(countBy ? [texts, countBy] : texts)}`);
}

/** Applies the entry's `validate`. A `pass` policy delivers records whatever they hold, so it needs all validated. */
function withValidation(
  { validate, passesToReport, isOfTenant }: FilterTextSpec,
  lowered: LoweredFilter,
): LoweredFilter {
  const passes = [lowered.faultPolicy, lowered.foreignPolicy, lowered.mismatchPolicy].includes('pass');
  if (validate !== 'candidates' || (passes && passesToReport !== true)) return lowered;
  return { ...lowered, validate, ...(isOfTenant && { isOfTenant }) };
}

/** Returns the filter for the program. A view of faults must see each one, also where its policies would reject it. */
function asJudged({ lowered, deliversFaults }: RunnableFilter): LoweredFilter {
  return deliversFaults === true ? { ...lowered, faultPolicy: 'pass', foreignPolicy: 'pass' } : lowered;
}

/** True only for a group that, according to the catalog, has no filter. */
function isUnfiltered(resolved: ResolvedPolicy | undefined): boolean {
  return resolved !== undefined && resolved.revision === undefined;
}

/** Throws `conflict` if the filter's digest isn't the one that the caller expects. */
function checkDigest(
  filter: FilterTextSpec,
  { digest, formerDigest }: Pick<CompiledFilter, 'digest' | 'formerDigest'>,
): void {
  if (filter.expectDigest === undefined || filter.expectDigest === digest) return;
  if (filter.savedOptions !== undefined) refuseSaved(filter);
  if (filter.expectDigest === formerDigest) return;
  refuse(
    'conflict',
    `The filter's digest is ${digest}, but \`expect_digest\` is ${filter.expectDigest}. Check the filter, or update \`expect_digest\`.`,
    {
      field: optionPointer(filter, 'expect_digest'),
      given: filter.expectDigest,
    },
  );
}

/** Returns the pointer to a sibling of the filter: `/filters/0/filter` and `codec` give `/filters/0/codec`. */
function optionPointer({ pointer }: FilterTextSpec, name: string): string {
  return pointer.replace(/\/[^/]*$/, `/${name}`);
}

function checkPatterns(filters: readonly RunnableFilter[]): void {
  const patterns = new Set<string>();
  for (const { lowered } of filters) {
    for (const { pattern, caseInsensitive } of regexesOf(lowered.root))
      patterns.add(patternKey(pattern, caseInsensitive));
  }
  if (patterns.size > PATTERNS_PER_SCAN_MAX) {
    refuse(
      'invalid_request',
      `The filters use ${patterns.size} different regex patterns, but a scan allows ${PATTERNS_PER_SCAN_MAX}. Split them over several scans.`,
      {
        field: '/filters',
        limit: PATTERNS_PER_SCAN_MAX,
        given: patterns.size,
      },
    );
  }
}

/** Builds the policy that reply frames and pages report for a filter, and the binding of its continuations. */
function compiledEntry(entry: FilterEntrySpec, filter: RunnableFilter): CompiledFilterEntry {
  const { digest } = filter;
  const { resolved } = entry;
  const policy = { id: entry.id, policy: policyOf(entry, digest) };
  const dialect = isUnfiltered(resolved) ? '' : entry.dialect;
  checkOptions(entry, filter);
  return { ...filter, policy, dialect, resolved };
}

/** Throws `conflict` if a saved filter had other options. */
function checkOptions(filter: FilterSpec, { options }: RunnableFilter): void {
  if (filter.savedOptions !== undefined && filter.savedOptions !== options) refuseSaved(filter);
}

function policyOf({ dialect, resolved }: FilterEntrySpec, digest: string): PagePolicy {
  if (resolved === undefined) return { dialect, digest };
  if (resolved.revision === undefined) return { mode: 'unfiltered', ...resolved.group };
  return { mode: 'filtered', dialect, digest, ...resolved.revision, ...resolved.group };
}

/**
 * The text of {@link optionsOf} is stored, so these options keep their places in it, and this list never grows.
 * `validate` has no place, because it doesn't change which records match.
 */
const OPTIONS_BY_PLACE: readonly OptionName[] = [
  'codec',
  'fault_policy',
  'foreign_policy',
  'mismatch_policy',
  'schema_refs',
  'reader_schema',
  'net_compat',
  'document',
  'validate',
];

/** Any other is added with its name, and only if it is set. So a new option leaves saved filters and tokens valid. */
const OPTIONS_BY_NAME = FILTER_OPTION_LIST.filter(
  ({ name, saved }) => saved !== 'never' && !OPTIONS_BY_PLACE.includes(name),
);

/**
 * Returns everything other than the digest that decides which records are selected
 * (docs/contract/scan-protocol.md §1 "Continuation"). Continuations and saved definitions are bound to its JSON.
 * `schemas` must contain every schema that the filter refers to.
 */
function optionsOf(filter: FilterTextSpec, lowered: LoweredFilter, schemas: SeenSchemas): unknown[] {
  const { codec, faultPolicy, foreignPolicy, mismatchPolicy, schemaRefs } = lowered;
  const hashes = schemaRefs.map((id) => [id, schemas.find(id)?.hash ?? 'json']);
  if (lowered.readerSchema !== undefined) hashes.push(['reader', schemas.find(lowered.readerSchema)!.hash]);
  return [
    codec === 'auto' ? 'json' : codec,
    faultPolicy,
    foreignPolicy,
    mismatchPolicy,
    hashes,
    ...ownOptions(filter),
    ...savedValues(filter, OPTIONS_BY_NAME),
  ];
}

/** Returns the options that only some dialects have. Empty if the dialect keeps all options inside the filter. */
function ownOptions({ filterOptions }: FilterTextSpec): readonly unknown[] {
  return filterOptions === undefined ? [] : [filterOptions.netCompat, filterOptions.document];
}

/**
 * Makes the `field` of a compiler's problem relative to the request: `/expr` becomes `/filters/0/filter/expr`. With
 * `filter_text`, `field` names that member, and `filter_field` and `position` point into the text.
 */
function inRequest(problem: Problem, filter: FilterTextSpec): Problem {
  if (filter.savedOptions !== undefined) return savedProblem(filter, problem.code);
  const { field = '', position, errors, ...rest } = problem;
  const inner = errors === undefined ? {} : { errors: errors.map((error) => inRequest(error, filter)) };
  if (field.startsWith(OPTION_FIELD)) {
    return { ...rest, ...inner, field: optionPointer(filter, field.slice(OPTION_FIELD.length)) };
  }
  if (!filter.asText) return { ...rest, ...inner, field: filter.pointer + field };
  return {
    ...rest,
    ...inner,
    field: filter.pointer,
    ...(field === '' ? {} : { filter_field: field }),
    ...(position === undefined ? {} : { position }),
  };
}

/**
 * The problem for a saved filter that no longer runs as it was saved. It reveals nothing about the filter, because a
 * group's readers may not be allowed to see it. The request isn't at fault, so `invalid_request` becomes `conflict`.
 */
function savedProblem({ pointer }: FilterTextSpec, code: ErrorCode): Problem {
  return {
    code: code === 'invalid_request' ? 'conflict' : code,
    detail:
      'The saved filter can no longer run as it was saved: its version differs, or a writer schema that it uses is ' +
      "missing or has changed. Restore the schema, or save a new revision. If it was saved for another cluster's " +
      'schema registry, name this cluster in `registry` (--schema-registry NAME).',
    field: pointer,
  };
}

function refuseSaved(filter: FilterTextSpec): never {
  throw new Refusal(savedProblem(filter, 'conflict'));
}

/** It copies first, because text can't be decoded from shared memory. */
function specOf(bytes: SharedArrayBuffer): unknown {
  return decodeFromThread(new Uint8Array(bytes).slice());
}

/** Returns the cache weight of a scan: the size of its filter texts and of the schemas sent with it. */
function weightOf({ filters, schemas }: FilterSetSpec): number {
  const texts = filters.reduce((sum, { text }) => sum + text.length, 0);
  return schemas.reduce((sum, { bytes }) => sum + bytes, texts);
}
