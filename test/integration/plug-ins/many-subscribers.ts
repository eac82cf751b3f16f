/**
 * What every plug-in must survive: a thousand subscribers each get exactly their messages, while others join and leave,
 * filters are refused, messages are broken or large, a batch is late, and Winnow stops and crashes.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { eventually, stat } from '../../support/http-service.js';
import { Relay } from './relay.js';

/** A broker with its plug-in, and a publisher. */
export interface TestBroker {
  /** What separates the levels of a topic. */
  readonly separator: string;
  /** The error of `subscribe` for an invalid filter. */
  readonly refusal: RegExp;
  /** Subscribes to all topics below `orders`. */
  subscribe(filter: string, onMessage: (topic: string, bytes: number) => void): Promise<Subscription>;
  publish(topic: string, payload: string): Promise<unknown>;
  /** The messages that the plug-in has reported as unjudged. */
  leftOut(): readonly { topic: string; reason: string }[];
}

export interface Subscription {
  isConnected(): boolean;
  leave(): Promise<unknown>;
}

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

function createMessage(n: number, separator: string): Message {
  const tenant = (n * 7 + Math.floor(n / TENANTS)) % TENANTS;
  const topic = ['orders', tenant, n].join(separator);
  if (n % 41 === 3) return { n, tenant, topic, payload: n % 2 === 0 ? '' : '{"tenant":', fault: 'malformed' };
  const padding = PADDING.get(n) ?? 0;
  const payload = JSON.stringify({ tenant, name: `t${tenant}`, n, padding: 'x'.repeat(padding) });
  return { n, tenant, topic, payload, fault: padding > 2 * MIB ? 'too_large' : undefined };
}

/** Returns the filter of the subscriber with this number, and the same test in JavaScript. */
function createFilter(number: number, separator: string): { text: string; selects: (message: Message) => boolean } {
  const tenant = Math.floor(number / 10) % TENANTS;
  const isTenants = (message: Message) => message.tenant === tenant && message.fault === undefined;
  switch (number % 10) {
    case 0:
      return {
        text: `record.key.startsWith("orders${separator}${tenant}${separator}")`,
        selects: (message) => message.tenant === tenant,
      };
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

interface Subscriber extends ReturnType<typeof createFilter>, Subscription {
  readonly number: number;
  /** The topic and the size of each message that it got. */
  readonly got: string[];
  /** It must get its matches from `from` to `until`, and may get some that were under way as it joined or left. */
  readonly from: number;
  until?: number;
}

const describeMessage = (topic: string, bytes: number) => `${topic} ${bytes}`;

/** The service's cap on the deadline of a scan. */
const DEADLINE_MS = 20;

/** Each starts to publish, and returns while the trouble lasts, with the function that ends it. */
type Trouble = (relay: Relay, publish: () => void) => Promise<() => unknown>;

const stopInTheMiddle: Trouble = async (relay, publish) => {
  publish();
  await relay.service.close();
  return () => relay.startService();
};

const crashAfterJudging: Trouble = async (relay, publish) => {
  relay.loseReplies();
  publish();
  await eventually(() => relay.troubledBytes > 0);
  const closed = relay.service.close();
  relay.cut();
  await closed;
  return () => relay.startService();
};

const delayPastTheDeadline: Trouble = async (relay, publish) => {
  relay.holdMessages();
  publish();
  await eventually(() => relay.troubledBytes > 0);
  await pause(2 * DEADLINE_MS);
  return () => relay.release();
};

const noTrouble: Trouble = async (_relay, publish) => {
  publish();
  return () => undefined;
};

/** By round. The rounds 2 and 8 have large messages too. */
const TROUBLES = new Map([
  [2, stopInTheMiddle],
  [4, delayPastTheDeadline],
  [8, crashAfterJudging],
]);

/** `startBroker` gets the relay before Winnow, and may put a proxy before that. */
export async function serveManySubscribers(startBroker: (relay: Relay) => Promise<TestBroker>): Promise<void> {
  const relay = await Relay.start({
    WINNOW_AUTH_ALLOW_ANONYMOUS: 'true',
    WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '2 MiB',
    WINNOW_LIMITS_DEADLINE_MS: `${DEADLINE_MS}ms`,
  });
  const broker = await startBroker(relay);
  const messages: Message[] = [];
  const subscribers: Subscriber[] = [];
  let joins = 0;

  async function join(): Promise<void> {
    const number = joins++;
    const filter = createFilter(number, broker.separator);
    const got: string[] = [];
    const subscription = await broker.subscribe(filter.text, (topic, bytes) => got.push(describeMessage(topic, bytes)));
    subscribers.push({ ...filter, ...subscription, number, got, from: messages.length });
  }
  async function publishRound(): Promise<void> {
    for (let part = 0; part < 4; part++) {
      const added = Array.from({ length: MESSAGES_PER_ROUND / 4 }, (_, at) =>
        createMessage(messages.length + at, broker.separator),
      );
      messages.push(...added);
      await Promise.all(added.map(({ topic, payload }) => broker.publish(topic, payload)));
    }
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
    const leaving = subscribers.filter(({ number }) => number % 33 === round).slice(0, JOINS_PER_ROUND);
    for (const one of leaving) one.until = messages.length;
    let published: Promise<void> | undefined;
    const endTrouble = await (TROUBLES.get(round) ?? noTrouble)(relay, () => (published = publishRound()));
    await Promise.all([
      published,
      ...leaving.map((one) => one.leave()),
      ...leaving.map(join),
      expect(broker.subscribe(`tenant == ${round} &&`, () => undefined)).rejects.toThrow(broker.refusal),
      endTrouble(),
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
  for (const n of PADDING.keys()) {
    const large = describeMessage(messages[n]!.topic, messages[n]!.payload.length);
    expect(subscribers.some(({ got }) => got.includes(large))).toBe(true);
  }
  const faults = broker.leftOut().filter(({ reason }) => reason !== 'type_mismatch');
  expect(faults.map(({ topic, reason }) => [topic, reason])).toEqual(
    messages.filter(({ fault }) => fault !== undefined).map(({ topic, fault }) => [topic, fault]),
  );
  expect(subscribers.filter((one) => one.until === undefined && !one.isConnected())).toEqual([]);
  expect(await stat(relay.service, 'winnow_admission_refused_total')).toBe(0);
}
