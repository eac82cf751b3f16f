/** What the Iggy client tells about whole topics: their list, their ranges, and the arrival of records. */
import { describe, expect, it } from 'vitest';
import { logAt, NEVER, numbered, standInWith, TOPIC } from '../../support/iggy/reading.js';
import { CODES, IGGY_VERSIONS } from '../../support/iggy/stand-in.js';

const START_US = 1_800_000_000_000_000;

describe.each(IGGY_VERSIONS)('the topics of Iggy %s', (version) => {
  it('are listed by name, also if that is a number', async () => {
    const iggy = await standInWith({ version });
    iggy.createTopic('7', 'größe', 1);
    expect(await logAt(iggy.url()).topics(undefined, NEVER)).toEqual([
      { ...TOPIC, ids: [0, 1] },
      { stream: '7', topic: 'größe', ids: [0] },
    ]);
  });

  it('of one stream are listed without the list of streams', async () => {
    const iggy = await standInWith({ version });
    iggy.forbidden.add(CODES.streams);
    const log = logAt(iggy.url());
    const lists = await Promise.all(
      ['fleet', 'other', 'é'.repeat(128)].map((one) => log.topics(undefined, NEVER, one)),
    );
    expect(lists).toEqual([[{ ...TOPIC, ids: [0, 1] }], [], []]);
  });

  it('have ranges that follow times and deleted records', async () => {
    const iggy = await standInWith({ version });
    for (let step = 0; step < 6; step += 1)
      iggy.append('fleet', 'changes', 0, [{ payload: 'r', timestamp: BigInt(START_US + step) }]);
    iggy.partition('fleet', 'changes').deleteBefore(1);
    const lookup = logAt(iggy.url()).offsetLookup(NEVER);
    const empty = { start: 0, end: 0 };
    expect((await lookup.ranges(TOPIC)).partitions).toEqual([{ start: 1, end: 6 }, empty]);
    const part = await lookup.ranges(TOPIC, { sinceUs: START_US + 2, untilUs: START_US + 4, wantsNewest: true });
    expect(part.partitions).toEqual([{ start: 2, end: 4, newestUs: BigInt(START_US + 5) }, empty]);
    expect((await lookup.ranges(TOPIC, { sinceUs: START_US + 6 })).partitions[0]).toEqual({ start: 6, end: 6 });
    expect(await lookup.ends(TOPIC)).toEqual([6, 0]);
    await expect(lookup.ranges({ ...TOPIC, topic: 'other' })).rejects.toMatchObject({ code: 'not_found' });
  });

  it('wake all who wait for a record, who share their requests', async () => {
    const iggy = await standInWith({ version }, numbered(3));
    let looks = 0;
    iggy.onRequest = ({ code }) => {
      if (code === CODES.topic && (looks += 1) === 2) iggy.append('fleet', 'changes', 0, ['new']);
    };
    const log = logAt(iggy.url());
    await Promise.all([0, 1, 2].map(() => log.wait(TOPIC, new Map([[0, 3]]), NEVER)));
    expect(looks).toBe(2);
  });
});
