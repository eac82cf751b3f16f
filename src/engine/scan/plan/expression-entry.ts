/**
 * Helpers to build filter expressions and to recognise a tenant's filter, so that callers needn't name a dialect. A
 * tenant's filter begins with the condition that selects the tenant's records, such as `org == "acme"`.
 */
import { refuse } from '../../../core/error-codes.js';
import type { Path } from '../../../core/record/path.js';
import type { TenantFilter } from '../../filter/dialect/compiled-filter.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';

/** Returns the members with which a request sends this expression. */
export function expressionEntry(filter_text: string): Record<'dialect' | 'filter_text', string> {
  return { dialect: EXPRESSIONS.name, filter_text };
}

/** Returns `text` as a quoted string literal for an expression. */
export function textLiteral(text: string): string {
  return EXPRESSIONS.writing!.literalText(text);
}

/** Writes the field at `path` below `owner`, such as `record.key["order-id"]`. */
export function fieldLiteral(path: Path, owner: string): string {
  return EXPRESSIONS.writing!.fieldText(path, owner);
}

/** Returns the tenant condition that begins a filter, as `winnow apply` writes it, if any. The filter must be valid. */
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

/** True if the filter begins with this canonical condition. The filter must be valid. */
export function beginsWith(filter: Parameters<typeof tenantIn>[0], condition: string): boolean {
  const found = tenantIn(filter);
  return found !== undefined && tenantCondition(found) === condition;
}

/** Reads a `tenant_condition`, and returns it as canonical text. */
export function checkedCondition(text: string): string {
  const found = tenantIn(expressionEntry(text));
  if (found !== undefined && !found.hasFilter) return tenantCondition(found);
  refuse('invalid_request', 'tenant_condition must be FIELD == VALUE, such as org == "acme".');
}

/**
 * Returns a valid filter with the tenant's `condition` moved to the front, for storing in the tenant's view. The
 * engine treats the first condition as the tenant's. A filter that isn't restricted to the tenant is returned unchanged.
 */
export function withTenantFirst(
  { dialect, filter_text }: Record<'dialect' | 'filter_text', string>,
  condition: string,
): string {
  if (dialect !== EXPRESSIONS.name || beginsWith({ dialect, filter_text }, condition)) return filter_text;
  return EXPRESSIONS.tenancy!.withTenantFirst(filter_text, condition) ?? filter_text;
}

/** True if a tenant's field, as canonical text, is the record's key or a part of it. */
export function isKeyField(field: string): boolean {
  return /^(\w+\()?record\.key\b/.test(field);
}
