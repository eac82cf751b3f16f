/**
 * Restricts a tenant's view to that tenant's records (docs/contract/views.md, "A tenant's view"). Both the check route
 * and `PUT` call this. `winnow apply` creates such views from a TOML table with `tenants`, and sends `TENANT_HEADER`.
 *
 * Invariant: without `leave_tenant`, the view's filter begins with the tenant's condition, such as `org == "a"`, and no
 * option gets around that condition.
 */
import type { Definition } from '../../../server/catalog/catalog.js';
import { passPolicyOf } from '../../../server/catalog/selection.js';
import type { StoredView } from '../../../server/catalog/views/view.js';
import { refuse } from '../../../core/error-codes.js';
import { tableFormOf } from '../../../core/options/filter-options.js';
import { CHANGE_FEEDS } from '../../../core/record/change-feeds.js';
import {
  beginsWith,
  checkedCondition,
  covers,
  expressionEntry,
  isKeyField,
  pathsOf,
  tenantCondition,
  tenantIn,
} from '../../../server/run/definition.js';
import type { ViewTenant } from '../../../api/catalog.js';
import { warning } from '../../../api/findings.js';
import { TENANT_HEADER, TENANT_LENGTH_MAX } from '../../../api/tenant-sample.js';
import type { PutViewRequest } from '../../../api/views.js';
import type { Warning } from '../../../api/warnings.js';
import type { RouteCall } from '../../../server/http/route.js';

/** Defaults, aliases and field numbers decide which value a record has in the tenant's field. */
const SCHEMA_OPTIONS = ['reader_schema', 'schema_refs'] as const;

/** The paths of a Debezium event that can hold a row's other version, which may belong to another tenant. */
const OF_OTHER_OWNER = /\bbefore\b|__debezium|^headers(\.\*)?$/i;

/** The top-level fields in which other change feeds have the old row. */
const OLD_ROWS: ReadonlySet<unknown> = new Set(CHANGE_FEEDS.flatMap(({ oldRow }) => oldRow ?? []));

/** What a request says about the tenant. */
type TenantRequest = Pick<PutViewRequest, 'tenant_condition' | 'leave_tenant'>;

/** Returns the condition that the view's new filter must have. A filter from `winnow apply` already begins with it. */
export function conditionFor(
  call: RouteCall,
  stored: StoredView | undefined,
  request: TenantRequest,
): string | undefined {
  if (request.tenant_condition !== undefined) return checkedCondition(request.tenant_condition);
  return request.leave_tenant || isFromTenantsTable(call) ? undefined : stored?.tenant?.condition;
}

/** Returns the view's tenant under this definition. Throws `conflict` if it is lost without `leave_tenant`. */
export async function tenantAfter(
  call: RouteCall,
  stored: StoredView | undefined,
  request: TenantRequest,
  definition: Definition,
): Promise<ViewTenant | undefined> {
  const kept = request.leave_tenant ? undefined : stored;
  const named = request.tenant_condition && checkedCondition(request.tenant_condition);
  const declared = named || isFromTenantsTable(call) ? declaredIn(definition, named) : undefined;
  if (kept?.tenant === undefined) return declared;
  if (isFromTenantsTable(call) && declared?.name === kept.tenant.name) return declared;
  const { delivery } = await call.catalog().lastDelivery(kept.stream, kept.name);
  const cause =
    findTenantLeak(definition, kept.tenant) ?? (delivery && findRiskyChange(delivery.definition, definition));
  if (cause === undefined) return kept.tenant;
  const remedy = {
    cli: 'give --leave-tenant ("leave_tenant": true) to `winnow view ' + (kept.binding ? 'change`' : 'create`'),
    console: 'make them a view with another name',
  };
  const detail =
    `The view ${kept.name} belongs to the tenant ${kept.tenant.name}. ${cause} ` +
    'If a table with `tenants` has made the view, change it in that file of `winnow apply`. ' +
    `If its readers are meant to get other tenants' records, ${remedy.cli}.`;
  return refuse('conflict', detail, { field: '/leave_tenant', remedy });
}

/** Warns if a replica of an earlier release, which ignores tenants, has changed the filter. */
export function tenantWarnings({ tenant, revision }: { tenant?: ViewTenant; revision?: Definition }): Warning[] {
  if (tenant === undefined || revision === undefined || findTenantLeak(revision, tenant) === undefined) return [];
  const hint = `An older replica has changed this view, so ${tenant.name} may get other tenants' records. Apply its file again, or change its filter back.`;
  return [warning('tenant_left', hint)];
}

function isFromTenantsTable({ request }: RouteCall): boolean {
  return request.headers[TENANT_HEADER] === 'true';
}

/** Returns the tenant that `condition` names, or else the one in the filter's first condition. */
function declaredIn(definition: Definition, condition: string | undefined): ViewTenant {
  const found = tenantIn(condition === undefined ? definition : expressionEntry(condition));
  if (found === undefined || String(found.value).length > TENANT_LENGTH_MAX)
    refuse(
      'invalid_request',
      `A tenant's filter must begin with FIELD == VALUE, with at most ${TENANT_LENGTH_MAX} characters in VALUE.`,
    );
  const tenant = { name: String(found.value), condition: tenantCondition(found) };
  const cause = findTenantLeak(definition, tenant);
  return cause === undefined ? tenant : refuse('invalid_request', cause);
}

/** Says how the definition would deliver something of another tenant. */
function findTenantLeak(definition: Definition, { condition }: ViewTenant): string | undefined {
  if (!beginsWith(definition, condition))
    return `Its filter must have the form \`${condition} && (…)\`, with any "or" inside the parentheses.`;
  const policy = passPolicyOf(definition.options);
  if (policy !== undefined) return `The ${policy} "pass" would deliver records of any tenant.`;
  const { field } = tenantIn(definition)!;
  if (tableFormOf(definition.beside) !== 'upsert' || isKeyField(field)) return undefined;
  return (
    `With as_table = "upsert", tombstones would show the keys of all tenants, because ${field} isn't in the key. ` +
    'Use a tenant_field such as record.key.org, or as_table = "debezium" on events of Debezium with whole old rows.'
  );
}

/** Finds the risky changes that only `winnow apply` may make, where they apply to all tenants alike. */
function findRiskyChange({ beside: before }: Definition, next: Definition): string | undefined {
  const option = SCHEMA_OPTIONS.find((name) => String(before[name]) !== String(next.beside[name]));
  if (option !== undefined) return `Another ${option} can give a record another tenant.`;
  const [old, now] = [before, next.beside].map((lists) => pathsOf(lists).filter(({ list }) => list === 'hide'));
  const ofOthers = old!.filter(({ text, steps }) => OF_OTHER_OWNER.test(text) || OLD_ROWS.has(steps[0]));
  const lost = ofOthers.some((path) => !now!.some((one) => covers(one, path)));
  if (lost && tableFormOf(next.beside) !== 'debezium')
    return "It hides old rows or headers that can be another tenant's.";
  if (tableFormOf(before) === undefined || tableFormOf(next.beside) !== undefined) return undefined;
  return 'Without as_table, a row that changes hands shows its other owner.';
}
