/** The match lag, `why`, and the commands that move a group agree on where it stands, against a mock cluster. */
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { beginCatalogEpoch } from '../../../src/server/catalog/backup.js';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import { cel } from '../../../src/client/client.js';
import { OFFSET_COMMIT } from '../../../src/connectors/kafka/protocol/commit-messages.js';
import { KAFKA_ERRORS } from '../../../src/connectors/kafka/protocol/error-codes.js';
import { LIST_GROUPS, OFFSET_FETCH_FULL } from '../../../src/connectors/kafka/protocol/group-messages.js';
import { runHere } from '../../cli/run-here.js';
import { until } from '../proxy/relay/stage.js';
import { type Base, only, Stage } from '../proxy/view-logs/stage.js';
import { ANY_MISTAKE } from '../../support/overrule.js';

const stage = new Stage();
/** By group, topic and partition. */
const stored = new Map<string, Map<string, Map<number, { offset: bigint; metadata: string | null }>>>();
/** A group that Winnow may not describe. */
const FOREIGN = 'foreign';
let catalog: Catalog;
let base: Base;
let view: string;

function commit(offset: number, metadata = '', { topic = view, partition = 0, group = 'g' } = {}): void {
  const topics = stored.set(group, stored.get(group) ?? new Map()).get(group)!;
  topics.set(topic, (topics.get(topic) ?? new Map()).set(partition, { offset: BigInt(offset), metadata }));
}

const storedOn = (topic: string) => stored.get('g')!.get(topic)!.get(0);
const place = () => ({ file: stage.env['WINNOW_CATALOG_FILE']!, url: '' });
const winnow = (...words: string[]) => runHere([...words, '--address', stage.service.address]);
const json = async (...words: string[]) => JSON.parse((await winnow(...words, '--json')).out);
const look = async () => (await stage.winnow.view(view).status()).groups[0];
const why = async (offset: number) =>
  (await stage.winnow.view(view).why({ partition_id: 0, offset })).groups[0]!.answer;
const answers = async (...offsets: number[]) => {
  const all = [];
  for (const offset of offsets) all.push(await why(offset));
  return all;
};

beforeAll(async () => {
  catalog = (await openCatalog({ ...DEFAULT_SETTINGS, ...place() }))!;
  stage.broker.on(LIST_GROUPS, () => ({ groups: Array.from(stored.keys(), (group) => ({ group })) }));
  stage.broker.on(OFFSET_FETCH_FULL, ({ groups }) => ({
    groups: groups.map(({ group }) => ({
      group,
      error: group === FOREIGN ? KAFKA_ERRORS.groupForbidden : 0,
      topics: Array.from(stored.get(group) ?? [], ([name, offsets]) => {
        const partitions = Array.from(offsets, ([index, one]) => ({ index, ...one, leaderEpoch: -1, error: 0 }));
        return { name, partitions: { decode: () => partitions } };
      }),
    })),
  }));
  stage.broker.on(OFFSET_COMMIT, ({ group, topics }) => ({
    topics: topics.map(({ name, partitions }) => {
      for (const { index, offset, metadata } of partitions)
        commit(Number(offset), metadata ?? '', { topic: name, partition: index, group });
      return { name, partitions: partitions.map(({ index }) => ({ index, error: 0 })) };
    }),
  }));
});
afterAll(() => catalog.close());
beforeEach(async () => {
  stored.clear();
  base = stage.base(2);
  base.write('aaaaaaaaaa');
  view = await base.view('a');
});

describe('a group with', () => {
  it.each<[string, [number, string], number | undefined, number]>([
    ['a commit', [4, ''], undefined, 4],
    ['a commit where it began', [4, ''], 4, 4],
    ['a floor where it began', [0, 'winnow:6@0'], 6, 6],
    ['a floor of 0.6.0 where it began', [-1, 'winnow:6'], 6, 6],
    ['a floor and an unknown start', [0, 'winnow:6@0'], undefined, 0],
    ['a floor of 0.6.0 and an unknown start', [-1, 'winnow:6'], undefined, 0],
  ])('%s goes on at the same offset, whoever asks', async (_name, [offset, metadata], began, next) => {
    commit(offset, metadata);
    commit(0, '', { partition: 1 });
    const beginnings = vi
      .spyOn(Object.getPrototypeOf(catalog.starts), 'beginnings')
      .mockResolvedValue((_group: string, topic: string, id: number) =>
        topic === view && id === 0 ? began : undefined,
      );
    onTestFinished(() => beginnings.mockRestore());
    await until(async () => {
      stage.skipTime(20_000);
      expect((await stage.winnow.view(view).status({ matchLag: true })).groups[0]!.match_lag).toBe(10 - next);
    });
    const said = await answers(...Array(10).keys());
    expect([said.lastIndexOf('before_start') + 1, said.indexOf('not_read')]).toEqual([began ?? 0, next]);
    const copy = await json('view', 'copy-offsets', view, '--group', 'g', '--to-base', '--dry-run');
    expect(copy.partitions[0].offset).toBe(next);
    for (const _ of ['before it reads', 'after it has read']) {
      const rewind = await json('view', 'rewind', view, '--group', 'g', '--to-change', '1', '--dry-run');
      expect(rewind.groups[0].partitions[0].offset).toBe(began ?? 0);
      commit(10);
    }
  });
});

it('a floor gets no trail, which a replica of 0.9.0 would take for a deleted commit', async () => {
  const { topic_id } = await stage.winnow.view(view).status();
  commit(2, 'winnow:6@2');
  expect(await look()).toMatchObject({ partitions: [{ lag: 8 }, {}] });
  expect(await catalog.topicNotes.groupsOf([topic_id])).toEqual([]);
});

describe('a copy', () => {
  it.each([
    [5, 'mine', 'mine'],
    [5, 'winnow:3@0', ''],
    [0, 'winnow:3@0', ''],
    [0, 'winnow:reset', ''],
  ])('of %i with the metadata %s has the metadata "%s"', async (offset, metadata, copied) => {
    commit(offset, metadata);
    await winnow('view', 'copy-offsets', view, '--group', 'g', '--to-base');
    expect(storedOn(base.name)).toMatchObject({ metadata: copied });
  });

  it.each([
    ['winnow:reset', [], 0n],
    ['winnow:reset', ['--if-fallen', 'restore'], 8n],
    ['', [], undefined],
    ['', ['--if-fallen', 'restore'], 8n],
    ['', ['--if-fallen', 'copy'], 0n],
  ])('of a 0 with the metadata "%s" and %j gives %s, before and after a look', async (metadata, flags, copied) => {
    commit(8);
    await look();
    commit(0, metadata);
    for (const _ of ['before', 'after']) {
      await winnow('view', 'copy-offsets', view, '--group', 'g', '--to-base', ...flags);
      expect(stored.get('g')!.get(base.name)?.get(0)?.offset).toBe(copied);
      stored.get('g')!.delete(base.name);
      expect((await look())!.fell_to_zero !== undefined).toBe(metadata === '');
    }
  });

  it('is where a rewind ends', async () => {
    commit(6, '', { topic: base.name, group: 'old' });
    await winnow('view', 'copy-offsets', view, '--group', 'old', '--to-group', 'g');
    commit(10);
    await winnow('view', 'rewind', view, '--group', 'g', '--to-change', '1');
    expect(storedOn(view)).toMatchObject({ offset: 6n });
  });
});

it("no command believes a floor on the base that this catalog has no note of, since it may be another cluster's", async () => {
  await stage.winnow
    .stream('kafka')
    .topic(base.name)
    .consumerGroup('g')
    .create({ filter: only('a') });
  commit(0, 'winnow:6@0', { topic: base.name });
  await winnow('view', 'copy-offsets', view, '--group', 'g', '--auto-offset-reset', 'latest');
  expect(storedOn(view)).toEqual({ offset: 0n, metadata: '' });
});

it('a rewind to 0 is no fall, and nothing restores the commit before it', async () => {
  commit(8);
  await look();
  await winnow('view', 'rewind', view, '--group', 'g', '--to-change', '1');
  expect(await look()).not.toHaveProperty('fell_to_zero');
  await winnow('view', 'copy-offsets', view, '--group', 'g', '--to-base', '--if-fallen', 'restore');
  expect(storedOn(base.name)).toMatchObject({ offset: 0n });
});

it("a rewind says that it doesn't repair a table", async () => {
  await stage.winnow.view(view).change({ ...cel`after.kind == "a"`, as_table: 'debezium' }, ANY_MISTAKE);
  commit(8);
  const { warnings } = await json('view', 'rewind', view, '--group', 'g', '--to-change', '1', '--dry-run');
  expect(warnings).toContainEqual(expect.objectContaining({ reason: 'table_changed' }));
});

describe('why is uncertain', () => {
  it('of a record that the group may have read again after its offsets were deleted', async () => {
    await stage.winnow.view(view).change(only('b'));
    commit(10);
    await stage.winnow.view(view).change(only('a'));
    expect(await why(3)).toBe('rejected');
    stored.clear();
    await look();
    commit(10);
    expect(await why(3)).toBe('uncertain');
  });

  it('of the records that the group has passed on the base', async () => {
    commit(3);
    await winnow('view', 'copy-offsets', view, '--group', 'g', '--to-base');
    commit(7, '', { topic: base.name });
    await winnow('view', 'copy-offsets', view, '--group', 'g', '--overwrite');
    commit(9);
    expect(await answers(2, 3, 6, 7)).toEqual(['selected', 'uncertain', 'uncertain', 'selected']);
  });

  it('of the records that the group has passed since the last look before a new epoch', async () => {
    commit(3);
    await look();
    await beginCatalogEpoch(place());
    commit(7);
    await look();
    commit(9);
    expect(await answers(2, 3, 6, 7)).toEqual(['selected', 'uncertain', 'uncertain', 'selected']);
  });
});

describe('beside a group that Winnow may not describe', () => {
  it('a deletion of offsets is noticed', async () => {
    await stage.winnow.view(view).change(only('b'));
    commit(10);
    await stage.winnow.view(view).change(only('a'));
    stored.set(FOREIGN, new Map());
    expect(await why(3)).toBe('rejected');
    stored.delete('g');
    await look();
    commit(10);
    expect(await why(3)).toBe('uncertain');
  });

  it('only the first look after a new epoch is in doubt', async () => {
    stored.set(FOREIGN, new Map());
    commit(3);
    await look();
    await beginCatalogEpoch(place());
    commit(7);
    await look();
    commit(9);
    expect(await answers(2, 3, 6, 7)).toEqual(['selected', 'uncertain', 'uncertain', 'selected']);
  });
});

it('the catalog remembers only the 100 groups that were deleted last', async () => {
  const { topic_id } = await stage.winnow.view(view).status();
  for (const prefix of ['early', 'late']) {
    for (let at = 0; at < 60; at++) commit(5, '', { group: `${prefix}-${at}` });
    await look();
    stored.clear();
    await look();
  }
  const names = (await catalog.topicNotes.groupsOf([topic_id])).map(({ group }) => group);
  expect([names.length, names.filter((name) => name.startsWith('late')).length]).toEqual([100, 60]);
});
