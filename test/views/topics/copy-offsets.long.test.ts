/** Who may copy a group's offsets, and what a failing broker leaves, against a mock cluster. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { OFFSET_COMMIT } from '../../../src/connectors/kafka/protocol/commit-messages.js';
import { OFFSET_FETCH_FULL } from '../../../src/connectors/kafka/protocol/group-messages.js';
import { runHere } from '../../cli/run-here.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const EU = cel`region == "eu"`;
const [METADATA_TOO_LARGE, COORDINATOR_LOADING, UNKNOWN_MEMBER, UNSTABLE] = [12, 14, 25, 88];

/** A key's name is also its secret. */
const KEYS = {
  owner: 'owner:kafka/*',
  'view-only': 'operator:kafka/eu-*',
  'no-store': 'filter:admin:kafka/*/*',
  'not-billing': 'operator:kafka/* deny:offset:store:kafka/*/billing',
};

/** Keeps offsets for each group and topic, and can fail single partitions. */
class CommitBroker extends AdminBroker {
  readonly stored = new Map<string, number[]>();
  /** For each coming request, its errors by partition. */
  readonly errors = { read: [] as number[][], write: [] as number[][] };

  keepCommits(): void {
    this.on(OFFSET_FETCH_FULL, ({ groups, isStable }) => {
      const errors = (isStable && this.errors.read.shift()) || [];
      const topicsOf = (group: string) =>
        Array.from(this.topics.keys(), (name) => {
          const offsets = [...(this.stored.get(`${group} ${name}`) ?? []).entries()].filter(([, one]) => one >= 0);
          const commit = { leaderEpoch: -1, metadata: '' };
          const decode = () =>
            offsets.map(([index, offset]) => ({ ...commit, index, offset: BigInt(offset), error: errors[index] ?? 0 }));
          return { name, partitions: { decode } };
        });
      return { groups: groups.map(({ group }) => ({ group, topics: topicsOf(group) })) };
    });
    this.on(OFFSET_COMMIT, ({ group, topics: [topic] }) => {
      const { name, partitions } = topic!;
      const errors = this.errors.write.shift() ?? [];
      const offsets = this.stored.get(`${group} ${name}`) ?? [-1, -1, -1];
      for (const { index, offset } of partitions) if (!errors[index]) offsets[index] = Number(offset);
      this.stored.set(`${group} ${name}`, offsets);
      return { topics: [{ name, partitions: partitions.map(({ index }) => ({ index, error: errors[index] ?? 0 })) }] };
    });
  }
}

let broker: CommitBroker;
let service: TestService;
let base: string;
let name: string;
let tests = 0;

const clientOf = (token: keyof typeof KEYS): Winnow => new Winnow({ address: service.address, token, onWarning() {} });
const copyAs = (token: keyof typeof KEYS, ...words: string[]) =>
  runHere(['view', 'copy-offsets', name, '--address', service.address, '--token', token, ...words]);
const copy = (...words: string[]) => copyAs('owner', '--group', 'billing', ...words);
const refusal = (text: string | RegExp) => ({ code: 2, error: expect.stringMatching(text) });
const onView = () => broker.stored.get(`billing ${name}`);
const logged = () => service.lines.filter(({ message, view }) => message === 'offsets copied' && view === name);

beforeAll(async () => {
  broker = await CommitBroker.start();
  broker.keepCommits();
  const keys = Object.entries(KEYS).map(
    ([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`,
  );
  const catalog = join(newFolder(), 'catalog.db');
  service = await serviceWith({ ...broker.env, WINNOW_AUTH_KEYS: keys.join(), WINNOW_CATALOG_FILE: catalog });
});
afterAll(async () => {
  await stopServices();
  broker.stop();
  removeFolders();
});
beforeEach(async () => {
  tests += 1;
  [base, name] = [`orders-${tests}`, `eu-${tests}`];
  broker.denied.clear();
  broker.add(base);
  broker.commits.set('billing', base);
  broker.stored.set(`billing ${base}`, [5, 6, 7]);
  await clientOf('owner').view(name).create(base, EU);
});

it('a copy needs offset:store for the group that it reads and for the one that it writes', async () => {
  broker.stored.set(`audit ${base}`, [1, 1, 1]);
  const forbidden = refusal('offset:store');
  for (const key of ['view-only', 'no-store', 'not-billing'] as const)
    expect(await copyAs(key, '--group', 'billing', '--to-group', 'other'), key).toMatchObject(forbidden);
  expect(await copyAs('not-billing', '--group', 'audit', '--to-group', 'billing')).toMatchObject(forbidden);
  expect([onView(), logged()]).toEqual([undefined, []]);
  expect(await copyAs('not-billing', '--group', 'audit')).toMatchObject({ code: 0 });
});

it('a copy that fails for one partition says so, logs the others, and is finished by a second run', async () => {
  broker.errors.write.push([0, METADATA_TOO_LARGE, 0]);
  expect(await copy()).toMatchObject(refusal(/failed for partition 1\..*second run.*Kafka error 12/));
  expect(onView()).toEqual([5, -1, 7]);
  expect(await copy()).toMatchObject({ code: 0 });
  expect(onView()).toEqual([5, 6, 7]);
  const sides = { from: { topic: base, group: 'billing' }, to: { topic: name, group: 'billing' } };
  expect(logged()).toMatchObject([
    { caller: expect.stringContaining('owner'), ...sides, partitions: [{ offset: 5 }, { offset: 7 }] },
    { partitions: [{ partition_id: 1, offset: 6 }] },
  ]);
});

it('a copy waits for an open transaction and for a coordinator that is loading', async () => {
  broker.errors.read.push([UNSTABLE], [UNSTABLE]);
  broker.errors.write.push([COORDINATOR_LOADING, COORDINATOR_LOADING, COORDINATOR_LOADING]);
  expect(await copy()).toMatchObject({ code: 0, error: '' });
  expect(onView()).toEqual([5, 6, 7]);
});

it('a member that joins after the check still stops the copy', async () => {
  broker.errors.write.push([UNKNOWN_MEMBER, UNKNOWN_MEMBER, UNKNOWN_MEMBER]);
  expect(await copy()).toMatchObject(refusal('Nothing was copied. The group billing has members'));
  expect(logged()).toEqual([]);
});

it('offsets are not copied to or from a base that was created again', async () => {
  await copy();
  broker.add(base);
  for (const words of [[], ['--to-base']]) expect(await copy(...words)).toMatchObject(refusal('created again'));
});

it.each([
  { words: [], onItsView: [5, 100, 7], advice: 'add --to-base' },
  { words: ['--to-base'], onItsView: [5, 2, 7], advice: 'leave out --to-base' },
])('a copy that would move the group back says so, and to $advice', async ({ words, onItsView, advice }) => {
  broker.stored.set(`billing ${name}`, onItsView);
  const told = `partition 1 .*would repeat records.*${advice}`;
  const warned = (text: string) => ({ code: 0, error: expect.stringMatching(`repeats_records.*${text}`) });
  expect(await copy(...words)).toMatchObject(refusal(`${told}.*--overwrite`));
  expect(await copy(...words, '--overwrite', '--dry-run')).toMatchObject(warned(told));
  expect(await copy(...words, '--overwrite')).toMatchObject(warned('partition 1 .*will repeat records'));
});

it('a copy that moves the group on says nothing of repeats', async () => {
  broker.stored.set(`billing ${name}`, [1, 1, 1]);
  expect((await copy()).error).not.toMatch(/repeat|--to-base/);
  expect(await copy('--overwrite')).toMatchObject({ code: 0, error: '' });
});

it('a copy to the log end says what that skips, and how to get it before and after the copy', async () => {
  broker.topics.set(base, { ...broker.topics.get(base)!, end: 9 });
  broker.stored.set(`billing ${base}`, [0, -1, -1]);
  const latest = async (...words: string[]) => (await copy('--auto-offset-reset', 'latest', ...words)).error;
  expect(await latest('--dry-run')).toMatch(/at_log_end.* partition 2,.*skips.*--auto-offset-reset earliest/);
  expect(await latest()).toContain(`--group=billing --topic ${name}:2 --reset-offsets --to-earliest --execute`);
});

it('a group can move back from a deleted view, but not to it', async () => {
  broker.stored.set(`billing ${name}`, [8, 8, 8]);
  await clientOf('owner').view(name).delete();
  expect(await copy('--overwrite')).toMatchObject({ code: 2 });
  expect(await copy('--to-base', '--overwrite')).toMatchObject({ code: 0 });
  expect(broker.stored.get(`billing ${base}`)).toEqual([8, 8, 8]);
});

it.each([
  [[5, 9, 7], 'view'],
  [[5, 2, -1], 'base'],
  [[5, 6, 7], undefined],
  [[9, 2, 7], undefined],
  [[9, 9, -1], undefined],
])('with 5, 6 and 7 on the base and %j on the view, the side that is further on is %s', async (offsets, side) => {
  broker.stored.set(`billing ${name}`, offsets);
  const [reader] = (await clientOf('owner').view(name).status()).groups;
  expect([reader!.reads_base, reader!.further_on]).toEqual([true, side]);
});
