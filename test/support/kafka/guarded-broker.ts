/**
 * The broker's second port: TLS for `--tls`, and SASL PLAIN with Kafka's authorizer for `--private`. The readers of
 * private views have no right on the base, so a side that served them ordinary views would deliver nothing.
 */
import kafkajs, { type AclEntry } from 'kafkajs';
import type { Identity } from '../certificates.js';
import type { KafkaBrokerOptions } from './kafka-broker.js';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, Kafka, logLevel, ResourcePatternTypes } = kafkajs;

/** The topic that the views filter. */
export const TOPIC = 'changes';

/** Each one's password is its name. */
export const USERS = { winnow: 'winnow', ofBase: 'insider', ofViews: 'outsider' } as const;

/** Returns Kafka's `security.protocol`. */
export function protocolOf(hasLogin: boolean, hasTls: boolean) {
  return `${hasLogin ? 'SASL_' : ''}${hasTls ? 'SSL' : 'PLAINTEXT'}` as const;
}

/** The producer stays on the port without SASL and TLS. */
export function guardedBroker(port: number, hasLogins: boolean, tls: Identity | undefined): KafkaBrokerOptions {
  const passwords = Object.values(USERS).map((user) => `user_${user}="${user}"`);
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule';
  const sasl = [
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
    'listener.name.guarded.sasl.enabled.mechanisms=PLAIN',
    `listener.name.guarded.plain.sasl.jaas.config=${module} required ${passwords.join(' ')};`,
  ];
  const ssl = tls === undefined ? [] : ['ssl.keystore.type=PEM', `ssl.keystore.location=${tls.both}`];
  return {
    ports: { GUARDED: { port, protocol: protocolOf(hasLogins, tls !== undefined) } },
    // A thousand handshakes at once can delay the broker's heartbeat.
    settings: [...(hasLogins ? sasl : []), ...ssl, 'broker.session.timeout.ms=60000'],
  };
}

export function brokerUrl(address: string, hasLogins: boolean, tls: Identity | undefined): string {
  const url = new URL(`${tls === undefined ? 'kafka' : 'kafkas'}://${address}`);
  if (hasLogins) Object.assign(url, { username: USERS.winnow, password: USERS.winnow, search: 'sasl=plain' });
  if (tls !== undefined) url.searchParams.set('ca', tls.cert);
  return url.href;
}

/** `address` is that of the port without a login. */
export async function grantRights(address: string, views: readonly string[]): Promise<void> {
  const acl = [
    { ...reading(USERS.winnow, '*'), operation: AclOperationTypes.ALL },
    ...[TOPIC, ...views].map((topic) => reading(USERS.ofBase, topic)),
    ...views.map((view) => reading(USERS.ofViews, view)),
  ];
  const admin = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  await admin.createAcls({ acl }).finally(() => admin.disconnect());
}

export function reading(user: string, topic: string): AclEntry {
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
