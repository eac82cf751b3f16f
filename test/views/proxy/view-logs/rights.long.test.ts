/** Whose login fetches a base, and who may read what it has fetched (docs/guides/kafka-listener.md "Fetching once"). */
import { describe, expect, it } from 'vitest';
import { cel } from '../../../../src/client/client.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { until } from '../relay/stage.js';
import { type Answer, type Consumer, LIBRARIES } from './consumer.js';
import { type Base, LOGIN, SLEEPING, Stage } from './stage.js';

/** How long a broker's word on a reader's right holds, and how long a base stays with the clients' connections. */
const [RIGHT_MS, FALLBACK_MS] = [1000, 60_000];

const REFUSED = { error: KAFKA_ERRORS.topicForbidden, bytes: 0, highWatermark: -1 };

describe("with a base's matches in memory", () => {
  const stage = new Stage();

  /** Ann has read the matches at 0 and 2 as they arrived. */
  async function kept(): Promise<{ base: Base; view: string }> {
    const base = stage.base();
    const [ann] = await base.follow('a', { user: 'ann' });
    base.write('aba');
    await ann!.read(2);
    return { base, view: ann!.place.topic };
  }

  it("the broker sees only Winnow's login fetch", async () => {
    const { base } = await kept();
    expect(new Set(stage.broker.fetchesOf(base.name).map(({ user }) => user))).toEqual(new Set([LOGIN]));
  });

  it.each(Object.entries(LIBRARIES))("a reader without Read gets only the broker's error: %s", async (_, library) => {
    const { base, view } = await kept();
    stage.broker.unreadable.add(`eve ${base.name}`);
    for (const offset of [0, 3]) {
      const eve = await stage.open({ [view]: offset }, { user: 'eve', library });
      for (let poll = 0; poll < 2; poll++) expect(await eve.poll()).toMatchObject([REFUSED]);
    }
  });

  it('Read on one base opens no other in the same Fetch', async () => {
    const [open, closed] = [await kept(), await kept()];
    stage.broker.unreadable.add(`eve ${closed.base.name}`);
    const eve = await stage.open({ [open.view]: 0, [closed.view]: 0 }, { user: 'eve' });
    const answers: Answer[] = [];
    await until(async () => {
      answers.push(...(await eve.poll()));
      expect([eve.got, answers.some(({ error }) => error === REFUSED.error)]).toEqual([[0, 2], true]);
    });
    expect(eve.places[1]).toMatchObject({ got: [], offset: 0 });
  });

  it('a reader needs no Read on the view', async () => {
    const { view } = await kept();
    stage.broker.unreadable.add(`bob ${view}`);
    expect(await (await stage.open({ [view]: 0 }, { user: 'bob' })).read(2)).toEqual([0, 2]);
  });

  it('the right is asked for on each connection, and not for each Fetch', async () => {
    const { base, view } = await kept();
    const asked = (): number => stage.broker.rightsAsked.filter((one) => one === `bob ${base.name}`).length;
    const bob = await stage.open({ [view]: 0 }, { user: 'bob', waitMs: 0 });
    const startedAtMs = performance.now();
    for (let poll = 0; poll < 20; poll++) await bob.poll();
    expect(asked()).toBeLessThanOrEqual(2 + (performance.now() - startedAtMs) / RIGHT_MS);
    stage.broker.unreadable.add(`bob ${base.name}`);
    expect(await (await stage.open({ [view]: 0 }, { user: 'bob' })).poll()).toMatchObject([REFUSED]);
  });

  it('a revocation holds after a second, and so does a new grant', async () => {
    const { base, view } = await kept();
    const bob = await stage.open({ [view]: 0 }, { user: 'bob' });
    await bob.read(2);
    base.write('a');
    stage.broker.unreadable.add(`bob ${base.name}`);
    stage.skipTime(RIGHT_MS);
    expect(await bob.poll()).toMatchObject([REFUSED]);
    stage.broker.unreadable.delete(`bob ${base.name}`);
    stage.skipTime(RIGHT_MS);
    expect(await bob.read(3)).toEqual([0, 2, 3]);
  });

  it('a reader whose right is revoked while it waits gets nothing', async () => {
    const { base, view } = await kept();
    const bob = await stage.open({ [view]: 3 }, { user: 'bob' });
    const waiting = bob.poll(SLEEPING);
    await until(() => expect(stage.broker.rightsAsked).toContain(`bob ${base.name}`));
    await base.untilAwaited();
    stage.broker.unreadable.add(`bob ${base.name}`);
    stage.skipTime(RIGHT_MS);
    base.write('a');
    expect(await waiting).toMatchObject([{ bytes: 0 }]);
    expect(await bob.poll()).toMatchObject([REFUSED]);
  });

  it('a new login on a connection has none of the rights of the old one', async () => {
    const { base, view } = await kept();
    stage.broker.unreadable.add(`eve ${base.name}`);
    const reader = await stage.open({ [view]: 0 }, { user: 'bob' });
    await reader.read(2);
    base.write('a');
    await reader.logIn('eve');
    expect(await reader.poll()).toMatchObject([REFUSED]);
  });

  it('a broker that stops telling the operations is not taken to say yes', async () => {
    const { base, view } = await kept();
    // Its answer is then the lowest int32, whose Read bit isn't set.
    stage.broker.unreported.add(base.name);
    stage.broker.unreadable.add(`eve ${base.name}`);
    expect(await (await stage.open({ [view]: 0 }, { user: 'eve' })).poll()).toMatchObject([REFUSED]);
  });

  it("the base itself, and a group's filter on it, are read through the client's connection", async () => {
    const { base } = await kept();
    const plain = await stage.open({ [base.name]: 0 }, { user: 'bob' });
    expect(await plain.read(3)).toEqual([0, 1, 2]);
    await stage.winnow
      .stream('kafka')
      .topic(base.name)
      .consumerGroup('g')
      .create({ filter: cel`kind == "b"` });
    const member = await stage.open({ [base.name]: 0 }, { user: 'cat' });
    await member.nameGroup('g');
    expect(await member.read(1)).toEqual([1]);
    const users = stage.broker.fetchesOf(base.name, 'client').map(({ user }) => user);
    expect(new Set(users)).toEqual(new Set(['bob', 'cat']));
  });

  describe.each([
    ['the login may not read the base', (base: Base) => ['unreadable', `${LOGIN} ${base.name}`] as const],
    ["the broker doesn't tell the operations", (base: Base) => ['unreported', base.name] as const],
  ])('if %s', (_, obstacleOf) => {
    it("its views use the clients' connections, which is logged once and tried again after a minute", async () => {
      const [base, other] = [stage.base(), stage.base()];
      const [list, entry] = obstacleOf(base);
      stage.broker[list].add(entry);
      const readers = [...(await base.follow('ab', { user: 'ann' })), ...(await other.follow('a', { user: 'ann' }))];
      for (let round = 1; round <= 3; round++) {
        for (const topic of [base, other]) topic.write('ab');
        for (const reader of readers) await reader.read(round);
        stage.skipTime(round === 1 ? FALLBACK_MS : RIGHT_MS);
      }
      expect(base.bytesSent('client')).toBeGreaterThanOrEqual(2 * base.log().bytes);
      expect(other.bytesSent('client')).toBe(0);
      const lines = stage.service.lines.filter((line) => line.level === 'warn' && line['topic'] === base.name);
      expect(lines).toHaveLength(1);
      const fetchingOf = async ({ place }: Consumer) => (await stage.winnow.view(place.topic).status()).fetching;
      expect(await fetchingOf(readers[0]!)).toMatchObject({
        mode: 'fallback',
        detail: expect.stringMatching(/Read|operations/),
      });
      expect(await fetchingOf(readers[2]!)).toMatchObject({ mode: 'once' });

      stage.broker[list].delete(entry);
      stage.skipTime(FALLBACK_MS);
      await until(async () => {
        const [before, count] = [base.bytesSent('client'), readers[0]!.got.length + 1];
        base.write('a');
        await readers[0]!.read(count);
        expect(base.bytesSent('client')).toBe(before);
      });
      expect(await fetchingOf(readers[0]!)).toMatchObject({ mode: 'once' });
    });
  });

  it('readers go on without a gap or an error when the login loses its right', async () => {
    const base = stage.base();
    const [reader] = await base.follow('a', { user: 'ann' });
    base.write('ab');
    await reader!.read(1);
    stage.broker.unreadable.add(`${LOGIN} ${base.name}`);
    for (let count = 2; count <= 4; count++) {
      base.write('ab');
      await reader!.read(count);
    }
    expect(reader!.got).toEqual([0, 2, 4, 6]);
    expect(base.bytesSent('client')).toBeGreaterThan(0);
  });

  it('a Fetch that falls back while it sleeps waits at the broker only for the rest of its time', async () => {
    const base = stage.base();
    const [reader] = await base.follow('a', { user: 'ann' });
    const read = reader!.read(1, SLEEPING);
    await base.untilAwaited();
    stage.broker.unreadable.add(`${LOGIN} ${base.name}`);
    await until(() => expect(stage.broker.waitingFor(base.name, 'client')).toHaveLength(1));
    expect(stage.broker.waitingFor(base.name, 'client')[0]!.waitMs).toBeLessThan(SLEEPING.waitMs);
    base.write('a');
    expect(await read).toEqual([0]);
  });
});

describe.each([
  { login: 'client', kafka: { fetch_once: 'auto' }, when: 'by default, if kafka.broker has a login' },
  { login: 'own', kafka: { fetch_once: 'auto' }, isAnonymous: true, when: 'by default, if it has none' },
  { login: 'client', kafka: { fetch_once: 'false' }, isAnonymous: true, when: 'without kafka.fetch_once' },
] as const)('$when', ({ login, ...options }) => {
  const stage = new Stage(options);

  it(`a base is fetched and counted with login="${login}"`, async () => {
    const base = stage.base();
    const view = await base.view('a');
    base.write('aba');
    await (await stage.open({ [view]: 0 })).read(2);
    expect(base.bytesSent(login)).toBe(base.bytesSent());
    await until(async () => expect(await stage.metric('bytes_fetched_total', { login })).toBe(base.bytesSent()));
    expect(await stage.metric('bytes_fetched_total')).toBe(base.bytesSent());
  });
});
