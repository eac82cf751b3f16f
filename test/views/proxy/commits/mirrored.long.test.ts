/** MirrorMaker translates a commit's offset, and copies its metadata as it is. So a floor can be of another log. */
import { beforeEach, describe, expect, it } from 'vitest';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import {
  base,
  breakWrites,
  commitOf,
  coordinator,
  filterGroup,
  floor,
  run,
  stage,
  startAndStop,
  useStage,
  view,
} from './stage.js';

useStage({ isAnonymous: true });
beforeEach(() => filterGroup());

const onBase = (who = {}) => run(who, base.name);
const store = (commit: ReturnType<typeof floor>, topic = base.name) => coordinator.commits.set(`g ${topic} 0`, commit);

describe("a floor on a topic that the catalog doesn't know", () => {
  it('is reported at its assignment', async () => {
    store(floor(8));
    await onBase().getAssigned();
    expect(stage.service.lines).toContainEqual(expect.objectContaining({ group: 'g', partition: 0, floor: 8 }));
  });

  it.each([
    ['within the log', 8, 0],
    ["beyond the log's end", 99, 0],
    ['at a later offset', 8, 3],
  ])('becomes a plain commit if it lies %s', async (_, mirrored, offset) => {
    store(floor(mirrored, offset));
    const member = await onBase().getAssigned();
    expect(commitOf(0, base.name)).toEqual({ offset: BigInt(offset), metadata: '' });
    expect(await member.end()).toBe(10);
  });

  it('is a plain commit to a consumer with assign(), and to a tool', async () => {
    store(floor(8));
    expect(await onBase().committed()).toMatchObject([{ offset: 0n, metadata: '' }]);
    expect(await onBase().listed()).toEqual([[0, '']]);
  });

  it("isn't believed after an assignment that failed to replace it", async () => {
    store(floor(8));
    coordinator.commitError = KAFKA_ERRORS.rebalancing;
    for (let tries = 0; tries < 2; tries++)
      expect(await (await onBase().getAssigned()).committed()).toMatchObject([{ offset: 0n }]);
  });

  it("isn't believed for the note of an earlier drill", async () => {
    await startAndStop({}, base.name);
    store(floor(14));
    expect(await onBase().listed()).toEqual([[0, '']]);
    expect(await (await onBase().join()).committed()).toMatchObject([{ offset: 0n }]);
  });

  it("doesn't become the group's floor on a view", async () => {
    store(floor(8));
    await run().join();
    expect(commitOf()).toEqual(floor(0));
  });
});

describe('a floor is believed', () => {
  it('if the catalog has noted it, also after runs that fetched nothing', async () => {
    await onBase().join();
    base.write('..');
    await onBase().join();
    expect(commitOf(0, base.name)).toEqual(floor(10));
    expect(await (await onBase().join()).committed()).toMatchObject([{ offset: -1n }]);
  });

  it('while its note waits for the catalog', async () => {
    breakWrites();
    expect(await (await onBase().getAssigned()).committed()).toMatchObject([{ offset: -1n }]);
  });

  it('without a note on a view, and in the format of 0.6.0, neither of which is mirrored', async () => {
    store(floor(8), view);
    store({ offset: -1n, metadata: 'winnow:7' });
    for (const [topic, expected] of [
      [view, 8],
      [base.name, 7],
    ] as const)
      expect(await (await run({}, topic).join()).resetToLatest()).toBe(expected);
  });
});
