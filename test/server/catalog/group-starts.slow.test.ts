/** The notes of where Kafka groups start, on both databases. `test/views/proxy/floors/` tests what clients are told. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { migrate } from '../../../src/server/catalog/db/migrations.js';
import { findDamage } from '../../../src/server/catalog/check.js';
import { SqlGroupProgress } from '../../../src/server/catalog/groups/group-progress.js';
import { SqlGroupStarts } from '../../../src/server/catalog/groups/group-starts.js';
import {
  NOTE_STEPS_AT_ONCE,
  NOTES_PER_STATEMENT,
  START_NOTES_COUNTED_MS,
} from '../../../src/core/limits/start-limits.js';
import { testDatabases } from '../../support/catalog/databases.js';

const CLIENT = { client: 'c', software: '' };

describe.each(testDatabases())('on %s', (_, databases) => {
  async function open(notesMax?: number) {
    const database = databases.open(databases.create());
    onTestFinished(() => database.close());
    await migrate(database);
    const clock = { ms: 1_800_000_000_000 };
    const starts = new SqlGroupStarts(database, () => clock.ms * 1000, notesMax);
    const assign = async (owner: string, floor?: number, committed: number[] = []) => {
      const uncommitted = committed.length > 0 ? [] : [{ partition: 0, floor, start: 0, end: 2 ** 40 }];
      const assigned = await starts.assign({
        assignee: { ...CLIENT, owner, topic: 't', id: `${clock.ms++}` },
        isNewcomer: true,
        uncommitted,
        committed: committed.map((partition) => ({ partition, offset: 1 })),
      });
      await starts.ask(CLIENT, owner, 't', [0]);
      return assigned;
    };
    const start = (offset: number) => starts.start(CLIENT, [{ topic: 't', partition: 0, offset, isLed: false }]);
    const owners = async () =>
      (await database.read((sql) => sql.rows('SELECT owner FROM group_starts ORDER BY owner'))).map((row) => row.owner);
    return { database, starts, clock, assign, start, owners };
  }

  it('a group that has started at the end gets a resume offset when it returns, until it has a commit', async () => {
    const { starts, assign, start, owners } = await open();
    await assign('g');
    await start(2 ** 40);
    expect(await starts.resumeOffsets(CLIENT, ['t'])).toEqual([]);
    await assign('g', 7);
    expect(await starts.resumeOffsets(CLIENT, ['t', 'u'])).toMatchObject([{ floor: 7, end: 2 ** 40 }]);
    expect(await starts.resumeOffsets(CLIENT, ['u'])).toEqual([]);
    await assign('g', undefined, [0]);
    expect(await owners()).toEqual([]);
  });

  it("an assignment says if it meets another group's unused resume offset", async () => {
    const { assign } = await open();
    expect([(await assign('g', 7)).isShared, (await assign('g', 7)).isShared]).toEqual([false, false]);
    expect((await assign('other', undefined, [0])).isShared).toBe(true);
  });

  it('saves one note more than a statement takes, and a partition that starts twice', async () => {
    const { starts } = await open();
    const partitions = Array.from(Array(NOTES_PER_STATEMENT + 1).keys());
    const uncommitted = partitions.map((partition) => ({ partition, floor: 7, start: 0, end: 9 }));
    const assignee = { ...CLIENT, owner: 'g', topic: 't', id: '1' };
    await starts.assign({ assignee, isNewcomer: true, uncommitted, committed: [] });
    await starts.ask(CLIENT, 'g', 't', partitions);
    const start = { topic: 't', partition: 0, offset: 7, isLed: true };
    await starts.start(CLIENT, [start, start]);
    expect(await starts.resumeOffsets(CLIENT, ['t'])).toHaveLength(NOTES_PER_STATEMENT);
  });

  it('groups that return together share their transactions, and asking again writes nothing', async () => {
    const { database, starts, assign } = await open();
    const write = vi.spyOn(database, 'write');
    const groups = Array.from(Array(NOTE_STEPS_AT_ONCE + 1).keys(), String);
    await Promise.all(groups.map((group) => assign(group, 7)));
    await starts.ask(CLIENT, '0', 't', [0]);
    expect(write).toHaveBeenCalledTimes(3);
    expect(await starts.resumeOffsets(CLIENT, ['t'])).toHaveLength(groups.length);
  });

  it("neither a repeated assignment nor a withdrawn one ends the member's resume offset", async () => {
    const { starts, assign } = await open();
    const [note] = (await assign('g', 7)).notes;
    const again = { assignee: note, isNewcomer: true, uncommitted: [note], committed: [] };
    await starts.assign(again);
    await starts.assign({ ...again, assignee: { ...note, id: 'late' } }, AbortSignal.abort());
    expect(await starts.resumeOffsets(CLIENT, ['t'])).toMatchObject([{ id: note.id }]);
  });

  it('a start that only a replica of 0.6.0 has seen counts as evidence', async () => {
    const { database, starts, assign } = await open();
    await assign('g');
    await database.write((sql) => sql.run("UPDATE group_starts SET state = 'at end'"));
    expect(await starts.ofGroups(['g'])).toMatchObject([{ evidence: 'end' }]);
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
    const { clock, assign, owners } = await open(3);
    for (const owner of 'abc') await assign(owner);
    clock.ms += START_NOTES_COUNTED_MS;
    await assign('d');
    expect(await owners()).toEqual(['b', 'c', 'd']);
  });
});
