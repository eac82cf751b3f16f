/** The mark by which a reset to 0 differs from a fall at a view's empty topic. */
import { describe, expect, it } from 'vitest';
import { base, commitOf, coordinator, run, stage, useStage, view } from './stage.js';

const MARKED = { offset: 0n, metadata: 'winnow:reset' };

describe.each(['true', 'false'])('with kafka.keep_place = %s', (keep_place) => {
  useStage({ isAnonymous: true, kafka: { keep_place } });

  it("a tool's 0 on a view gets the mark, whether it names the topic or its id", async () => {
    await run().commitFromOutside(0);
    await run({ group: 'by-id' }).commitFromOutside(0, '', stage.broker.topics.get(view).id);
    expect([commitOf(), commitOf(0, view, 'by-id')]).toEqual([MARKED, MARKED]);
  });

  it("another offset, a program's own metadata, a member's 0 and a 0 on a plain topic get none", async () => {
    await run({ group: 'later' }).commitFromOutside(3);
    await run({ group: 'own' }).commitFromOutside(0, 'own');
    await run({ group: 'member' }).commit(0, '');
    await run({}, base.name).commitFromOutside(0);
    expect([...coordinator.commits.values()].map(({ metadata }) => metadata)).toEqual(['', 'own', '', '']);
  });

  it('neither a consumer nor a tool is told the mark, and it outlasts an assignment', async () => {
    await run().commitFromOutside(0);
    const member = await run().heartbeat(0, [0]);
    expect(await member.committed()).toMatchObject([{ offset: 0n, metadata: '' }]);
    expect([await member.listed(), commitOf()]).toEqual([[[0, '']], MARKED]);
  });

  it("a consumer that was told the mark elsewhere can't carry it on", async () => {
    await run({ group: 'assigned' }).commitFromOutside(5, MARKED.metadata);
    await run({ group: 'member' }).commit(0, MARKED.metadata);
    expect([...coordinator.commits.values()].map(({ metadata }) => metadata)).toEqual(['', '']);
  });
});
