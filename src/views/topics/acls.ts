/**
 * Finds the ACLs that decide who reads a private view, and turns them into warnings and advice
 * (docs/contract/views.md).
 */
import { Refusal } from '../../core/error-codes.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { isAuthorized } from '../../connectors/kafka/protocol/operations.js';
import { hasAcls } from '../../connectors/kafka/rights-kind.js';
import { findingAt, mistake, note } from '../../api/findings.js';
import type { ViewAccess, ViewAcl } from '../../api/views.js';
import type { Warning } from '../../api/warnings.js';
import { isAboveAcls, isKnownToEnforce, NOT_ENFORCED } from './acl-enforcement.js';
import { aclsIn, allowing, EVERYONE, grantOptions, isGranted, someOf } from './acl-rules.js';
import { baseWarnings, type GuardedBase, type GuardedTopic } from './base-acls.js';
import { loginPolicy, readingPolicy } from './iam-policy.js';
import { VIEW_OPERATIONS } from './missing-rights.js';
import { ownCaveat, type OwnPrincipal, ownPrincipal } from './own-principal.js';
import { roleNotes } from './roles.js';
import type { AclAnswer, TopicAdmin } from './topic-admin.js';

/** One request's cache of ACL lookups, by base (source topic). A thousand views of one base then need one lookup. */
export type BaseAclCache = Map<string, Promise<BaseAnswer>>;

type BaseAnswer = GuardedBase & Pick<AclAnswer, 'error'> & { isEnforced(): Promise<boolean> };

/** Pass the view's `base` only for a caller who may learn of its ACLs. */
export async function describeViewAccess(
  admin: TopicAdmin,
  name: string,
  base: string | undefined,
  asked: BaseAclCache = new Map(),
): Promise<ViewAccess | undefined> {
  if (!hasAcls(admin.rightsKind)) return accessByRoles(admin, name, base);
  try {
    const answer = await admin.acls(name);
    // That is the problem `no_authorizer`, and no command for ACLs works there.
    if (answer.error === KAFKA_ERRORS.securityDisabled) return undefined;
    if (answer.error !== KAFKA_ERRORS.none) return await unlistedAccess(admin, name, whyUnlisted(answer));
    const acls = aclsIn(answer);
    if (base !== undefined && !asked.has(base)) asked.set(base, lookUpBaseAcls(admin, base));
    const ofBase = base === undefined ? undefined : await asked.get(base);
    const own = ofBase?.own.isKnown ? ofBase.own : await ownPrincipal(admin.broker, [...acls, ...(ofBase?.acls ?? [])]);
    // A base without ACLs may be open by default, so rights on it prove nothing. Check the view's topic then.
    const isAbove =
      ofBase?.isAbove || (!ofBase?.acls.length && (await isAboveAcls(admin, own, acls, await admin.operations(name))));
    const isInDoubt = isAbove && !(await (ofBase?.isEnforced() ?? isKnownToEnforce(admin)));
    const warnings = [
      ...(isInDoubt ? [NOT_ENFORCED] : []),
      ...warningsOf(admin, own, name, acls),
      ...(ofBase ? warningsOfBase(admin, { name, acls }, { ...ofBase, own, isAbove }) : []),
    ];
    return { acls, warnings, ...adviceOf(admin, own, name), missing_commands: grantCommands(admin, own, name, acls) };
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    return unlistedAccess(admin, name, thrown.problem.detail);
  }
}

async function lookUpBaseAcls(admin: TopicAdmin, name: string): Promise<BaseAnswer> {
  const [answer, operations] = await Promise.all([admin.acls(name), admin.operations(name)]);
  const acls = aclsIn(answer);
  const own = await ownPrincipal(admin.broker, acls);
  const isAbove = await isAboveAcls(admin, own, acls, operations);
  const isReadable = isAuthorized(operations, 'Read') === true;
  let enforcement: Promise<boolean> | undefined;
  const isEnforced = (): Promise<boolean> => (enforcement ??= isKnownToEnforce(admin));
  return { name, acls, own, isAbove, isReadable, isEnforced, error: answer.error };
}

function accessByRoles({ broker, rightsKind }: TopicAdmin, name: string, base = 'BASE'): ViewAccess {
  const access = { warnings: [], notes: roleNotes(rightsKind), commands: [] };
  if (rightsKind !== 'iam') return access;
  return { ...access, policies: { login: loginPolicy(broker, name, base), reader: readingPolicy(broker, name) } };
}

function adviceOf(admin: TopicAdmin, own: OwnPrincipal, name: string): Pick<ViewAccess, 'notes' | 'commands'> {
  const notes = roleNotes(admin.rightsKind);
  return { ...(notes.length > 0 && { notes }), commands: grantCommands(admin, own, name, []) };
}

/** The result if ACLs can't be listed: a warning with `why`, and advice. Only for a cluster that has ACLs. */
export async function unlistedAccess(admin: TopicAdmin, name: string, why: string): Promise<ViewAccess> {
  return { warnings: [unlistedWarning(admin, name, why)], ...adviceOf(admin, await ownPrincipal(admin.broker), name) };
}

function unlistedWarning(admin: TopicAdmin, name: string, why: string): Warning {
  const advice = admin.advice('acls', name, '--list --resource-pattern-type match');
  const hint = `Couldn't list the ACLs that decide who reads ${name}. ${why} You can list them yourself. ${advice}`;
  return findingAt('unchecked', 'acls_not_checked', hint);
}

function warningsOfBase(admin: TopicAdmin, view: GuardedTopic, base: BaseAnswer): Warning[] {
  return base.error ? [unlistedWarning(admin, base.name, whyUnlisted(base))] : baseWarnings(admin, view, base);
}

function whyUnlisted({ error }: Pick<AclAnswer, 'error'>): string {
  if (error === KAFKA_ERRORS.clusterForbidden)
    return 'The principal in kafka.broker needs Describe on the cluster for that.';
  return `The broker answers with Kafka's error ${error}.`;
}

function warningsOf(admin: TopicAdmin, own: OwnPrincipal, name: string, acls: readonly ViewAcl[]): Warning[] {
  // Confluent Cloud is never open by default, and readers with a role need no ACL.
  if (acls.length === 0 && admin.rightsKind !== 'confluent') {
    const hint =
      `No ACL matches ${name}. If the brokers have allow.everyone.if.no.acl.found, every user can read this view. ` +
      "Any ACL closes it to all others, such as one for Winnow's principal. " +
      admin.advice('acls', name, grantOptions(own.name, VIEW_OPERATIONS));
    return [mistake('no_acl', hint)];
  }
  const wide = acls.filter((acl) => isWideRead(acl, acls) && acl.principal !== own.name);
  if (wide.length === 0) return [];
  const named = someOf(wide.map(({ principal, pattern }) => `${principal} on ${pattern}`));
  const hint =
    `ACLs with a wildcard or prefix allow reading ${name}: ${named}.${ownCaveat(own)} If those users mustn't get ` +
    'its records, give the view another name, or deny them Read on it.';
  return [note('wide_acl', hint)];
}

function isWideRead(acl: ViewAcl, all: readonly ViewAcl[]): boolean {
  const isWide = acl.pattern.endsWith('*') || acl.principal === EVERYONE;
  return isWide && allowing(all, acl.principal, 'Read').includes(acl);
}

/**
 * Returns the `kafka-acls` commands for the rights that the `given` ACLs lack. Winnow's own ACLs are separate commands,
 * so that they stay when someone turns the reader's into `--remove`. Winnow needs Describe on the group to measure lag.
 * On a cluster that is open by default, adding the reader's ACLs would lock Winnow out of the topic and the group.
 */
function grantCommands(admin: TopicAdmin, own: OwnPrincipal, name: string, given: readonly ViewAcl[]): string[] {
  const lacked = VIEW_OPERATIONS.filter((operation) => !isGranted(given, own.name, operation));
  // An ACL with a prefix may be for anyone, such as an administrator.
  const hasReader =
    own.isKnown &&
    given.some(
      (acl) =>
        acl.pattern === name && acl.principal !== own.name && allowing(given, acl.principal, 'Read').includes(acl),
    );
  const ofLogin = lacked.length === 0 ? [] : [admin.command('acls', name, grantOptions(own.name, lacked))];
  const ofReader = [
    admin.command('acls', name, '--add --allow-principal User:READER --consumer --group GROUP'),
    admin.command('acls', undefined, `${grantOptions(own.name, ['Describe'])} --group GROUP`),
  ];
  return hasReader ? ofLogin : [...ofLogin, ...ofReader];
}
