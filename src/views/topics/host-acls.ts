/**
 * Finds an ACL through which a client of the proxy could get more rights than at the broker. The broker sees Winnow's
 * address for every such client. So a denial for the client's host has no effect there, and an ACL that allows Winnow's
 * host lets the client in from anywhere.
 *
 * Invariants:
 * - Any host in an ACL may be Winnow's, because a NAT hides from Winnow which address the broker sees.
 * - A client may be any principal, unless an ACL has its name. Only the broker knows the principal behind Kerberos or a
 *   delegation token, and its settings can map a subject or a user name to another name.
 */
import { BlockList, isIP } from 'node:net';
import type { BrokerSettings } from '../../config/broker-url.js';
import { type BrokerRequest, withVersions } from '../../connectors/kafka/client/requests.js';
import { DESCRIBE_ACLS } from '../../connectors/kafka/protocol/admin-messages.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { OPERATIONS } from '../../connectors/kafka/protocol/operations.js';
import { hasAcls, rightsKindOf } from '../../connectors/kafka/rights-kind.js';
import { ALLOW, EVERYONE, PREFIXED } from './acl-rules.js';
import type { AclAnswer } from './topic-admin.js';

type Resource = AclAnswer['resources'][number];
type Acl = Resource['acls'][number];

/** Kafka's code for ANY in each field of a DescribeAcls filter. */
const ANY = 1;

/** The names of resource types, indexed by Kafka's codes. */
const RESOURCES = ['resource', 'resource', 'topic', 'group', 'cluster', 'transactional id', 'delegation token', 'user'];

/** A topic's longest name. Principals and groups can be far longer, and would drown a message. */
const NAME_LENGTH_MAX = 249;

/** A search can't ask for "any host but `*`", so this lists every ACL. */
export const ALL_ACLS: BrokerRequest<AclAnswer> = {
  ...withVersions(DESCRIBE_ACLS, 1, 2).createRequest(
    { type: ANY, patternType: ANY, operation: ANY, permissionType: ANY },
    (reply): AclAnswer => reply,
  ),
  otherwise: () => ({ error: KAFKA_ERRORS.unsupportedVersion, resources: [] }),
};

/** Returns what `winnow kafka check` says of a cluster without ACLs, or undefined if the cluster has ACLs. */
export function withoutAclsText(broker: BrokerSettings): string | undefined {
  const kind = rightsKindOf(broker);
  if (hasAcls(kind)) return undefined;
  return (
    `This cluster's permissions come from ${kind === 'iam' ? 'IAM' : 'Azure'}, so Winnow doesn't look at ACLs, and ` +
    "can't check rules for a client's address or network. The broker sees Winnow's address for every client of the " +
    'listener.'
  );
}

export class HostAcls {
  /** How many ACLs the cluster has, for any host. */
  readonly count: number = 0;
  readonly #principals = new Set<string>();
  /** The resources that have an ACL with a host, by the result of `holderOf` for that ACL. */
  readonly #resources = new Map<string, Set<Resource>>();
  readonly #networks = new Map<string, BlockList | undefined>();
  /** By address and principal. A program has many connections. */
  readonly #conflicts = new Map<string, string | undefined>();

  constructor({ resources }: Pick<AclAnswer, 'resources'>) {
    for (const resource of resources) {
      this.count += resource.acls.length;
      for (const { principal } of resource.acls) this.#principals.add(principal);
      for (const holder of resource.acls.filter(dependsOnHost).map(holderOf))
        this.#resources.set(holder, (this.#resources.get(holder) ?? new Set<Resource>()).add(resource));
    }
  }

  /**
   * Describes an ACL that may give a client more rights behind the proxy, or returns undefined if there is none. `user`
   * is the name with which the client has logged in, if Winnow knows it.
   */
  findConflict(user: string | undefined, address: string): string | undefined {
    const principal = user !== undefined && this.#principals.has(`User:${user}`) ? `User:${user}` : undefined;
    const key = `${address} ${principal}`;
    return this.#conflicts.getOrInsertComputed(key, () => this.#searchResources(principal, address));
  }

  #searchResources(client: string | undefined, address: string): string | undefined {
    const holders = client === undefined ? [...this.#resources.keys()] : [client, EVERYONE];
    for (const resource of new Set(holders.flatMap((holder) => [...(this.#resources.get(holder) ?? [])]))) {
      const acls = resource.acls.filter((acl) => client === undefined || holders.includes(holderOf(acl)));
      const allowedHere = new Set(
        acls
          .filter(({ permissionType, host }) => permissionType === ALLOW && this.#covers(host, address) === true)
          .map(({ principal, operation }) => `${OPERATIONS[operation]} ${principal}`),
      );
      const isAllowedHere = ({ principal, operation }: Acl): boolean =>
        [OPERATIONS[operation], 'All'].some((name) =>
          [client ?? principal, principal, EVERYONE].some((holder) => allowedHere.has(`${name} ${holder}`)),
        );
      const conflict = acls
        .filter(dependsOnHost)
        .find((acl) =>
          acl.permissionType === ALLOW ? !isAllowedHere(acl) : this.#covers(acl.host, address) !== false,
        );
      if (conflict !== undefined) return describeConflict(resource, conflict);
    }
    return undefined;
  }

  /** Undefined if `host` is neither an address nor a network. Another authorizer than Kafka's may understand it. */
  #covers(host: string, address: string): boolean | undefined {
    if (host === '*') return true;
    return this.#networks
      .getOrInsertComputed(host, () => parseNetwork(host))
      ?.check(address, isIP(address) === 6 ? 'ipv6' : 'ipv4');
  }
}

/** Any user may be a member of a group or a role, such as `Group:billing`, so its ACL counts as everyone's. */
function holderOf({ principal }: Acl): string {
  return principal.startsWith('User:') ? principal : EVERYONE;
}

/** Only brokers use ClusterAction, and the proxy passes none of their requests. */
function dependsOnHost({ host, operation }: Acl): boolean {
  return host !== '*' && OPERATIONS[operation] !== 'ClusterAction';
}

/** Parses an address such as `10.0.0.1`, or a network such as `10.0.0.0/8`. */
function parseNetwork(host: string): BlockList | undefined {
  const [, address = '', bits] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(host) ?? [];
  const version = isIP(address);
  const bitsMax = version === 6 ? 128 : 32;
  if (version === 0 || Number(bits) > bitsMax) return undefined;
  const network = new BlockList();
  network.addSubnet(address, Number(bits ?? bitsMax), version === 6 ? 'ipv6' : 'ipv4');
  return network;
}

function describeConflict({ type, name, patternType }: Resource, { principal, host, permissionType }: Acl): string {
  const resource = `${RESOURCES[type] ?? 'resource'} ${cut(name)}${patternType === PREFIXED ? '*' : ''}`;
  const whom = `${cut(principal)} from ${cut(host)}`;
  return permissionType === ALLOW
    ? `an ACL on the ${resource} allows ${whom}, which may be Winnow's address at the broker, and no ACL there allows ` +
        "the same from the client's host. Add such an ACL if the client should have that right"
    : `an ACL on the ${resource} denies ${whom}, and the broker would see Winnow's address instead. Run the client on ` +
        'another host, or make the denial hold for all hosts';
}

function cut(name: string): string {
  return name.length > NAME_LENGTH_MAX ? `${name.slice(0, NAME_LENGTH_MAX)}…` : name;
}
