/** What the readers of a private view get, and what the broker is asked for them (docs/contract/views.md). */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel } from '../../../../src/client/client.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import * as messages from '../../../../src/connectors/kafka/protocol/messages.js';
import { Policies } from '../../../../src/server/run/groups/policies.js';
import { serviceWith, stat } from '../../../support/http-service.js';
import { portOf, RawClient, until } from '../relay/stage.js';
import { type Consumer, LIBRARIES } from './consumer.js';
import { type Base, LOGIN, only, SLEEPING, Stage } from './stage.js';

const [RIGHT_MS, RETRY_MS] = [1000, 2000];
const REFUSED = { error: KAFKA_ERRORS.topicForbidden, bytes: 0, highWatermark: -1, lastStableOffset: -1 };
const WAITS = { error: 0, bytes: 0, highWatermark: -1 };
const TRY_AGAIN = { error: KAFKA_ERRORS.leaderNotAvailable, offset: -1 };

async function endOf(reader: Consumer, replicaId = -1) {
  const topics = [{ name: reader.place.topic, partitions: [{ index: 0, timeMs: -1n }] }];
  return (await reader.ask(messages.LIST_OFFSETS, 7, { replicaId, topics })).topics[0]!.partitions[0];
}

describe.each(['true', 'false'])('a private view, with kafka.fetch_once = %s', (fetch_once) => {
  const stage = new Stage({ kafka: { fetch_once, private_bases: 'topic*' } });

  /** The view has the records 0 and 2 of three. Ann may read it, and has no right on its base. */
  async function published(): Promise<{ base: Base; view: string; ann: Consumer }> {
    const base = stage.base();
    const view = `for-${base.name}`;
    await stage.winnow.view(view).create(base.name, only('a'), { private: true, overrule: ['no_acl'] });
    // The view's history has asked for the base's offsets.
    stage.broker.offsetsAsked.length = 0;
    base.write('aba');
    stage.broker.hidden.add(`ann ${base.name}`);
    return { base, view, ann: await stage.open({ [view]: 0 }, { user: 'ann' }) };
  }

  it.each(Object.entries(LIBRARIES))(
    'is read with Read on the view, and not with Read on the base: %s',
    async (_, library) => {
      const { base, view } = await published();
      expect(await (await stage.open({ [view]: 0 }, { user: 'ann', library })).read(2)).toEqual([0, 2]);
      stage.broker.unreadable.add(`eve ${view}`);
      const counted = await stage.metric('withheld_total', { reason: 'view_forbidden' });
      expect(await (await stage.open({ [view]: 0 }, { user: 'eve', library })).poll()).toMatchObject([REFUSED]);
      expect(await stage.metric('withheld_total', { reason: 'view_forbidden' })).toBe(counted + 1);
      expect(stage.broker.fetchesOf(base.name, 'client')).toEqual([]);
    },
  );

  it('has the login ask nothing for a user without a right', async () => {
    const { base, view, ann } = await published();
    stage.broker.hidden.add(`ann ${view}`);
    expect(await ann.poll()).toMatchObject([REFUSED]);
    expect(await endOf(ann)).toMatchObject({ error: REFUSED.error, offset: -1 });
    expect(stage.broker.fetchesOf(base.name)).toEqual([]);
    expect(stage.broker.offsetsAsked.filter((one) => one.endsWith(` ${base.name}`))).toEqual([]);
  });

  it("gives the base's offsets for Describe, and asks for them as a consumer", async () => {
    const { base, view, ann } = await published();
    stage.broker.unreadable.add(`ann ${view}`);
    expect(await endOf(ann, -2)).toMatchObject({ error: 0, offset: 3 });
    expect(stage.broker.offsetsAsked.filter((one) => one.endsWith(` ${base.name}`))).toEqual([
      `${LOGIN} -1 ${base.name}`,
    ]);
  });

  it('checks the right once for offsets, and gives none as soon as it is revoked', async () => {
    const { base, view, ann } = await published();
    const checks = (): number => stage.broker.rightsAsked.filter((one) => one === `${LOGIN} ${base.name}`).length;
    await endOf(ann);
    const before = checks();
    expect(await endOf(ann)).toMatchObject({ error: 0, offset: 3 });
    expect(checks()).toBe(before + 1);
    stage.broker.unreadable.add(`${LOGIN} ${base.name}`);
    expect(await endOf(ann)).toMatchObject({ error: KAFKA_ERRORS.leaderNotAvailable, offset: -1 });
    stage.broker.hidden.add(`ann ${view}`);
    expect(await endOf(ann)).toMatchObject({ error: REFUSED.error, offset: -1 });
  });

  it('opens neither its base nor another view of it in the same Fetch', async () => {
    const { base, view } = await published();
    const [ordinary, other] = [await base.view('b'), `other-${view}`];
    await stage.winnow.view(other).create(base.name, only('b'), { private: true, overrule: ['no_acl'] });
    const places = { [view]: 0, [ordinary]: 0, [other]: 0, [base.name]: 0 };
    await (await stage.open(places, { user: 'root' })).read(7);
    stage.broker.unreadable.add(`bob ${base.name}`).add(`bob ${other}`);
    const bob = await stage.open(places, { user: 'bob' });
    await until(async () => {
      expect((await bob.poll()).slice(1)).toMatchObject([REFUSED, REFUSED, REFUSED]);
      expect(bob.got).toEqual([0, 2]);
    });
    expect(bob.places.flatMap(({ got }) => got)).toEqual([0, 2]);
  });

  it('refuses a Fetch that was waiting when its right was revoked', async () => {
    const { base, view, ann } = await published();
    await ann.read(2);
    const waiting = ann.poll(SLEEPING);
    await base.untilAwaited();
    stage.broker.unreadable.add(`ann ${view}`);
    stage.skipTime(RIGHT_MS);
    base.write('a');
    expect(await waiting).toMatchObject([REFUSED]);
  });

  it.each([0, 1])('trusts no answer once the login has expired, with SaslAuthenticate %i', async (version) => {
    const { base, view, ann } = await published();
    await ann.read(2);
    stage.broker.loginMs = 60_000;
    onTestFinished(() => void (stage.broker.loginMs = 0));
    await ann.ask(messages.SASL_AUTHENTICATE, version, { bytes: Buffer.from('\0ann\0secret') });
    stage.skipTime(59_700);
    await ann.poll();
    stage.skipTime(300);
    stage.broker.unreadable.add(`ann ${view}`);
    base.write('a');
    expect(await ann.poll()).toMatchObject([REFUSED]);
  });

  it("takes a broker that doesn't tell the operations to say no", async () => {
    const { view, ann } = await published();
    stage.broker.unreported.add(view);
    expect(await ann.poll()).toMatchObject([REFUSED]);
  });

  it.each(['pause', 'delete', 'stick'] as const)(
    'lets its readers wait after a %s, and still refuses others',
    async (verb) => {
      const { base, view, ann } = await published();
      await ann.read(2);
      await (verb === 'stick' ? base.write('!') : stage.winnow.view(view)[verb]());
      base.write('a');
      await ann.findLeaders();
      for (let poll = 0; poll < 3; poll++) expect(await ann.poll()).toMatchObject([{ error: 0, records: [] }]);
      stage.broker.unreadable.add(`eve ${view}`);
      expect(await (await stage.open({ [view]: 3 }, { user: 'eve' })).poll()).toMatchObject([REFUSED]);
    },
  );

  it.each(['unreadable', 'hidden', 'lockedOut'] as const)(
    'waits while the login fails (%s), and then goes on',
    async (list) => {
      const { base, view, ann } = await published();
      const root = await stage.open({ [view]: 0 }, { user: 'root' });
      const entry = list === 'lockedOut' ? LOGIN : `${LOGIN} ${base.name}`;
      stage.broker[list].add(entry);
      if (list === 'lockedOut') stage.broker.disconnect(LOGIN);
      const counted = await stage.metric('withheld_total', { reason: 'base_forbidden' });
      for (const reader of [ann, root]) {
        // Its partition is still listed.
        await reader.findLeaders();
        expect(await reader.poll()).toMatchObject([WAITS]);
        expect(await endOf(reader)).toMatchObject(TRY_AGAIN);
      }
      expect(await stage.metric('withheld_total', { reason: 'base_forbidden' })).toBeGreaterThan(counted);
      expect(stage.broker.fetchesOf(base.name, 'client')).toEqual([]);
      stage.broker[list].delete(entry);
      stage.skipTime(RETRY_MS);
      expect(await ann.read(2)).toEqual([0, 2]);
      expect(await endOf(ann)).toMatchObject({ offset: 3 });
    },
  );

  it("lets a reader wait if the view's own topic is gone", async () => {
    const { view, ann } = await published();
    stage.broker.topics.delete(view);
    expect(await ann.poll()).toMatchObject([WAITS]);
  });

  it("doesn't ask the login for the offsets of partitions that don't exist", async () => {
    const { base, view, ann } = await published();
    const partitions = [-1, 0, 1].map((index) => ({ index, timeMs: -1n }));
    const { topics } = await ann.ask(messages.LIST_OFFSETS, 7, { topics: [{ name: view, partitions }] });
    expect(topics[0]!.partitions.map(({ error }) => error)).toEqual([
      KAFKA_ERRORS.unknownTopic,
      0,
      KAFKA_ERRORS.unknownTopic,
    ]);
    expect(stage.broker.offsetsAsked.filter((one) => one.endsWith(` ${base.name}`))).toHaveLength(1);
  });

  it("doesn't fetch the rest of the base again for each step that a reader goes back", async () => {
    const { base, ann } = await published();
    for (let batch = 0; batch < 200; batch++) base.write('a', { padding: 1000 });
    for (let offset = 20; offset > 10; offset--) {
      ann.place.offset = offset;
      expect((await ann.poll(SLEEPING))[0]!.records[0]).toMatchObject({ offset });
    }
    expect(base.bytesSent()).toBeLessThan(2 * base.log().bytes);
  });

  it("names no leader or epoch of a broker that the reply doesn't list, and neither does an ordinary view", async () => {
    const { base, view } = await published();
    const asked = { topics: [{ name: view }, { name: await base.view('b') }], createsTopics: false };
    const root = await stage.open({ [view]: 0 }, { user: 'root' });
    base.log().elect(7);
    const { topics } = await root.ask(messages.METADATA, 12, asked);
    const leaderless = [{ error: KAFKA_ERRORS.leaderNotAvailable, leaderId: -1, leaderEpoch: -1 }];
    expect(topics.map(({ partitions }) => partitions.decode())).toMatchObject([leaderless, leaderless]);
  });

  it('delivers nothing of a new topic with the name of its base', async () => {
    const { base, ann } = await published();
    stage.broker.add(base.name, { partitions: 1 });
    base.write('aaaa');
    expect(await ann.poll()).toMatchObject([WAITS]);
    expect(await endOf(ann)).toMatchObject(TRY_AGAIN);
    expect(await stage.metric('withheld_total', { reason: 'base_replaced' })).toBeGreaterThan(0);
  });

  it("gives a reader the broker's error for its own offset, and keeps its tagged fields from the login", async () => {
    const { base, view, ann } = await published();
    const partitions = [{ index: 0, offset: 9n, tags: [{ tag: 0, bytes: Uint8Array.of(1) }] }];
    const { topics } = await ann.ask(messages.FETCH, 12, { topics: [{ name: view, partitions }] });
    expect(topics[0]!.partitions).toMatchObject([{ error: KAFKA_ERRORS.offsetOutOfRange }]);
    expect(stage.broker.fetchesOf(base.name).map((fetch) => fetch.partitions[0]!.tags ?? [])).toEqual([[]]);
  });

  describe('that is created again as an ordinary view of everything', () => {
    async function widen(base: Base, view: string): Promise<void> {
      await stage.winnow.view(view).delete();
      await stage.winnow.view(view).create(base.name, cel`true`, { widen: true });
    }

    it('gives nothing to a Fetch that was waiting', async () => {
      const { base, view, ann } = await published();
      await ann.read(2);
      const waiting = ann.poll(SLEEPING);
      await base.untilAwaited();
      await widen(base, view);
      base.write('ba');
      expect(await waiting).toMatchObject([{ bytes: 0 }]);
      expect(await ann.poll()).toMatchObject([REFUSED]);
    });

    it('gives nothing to a Fetch that is about to look its filter up', async () => {
      const { base, view, ann } = await published();
      const spy = vi.spyOn(Policies.prototype, 'resolveView').mockImplementation(async function (
        this: Policies,
        ...asked
      ) {
        spy.mockRestore();
        await widen(base, view);
        return this.resolveView(...asked);
      });
      expect(await ann.poll(SLEEPING)).toMatchObject([{ bytes: 0 }]);
    });
  });

  it('waits at a replica whose kafka.private_bases lacks its base', async () => {
    const { base, view } = await published();
    const replica = await serviceWith({ ...stage.env, WINNOW_KAFKA_PRIVATE_BASES: '' });
    onTestFinished(() => replica.close());
    const client = new RawClient(portOf(replica.kafkaAddress));
    const topics = [{ name: view, partitions: [{ index: 0, bytesMax: 1000 }] }];
    const ask = async ({ api, request, reply }, version) =>
      reply.read(await client.ask(api.name, version, request.write({ topics }, version)), version).topics[0];
    expect(await ask(messages.METADATA, 9)).toMatchObject({ error: 0 });
    expect(await ask(messages.LIST_OFFSETS, 7)).toMatchObject({ partitions: [TRY_AGAIN] });
    expect(await ask(messages.FETCH, 12)).toMatchObject({ partitions: [{ error: 0, highWatermark: -1n }] });
    expect(await stat(replica, 'winnow_kafka_withheld_total', { reason: 'base_forbidden' })).toBe(1);
    expect(stage.broker.fetchesOf(base.name)).toEqual([]);
  });
});
