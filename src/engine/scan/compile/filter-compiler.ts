/**
 * Compiles single filters, and caches them for scans and the Kafka proxy. When a subscriber joins a list of thousands,
 * only its own filter is compiled.
 *
 * Invariant: a cached result depends only on what is in its key: `filterKeysOf`, and the schemas that `add` appends.
 * Whatever else an entry says, such as its place in the request or the digest that it expects, is applied by
 * `checked` on every use.
 */
import { hash } from 'node:crypto';
import { needsSchema } from '../../../core/codecs.js';
import { type Problem, Refusal } from '../../../core/error-codes.js';
import { withExtraTime } from '../../../core/extra-time.js';
import { hidesFields, tableFormOf } from '../../../core/options/filter-options.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { mapInSteps, type Steps } from '../../../core/steps.js';
import type { CompiledFilter, FilterWarning } from '../../filter/dialect/compiled-filter.js';
import { compileFilter } from '../../filter/dialect/dialects.js';
import type { KnownSchemas } from '../../filter/dialect/known-schemas.js';
import { type EvaluationLimits, EVERYTHING, type LoweredFilter, NOTHING, schemaIdsOf } from '../../filter/ir.js';
import type { RegexEngine } from '../../filter/text/regex.js';
import { TableRewriter } from '../../rewrite/table/table-rewriter.js';
import { NO_DIGEST } from '../../../api/continuation.js';
import type { OutputRules } from '../output.js';
import type { FilterSpec, FilterTextSpec } from '../plan/spec.js';
import { optionsOf } from './bound-options.js';
import { checkTable } from './check-table.js';
import { filterMemory, type FilterMemory, NO_MEMORY, problemMemory } from './compiled-memory.js';
import { checkDigest, inRequest } from './entry-refusals.js';
import type { Hiding } from './hiding.js';
import { checkOptionSchemas } from './option-schemas.js';
import type { SeenSchemas } from './schema-cache.js';

/** The parts of a compiled filter that are needed to run it. */
export interface RunnableFilter extends OutputRules, Pick<CompiledFilter, 'digest' | 'formerDigest'> {
  /** See `optionsOf`. Empty for no filter. */
  readonly options: string;
}

/** A compiled filter, or the problem that compiling found. The problem's `field` points into the filter. */
export type CompileResult = { readonly memory: FilterMemory } & (
  | { readonly filter: RunnableFilter }
  | { readonly problem: Problem }
);

export type OnWarnings = (warnings: readonly FilterWarning[]) => void;

/** Cached under the plain key of a filter that names schemas. Its result is under that key plus their digest. */
interface ListedSchemas {
  readonly schemaIds: readonly number[];
}

/** The memory of a `ListedSchemas` in the cache. */
const LISTED_BYTES = { entry: 300, id: 8 };

/** A group without a filter. */
const UNFILTERED: RunnableFilter = { lowered: EVERYTHING, digest: NO_DIGEST, options: '' };

/** Matches nothing. Replaces an invalid filter in a sparse scan, where the other filters still run. */
export const REFUSED: RunnableFilter = { ...UNFILTERED, lowered: NOTHING };

export class FilterCompiler {
  private readonly cache: RecentlyUsed<CompileResult | ListedSchemas>;
  private readonly regex: RegexEngine;
  private readonly hiding: Hiding;
  private readonly limits: EvaluationLimits;
  /** Most filters have the options of the one before, and then share its string. */
  private lastOptions = '';

  constructor(regex: RegexEngine, hiding: Hiding, limits: EvaluationLimits, cacheBytesMax: number) {
    this.cache = new RecentlyUsed(Infinity, cacheBytesMax);
    this.regex = regex;
    this.hiding = hiding;
    this.limits = limits;
  }

  find(key: string, schemas: SeenSchemas): CompileResult | undefined {
    const cached = this.cache.get(key);
    if (cached !== undefined && 'memory' in cached) return cached;
    const result =
      (cached && this.cache.get(key + schemas.digestOf(cached.schemaIds))) ?? this.cache.get(key + schemas.digestOf());
    // SAFETY: only results are cached under a key that ends in a digest of schemas.
    return result as CompileResult | undefined;
  }

  /**
   * Compiles a filter and caches the result. Requests share the result if the schemas that the filter depends on are
   * the same. `schemaBytes` is the filter's share of the memory of `schemas`. `onWarnings` gets the warnings about
   * likely mistakes, which are otherwise not looked for.
   */
  add(
    key: string,
    entry: FilterSpec,
    schemas: SeenSchemas,
    schemaBytes: number,
    onWarnings?: OnWarnings,
  ): CompileResult {
    const result = this.resultOf(entry, schemas, onWarnings);
    const bytes = result.memory.compiledBytes;
    // Only rewriters keep a reference to `schemas`. Other filters look up a record's schema through their program.
    const keepsSchemas = 'filter' in result && (result.filter.rewriter ?? result.filter.table) !== undefined;
    if ('problem' in result || keepsSchemas || needsAnySchema(result.filter.lowered, schemas)) {
      this.cache.set(key + schemas.digestOf(), result, bytes + (keepsSchemas ? schemaBytes : 0));
    } else {
      const schemaIds = schemaIdsOf(entry.filterOptions ?? result.filter.lowered);
      const listsSchemas = schemaIds.length > 0;
      if (listsSchemas) this.cache.set(key, { schemaIds }, LISTED_BYTES.entry + schemaIds.length * LISTED_BYTES.id);
      this.cache.set(listsSchemas ? key + schemas.digestOf(schemaIds) : key, result, bytes);
    }
    return result;
  }

  /** Returns the filter for `entry`. Throws if it didn't compile, or if the entry expects another digest or secret. */
  checked(entry: FilterSpec, result: CompileResult): RunnableFilter {
    if (isUnfiltered(entry)) return UNFILTERED;
    this.hiding.checkSecret(entry);
    if ('problem' in result) throw new Refusal(inRequest(result.problem, entry));
    checkDigest(entry, result.filter);
    return result.filter;
  }

  /** Compiles and checks a filter without the cache. See `ScanCompiler.compileText`. */
  compileText(
    filter: FilterTextSpec,
    schemas: SeenSchemas,
    seeksMistakes = false,
    latest?: KnownSchemas['latest'],
  ): CompiledFilter {
    let compiled: CompiledFilter;
    this.hiding.checkSecret(filter);
    try {
      compiled = withExtraTime(() => this.parse(filter, schemas, { seeksMistakes, mayLack: seeksMistakes }, latest));
    } catch (thrown) {
      throw thrown instanceof Refusal ? new Refusal(inRequest(thrown.problem, filter)) : thrown;
    }
    checkDigest(filter, compiled);
    return compiled;
  }

  /** Adds what is needed to run the filter and deliver its records: rewriters and saved options. */
  runnableOf(
    filter: FilterTextSpec,
    { lowered, digest, formerDigest }: CompiledFilter,
    schemas: SeenSchemas,
  ): RunnableFilter {
    const options = JSON.stringify([...optionsOf(filter, lowered, schemas), ...this.hiding.secretOptions(filter)]);
    if (options !== this.lastOptions) this.lastOptions = options;
    return {
      lowered: withValidation(filter, lowered),
      digest,
      formerDigest,
      options: this.lastOptions,
      table: lowered.asTable && new TableRewriter({ filter: lowered, finder: schemas, limits: this.limits }),
      rewriter: this.hiding.rewriterOf(filter, lowered, schemas),
      deliversFaults: filter.deliversFaults,
      passesToReport: filter.passesToReport,
    };
  }

  private resultOf(entry: FilterSpec, schemas: SeenSchemas, onWarnings?: OnWarnings): CompileResult {
    if (isUnfiltered(entry)) return { filter: UNFILTERED, memory: NO_MEMORY };
    try {
      const compiled = this.parse(entry, schemas, { seeksMistakes: onWarnings !== undefined, mayLack: false });
      const filter = this.runnableOf(entry, compiled, schemas);
      onWarnings?.(compiled.warnings);
      return { filter, memory: filterMemory(entry, filter) };
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return { problem: thrown.problem, memory: problemMemory(entry, thrown.problem) };
    }
  }

  /** Throws a `Refusal` whose `field` points into the filter. */
  private parse(
    filter: FilterTextSpec,
    schemas: SeenSchemas,
    { seeksMistakes, mayLack }: { readonly seeksMistakes: boolean; readonly mayLack: boolean },
    latest?: KnownSchemas['latest'],
  ): CompiledFilter {
    const known = {
      find(id: number) {
        const problem = schemas.unusable.get(id);
        if (problem !== undefined) throw new Refusal(problem);
        return schemas.find(id);
      },
      mayLack,
      latest,
    };
    const { filterOptions } = filter;
    const ofSchemas = filterOptions === undefined ? [] : checkOptionSchemas(filterOptions, { ...schemas, ...known });
    let compiled = compileFilter(filter.dialect, filter.text, {
      strict: filter.strict,
      regex: this.regex,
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
    const { findsSchemas = false, schemaRefs } = compiled.lowered;
    if (
      ((findsSchemas || hidesFields(filter)) && schemas.options.hasRegistry) ||
      schemaRefs.some((id) => schemas.fetched.has(id))
    ) {
      compiled = { ...compiled, lowered: { ...compiled.lowered, usesRegistry: true } };
    }
    return ofSchemas.length === 0 ? compiled : { ...compiled, warnings: [...compiled.warnings, ...ofSchemas] };
  }
}

/** True if the codec needs schemas but the filter names none and there is no registry, so any local schema counts. */
function needsAnySchema({ codec, schemaRefs }: LoweredFilter, { options }: SeenSchemas): boolean {
  return needsSchema(codec) && schemaRefs.length === 0 && !options.hasRegistry;
}

/** The members of an entry that compiling doesn't read. Any other member, also a future one, is part of the key. */
const NOT_IN_KEY = new Set(['id', 'start', 'pointer', 'asText', 'expectDigest', 'savedOptions', 'resolved']);

/** Returns the cache key of each filter. It covers the registry and the caller's limits on schemas, but no schema. */
export function filterKeysOf(entries: readonly FilterSpec[], schemas: SeenSchemas): Steps<string[]> {
  const ofSchemas = schemas.digestOf([]);
  return mapInSteps(entries, (entry) => {
    if (isUnfiltered(entry)) return 'unfiltered';
    const members: unknown[] = [ofSchemas];
    for (const name in entry) if (!NOT_IN_KEY.has(name)) members.push(name, entry[name as keyof FilterSpec]);
    return hash('sha256', JSON.stringify(members), 'base64');
  });
}

/** True only for a group that, according to the catalog, has no filter. */
export function isUnfiltered({ resolved }: FilterSpec): boolean {
  return resolved !== undefined && resolved.revision === undefined;
}

/**
 * Applies the entry's `validate` option. "candidates" is ignored under a `pass` policy, which delivers unreadable
 * records and so must validate every record to find them. `passesToReport` lifts that rule.
 */
function withValidation(
  { validate, passesToReport, isOfTenant }: FilterTextSpec,
  lowered: LoweredFilter,
): LoweredFilter {
  const passes = [lowered.faultPolicy, lowered.foreignPolicy, lowered.mismatchPolicy].includes('pass');
  if (validate !== 'candidates' || (passes && passesToReport !== true)) return lowered;
  return { ...lowered, validate, ...(isOfTenant && { isOfTenant }) };
}
