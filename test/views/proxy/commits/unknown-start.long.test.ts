/** A group whose commit retention has passed, while Winnow doesn't know the log's start at the OffsetFetch. */
import { beforeEach, describe, expect, it } from 'vitest';
import { TOLD_COMMIT_MS } from '../../../../src/core/limits/start-limits.js';
import { until } from '../relay/stage.js';
import { LOGIN } from '../view-logs/stage.js';
import { EARLIEST } from './program.js';
import {
  at,
  base,
  closeCoordinator,
  filterGroup,
  notes,
  run,
  skipTime,
  stage,
  stop,
  store,
  useStage,
  view,
} from './stage.js';

const OUT_OF_RANGE = 'error 1';
const SARAMA = { software: 'sarama' };

type Program = ReturnType<typeof run>;

useStage();
// The log holds the offsets 10 to 14, with a match at 12.
beforeEach(() => {
  store(at(2));
  base.write('..a..');
  base.log().start = 10;
});

/** After one slow reply, Winnow's own principal doesn't look up the topic for a while. */
async function failOneLookup(): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  stage.broker.beforeAnswer = (name, { session }) => name === 'ListOffsets' && session.user === LOGIN && promise;
  await run({ group: 'unrelated', clientId: 'unrelated' }).committed();
  resolve();
  stage.broker.beforeAnswer = () => undefined;
}

/** sarama asks for both ends of the log, and resets to the newest offset if its commit isn't between them. */
async function startOfSarama(program: Program, commit: number): Promise<number> {
  const [newest, oldest] = [(await program.end()) as number, (await program.end(0, EARLIEST)) as number];
  return commit >= oldest && commit <= newest ? commit : newest;
}

describe('after a slow lookup', () => {
  beforeEach(failOneLookup);

  it('librdkafka with its default client id gets the match, although it reconnects before its reset', async () => {
    const program = run({ clientId: 'rdkafka' });
    expect(await program.fetch(await program.seek())).toBe(OUT_OF_RANGE);
    await program.disconnect('leader');
    expect(await program.fetch((await program.end()) as number)).toBe(OUT_OF_RANGE);
    expect(await program.fetch((await program.end()) as number)).toEqual([12]);
  });

  it('Java with a default client id gets the match, although it commits its reset and crashes', async () => {
    const who = { clientId: 'console-consumer', software: 'apache-kafka-java' };
    const program = run(who);
    expect([await program.fetch(await program.seek()), await program.end()]).toEqual([OUT_OF_RANGE, 15]);
    await program.commit(15);
    await stop(program);
    const again = run(who);
    expect(await again.fetch(await again.seek())).toBe(OUT_OF_RANGE);
    expect(await again.fetch((await again.end()) as number)).toBe(OUT_OF_RANGE);
    expect(await again.fetch((await again.end()) as number)).toEqual([12]);
  });

  it('sarama gets the match, although another program with its client id fetches first', async () => {
    const who = { ...SARAMA, clientId: 'sarama' };
    const member = run(who);
    const commit = await member.seek();
    await run({ ...who, protocol: 'assign' }).fetch(15);
    expect(await member.read(await startOfSarama(member, commit), 15)).toEqual([12]);
  });

  it('sarama gets the match, although it reconnects to its coordinator first', async () => {
    const member = run(SARAMA);
    const commit = await member.seek();
    await closeCoordinator(member);
    await member.heartbeat();
    await until(async () =>
      expect((await notes()).filter((one) => one.group === 'g' && one.connection)).toHaveLength(1),
    );
    expect(await member.read(await startOfSarama(member, commit), 15)).toEqual([12]);
  });

  it("the client's other group keeps its own commit, and both are told the true end", async () => {
    store(at(14), view, 'h');
    const [overtaken, other] = [run(SARAMA), run({ ...SARAMA, group: 'h' })];
    const [oldCommit, goodCommit] = [await overtaken.seek(), await other.seek()];
    expect(await overtaken.read(await startOfSarama(overtaken, oldCommit), 15)).toEqual([12]);
    expect([await startOfSarama(other, goodCommit), await overtaken.end(), await other.end()]).toEqual([14, 15, 15]);
  });
});

it('sarama gets the match if retention passes its commit just after the OffsetFetch', async () => {
  const member = run(SARAMA);
  const commit = await member.seek();
  base.log().start = 11;
  expect([commit, await member.read(await startOfSarama(member, commit), 15)]).toEqual([10, [12]]);
  skipTime(TOLD_COMMIT_MS);
  expect(await member.end(0, EARLIEST)).toBe(11);
});

it.each(['sarama', 'librdkafka', 'kgo'])('a monitor that uses %s is told the true start', async (software) => {
  const monitor = run({ software, protocol: 'assign' });
  await monitor.committed();
  expect(await monitor.end(0, EARLIEST)).toBe(10);
});

describe("if Winnow's own principal may not describe the topic", () => {
  beforeEach(async () => {
    await filterGroup();
    stage.broker.hidden.add(`${LOGIN} ${base.name}`);
  });

  it('a commit that is still in the log is used', async () => {
    store(at(10), base.name);
    const member = run(SARAMA, base.name);
    expect(await member.fetch(await startOfSarama(member, await member.seek()))).toEqual([12]);
  });

  it('sarama waits at a commit that retention has passed, and gets the match once the ACL is there', async () => {
    store(at(2), base.name);
    const member = run(SARAMA, base.name);
    expect([await startOfSarama(member, await member.seek()), await member.poll(2)]).toEqual([2, 'held']);
    stage.broker.hidden.clear();
    expect(await member.read(2, 15)).toEqual([12]);
  });
});
