/**
 * The broker of `--private`: a second port with SASL PLAIN, Kafka's authorizer, and its users. The readers of private
 * views have no right on the base, so a side that served them ordinary views would deliver nothing.
 */
import kafkajs, { type AclEntry } from 'kafkajs';
import type { KafkaBrokerOptions } from '../../../test/support/kafka/kafka-broker.js';
import { TOPIC } from './producer.js';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, Kafka, logLevel, ResourcePatternTypes } = kafkajs;

/** Each one's password is its name. */
export const USERS = { winnow: 'winnow', ofBase: 'insider', ofViews: 'outsider' } as const;

/** With these, a status has the groups and the ACLs of a view. */
const STATUS_RIGHTS: readonly AclEntry[] = [
  { ...reading(USERS.winnow, '*'), resourceType: AclResourceTypes.GROUP },
  {
    ...reading(USERS.winnow, 'kafka-cluster'),
    resourceType: AclResourceTypes.CLUSTER,
    operation: AclOperationTypes.DESCRIBE,
  },
];

/** The producer stays on the port without a login. */
export function guardedBroker(port: number): KafkaBrokerOptions {
  const passwords = Object.values(USERS).map((user) => `user_${user}="${user}"`);
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
  return {
    ports: { LOGIN: { port, protocol: 'SASL_PLAINTEXT' } },
    settings: [
      'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users=User:ANONYMOUS',
      'listener.name.login.sasl.enabled.mechanisms=PLAIN',
      `listener.name.login.plain.sasl.jaas.config=${module} required ${passwords.join(' ')};`,
    ],
  };
}

export function loginUrl(address: string): string {
  return `kafka://${USERS.winnow}:${USERS.winnow}@${address}?sasl=plain`;
}

/** `address` is that of the port without a login. */
export async function grantRights(address: string, views: readonly string[], showsStatus: boolean): Promise<void> {
  const acl = [
    { ...reading(USERS.winnow, '*'), operation: AclOperationTypes.ALL },
    ...(showsStatus ? STATUS_RIGHTS : []),
    ...[TOPIC, ...views].map((topic) => reading(USERS.ofBase, topic)),
    ...views.map((view) => reading(USERS.ofViews, view)),
  ];
  const admin = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  await admin.createAcls({ acl }).finally(() => admin.disconnect());
}

function reading(user: string, topic: string): AclEntry {
  return {
    principal: `User:${user}`,
    host: '*',
    permissionType: AclPermissionTypes.ALLOW,
    operation: AclOperationTypes.READ,
    resourceType: AclResourceTypes.TOPIC,
    resourceName: topic,
    resourcePatternType: ResourcePatternTypes.LITERAL,
  };
}
