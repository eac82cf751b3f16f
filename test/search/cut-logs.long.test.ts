/** Scans and searches of a broker's log whose leader changes (docs/contract/logs.md §3 "Leader epochs"). */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PROCESS_CLOCK } from '../../src/core/clock.js';
import { areOfTwoLogs } from '../../src/core/log-identity.js';
import { checkStoredOffset, identityAt } from '../../src/core/same-log.js';
import type { SearchQuery } from '../../src/search/query.js';
import { SentIdentities } from '../../src/server/status/sent-identities.js';
import type { StartInput } from '../../src/api/scan-request.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { cel, SearchStage } from '../support/search/search-stage.js';

let stage: SearchStage;

beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

const filter = cel('true');
const cutAt = (offset: number) => ({ code: 'source_changed', detail: expect.stringContaining(`at offset ${offset}`) });

/** Appends a batch for each record. */
function grow(partition: ModelPartition, count: number, bytes = 0): ModelPartition {
  for (let n = 0; n < count; n++) partition.append([{ timeMs: 2000, value: `{"text":"${'x'.repeat(bytes)}"}` }]);
  return partition;
}

function scan({ source }: SearchQuery['log'], start: StartInput, count = 100) {
  const filters = [{ id: 'f', ...filter }];
  const place = { source, broker: 'main', partition_id: 0 };
  const query = { place, filters, start, count, reply: 'offsets' } as const;
  const asker = { shard: 'default', arrivedAtMs: PROCESS_CLOCK.nowMs(), requestId: 'test' };
  return stage.runtime.runner.readPage(query, asker, new AbortController().signal);
}

describe('a scan', () => {
  it('is refused only if it had passed the cut, also after a page without records', async () => {
    const partition = grow(new ModelPartition(), 6);
    const log = stage.topic([partition]);
    const [before, past] = [await scan(log, 'first', 4), await scan(log, 'first')];
    const idle = await scan(log, { continue: past.continuation });
    grow(partition.elect(4), 3);
    for (const { continuation } of [past, idle])
      await expect(scan(log, { continue: continuation })).rejects.toMatchObject({ problem: cutAt(4) });
    expect((await scan(log, { continue: before.continuation })).offsets).toEqual([4, 5, 6]);
  });

  it.each([1, 9])('that has only waited is told of a cut, after which %i records came', async (count) => {
    const partition = grow(new ModelPartition(), 6);
    const log = stage.topic([partition]);
    const waited = await scan(log, { continue: (await scan(log, { offset: 6 })).continuation });
    expect(stage.asked.filter((one) => one.startsWith('Fetch'))).toHaveLength(3);
    grow(partition.elect(3), count);
    await expect(scan(log, { continue: waited.continuation })).rejects.toMatchObject({ problem: cutAt(3) });
  });

  it('that has only waited goes on after leaders that wrote nothing, and after a cut behind it', async () => {
    const partition = grow(new ModelPartition(), 6).elect();
    const log = stage.topic([partition]);
    const { continuation } = await scan(log, { offset: 6 });
    grow(grow(partition.elect(), 3).elect(6), 1);
    expect((await scan(log, { continue: continuation })).offsets).toEqual([6]);
  });

  it('that has only waited is told if an earlier leader comes back with a longer log', async () => {
    const log = stage.topic([grow(grow(new ModelPartition(), 2).elect(), 1)]);
    const { continuation } = await scan(log, { offset: 3 });
    stage.partitions = [grow(new ModelPartition(), 9).elect().elect()];
    await expect(scan(log, { continue: continuation })).rejects.toMatchObject({ problem: cutAt(2) });
  });

  it('that waits for a time gets all records from that time on after a cut', async () => {
    const partition = grow(new ModelPartition(), 6);
    const log = stage.topic([partition]);
    const { continuation } = await scan(log, { timestamp: 3_000_000 });
    partition.elect(3).append([{ timeMs: 4000, value: '{}' }]);
    expect((await scan(log, { continue: continuation })).offsets).toEqual([3]);
  });

  it('goes on through ordinary changes of leader, and asks about epochs only after one', async () => {
    const partition = grow(new ModelPartition(), 2);
    const log = stage.topic([partition]);
    const { continuation } = await scan(log, { continue: (await scan(log, 'first', 1)).continuation });
    expect(stage.asked).not.toContain('OffsetForLeaderEpoch 1');
    grow(grow(partition.elect().elect(), 1).elect(), 1);
    const page = await scan(log, { continue: continuation }, 1);
    expect(page).toMatchObject({ offsets: [2], log_mark: expect.stringMatching(/\/2@2-2$/) });
  });

  it('has the same log_identity on every page', async () => {
    const log = stage.topic([grow(grow(new ModelPartition(), 2).elect(), 1)]);
    const first = await scan(log, 'first', 1);
    expect(first.log_identity).toMatch(/^kafka=[\w-]{22}$/);
    expect((await scan(log, { continue: first.continuation })).log_identity).toBe(first.log_identity);
  });

  it('reads files from another cluster, whose epochs are above those of the leader', async () => {
    const partition = grow(new ModelPartition().elect().elect(), 5, 30_000);
    partition.epochs.splice(0, Infinity, { epoch: 0, first: 0 });
    const log = stage.topic([partition]);
    const { continuation } = await scan(log, 'first', 4);
    expect((await scan(log, { continue: continuation })).offsets).toEqual([4]);
  });

  it('is refused if the new leader never saw its epoch', async () => {
    const partition = grow(grow(new ModelPartition(), 2).elect(), 2);
    const log = stage.topic([partition]);
    const { continuation } = await scan(log, 'first');
    grow(partition.elect(2), 5);
    await expect(scan(log, { continue: continuation })).rejects.toMatchObject({ problem: cutAt(2) });
  });

  it('is told where its epoch began if the earlier leader comes back with a longer log', async () => {
    const log = stage.topic([grow(grow(new ModelPartition(), 2).elect(), 3)]);
    const { continuation } = await scan(log, { continue: (await scan(log, 'first', 3)).continuation });
    stage.partitions = [grow(new ModelPartition(), 9).elect().elect()];
    await expect(scan(log, { continue: continuation })).rejects.toMatchObject({ problem: cutAt(2) });
  });

  it('goes on at a new replica that lacks its epoch because of compaction', async () => {
    const partition = grow(grow(new ModelPartition(), 2).elect(), 1);
    const log = stage.topic([partition]);
    const { continuation } = await scan(log, 'first');
    grow(partition.elect(), 1).batches.splice(2, 1);
    partition.epochs.splice(1, 1);
    expect((await scan(log, { continue: continuation })).offsets).toEqual([3]);
  });

  it('notices a cut between two of its fetches', async () => {
    const partition = grow(new ModelPartition(), 5, 30_000);
    const log = stage.topic([partition]);
    let fetches = 0;
    stage.onFetch = () => void ((fetches += 1) === 2 && grow(partition.elect(1), 5));
    await expect(scan(log, 'first')).rejects.toMatchObject({ problem: cutAt(1) });
  });
});

describe('a search', () => {
  it.each(['oldest', 'newest'] as const)('is told of a cut when it goes on: %s', async (order) => {
    const partition = grow(new ModelPartition(), 6);
    const query = { log: stage.topic([partition]), filter, order };
    const { continuation } = (await stage.search({ ...query, limit: 4 })).end;
    partition.elect();
    expect((await stage.search({ ...query, continuation })).records).toHaveLength(2);
    grow(partition.elect(3), 5);
    expect(await stage.search({ ...query, continuation })).toMatchObject({ problems: [{ problem: cutAt(3) }] });
  });

  it.each([1, 9])('that follows is told of a cut, after which %i records came', async (count) => {
    const partition = grow(new ModelPartition(), 6);
    const { problems, end } = await stage.search(
      { log: stage.topic([partition]), filter, follow: true },
      ({ kind }) => {
        if (kind === 'records' && partition.epoch === 0) grow(partition.elect(3), count);
      },
    );
    expect(problems).toMatchObject([{ problem: cutAt(3) }]);
    expect(end.isComplete).toBe(false);
  });

  it.each([1, 9])('that has only waited is told of a cut, after which %i records came', async (count) => {
    const partition = grow(new ModelPartition(), 6);
    const query = { log: stage.topic([partition]), filter, follow: true, sinceUs: 3_000_000 };
    const { continuation } = (await stage.search(query, () => true)).end;
    const live = await stage.search(query, ({ kind }) => void (kind === 'begin' && grow(partition.elect(3), count)));
    for (const { problems } of [live, await stage.search({ ...query, continuation })])
      expect(problems).toMatchObject([{ problem: cutAt(3) }]);
  });

  it('that waits in many partitions is told of a cut in each', async () => {
    const partitions = Array.from({ length: 40 }, () => grow(new ModelPartition(), 2));
    const query = { log: stage.topic(partitions), filter, follow: true, sinceUs: 3_000_000 };
    const fetches = (): number => stage.asked.filter((one) => one.startsWith('Fetch')).length;
    const { continuation } = (await stage.search(query, () => fetches() === partitions.length)).end;
    for (const partition of partitions) grow(partition.elect(1), 2);
    const { problems } = await stage.search({ ...query, continuation });
    expect(problems).toMatchObject(partitions.map(() => ({ problem: cutAt(1) })));
  });
});

describe('a stored offset', () => {
  it('without an epoch is given that of its record', async () => {
    const { topic } = stage.topic([grow(grow(new ModelPartition(), 2).elect(), 2)]).source;
    const { signal } = new AbortController();
    const remote = stage.runtime.runner.logs.of({ broker: 'main' }).remote!;
    const opened = await remote.open({ stream: 'main', topic, isCommitted: true }, 0, signal);
    const state = await opened.stateFor([{ offset: 1, log_identity: null }], [], signal);
    expect(identityAt(state, 1)).toMatch(/\/0@1-1$/);
  });

  const log = { topicId: 'a', epochEnds: [{ asked: 1, epoch: 1, end: 10 }] };
  const check = (offset: number, log_identity: string) => () =>
    checkStoredOffset(log, { offset, log_identity }, 'g', '');

  it('past the cut is refused with the offset to read from', () => {
    expect(check(10, 'kafka=a/1@0-15')).toThrow('Offset 10 is the first');
  });

  it('fits if it is before the cut, or its identity is from an earlier page or release', () => {
    for (const fits of [check(9, 'kafka=a/1@0-15'), check(20, 'kafka=a/1@0-9'), check(20, 'kafka=a')])
      expect(fits).not.toThrow();
  });

  it("gets the epoch of its page from the service if the client sends only the topic's id", () => {
    const reader = { generation: '', group_id: 1, policy_generation: 1 };
    const spec = {
      stream: 's',
      topic: 't',
      generation: '',
      partitionId: 0,
      filters: [{ resolved: { group: reader } }],
    };
    const sent = new SentIdentities();
    sent.note(spec as never, { filter: 0, end: { offset: 5, logIdentity: 'kafka=a/1@0-5' } } as never);
    const ack = { ...reader, group: { stream: 's', topic: 't', group: 'g' }, partition_id: 0, offset: 5 };
    const stored = (log_identity: string) =>
      sent.withLogIdentity({ ...ack, mode: 'filtered', log_identity }).log_identity;
    expect(['kafka=a', 'kafka=b', 'kafka=a/0@0-5'].map(stored)).toEqual(['kafka=a/1@0-5', 'kafka=b', 'kafka=a/0@0-5']);
  });

  it('belongs to the same log in another epoch, and after the broker has given the topic an id', () => {
    expect(['kafka=a/2@0-9', 'kafka=/1@0-5', 'kafka=b/1@0-5'].map((one) => areOfTwoLogs('kafka=a/1@0-5', one))).toEqual(
      [false, false, true],
    );
  });
});
