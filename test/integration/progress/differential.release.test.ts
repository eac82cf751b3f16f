/**
 * A group gets every match through Winnow that the same program gets from the base, whatever interrupts it.
 * The exceptions get a warning, and are all listed here. No other group gets one. `comparison.ts` has the steps.
 */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startPostgres } from '../../support/catalog/postgres.js';
import { Scene } from '../listener/scene.js';
import { loginOf, rightsToCreate, Stage } from '../private-views/stage.js';
import { compare, expectSameOrWarned } from './comparison.js';
import { ASSIGNERS, BROKER_SETTINGS, MEMBERS } from './programs.js';
import { startReplicas } from './replicas.js';
import { rowsOf, warningsOf } from './rows.js';

const TIMEOUT_MS = 900_000;

/** A group is at risk if it starts at the end, and has no commit or a stale one. */
const shares = ['nothing', '0.1%'] as const;
const AT_RISK = { rows: rowsOf({ shares }) };

const JAVA_BY_RECORD = ['java-by-record', 'java-848-by-record'] as const;
const JAVA = ['java', 'java-848', ...JAVA_BY_RECORD] as const;

describe('with one broker', { timeout: TIMEOUT_MS }, () => {
  let stage: Stage;
  let scene: Scene;

  beforeAll(async () => {
    stage = await Stage.start({ users: ['ann'], settings: BROKER_SETTINGS });
    scene = stage.scene;
  }, TIMEOUT_MS);
  afterAll(() => scene.stop());

  it.each(['latest', 'earliest'] as const)('no group on a view misses a match, from %s', async (start) => {
    await scene.listen();
    await expectSameOrWarned(scene, { rows: rowsOf({ shares: [...shares, 'half'], starts: [start] }) });
  });

  it("no group misses a match with its library's default client id", async () => {
    await scene.listen();
    const interruptions = ['restart', 'retention'] as const;
    const rows = rowsOf({ shares, starts: ['latest', 'earliest'], interruptions, ids: ['default-id'] });
    await expectSameOrWarned(scene, { rows });
  });

  it('a group with by_duration is warned while it has no commit', async ({ annotate }) => {
    await scene.listen();
    const rows = rowsOf({ programs: JAVA, starts: ['by_duration'], shares });
    const warnings = warningsOf('start_unproven', { programs: JAVA_BY_RECORD, starts: ['by_duration'] });
    await annotate(await expectSameOrWarned(scene, { rows, warnings }));
  });

  it('a group that asks for an error gets none if no match was deleted', async () => {
    await scene.listen();
    const programs = [...JAVA, 'librdkafka', 'librdkafka-848', ...ASSIGNERS] as const;
    const rows = rowsOf({ programs, starts: ['error'], shares, interruptions: ['restart', 'retention'] });
    await expectSameOrWarned(scene, { rows });
  });

  it('a group that switches from the base goes on at its commit, or is warned at once', async ({ annotate }) => {
    await scene.listen();
    const choices = { interruptions: ['switch'], ids: ['own-id', 'default-id'] } as const;
    // If an `earliest` and a `latest` group switch together with one client id, either may get the warning.
    const rows = [...rowsOf(choices), ...rowsOf({ ...choices, starts: ['earliest'], ids: ['own-id'] })];
    const warnings = warningsOf('skipped_at_switch', { ...choices, programs: ['sarama', 'older-sarama', 'kafka-go'] });
    await annotate(await expectSameOrWarned(scene, { rows, warnings }));
  });

  it('the comparison notices the losses without kafka.keep_place', async () => {
    await scene.listen({ WINNOW_KAFKA_KEEP_PLACE: 'false' });
    // A stale commit is no loss here: the listener still remembers that it rejected the deleted records.
    const losses = ['nothing rebalance', 'nothing restart', 'nothing retention', 'nothing kill'];
    const { missed } = await compare(scene, { rows: rowsOf({ shares, programs: ['librdkafka'] }) });
    expect(missed).toEqual(expect.arrayContaining(losses.map((loss) => `librdkafka latest ${loss} own-id`)));
  });

  it('no group with a filter misses a match', async () => {
    await scene.listen();
    await expectSameOrWarned(scene, { ...AT_RISK, through: "group's filter" });
  });

  it('no group misses a match without kafka.fetch_once', async () => {
    await scene.listen({ WINNOW_KAFKA_FETCH_ONCE: 'false' });
    await expectSameOrWarned(scene, AT_RISK);
  });

  it('no group on a private view misses a match, though it has no right on the base', async () => {
    await stage.grant(
      'winnow',
      ['Read', 'topic', 'topic-*'],
      ['Describe', 'group', 'view-*'],
      ...rightsToCreate('view-*'),
    );
    await stage.grant('ann', ['Read', 'topic', 'view-*'], ['Read', 'group', 'view-*']);
    await stage.listen({ WINNOW_KAFKA_PRIVATE_BASES: 'topic-*' });
    const login = { mechanism: 'PLAIN', username: 'ann', password: loginOf('ann').secret } as const;
    await expectSameOrWarned(scene, { ...AT_RISK, through: 'private view', login });
  });
});

it('a quiet group is warned before its commits expire', { timeout: TIMEOUT_MS }, async ({ annotate }) => {
  const expiry = ['offsets.retention.minutes=1', 'offsets.retention.check.interval.ms=500'];
  const scene = await Scene.start({ settings: [...BROKER_SETTINGS, ...expiry] });
  onTestFinished(() => scene.stop());
  await scene.listen();
  const choices = { shares, interruptions: ['expiry'] } as const;
  const rows = rowsOf({ ...choices, programs: [...MEMBERS, ...ASSIGNERS] });
  const programs = ['java-848-by-record', 'librdkafka-848', 'java-assign-by-record', 'librdkafka-assign'] as const;
  const warnings = warningsOf('may_expire', { ...choices, programs });
  const outcome = await compare(scene, { rows, warnings });
  await annotate(`These missed a match: ${outcome.missed.join(', ')}.`);
  expect(outcome.silent).toEqual([]);
  // Their commits expire one by one, so the status may find a partition that has just lost its own.
  const expired = warningsOf('no_commit_unassigned', {
    ...choices,
    programs: ['java-assign-by-record', 'librdkafka-assign'],
  });
  expect(outcome.warnings.filter((warning) => !expired.includes(warning))).toEqual(warnings.toSorted());
  // A member's warning is about a crash. When it leaves, its commits are renewed.
  expect(outcome.missed.filter((label) => !label.includes('-assign'))).toEqual([]);
  expect(outcome.missed, 'commits did expire').toContain('librdkafka-assign latest nothing expiry own-id');
});

it('no group misses a match with three brokers behind two replicas', { timeout: TIMEOUT_MS }, async () => {
  // Each broker coordinates some groups, and leads one partition of each base.
  const settings = [...BROKER_SETTINGS, 'offsets.topic.num.partitions=3'];
  const postgres = await startPostgres();
  onTestFinished(() => postgres.stop());
  const scene = await Scene.start({ brokers: 3, settings });
  onTestFinished(() => scene.stop());
  await startReplicas(scene, postgres.createDatabase());
  await expectSameOrWarned(scene, AT_RISK);
});
