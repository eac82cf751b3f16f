/** The catalog as `winnow apply` and `winnow export` see it: plain entries, without ids, times or pauses. */
import { validationOf } from '../../server/catalog/selection.js';
import type { Revision } from '../../client/change.js';
import type { ChangeViewOptions } from '../../client/view.js';
import { tomlKey, tomlValue } from '../../config/toml.js';
import { savedOptionsOf } from '../../core/options/saved-filter.js';
import { needsSchema } from '../../core/codecs.js';
import { hasCelVersion1, mayHaveOptionals, withNamedCelVersion } from '../../core/options/cel-version.js';
import type { GivenOptions, JsonSchemaName } from '../../core/options/filter-options.js';
import type { DeliveryOptions } from '../../core/options/view-options.js';
import type { TenantFilter } from '../../engine/filter/dialect/compiled-filter.js';
import { namedSchemaIds, planFilterText, writtenOptions } from '../../engine/scan/plan/plan-filter.js';
import { planSavedFilter } from '../../engine/scan/plan/plan-resolved.js';
import type { FilterEntryInput } from '../../api/scan-request.js';
import type { Warning } from '../../api/warnings.js';
import type { JsonSchemas } from '../admin/json-schemas.js';

/** A filter with all its options, defaults too. Equal definitions have equal JSON. */
export type AppliedFilter = Readonly<
  Pick<FilterEntryInput, 'validate' | 'cel_version'> &
    DeliveryOptions & { dialect: string; filter: string; faults_of?: string }
>;

export interface ApplyEntry {
  readonly section: 'filters' | 'groups' | 'views';
  /** The stream, topic and name of a group, or the one name of anything else. */
  readonly names: readonly string[];
  /** The base of a view. The file need not name it for a view of faults. */
  readonly topic?: string | undefined;
  readonly private?: boolean | undefined;
  readonly byteRate?: number | undefined;
  /** The condition that restricts a view to one tenant. A table with `tenants` sets `tenant` instead. */
  readonly tenantCondition?: string | undefined;
  /** A view's lists of hidden fields and `as_table`, as in the file. `definition` omits empty or disabled ones. */
  readonly lists?: DeliveryOptions;
  /** True if the catalog's view has been given `as_table`, if only as `none`. */
  readonly statesAsTable?: true | undefined;
  /** True if the file gives a view only lists of hidden fields, and no filter. `definition` then selects everything. */
  readonly lacksFilter?: boolean;
  /** The source generation of a group. */
  readonly generation?: string | undefined;
  /** The description of a saved filter, or of the filter that a group or a view owns. */
  readonly description?: string | undefined;
  readonly archived?: boolean | undefined;
  /** The saved filter that has `definition` as one of its revisions. */
  readonly saved?: string | undefined;
  /** The filter. Undefined only for a group that reads unfiltered. */
  readonly definition?: AppliedFilter | undefined;
  /** The `cel_version` that the file names. `definition` has the option only if it is 1. */
  readonly celVersion?: number | undefined;
  /** The JSON Schemas to check `definition` against. They aren't saved, so they never count as a change. */
  readonly jsonSchemas?: JsonSchemas | undefined;
  /** The broker or store whose registry has a saved filter's schemas. It isn't saved either. */
  readonly registry?: string | undefined;
  /** Present if the view comes from a table with `tenants`. */
  readonly tenant?: Tenant;
}

export interface Tenant extends Pick<TenantFilter, 'value' | 'hasFilter'> {
  /** The name in that table's heading, such as `orders-{tenant}`. */
  readonly pattern: string;
  /** The view's text if it keeps `cel_version` 1, which expands optionals differently. Undefined without optionals. */
  readonly filterInVersion1?: string | undefined;
}

/** The keys under one heading of the file. */
export type EntryTable = Pick<
  ApplyEntry,
  'topic' | 'private' | 'generation' | 'description' | 'archived' | 'saved' | 'registry'
> &
  Partial<AppliedFilter> &
  GivenOptions<JsonSchemaName> & {
    readonly byte_rate?: unknown;
    readonly tenant_condition?: string;
    readonly tenant_field?: string;
    readonly tenants?: readonly unknown[];
  };

/** One change of an entry. */
export interface ApplyStep {
  readonly heading: string;
  readonly before: ApplyEntry | undefined;
  readonly after: ApplyEntry | undefined;
  /** Present if the step only pauses or resumes a tenant's view, and so has no diff. */
  readonly action?: 'pause' | 'resume' | undefined;
  /** A consequence of the step that the printed diff doesn't show. */
  readonly note?: string | undefined;
  readonly warnings?: readonly Warning[] | undefined;
  /** True if consumers may get other records, or a group is new. */
  readonly givesFilter?: boolean;
  /** Makes the change. The service checks a new filter again, and `consent` says what the user has accepted. */
  run(
    consent: Pick<ChangeViewOptions, 'widen' | 'overrule' | 'strict'>,
  ): Promise<{ readonly warnings?: readonly Warning[] } | void>;
}

/** Returns the entry's heading in the file, such as `[views.eu-orders]`. It also names it in maps and messages. */
export function headingOf(section: string, ...names: readonly string[]): string {
  return `[${[section, ...names].map(tomlKey).join('.')}]`;
}

/** Says where the file has an entry, such as `[views."orders-{tenant}"] for "acme"`. */
export function describeEntryLocation({
  section,
  names,
  tenant,
}: Pick<ApplyEntry, 'section' | 'names' | 'tenant'>): string {
  return tenant ? `${headingOf(section, tenant.pattern)} for ${tomlValue(tenant.value)}` : headingOf(section, ...names);
}

/** Spells out the defaults. Refuses an option that the dialect doesn't have. */
export function definitionOf(dialect: string, filter: string, options: object): AppliedFilter {
  const spec = planFilterText({ ...options, dialect, filter_text: filter }, '');
  return { dialect, filter, ...writtenOptions(spec) };
}

/** Refuses an option of a later release, because the filter could select more without it. */
export function definitionIn(revision: Revision): AppliedFilter {
  planSavedFilter(revision, '');
  return definitionOf(revision.dialect, revision.filter_text, savedOptionsOf(revision));
}

/**
 * If the file names no `cel_version`, an entry gets that of the first of `others` that has the same text. A text
 * that may have optionals otherwise gets that of `others[0]`, which it replaces.
 */
export function withCelVersionOf(entry: ApplyEntry, ...others: readonly (AppliedFilter | undefined)[]): ApplyEntry {
  const { definition, celVersion, tenant } = entry;
  if (definition === undefined || celVersion !== undefined) return entry;
  const { dialect, filter, ...options } = definition;
  const same = others.find((other) => other?.dialect === dialect && other.filter === filter);
  const replaced =
    others[0]?.dialect === dialect && (tenant?.filterInVersion1 || mayHaveOptionals(filter)) ? others[0] : undefined;
  if (!hasCelVersion1(same ?? replaced)) return entry;
  return {
    ...entry,
    definition: definitionOf(dialect, tenant?.filterInVersion1 ?? filter, { ...options, cel_version: 1 }),
  };
}

/** Returns the filter to send for an entry. Without `cel_version`, the service would keep the present version. */
export function filterToSend({ definition, celVersion }: ApplyEntry, before: ApplyEntry | undefined): AppliedFilter {
  return withNamedCelVersion(definition!, celVersion === undefined ? before?.definition : { cel_version: celVersion });
}

/** True if saving the definition looks for writer schemas. */
export function needsSchemas({ filter, ...options }: AppliedFilter): boolean {
  const spec = planFilterText({ ...(options as object), filter_text: filter }, '');
  return namedSchemaIds(spec).length > 0 || (spec.filterOptions !== undefined && needsSchema(spec.filterOptions.codec));
}

export function isSame(a: AppliedFilter | undefined, b: AppliedFilter | undefined): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** True if saving the definition would give this revision. With a `pass` policy, saving sets `validate` to `all`. */
export function isSavedAs(definition: AppliedFilter, revision: Revision | undefined): boolean {
  if (revision === undefined) return false;
  const validate = definition.validate && { validate: validationOf(revision.options, definition.validate) };
  return isSame({ ...definition, ...validate }, definitionIn(revision));
}
