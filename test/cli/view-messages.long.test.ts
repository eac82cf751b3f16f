/** What the commands say of a view on Kafka Connect's records: each note once, and the data without its schema. */
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { type Ended, winnow } from '../support/command.js';
import { connectInsert, connectKey } from '../support/connect-records.js';
import { serviceWith, stopServices } from '../support/http-service.js';
import { LogBroker } from '../support/kafka/log-broker.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';
import { runHere } from './run-here.js';

const [EU, US] = ['eu', 'us'].map((region) => `payload.payload.after.region == "${region}"`) as [string, string];
const FOLDED = "Kafka Connect's schema is folded";

let broker: LogBroker;
let address: string;
let [name, tests] = ['', 0];

beforeAll(async () => {
  broker = await LogBroker.start();
  broker.add('rows', { partitions: 1 });
  for (const [id, region] of ['eu', 'us'].entries())
    broker.log('rows').append([connectInsert(id, region)], { each: { key: connectKey(id) } });
  ({ address } = await serviceWith({ ...broker.env, WINNOW_CATALOG_FILE: join(newFolder(), 'catalog.db') }));
});
afterAll(async () => {
  await stopServices();
  broker.stop();
  removeFolders();
});
beforeEach(() => void (name = `view-${(tests += 1)}`));

const run = (...words: string[]): Promise<Ended> => runHere([...words, '--address', address]);
const view = (verb: string, ...words: string[]): Promise<Ended> => run('view', verb, name, ...words);
const create = (...words: string[]): Promise<Ended> => view('create', '--topic', 'rows', '--where', EU, ...words);
const HIDING = ['--hide', 'payload.payload.after.email', '--as-table', 'none'];
const createTable = (): Promise<Ended> => create('--as-table', 'debezium');

it('tells a note when a view gets it, and not at a later change, undo or preview', async () => {
  expect((await createTable()).error).toContain('replica_identity');
  const onlyWarns = { code: 0, error: expect.stringMatching(/^warning +table_changed.*\n$/) };
  expect(await view('change', '--where', US, '--yes')).toMatchObject(onlyWarns);
  expect(await view('undo', '--yes')).toMatchObject(onlyWarns);
  expect(await view('preview')).toMatchObject({ code: 0, error: '' });
  const { error } = await view('change', '--hide', 'payload.payload.after.email');
  expect(error).toContain('not_private');
  expect(error).not.toContain('replica_identity');
});

it('tells replica_identity when a view is about to become a table', async () => {
  await create('--as-table', 'none');
  expect((await view('preview', '--as-table', 'debezium')).error).toContain('replica_identity');
  expect((await view('change', '--as-table', 'debezium')).error).toContain('replica_identity');
});

it('repeats a mistake that the view has already, and with --json every note', async () => {
  await view('create', '--topic', 'rows', '--where', 'regoin == "eu"', ...HIDING, '--yes');
  const { error } = await view('change', '--fault-policy', 'drop');
  expect(error).toMatch(/^warning +no_record_fits/m);
  expect(error).not.toContain('not_private');
  expect((await view('change', '--fault-policy', 'stop', '--json')).error).toContain('not_private');
});

it('shows only the start of a long note, and all of it with --json', async () => {
  await create(...HIDING, '--yes');
  expect((await view('show')).out).toMatch(
    /^note +not_private.* can read those fields there\. For the rest, add --json\.$/m,
  );
  expect((await view('show', '--json')).out).toContain('create it with --private');
});

it('lists a table as one', async () => {
  await createTable();
  expect((await run('view', 'list')).out).toMatch(new RegExp(`^${name} .* ok, debezium table `, 'm'));
});

it("previews a table's keys and payloads with their schemas folded, and whole with --json", async () => {
  await createTable();
  const { out } = await view('preview');
  expect(out).toMatch(
    /^ +key +\{"schema":…,"payload":\{"id":0\}\}\n(.*\n)? +payload +\{"schema":…,"payload":\{"before"/m,
  );
  expect(out).toContain(FOLDED);
  expect(out).not.toContain('struct');
  expect((await view('preview', '--json')).out).toContain('struct');
});

it("folds the schema in an ordinary view's preview too", async () => {
  await create('--as-table', 'none');
  const { out } = await view('preview', '--records', '1');
  expect(out).toContain('{"schema":…,"payload":{"before":null');
  expect(out).toContain(FOLDED);
});

it("lists the data's fields by the paths that a filter needs, and the schema's only with --json", async () => {
  const fields = (...words: string[]): Promise<Ended> =>
    winnow(['fields', 'kafka/rows', '--address', address, ...words]);
  const { out } = await fields();
  expect(out).toMatch(/^payload\.payload\.after\.region /m);
  expect(out).toMatch(/^record\.key\.payload\.id /m);
  expect(out).not.toMatch(/schema\.\w/);
  expect(out).toContain(FOLDED);
  expect((await fields('--json')).out).toContain('"schema.type"');
});
