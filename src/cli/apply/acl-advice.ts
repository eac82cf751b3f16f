/** What `winnow apply` says about the ACLs of the views that it creates and deletes. It never changes one. */
import type { ViewStatus } from '../../api/views.js';
import { type ServiceAccess, unless } from '../admin/service-command.js';
import { aclMembers, grantLines } from '../admin/view-access.js';
import type { ApplyStep } from './entry.js';

const NO_PREFIX =
  'Give each tenant its own principal and group, and no ACL by prefix: orders-acme would also open orders-acme-east.';

const SHARED_ACLS =
  "Those with * also apply to other topics, and Winnow's principal may need them for its other views.";

/** Returns the commands that let each new tenant read its private view. */
export async function grantsOfNewTenants({ winnow }: ServiceAccess, steps: readonly ApplyStep[]): Promise<string[]> {
  const created = steps.filter(({ before, after }) => before === undefined && after!.tenant && after!.private);
  const names = new Set(created.map(({ after }) => after!.names[0]));
  if (names.size === 0) return [];
  const views = await unless(Array.fromAsync(winnow.views()));
  if (views === undefined) return ['`winnow view show NAME` prints the commands that let a tenant read.', NO_PREFIX];
  const accesses = views.flatMap(({ name, access }) => (names.has(name) && access ? [access] : []));
  const lines = accesses.flatMap(grantLines);
  // Print the repeated introduction of `kafka-acls` commands once. IAM policies each keep their own heading.
  return [...(accesses.some(({ policies }) => policies) ? lines : new Set(lines)), NO_PREFIX];
}

/** Says which ACLs remain after a view is deleted. The service lists ACLs only for a private view. */
export function remainingAcls({ name, access }: ViewStatus): string | undefined {
  if (access?.acls?.length === 0) return undefined;
  if (access?.acls === undefined) return `Any ACLs or roles for ${name} remain.`;
  const acls = aclMembers(access).map(([, text]) => text);
  const shared = access.acls.some(({ pattern }) => pattern !== name) ? ` ${SHARED_ACLS}` : '';
  return `These ACLs remain, and would apply to a new view of this name: ${acls.join('; ')}.${shared}`;
}
