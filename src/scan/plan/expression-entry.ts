/** Lets the service write a filter of its own, and recognise a tenant's, without naming a language. */
import type { TenantFilter } from '../../filter/dialect/compiled-filter.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';

/** Returns the members with which a request sends this expression. */
export function expressionEntry(filter_text: string): Record<'dialect' | 'filter_text', string> {
  return { dialect: EXPRESSIONS.name, filter_text };
}

/** Returns undefined unless the filter begins as `winnow apply` writes a tenant's. It must have proved valid. */
export function tenantIn({
  dialect,
  filter_text,
}: {
  dialect?: string;
  filter_text?: string;
}): TenantFilter | undefined {
  return dialect === EXPRESSIONS.name && filter_text ? EXPRESSIONS.tenancy!.tenantIn(filter_text) : undefined;
}

/** Returns the first condition of a tenant's filter, as canonical text. */
export function tenantCondition({ field, value }: TenantFilter): string {
  return EXPRESSIONS.tenancy!.filtersOf(field, undefined)(value);
}

/** True if a tenant's field, as canonical text, is the record's key or a part of it. */
export function isKeyField(field: string): boolean {
  return /^(\w+\()?record\.key\b/.test(field);
}
