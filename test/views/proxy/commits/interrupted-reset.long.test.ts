/** Retention has passed a group's commit, and something interrupts the client's way back to the log's start. */
import { beforeEach, describe, expect, it } from 'vitest';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { EARLIEST, type Who } from './program.js';
import { at, base, breakWrites, commitOf, restart, run, stop, store, useSecondReplica, useStage } from './stage.js';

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
