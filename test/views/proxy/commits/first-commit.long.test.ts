/** The commit that a group gets before its first record, through the whole service (docs/contract/kafka-progress.md). */
import { describe, expect, it } from 'vitest';
import { SHARED_START_MS, START_MS } from '../../../../src/core/limits/start-limits.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { until } from '../relay/stage.js';
import { EARLIEST, Program } from './program.js';
import {
  at,
  base,
  bearer,
  closeCoordinator,
  commitOf,
  coordinator,
  filterGroup,
  freezeTime,
  hurried,
  iam,
  jwt,
  missingAcls,
  notes,
  plain,
  PROTOCOLS,
  restart,
  run,
  skipTime,
  stage,
  startAndStop,
  stop,
  store,
  useSecondReplica,
  useStage,
  view,
  written,
} from './stage.js';

useStage({ isAnonymous: true });
const second = useSecondReplica();

describe.each(PROTOCOLS)('a group with the protocol "%s"', (protocol) => {
  it.each([
    ['on one replica', () => ({})],
    ['with its Fetch on another replica', () => ({ leader: second() })],
    ['with its coordinator on the fetching connection', () => ({ hasOneConnection: true })],
  ])('has a plain commit before its first record, %s', async (_, way) => {
    const program = run({ protocol, ...way() });
    expect([await program.seek(), commitOf()]).toEqual([10, undefined]);
    base.write('a');
    expect([await program.fetch(10), commitOf(), written]).toEqual([[10], at(10), ['10 by app']]);
  });

  it('gets the matches that were written while it was stopped, after each restart', async () => {
    await startAndStop({ protocol });
    expect([await restart({ protocol }), await restart({ protocol, leader: second() })]).toEqual([[12], [12]]);
  });

  it('starts at the true end after it was deleted', async () => {
    await startAndStop({ protocol });
    coordinator.commits.clear();
    expect([await run({ protocol }).start(), commitOf()]).toEqual([15, at(15)]);
  });
});

describe('the first commit', () => {
  it('is made in each partition, and at the last stable offset for a consumer that reads only committed records', async () => {
    base.write('a', { producer: 5 });
    const program = await run({ isCommitted: true }).join([0, 1]);
    await program.committed([0, 1]);
    for (const index of [0, 1]) await program.fetch((await program.end(index)) as number, index);
    expect([commitOf(0), commitOf(1)]).toEqual([at(10), at(0)]);
  });

  it('is where the program seeks to, and not where its reset policy leads', async () => {
    const program = run();
    await program.seek();
    await program.fetch(4);
    expect(commitOf()).toEqual(at(4));
  });

  it('holds the partition until the coordinator has stored it', async () => {
    const program = run();
    await program.seek();
    base.write('a');
    coordinator.commitError = KAFKA_ERRORS.rebalancing;
    let commits = 0;
    stage.broker.beforeAnswer = (name) => name === 'OffsetCommit' && ++commits === 2 && (coordinator.commitError = 0);
    expect([await program.fetch(10), commitOf(), commits]).toEqual([[10], at(10), 2]);
  });

  it('is made on a replica whose last group connection has just closed', async () => {
    const elsewhere = (group: string) =>
      new Program(second(), coordinator, view, { group, leader: stage.service.kafkaAddress! });
    for (const group of ['first', 'next']) {
      const program = elsewhere(group);
      expect([await program.start(), commitOf(0, view, group)]).toEqual([10, at(10)]);
      await stop(program, group);
    }
  });

  it('is made by a member that reconnects before its first Fetch', async () => {
    const program = run();
    await program.seek();
    await closeCoordinator(program);
    await program.heartbeat();
    await until(async () => expect(await notes()).toMatchObject([{ connection: expect.any(String) }]));
    await program.fetch(10);
    expect(commitOf()).toEqual(at(10));
  });

  it("is made again on the same connections if the group's offsets were deleted before a rebalance", async () => {
    const program = run();
    await program.start();
    coordinator.commits.clear();
    base.write('..');
    expect([await program.start(), commitOf()]).toEqual([12, at(12)]);
  });

  it('is made on a source topic only for a group with a filter', async () => {
    await filterGroup('filtered');
    for (const group of ['whole', 'filtered']) await run({ group, clientId: group }, base.name).start();
    expect([...coordinator.commits]).toEqual([[`filtered ${base.name} 0`, at(10)]]);
  });

  it("isn't made by a run that ends before its first Fetch", async () => {
    const program = run();
    await program.seek();
    await stop(program);
    expect(written).toEqual([]);
  });

  it('keeps the metadata that the program has stored without an offset', async () => {
    store(at(-1, 'own'));
    await run().start();
    expect(commitOf()).toEqual(at(10, 'own'));
  });
});

describe("a program's own commit", () => {
  it.each(PROTOCOLS)('stays as it is when the group starts (%s)', async (protocol) => {
    store(at(4, 'own'));
    expect([await run({ protocol }).start(), commitOf()]).toEqual([4, at(4, 'own')]);
  });

  it('stays if it comes between the OffsetFetch and the first Fetch', async () => {
    const program = run();
    await program.seek();
    await program.commit(7);
    await program.fetch(10);
    expect(written).toEqual(['7 by app']);
  });

  it("comes after Winnow's if it is sent while Winnow reads the group's commits", async () => {
    const program = run();
    await program.seek();
    let committing: Promise<void> | undefined;
    stage.broker.beforeAnswer = (name) => void (name === 'OffsetFetch' && (committing ??= program.commit(7)));
    await program.fetch(10);
    await committing;
    expect(written).toEqual(['10 by app', '7 by app']);
  });

  it("isn't overruled while its transaction is open, and the start is kept in case that aborts", async () => {
    const program = run();
    await program.seek();
    coordinator.pending.add(`g ${view} 0`);
    await hurried(program.fetch(10));
    await stop(program);
    expect(written).toEqual([]);
    coordinator.pending.clear();
    base.write('..a..');
    expect([await restart(), commitOf()]).toEqual([[12], at(10)]);
  });

  it("isn't lowered by a stranger's start, though it repeats Winnow's", async () => {
    const program = run();
    await program.start();
    await program.commit(10);
    await run().fetch(0);
    expect(written).toEqual(['10 by app', '10 by app']);
  });
});

describe('beside a stranger with its client id', () => {
  const stranger = { group: 'other' };

  it('an `earliest` group keeps its history if the stranger fetches at the end first', async () => {
    const program = run();
    await (await program.join()).committed();
    await run(stranger).fetch(10);
    await program.fetch((await program.end(0, EARLIEST)) as number);
    expect(commitOf()).toEqual(at(0));
  });

  it("an `earliest` group keeps its history if it has only asked for the log's start, and then crashes", async () => {
    const program = run();
    await program.seek(EARLIEST);
    await run(stranger).fetch(10);
    await stop(program);
    expect(await run().seek(EARLIEST)).toBe(0);
  });

  it("an `earliest` group of franz-go keeps its history if the stranger fetches before the group's OffsetFetch", async () => {
    const thaw = freezeTime();
    const program = await run({ software: 'kgo' }).join();
    const fetching = run({ ...stranger, software: 'kgo' }).fetch(10);
    await until(async () => expect(await notes()).toMatchObject([{ offset: 10 }]));
    expect(await program.committed()).toMatchObject([{ offset: -1n }]);
    thaw();
    skipTime(SHARED_START_MS);
    await Promise.all([fetching, program.fetch(0)]);
    expect(commitOf()).toEqual(at(0));
  });

  it.each([[[0, 10]], [[10, 0]]])('two groups that start together at %j both get the lower commit', async (starts) => {
    const programs = [run(), run(stranger)];
    for (const program of programs) await (await program.join()).committed();
    skipTime(SHARED_START_MS);
    for (const [index, program] of programs.entries()) await program.fetch(starts[index]!);
    expect([commitOf(), commitOf(0, view, 'other')]).toEqual([at(0), at(0)]);
  });

  it("a group that has started alone isn't lowered by a newer group, nor by any Fetch after its start", async () => {
    await run().start();
    await run(stranger).start(EARLIEST);
    skipTime(START_MS);
    await run().fetch(0);
    expect([commitOf(), commitOf(0, view, 'other')]).toEqual([at(10), at(0)]);
  });

  it('a program with a default client id that ended long ago starts by its reset policy', async () => {
    const [program, other] = [run({ clientId: 'rdkafka' }), run({ ...stranger, clientId: 'rdkafka' })];
    await program.seek();
    await stop(program);
    skipTime(START_MS);
    await other.fetch(3);
    expect(await run({ clientId: 'rdkafka' }).start()).toBe(10);
  });

  it.each(['rdkafka', 'app'])("a program that has ended doesn't get the stranger's start (%s)", async (clientId) => {
    const program = run({ clientId });
    await (await program.join()).committed();
    await stop(program);
    await run({ ...stranger, clientId }).fetch(10);
    expect([await run({ clientId }).seek(EARLIEST), written]).toEqual([0, []]);
  });
});

describe('a Fetch', () => {
  it.each([
    ['user', plain('ann'), plain('bob')],
    ['user, or of nobody', plain('ann'), {}],
    ["token's subject", jwt({ sub: 'ann', jti: 1 }), jwt({ sub: 'bob', jti: 1 })],
    ["token's issuer", jwt({ sub: 'ann', iss: 'a' }), jwt({ sub: 'ann', iss: 'b' })],
    ['access key', iam('A'), iam('B')],
    ['client id', {}, { clientId: 'other' }],
    ['library', {}, { software: 'confluent-kafka-python' }],
  ])("of another %s doesn't move the group", async (_, owner, other) => {
    const program = run(owner);
    await program.seek();
    await run(other).fetch(3);
    expect(written).toEqual([]);
    await program.fetch(10);
    await run(other).fetch(2);
    expect(written).toEqual(['10 by app']);
  });

  it.each([
    ['a renewed JWT', (time: number) => jwt({ sub: 'ann', jti: time })],
    ['a renewed IAM token', (time: number) => iam('A', time)],
    ['another key of an IAM role', (time: number) => iam(`ASIA${time}`)],
    ['another opaque token', (time: number) => bearer(`opaque${time}`)],
    ['a JWT without a subject', (time: number) => jwt({ client: 'ann', jti: time })],
    ['another Kerberos ticket', (time: number) => ({ login: ['GSSAPI', `ticket${time}`] as const })],
  ])("with %s counts as the group's start", async (_, tokenAt) => {
    await startAndStop({ ...tokenAt(1), leaderLogin: tokenAt(2).login });
    expect(await restart(tokenAt(3))).toEqual([12]);
  });
});

describe('a client that may not commit for the group', () => {
  it('gets no commit made for it, and that is reported until it has the right', async () => {
    coordinator.describers.add('eve');
    await run({ ...plain('eve'), protocol: 'assign' }).start();
    expect(written).toEqual([]);
    const reason = expect.stringContaining("the consumer's principal has Read on the group");
    expect(stage.service.lines).toContainEqual(expect.objectContaining({ group: 'g', reason }));
    expect(await missingAcls()).toEqual([{ group: 'g', topic: view, reason, waits: false }]);
    coordinator.describers.clear();
    await run({ ...plain('eve'), protocol: 'assign' }).start();
    expect([written, await missingAcls()]).toEqual([['10 by app'], []]);
  });

  it("gets none from Winnow's own principal by closing its connection", async () => {
    coordinator.describers.add('eve');
    const eve = run({ ...plain('eve'), protocol: 'assign' });
    await eve.seek();
    await closeCoordinator(eve);
    await eve.fetch(10);
    skipTime(START_MS);
    await eve.fetch(10);
    expect(written).toEqual([]);
  });

  it("doesn't move the start of the group's own consumer", async () => {
    coordinator.describers.add('eve');
    await run({ ...plain('eve'), protocol: 'assign' }).start();
    expect([await run(plain('ann')).start(EARLIEST), commitOf()]).toEqual([0, at(0)]);
  });

  it("doesn't move a group that has a commit", async () => {
    coordinator.describers.add('eve');
    await startAndStop({ ...plain('ann'), protocol: 'assign' });
    const eve = run({ ...plain('eve'), protocol: 'assign' });
    await eve.committed();
    await eve.fetch(15);
    expect(await restart({ ...plain('ann'), protocol: 'assign' })).toEqual([12]);
  });

  it('learns nothing about a source topic that it may not see', async () => {
    stage.broker.hidden.add(`eve ${base.name}`);
    store(at(4), base.name);
    const eve = await run(plain('eve')).join();
    expect([await eve.committed(), await notes()]).toMatchObject([[{ offset: -1n }], []]);
  });
});

describe('a tool', () => {
  it("sees Winnow's commit as an ordinary one", async () => {
    await run().start();
    const tool = run({ clientId: 'tool' });
    expect([await tool.listed(), await tool.committed()]).toMatchObject([[[10, '']], [at(10)]]);
  });

  it('gets no commit for a group whose offsets it lists, though it then reads the view', async () => {
    const tool = run({ clientId: 'tool' });
    await tool.listed();
    await tool.listGroups(['g', 'other']);
    await tool.fetch((await tool.end()) as number);
    expect([written, await notes()]).toEqual([[], []]);
  });

  it('gets no note for the further groups that it asks about, one by one', async () => {
    const tool = run({ clientId: 'tool' });
    store(at(4));
    for (const group of ['g', 'second', 'third']) await tool.committed([0], [view], group);
    await tool.fetch(10);
    expect([...coordinator.commits]).toEqual([[`g ${view} 0`, at(4)]]);
  });

  it("that measures a starting group's lag makes no commit, and doesn't disturb the group's", async () => {
    const [program, tool] = [run(), run({ clientId: 'tool' })];
    await program.seek();
    await tool.committed();
    expect([await tool.end(), await tool.end(0, EARLIEST), written]).toEqual([10, 0, []]);
    await program.fetch(10);
    expect(written).toEqual(['10 by app']);
  });
});

describe('a job that asks for the end to know where to stop', () => {
  it('is told the true end in every run, wherever it starts', async () => {
    for (const [start, end] of [
      [0, 10],
      [0, 15],
      [20, 20],
      [20, 25],
    ]) {
      const job = await run().join();
      await job.committed();
      expect(await job.end()).toBe(end);
      await job.fetch(start!);
      expect(await job.end()).toBe(end);
      base.write('.....');
    }
  });

  it('gets no commit if it keeps its own offsets, and never asks for those of its group', async () => {
    const job = await run().join();
    await job.fetch((await job.end()) as number);
    expect(written).toEqual([]);
  });
});
