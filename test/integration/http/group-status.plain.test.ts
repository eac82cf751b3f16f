/** Lag and faults in the list, the metrics and the log (docs/contract/catalog.md §8). */
import { createHash } from 'node:crypto';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { cel, laser, Winnow } from '../../../src/client/client.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';
import type { GroupList } from '../../../src/api/group-status.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { winnow } from '../../support/command.js';
import { ask, serviceWith, stat, stopServices, type TestService } from '../../support/http-service.js';

const PAYLOADS: Readonly<Record<string, string>> = { m: '{"n":1}', r: '{}', f: '{"n":' };
const KEYS = {
  all: 'source:read:*/*/*',
  some: 'source:read:s/shared/* deny:source:read:s/shared/b',
  storeless: 'scan stream:s/*',
  operator: 'source:read:*/*/* filter:read:*/*/*',
};
const folder = mkdtempSync(join(tmpdir(), 'winnow-status-'));
/** Groups read from `serving`. `other` shares only the catalog, and needs a key. */
let serving: TestService;
let other: TestService;
let removeCatalog: () => Promise<void>;

beforeAll(async () => {
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  mkdirSync(join(folder, 'spare'));
  const stores = { WINNOW_STORES_DATA: folder, WINNOW_STORES_SPARE: join(folder, 'spare') };
  const keys = Object.entries(KEYS).map(
    ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
  );
  serving = await serviceWith(stores, { catalog });
  other = await serviceWith({ ...stores, WINNOW_AUTH_KEYS: keys.join(',') }, { catalog });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  rmSync(folder, { recursive: true });
});

const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 60_000 });
const fileOf = (partition: string, first: number) =>
  join(folder, 's', partition, `${String(first).padStart(20, '0')}.log`);

/** Writes a segment with a record for each letter: `m` matches, `r` is rejected, `f` is a fault. */
function write(partition: string, first: number, letters: string): void {
  mkdirSync(join(folder, 's', partition), { recursive: true });
  const records = [...letters].map((letter, at) => ({ offset: first + at, payload: Buffer.from(PAYLOADS[letter]!) }));
  appendFileSync(fileOf(partition, first), encodeIggySegment(records));
}

async function create(topic: string, name = 'g', overrule: string[] = []) {
  const group = new Winnow({ address: serving.address })
    .stream('s')
    .topic(topic, { store: 'data' })
    .consumerGroup(name);
  await group.create({ filter: { filter: laser.laserText({ codec: 'json', expr: laser.present('n') }) }, overrule });
  return group;
}

async function read(topic: string, more: object = {}): Promise<{ continuation?: string; code?: string }> {
  const filters = [{ id: 'f', group: 'g', start: 'next' }];
  const { text } = await ask(serving, {
    body: JSON.stringify({ v: 1, source: { stream: 's', topic }, partition_id: 0, store: 'data', filters, ...more }),
  });
  // A list waits until its replica has saved what it saw.
  await ask(serving, { method: 'GET', path: '/v1/groups?group=none' });
  return JSON.parse(text);
}

async function list(query: string, key = 'all'): Promise<GroupList> {
  const headers = { authorization: `Bearer ${key}` };
  return JSON.parse((await ask(other, { method: 'GET', path: `/v1/groups?${query}`, headers })).text);
}

const statusOf = async (topic: string) => (await list(`topic=${topic}`)).groups[0]!;

it('a stuck group is named everywhere, and logged once when it stops and once when it goes on', async () => {
  write('bad/0', 0, 'rfmm');
  const group = await create('bad');
  await read('bad');
  await read('bad');
  write('bad/0', 4, 'mr');
  const last_fault = { partition_id: 0, offset: 1, reason: 'malformed' };
  expect(await statusOf('bad')).toMatchObject({ stuck: true, last_fault, lag: 6, estimated_matches_left: 3 });
  await eventually(async () => expect(await stat(serving, 'winnow_group_stuck_offset', { topic: 'bad' })).toBe(1));
  expect(await stat(serving, 'winnow_group_lag', { topic: 'bad' })).toBe(6);
  expect(await stat(serving, 'winnow_pages_total')).toBe(2);
  const { out } = await winnow(['group', 'list', 's', 'bad', '--address', serving.address]);
  expect(out).toMatch(/s\/bad\/g +0 +- +6 +6 +3 +stuck at 1: malformed/);

  await group.skip(0, 1);
  expect(serving.lines).toContainEqual(expect.objectContaining({ message: 'record skipped', caller: 'anybody' }));
  expect(await statusOf('bad')).toMatchObject({ stuck: false, last_fault, lag: 4 });
  await eventually(async () => expect(await stat(serving, 'winnow_group_stuck_offset')).toBe(0));
  await eventually(() =>
    expect([...serving.lines, ...other.lines].filter(({ message }) => message.startsWith('group '))).toMatchObject([
      { message: 'group is stuck', topic: 'bad', group: 'g', ...last_fault },
      { message: 'group goes on', topic: 'bad', group: 'g', ...last_fault },
    ]),
  );
});

it('lag follows the log while nobody reads, and leaves out what retention deleted', async () => {
  write('idle/0', 0, 'mmmm');
  write('idle/1', 50, 'mr');
  write('idle/2', 0, '');
  const group = await create('idle');
  expect(await statusOf('idle')).not.toHaveProperty('lag');
  await read('idle');
  await group.reset(0, 2);
  write('idle/0', 4, 'mrrr'.repeat(1000));
  expect(await statusOf('idle')).toMatchObject({ lag: 4004, stuck: false });
  rmSync(fileOf('idle/0', 0));
  expect((await statusOf('idle')).partitions).toEqual([
    { partition_id: 0, stored_offset: 1, end_offset: 4004, lag: 4000, estimated_matches_left: 1000, stuck: false },
    { partition_id: 1, end_offset: 52, lag: 2, estimated_matches_left: 1, stuck: false },
    { partition_id: 2, end_offset: 0, lag: 0, estimated_matches_left: 0, stuck: false },
  ]);
});

it('a purged log is trouble, not a lag of zero, until the group is reset', async () => {
  write('purged/0', 0, 'mmmm');
  const group = await create('purged');
  await read('purged');
  await group.reset(0, 'latest');
  expect(await statusOf('purged')).toMatchObject({ lag: 0 });
  rmSync(fileOf('purged/0', 0));
  write('purged/0', 0, 'r');
  await read('purged');
  const status = await statusOf('purged');
  expect(status).toMatchObject({ stuck: true, problem: { code: 'source_changed' } });
  expect(status).not.toHaveProperty('lag');
  await group.reset(0, 'earliest');
  expect(await statusOf('purged')).toMatchObject({ stuck: false, lag: 1 });
});

it('a refused continuation marks its partition as stuck, but only if the stored offset is refused too', async () => {
  const ids = [0, 1, 2];
  for (const id of ids) write(`continued/${id}`, 0, 'mmmm');
  const group = await create('continued');
  const requests = [];
  for (const partition_id of ids) await group.reset(partition_id, partition_id === 2 ? 1 : 'latest');
  for (const partition_id of ids) {
    const { continuation } = await read('continued', { partition_id });
    requests.push({ partition_id, filters: [{ id: 'f', group: 'g', start: { continue: continuation } }] });
    rmSync(fileOf(`continued/${partition_id}`, 0));
    write(`continued/${partition_id}`, 0, 'mm');
  }
  const stuck = async () => (await statusOf('continued')).partitions.map((partition) => partition.stuck);
  expect(await read('continued', { diagnostic: true })).toMatchObject({ code: 'source_changed' });
  expect(await stuck()).toEqual([false, false, false]);
  for (const request of requests) expect(await read('continued', request)).toMatchObject({ code: 'source_changed' });
  expect(await stuck()).toEqual([true, true, false]);
});

it('damage stops a group too, and lag counts the segments behind it', async () => {
  write('damaged/0', 0, 'mm');
  appendFileSync(fileOf('damaged/0', 0), Buffer.alloc(100, 0xff));
  write('damaged/0', 5, 'm');
  await create('damaged', 'g', ['records_unreadable']);
  await read('damaged');
  expect(await statusOf('damaged')).toMatchObject({ stuck: true, last_fault: { offset: 2 }, lag: 6 });
});

it('damage in its very next record stops a group, although the read gets no page', async () => {
  write('spoilt/0', 0, '');
  appendFileSync(fileOf('spoilt/0', 0), Buffer.alloc(100, 0xff));
  write('spoilt/0', 5, 'm');
  await create('spoilt');
  await read('spoilt');
  expect(await statusOf('spoilt')).toMatchObject({ stuck: true, last_fault: { offset: 0, reason: 'source_corrupt' } });
});

it('a caller pages through only the groups that it may read, and needs the store for their lag', async () => {
  write('shared/0', 0, 'm');
  for (const name of ['a', 'b', 'g']) await create('shared', name);
  await read('shared');
  const first = await list('page_size=1', 'some');
  expect(first.groups).toMatchObject([{ group: 'g', lag: 1 }]);
  expect(await list(`page_size=1&before_id=${first.next_before_id}`, 'some')).toEqual({
    groups: [expect.objectContaining({ group: 'a' })],
  });
  expect((await list('topic=shared', 'storeless')).groups[0]!.partitions).toEqual([
    { partition_id: 0, stuck: false, problem: expect.objectContaining({ code: 'forbidden' }) },
  ]);
  expect(await list('page_size=0')).toMatchObject({ code: 'invalid_request' });
});

it('a group has its log, and its filter only for a caller that may read it', async () => {
  write('named/0', 0, 'mr');
  const group = await create('named');
  await read('named');
  expect(await statusOf('named')).toMatchObject({ place: { store: 'data' }, estimated_matches_left: 1 });
  expect(await statusOf('named')).not.toHaveProperty('revision');
  const [own] = (await list('topic=named&estimate=false', 'operator')).groups;
  expect([own!.lag, own!.estimated_matches_left, own!.saved_filter]).toEqual([2, undefined, undefined]);
  expect(own!.revision).toEqual((await group.filter().get()).revision);

  const { filters } = new Winnow({ address: serving.address });
  const { id } = await filters.register({ name: 'ones', ...cel`n == 1` });
  await group.filter().configureWith(id, 1, { replace: true });
  await filters.setRevisionEnabled(id, 1, false);
  const [shared] = (await list('topic=named', 'operator')).groups;
  expect(shared).toMatchObject({ saved_filter: 'ones', revision: { enabled: false } });
});

it('only a group that is asked for alone has its members', async () => {
  write('team/0', 0, 'm');
  await create('team');
  const one = 'stream=s&topic=team&group=g';
  expect((await list(one)).groups[0]!.members).toEqual([]);
  const body = JSON.stringify({ member: 'first', sequence: 0, held: [], store: 'data' });
  await ask(serving, { path: '/v1/groups/s/team/g/members/heartbeat', body });
  const members = [{ member_id: 'first', partitions: [0] }];
  expect((await list(one)).groups[0]!.members).toEqual(members);
  expect(await statusOf('team')).not.toHaveProperty('members');
  const { out } = await winnow(['group', 'show', 's', 'team', 'g', '--address', serving.address]);
  expect(out).toMatch(/^members +1\n +first: partitions 0$/m);
});
