/** Previews of a group's and a view's filter, on their own topic and on other inputs, and who may ask for a sample. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Winnow } from '../../src/client/client.js';
import { newCatalog } from '../support/catalog/catalog.js';
import { serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { AdminBroker } from '../support/kafka/admin-broker.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { winnow } from '../support/command.js';
import { runHere } from './run-here.js';

const GROUPS = 'source:read:*/*/* filter:read:*/*/*';
const KEYS = {
  all: `scan stream:*/* store:*/* broker:*/* ${GROUPS} filter:write:*/*/* filter:admin:*/*/*`,
  one: `scan stream:*/* store:data/data/orders/1/* ${GROUPS}`,
  member: GROUPS,
};
const SOURCE = { stream: 'data', topic: 'orders' };

const [store, files] = [newFolder(), newFolder()];
for (const id of [0, 1]) {
  const partition = new ModelPartition().fill(5, (n) => ({ timeMs: 1000, value: `{"n":${n}}` }));
  partition.write(join(store, `data/orders/${id}`), 'iggy', 1);
}
new ModelPartition().fill(5, () => ({ timeMs: 1000, value: '{' })).write(join(store, 'data/torn/0'), 'iggy', 1);
writeUnder(files, 'a.gz', gzipSync('{"n":1}\n{"n":2}\n{"n":3}\n'));
writeUnder(files, 'b.json', '[\n  {"n": 4},\n  {"n": 0}\n]\n');

let broker: AdminBroker;
let service: TestService;
let removeCatalog: () => Promise<void>;

const run = (...words: string[]) => runHere([...words, '--address', service.address, '--token', 'all']);
const group = (...words: string[]) => run('group', 'preview', 'data', 'orders', 'g', ...words);
const as = (token: keyof typeof KEYS) => new Winnow({ address: service.address, token });

beforeAll(async () => {
  broker = await AdminBroker.start();
  broker.add('orders');
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const keys = Object.entries(KEYS).map(
    ([name, grants]) => `${name} sha256:${createHash('sha256').update(name).digest('hex')} ${grants}`,
  );
  service = await serviceWith(
    { ...broker.env, WINNOW_STORES_DATA: store, WINNOW_AUTH_KEYS: keys.join(',') },
    { catalog },
  );
  await run('group', 'create', 'data', 'orders', 'g', '--where', 'n < 2');
  await run('view', 'create', 'v', '--topic', 'orders', '--where', 'n < 2');
});
afterAll(async () => {
  await stopServices();
  broker.stop();
  await removeCatalog();
  removeFolders();
});

it("previews a group on its own topic, and doesn't take a sample without a match for the whole", async () => {
  expect(await group()).toMatchObject({ code: 0, out: expect.stringContaining('looked in 2 partitions, to the end') });
  const { code, out } = await group('--examine', '2');
  expect(code).toBe(1);
  expect(out).toContain('looked in the newest records of 2 of 2 partitions, up to the limit of 2 records');
  expect(out).toMatch(/at offsets 0:4, 1:4\n[^]*Nothing in this sample matches, but other records may/);
  expect((await group('--partition', '1', '--from', '1', '--records', '1')).out).toContain('offset 1:1  selected');
  expect(await group('--from', '1')).toMatchObject({ code: 2, error: expect.stringContaining('Add --partition') });
});

it("doesn't say that nothing matches if it has examined no record", async () => {
  await run('group', 'create', 'data', 'torn', 'g', '--where', 'n < 2', '--yes');
  const { code, out } = await run('group', 'preview', 'data', 'torn', 'g');
  expect([code, out]).toEqual([2, expect.stringMatching(/^examined 0 [^]*No record was examined/)]);
  expect(out).not.toContain('Nothing');
});

it('needs the grants for any filter on that topic, because it shows rejected records', async () => {
  const filter = { dialect: 'cel', filter: 'n < 2' };
  const range = { source: SOURCE, store: 'data' };
  const forbidden = { code: 'forbidden' };
  const ofGroup = (token: keyof typeof KEYS) => as(token).stream('data').topic('orders').consumerGroup('g').filter();
  expect(await as('one').filters.preview(filter, { ...range, partition_id: 1 })).toMatchObject({ matched: 2 });
  await expect(as('one').filters.preview(filter, range)).rejects.toMatchObject(forbidden);
  await expect(as('one').filters.diff(filter, filter, { ...range, partition_id: 0 })).rejects.toMatchObject(forbidden);
  const onBroker = { source: { stream: 'kafka', topic: 'orders' }, broker: 'kafka' };
  await expect(as('one').filters.preview(filter, onBroker)).rejects.toMatchObject(forbidden);
  await expect(ofGroup('member').preview()).rejects.toMatchObject(forbidden);
  expect(await ofGroup('member').preview({ segments: [] })).toMatchObject({ examined: 0 });
});

it("previews a view on its base, and shows what a new filter would change in the command's inputs", async () => {
  const own = await run('view', 'preview', 'v');
  expect(own).toMatchObject({ code: 1, out: expect.stringContaining('looked in 3 partitions, to the end') });
  const { code, out } = await run('view', 'preview', 'v', files, '--where', 'n > 2');
  expect(code).toBe(1);
  expect(out).toMatch(/^only new +2 .* 0 in \S+b\.json, 2 in \S+a\.gz$/m);
  expect(out).toContain('with the new filter, 2 would come and 2 would go');
});

it('shares the budget between files, pipes and partitions, and goes on after an input that is missing', async () => {
  const words = ['preview', 'gone', '-', join(store, 'data/orders/1'), '--where', 'n > 0', '--examine', '4', '--json'];
  const { code, out, error } = await winnow([...words, '--records', '9'], '{"n":1}\n', files);
  expect([code, error]).toEqual([2, 'not read: gone: no such file or directory\n']);
  expect(JSON.parse(out)).toMatchObject({
    records: [{ input: '(standard input)', offset: 0 }, ...[2, 3, 4].map((offset) => ({ partition: 1, offset }))],
    sample: { partitions: 3, partitions_examined: 2, is_whole: false },
  });
});
