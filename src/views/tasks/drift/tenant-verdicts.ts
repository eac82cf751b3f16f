/**
 * Checks a field for schema drift per tenant, since each tenant of a shared topic may have a producer of its own.
 *
 * Invariant: a tenant's drift has the offsets and the new name of that tenant's records. A drift for all tenants needs
 * a change in many tenants, or in records whose tenant can't be told.
 */
import { type DecodedRecord, isFilled, textOf } from './decoded-record.js';
import type { FieldVerdicts, RecordFieldPath } from './drift-task.js';
import { keepSharedKinds } from './event-kinds.js';
import {
  findComparableRecords,
  type FieldObservation,
  observeField,
  type SoughtField,
  decideVerdict,
} from './field-drift.js';

/** If this many tenants drift, all are assumed to share one producer, even those with too few records in the sample. */
const TENANTS_FOR_ALL = 16;

export type TenantOf = (record: DecodedRecord) => string | undefined;

/** Returns a function that gives a record's tenant. It follows the tenant field if that was renamed or moved. */
export function findTenants(records: readonly DecodedRecord[], place: RecordFieldPath): TenantOf {
  const nameAt = (record: DecodedRecord, at: RecordFieldPath) =>
    isFilled(record.at(at)) ? textOf(record.at(at)) : undefined;
  const sights = observeField(records, { place, types: [], isOptional: false });
  const names = new Set(records.flatMap((record) => nameAt(record, place) ?? []));
  const moved = new Map<DecodedRecord, string | undefined>();
  for (const [{ record, fault }, found] of findComparableRecords(sights, { place, kinds: [], earlier: records })
    .successors)
    if (fault)
      moved.set(
        record,
        found.map((to) => nameAt(record, to.place)).find((name) => names.has(name!)),
      );
  return (record) => nameAt(record, place) ?? moved.get(record);
}

export function judgeTenants(
  records: readonly DecodedRecord[],
  field: SoughtField,
  kinds: readonly RecordFieldPath[],
  [tenantAt, tenantOf]: readonly [RecordFieldPath, TenantOf],
): FieldVerdicts {
  const all = observeField(records, field);
  const terms = { ...field, kinds: kinds.filter((kind) => String(kind) !== String(tenantAt)), earlier: records };
  const alike = findComparableRecords(all, terms);
  const common = decideVerdict(all, terms, alike);
  const changed = alike.sights.filter(({ fault }) => fault);
  if (typeof common === 'object') {
    const tenants = new Set(changed.flatMap(({ record }) => (record.offset < common.offset ? [] : [tenantOf(record)])));
    if (tenants.size >= TENANTS_FOR_ALL || [...tenants].every((one) => one === undefined)) return [{ verdict: common }];
  }
  // Only the records of all tenants together can show which names are new, and which kinds never have the field.
  const [isChanged, byTenant] = [new Set(changed), new Map<string, FieldObservation[]>()];
  for (const sight of all) {
    const tenant = tenantOf(sight.record);
    if (tenant !== undefined)
      byTenant
        .set(tenant, byTenant.get(tenant) ?? [])
        .get(tenant)!
        .push(sight);
  }
  const verdicts = Array.from(byTenant, ([tenant, own]) => {
    const candidates = own.some((sight) => isChanged.has(sight))
      ? own.filter((sight) => !sight.fault || isChanged.has(sight))
      : [];
    const sights = keepSharedKinds(candidates, field.place, terms.kinds, alike.movedTo);
    return { tenant, verdict: decideVerdict(own, { ...terms, isOfTenant: true }, { ...alike, sights }) };
  });
  return [{ verdict: common === 'fits' ? common : 'unsure' }, ...verdicts];
}
