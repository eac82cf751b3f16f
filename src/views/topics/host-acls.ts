/**
 * Finds the broker's ACLs that depend on a host, and writes warnings about them. The broker sees Winnow's address for
 * every client of the proxy, so it can't tell one client's host from another's.
 */
import { addressText, type BrokerSettings } from '../../config/broker-url.js';
import { shellWord } from '../../core/shell-word.js';
import { type BrokerRequest, withVersions } from '../../connectors/kafka/client/requests.js';
import { DESCRIBE_ACLS } from '../../connectors/kafka/protocol/admin-messages.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { OPERATIONS } from '../../connectors/kafka/protocol/operations.js';
import { hasAcls, rightsKindOf } from '../../connectors/kafka/rights-kind.js';
import { ALLOW, PREFIXED, someOf } from './acl-rules.js';
import { ownPrincipal } from './own-principal.js';
import type { AclAnswer } from './topic-admin.js';

/** Kafka's code for ANY in each field of a DescribeAcls filter. */
const ANY = 1;

/** The names of resource types, indexed by Kafka's codes. */
const RESOURCES = ['resource', 'resource', 'topic', 'group', 'cluster', 'transactional id', 'delegation token', 'user'];

/** A topic's longest name. Principals and groups can be far longer, and ten of them would drown the warning. */
const NAME_LENGTH_MAX = 249;

/** A search can't ask for "any host but `*`", so this lists every ACL. */
export const ALL_ACLS: BrokerRequest<AclAnswer> = {
  ...withVersions(DESCRIBE_ACLS, 1, 2).createRequest(
    { type: ANY, patternType: ANY, operation: ANY, permissionType: ANY },
    (reply): AclAnswer => reply,
  ),
  otherwise: () => ({ error: KAFKA_ERRORS.unsupportedVersion, resources: [] }),
};

/** Returns the message that replaces the check on a cluster without ACLs, or undefined if the cluster has ACLs. */
export function withoutAclsText(broker: BrokerSettings): string | undefined {
  const kind = rightsKindOf(broker);
  if (hasAcls(kind)) return undefined;
  return (
    `This cluster's permissions come from ${kind === 'iam' ? 'IAM' : 'Azure'}, so Winnow doesn't look at ACLs, and ` +
    "can't check rules for a client's address or network. The broker sees Winnow's address for every client of the " +
    'listener.'
  );
}

/** Says why the answer has no ACLs, after the words "the broker". A broker without an authorizer has none to miss. */
export function whyUnlisted({ error }: AclAnswer): string | undefined {
  if (error === KAFKA_ERRORS.none || error === KAFKA_ERRORS.securityDisabled) return undefined;
  if (error === KAFKA_ERRORS.clusterForbidden) return 'lists them only for a principal with Describe on the cluster';
  return `answers with Kafka's error ${error}`;
}

export function uncheckedText(why: string, broker: BrokerSettings): string {
  return `Couldn't look for ACLs by host, which can't hold behind the listener: the broker ${why}. ${listAdvice(broker)}`;
}

/** Returns at most two warnings: one for the denials, and one for the ACLs that allow. */
export async function hostAclWarnings({ resources }: AclAnswer, broker: BrokerSettings): Promise<string[]> {
  // Winnow's own login does come from Winnow's address.
  const own = await ownPrincipal(
    broker,
    resources.flatMap(({ acls }) => acls),
  );
  const [denials, grants] = [new Set<string>(), new Set<string>()];
  for (const { type, name, patternType, acls } of resources) {
    const resource = `${RESOURCES[type] ?? 'resource'} ${cut(name)}${patternType === PREFIXED ? '*' : ''}`;
    for (const { principal, host, operation, permissionType } of acls) {
      // Only brokers use ClusterAction, and their requests never pass the listener.
      if (host === '*' || principal === own.name || OPERATIONS[operation] === 'ClusterAction') continue;
      (permissionType === ALLOW ? grants : denials).add(`${cut(principal)} from ${cut(host)} on ${resource}`);
    }
  }
  const warnings: string[] = [];
  if (denials.size > 0)
    warnings.push(
      `ACLs that deny by host don't hold behind the listener: ${someOf([...denials].toSorted())}. The broker sees ` +
        "Winnow's address, so such a user gets through from the denied host. If that host is Winnow's, the user is " +
        `denied from everywhere. Deny the user on all hosts, or keep that host from the listener with a firewall. ${listAdvice(broker)}`,
    );
  if (grants.size > 0)
    warnings.push(
      `ACLs that allow by host don't hold behind the listener: ${someOf([...grants].toSorted())}. The broker sees ` +
        "Winnow's address, so such a user is refused even from the allowed host. If that host is Winnow's, the user " +
        `gets through from everywhere. Allow Winnow's address too, and limit the hosts with a firewall. ${listAdvice(broker)}`,
    );
  return warnings;
}

function listAdvice({ addresses }: BrokerSettings): string {
  const command = `kafka-acls --bootstrap-server ${shellWord(addressText(addresses[0]!))} --list`;
  return `To list all ACLs, run this, with an administrator's credentials in --command-config FILE if the broker needs them: ${command}`;
}

function cut(name: string): string {
  return name.length > NAME_LENGTH_MAX ? `${name.slice(0, NAME_LENGTH_MAX)}…` : name;
}
