/**
 * Finds the readers of a private view who can read its base (source topic) directly at the broker, so that the view
 * hides nothing from them (docs/contract/views.md, "Its ACLs").
 *
 * Invariants:
 * - Only the warning `open_base` is a likely mistake, and following its advice always clears it. Someone with named
 *   ACLs on both topics may own the base, so that gives `wide_acl`, which clients of every version show as a mere note.
 * - No command is printed for a base without ACLs. One for a single user would lock out all others on an open cluster,
 *   and one for everyone would open the base on any other.
 */
import { mistake, note } from '../../api/findings.js';
import type { ViewAcl } from '../../api/views.js';
import type { Warning } from '../../api/warnings.js';
import { allowing, EVERYONE, someOf } from './acl-rules.js';
import { ownCaveat, type OwnPrincipal } from './own-principal.js';
import type { TopicAdmin } from './topic-admin.js';

/** A topic's name, with the ACLs that match it. */
export interface GuardedTopic {
  readonly name: string;
  readonly acls: readonly ViewAcl[];
}

/** A base, with what Winnow's principal may do there. */
export interface GuardedBase extends GuardedTopic {
  readonly own: OwnPrincipal;
  readonly isReadable: boolean;
  /** True if the login has rights that no ACL gives. */
  readonly isAbove: boolean;
}

/** The `pointer` of these warnings. It distinguishes them from warnings about the view's own topic. */
export const BASE_POINTER = '/topic';

const DENY_READER = '--add --deny-principal User:READER --operation Read';

export function baseWarnings(admin: TopicAdmin, view: GuardedTopic, base: GuardedBase): Warning[] {
  const found = base.acls.length === 0 ? withoutAcls(admin, base) : readersOfBoth(admin, view, base);
  return found.map((one) => ({ ...one, pointer: BASE_POINTER }));
}

/**
 * No request tells whether a cluster is open by default. But a login that reads a topic without ACLs is either on such
 * a cluster, or is exempt from ACLs. Confluent Cloud is never open, so there the login's right comes from a role.
 */
function withoutAcls(admin: TopicAdmin, { name: base, isReadable, isAbove }: GuardedBase): Warning[] {
  if (admin.rightsKind === 'confluent' || !isReadable) return [];
  if (isAbove) {
    const hint =
      `No ACL matches the base ${base}. If the brokers have allow.everyone.if.no.acl.found, every user can read all ` +
      "of it. Winnow can't tell, because its principal has permissions that no ACL gives, as a super user has. Give " +
      'Winnow an ordinary user, and it will.';
    return [note('wide_acl', hint)];
  }
  const hint =
    `No ACL matches the base ${base}, and Winnow's principal can read it. So unless a role or super.users allows ` +
    'that, every user can (allow.everyone.if.no.acl.found). Give ACLs on it to its producers, its consumers and ' +
    `Winnow's principal. On such a cluster the first ACL locks out all others, so begin by allowing ${EVERYONE} the ` +
    `operation All on ${base}, and remove that ACL last.`;
  return [mistake('open_base', hint)];
}

function readersOfBoth(admin: TopicAdmin, view: GuardedTopic, base: GuardedBase): Warning[] {
  const byName: string[] = [];
  const asEveryone: string[] = [];
  // The base's ACLs may name every tenant. Those principals matter only if everyone may read the view.
  const isForAll = allowing(view.acls, EVERYONE, 'Read').length > 0;
  const readers = principalsIn(isForAll ? [...view.acls, ...base.acls] : view.acls).filter(
    (principal) => principal !== base.own.name && allowing(view.acls, principal, 'Read').length > 0,
  );
  for (const principal of readers) {
    const onBase = allowing(base.acls, principal, 'Read');
    const own = onBase.find((acl) => acl.principal !== EVERYONE);
    if (own !== undefined) byName.push(`${principal} on ${own.pattern}`);
    else if (onBase.length > 0) asEveryone.push(principal);
  }
  const advice = admin.advice('acls', base.name, DENY_READER);
  const found: Warning[] = [];
  const closing = `Give the base's own producers and consumers their ACLs, and then remove the one for ${EVERYONE}.`;
  if (asEveryone.length > 0) {
    const hint =
      `An ACL for ${EVERYONE} lets these readers of ${view.name} read all of its base ${base.name}: ` +
      `${someOf(asEveryone)}.${ownCaveat(base.own)} ${closing}` +
      (asEveryone.includes(EVERYONE) ? '' : ` Or deny it to each reader, in place of READER. ${advice}`);
    found.push(mistake('open_base', hint));
  } else if (allowing(base.acls, EVERYONE, 'Read').length > 0) {
    // Readers that are all denied the base show that its owner means it to be open to the others.
    const hint = `An ACL for ${EVERYONE} lets every user who isn't denied read all of the base ${base.name}. ${closing}`;
    found.push(readers.length === 0 ? mistake('open_base', hint) : note('wide_acl', hint));
  }
  if (byName.length > 0) {
    const hint =
      `These readers of ${view.name} may also read its base ${base.name}, so the view hides nothing from them: ` +
      `${someOf(byName)}.${ownCaveat(base.own)} If one mustn't, deny it that, in place of READER. ${advice}`;
    found.push(note('wide_acl', hint));
  }
  return found;
}

function principalsIn(acls: readonly ViewAcl[]): string[] {
  return [...new Set(acls.map(({ principal }) => principal))].toSorted();
}
