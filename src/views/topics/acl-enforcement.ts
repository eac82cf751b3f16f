/**
 * Notices a broker that may list ACLs without enforcing them (docs/contract/views.md, "Its ACLs").
 *
 * The sign is that Winnow's login may do everything, although the ACLs give it less. A super user shows the same sign.
 * On Apache Kafka, the broker's settings tell the two apart. On other brokers Winnow reports that it couldn't check,
 * and advises a login that is no super user.
 */
import { isAuthorized, type Operation } from '../../connectors/kafka/protocol/operations.js';
import { findingAt } from '../../api/findings.js';
import type { ViewAcl } from '../../api/views.js';
import type { Warning } from '../../api/warnings.js';
import { aclsIn, allowing } from './acl-rules.js';
import type { OwnPrincipal } from './own-principal.js';
import type { TopicAdmin } from './topic-admin.js';

/** These imply all other operations on a topic. */
const TOPIC_OPERATIONS: readonly Operation[] = ['Read', 'Write', 'Create', 'Delete', 'Alter', 'AlterConfigs'];

export const NOT_ENFORCED: Warning = findingAt(
  'unchecked',
  'acls_not_enforced',
  "The broker may not enforce its ACLs: Winnow's principal has permissions that none of them gives. If so, every " +
    'user can read private views and their bases. Turn authorization on (in Redpanda, kafka_enable_authorization). ' +
    'If the principal is a super user, give Winnow an ordinary one, so that it can tell.',
);

/** True if Winnow's login has rights that no ACL gives. `acls` match a topic, and `operations` are its rights there. */
export async function isAboveAcls(
  admin: TopicAdmin,
  own: OwnPrincipal,
  acls: readonly ViewAcl[],
  operations: number,
): Promise<boolean> {
  // Confluent Cloud always enforces, and its roles give rights that no ACL shows.
  if (admin.rightsKind === 'confluent' || !TOPIC_OPERATIONS.every((one) => isAuthorized(operations, one))) return false;
  if (TOPIC_OPERATIONS.some((one) => isWithheld(acls, own, one))) return true;
  // A login may well have All on its topics, but only brokers need ClusterAction.
  if (!isAuthorized(await admin.clusterOperations(), 'ClusterAction')) return false;
  return isWithheld(aclsIn(await admin.clusterAcls()), own, 'ClusterAction');
}

/** True if all brokers have an authorizer, which checks every request. A super user may always read that setting. */
export async function isKnownToEnforce(admin: TopicAdmin): Promise<boolean> {
  const authorizers = await admin.brokerSettings('authorizer.class.name');
  return authorizers.length > 0 && !authorizers.includes('');
}

/**
 * True if no ACL allows the login the operation, even through a group or role that it might be in. False without ACLs,
 * because such a resource may be open by default.
 */
function isWithheld(acls: readonly ViewAcl[], own: OwnPrincipal, operation: Operation): boolean {
  const others = acls.map(({ principal }) => principal).filter((one) => !own.isKnown || !one.startsWith('User:'));
  return acls.length > 0 && [own.name, ...others].every((one) => allowing(acls, one, operation).length === 0);
}
