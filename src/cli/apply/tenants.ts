/**
 * Expands a TOML table with `tenants` into one view for each tenant (docs/guides/multi-tenancy.md).
 *
 * Invariant: no two of those views deliver the same record. Their values differ and have one type, each filter requires
 * its value, and any option that would deliver records that the filter didn't select (a `pass` policy) is refused.
 */
import { checkTopicName } from '../../server/catalog/naming.js';
import { tomlValue } from '../../config/toml.js';
import { refuse } from '../../core/error-codes.js';
import { TOPIC_NAME_CHARS_MAX } from '../../core/limits/fetch-limits.js';
import { hasCelVersion1, mayHaveOptionals } from '../../core/options/cel-version.js';
import type { TenantFilter, TenantValue } from '../../engine/filter/dialect/compiled-filter.js';
import { EXPRESSIONS } from '../../engine/filter/dialect/dialects.js';
import { INT_MIN, UINT_MAX } from '../../engine/filter/term-values.js';
import { tenantIn } from '../../engine/scan/plan/expression-entry.js';
import { figure } from '../terminal-text.js';
import type { ApplyEntry, EntryTable, Tenant } from './entry.js';

const PLACEHOLDER = '{tenant}';

/** As many views as a catalog holds by default. */
const TENANTS_MAX = 16_384;

export function hasTenants(name: string, { tenants, tenant_field }: EntryTable): boolean {
  return name.includes(PLACEHOLDER) || (tenants ?? tenant_field) !== undefined;
}

/** Puts a tenant in place of each `{tenant}`. */
export function filledIn(pattern: string, value: TenantValue): string {
  return pattern.split(PLACEHOLDER).join(String(value));
}

/** Reads the tenant from an entry's filter, since the catalog doesn't know which table a view came from. */
export function tenantFilterOf({ definition }: ApplyEntry): TenantFilter | undefined {
  return definition && tenantIn({ dialect: definition.dialect, filter_text: definition.filter });
}

/** Finds the catalog's views whose tenant was removed from a table's list. All maps are keyed by TOML heading. */
export function formerTenants(
  held: ReadonlyMap<string, ApplyEntry>,
  wanted: ReadonlyMap<string, ApplyEntry>,
): Map<string, ApplyEntry> {
  const bases = new Map([...wanted.values()].flatMap(({ tenant, topic }) => (tenant ? [[tenant.pattern, topic]] : [])));
  const former = new Map<string, ApplyEntry>();
  for (const [heading, view] of held) {
    for (const [pattern, base] of wanted.has(heading) ? [] : bases) {
      const found = view.topic === base && tenantFilterOf(view);
      if (found && filledIn(pattern, found.value) === view.names[0])
        former.set(heading, { ...view, tenant: { ...found, pattern } });
    }
  }
  return former;
}

/** `pattern` is the name in the table's heading. The views' names are left for the caller to check. */
export function tablesOfTenants(pattern: string, given: EntryTable): [Tenant, EntryTable][] {
  const { tenants, tenant_field, ...table } = given;
  if (!pattern.includes(PLACEHOLDER))
    refuse('invalid_request', `Each tenant needs a name of its own. Write one such as "${pattern}-${PLACEHOLDER}".`);
  if (tenants === undefined || tenant_field === undefined)
    refuse('invalid_request', `A name with ${PLACEHOLDER} needs both tenant_field and tenants.`);
  checkTopicName(filledIn(pattern, 'a'), 'name');
  checkShared(table);
  const { filter, description, hash_context = table.hash?.length ? PLACEHOLDER : undefined } = table;
  const filterOf = EXPRESSIONS.tenancy!.filtersOf(tenant_field, filter, hasCelVersion1(table));
  const inVersion1 = mayHaveOptionals(filter ?? '')
    ? EXPRESSIONS.tenancy!.filtersOf(tenant_field, filter, true)
    : undefined;
  return valuesOf(tenants).map((value) => [
    { pattern, value, hasFilter: filter !== undefined, filterInVersion1: inVersion1?.(value) },
    {
      ...table,
      filter: filterOf(value),
      ...(description !== undefined && { description: filledIn(description, value) }),
      ...(hash_context !== undefined && { hash_context: filledIn(hash_context, value) }),
    },
  ]);
}

function checkShared(table: EntryTable): void {
  const { saved, faults_of, dialect = EXPRESSIONS.name, description: _text, hash_context = '', ...others } = table;
  if (saved !== undefined)
    refuse('invalid_request', "A saved filter lacks the tenant's condition. Give its text in filter instead.");
  if (faults_of !== undefined)
    refuse('invalid_request', 'A view of faults has malformed records of any tenant. Give it a table without tenants.');
  if (dialect !== EXPRESSIONS.name)
    refuse(
      'invalid_request',
      `With tenants, the filter must be in ${EXPRESSIONS.name}. \`winnow convert\` translates it.`,
    );
  if (/[{}]/.test(hash_context) && !hash_context.includes(PLACEHOLDER))
    refuse(
      'invalid_request',
      `hash_context has braces but no ${PLACEHOLDER}, so all tenants would get the same hashes. Write ${PLACEHOLDER}, or ` +
        'remove the braces if they should.',
    );
  for (const [key, value] of Object.entries(others)) {
    if (key.endsWith('_policy') && value === 'pass')
      refuse(
        'invalid_request',
        `${key} = "pass" would give every tenant the records that can't be evaluated. Remove it.`,
      );
    if (String(value).includes(PLACEHOLDER))
      refuse('invalid_request', `${key} can't have ${PLACEHOLDER}. Only the name, description and hash_context can.`);
  }
}

function valuesOf(tenants: readonly unknown[]): TenantValue[] {
  // A script that fails to list the tenants must not let --prune delete them all.
  if (tenants.length === 0)
    refuse(
      'invalid_request',
      'tenants is empty. If the last tenant has left, pause or delete its view, and remove the table.',
    );
  if (tenants.length > TENANTS_MAX)
    refuse('invalid_request', `A table may have ${figure(TENANTS_MAX)} tenants, not ${figure(tenants.length)}.`);
  const values = tenants.map(valueOf);
  // Refuse mixed types: an enum equals both its name and its number, so two tenants could get the same records.
  const odd = values.find((value) => typeof value !== typeof values[0]);
  if (odd !== undefined) {
    const both = `${tomlValue(values[0])} and ${tomlValue(odd)}`;
    refuse('invalid_request', `tenants mixes strings and integers, such as ${both}. Use the type that the field has.`);
  }
  return values;
}

function valueOf(given: unknown, at: number): TenantValue {
  if (typeof given === 'string' && given.length > TOPIC_NAME_CHARS_MAX)
    refuse(
      'invalid_request',
      `Item ${at + 1} of tenants has ${figure(given.length)} characters, but a view's name may have ${TOPIC_NAME_CHARS_MAX}.`,
    );
  if (typeof given === 'string' && given !== '') return given;
  const value = Number.isSafeInteger(given) ? BigInt(given as number) : given;
  if (typeof value === 'bigint' && value >= INT_MIN && value <= UINT_MAX) return value;
  refuse('invalid_request', `Item ${at + 1} of tenants must be a string that isn't empty, or a 64-bit integer.`);
}
