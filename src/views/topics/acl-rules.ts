/**
 * Applies Kafka's rules to the ACLs that match one topic. They are those of its StandardAuthorizer: a denial wins, the
 * principal `User:*` stands for everyone, and the operation All for every operation. A super user is exempt from all
 * ACLs, and no API lists the super users.
 */
import { shellWord } from '../../core/shell-word.js';
import { type Operation, OPERATIONS } from '../../connectors/kafka/protocol/operations.js';
import type { ViewAcl } from '../../api/views.js';
import type { AclAnswer } from './topic-admin.js';

export const EVERYONE = 'User:*';

/** Kafka's numbers for a pattern that is a prefix, and for an ACL that allows. */
export const [PREFIXED, ALLOW] = [4, 3];

/** A warning names this many principals, so that it stays readable. */
const PRINCIPALS_NAMED_MAX = 5;

/** The operations whose ACLs also allow another. */
const IMPLYING: Partial<Record<Operation, readonly Operation[]>> = {
  Describe: ['Read', 'Write', 'Delete', 'Alter'],
  DescribeConfigs: ['AlterConfigs'],
};

/** One entry has all operations of a principal on a pattern. Brokers answer in no fixed order, so they are sorted. */
export function aclsIn({ resources }: AclAnswer): ViewAcl[] {
  const entries = new Map<string, ViewAcl>();
  for (const { name, patternType, acls } of resources) {
    const pattern = patternType === PREFIXED ? `${name}*` : name;
    for (const { principal, host, operation, permissionType } of acls) {
      const permission = permissionType === ALLOW ? 'allow' : 'deny';
      const key = JSON.stringify([principal, pattern, permission, host]);
      const operations = [...(entries.get(key)?.operations ?? []), OPERATIONS[operation] ?? String(operation)];
      entries.set(key, { principal, permission, operations: operations.toSorted(), pattern, host });
    }
  }
  return [...entries.keys()].toSorted().map((key) => entries.get(key)!);
}

/**
 * Returns the ACLs that let a principal do something, and that no denial overrides. The principal's host isn't known,
 * so a denial for one host overrides only an ACL for that host. Pass `User:*` for a user without ACLs of its own.
 */
export function allowing(acls: readonly ViewAcl[], principal: string, operation: Operation): ViewAcl[] {
  const fitting = acls.filter(
    (acl) =>
      (acl.principal === principal || acl.principal === EVERYONE) &&
      (acl.operations.includes(operation) || acl.operations.includes('All')),
  );
  const deniedHosts = new Set(fitting.filter(({ permission }) => permission === 'deny').map(({ host }) => host));
  if (deniedHosts.has('*')) return [];
  return fitting.filter(({ permission, host }) => permission === 'allow' && !deniedHosts.has(host));
}

/** True if an ACL with the principal's own name allows the operation, or one that implies it. */
export function isGranted(acls: readonly ViewAcl[], principal: string, operation: Operation): boolean {
  return [operation, ...(IMPLYING[operation] ?? [])].some((one) =>
    allowing(acls, principal, one).some((acl) => acl.principal === principal),
  );
}

/** The options of `kafka-acls` that allow these operations. */
export function grantOptions(principal: string, operations: readonly Operation[]): string {
  return `--add --allow-principal ${shellWord(principal)} ${operations.map((one) => `--operation ${one}`).join(' ')}`;
}

/** Lists the first few, as in "User:a, User:b, and 7 more". */
export function someOf(texts: readonly string[]): string {
  const more = texts.length - PRINCIPALS_NAMED_MAX;
  return texts.slice(0, PRINCIPALS_NAMED_MAX).join(', ') + (more > 0 ? `, and ${more} more` : '');
}
