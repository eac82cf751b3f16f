/**
 * The interface between the filter languages and the code that runs or shows filters: what a dialect provides, and what
 * compiling a filter returns (docs/contract/scan-protocol.md §2).
 */
import type { CodecName } from '../../../core/codecs.js';
import type { CamelCase } from '../../../core/options/declaration.js';
import type { OptionName, OptionsLike, OptionType } from '../../../core/options/filter-options.js';
import type { NestedField, Path } from '../../../core/record/path.js';
import type { Suspect } from '../advice/hints.js';
import type { FilterSummary } from '../advice/summary.js';
import type { WarningReason } from '../advice/warning-reasons.js';
import type { FaultPolicy, LoweredFilter } from '../ir.js';
import type { ExpressionLeaf } from '../term.js';
import type { RegexEngine } from '../text/regex.js';
import type { KnownSchemas } from './known-schemas.js';

type Values<Names extends OptionName> = { readonly [Name in Names as CamelCase<Name>]: Readonly<OptionType<Name>> };
type Outside = OptionsLike<{ scope: 'all' | 'view' }>;
type WithDefault = Exclude<OptionsLike<{ default: unknown }>, Outside> | 'codec' | 'fault_policy';

/**
 * The options of `core/options/filter-options.ts` that a language compiles a filter with, such as `faultPolicy`. They
 * have been checked against the dialect's {@link OptionRules}. `schemaRefs` is in ascending order.
 */
export type FilterOptions = Values<WithDefault> & Partial<Values<Exclude<OptionName, WithDefault | Outside>>>;

/** The options that the engine applies, not the language's compiler, such as `validate`. Absent if not given. */
export type OutsideOptions = Partial<Values<Outside>>;

/**
 * Prefix of a refusal's `field` if it names a filter option, as in `../input_schema`. Such a refusal has no
 * position, because it is not about the filter's text.
 */
export const OPTION_FIELD = '../';

/** The filter options that a language accepts, and their defaults. */
export interface OptionRules {
  /** The codecs that the language can read. The first is the default. */
  readonly codecs: readonly CodecName[];
  /** The default fault policy. */
  readonly faultPolicy: FaultPolicy;
  /** The language-specific members that a filter entry may have. */
  readonly members: readonly OptionsLike<{ scope: 'own' }>[];
  /** True if `schema_refs` is optional and in any order. See `LoweredFilter.findsSchemas`. */
  readonly findsSchemas?: boolean;
}

/** A filter language. Code outside its folder only sees this interface, through `dialect-list.ts`. */
export interface Dialect {
  /** The name used in requests. */
  readonly name: string;
  /** The number used in continuation tokens, 1…255. Never reuse it for another language. */
  readonly code: number;
  /** The supported versions of the language. */
  readonly versions: readonly number[];
  /** Bounds on its filters, for `GET /v1/capabilities`: snake_case names with the unit last. */
  readonly limits: Readonly<Record<string, number>>;
  /** Null if the codec and policies are part of the filter itself. Such a filter may name any codec. */
  readonly filterOptions: OptionRules | null;
  /** True if filters are not JSON, so that a request can give them only as `filter_text`. */
  readonly isPlainText?: boolean;
  readonly compile: CompileFilter;
  /** Converters to other languages, by the name of the target language. */
  readonly conversions?: Readonly<Record<string, ConvertFilter>>;
  /** The parts of a compiled filter that hints may blame. Without it, the language gets no hints. */
  readonly suspectsOf?: (filter: LoweredFilter, regex: RegexEngine) => readonly Suspect[];
  /** Only the language in which Winnow shows fields and values to people has this. */
  readonly writing?: {
    fieldText(this: void, path: Path, owner?: string): string;
    /** The inverse of `fieldText`. Returns undefined for any other text. */
    fieldOf(this: void, text: string): { readonly root: string; readonly path: Path } | undefined;
    /** Like `fieldOf`, and also reads `items[].sku` and `json(log).level`. */
    nestedFieldOf(this: void, text: string): NestedField | undefined;
    /** Returns the field that a path in the spelling of another tool stands for, such as `record.value.id`. */
    meantField(this: void, text: string): { readonly root: string; readonly path: Path } | undefined;
    literalText(this: void, value: string | bigint | number | Uint8Array): string;
  };
  /** Only the language in which `winnow apply` writes the filters of tenants has this. */
  readonly tenancy?: Tenancy;
}

export type TenantValue = string | bigint;

/** A filter whose first condition is that a field has one value. */
export interface TenantFilter {
  readonly field: string;
  readonly value: TenantValue;
  /** True if other conditions follow. */
  readonly hasFilter: boolean;
  /** The same filter for every value of that type. */
  readonly ofAnyTenant: string;
}

/** Each method throws a `Refusal` for a text that doesn't parse. */
export interface Tenancy {
  /** Returns a function that writes the filter for one tenant, as canonical text of that `cel_version`. */
  filtersOf(field: string, filter: string | undefined, isVersion1?: boolean): (value: TenantValue) => string;
  tenantIn(text: string): TenantFilter | undefined;
  /**
   * Returns the same filter with the tenant's `condition` first, as canonical text. It is undefined if the filter may
   * select a record without that condition.
   */
  withTenantFirst(text: string, condition: string): string | undefined;
  /** Returns the term that gives a record's tenant. */
  leafOf(field: string, regex: RegexEngine): ExpressionLeaf;
}

export interface CompileOptions {
  /** True if the whole expression may be `search([…])`. Such a list is too large to save, or to share a scan. */
  readonly takesTextList?: boolean;
  /**
   * Also warn about things that are legal but probably mistakes. Off by default: it takes about as long as compiling,
   * and a scan, which may have thousands of filters, never shows the warnings.
   */
  readonly seeksMistakes?: boolean;
  /** Refuse unknown members instead of reporting them. */
  readonly strict: boolean;
  /** Only for languages with {@link OptionRules}. If omitted, the defaults of those rules apply. */
  readonly filterOptions?: FilterOptions;
  /** Used to check that each `regex` pattern compiles. Wrap it in a cache to keep the compiled patterns. */
  readonly regex: RegexEngine;
  /** The writer schemas to check ids, paths and literals against. If omitted, these checks are skipped. */
  readonly schemas?: KnownSchemas;
}

/** A probable mistake in a filter. `pointer` is relative to the filter document. */
export interface FilterWarning {
  readonly pointer: string;
  /** UTF-8 bytes into the text, for a language that is not JSON. */
  readonly position?: number;
  readonly reason: WarningReason;
  /** What happens and what to write instead, in whole sentences. Quoted user text is truncated. */
  readonly hint: string;
}

export interface CompiledFilter {
  readonly lowered: LoweredFilter;
  /** The canonical text of the filter, from which the digest is computed (docs/contract/laser-filter.md §1). */
  readonly canonical: string;
  /** Lower-case hex. */
  readonly digest: string;
  /** Set if an older release gave the same text another digest, which `expect_digest` may still have. */
  readonly formerDigest?: string | undefined;
  /** Warnings about ignored members and, with `seeksMistakes`, about probable mistakes. */
  readonly warnings: readonly FilterWarning[];
  readonly summary: FilterSummary;
}

/**
 * Compiles the text of a filter, or throws a `Refusal` (`invalid_request` or `version_skew`). Its `field` is relative
 * to the filter document and its `position` counts bytes of the text. It has `limit` and `given` if a limit was
 * exceeded.
 */
export type CompileFilter = (text: string, options: CompileOptions) => CompiledFilter;

/** A filter written in another language. */
export interface ConvertedFilter {
  /** The canonical text in the other language. */
  readonly text: string;
  /** Sentences for the user about how the two languages differ and about the converted filter. */
  readonly notes: readonly string[];
}

/**
 * Converts a filter to another language. Of the records that both can read, the result selects the same.
 * Anything that the other language can't express is refused, never approximated.
 *
 * Throws an `invalid_request` refusal if the filter is invalid or can't be expressed. The refusal names or points
 * at the test, and has `limit` and `given` if a limit of the other language was exceeded.
 */
export type ConvertFilter = (text: string, options: ConvertOptions) => ConvertedFilter;

/** How to read the filter that is converted. */
export type ConvertOptions = Pick<FilterOptions, 'netCompat' | 'document'> & Pick<CompileOptions, 'regex'>;
