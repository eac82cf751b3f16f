/** A thousand MQTT subscribers share the sparse scans of examples/aedes/, in real Aedes and with a whole service. */
import type { MqttClient } from 'mqtt';
import { afterEach, expect, it } from 'vitest';
import { eventually, serviceWith, stat, stopServices } from '../../support/http-service.js';
import { connect, startAedes } from './aedes-broker.js';

afterEach(stopServices);

const SUBSCRIBERS = 1000;
const TENANTS = 100;
const ROUNDS = 10;
const MESSAGES_PER_ROUND = 40;
const JOINS_PER_ROUND = 30;
const MIB = 2 ** 20;

interface Message {
  readonly n: number;
  readonly tenant: number;
  readonly topic: string;
  readonly payload: string;
  /** Why a filter on the payload can't judge it. */
  readonly fault: 'malformed' | 'too_large' | undefined;
}

/** Of the large messages, the service reads the first, refuses to read the second, and never gets the third. */
const PADDING = new Map([
  [90, 1.5 * MIB],
  [210, 3 * MIB],
  [330, 9 * MIB],
]);

function createMessage(n: number): Message {
  const tenant = (n * 7 + Math.floor(n / TENANTS)) % TENANTS;
  const topic = `orders/${tenant}/${n}`;
  if (n % 41 === 3) return { n, tenant, topic, payload: n % 2 === 0 ? '' : '{"tenant":', fault: 'malformed' };
  const padding = PADDING.get(n) ?? 0;
  const payload = JSON.stringify({ tenant, name: `t${tenant}`, n, padding: 'x'.repeat(padding) });
  return { n, tenant, topic, payload, fault: padding > 2 * MIB ? 'too_large' : undefined };
}

/** Returns the filter of the subscriber with this number, and the same test in JavaScript. */
function createFilter(number: number): { text: string; selects: (message: Message) => boolean } {
  const tenant = Math.floor(number / 10) % TENANTS;
  const isTenants = (message: Message) => message.tenant === tenant && message.fault === undefined;
  switch (number % 10) {
    case 0:
      return { text: `record.key.startsWith("orders/${tenant}/")`, selects: (message) => message.tenant === tenant };
    case 1:
    case 2:
      return { text: `name.matches("^[st]${tenant}(x${number})?$")`, selects: isTenants };
    case 3:
      return {
        text: `tenant == ${tenant} && n >= ${number % 400}`,
        selects: (one) => isTenants(one) && one.n >= number % 400,
      };
    default:
      // The comparison of a text with a number is valid, but fails for every message.
      if (number % 100 === 4) return { text: `name > ${number}`, selects: () => false };
      return { text: `tenant == ${tenant}`, selects: isTenants };
  }
}

interface Subscriber extends ReturnType<typeof createFilter> {
  readonly client: MqttClient;
  /** The topic and the size of each message that it got. */
  readonly got: string[];
  /** It must get its matches from `from` to `until`, and may get some that were under way as it joined or left. */
  readonly from: number;
  until?: number;
}

const describeMessage = (topic: string, bytes: number) => `${topic} ${bytes}`;

it(
  'gives each of 1,000 subscribers exactly its messages while others join and leave',
  { timeout: 120_000 },
  async () => {
    const service = await serviceWith({ WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '2 MiB' });
    const aedes = await startAedes(service.address);
    const publisher = await connect(aedes.url);
    const messages: Message[] = [];
    const subscribers: Subscriber[] = [];
    let joins = 0;

    async function join(): Promise<void> {
      const filter = createFilter(joins++);
      const client = await connect(aedes.url, { username: filter.text });
      const got: string[] = [];
      client.on('message', (topic, payload) => got.push(describeMessage(topic, payload.length)));
      await client.subscribeAsync('orders/#', { qos: joins % 2 === 0 ? 0 : 1 });
      subscribers.push({ ...filter, client, got, from: messages.length });
    }
    async function publish(count: number): Promise<void> {
      const added = Array.from({ length: count }, (_, at) => createMessage(messages.length + at));
      messages.push(...added);
      await Promise.all(added.map(({ topic, payload }) => publisher.publishAsync(topic, payload, { qos: 1 })));
    }
    const matchesOf = ({ selects }: Subscriber, from: number, until?: number) =>
      messages
        .slice(from, until)
        .filter(selects)
        .map(({ topic, payload }) => describeMessage(topic, payload.length));
    const hasLastMatch = (one: Subscriber) => {
      const last = matchesOf(one, one.from).at(-1);
      return last === undefined || one.got.includes(last);
    };

    while (subscribers.length < SUBSCRIBERS) await Promise.all(Array.from({ length: 100 }, join));
    for (let round = 0; round < ROUNDS; round++) {
      const leaving = subscribers
        .filter(({ until }) => until === undefined)
        .filter((_, at) => at % 33 === round)
        .slice(0, JOINS_PER_ROUND);
      for (const one of leaving) one.until = messages.length;
      const publishing = async () => {
        for (let part = 0; part < 4; part++) await publish(MESSAGES_PER_ROUND / 4);
      };
      await Promise.all([
        publishing(),
        ...leaving.map(({ client }) => client.endAsync()),
        ...leaving.map(join),
        expect(connect(aedes.url, { username: `tenant == ${round} &&` })).rejects.toThrow('Not authorized'),
      ]);
      let waiting = subscribers.filter(({ until }) => until === undefined);
      await eventually(() => (waiting = waiting.filter((one) => !hasLastMatch(one))).length === 0);
    }

    expect(subscribers).toHaveLength(SUBSCRIBERS + ROUNDS * JOINS_PER_ROUND);
    for (const one of subscribers) {
      const all = matchesOf(one, 0);
      const first = Math.max(0, all.indexOf(one.got[0]!));
      expect(one.got, one.text).toEqual(all.slice(first, first + one.got.length));
      expect(one.got, one.text).toEqual(expect.arrayContaining(matchesOf(one, one.from, one.until)));
    }
    for (const n of PADDING.keys())
      expect(
        subscribers.some(({ got }) => got.includes(describeMessage(messages[n]!.topic, messages[n]!.payload.length))),
      ).toBe(true);
    const faults = aedes.leftOut.filter(({ reason }) => reason !== 'type_mismatch');
    expect(faults.map(({ topic, reason }) => [topic, reason])).toEqual(
      messages.filter(({ fault }) => fault !== undefined).map(({ topic, fault }) => [topic, fault]),
    );
    expect(subscribers.filter(({ until, client }) => until === undefined && !client.connected)).toEqual([]);
    expect(await stat(service, 'winnow_shard_filters_refused_total')).toBe(0);
    expect(await stat(service, 'winnow_admission_refused_total')).toBe(0);
    expect(await stat(service, 'winnow_shard_scans_total')).toBeLessThan(messages.length);
  },
);
