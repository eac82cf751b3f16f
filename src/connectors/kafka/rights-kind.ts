/**
 * Decides which authorization system a cluster uses, and names a permission in that system's terms. No Kafka request
 * reveals it, and MSK even answers ACL requests when it ignores ACLs. So it is inferred from the broker's URL.
 * Invariant: any kind other than `acls` turns checks off, so it needs evidence that is unique to that cloud, such as a
 * host name. A port number isn't enough.
 */
import { regionOfMskHost } from '../../config/aws-region.js';
import type { BrokerSettings } from '../../config/broker-url.js';
import type { Operation } from './protocol/operations.js';

/**
 * | kind        | who decides                                                               |
 * |-------------|---------------------------------------------------------------------------|
 * | `acls`      | Kafka's ACLs                                                              |
 * | `iam`       | AWS's IAM policies alone                                                  |
 * | `msk`       | ACLs for this login and its like, and IAM policies for those who use IAM  |
 * | `confluent` | ACLs and Confluent Cloud's roles. What neither allows is denied.          |
 * | `azure`     | Azure's roles and shared access policies alone                            |
 */
export type RightsKind = 'acls' | 'iam' | 'msk' | 'confluent' | 'azure';

const CONFLUENT_HOST = /\.confluent\.cloud\.?$/i;
const AZURE_HOST = /\.servicebus\.(windows\.net|usgovcloudapi\.net|chinacloudapi\.cn)\.?$/i;

/** IAM's actions for the operations that Winnow needs on a topic. */
export const TOPIC_ACTIONS = {
  Describe: 'kafka-cluster:DescribeTopic',
  Read: 'kafka-cluster:ReadData',
  Create: 'kafka-cluster:CreateTopic',
  Alter: 'kafka-cluster:AlterTopic',
  DescribeConfigs: 'kafka-cluster:DescribeTopicDynamicConfiguration',
} as const satisfies Partial<Record<Operation, string>>;

export const GROUP_ACTIONS = { Describe: 'kafka-cluster:DescribeGroup', Read: 'kafka-cluster:AlterGroup' } as const;

export type TopicOperation = keyof typeof TOPIC_ACTIONS;

export function rightsKindOf({ addresses, login }: BrokerSettings): RightsKind {
  const isMsk = addresses.some(({ host }) => regionOfMskHost(host) !== undefined);
  if (login?.mechanism === 'aws-iam') return 'iam';
  if (login?.mechanism === 'oauthbearer') {
    // MSK takes no token but IAM's.
    if (isMsk) return 'iam';
    if (login.extensions.some((one) => one.startsWith('logicalCluster=lkc-'))) return 'confluent';
  }
  if (isMsk) return 'msk';
  if (addresses.some(({ host }) => CONFLUENT_HOST.test(host))) return 'confluent';
  const hasConnectionString = login !== undefined && 'user' in login && login.user === '$ConnectionString';
  return hasConnectionString || addresses.some(({ host }) => AZURE_HOST.test(host)) ? 'azure' : 'acls';
}

/** False if nothing may be concluded from the broker's answers about ACLs. */
export function hasAcls(kind: RightsKind): boolean {
  return kind !== 'iam' && kind !== 'azure';
}

/** The login as ACLs name it, or undefined if only the broker knows. A token or Confluent's API key isn't the user. */
export function principalOf(broker: BrokerSettings): string | undefined {
  const { login } = broker;
  return login !== undefined && 'user' in login && rightsKindOf(broker) !== 'confluent'
    ? `User:${login.user}`
    : undefined;
}

/** Names what to grant for an operation on a topic: `Read`, or with IAM `kafka-cluster:ReadData`. */
export function topicRight(kind: RightsKind, operation: TopicOperation): string {
  if (kind === 'azure') return azureRole(operation);
  return kind === 'iam' ? TOPIC_ACTIONS[operation] : operation;
}

/** Names what to grant for an operation on a group. Reading its offsets needs Describe, and committing needs Read. */
export function groupRight(kind: RightsKind, operation: keyof typeof GROUP_ACTIONS = 'Describe'): string {
  return kind === 'iam' ? GROUP_ACTIONS[operation] : topicRight(kind, operation);
}

function azureRole(operation: TopicOperation): string {
  const isReading = operation === 'Read' || operation === 'Describe';
  return `the role Azure Event Hubs Data ${isReading ? 'Receiver (or Listen)' : 'Owner (or Manage)'}`;
}
