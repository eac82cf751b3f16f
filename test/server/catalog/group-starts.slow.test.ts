/** The notes of where Kafka groups start, on both databases. `test/views/proxy/commits/` tests what clients are told. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { findDamage } from '../../../src/server/catalog/check.js';
import { SqlGroupProgress } from '../../../src/server/catalog/groups/group-progress.js';
import { GroupStarts } from '../../../src/server/catalog/groups/group-starts.js';
import { noteDigest } from '../../../src/server/catalog/groups/start-note.js';
import * as steps from '../../../src/server/catalog/groups/start-steps.js';
import * as limits from '../../../src/core/limits/start-limits.js';
import { testDatabases } from '../../support/catalog/databases.js';
import { insertFloorRow } from '../../views/proxy/commits/floor-rows.js';

const CLIENT = { client: 'c', software: '' };
const END = 2 ** 40;
const NO_COMMIT = { offset: -1n, metadata: '' };

describe.each(testDatabases())('on %s', (_, databases) => {
  async function open(notesMax?: number) {
    const location = databases.create();
    const clock = { ms: 1_800_000_000_000 };
    const connect = () => {
      const database = databases.open(location);
      onTestFinished(() => database.close());
      return { database, starts: new GroupStarts(database, () => clock.ms * 1000, notesMax) };
    };
    const { database, starts } = connect();
    await migrate(database);
    const ask = (group: string, stored = NO_COMMIT, indexes = [0], needsRenewal = true) => {
      const named = { group, groupDigest: noteDigest('kafka', group), connection: 'asking' };
      const asker = { ...CLIENT, ...named, isMember: !needsRenewal, needsRenewal, isShared: false };
      const partitions = indexes.map((partition) => ({ topic: 't', partition, stored, log: { start: 0, end: END } }));
      return starts.run(steps.noteOffsetFetch({ asker, partitions, isRunning: false, retentionMs: undefined }));
    };
    const fetch = (offset: number, indexes = [0], isFirst = true) => {
      const fetches = indexes.map((partition) => ({ topic: 't', partition, offset, isFirst, connection: 'fetching' }));
      return starts.run(steps.noteFetches(CLIENT, fetches, undefined)).then((all) => all.map(({ due }) => due));
    };
    let attempts = 0;
    const take = (replica = starts) => replica.run(steps.takeDueCommits(() => true, String(++attempts)));
    const save = async (offset: number) => {
      const { taken } = await take();
      await starts.run(
        steps.noteOutcomes(
          taken,
          taken.map(() => ({ is: 'saved', offset })),
          {},
        ),
      );
    };
    const groups = async () => {
      const rows = await database.read((sql) => sql.rows('SELECT note FROM group_starts'));
      return rows.map(({ note }) => JSON.parse(String(note)).group as string).sort();
    };
    return { database, starts, connect, clock, ask, fetch, take, save, groups };
  }

  it('a group has its beginning from its first Fetch on, also if it commits that offset itself', async () => {
    const { starts, ask, fetch, take } = await open();
    const beginning = async () => (await starts.beginnings('kafka', ['g']))('g', 't', 0);
    await ask('g');
    await fetch(END);
    expect(await beginning()).toBe(END);
    await starts.run(steps.noteOutcomes((await take()).taken, [{ is: 'found', offset: END }], {}));
    expect(await beginning()).toBe(END);
  });

  it("a group's first Fetch makes its commit due until that is saved, and is then the group's beginning", async () => {
    const { starts, ask, fetch, take, save } = await open();
    expect(await ask('g')).toEqual([undefined]);
    expect(await fetch(END)).toEqual([[expect.any(String)]]);
    await save(END);
    expect(await take()).toEqual({ due: new Set(), taken: [] });
    const began = await starts.beginnings('kafka', ['g', 'other']);
    expect([began('g', 't', 0), began('g', 't', 1), began('other', 't', 0)]).toEqual([END, undefined, undefined]);
  });

  it('only one of two replicas takes a commit on, and it stays due for both', async () => {
    const { connect, ask, fetch, take } = await open();
    await ask('g');
    await fetch(7);
    const found = await Promise.all([take(), take(connect().starts)]);
    expect(found.flatMap(({ taken }) => taken)).toMatchObject([{ group: 'g', offset: 7 }]);
    expect(found.map(({ due }) => due.size)).toEqual([1, 1]);
  });

  it("a commit that no replica takes on stops being due, and its offset answers the group's OffsetFetch", async () => {
    const { clock, ask, fetch, take } = await open();
    await ask('g');
    await fetch(7);
    clock.ms += limits.COMMIT_DUE_MS;
    expect([(await take()).due.size, await ask('g')]).toEqual([0, [7]]);
  });

  it("the outcome of an attempt that has lapsed doesn't end a later attempt", async () => {
    const { starts, clock, ask, fetch, take } = await open();
    await ask('g');
    await fetch(7);
    const { taken } = await take();
    clock.ms += limits.COMMIT_TAKEN_MS;
    await fetch(7, [0], false);
    await take();
    await starts.run(steps.noteOutcomes(taken, [{ is: 'saved', offset: 7 }], {}));
    expect((await take()).due.size).toBe(1);
  });

  it('saves one note more than a statement takes, and a partition that is fetched twice', async () => {
    const { ask, fetch, take } = await open();
    const partitions = [...Array(limits.NOTES_PER_STATEMENT + 1).keys()];
    await ask('g', NO_COMMIT, partitions);
    await fetch(7, [0, ...partitions]);
    expect((await take()).taken).toHaveLength(partitions.length);
  });

  it('groups that start together share their transactions', async () => {
    const { database, ask, groups } = await open();
    const write = vi.spyOn(database, 'write');
    const names = Array.from(Array(limits.NOTE_STEPS_AT_ONCE + 1).keys(), String);
    await Promise.all(names.map((group) => ask(group)));
    expect(write).toHaveBeenCalledTimes(2);
    expect(await groups()).toHaveLength(names.length);
  });

  it('nothing is written for asking again, for a Fetch at the commit of a classic member, or for a poll', async () => {
    const { database, ask, fetch, take } = await open();
    const commit = { offset: 4n, metadata: '' };
    await ask('classic', commit, [0], false);
    await ask('renewed', commit, [1]);
    const write = vi.spyOn(database, 'write');
    expect([await ask('classic', commit, [0], false), await ask('renewed', commit, [1])]).toEqual([[4], [4]]);
    await fetch(4);
    await take();
    expect(write).not.toHaveBeenCalled();
  });

  it.each([
    ['0.9.0', 'end'],
    ['0.6.0', undefined],
  ])("a row of %s gives the group's beginning", async (_release, evidence) => {
    const { database, starts, ask } = await open();
    const row = { ...CLIENT, owner: noteDigest('kafka', 'g'), topic: 't', state: 'at end', floor: END, evidence };
    await database.write((sql) => insertFloorRow(sql, row));
    expect((await starts.beginnings('kafka', ['g']))('g', 't', 0)).toBe(END);
    expect(await ask('g', { offset: 0n, metadata: `winnow:${END}@0` })).toEqual([END]);
  });

  it('a note whose state a replica of 0.9.0 has changed becomes due', async () => {
    const { database, ask, take } = await open();
    await ask('g');
    await database.write((sql) => sql.run("UPDATE group_starts SET state = 'at end'"));
    expect((await take()).taken).toMatchObject([{ offset: END }]);
  });

  it('the row with which a replica of 0.9.0 probes for older replicas stays open', async () => {
    const { database } = await open();
    await database.write(async (sql) => {
      await sql.run(`INSERT INTO group_identities (identity, stream, topic, group_name, source_generation, group_id,
        is_current, policy_generation, partitions, changed_at) VALUES (0, '', '', 'winnow-upgrade-probe', '', 0, 0, 1, 0, 0)`);
      await sql.run(`INSERT INTO group_faults (identity, partition_id, fault_offset, reason, at_micros, filter_id,
        revision, is_open, is_reset) VALUES (0, 0, 0, 'upgrade_probe', 0, 0, 0, 1, 1)`);
    });
    expect(await new SqlGroupProgress(database, () => 0).closePassed()).toEqual([]);
    expect(await database.read((sql) => sql.rows('SELECT is_open FROM group_faults'))).toEqual([{ is_open: 1 }]);
    expect(await database.read(findDamage)).toEqual([]);
  });

  it('one note more than the limit costs the oldest', async () => {
    const { clock, ask, groups } = await open(3);
    for (const group of 'abc') {
      await ask(group);
      clock.ms++;
    }
    clock.ms += limits.START_NOTES_COUNTED_MS;
    await ask('d');
    expect(await groups()).toEqual(['b', 'c', 'd']);
  });
});
