/** When a group's place counts as about to expire, with a real catalog and a clock that the test moves. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import { openCatalog } from '../../../src/server/catalog/open-catalog.js';
import { DEFAULT_SETTINGS } from '../../../src/server/catalog/settings.js';
import type { StoredView } from '../../../src/server/catalog/views/view.js';
import type { KafkaGroup } from '../../../src/connectors/kafka/client/group-members.js';
import { OffsetAges } from '../../../src/views/positions/ages.js';
import type { TopicAdmin } from '../../../src/views/topics/topic-admin.js';
import type { OffsetRisks } from '../../../src/api/group-status.js';
import { testDatabases } from '../../support/catalog/databases.js';

const [[, databases]] = testDatabases();
let catalog: Catalog;
let logged: object[];
let kafka: {
  day: number;
  minutes?: number;
  isIdle?: true;
  refusal?: object | undefined;
  commits: [number, number][];
  floors: [number, number][];
  group: Partial<KafkaGroup>;
};

const onView = (places: [number, number][]) => new Map([['eu', new Map([['billing', () => new Map(places)]])]]);
const admin = {
  offsetRetentionMinutes: async () => kafka.minutes,
  offsetLookup: () => ({
    readers: async () => ({ commits: onView(kafka.commits), floors: onView(kafka.floors), refusal: kafka.refusal }),
    describe: async (names: string[]) => names.map((group) => ({ group, members: [], ...kafka.group })),
    ranges: async () => ({ partitions: [0, 1].map(() => ({ start: 0, end: kafka.isIdle ? 50 : 50 + kafka.day })) }),
  }),
} as unknown as TopicAdmin;

function runningAs(memberId: string): Partial<KafkaGroup> {
  const assigned = [{ name: 'eu', partitions: [0, 1] }];
  return { protocol: 'consumer', members: [{ memberId, clientId: '', clientHost: '', subscribed: ['eu'], assigned }] };
}

/** Each round is that of a new replica, so only the catalog remembers. Returns the partitions that are warned of. */
async function warnedOn(day: number, changes: Partial<typeof kafka> = {}, keep_place = true): Promise<number[]> {
  Object.assign(kafka, changes, { day });
  const { topicNotes, progress } = catalog;
  const views = async () => [{ name: 'eu', topic: 'orders' } as StoredView];
  const watch = new OffsetAges({
    admin,
    catalog: { topicNotes, progress, views, position: () => catalog.position() },
    settings: { stream: 'kafka', keep_place },
    unixMs: () => day * 86_400_000,
    warn: (fields) => logged.push(fields),
  });
  await watch.follow((await watch.known())!, admin.offsetLookup());
  return watch.addTo<OffsetRisks>({}, 'eu', 'billing').may_miss?.[0]?.partitions ?? [];
}

beforeEach(async () => {
  catalog = (await openCatalog({ ...databases.createPlace(), ...DEFAULT_SETTINGS }))!;
  logged = [];
  kafka = { day: 0, commits: [[0, 5]], floors: [[1, 7]], group: runningAs('a') };
  await warnedOn(0);
});
afterEach(() => catalog.close());

it('a commit or floor is warned of after most of a week, until it moves', async () => {
  expect(await warnedOn(4)).toEqual([]);
  expect(await warnedOn(5)).toEqual([0, 1]);
  expect(await warnedOn(6, { commits: [[0, 6]] })).toEqual([1]);
});

it.each<[string, Partial<typeof kafka>, number[]]>([
  ['a classic group is safe', { group: { protocol: 'classic' } }, []],
  ['a log that stands still gives no warning', { isIdle: true }, []],
  ["the broker's own retention counts", { minutes: 30 * 24 * 60 }, []],
  ['a new member has renewed its partitions', { group: runningAs('b') }, []],
  ['a member that is gone may have crashed', { group: { protocol: 'consumer', epoch: 2 } }, [0, 1]],
  ['a group that uses assign() is warned', { group: {} }, [0, 1]],
])('%s', async (_name, changes, partitions) => {
  expect(await warnedOn(6, changes)).toEqual(partitions);
});

it('a new member renews nothing while keep_place is off', async () => {
  expect(await warnedOn(6, { group: runningAs('b') }, false)).toEqual([0, 1]);
});

it('a job that ran between two rounds has renewed its places', async () => {
  await warnedOn(1, { group: { protocol: 'consumer', epoch: 2 } });
  expect(await warnedOn(5)).toEqual([0, 1]);
  expect(await warnedOn(6, { group: { protocol: 'consumer', epoch: 4 } })).toEqual([]);
});

it("places that vanish are logged once, but not while a coordinator doesn't answer", async () => {
  await warnedOn(1, { commits: [], floors: [], refusal: {} });
  expect(logged).toEqual([]);
  await warnedOn(2, { commits: [[0, 5]], refusal: undefined });
  await warnedOn(3);
  expect(logged).toMatchObject([{ topic: 'eu', group: 'billing', partitions: [{ partition_id: 1, offset: 7 }] }]);
});
