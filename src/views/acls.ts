/** Finds the ACLs that decide who reads a private view, and words what they mean (docs/contract/views.md). */
import { Refusal } from '../core/error-codes.js';
import { shellWord } from '../core/shell-word.js';
import { KAFKA_ERRORS } from '../kafka/protocol/error-codes.js';
import { type Operation, OPERATIONS } from '../kafka/protocol/operations.js';
import { hasAcls } from '../kafka/rights-kind.js';
import type { ViewAccess, ViewAcl } from '../wire/views.js';
import type { Warning } from '../wire/warnings.js';
import { ALLOW, allowing, EVERYONE, PREFIXED, someOf } from './acl-rules.js';
import { baseWarnings, type GuardedTopic } from './base-acls.js';
import { loginPolicy, readingPolicy } from './iam-policy.js';
import { roleNotes } from './roles.js';
import type { AclAnswer, TopicAdmin } from './topic-admin.js';

/** What the login does with a view's topic. Where a topic without ACLs is open to all, a reader's ACL would end that. */
const LOGIN_OPERATIONS: readonly Operation[] = ['Describe', 'DescribeConfigs', 'Alter', 'Create'];

/** Pass the view's `base` only for a caller who may learn of its ACLs. */
export async function accessOf(admin: TopicAdmin, name: string, base?: string): Promise<ViewAccess | undefined> {
  if (!hasAcls(admin.rightsKind)) return accessByRoles(admin, name, base);
  try {
    const answer = await admin.acls(name);
    // That is the problem `no_authorizer`, and no command for ACLs works there.
    if (answer.error === KAFKA_ERRORS.securityDisabled) return undefined;
    if (answer.error !== KAFKA_ERRORS.none) return unlistedAccess(admin, name, whyUnlisted(answer));
    const acls = aclsIn(answer);
    const ofBase = base === undefined ? [] : await warningsOfBase(admin, { name, acls }, base);
    return { acls, warnings: [...warningsOf(admin, name, acls), ...ofBase], ...adviceOf(admin, name) };
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    return unlistedAccess(admin, name, thrown.problem.detail);
  }
}

function accessByRoles({ broker, rightsKind }: TopicAdmin, name: string, base = 'BASE'): ViewAccess {
  const access = { warnings: [], notes: roleNotes(rightsKind), commands: [] };
  if (rightsKind !== 'iam') return access;
  return { ...access, policies: { login: loginPolicy(broker, name, base), reader: readingPolicy(broker, name) } };
}

function adviceOf(admin: TopicAdmin, name: string): Pick<ViewAccess, 'notes' | 'commands'> {
  const notes = roleNotes(admin.rightsKind);
  return { ...(notes.length > 0 && { notes }), commands: grantCommands(admin, name) };
}

/** Only for a cluster that has ACLs. */
export function unlistedAccess(admin: TopicAdmin, name: string, why: string): ViewAccess {
  const advice = admin.advice('acls', name, '--list --resource-pattern-type match');
  const hint = `Couldn't list the ACLs that decide who reads ${name}. ${why} You can list them yourself. ${advice}`;
  return {
    warnings: [{ level: 'unchecked', pointer: '', reason: 'acls_not_checked', hint }],
    ...adviceOf(admin, name),
  };
}

async function warningsOfBase(admin: TopicAdmin, view: GuardedTopic, base: string): Promise<Warning[]> {
  const answer = await admin.acls(base);
  if (answer.error !== KAFKA_ERRORS.none) return unlistedAccess(admin, base, whyUnlisted(answer)).warnings;
  return baseWarnings(admin, view, { name: base, acls: aclsIn(answer) });
}

function whyUnlisted({ error }: AclAnswer): string {
  if (error === KAFKA_ERRORS.clusterForbidden)
    return 'The login in kafka.broker needs Describe on the cluster for that.';
  return `The broker answers with Kafka's error ${error}.`;
}

/** One entry has all operations of a principal on a pattern. Brokers answer in no fixed order, so they are sorted. */
function aclsIn({ resources }: AclAnswer): ViewAcl[] {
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

function warningsOf(admin: TopicAdmin, name: string, acls: readonly ViewAcl[]): Warning[] {
  // Confluent Cloud is never open by default, and readers with a role need no ACL.
  if (acls.length === 0 && admin.rightsKind !== 'confluent') {
    const hint =
      `No ACL matches ${name}. If the brokers have allow.everyone.if.no.acl.found, every user can read this view. ` +
      `Any ACL closes it to all others, such as one for Winnow's login. ${admin.advice('acls', name, loginGrant(admin))}`;
    return [{ level: 'mistake', pointer: '', reason: 'no_acl', hint }];
  }
  const wide = acls.filter((acl) => isWideRead(acl, acls) && acl.principal !== admin.principal);
  if (wide.length === 0) return [];
  const named = someOf(wide.map(({ principal, pattern }) => `${principal} on ${pattern}`));
  const hint =
    `ACLs with a wildcard or prefix allow reading ${name}: ${named}. If those users mustn't get ` +
    'its records, give the view another name, or deny them Read on it.';
  return [{ level: 'note', pointer: '', reason: 'wide_acl', hint }];
}

function isWideRead(acl: ViewAcl, all: readonly ViewAcl[]): boolean {
  const isWide = acl.pattern.endsWith('*') || acl.principal === EVERYONE;
  return isWide && allowing(all, acl.principal, 'Read').includes(acl);
}

/**
 * The login's ACLs are commands of their own, so that they stay when someone turns the reader's into `--remove`. It needs
 * one on the group for the lag, and on an open cluster the reader's ACL ends the right that it had there.
 */
function grantCommands(admin: TopicAdmin, name: string): string[] {
  const grants = [
    loginGrant(admin),
    '--add --allow-principal User:READER --consumer --group GROUP',
    `--add --allow-principal ${shellWord(admin.principal)} --operation Describe --group GROUP`,
  ];
  return grants.map((options) => admin.command('acls', name, options));
}

function loginGrant({ principal }: TopicAdmin): string {
  const operations = LOGIN_OPERATIONS.map((operation) => `--operation ${operation}`);
  return `--add --allow-principal ${shellWord(principal)} ${operations.join(' ')}`;
}
