/** Where a group goes on after its commit has aged, its log has moved, or its program has changed. */
import { beforeEach, describe, expect, it } from 'vitest';
import {
  DEFAULT_RETENTION_MS,
  NOTE_OPEN_MS,
  RENEW_MS_MAX,
  START_MS,
} from '../../../../src/core/limits/start-limits.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { until } from '../relay/stage.js';
import { LOGIN, only } from '../view-logs/stage.js';
import { EARLIEST, LATEST } from './program.js';
import {
  at,
  base,
  bearer,
  checkKafka,
  closeCoordinator,
  commitOf,
  coordinator,
  filterGroup,
  idle,
  missingAcls,
  notes,
  plain,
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

const OUT_OF_RANGE = `error ${KAFKA_ERRORS.offsetOutOfRange}`;
/** No record is that young, so `by_duration` leads to the log's end. */
const BY_DURATION = 4_000_000_000_000n;

useStage({ kafka: { private_bases: '*' } });
const second = useSecondReplica();

describe('a group misses no match', () => {
  it('if it resets with `by_duration`', async () => {
    stage.broker.findsTimes = false;
    await startAndStop({}, view, BY_DURATION);
    expect(await restart({}, view, BY_DURATION)).toEqual([12]);
  });

  it('if it asks for the end long after its OffsetFetch', async () => {
    const slow = await run().join();
    await slow.committed();
    skipTime(NOTE_OPEN_MS / 2);
    await slow.fetch((await slow.end()) as number);
    base.write('..a..');
    const again = await run().join();
    skipTime(2 * START_MS);
    expect(await again.start()).toBe(10);
  });

  it('if its library asks for the end first, and for its commits only then', async () => {
    const program = await run({ software: 'platformatic-kafka' }).join();
    const end = (await program.end()) as number;
    await program.committed();
    await program.fetch(end);
    expect(commitOf()).toEqual(at(10));
  });

  it('if it has changed from `earliest` to `latest`', async () => {
    const program = run();
    await program.start(EARLIEST);
    await stop(program);
    base.write('..a..');
    expect(await restart({}, view, LATEST)).toEqual([12]);
  });

  it.each(['classic', 'consumer'] as const)(
    "if a %s member without a commit hasn't rebalanced since the upgrade",
    async (protocol) => {
      const member = await run({ protocol }).join();
      await member.disconnect('coordinator');
      await member.heartbeat();
      await until(async () => expect(await notes()).toHaveLength(1));
      await member.fetch(10);
      base.write('..a..');
      expect([commitOf(), await restart({ protocol })]).toEqual([at(0), [12]]);
    },
  );

  it('if it gets its filter while it runs', async () => {
    const member = run({}, base.name);
    await member.start();
    await filterGroup();
    await until(async () => {
      await member.fetch(10);
      await member.heartbeat();
      expect(await notes(base.name)).toHaveLength(1);
    });
    await member.fetch(10);
    await idle(member, 1);
    expect(commitOf(0, base.name)).toEqual(at(0));
  });

  it('if the broker has refused its first commit', async () => {
    coordinator.commitError = KAFKA_ERRORS.topicForbidden;
    await startAndStop();
    coordinator.commitError = 0;
    expect([commitOf(), await restart({ clientId: 'successor' }), commitOf()]).toEqual([undefined, [12], at(10)]);
  });

  it.each([
    ['app', 'app'],
    ['app', 'successor'],
    ['rdkafka', 'rdkafka'],
  ])(
    'if it uses assign(), and has closed its coordinator connection before its first Fetch (%s, then %s)',
    async (clientId, next) => {
      const program = run({ protocol: 'assign', clientId });
      await program.seek();
      await closeCoordinator(program);
      await program.fetch(10);
      base.write('..a..');
      expect(await restart({ protocol: 'assign', clientId: next })).toEqual([12]);
    },
  );
});

describe('in a partition without matches', () => {
  it.each(['consumer', 'streams', 'assign'] as const)(
    "the commit is renewed on the client's connection (%s)",
    async (protocol) => {
      const program = run({ protocol, leader: second() });
      await program.start();
      await idle(program, 2);
      expect(written).toEqual(['10 by app', '10 by app', '10 by app']);
    },
  );

  it("a classic member's commit isn't renewed, because Kafka keeps it", async () => {
    const program = run();
    await program.start();
    await idle(program, 2);
    expect(written).toEqual(['10 by app']);
  });

  it("the program's own commit is renewed with its metadata, once it has stood still", async () => {
    const program = run({ protocol: 'consumer' });
    await program.start();
    await program.commit(7, 'own');
    await idle(program, 1);
    expect(written).toEqual(['10 by app', '7 by app']);
    await idle(program, 1);
    expect([written.length, commitOf()]).toEqual([3, at(7, 'own')]);
  });

  it("no commit is renewed under a transaction's pending one", async () => {
    const program = run({ protocol: 'streams' });
    await program.start();
    coordinator.pending.add(`g ${view} 0`);
    await idle(program, 2);
    expect(written).toEqual(['10 by app']);
  });

  it.each(['consumer', 'streams'] as const)('a %s member that has reconnected goes on renewing', async (protocol) => {
    const program = run({ protocol });
    await program.start();
    await closeCoordinator(program);
    await program.heartbeat();
    await until(async () => expect(await notes()).toMatchObject([{ connection: expect.any(String) }]));
    await idle(program, 1);
    expect(written).toEqual(['10 by app', '10 by app']);
  });

  it('a commit that has expired under a running member is made again', async () => {
    const program = run({ protocol: 'consumer' });
    await program.start();
    coordinator.commits.clear();
    await idle(program, 1);
    expect(commitOf()).toEqual(at(10));
  });

  describe('a consumer with assign() that has closed its connection to the coordinator', () => {
    const who = { protocol: 'assign' } as const;
    async function startAndClose() {
      const program = run(who);
      await program.start();
      await closeCoordinator(program);
      return program;
    }

    it("is renewed by Winnow's own principal", async () => {
      await idle(await startAndClose(), 1);
      expect(written).toEqual(['10 by app', '10 by winnow']);
    });

    it('misses nothing after its commit has expired, if that principal lacks the ACL', async () => {
      coordinator.describers.add(LOGIN);
      const program = await startAndClose();
      skipTime(DEFAULT_RETENTION_MS);
      await idle(program, 1);
      const reason = expect.stringContaining('the principal in kafka.broker has Read on the group');
      expect(await missingAcls()).toMatchObject([{ reason, waits: false }]);
      expect(await checkKafka()).toContain('commit_refused');
      coordinator.commits.clear();
      base.write('..a..');
      expect([await restart(who), commitOf()]).toEqual([[12], at(10)]);
    });

    it("isn't brought back by that principal after the group was deleted", async () => {
      const program = await startAndClose();
      coordinator.commits.clear();
      await idle(program, 1);
      expect(commitOf()).toBeUndefined();
    });
  });
});

describe.each(['consumer', 'assign'] as const)('a stopped group whose commit is gone (%s)', (protocol) => {
  const HALF_HOUR_MS = RENEW_MS_MAX / 2;

  it('misses no match if the commit has expired sooner than it would have on the source topic', async () => {
    const program = run({ protocol });
    await program.start();
    skipTime(HALF_HOUR_MS);
    await stop(program);
    base.write('..a..');
    skipTime(DEFAULT_RETENTION_MS - HALF_HOUR_MS / 2);
    coordinator.commits.clear();
    expect([await restart({ protocol }), commitOf()]).toEqual([[12], at(10)]);
  });

  it('misses none either if it had matches for hours before it stopped', async () => {
    const program = run({ protocol });
    await program.start();
    for (let offset = 10; offset < 16; offset++) {
      base.write('a');
      await until(async () => expect(await program.fetch(offset)).toEqual([offset]));
      await idle(program, 1, offset + 1);
    }
    await stop(program);
    base.write('a');
    skipTime(DEFAULT_RETENTION_MS - HALF_HOUR_MS);
    coordinator.commits.clear();
    expect(await restart({ protocol })).toContain(16);
  });

  it.each([
    ['was deleted', RENEW_MS_MAX],
    ['expired long ago', 2 * DEFAULT_RETENTION_MS],
  ])('starts by its reset policy if the commit %s', async (_, stoppedMs) => {
    await startAndStop({ protocol });
    skipTime(stoppedMs);
    coordinator.commits.clear();
    expect(await run({ protocol }).seek()).toBe(15);
  });
});

describe("another program's Fetch with the same client id", () => {
  it.each([3, 5, 6])('renews no commit just after a TxnOffsetCommit of version %i', async (version) => {
    const program = run({ protocol: 'consumer' });
    await program.start();
    const stranger = run({ group: 'other' });
    await stranger.fetch(10);
    skipTime(RENEW_MS_MAX);
    await program.transact(10, version, stage.broker.topics.get(view)!.id);
    await stranger.fetch(10);
    expect(written).toEqual(['10 by app']);
    await idle(stranger, 1);
    expect(written).toEqual(['10 by app', '10 by app']);
  });

  it('sets off a renewal that a TxnOffsetCommit waits for', async () => {
    const program = run({ protocol: 'consumer' });
    await program.start();
    const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    stage.broker.beforeAnswer = (name) => (name === 'OffsetFetch' ? (reached.resolve(), released.promise) : undefined);
    const renewing = idle(program, 1);
    await reached.promise;
    const committing = program.transact(10).then(() => [...written]);
    await until(async () => expect(await notes()).toMatchObject([{ committingUntilMs: expect.any(Number) }]));
    released.resolve();
    await renewing;
    expect(await committing).toEqual(['10 by app', '10 by app']);
  });
});

it("a partition with a match isn't renewed, because the program is about to commit", async () => {
  const program = run({ protocol: 'consumer' });
  await program.start();
  base.write('a');
  await until(async () => expect(await program.fetch(10)).toEqual([10]));
  await idle(program, 1, 11);
  expect(written).toEqual(['10 by app']);
});

describe('a group that switches from the source topic', () => {
  async function createPrivateView(): Promise<string> {
    const name = `${base.name}-secret`;
    await stage.winnow.view(name).create(base.name, only('a'), { private: true, overrule: ['no_acl'] });
    return name;
  }

  beforeEach(() => {
    store(at(4, 'own'), base.name);
    base.write('..a..');
  });

  it.each([
    ['librdkafka', 'app', LATEST],
    ['librdkafka', 'rdkafka', LATEST],
    ['librdkafka', 'app', EARLIEST],
    ['sarama', 'sarama', LATEST],
    ['novel', 'app', LATEST],
  ])('goes on at its commit there (%s as %s, policy %i)', async (software, clientId, policy) => {
    expect([await run({ software, clientId }).start(policy), commitOf()]).toEqual([4, at(4)]);
    expect(commitOf(0, base.name)).toEqual(at(4, 'own'));
  });

  it("doesn't move a new group with its client id, which is told the true end", async () => {
    await run().start();
    expect([await run({ group: 'new' }).start(), commitOf(), commitOf(0, view, 'new')]).toEqual([15, at(4), at(15)]);
  });

  it('keeps its commit on the view, once it has one', async () => {
    store(at(13));
    expect(await run().start()).toBe(13);
  });

  it("isn't taken to switch if it reads both topics", async () => {
    expect(await (await run().join()).committed([0], [view, base.name])).toMatchObject([{ offset: -1n }]);
  });

  it("waits while a transaction's commit on the source topic is pending", async () => {
    coordinator.pending.add(`g ${base.name} 0`);
    expect(await (await run().join()).committed()).toMatchObject([{ error: KAFKA_ERRORS.coordinatorLoading }]);
  });

  it('goes on there in a private view, whose reader may no longer see the source topic', async () => {
    const secret = await createPrivateView();
    stage.broker.hidden.add(`ann ${base.name}`);
    expect([await run(plain('ann'), secret).start(), commitOf(0, secret)]).toEqual([4, at(4)]);
  });

  it('waits in a private view while neither its reader nor Winnow may read those commits', async () => {
    const secret = await createPrivateView();
    stage.broker.hidden.add(`ann ${base.name}`);
    coordinator.strangers.add(LOGIN);
    // A group in its first generation can't have read the source topic, so it needs no ACL.
    expect(await run({ ...plain('ann'), group: 'new' }, secret).start()).toBe(15);
    coordinator.group('g').generation = 2;
    const program = await run(plain('ann'), secret).join();
    expect(await program.committed()).toMatchObject([{ error: KAFKA_ERRORS.coordinatorLoading }]);
    expect(await missingAcls(secret)).toMatchObject([{ group: 'g', waits: true }]);
    expect(await checkKafka()).toContain('group_not_described');
    coordinator.strangers.clear();
    expect([await program.start(), await missingAcls(secret)]).toEqual([4, []]);
  });
});

describe('after retention has passed a commit', () => {
  beforeEach(() => {
    store(at(2, 'own'));
    base.write('..a..');
    base.log().start = 10;
  });

  it.each(['apache-kafka-java', 'librdkafka', 'kafka-python', 'karafka', 'ClickHouse'])(
    "%s gets its error, and its reset to the end leads to the log's start",
    async (software) => {
      const member = run({ software });
      expect(await member.seek()).toBe(2);
      expect([await member.fetch(2), await member.end(), await member.fetch(15)]).toEqual([
        OUT_OF_RANGE,
        15,
        OUT_OF_RANGE,
      ]);
      expect([await member.end(), await member.fetch(10), await member.end()]).toEqual([10, [12], 15]);
      expect(commitOf()).toEqual(at(2, 'own'));
    },
  );

  it("a job that resets to the log's start is told the true end in each run", async () => {
    for (let runs = 0; runs < 2; runs++) {
      const job = run();
      expect([await job.fetch(await job.seek()), await job.end(), await job.fetch(10)]).toEqual([
        OUT_OF_RANGE,
        15,
        [12],
      ]);
    }
  });

  it.each([
    ['sarama', { software: 'sarama' }],
    ['an unknown library', { software: 'novel' }],
    ['sarama with an opaque token', { software: 'sarama', ...bearer('opaque') }],
    ['a library without a name', { software: '' }],
  ])("%s is told the log's start as its commit, with a line in the log", async (_, who) => {
    expect(await restart(who)).toEqual([12]);
    expect(await run(who).committed()).toMatchObject([{ offset: 10n, metadata: 'own' }]);
  });

  it("franz-go is told its own commit, and its Fetch goes on at the log's start, whatever its login", async () => {
    const program = run({ software: 'kgo', ...bearer('opaque') });
    expect([await program.seek(), await program.read(2, 15)]).toEqual([2, [12]]);
  });

  it("a second OffsetFetch doesn't wait again for a broker that hasn't answered Winnow's own principal", async () => {
    const { promise: answered, resolve: answer } = Promise.withResolvers<void>();
    const asked: string[] = [];
    stage.broker.beforeAnswer = (name, { session }) =>
      name === 'ListOffsets' && session.user === LOGIN && asked.push(name) && answered;
    const member = await run().join();
    expect(await member.committed()).toMatchObject([{ offset: 2n }]);
    expect(asked).not.toEqual([]);
    answer();
    // A lookup would now find the log's start, and raise this library's commit to it.
    expect(await run({ software: 'sarama' }).committed()).toMatchObject([{ offset: 2n }]);
  });

  it("a move to the log's start is logged", async () => {
    skipTime(START_MS);
    await run({ software: 'sarama' }).seek();
    expect(stage.service.lines).toContainEqual(expect.objectContaining({ committed: 2, log_start: 10 }));
  });

  it.each(['kgo', 'sarama', ''])('a running client of "%s" is moved there without an error', async (software) => {
    const program = run({ software });
    expect(await program.read(2, 15)).toEqual([12]);
  });

  it("an offset beyond the log's end still gets its error", async () => {
    expect(await run({ software: 'kgo' }).fetch(99)).toBe(OUT_OF_RANGE);
  });

  it.each(['librdkafka', 'kgo'])('%s without a filter resets as it would at the broker', async (software) => {
    await filterGroup('filtered');
    store(at(2), base.name, 'whole');
    const member = run({ group: 'whole', software }, base.name);
    expect([await member.seek(), await member.fetch(2), await member.end(), await member.fetch(15)]).toEqual([
      2,
      OUT_OF_RANGE,
      15,
      [],
    ]);
  });
});
