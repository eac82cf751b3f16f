/** What a returning group is told, request by request, through the whole service (docs/contract/kafka-progress.md). */
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { RESUME_AFTER_START_MS, RESUME_MS_MAX, RESUME_REPEATED_MS } from '../../../../src/core/limits/start-limits.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { ask } from '../../../support/http-service.js';
import { untilGraceHasLoaded } from '../grace-loaded.js';
import { until } from '../relay/stage.js';
import { only } from '../view-logs/stage.js';
import { Program } from './program.js';
import {
  stage,
  coordinator,
  base,
  view,
  useStage,
  run,
  commitOf,
  filterGroup,
  floor,
  noteOf,
  lost,
  plain,
  bearer,
  jwt,
  iam,
  startAndStop,
  skipTime,
  breakCatalog,
  secondReplica,
} from './stage.js';

describe('at default settings', () => {
  useStage({ isAnonymous: true });

  describe('a floor', () => {
    it('is written at the last stable offset of each partition without a commit, with either protocol', async () => {
      base.write('a', { producer: 5 });
      await run().join([0, 1]);
      await run({ group: 'new' }).heartbeat(0, [0, 1]);
      for (const group of ['g', 'new'])
        expect([commitOf(0, view, group), commitOf(1, view, group)]).toEqual([floor(10), floor(0)]);
    });

    it.each([
      ['a commit', { offset: 4n, metadata: 'own' }],
      ['a commit of the earliest offset', { offset: -2n, metadata: '' }],
      ["a program's own metadata", { offset: -1n, metadata: 'own' }],
    ])('never replaces %s', async (_, commit) => {
      coordinator.commits.set(`g ${view} 0`, commit);
      await run().join();
      expect(commitOf()).toBe(commit);
    });

    it('is written for kafka-go, whose subscription is shorter than its version says', async () => {
      await run().getAssigned();
      expect(commitOf()).toEqual(floor(10));
    });

    it('looks to a client like no commit at all', async () => {
      coordinator.commits.set(`g ${view} 1`, { offset: 3n, metadata: 'winnow:3' });
      const commits = await (await run().join([0, 1])).committed([0, 1]);
      expect(commits).toMatchObject([
        { offset: -1n, metadata: '' },
        { offset: 3n, metadata: 'winnow:3' },
      ]);
    });

    it("looks to a tool like a plain commit, which is at the log's start unless the group is known to begin later", async () => {
      base.log().start = 2;
      const member = await run().join();
      expect(await run({ clientId: 'tool' }).listed()).toEqual([[2, '']]);
      await member.resetToLatest();
      expect(await run({ clientId: 'tool' }).listed()).toEqual([[10, '']]);
      await run().fetch(2);
      expect(await run({ clientId: 'tool' }).listed()).toEqual([[2, '']]);
    });

    it('ends with a commit elsewhere, even if that repeats its metadata', async () => {
      coordinator.commits.set(`g ${view} 0`, { ...floor(3), offset: 7n });
      expect(await (await run().join()).committed()).toMatchObject([{ offset: 7n }]);
    });

    it('of 0.6.0 is honoured and rewritten', async () => {
      coordinator.commits.set(`g ${view} 0`, { offset: -1n, metadata: 'winnow:4' });
      expect([await (await run().join()).resetToLatest(), commitOf()]).toEqual([4, floor(4)]);
    });

    it('that retention has passed stays "no commit" for a group that never started, and so may want its error', async () => {
      await run().join();
      await run().fetch(0);
      base.write('a.');
      base.log().start = 11;
      expect(await (await run().join()).committed()).toMatchObject([{ offset: -1n }]);
    });

    it.each([-1, -2])(
      'is renewed with the commits, but for pending ones, when a member leaves with the epoch %i',
      async (epoch) => {
        coordinator.commits.set(`g ${view} 1`, { offset: 0n, metadata: 'own' });
        for (const isPending of [false, true]) {
          const member = await run().heartbeat(0, [0, 1]);
          const before = [commitOf(0), commitOf(1)];
          if (isPending) coordinator.pending.add(`g ${view} 1`);
          await member.leave(epoch);
          expect([commitOf(0), commitOf(1)]).toEqual(before);
          expect(before.map((one, at) => one !== commitOf(at))).toEqual([true, !isPending]);
        }
      },
    );

    it('is renewed when a member leaves on a new connection to another replica', async () => {
      await run().heartbeat(0, [0]);
      const before = commitOf();
      await new Program(await secondReplica(), coordinator, view, {}).leave();
      expect(commitOf()).toEqual(before);
      expect(commitOf()).not.toBe(before);
    });

    it("that can't be renewed is reported, and the member still leaves", async () => {
      const member = await run().heartbeat(0, [0]);
      coordinator.describeError = KAFKA_ERRORS.topicForbidden;
      await member.leave();
      expect(JSON.stringify(stage.service.lines)).toContain('refused to describe the group when a member left');
    });

    it('never replaces a commit that comes while the assignment is held', async () => {
      const commit = { offset: 4n, metadata: '' };
      stage.broker.beforeAnswer = (name) => name === 'ListOffsets' && coordinator.commits.set(`g ${view} 0`, commit);
      onTestFinished(() => void (stage.broker.beforeAnswer = () => undefined));
      await run().join();
      expect(commitOf()).toBe(commit);
    });

    it("beyond the log's end is replaced", async () => {
      coordinator.commits.set(`g ${view} 0`, floor(99));
      await run().join();
      expect(commitOf()).toEqual(floor(10));
    });

    it("isn't written under a transaction's pending commit", async () => {
      coordinator.pending.add(`g ${view} 0`);
      await run().join([0, 1]);
      expect([commitOf(0), commitOf(1)]).toEqual([undefined, floor(0)]);
    });

    it("isn't written for a partition that the member goes on reading", async () => {
      await run().join([0, 1], [0]);
      expect([commitOf(0), commitOf(1)]).toEqual([undefined, floor(0)]);
      const member = await run({ group: 'new' }).heartbeat(0, [0]);
      coordinator.commits.clear();
      await member.heartbeat(7, [0, 1]);
      expect([commitOf(0, view, 'new'), commitOf(1, view, 'new')]).toEqual([undefined, floor(0)]);
    });

    it('is written only for consumers, and on a topic only for a group with a filter', async () => {
      await stage.winnow
        .stream('kafka')
        .topic(base.name)
        .consumerGroup('filtered')
        .create({ filter: only('a') });
      await run().getAssigned([0], [], 'connect');
      await run({ group: 'whole' }, base.name).join();
      await run({ group: 'filtered' }, base.name).join();
      expect([...coordinator.commits]).toEqual([[`filtered ${base.name} 0`, floor(10)]]);
    });

    it("doesn't show the end of a base that the user may not see", async () => {
      stage.broker.hidden.add(`ann ${base.name}`);
      await run(plain('ann')).join();
      expect(commitOf()).toBeUndefined();
    });

    it('that the broker refuses is reported, and the assignment goes on', async () => {
      const before = await lost('no_floor');
      coordinator.commitError = KAFKA_ERRORS.topicForbidden;
      await run().join();
      expect(await lost('no_floor')).toBe(before + 1);
      expect(stage.service.lines).toContainEqual(
        expect.objectContaining({ message: 'a group may skip matches', group: 'g' }),
      );
    });
  });

  describe('a group that starts at the end', () => {
    it('goes on at its floor after each restart, and is told the true end once it has fetched', async () => {
      await startAndStop();
      for (let restarts = 0; restarts < 2; restarts++) {
        const again = await run().join();
        expect([await again.resetToLatest(), await again.end()]).toEqual([10, 15]);
      }
    });

    it('goes on at its floor if its library asks for the end first, and for its commits only then', async () => {
      const start = async () => {
        const member = await run({ software: 'platformatic-kafka' }).getAssigned();
        const end = await member.end();
        await member.committed();
        await member.fetch(end);
        return end;
      };
      expect(await start()).toBe(10);
      base.write('..a..');
      expect([await start(), await start()]).toEqual([10, 10]);
    });

    it('goes on at its floor after a rebalance on the same connections', async () => {
      const member = await run().join();
      await member.resetToLatest();
      for (const end of [15, 20]) {
        base.write('.....');
        await member.join();
        expect([await member.resetToLatest(), await member.end()]).toEqual([10, end]);
      }
    });

    it('gets resume offsets though it was reading before it had a floor', async () => {
      const member = await run().join([1]);
      await member.fetch(10);
      await member.join();
      await member.resetToLatest();
      base.write('a');
      expect(await (await run().join()).resetToLatest()).toBe(10);
    });

    it("isn't taken for another reader with its client id, where its own start can't show", async () => {
      const member = await run().join();
      await member.resetToLatest();
      await member.join();
      await run().fetch(0);
      await run().join();
      skipTime(RESUME_MS_MAX);
      await run().fetch(0);
      base.write('a');
      expect(await (await run().join()).resetToLatest()).toBe(10);
    });

    it('keeps its floor through a run that ends before its first Fetch', async () => {
      await startAndStop();
      await (await run().join()).end();
      expect(await (await run().join()).resetToLatest()).toBe(10);
    });

    it('is told the true end in its rebalance callback, and its floor after that, however long it took', async () => {
      await startAndStop();
      const slow = await run().getAssigned();
      expect(await slow.end()).toBe(15);
      await run().resetToLatest();
      skipTime(2 * RESUME_MS_MAX);
      await slow.committed();
      expect(await slow.resetToLatest()).toBe(10);
    });

    it('is told its floor by another replica', async () => {
      const leader = await secondReplica();
      await startAndStop({ leader });
      expect(await (await run({ leader }).join()).resetToLatest()).toBe(10);
    });

    it("gets a commit at the log's start once retention has passed its floor", async () => {
      await startAndStop();
      base.log().start = 11;
      const again = await run().join();
      expect([commitOf(), await again.end()]).toEqual([{ offset: 11n, metadata: '' }, 15]);
    });

    it("is never told less than the log's start", async () => {
      await startAndStop();
      const again = await run().join();
      base.log().start = 12;
      expect(await again.end()).toBe(12);
    });

    it('starts at the true end after it was deleted', async () => {
      await startAndStop();
      coordinator.commits.clear();
      expect([await (await run().join()).resetToLatest(), commitOf()]).toEqual([15, floor(15)]);
    });

    it('is reported if it asks after its resume offset has ended', async () => {
      await startAndStop();
      const [before, slow] = [await lost('started_at_end'), await run().join()];
      skipTime(RESUME_MS_MAX);
      expect([await slow.resetToLatest(), await lost('started_at_end')]).toEqual([15, before + 1]);
    });

    it('gets the same answer twice, though its resume offset ends in between', async () => {
      await startAndStop();
      const again = await run().join();
      skipTime(RESUME_MS_MAX - 1000);
      expect(await again.end()).toBe(10);
      skipTime(1000);
      expect(await again.end()).toBe(10);
      skipTime(RESUME_REPEATED_MS);
      expect(await again.end()).toBe(15);
    });
  });

  describe('a job that asks for the end to know where to stop', () => {
    it('is told the true end in every run, also if it once starts there', async () => {
      for (const [start, end] of [
        [0, 10],
        [0, 15],
        [20, 20],
        [20, 25],
      ]) {
        const job = await run().join();
        expect(await job.end()).toBe(end);
        await job.fetch(start!);
        await job.fetch(end!);
        base.write('.....');
      }
    });

    it('is told the true end if it keeps its own offsets, and has always started at the end', async () => {
      for (const end of [10, 11, 12]) {
        const job = await run().getAssigned();
        expect(await job.end()).toBe(end);
        await job.fetch(10);
        base.write('a');
      }
    });

    it('is told the true end if its first run fetched nothing', async () => {
      await run().join();
      base.write('a');
      expect(await (await run().join()).end()).toBe(11);
    });

    it.each([[[0, 1]], [[1]]])('is told the true end of a partition that was empty at first (%j)', async (assigned) => {
      const first = await run().join(assigned);
      for (const partition of assigned) await first.fetch(0, partition);
      base.write('a', { partition: 1 });
      expect(await (await run().join(assigned)).end(1)).toBe(1);
    });

    it('is told the true end though retention has passed its commit', async () => {
      coordinator.commits.set(`g ${view} 0`, { offset: 2n, metadata: '' });
      base.log().start = 5;
      for (let runs = 0; runs < 2; runs++) {
        const job = await run().join();
        expect([await job.end(), await job.fetch(2), await job.end(), await job.fetch(5)]).toEqual([10, 1, 10, 0]);
      }
    });

    it('is told the true end after another group with its client id has used its resume offset', async () => {
      await startAndStop();
      await (await run().join()).resetToLatest();
      expect(await run().end()).toBe(15);
    });

    it('is reported if it later starts at the end, past its floor', async () => {
      await (await run().join()).fetch(0);
      base.write('a');
      const before = await lost('started_at_end');
      expect([await (await run().join()).resetToLatest(), await lost('started_at_end')]).toEqual([11, before + 1]);
    });
  });

  describe('a resume offset', () => {
    it.each([
      ['user', plain('ann'), plain('bob')],
      ['user, or anybody', plain('ann'), {}],
      ["token's subject", jwt({ sub: 'ann', jti: 1 }), jwt({ sub: 'bob', jti: 1 })],
      ["token's issuer", jwt({ sub: 'ann', iss: 'a' }), jwt({ sub: 'ann', iss: 'b' })],
      ['access key', iam('A'), iam('B')],
      ['client id', {}, { clientId: 'other' }],
      ['library', {}, { software: 'confluent-kafka-python' }],
    ])("isn't told to another %s", async (_, owner, other) => {
      await startAndStop(owner);
      const again = await run(owner).join();
      expect([await run(other).end(), await again.end()]).toEqual([15, 10]);
    });

    it.each([
      ['JWT', (time: number) => jwt({ sub: 'ann', jti: time })],
      ['IAM token', (time: number) => iam('A', time)],
    ])('holds for a renewed %s', async (_, tokenAt) => {
      await startAndStop(tokenAt(1));
      await run(tokenAt(2)).join();
      expect(await run(tokenAt(3)).end()).toBe(10);
    });

    it.each([[bearer('opaque')], [jwt({ client: 'ann' })], [{ login: ['GSSAPI', 'ticket'] }]])(
      "isn't made for a login that doesn't show its principal (%j)",
      async (who) => {
        await startAndStop(who);
        expect([commitOf(), await (await run(who).join()).end()]).toEqual([floor(10), 15]);
        expect(await noteOf()).toMatchObject({ evidence: 'none' });
      },
    );

    it("outlasts the fetches of other programs with the client's id, and then ends", async () => {
      await startAndStop();
      const slow = await run().join();
      await run().fetch(0);
      await run().fetch(10);
      const sentBack = run();
      await sentBack.end();
      await sentBack.resetToLatest();
      expect(await slow.end()).toBe(10);
      skipTime(RESUME_AFTER_START_MS);
      expect(await run().end()).toBe(15);
    });

    it.each([[[0, 10]], [[10, 0]]])(
      'is made though an earliest group shares the id, and they start at %j',
      async (starts) => {
        await run().join();
        await run({ group: 'other' }).join();
        for (const start of starts) await run().fetch(start);
        base.write('a');
        const again = await run().join();
        await (await run({ group: 'other' }).join()).fetch(0);
        expect(await again.resetToLatest()).toBe(10);
      },
    );
  });

  describe('a commit that retention has passed', () => {
    beforeEach(() => {
      coordinator.commits.set(`g ${view} 0`, { offset: 2n, metadata: 'own' });
      base.log().start = 5;
    });

    it("gets its error again if the client jumps to the end, and then the log's start as the end", async () => {
      const member = await run().join();
      expect([await member.fetch(2), await member.end(), await member.fetch(10)]).toEqual([1, 10, 1]);
      expect([await member.resetToLatest(), await member.end(), await member.fetch(10)]).toEqual([5, 10, 0]);
    });

    it("gets the log's start as the end on the client's other connections, until it fetches there", async () => {
      const member = await run().join();
      expect(await member.fetch(2)).toBe(KAFKA_ERRORS.offsetOutOfRange);
      expect([await run().end(), await member.fetch(5), await run().end()]).toEqual([5, 0, 10]);
      expect(commitOf()).toEqual({ offset: 2n, metadata: 'own' });
    });

    it("makes a resume offset only for the same connection, if the login doesn't show its principal", async () => {
      const member = await run(bearer('opaque')).join();
      await member.fetch(2);
      await member.resetToLatest();
      expect([await run(bearer('opaque')).end(), await member.end()]).toEqual([10, 5]);
    });

    it('makes no resume offset for a reader without a filter', async () => {
      await stage.winnow
        .stream('kafka')
        .topic(base.name)
        .consumerGroup('filtered')
        .create({ filter: only('a') });
      const member = await run({ group: 'whole' }, base.name).join();
      expect([await member.fetch(2), await member.end()]).toEqual([KAFKA_ERRORS.offsetOutOfRange, 10]);
    });

    it('becomes a floor if the client then commits -1, but not if it does so at another time', async () => {
      const member = await run().join();
      await member.commit(-1);
      expect(commitOf()).toEqual({ offset: -1n, metadata: null });
      await member.fetch(2);
      await member.commit(-1);
      expect(commitOf()).toEqual(floor(2, 2));
      await run().join();
      expect(commitOf()!.offset).toBe(5n);
    });

    it("is raised to the log's start for sarama, with its metadata and a line in the log", async () => {
      await run({ software: 'sarama' }).join();
      expect(commitOf()).toEqual({ offset: 5n, metadata: 'own' });
      expect(stage.service.lines).toContainEqual(expect.objectContaining({ committed: 2, log_start: 5 }));
    });
  });

  describe('while the catalog is down', () => {
    it('an assignment goes on and gets its floor', async () => {
      await run().end();
      breakCatalog();
      expect((await run().getAssigned()).syncError).toBe(0);
      expect(commitOf()).toEqual(floor(10));
    });

    it('a returning member must join again, and is told its floor once the catalog is back', async () => {
      await startAndStop();
      const mend = breakCatalog();
      const again = await run({ sessionMs: 1000 }).getAssigned();
      expect(again.syncError).toBe(KAFKA_ERRORS.rebalancing);
      expect(await again.end()).toBe(`error ${KAFKA_ERRORS.leaderNotAvailable}`);
      skipTime(2 * RESUME_MS_MAX);
      mend();
      expect([await (await run().join()).resetToLatest(), await lost('catalog_unavailable')]).toEqual([10, 0]);
    });
  });
});

describe('with catalog.grace and a login', () => {
  useStage({ env: () => ({ WINNOW_CATALOG_GRACE: '5m' }) });

  it('a returning member is told the true end during an outage, because it may be a job, and is reported', async () => {
    await startAndStop();
    await untilGraceHasLoaded();
    const mend = breakCatalog();
    const again = await run().join();
    expect([await again.resetToLatest(), await lost('catalog_unavailable')]).toEqual([15, 1]);
    mend();
    await until(async () => expect(await lost('started_at_end')).toBe(1));
  });

  it("a filtered group waits during an outage, and its floor isn't taken for another cluster's", async () => {
    await filterGroup();
    await startAndStop({}, base.name);
    await untilGraceHasLoaded();
    const mend = breakCatalog();
    const readiness = async () => (await ask(stage.service, { method: 'GET', path: '/readyz' })).text;
    await until(async () => expect(await readiness()).toContain('Ordinary views go on'));
    const member = await run({ sessionMs: 1000 }, base.name).getAssigned();
    expect([member.syncError, commitOf(0, base.name)]).toEqual([KAFKA_ERRORS.rebalancing, floor(10)]);
    mend();
    while (member.syncError !== 0) await member.getAssigned();
    expect(await member.committed()).toMatchObject([{ offset: -1n }]);
    expect(await member.resetToLatest()).toBe(10);
  });
});

describe('with kafka.keep_place off', () => {
  useStage({ kafka: { keep_place: 'false' } });

  it('nothing is committed, and the end is always the true one', async () => {
    await startAndStop();
    expect(commitOf()).toBeUndefined();
    coordinator.commits.set(`g ${view} 0`, floor(10));
    base.log().start = 5;
    const again = await run().join();
    expect([await again.end(), await again.fetch(2), await again.end()]).toEqual([15, 1, 15]);
    expect([await again.committed(), await again.listed()]).toMatchObject([[{ offset: -1n, metadata: '' }], []]);
  });
});
