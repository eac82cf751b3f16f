/** The floors that releases 0.6.0 to 0.9.0 have stored, and a rolling upgrade in which a replica of 0.9.0 still serves. */
import { beforeEach, describe, expect, it } from 'vitest';
import { noteDigest } from '../../../../src/server/catalog/groups/start-note.js';
import { WALL_CLOCK } from '../../../../src/core/clock.js';
import { SHARED_START_MS, START_MS } from '../../../../src/core/limits/start-limits.js';
import { until } from '../relay/stage.js';
import { type FloorRow, insertFloorRow } from './floor-rows.js';
import { EARLIEST } from './program.js';
import {
  at,
  base,
  commitOf,
  filterGroup,
  inCatalog,
  restart,
  run,
  skipTime,
  store,
  useStage,
  view,
  written,
} from './stage.js';

/** The digests that 0.9.0 makes for the client `app` of librdkafka without a login, and for the group `g`. */
const CLIENT = { client: noteDigest('kafka', '[null,null]', 'app'), software: noteDigest('kafka', 'librdkafka') };
const OWNER = noteDigest('kafka', 'g');

const floor = (offset: number, start = 0) => at(start, `winnow:${offset}@${start}`);
const oldestFloor = (offset: number) => at(-1, `winnow:${offset}`);
const noteFloor = (row: Partial<FloorRow>) =>
  inCatalog('write', (sql) => insertFloorRow(sql, { ...CLIENT, owner: OWNER, topic: view, floor: 10, ...row }));
const rows = () => inCatalog('read', (sql) => sql.rows('SELECT * FROM group_starts WHERE topic = ?', view));

useStage({ isAnonymous: true });
beforeEach(() => base.write('..a..'));

describe('a stored floor becomes a plain commit', () => {
  const AT_END = { state: 'at end', evidence: 'end' };

  it.each([
    ['of 0.9.0, where the group began', floor(10), AT_END, 10],
    ['of 0.9.0, where the group began before its last assignment', floor(10), { ...AT_END, state: 'due' }, 10],
    ['of 0.9.0 without its note', floor(10, 3), undefined, 3],
    ['of 0.9.0, of a group that never fetched', floor(10), { state: 'new', evidence: 'none' }, 0],
    ['of 0.9.0, of an `earliest` group', floor(10), { state: 'below', evidence: 'log start' }, 0],
    ['of 0.9.0, of a `by_duration` group', floor(10), { ...AT_END, evidence: 'by time' }, 0],
    ["of 0.9.0, beside a stranger that began at the log's start", floor(10), { ...AT_END, evidence: 'log start' }, 0],
    ['of 0.6.0, where the group began', oldestFloor(10), { state: 'at end' }, 10],
    ['of 0.6.0, of an `earliest` group', oldestFloor(10), { state: 'earlier' }, 0],
    ['of 0.6.0 without its note', oldestFloor(10), undefined, 0],
    ["beyond the log's end", floor(99), undefined, 0],
  ])('%s', async (_, stored, row, expected) => {
    store(stored);
    if (row !== undefined) await noteFloor(row);
    expect(await run({ clientId: 'tool' }).listed()).toEqual([[expected, '']]);
    expect(await (await run().join()).committed()).toMatchObject([at(expected)]);
    expect([await restart(), commitOf()]).toEqual([[12], at(expected)]);
  });

  it("at the log's start, if the group began below its floor in another partition", async () => {
    store(floor(10));
    await noteFloor(AT_END);
    await noteFloor({ partition: 1, state: 'below', evidence: 'log start' });
    expect(await run().start()).toBe(0);
  });

  it("at the log's start, if retention has passed the floor", async () => {
    store(floor(4));
    await noteFloor({ ...AT_END, floor: 4 });
    base.log().start = 10;
    expect([await restart(), commitOf()]).toEqual([[12], at(10)]);
  });

  it('on a view, if the group had it on the source topic with a filter', async () => {
    store(floor(10), base.name);
    await noteFloor({ ...AT_END, topic: base.name });
    expect([await run().start(), commitOf()]).toEqual([10, at(10)]);
  });

  it('for a member that has only reconnected since the upgrade', async () => {
    store(floor(10));
    await noteFloor(AT_END);
    const member = await run().join();
    await member.disconnect('coordinator');
    await member.heartbeat();
    await until(async () => expect(await rows()).toHaveLength(2));
    await member.fetch(15);
    expect(commitOf()).toEqual(at(10));
  });
});

it.each([at(7, 'winnow:3@0'), at(3, 'winnow:3')])(
  "a commit that repeats a floor's metadata is a commit (%#)",
  async (commit) => {
    store(commit);
    expect([await run().start(), written]).toEqual([Number(commit.offset), []]);
  },
);

describe('a floor that MirrorMaker has copied from another cluster', () => {
  beforeEach(() => filterGroup());

  it.each([
    ['within the log', 8, 0],
    ["beyond the log's end", 99, 0],
    ['at a later offset', 8, 3],
  ])('counts only as its translated offset if it lies %s', async (_, mirrored, offset) => {
    store(floor(mirrored, offset), base.name);
    expect(await run({ clientId: 'tool' }, base.name).listed()).toEqual([[offset, '']]);
    expect([await run({}, base.name).start(), commitOf(0, base.name)]).toEqual([offset, at(offset)]);
  });

  it('counts only as that offset for a consumer with assign()', async () => {
    store(floor(8), base.name);
    expect(await run({ protocol: 'assign' }, base.name).committed()).toMatchObject([at(0)]);
  });

  it("isn't believed for the note of an earlier drill", async () => {
    await noteFloor({ topic: base.name, state: 'at end', evidence: 'end' });
    store(floor(14), base.name);
    expect(await run({}, base.name).start()).toBe(0);
  });

  it("isn't believed on a view either", async () => {
    store(floor(8), base.name);
    expect([await run().start(), commitOf()]).toEqual([0, at(0)]);
  });
});

describe("with the group's connection on a replica of 0.9.0", () => {
  const open = () => ({ untilMs: WALL_CLOCK.unixMs() + START_MS, openMs: Number.MAX_SAFE_INTEGER });

  it.each([
    [15, 'at end'],
    [0, 'below'],
  ])('a first Fetch at %i leaves that replica the state "%s"', async (offset, state) => {
    await noteFloor({ ...open(), floor: 15, state: 'new', evidence: 'none' });
    await run().fetch(offset);
    expect([await rows(), written]).toMatchObject([[{ state }], []]);
  });

  describe('a returning group', () => {
    beforeEach(() => noteFloor({ ...open(), state: 'due', evidence: 'end', resumes: true }));

    it('is told its floor as the end, until it has fetched there', async () => {
      const program = run();
      expect([await program.end(), await program.fetch(10), await program.end()]).toEqual([10, [12], 15]);
    });

    it("is never told less than the log's start, and other clients are told the true end", async () => {
      base.log().start = 11;
      expect([await run().end(), await run({ clientId: 'other' }).end()]).toEqual([11, 15]);
    });

    it('is told the true end once that promise has lapsed', async () => {
      skipTime(START_MS);
      expect(await run().end()).toBe(15);
    });
  });
});

describe('with only the Fetch on a replica of 0.9.0', () => {
  /** Does what 0.9.0 does at a first Fetch: it rewrites the columns that it knows, in each open row of the client. */
  const fetchAtOldReplica = (offset: number) =>
    inCatalog('write', async (sql) => {
      const select = 'SELECT * FROM group_starts WHERE client = ? AND topic = ? AND open_ms > ? AND is_asked = 1';
      for (const row of await sql.rows(select, CLIENT.client, view, WALL_CLOCK.unixMs())) {
        const [state, evidence] = offset >= Number(row['floor_offset']) ? ['at end', 'end'] : ['below', 'log start'];
        const facts = JSON.stringify({ evidence, noted: `${row['id']} ${state}` });
        const update = 'UPDATE group_starts SET state = ?, facts = ? WHERE owner = ? AND topic = ?';
        await sql.run(update, state, facts, row['owner']!, view);
      }
    });

  it.each([15, 0])('a group that starts at %i gets its commit', async (offset) => {
    await (await run().join()).committed();
    await fetchAtOldReplica(offset);
    await until(() => expect(commitOf()).toEqual(at(offset)));
  });

  it('a group with a floor is told that floor as its commit, so its reset policy plays no part', async () => {
    store(floor(10));
    await noteFloor({ state: 'at end', evidence: 'end' });
    expect(await run().seek(EARLIEST)).toBe(10);
  });
});

describe('franz-go, which joins on one connection and asks for its commits on another', () => {
  const who = { software: 'kgo' };

  it('gets its first commit if only its join and its Fetch come here', async () => {
    const program = await run(who).join();
    skipTime(SHARED_START_MS);
    await program.fetch(15);
    expect(commitOf()).toEqual(at(15));
  });

  it('has its floor as a plain commit before it can ask a replica of 0.9.0', async () => {
    store(floor(10));
    await noteFloor({ state: 'at end', evidence: 'end' });
    await run(who).join();
    expect(commitOf()).toEqual(at(10));
  });

  it('starts by its reset policy if a replica of 0.9.0 has just written its floor', async () => {
    store(floor(15));
    await noteFloor({ floor: 15, state: 'new', evidence: 'none', isAsked: false, untilMs: WALL_CLOCK.unixMs() });
    expect([await run(who).start(), commitOf()]).toEqual([15, at(15)]);
  });
});
