/** Retention has passed a group's commit, and something interrupts the client's way back to the log's start. */
import { beforeEach, describe, expect, it } from 'vitest';
import { START_MS } from '../../../../src/core/limits/start-limits.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { EARLIEST, type Who } from './program.js';
import {
  at,
  base,
  breakWrites,
  closeCoordinator,
  commitOf,
  coordinator,
  restart,
  run,
  skipTime,
  stop,
  store,
  useSecondReplica,
  useStage,
} from './stage.js';

const OUT_OF_RANGE = `error ${KAFKA_ERRORS.offsetOutOfRange}`;
const JAVA = { software: 'apache-kafka-java' };

useStage();
const second = useSecondReplica();

beforeEach(() => {
  store(at(2));
  base.write('..a..');
  base.log().start = 10;
});

/** Returns a program whose reset policy has just taken it to the end. */
async function resetToEnd(who: Who = {}) {
  const program = run(who);
  expect([await program.fetch(await program.seek()), await program.end()]).toEqual([OUT_OF_RANGE, 15]);
  return program;
}

/** Goes on as a `latest` client does, and returns the first records that it gets. */
async function goOn(program: ReturnType<typeof run>, offset: number) {
  const found = await program.fetch(offset);
  return found === OUT_OF_RANGE ? goOn(program, (await program.end()) as number) : found;
}

describe.each([
  ['a member', {}],
  ['a member with a default client id', { clientId: 'rdkafka' }],
  ['a consumer with assign()', { protocol: 'assign' }],
] as const)('%s gets the retained match', (_, who) => {
  it('if it loses its connection before its reset', async () => {
    const program = run(who);
    expect(await program.fetch(await program.seek())).toBe(OUT_OF_RANGE);
    await program.disconnect('leader');
    expect(await goOn(program, (await program.end()) as number)).toEqual([12]);
  });

  it('if it loses its connection after its reset, and goes on through another replica', async () => {
    await (await resetToEnd(who)).disconnect('leader');
    expect(await goOn(run({ ...who, leader: second() }), 15)).toEqual([12]);
  });

  it('if it loses its connection after the second error', async () => {
    const program = await resetToEnd(who);
    expect(await program.fetch(15)).toBe(OUT_OF_RANGE);
    await program.disconnect('leader');
    expect(await goOn(program, (await program.end()) as number)).toEqual([12]);
  });

  it('if it asks for its commits again, and then loses its connection', async () => {
    const program = await resetToEnd(who);
    await program.committed();
    await program.disconnect('leader');
    expect(await goOn(program, 15)).toEqual([12]);
  });

  it('if it commits the position of its reset, and crashes', async () => {
    const program = await resetToEnd({ ...who, ...JAVA });
    await program.commit(15);
    await stop(program);
    expect([await restart({ ...who, ...JAVA }), commitOf()]).toEqual([[12], at(10)]);
  });

  it("if it commits that position, and crashes only after its Fetch at the log's start", async () => {
    const program = await resetToEnd({ ...who, ...JAVA });
    await program.commit(15);
    expect([await goOn(program, 15), commitOf()]).toEqual([[12], at(2)]);
  });
});

it('a reset goes on after a rebalance in its middle', async () => {
  const program = run(JAVA);
  expect(await program.fetch(await program.seek())).toBe(OUT_OF_RANGE);
  expect([await program.fetch(await program.seek()), await program.end()]).toEqual([OUT_OF_RANGE, 15]);
  await program.commit(15);
  await stop(program);
  expect(await restart(JAVA)).toEqual([12]);
});

it("a reset goes on after a monitor's question", async () => {
  const who = { ...JAVA, protocol: 'assign' } as const;
  const program = await resetToEnd(who);
  await closeCoordinator(program);
  await run({ clientId: 'monitor' }).committed();
  await program.commit(15);
  expect(await restart(who)).toEqual([12]);
});

it('a reset goes on after retention has passed the client again', async () => {
  const program = await resetToEnd();
  expect([await program.fetch(15), await program.end()]).toEqual([OUT_OF_RANGE, 10]);
  base.log().start = 11;
  expect([await program.fetch(10), await program.end()]).toEqual([OUT_OF_RANGE, 15]);
  await program.disconnect('leader');
  expect(await goOn(program, 15)).toEqual([12]);
});

it.each(['classic', 'assign'] as const)(
  'a program that ends at the error can later seek to the end (%s)',
  async (protocol) => {
    const first = run({ ...JAVA, protocol });
    expect(await first.fetch(await first.seek())).toBe(OUT_OF_RANGE);
    await stop(first);
    skipTime(START_MS);
    const next = await run({ ...JAVA, protocol }).join();
    expect(await next.fetch((await next.end()) as number)).toEqual([]);
  },
);

it("a member that began a reset isn't sent back after another member has ended it", async () => {
  const [first, next] = [await resetToEnd({ ...JAVA, clientId: 'first' }), run(JAVA)];
  expect(await goOn(next, await next.seek())).toEqual([12]);
  await next.commit(15);
  skipTime(START_MS);
  expect([await first.seek(), await first.fetch(15)]).toEqual([15, []]);
});

it("a job's own commit of the end stays, though it lost its coordinator during the reset", async () => {
  const job = await resetToEnd(JAVA);
  await closeCoordinator(job);
  expect(await job.read((await job.end(0, EARLIEST)) as number, 15)).toEqual([12]);
  await job.commit(15);
  await stop(job);
  expect([await restart(JAVA), commitOf()]).toEqual([[], at(15)]);
});

it("a commit of the log's start stays, if a reset by time has found that start", async () => {
  const program = run(JAVA);
  expect([await program.fetch(await program.seek()), await program.end(0, 1n)]).toEqual([OUT_OF_RANGE, 10]);
  await program.commit(10);
  expect([await program.fetch(10), await program.end(0, 1n)]).toEqual([OUT_OF_RANGE, 10]);
  expect([await program.fetch(10), commitOf()]).toEqual([[12], at(10)]);
});

it("an operator's reset to the end stays", async () => {
  await stop(await resetToEnd(JAVA));
  coordinator.group('g').members.clear();
  await run({ ...JAVA, clientId: 'adminclient-1' }).commit(15);
  expect([await restart(JAVA), commitOf()]).toEqual([[], at(15)]);
});

it('a member with another client id takes over from one that has committed its reset', async () => {
  await (await resetToEnd(JAVA)).commit(15);
  const successor = run({ ...JAVA, clientId: 'successor' });
  expect(await successor.read(await successor.seek(), 15)).toEqual([12]);
  await successor.commit(15);
  expect(await run(JAVA).seek()).toBe(15);
});

it('a group that is back in the log goes on at its own commit and position, even if both are the old end', async () => {
  const program = await resetToEnd(JAVA);
  await goOn(program, 15);
  await program.commit(15);
  await program.disconnect('leader');
  expect([await program.fetch(15), await run(JAVA).seek(), commitOf()]).toEqual([[], 15, at(15)]);
});

it("a job that reconnects after its reset to the log's start is told the true end", async () => {
  const job = await resetToEnd();
  await job.end(0, EARLIEST);
  await job.disconnect('leader');
  expect([await job.fetch(10), await job.end(), await job.fetch(15)]).toEqual([[12], 15, []]);
});

it('a program that seeks to the end without fetching at its commit stays at the end', async () => {
  const program = run();
  await program.seek();
  expect(await program.fetch((await program.end()) as number)).toEqual([]);
});

it("a reader without a group doesn't move a group with its client id and its offset", async () => {
  base.log().start = 0;
  const member = run({ clientId: 'rdkafka' });
  await member.start();
  await member.commit(15);
  base.log().start = 10;
  expect([await goOn(run({ clientId: 'rdkafka' }), 2), commitOf()]).toEqual([[12], at(15)]);
});

it('the error waits while the catalog takes no writes', async () => {
  const program = run();
  await program.seek();
  const mend = breakWrites();
  expect([await program.poll(2), await program.poll(2), await program.poll(2)]).toEqual(['held', 'held', 'held']);
  mend();
  expect(await goOn(program, 2)).toEqual([12]);
});

it('a member must ask again for such a commit while the catalog takes no writes', async () => {
  breakWrites();
  expect(await (await run().join()).committed()).toMatchObject([{ error: KAFKA_ERRORS.coordinatorLoading }]);
});
