/** Searches, lookups and connections while a mock cluster's brokers die or are slow. */
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import type { SearchOptions } from '../../../src/client/client.js';
import { addressText, type BrokerSettings, readBrokerUrl } from '../../../src/config/broker-url.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { BROKER_IDLE_MS_MAX, LEADER_WAIT_MS_MAX, TIME_LOOKUP_MS_MAX } from '../../../src/core/limits/broker-limits.js';
import { KafkaLog } from '../../../src/connectors/kafka/client/kafka-log.js';
import { CLUSTER_METADATA } from '../../../src/connectors/kafka/client/requests.js';
import { BrokerLog } from '../../../src/server/run/logs/broker-log.js';
import { LeaderWait } from '../../../src/search/chunks/leader-wait.js';
import { SearchedTopic } from '../../../src/search/searched-topic.js';
import { type Base, only, Stage } from '../../views/proxy/view-logs/stage.js';

const stage: Stage = new Stage({ nodes: 3, env: () => ({ WINNOW_BROKERS_MAIN: `kafka://${stage.broker.address}` }) });
const { signal } = new AbortController();
/** The last node is the only one in the URL, and leads every partition at first. */
const LEADER = 2;
const ELECTION_MS = 12_000;
const ALL = [0, 2, 4, 6, 8, 10];

afterEach(() => void (stage.broker.beforeAnswer = () => undefined));

function connect(): KafkaLog {
  const log = new KafkaLog('main', readBrokerUrl(`kafka://${stage.broker.address}`) as BrokerSettings);
  onTestFinished(() => log.close());
  return log;
}

/** It takes a search several fetches. */
function topic(replicas = 3): Base {
  const base = stage.base();
  stage.broker.alter(base.name, { replicas });
  for (const _ of ALL) base.write('ab', { padding: 300_000 });
  return base;
}

/** The leader dies at its `count`th request of a kind. From then on, each try of it takes 6 s. */
function killAt(kind: string, count: number, onTry: (deadMs: number) => void): void {
  let deadMs = 0;
  stage.broker.beforeAnswer = (name, { session }) => {
    if (session.node !== LEADER || (count -= Number(name === kind)) > 0) return;
    session.socket.destroy();
    stage.skipTime(6000);
    onTry((deadMs += 6000));
  };
}

const electing = (base: Base) => (deadMs: number) => void (deadMs === 2 * ELECTION_MS && base.log().elect(0));

async function search({ name }: Base, more: Partial<SearchOptions> = {}): Promise<number[]> {
  const found: number[] = [];
  const place = { broker: 'main', source: { stream: 'main', topic: name } };
  for await (const { offset } of stage.winnow.search({ ...place, filter: only('a'), max_value_bytes: 1, ...more }))
    found.push(Number(offset));
  return found;
}

describe('a search whose leader dies', () => {
  it.each([
    ['before the ranges are known', 'ListOffsets', 1],
    ['between two fetches', 'Fetch', 2],
  ])('%s gets each match once from the new one', async (_, kind, count) => {
    const base = topic();
    killAt(kind, count, electing(base));
    expect(await search(base)).toEqual(ALL);
    expect(base.log().now.leader).toBe(0);
  });

  it('goes on following', async () => {
    const base = topic();
    killAt('ListOffsets', 5, (deadMs) => {
      electing(base)(deadMs);
      if (deadMs === 2 * ELECTION_MS) base.write('a');
    });
    expect(await search(base, { follow: true, limit: 1, offsets: { start: 12 } })).toEqual([12]);
  });

  it('gives up if none is elected, and names the dead one', async () => {
    const [base, startedAtMs] = [topic(), PROCESS_CLOCK.nowMs()];
    killAt('Fetch', 1, () => {});
    await expect(search(base)).rejects.toThrow(`(${stage.broker.address}) closed the connection`);
    expect(PROCESS_CLOCK.nowMs() - startedAtMs).toBeGreaterThanOrEqual(LEADER_WAIT_MS_MAX);
  });
});

describe('a search', () => {
  function leaderWait(deadlineAtMs: number): LeaderWait {
    const place = { source: { stream: 'main', topic: topic().name } };
    return new LeaderWait(new SearchedTopic(place, new BrokerLog('main', connect(), {})), deadlineAtMs);
  }

  it('stops waiting for a leader when it is cancelled', async () => {
    const stop = new AbortController();
    const wait = leaderWait(Infinity);
    expect(await wait.goesOn(stop.signal)).toBe(true);
    stop.abort();
    expect(await wait.goesOn(stop.signal)).toBe(false);
  });

  it("doesn't wait for a leader past its deadline", async () => {
    expect(await leaderWait(PROCESS_CLOCK.nowMs()).goesOn(signal)).toBe(false);
  });
});

describe('an election', () => {
  it.each([
    [true, 'another replica is there', 3, LEADER],
    [false, 'the partition has no other replica', 1, LEADER],
    [false, 'no broker answers', 3, undefined],
  ])('is awaited: %s, if %s', async (isAwaited, _, replicas, dead) => {
    const [log, { name }] = [connect(), topic(replicas)];
    await log.topic(name);
    stage.broker.beforeAnswer = (_name, { session }) =>
      (dead ?? session.node) === session.node && session.socket.destroy();
    expect(await log.mayElect({ topic: name }, signal)).toBe(isAwaited);
  });
});

describe('a lookup by time', () => {
  const named = ({ name }: Base) => ({ stream: 'main', topic: name, isCommitted: true });
  const isByTime = (name: string, request: unknown): boolean =>
    name === 'ListOffsets' && (request as ListOffsets).topics[0]!.partitions[0]!.timeMs >= 0n;
  type ListOffsets = { topics: { name: string; partitions: { timeMs: bigint }[] }[] };

  it("doesn't hold up the broker's other topics", async () => {
    const [lookup, slow, other] = [connect().offsetLookup(signal), topic(), topic()];
    let quick: Promise<unknown> | undefined;
    stage.broker.beforeAnswer = (name, _, request) => isByTime(name, request) && (quick = lookup.ranges(named(other)));
    expect((await lookup.ranges(named(slow), { sinceUs: 1000 })).partitions).toMatchObject([{ end: 12 }]);
    expect(await quick).toMatchObject({ partitions: [{ start: 0, end: 12 }] });
  });

  it('that fails leaves the topics that shared its request, and later ones, their answers', async () => {
    const [lookup, slow, other] = [connect().offsetLookup(signal), topic(), topic()];
    const measure = async (base: Base) => (await lookup.ranges(named(base), { sinceUs: 1000 })).partitions;
    stage.broker.beforeAnswer = (name, { session }, request) => {
      if (!isByTime(name, request) || !(request as ListOffsets).topics.some((one) => one.name === slow.name)) return;
      stage.skipTime(TIME_LOOKUP_MS_MAX);
      session.socket.destroy();
    };
    expect(await Promise.all([slow, other].map(measure))).toMatchObject([[{ code: 'unavailable' }], [{ end: 12 }]]);
    expect(await measure(other)).toMatchObject([{ end: 12 }]);
  });

  it("measures more partitions than the broker's queue for remote storage takes", async () => {
    const base = stage.base(200);
    stage.broker.remote.set(base.name, { localStart: 0, readMs: () => 0, tasksMax: 20 });
    const { partitions } = await connect().offsetLookup(signal).ranges(named(base), { sinceUs: 1000 });
    expect(partitions).toEqual(Array.from({ length: 200 }, () => ({ start: 0, end: 0 })));
  });
});

it('replaces a connection that a gateway may have dropped, and keeps one that is in use', async () => {
  const [log, sessions] = [connect(), new Set<object>()];
  stage.broker.beforeAnswer = (name, { session }, request) =>
    name === 'Metadata' && JSON.stringify(request).includes('idle') && sessions.add(session);
  const counts: number[] = [];
  for (const idleMs of [0, BROKER_IDLE_MS_MAX / 2, BROKER_IDLE_MS_MAX / 2, BROKER_IDLE_MS_MAX]) {
    stage.skipTime(idleMs);
    await log.topic('idle');
    counts.push(sessions.size);
  }
  expect(counts).toEqual([1, 1, 1, 2]);
});

it('asks the brokers that the cluster has named once the configured one is dead, and then keeps to one', async () => {
  const log = connect();
  await log.topic(topic().name);
  killAt('Metadata', 1, () => {});
  const { nodes } = await log.send(undefined, CLUSTER_METADATA);
  expect(addressText(log.addresses[0]!)).toBe(addressText(nodes.get(0)!));
});
