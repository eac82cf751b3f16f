/** What the listener notes of a group's start, and who waits until that is stored. */
import { beforeEach, describe, expect, it } from 'vitest';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { Program } from './program.js';
import {
  coordinator,
  base,
  view,
  useStage,
  run,
  commitOf,
  filterGroup,
  floor,
  noteOf,
  iam,
  startAndStop,
  breakWrites,
  secondReplica,
  skipTime,
} from './stage.js';

useStage({ isAnonymous: true });

describe('the evidence of a start', () => {
  it.each([
    [10, 'end'],
    [0, 'log start'],
    [7, 'none'],
  ])('at %i is "%s"', async (offset, evidence) => {
    await (await run().join()).fetch(offset);
    expect(await noteOf()).toMatchObject({ evidence });
  });

  it.each([
    ['before', 'none'],
    ['after', 'end'],
  ])('of an unknown library that asks for the end %s its commits is "%s"', async (when, evidence) => {
    const member = await run({ software: 'novel' }).getAssigned();
    if (when === 'after') await member.committed();
    await member.end();
    skipTime(1000);
    await member.committed();
    await member.fetch(10);
    expect(await noteOf()).toMatchObject({ evidence });
  });

  it('is "by time" on a young log too, until the program starts in another way', async () => {
    const member = await run().join();
    await member.end(0, 1n);
    await member.fetch(0);
    expect(await noteOf()).toMatchObject({ evidence: 'by time' });
    const changed = await run().join();
    await changed.fetch(0);
    await changed.end(0, 1n);
    expect(await noteOf()).toMatchObject({ evidence: 'log start' });
  });

  it('is missing if each connection has another key, though an earlier run had it', async () => {
    await startAndStop(iam('ASIA0'));
    await run({ ...iam('ASIA1'), software: 'kgo' }).join();
    await run(iam('ASIA2')).resetToLatest();
    expect(await noteOf()).toMatchObject({ evidence: 'none', recovery: 'unknown' });
  });
});

describe('a group that switches from the base', () => {
  beforeEach(() => void coordinator.commits.set(`g ${base.name} 0`, { offset: 4n, metadata: '' }));

  it('is sent back to its commit there once it has jumped to the end', async () => {
    const member = await run().join();
    expect([commitOf(), await member.end(), await member.fetch(10)]).toEqual([floor(4), 10, 1]);
    expect(await member.fetch(10), 'if it overlooks the error').toBe(1);
    expect([await member.resetToLatest(), await member.end(), await member.fetch(10)]).toEqual([4, 10, 0]);
    expect(await noteOf()).toMatchObject({ evidence: 'end', unread: { isReached: true } });
  });

  it('gets what arrives during its start, though it had caught up', async () => {
    coordinator.commits.set(`g ${base.name} 0`, { offset: 10n, metadata: '' });
    const member = await run().join();
    base.write('a.');
    expect([await member.resetToLatest(), await member.resetToLatest()]).toEqual([12, 10]);
  });

  it('takes its floor along, if it had a filter there', async () => {
    coordinator.commits.clear();
    await filterGroup();
    await startAndStop({}, base.name);
    await run().join();
    expect(commitOf()).toEqual(floor(10));
  });

  it.each(['karafka', 'ClickHouse'])('is sent back under the name %s, which is librdkafka', async (software) => {
    const member = await run({ software }).join();
    expect([await member.resetToLatest(), await member.resetToLatest()]).toEqual([10, 4]);
  });

  it("doesn't send back a new group with its client id", async () => {
    const [job, other] = [await run().join(), await run({ group: 'new' }).join()];
    expect([await other.end(), await other.fetch(10), await job.end()]).toEqual([10, 0, 10]);
  });

  it.each(['librdkafka', 'kgo'])('is only warned of if one program of %s starts at each end', async (software) => {
    const member = await run({ software }).join();
    await run({ software }).fetch(0);
    await (software === 'kgo' ? run({ software }) : member).end();
    expect(await member.fetch(10)).toBe(0);
    expect(await noteOf()).toMatchObject({ unread: { isReached: false } });
  });

  it('is told the true end as a job, and reads from the start', async () => {
    const job = await run().join();
    expect([await job.end(), await job.fetch(0), await job.end(), await job.fetch(10)]).toEqual([10, 0, 10, 0]);
  });

  it.each([4, 10])(
    'neither disturbs a reader with its client id at %i, nor loses its place to that',
    async (offset) => {
      const member = await run().join();
      expect(await run().fetch(offset)).toBe(0);
      expect([await member.resetToLatest(), await member.resetToLatest()]).toEqual([10, 4]);
    },
  );

  it("keeps the skipped offsets for the status if its library can't be sent back, until it is moved there", async () => {
    const who = { software: 'sarama' };
    const member = await run(who).join();
    expect([await member.end(), await member.fetch(10)]).toEqual([10, 0]);
    await member.commit(10);
    await run(who).join();
    expect(await noteOf()).toMatchObject({ unread: { from: 4, to: 10, isReached: false } });
    await member.commit(4);
    await run(who).join();
    expect(await noteOf()).toBeUndefined();
  });
});

describe('while the catalog takes no writes', () => {
  it('a member whose OffsetFetch reaches another replica must ask again, but a tool gets its answer', async () => {
    const elsewhere = new Program(await secondReplica(), coordinator, view, {});
    await startAndStop();
    await run().getAssigned();
    const mend = breakWrites();
    expect(await elsewhere.committed()).toMatchObject([{ error: KAFKA_ERRORS.coordinatorLoading }]);
    expect(await run({ clientId: 'tool' }).committed()).toMatchObject([{ error: 0 }]);
    mend();
    expect(await elsewhere.committed()).toMatchObject([{ error: 0 }]);
    expect(await run().resetToLatest()).toBe(10);
  });

  it("a group that starts at the log's start doesn't wait, nor does one with commits", async () => {
    await (await run().join()).fetch(0);
    coordinator.commits.set(`done ${view} 0`, { offset: 4n, metadata: '' });
    breakWrites();
    for (const group of ['g', 'done']) {
      const member = await run({ group }).getAssigned();
      expect([member.syncError, await member.committed()]).toMatchObject([0, [{ error: 0 }]]);
    }
  });

  it("a member whose assignment was withheld doesn't inherit the evidence of another", async () => {
    await startAndStop(iam('ASIA0'));
    const mend = breakWrites();
    const member = await run({ ...iam('ASIA1'), sessionMs: 1000 }).getAssigned();
    mend();
    while (member.syncError !== 0) await member.getAssigned();
    expect(await noteOf()).toMatchObject({ state: 'due', evidence: 'none' });
  });

  it('a client that resets on another connection is out of range only once that is noted', async () => {
    base.log().start = 5;
    const [mend, member] = [breakWrites(), run({ software: 'kgo' })];
    expect(await member.fetch(2)).toBe(0);
    mend();
    expect([await member.fetch(2), await run({ software: 'kgo' }).end()]).toEqual([1, 5]);
  });
});
