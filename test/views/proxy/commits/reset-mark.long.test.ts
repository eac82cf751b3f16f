/** The mark by which a reset to 0 differs from a fall at a view's empty topic. */
import { expect, it } from 'vitest';
import { base, commitOf, coordinator, run, stage, useStage, view } from './stage.js';

const MARKED = { offset: 0n, metadata: 'winnow:reset' };

useStage({ isAnonymous: true });

it("a tool's 0 on a view gets the mark, whether it names the topic or its id", async () => {
  await run().commit(0);
  await run({ group: 'by-id' }).commit(0, '', stage.broker.topics.get(view).id);
  expect([commitOf(), commitOf(0, view, 'by-id')]).toEqual([MARKED, MARKED]);
});

it("another offset, a program's own metadata, a member's 0 and a 0 on a plain topic get none", async () => {
  await run({ group: 'later' }).commit(3);
  await run({ group: 'own' }).commit(0, 'own');
  await (await run({ group: 'member' }).join()).commit(0, '');
  await run({}, base.name).commit(0);
  expect([...coordinator.commits.values()].map(({ metadata }) => metadata)).toEqual(['', 'own', '', '']);
});

it('neither a consumer nor a tool is told the mark, and it outlasts an assignment', async () => {
  await run().commit(0);
  const member = await run({ protocol: 'consumer' }).join();
  expect(await member.committed()).toMatchObject([{ offset: 0n, metadata: '' }]);
  await member.fetch(0);
  expect([await member.listed(), commitOf()]).toEqual([[[0, '']], MARKED]);
});

it("a consumer that was told the mark elsewhere can't carry it on", async () => {
  await run({ group: 'assigned' }).commit(5, MARKED.metadata);
  await (await run({ group: 'member' }).join()).commit(0, MARKED.metadata);
  expect([...coordinator.commits.values()].map(({ metadata }) => metadata)).toEqual(['', '']);
});
