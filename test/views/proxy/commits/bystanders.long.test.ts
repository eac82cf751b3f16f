/** A program may ask for commits without reading, or read more than one topic. Neither may move a group. */
import { describe, expect, it } from 'vitest';
import { NEW_PARTITIONS_MAX, SECOND_CHECK_MS, SHARED_START_MS } from '../../../../src/core/limits/start-limits.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { until } from '../relay/stage.js';
import { EARLIEST } from './program.js';
import {
  at,
  base,
  closeCoordinator,
  commitOf,
  coordinator,
  freezeTime,
  hurried,
  notes,
  run,
  skipTime,
  store,
  useStage,
  view,
  written,
} from './stage.js';

const DEFAULT_ID = { clientId: 'rdkafka' };

useStage();

describe('a group with a commit on the source topic', () => {
  it.each(['classic', 'consumer'] as const)('starts by its policy if it subscribes to both (%s)', async (protocol) => {
    store(at(4), base.name);
    const program = await run({ protocol }).join();
    for (const member of coordinator.group('g').members.values()) member.subscribed = [view, base.name];
    expect(await program.committed()).toMatchObject([{ offset: -1n }]);
  });

  it("starts at the log's start if it has used assign() on the source topic, and may still read it", async () => {
    store(at(4), base.name);
    const program = run({ protocol: 'assign' });
    await program.committed([0], [base.name]);
    expect(await program.committed()).toMatchObject([{ offset: 0n }]);
  });
});

describe("a member that hasn't fetched yet gets its commit", () => {
  it('after another member has asked about its partition', async () => {
    const paused = await run({ clientId: 'one' }).join();
    await paused.committed();
    const group = coordinator.group('g');
    const members = [...group.members];
    group.generation--;
    await (await run({ clientId: 'two' }).join([1])).committed([0, 1]);
    for (const [id, member] of members) group.members.set(id, member);
    await paused.fetch((await paused.end()) as number);
    expect(written).toEqual(['10 by one']);
  });

  it('after a monitor with its client id has asked, and has left', async () => {
    const paused = await run().join();
    await paused.committed();
    const monitor = run();
    await monitor.committed();
    await monitor.disconnect('coordinator');
    await paused.fetch((await paused.end()) as number);
    expect(commitOf()).toEqual(at(10));
  });
});

describe('a new group whose commits were only asked for keeps its history', () => {
  it('if another group with the client id starts at the end', async () => {
    await run({ ...DEFAULT_ID, group: 'asked' }).committed();
    await hurried(run(DEFAULT_ID).start());
    expect(commitOf()).toEqual(at(10));
    expect(await run({ ...DEFAULT_ID, group: 'asked' }).start(EARLIEST)).toBe(0);
  });

  it('if a program without a group starts at the end some time later', async () => {
    await run({ ...DEFAULT_ID, group: 'asked' }).committed();
    skipTime(SECOND_CHECK_MS);
    const stranger = run(DEFAULT_ID);
    await stranger.fetch((await stranger.end()) as number);
    expect(await run({ ...DEFAULT_ID, group: 'asked' }).start(EARLIEST)).toBe(0);
  });

  it('if another program with a default client id reconnects', async () => {
    await run({ ...DEFAULT_ID, group: 'asked' }).committed();
    await run(DEFAULT_ID).fetch(10);
    expect(await run({ ...DEFAULT_ID, group: 'asked' }).start(EARLIEST)).toBe(0);
  });
});

it('two consumers with assign() and one client id each keep their start, if the second is over a second late', async () => {
  const thaw = freezeTime();
  const [first, late] = ['g', 'late'].map((group) => run({ ...DEFAULT_ID, protocol: 'assign', group }));
  const offsets = [await first.seek(), await late.seek()];
  const fetching = first.fetch(offsets[0]);
  await until(async () => expect(await notes()).toMatchObject([{ offset: 10 }, { offset: 10 }]));
  thaw();
  skipTime(SHARED_START_MS);
  await Promise.all([fetching, late.fetch(offsets[1])]);
  expect([commitOf(), commitOf(0, view, 'late')]).toEqual([at(10), at(10)]);
});

describe("a script that has asked for a running group's commits", () => {
  it('leaves no note behind', async () => {
    store(at(4));
    const script = run(DEFAULT_ID);
    await script.committed();
    await closeCoordinator(script);
    expect(await notes()).toEqual([]);
  });

  it('holds up no reader with its client id while it stays connected', async () => {
    store(at(4));
    await run({ clientId: 'member' }).join();
    await run(DEFAULT_ID).committed();
    expect(await run(DEFAULT_ID).poll(0)).toEqual([]);
    expect([await notes(), written]).toEqual([[], []]);
  });
});

it("partitions that don't exist get hardly any notes", async () => {
  await run().committed(Array.from({ length: 2000 }, (_, index) => index));
  expect(await notes()).toHaveLength(2 + NEW_PARTITIONS_MAX);
});

it('a client is sent back after retention though it asks for the end between its reset and its Fetch', async () => {
  base.write('a....');
  base.log().start = 12;
  const program = run();
  const outOfRange = `error ${KAFKA_ERRORS.offsetOutOfRange}`;
  expect([await program.fetch(4), await program.end()]).toEqual([outOfRange, 15]);
  base.write('a');
  expect([await program.end(), await program.fetch(15), await program.end()]).toEqual([16, outOfRange, 12]);
});
