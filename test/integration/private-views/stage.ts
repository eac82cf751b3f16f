/**
 * A `Scene` whose brokers check logins and ACLs, with one base that may have private views. Winnow and the users come
 * through a port with SASL. The test itself is the super user, on the port without a login.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { freePorts } from '../../support/free-ports.js';
import {
  GROUP_SETTINGS,
  type KafkaBroker,
  type KafkaBrokerOptions,
  startKafkaBroker,
} from '../../support/kafka/kafka-broker.js';
import { type Mechanism, MECHANISMS } from '../clients/clients.js';
import type { Login } from '../clients/reader.js';
import type { Message } from '../proxy/definitions.js';
import { eventually, Scene } from '../proxy/scene.js';
import { Connection, type Reply, valuesIn } from './connection.js';

export const BASE = 'all-orders';
export const PARTITIONS = [0, 1];
export const TOPIC_AUTHORIZATION_FAILED = 29;

const RESOURCES = { topic: 2, group: 3, cluster: 4, transaction: 5 };
const OPERATIONS = { All: 2, Read: 3, Write: 4, Create: 5, Describe: 8, DescribeConfigs: 10, AlterConfigs: 11 };
const [LITERAL, PREFIXED] = [3, 4];
const [DENY, ALLOW] = [2, 3];

/** A name such as `team-*` is a prefix. */
export type Right = readonly [
  keyof typeof OPERATIONS,
  keyof typeof RESOURCES,
  name: string,
  ('denied' | undefined)?,
  host?: string,
];

export interface NamedTopic {
  readonly name: string;
  /** In hex. */
  readonly id: string;
}

export interface Order {
  readonly partition: number;
  readonly offset: number;
  readonly region: string;
  readonly value: string;
}

export interface StageOptions {
  /** Beside `winnow`. */
  readonly users: readonly string[];
  readonly brokers?: number;
  readonly settings?: readonly string[];
  readonly plugIn?: string;
  /** Further ports, for a single broker. */
  readonly morePorts?: KafkaBrokerOptions['ports'];
}

export class Stage {
  readonly scene: Scene;
  /** The first broker's port with SASL. */
  readonly brokerAddress: string;
  readonly #orders: Order[] = [];

  private constructor(scene: Scene, brokerAddress: string) {
    this.scene = scene;
    this.brokerAddress = brokerAddress;
  }

  /** Starts all but the proxy. Nobody has a right yet. */
  static async start({ users, brokers = 1, settings = [], plugIn, morePorts }: StageOptions): Promise<Stage> {
    const everyone = ['winnow', ...users];
    const ports: number[] = [];
    const nodes: KafkaBroker[] = [];
    while (nodes.length < brokers) {
      const [port] = await freePorts(1);
      const node = await startKafkaBroker({
        ports: { USERS: { port: port!, protocol: 'SASL_PLAINTEXT' }, ...morePorts },
        settings: [...GROUP_SETTINGS, ...securityFor(everyone), ...settings],
        plugIn,
        ...(nodes[0] && { joins: { first: nodes[0], node: nodes.length + 1 } }),
      });
      ports.push(port!);
      nodes.push(node);
    }
    const scene = await Scene.on(nodes[0]!);
    scene.brokers.push(...nodes.slice(1));
    for (const user of everyone) await scene.official.createUser(user, loginOf(user).secret);
    await scene.official.createTopic(BASE, {}, PARTITIONS.length);
    await scene.log({ name: BASE, partitions: PARTITIONS });
    return new Stage(scene, `localhost:${ports[0]}`);
  }

  /** The URL for `kafka.broker`. */
  brokerUrl(mechanism: Mechanism = 'PLAIN'): string {
    const { user, secret } = loginOf('winnow', mechanism);
    const rest = `${this.brokerAddress}?sasl=${mechanism.toLowerCase()}`;
    if (mechanism !== 'OAUTHBEARER') return `kafka://${user}:${secret}@${rest}`;
    const file = join(this.scene.folder, 'token');
    writeFileSync(file, secret);
    return `kafka://${rest}&token_file=${file}`;
  }

  /** Starts or restarts Winnow. `kafka.fetch_once` is off, which is its default with a login. */
  listen(settings: Record<string, string> = {}): Promise<void> {
    return this.scene.listen({
      WINNOW_KAFKA_BROKER: this.brokerUrl(),
      WINNOW_KAFKA_PRIVATE_BASES: BASE,
      WINNOW_KAFKA_FETCH_ONCE: 'false',
      ...settings,
    });
  }

  /** Creates a private view of one region's orders, and gives Winnow's login only what it needs for that. */
  async view(name: string, region: string): Promise<NamedTopic> {
    await this.grant('winnow', ['Read', 'topic', BASE], ...rightsToCreate(name));
    await this.scene.winnow.view(name).create(BASE, cel`region == ${region}`, { private: true });
    return this.topic(name);
  }

  async topic(name: string): Promise<NamedTopic> {
    const { message } = await askOnce(this.scene.broker, 'Metadata', { Topics: [{ Name: name }] });
    return { name, id: message['Topics'][0].TopicId };
  }

  /** Appends one order for each region to each partition. Its key, value and header all have the text `order-REGION`. */
  async write(...regions: string[]): Promise<void> {
    for (const partition of PARTITIONS) {
      const records = regions.map((region, at) => {
        const id = `order-${region}-${this.#orders.length + at}`;
        return { key: id, value: JSON.stringify({ id, region }), headers: [['trace', id] as const] };
      });
      // This keeps a few orders in one batch, so that a Fetch that waits gets them together.
      const config = { 'linger.ms': 1000 };
      const offsets = await this.scene.official.produce({ topic: BASE, partition, records, config });
      for (const [at, { value }] of records.entries()) {
        this.#orders.push({ partition, offset: offsets[at]!, region: regions[at]!, value });
      }
    }
  }

  /** The end offset, which all partitions share. */
  get end(): number {
    return this.#orders.length / PARTITIONS.length;
  }

  orders(...regions: string[]): Order[] {
    return this.#orders.filter(({ region }) => regions.includes(region));
  }

  /** The values that `fetchOf` should get for these regions. */
  values(...regions: string[]): string[] {
    return this.orders(...regions).flatMap(({ partition, value }) => (partition === 0 ? [value] : []));
  }

  /** Returns when every broker knows the rights. */
  async grant(user: string, ...rights: readonly Right[]): Promise<void> {
    const acls = rights.map((right) => aclOf(user, right));
    expect((await askOnce(this.scene.broker, 'CreateAcls', { Creations: acls })).errors).toEqual([]);
    for (const acl of acls) await this.#expectAcls(acl, 1);
  }

  /** Returns when every broker has dropped the right. */
  async revoke(user: string, right: Right): Promise<void> {
    const acl = aclOf(user, right);
    const { message } = await askOnce(this.scene.broker, 'DeleteAcls', { Filters: [filterFor(acl)] });
    expect(valuesIn(message, /^Principal$/)).toHaveLength(1);
    await this.#expectAcls(acl, 0);
  }

  /** Opens a connection that ends with the test. By default it leads to Winnow's own port, and so to any broker. */
  connect(address = this.scene.address): Connection {
    const connection = new Connection(address);
    onTestFinished(() => connection.close());
    return connection;
  }

  async connectAs(user: string, address?: string): Promise<Connection> {
    const connection = this.connect(address);
    await connection.logIn(loginOf(user));
    return connection;
  }

  /** Lets this much time pass on the broker's clock, with a Fetch of a view's empty topic. */
  async waitAtBroker(view: NamedTopic, waitMs: number): Promise<void> {
    expect((await askOnce(this.scene.broker, 'Fetch', fetchOf([view], 0, waitMs))).errors).toEqual([]);
  }

  async #expectAcls(acl: Message, count: number): Promise<void> {
    for (const broker of this.scene.brokers) {
      await eventually(async () => {
        const { message } = await askOnce(broker, 'DescribeAcls', filterFor(acl));
        expect(message['Resources']).toHaveLength(count);
      });
    }
  }
}

export function rightsToCreate(view: string): Right[] {
  return (['Create', 'Describe', 'DescribeConfigs'] as const).map((operation) => [operation, 'topic', view]);
}

export function loginOf(user: string, mechanism: Mechanism = 'PLAIN'): Login {
  if (mechanism !== 'OAUTHBEARER') return { mechanism, user, secret: `${user}-secret` };
  const now = Math.floor(Date.now() / 1000);
  const parts = [{ alg: 'none' }, { sub: user, iat: now, exp: now + 3600 }];
  const [header, claims] = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'));
  return { mechanism, user, secret: `${header}.${claims}.` };
}

/** A Fetch of partition 0, which fits every version. */
export function fetchOf(topics: readonly NamedTopic[], offset = 0, waitMs = 30_000): Message {
  const Partitions = [{ FetchOffset: offset, PartitionMaxBytes: 2 ** 20 }];
  const Topics = topics.map(({ name, id }) => ({ Topic: name, TopicId: id, Partitions }));
  return { MaxWaitMs: waitMs, MinBytes: 1, Topics };
}

/** Returns the values of the orders anywhere in a reply's bytes. No batch in these tests is compressed. */
export function ordersIn({ bytes }: Pick<Reply, 'bytes'>): string[] {
  return bytes.toString('latin1').match(/\{"id":"order-[^}]*\}/g) ?? [];
}

/** Fetches from offset 0 to the end, as a consumer would, and returns the orders. */
export async function readAll(connection: Connection, topic: NamedTopic): Promise<string[]> {
  // Without this, the first Fetch of a new view would spend its whole wait at the empty topic.
  await connection.ask('Metadata', { Topics: [{ Name: topic.name }] });
  const orders: string[] = [];
  let offset = 0;
  for (;;) {
    const reply = await connection.ask('Fetch', fetchOf([topic], offset), 12);
    expect(reply.errors).toEqual([]);
    orders.push(...ordersIn(reply));
    const { Records, HighWatermark } = reply.message['Responses'][0].Partitions[0];
    // A batch has its first offset at byte 0, the length of its rest at 8, and its last offset's distance at 23.
    for (let rest: Buffer = Records; rest.length > 0; rest = rest.subarray(12 + rest.readInt32BE(8))) {
      offset = Number(rest.readBigInt64BE()) + rest.readInt32BE(23) + 1;
    }
    if (offset === HighWatermark) return orders;
  }
}

export async function expectRefused(connection: Connection, topic: NamedTopic): Promise<void> {
  const reply = await connection.ask('Fetch', fetchOf([topic], 0, 100), 12);
  expect([reply.errors, ordersIn(reply)]).toEqual([[TOPIC_AUTHORIZATION_FAILED], []]);
}

function securityFor(users: readonly string[]): string[] {
  const modules = 'org.apache.kafka.common.security';
  const passwords = users.map((user) => `user_${user}="${loginOf(user).secret}"`).join(' ');
  const logins = [
    `sasl.enabled.mechanisms=${MECHANISMS.join()}`,
    `plain.sasl.jaas.config=${modules}.plain.PlainLoginModule required ${passwords};`,
    `scram-sha-512.sasl.jaas.config=${modules}.scram.ScramLoginModule required;`,
    `oauthbearer.sasl.jaas.config=${modules}.oauthbearer.OAuthBearerLoginModule required;`,
  ];
  return [
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
    ...logins.map((line) => `listener.name.users.${line}`),
  ];
}

function aclOf(user: string, [operation, resource, name, denied, host = '*']: Right): Message {
  const isPrefix = name !== '*' && name.endsWith('*');
  return {
    ResourceType: RESOURCES[resource],
    ResourceName: isPrefix ? name.slice(0, -1) : name,
    ResourcePatternType: isPrefix ? PREFIXED : LITERAL,
    Principal: `User:${user}`,
    Host: host,
    Operation: OPERATIONS[operation],
    PermissionType: denied === undefined ? ALLOW : DENY,
  };
}

function filterFor({ ResourceType, ResourceName, ResourcePatternType, Principal, Host, ...rest }: Message): Message {
  return {
    ResourceTypeFilter: ResourceType,
    ResourceNameFilter: ResourceName,
    PatternTypeFilter: ResourcePatternType,
    PrincipalFilter: Principal,
    HostFilter: Host,
    ...rest,
  };
}

function askOnce({ address }: KafkaBroker, ...question: Parameters<Connection['ask']>): Promise<Reply> {
  const connection = new Connection(address);
  return connection.ask(...question).finally(() => connection.close());
}
