/**
 * Checks the views of many tenants with one sample. A tenant's filter begins with a condition such as `org == "a"`. The
 * shared check replaces that by a condition for any tenant, so it also finds a leak in a single tenant's records.
 *
 * Invariants:
 * - The service itself derives the shared filter from the view's, so a request can't use another filter's findings.
 * - Where a finding depends on the tenant, it comes from that tenant's counts, or its view is checked alone.
 *
 * A view is checked alone if the sample has its tenant only in another letter case, or if the view has matches while up
 * to half of all matches are `not_rewritable` (their fields can't be hidden). A tenant without matches then gets only a
 * note, so that another tenant's odd record doesn't block its view.
 */
import { withoutLists } from '../../../server/catalog/views/hiding.js';
import { topicAccess } from '../../../core/access/scan-access.js';
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import type { GivenOptions } from '../../../core/options/filter-options.js';
import { tenantIn } from '../../../server/run/definition.js';
import type { FilterCheck, Finding, ValidateRequest } from '../../../api/filter-request.js';
import { note } from '../../../api/findings.js';
import type { PreviewReply } from '../../../api/preview.js';
import { TENANT_LENGTH_MAX, type TenantMatches } from '../../../api/tenant-sample.js';
import type { RouteCall } from '../../../server/http/route.js';
import { runSample } from '../../../server/http/routes/filters.js';
import { PartitionCounts } from './idle-partitions.js';
import { whySampleIncomplete } from './sample-gap.js';
import { namesSample, oncePerSample } from './shared-sample.js';
import type { FoundLog } from '../../../server/http/routes/find-log.js';

interface SampledTenants {
  readonly matches: TenantMatches;
  readonly hasMatches: boolean;
  readonly inLowerCase: ReadonlySet<string>;
  readonly partitions: PartitionCounts;
  /** True if the sample is complete, and no record has the tenant field with the right type. */
  readonly lacksField: boolean;
}

/** `check` tries a filter on the records. Without the sample header or a tenant, it gets the view's own filter. */
export async function checkAsTenant(
  call: RouteCall,
  filter: ValidateRequest & GivenOptions<'as_table'>,
  log: FoundLog,
  isPrivate: boolean,
  check: (tried: ValidateRequest) => Promise<FilterCheck>,
): Promise<FilterCheck> {
  const tenant = namesSample(call) ? tenantIn(filter) : undefined;
  if (tenant === undefined || String(tenant.value).length > TENANT_LENGTH_MAX) return check(filter);
  const ofAll = { ...filter, filter_text: tenant.ofAnyTenant };
  const sampled = await sampledTenants(call, withoutLists(ofAll), tenant.field, log).catch(asRefusal);
  if (sampled instanceof Refusal) return check(filter);
  const name = String(tenant.value);
  const matches = sampled.matches.get(name);
  const isInOtherCase = matches === undefined && sampled.inLowerCase.has(name.toLowerCase());
  if (isInOtherCase) return check(filter);
  const sharedFindings = async (policy?: { fault_policy: 'drop' }): Promise<readonly Finding[]> => {
    // If no record has the field, all tenants get the same result. Use a real tenant's filter, since hints quote it.
    const tried = { ...(sampled.lacksField ? filter : ofAll), ...policy };
    const cacheKey = ['findings', log, isPrivate, { ...ofAll, ...policy, hash_context: undefined }];
    return (await oncePerSample(call, cacheKey, () => check(tried))).findings;
  };
  const findings = await sharedFindings();
  // Under `drop`, a few `not_rewritable` matches are only a note. They may be most of this tenant's matches, or none.
  const notRewritable = findings.some(isNotRewritable)
    ? (await sharedFindings({ fault_policy: 'drop' })).filter(isNotRewritable)
    : [];
  const areFew = sampled.hasMatches && notRewritable.length > 0 && notRewritable.every(({ level }) => level === 'note');
  if (areFew && matches?.length) return check(filter);
  const own = findings
    .filter(({ reason }) => reason !== 'idle_partitions')
    .map((one) =>
      areFew && isNotRewritable(one)
        ? note('not_rewritable', `This concerns only other tenants so far. ${one.hint}`)
        : one,
    );
  if (filter.as_table === 'upsert') return { findings: own };
  return { findings: [...own, ...sampled.partitions.withMatchesIn(matches ?? []).idleFindings()] };
}

function isNotRewritable({ reason }: Finding): boolean {
  return reason === 'not_rewritable';
}

async function sampledTenants(
  call: RouteCall,
  filter: ValidateRequest,
  tenantField: string,
  log: FoundLog,
): Promise<SampledTenants> {
  // The caller may have lost a grant since the sample was read.
  topicAccess(call.trace, log);
  const request = { ...filter, ...log, fault_policy: 'drop', max_records: 0, tenantField } as const;
  return oncePerSample(call, request, async () => {
    const partitions = new PartitionCounts();
    const counting = { ...call, onPart: partitions.add };
    const reply = await runSample<PreviewReply & { tenants: TenantMatches }>(counting, ['preview', request]);
    const { root } = reply.funnel;
    return {
      matches: reply.tenants,
      hasMatches: reply.matched > 0,
      inLowerCase: new Set(Array.from(reply.tenants.keys(), (name) => name.toLowerCase())),
      partitions,
      lacksField: (root.children?.[0] ?? root).match === 0 && whySampleIncomplete(reply) === undefined,
    };
  });
}
