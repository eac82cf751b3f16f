/** `winnow view …` against a whole service with a mock broker. Each test has a view of its own. */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import type { Catalog } from '../../src/server/catalog/catalog.js';
import { viewLines, viewRow } from '../../src/cli/admin/view-status.js';
import { Connection } from '../../src/client/connection.js';
import type { ViewFetching, ViewStatus } from '../../src/api/views.js';
import { newCatalog } from '../support/catalog/catalog.js';
import type { Ended } from '../support/command.js';
import { serviceWith, stopServices, type TestService } from '../support/http-service.js';
import { AdminBroker } from '../support/kafka/admin-broker.js';
import { stickView } from '../support/kafka/example-views.js';
import { runHere } from './run-here.js';

let broker: AdminBroker;
let catalog: Catalog;
let removeCatalog: () => Promise<void>;
let service: TestService;
let name: string;
let tests = 0;

beforeAll(async () => {
  broker = await AdminBroker.start();
  broker.add('orders');
  ({ catalog, remove: removeCatalog } = await newCatalog());
  service = await serviceWith(broker.env, { catalog });
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
});
beforeEach(() => void (name = `view-${(tests += 1)}`));

const run = (...words: string[]): Promise<Ended> => runHere([...words, '--address', service.address]);

async function view(verb: string, ...more: string[]): Promise<string> {
  const { code, out, error } = await run('view', verb, ...(verb === 'list' ? [] : [name]), ...more);
  expect([code, error]).toEqual([0, '']);
  return out;
}

const create = (...more: string[]): Promise<string> =>
  view('create', '--topic', 'orders', '--where', 'a == 1', ...more);
const status = async (): Promise<ViewStatus> => JSON.parse(await view('show', '--json')) as ViewStatus;

/** Runs the command that ends a line of `text`. */
async function follow(text: string, verb: string): Promise<string> {
  const { code, out } = await run(...new RegExp(`: winnow (view ${verb} .*)`).exec(text)![1]!.split(' '));
  expect(code).toBe(0);
  return out;
}

it('create ends with the address and the topic for consumers', async () => {
  const { address } = JSON.parse(await create('--json')) as ViewStatus;
  expect(address).toMatch(/^127\.0\.0\.1:[1-9]/);
  expect((await create()).split('\n').at(-2)).toContain(`kcat -C -b ${address} -t ${name}`);
  expect(await view('list')).toMatch(new RegExp(`^${name} +orders +0 +- +ok +a == 1$`, 'm'));
  expect(await view('list')).toMatch(/^view +topic +groups +records to scan +state +filter$/m);
  expect(await view('list', '--json')).toContain(`"name":"${name}"`);
});

it('show says how the base is fetched, and what the broker was spared', async () => {
  await create();
  expect(await view('show')).toMatch(/^fetched +once for all views of orders, with Winnow's principal\n(?!broker)/m);
  const found = await status();
  const linesWith = (fetching: ViewFetching): string => viewLines({ ...found, fetching }).join('\n');
  expect(linesWith({ mode: 'off' })).toMatch(/^fetched +through each .* kafka\.fetch_once is off$/m);
  expect(linesWith({ mode: 'fallback', detail: 'Why.', bytes_fetched: 10, bytes_spared: 90 })).toMatch(
    /^fetched +through each .*\. Why\.\nbroker +sent 10 bytes of orders .* saved 90$/m,
  );
  await view('delete');
  expect(await status()).not.toHaveProperty('fetching');
});

it('create prints warnings, and leaves no topic if it fails', async () => {
  const tried = (filter: string) => run('view', 'create', name, '--topic', 'orders', '--where', filter);
  expect(await tried('a = 1')).toMatchObject({
    code: 2,
    out: '',
    error: expect.stringMatching(/^winnow view create: /),
  });
  expect(broker.topics.has(name)).toBe(false);
  expect(await tried('a > 1 && a < 0')).toMatchObject({ code: 2, error: expect.stringContaining('never_true') });
  expect(broker.topics.has(name)).toBe(false);
});

it.each(['view delete ..', 'view show .', 'group release s t .', 'group show s .. g'])(
  '%s is refused, because a URL would drop the dots',
  async (words) => {
    const refusal = { code: 2, error: expect.stringMatching(/: A name cannot be "\." or "\.\."\. [^\n]*\n$/) };
    expect(await run(...words.split(' '))).toMatchObject(refusal);
  },
);

it('a refusal has no pointer to a name that it spells out, and a lost service is named', async () => {
  expect((await run('view', 'create', name, '--topic', 'none', '--where', 'true')).error).toMatch(
    /^[^\n]*no topic none[^\n]*\n$/,
  );
  const lost = new Connection({
    address: 'http://me:secret@winnow.invalid:7',
    fetch: () => Promise.reject(new Error()),
  });
  await expect(lost.ask({ path: '/v1/views' })).rejects.toThrow('(GET /v1/views at http://winnow.invalid:7)');
});

it('change keeps the text and the options that are not repeated', async () => {
  await create('--codec', 'cbor');
  expect(await view('change', '--fault-policy', 'drop')).toMatch(
    /^filter +a == 1\noptions +codec=cbor fault_policy=drop/m,
  );
  expect(await view('change', '--where', 'a == 2')).toMatch(
    /^filter +a == 2\noptions +codec=cbor fault_policy=drop[^]*position on/m,
  );
  expect(await view('change', '--reset-options')).toMatch(/^filter +a == 2\nstate /m);
});

it('a view validates only candidates, unless it is told otherwise or has a pass policy', async () => {
  const validation = async (): Promise<string> => JSON.parse(await view('show', '--json')).validate;
  await create();
  expect(await validation()).toBe('candidates');
  expect(await view('change', '--fault-policy', 'pass')).toContain('validate=all');
  await view('change', '--fault-policy', 'stop');
  expect(await validation()).toBe('candidates');
  expect(await view('change', '--validate', 'all')).toContain('validate=all');
  expect(await create()).toContain('validate=all');
  expect(await view('change', '--where', 'a == 2')).toContain('validate=all');
  await view('change', '--fast');
  expect(await validation()).toBe('candidates');
});

it('create, change and show list only the options that are set, and --json has all', async () => {
  expect(await create()).not.toMatch(/^options/m);
  expect(await view('change', '--mismatch-policy', 'pass')).toMatch(/^options +mismatch_policy=pass validate=all$/m);
  await view('change', '--mismatch-policy', 'reject', '--codec', 'json');
  expect(await view('show')).toMatch(/^options +codec=json$/m);
  expect(JSON.parse(await view('show', '--json')).revision.beside).toMatchObject({ fault_policy: 'stop' });
});

it('change takes a saved filter, and says when the view leaves it', async () => {
  await run('filter', 'register', 'shared', '--where', 'b == 1');
  await create();
  expect(await view('change', '--saved', 'shared')).toMatch(/^filter +b == 1\nsaved as +shared, revision 1$/m);
  expect((await run('filter', 'show', 'shared')).out).toMatch(new RegExp(`^used by +view ${name}$`, 'm'));
  expect(await view('change', '--fault-policy', 'drop')).toContain('no longer runs the saved filter shared');
});

it('create says that a paused view delivers nothing, and show gives the command that resumes it', async () => {
  await create();
  await view('pause');
  expect(await create()).toMatch(/exists, but delivers nothing now\.\n$/);
  await follow(await view('show'), 'resume');
  expect((await status()).state).toBe('active');
});

it('show gives the command that skips the record at which a view is stuck', async () => {
  await create();
  await stickView(catalog, name);
  expect(await view('list')).toMatch(new RegExp(`^${name} .* stuck `, 'm'));
  expect(await view('show')).toMatch(
    new RegExp(`^state +stuck$[^]*winnow view change ${name} --fault-policy drop`, 'm'),
  );
  expect(await follow(await view('show'), 'skip')).toBe('partition 0 goes on at offset 2\n');
});

it("a reset of a view's reader gives Kafka's command with the proxy's address", async () => {
  await create();
  const { error } = await run('group', 'reset', 'kafka', name, 'app', '--partition', '0', '--to', 'latest');
  expect(error).toContain(`--bootstrap-server ${service.kafkaAddress} --group app --topic ${name}:0`);
});

it('show and list give the lag that is known beside a partition without a commit', async () => {
  await create();
  const problem = { code: 'no_commit', detail: '' };
  const partitions = [
    { partition_id: 0, lag: 100 },
    { partition_id: 4, problem },
  ];
  const grown = { ...(await status()), groups: [{ group: 'g', problem, partitions }] };
  expect(viewLines(grown).at(-1)).toMatch(/g, lag not measured \(all records: 100; no commit yet on partition 4\)$/);
  expect(viewRow(grown)[3]).toBe('<=100');
});

it('show says how to find out why nothing matched, and blames no codec for one broken record', async () => {
  await create();
  const plain = await status();
  const lines = (records_matched: number): string => {
    const listener = { records_examined: 9, records_matched, last_offsets: [{ partition_id: 2, offset: 8 }] };
    return viewLines({ ...plain, listener, left_out: { malformed: 1 } } as ViewStatus).join('\n');
  };
  expect(lines(0)).toContain(`: winnow view preview ${name}`);
  expect(lines(1)).toMatch(/counts +records and bytes since the service started.*\nrecords +9 examined/);
  expect(lines(1)).not.toMatch(/view preview|Check that/);
});

it('delete keeps the topic, and gives the command that removes it', async () => {
  await create();
  const said = await view('delete');
  expect([(await status()).state, broker.topics.has(name)]).toEqual(['deleted', true]);
  expect(await run('view', 'change', name, '--where', 'a == 2')).toMatchObject({
    code: 2,
    error: expect.stringContaining('is deleted'),
  });
  await follow(said, 'delete');
  expect(broker.topics.has(name)).toBe(false);
});

it('show has counts, waits, problems and lag, and list gives no highest lag while one is unknown', async () => {
  await create();
  const full: ViewStatus = {
    ...(await status()),
    examined: 9,
    left_out: { foreign_codec: 2 },
    waiting: [{ partition_id: 1, offset: 4, reason: 'schema_pending', detail: 'slow' }],
    problems: [{ code: 'topic_too_small', detail: 'Grow it.' }],
    groups: [
      { group: 'a\u001b', lag: 104, match_lag: 7, partitions: [] },
      { group: 'b', problem: { code: 'unavailable', detail: 'No leader.' }, partitions: [] },
    ],
  };
  expect(viewLines(full).map((line) => line.replace(/ +/, ' '))).toEqual(
    expect.arrayContaining([
      'problem Grow it.',
      'left out  2 foreign_codec (of 9 examined)',
      'waits partition 1 at 4: schema_pending: slow',
      'group a\\u001b, lag 7 (all records: 104)',
      'group b, lag unknown: No leader.',
    ]),
  );
  expect(viewRow(full).slice(2, 5)).toEqual(['2', '-', 'waits, topic_too_small, not measured']);
  expect(viewRow({ ...full, groups: full.groups.slice(0, 1) })[3]).toBe('7');
});
