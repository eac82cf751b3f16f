/** What the audit says about each way to read over HTTP. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { AuditLine } from '../../../src/server/audit/audit.js';
import { READING_ROUTES } from '../../../src/server/http/audit/reading-routes.js';
import { allRoutes } from '../http/all-routes.js';
import { batch, openChannel } from '../../support/channel.js';
import { connections, eventually, framesOfText, open } from '../../support/http-service.js';
import { ALL, AuditStage, fileOf, inStore, keyOf, LARGE, onBroker, PERIOD_MS, reading } from './stage.js';
import { RECORDS, SECRET } from './stage.js';

const GROUP = '/v1/groups/shop/orders/packing';
const SCAN = { v: 1, partition_id: 0, count: 100, deadline_ms: 60_000, filters: [{ id: 'f', ...LARGE }] };
const SEARCH = { ...LARGE, deadline_ms: 60_000 };

const stage = new AuditStage({
  clerk: reading('invoices'),
  partner: reading('large'),
  packer: 'source:read:shop/*/*',
  watcher: 'operator:shop/*',
});
const written: AuditLine[] = [];
const digests = { large: '', all: '' };

/** Returns the lines since the last call. Those of one read are added up, since a timer may have written one early. */
function lines(): AuditLine[] {
  stage.pass(PERIOD_MS);
  const sums = new Map<string, AuditLine>();
  for (const { records, counted = 0, since, ...read } of written.splice(0)) {
    expect(JSON.stringify(read)).not.toMatch(new RegExp(`${SECRET}|qty|key-of`));
    const sum = sums.get(JSON.stringify(read)) ?? { records: 0, counted: 0 };
    sums.set(JSON.stringify(read), { ...read, since, records: sum.records + records, counted: sum.counted! + counted });
  }
  return [...sums.values()];
}

async function linesOf(...request: Parameters<AuditStage['send']>): Promise<AuditLine[]> {
  await stage.send(...request);
  return lines();
}

async function done(path: string, body: object, method?: string): Promise<Record<string, string>> {
  const { status, text } = await stage.send('owner', path, body, method);
  expect(status, text).toBe(200);
  return JSON.parse(text);
}

/** Starts a live search. `take` reads it up to its next record, or to its end. */
async function follow(caller: string, members: object) {
  const request = open(stage.service, { path: '/v1/search', headers: { authorization: `Bearer ${keyOf(caller)}` } });
  request.end(JSON.stringify({ ...ALL, follow: true, ...members }));
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const input = createInterface({ input: response }).on('error', () => undefined);
  const frames = input[Symbol.asyncIterator]();
  const take = async (records: number): Promise<void> => {
    for (let left = records, next; left > 0 && (next = await frames.next()).done !== true;)
      if (JSON.parse(next.value).frame === 'record') left -= 1;
    if (records === Infinity) await eventually(async () => (await connections(stage.service)) === 0);
  };
  return { take, leave: () => request.destroy() };
}

beforeAll(async () => {
  const ignore = (): void => undefined;
  const audit = (line: object): void => void written.push(line as AuditLine);
  await stage.start({ debug: ignore, info: ignore, warn: ignore, error: ignore, audit }, '', {
    WINNOW_VIEWS_STRICT: 'true',
  });
  const acls = [{ principal: 'User:service', host: '*', operation: 2, permissionType: 3 }];
  stage.broker.aclReply = { resources: ['large', 'big', 'part'].map((name) => ({ name, patternType: 3, acls })) };
  digests.large = (await done('/v1/filters/validate', LARGE))['digest']!;
  digests.all = (await done('/v1/filters/validate', ALL))['digest']!;
  await done(GROUP, { operation_id: '1' }, 'PUT');
  await done(`${GROUP}/filter`, { ...LARGE, operation_id: '2' }, 'PUT');
  await done('/v1/views/large', { topic: 'orders', private: true, ...LARGE, operation_id: '3' }, 'PUT');
  stage.broker.commits.set('billing', 'large');
});
afterAll(() => stage.stop());
beforeEach(() => void lines());

describe('each route that reads', () => {
  const orders = inStore('orders');
  const REQUESTS: Record<string, [path: string, body: object, line: object, method?: string]> = {
    scan: ['/v1/scan', { ...SCAN, ...orders }, { records: 4, counted: 0 }],
    streamScan: ['/v1/scan/stream', { ...SCAN, ...orders }, { records: 4, counted: 0 }],
    search: ['/v1/search', { ...SEARCH, ...orders }, { records: 4, counted: 0 }],
    listFields: ['/v1/fields', orders, { records: 0, counted: 10 }],
    previewFilter: ['/v1/filters/preview', { ...LARGE, ...orders, max_records: 3 }, { records: 3, counted: 7 }],
    diffFilters: ['/v1/filters/diff', { a: LARGE, b: ALL, ...orders }, { records: 0, counted: 10 }],
    previewGroupFilter: [`${GROUP}/filter/preview`, { store: 'shop' }, { group: 'packing', records: 10 }],
    explainViewRecord: [
      '/v1/views/large/why',
      { partition_id: 0, offset: 1 },
      { view: 'large', records: 1, counted: 0 },
    ],
    checkFilter: [
      '/v1/filters/check',
      { view: 'next', topic: 'orders', ...LARGE, sample: { max_records: 2 } },
      { broker: 'kafka', records: 2 },
    ],
    configureGroup: [`${GROUP}-2/filter?create=true`, LARGE, { records: 0 }, 'PUT'],
    putView: ['/v1/views/big', { topic: 'orders', private: true, ...LARGE, operation_id: '4' }, { records: 0 }, 'PUT'],
    rewindViewGroups: ['/v1/views/large/rewind', { groups: ['billing'], to_change: 1, dry_run: true }, { counted: 1 }],
    skipRecord: [`${GROUP}/offsets/skip`, { store: 'shop', partition_id: 0, offset: 6 }, { records: 0, counted: 1 }],
  };

  it.each([...READING_ROUTES].filter((id) => id !== 'openChannel'))(
    '%s names the caller and the topic, and counts',
    async (id) => {
      const [path, body, line, method] = REQUESTS[id]!;
      const { status, text } = await stage.send('owner', path, body, method);
      expect(status, text).toBe(200);
      const who = { caller: 'owner', login: 'key', address: '127.0.0.1', topic: 'orders', outcome: 'ok' };
      const filter = id === 'listFields' ? {} : { filter_digest: expect.stringMatching(/^\w{64}$/) };
      expect(lines()).toContainEqual(expect.objectContaining({ ...who, ...filter, ...line }));
    },
  );

  it('openChannel names the caller, and counts the matches in its own records', async () => {
    const channel = await openChannel(stage.service, { authorization: `Bearer ${keyOf('owner')}` });
    for (const message of [{ add: { id: 'f', ...LARGE } }, batch(...RECORDS), batch(...RECORDS)])
      await channel.send(message);
    channel.socket.close();
    await eventually(async () => (await connections(stage.service)) === 0);
    const line = { caller: 'owner', via: 'channel', inline: true, outcome: 'ok', records: 0, counted: 8 };
    expect(lines()).toMatchObject([line]);
  });

  it('notes a caller without a valid key, which no other route does', async () => {
    for (const { id, method, path, example = {} } of allRoutes()) {
      const refusal = { caller: null, login: 'unknown', outcome: 'unauthenticated', records: 0 };
      expect(await linesOf('stranger', path, example, method), id).toMatchObject(
        READING_ROUTES.has(id) ? [refusal] : [],
      );
    }
  });
});

it.each([
  ['/v1/scan', SCAN],
  ['/v1/scan/stream', SCAN],
  ['/v1/search', SEARCH],
])('%s counts the records that a hint rests on', async (path, body) => {
  const topic = `hinted${path.replaceAll('/', '-')}`;
  stage.broker.add(topic, { partitions: 1 });
  stage.broker.log(topic).append([...RECORDS, ...RECORDS]);
  const filter = { dialect: 'cel', filter_text: 'note == "TOP-SECRET"' };
  const request = { ...body, ...onBroker(topic), ...(body === SCAN ? { filters: [{ id: 'f', ...filter }] } : filter) };
  expect((await stage.send('owner', path, request)).text).toContain(SECRET);
  expect(lines()).toMatchObject([{ topic, records: 0, counted: 20 }]);
});

it('a hint about a view rests only on what the view shows', async () => {
  const shown = { qty: 7, note: 'shown', card: 'hidden' };
  stage.broker.add('mixed', { partitions: 1 });
  const rows = Array.from({ length: 60 }, (_, at) => JSON.stringify(at % 2 === 0 ? shown : { qty: 1, rebate: 'x' }));
  stage.broker.log('mixed').append(rows);
  const view = { topic: 'mixed', dialect: 'cel', filter_text: 'qty > 6', hide: ['card'], operation_id: '5' };
  await done('/v1/views/part', { ...view, keep: ['*'], private: true }, 'PUT');
  const replyTo = async (filter_text: string): Promise<string> =>
    (await stage.send('owner', '/v1/search', { ...SEARCH, ...onBroker('part'), filter_text })).text;
  expect(await replyTo('ntoe == "shown"')).toContain('did you mean `note`');
  expect(await replyTo('rebat == "x" || crad == "hidden"')).not.toMatch(/rebate|card/);
});

describe('a search', () => {
  it('of several topics has a line for each, also for one without a match', async () => {
    stage.broker.add('empty', { partitions: 1 });
    const request = { ...SEARCH, broker: 'kafka', source: { stream: 'kafka' }, topics: ['orders', 'inv*', 'empty'] };
    expect(await linesOf('owner', '/v1/search', request)).toMatchObject([
      { topic: 'empty', records: 0, outcome: 'ok' },
      { topic: 'invoices', records: 4, filter_digest: digests.large },
      { topic: 'orders', records: 4, filter_digest: digests.large },
    ]);
  });

  it.each([
    [{ limit: 3 }, 3, 0],
    [{ count_by: ['note'] }, 0, 4],
    [{ select: ['qty'] }, 4, 0],
  ])('with %j counts what was sent', async (members, records, counted) => {
    const request = { ...SEARCH, ...onBroker('orders'), ...members };
    expect(await linesOf('owner', '/v1/search', request)).toMatchObject([{ topic: 'orders', records, counted }]);
  });

  it('of the latest records counts only those', async () => {
    stage.broker.add('stock', { partitions: 1 });
    stage.broker.log('stock').append(RECORDS, { each: { key: 'same' } });
    const request = { ...SEARCH, ...onBroker('stock'), latest: true };
    expect(await linesOf('owner', '/v1/search', request)).toMatchObject([{ records: 1, counted: 0 }]);
  });

  it("of a view names its base, the view's filter and its own", async () => {
    const ofView = { topic: 'orders', view: 'large', filter_digest: digests.large, own_filter_digest: digests.all };
    const named = { broker: 'kafka', source: { stream: 'kafka' }, topics: ['large'] };
    for (const [path, place] of [
      ['/v1/search', onBroker('large')],
      ['/v1/search', named],
      ['/v1/filters/preview', onBroker('large')],
    ] as const)
      expect(await linesOf('partner', path, { ...ALL, ...place })).toMatchObject([{ ...ofView, records: 4 }]);
  });

  it('that is live is noted as it goes, and keeps its count when the client leaves', async () => {
    stage.broker.add('live', { partitions: 1 });
    stage.broker.log('live').append(RECORDS);
    const { take, leave } = await follow('owner', onBroker('live'));
    await take(10);
    expect(lines()).toMatchObject([{ topic: 'live', records: 10 }]);
    stage.broker.log('live').append(RECORDS.slice(0, 3));
    await take(3);
    leave();
    await eventually(async () => (await connections(stage.service)) === 0);
    expect(lines()).toMatchObject([{ topic: 'live', records: 3, outcome: 'ok' }]);
  });

  it('that loses its key stays a read, and gets a refusal too', async () => {
    const { take } = await follow('clerk', { broker: 'kafka', source: { stream: 'kafka' }, topics: ['inv*'] });
    await take(10);
    stage.revoke('clerk');
    onTestFinished(() => stage.revoke());
    await take(Infinity);
    expect(lines()).toMatchObject([
      { caller: 'clerk', topic: 'invoices', outcome: 'ok', records: 10 },
      { caller: 'clerk', topic: 'invoices', outcome: 'forbidden', records: 0 },
    ]);
  });
});

describe('a scan', () => {
  it('has a line for each filter and group, which adds up their pages', async () => {
    const filters = [
      { id: 'all', ...ALL },
      { id: 'group', group: 'packing' },
    ];
    const request = { ...SCAN, ...inStore('orders'), filters, start: { offset: 0 }, count: 3, pages: 10 };
    expect(await linesOf('owner', '/v1/scan', request)).toMatchObject([
      { filter_digest: digests.all, records: 10 },
      { filter_digest: digests.large, group: 'packing', records: 4 },
    ]);
  });

  it('that only counts delivers no records', async () => {
    const request = { ...SCAN, ...onBroker('orders'), reply: 'count' };
    expect(await linesOf('owner', '/v1/scan', request)).toMatchObject([{ records: 0, counted: 4 }]);
  });

  it('names the files that it reads, whatever its label says', async () => {
    const { source } = inStore('invoices');
    for (const [path, members] of [
      ['/v1/scan', SCAN],
      ['/v1/fields', {}],
    ] as const) {
      const [stored] = await linesOf('owner', path, { ...members, source, segments: [fileOf('orders')] });
      expect(stored).toMatchObject({ store: 'shop', folder: 'orders-0', topic: 'orders', outcome: 'ok' });
      const [inline] = await linesOf('owner', path, { ...members, source, segments: [{ bytes: btoa('{}\n') }] });
      expect(inline).toMatchObject({ inline: true, outcome: 'ok' });
      expect(inline).not.toHaveProperty('topic');
    }
  });

  it('of files in two folders names both', async () => {
    const segments = [fileOf('invoices'), { ...fileOf('orders'), base_offset: 10 }];
    expect(await linesOf('owner', '/v1/scan', { ...SCAN, source: inStore('x').source, segments })).toMatchObject([
      { topic: 'invoices', mixed: true, records: 8 },
      { topic: 'orders', mixed: true, records: 8 },
    ]);
  });

  it('that fails after some pages keeps their count', async () => {
    const segments = [fileOf('orders'), { ...fileOf('orders'), base_offset: 3 }];
    const request = { ...SCAN, source: inStore('x').source, segments, count: 2, pages: 10 };
    const frames = framesOfText((await stage.send('owner', '/v1/scan', request)).text);
    expect(frames.at(-1)).toMatchObject({ frame: 'error' });
    expect(lines()).toMatchObject([{ topic: 'orders', outcome: 'ok', records: 4 }]);
  });
});

describe('a refusal', () => {
  it.each([
    ['clerk', '/v1/search', { ...SEARCH, ...onBroker('orders') }, {}],
    ['clerk', '/v1/search', { ...SEARCH, ...onBroker('large') }, { view: 'large' }],
    ['clerk', '/v1/scan', { ...SCAN, ...onBroker('orders') }, {}],
    ['clerk', '/v1/scan', { ...SCAN, source: onBroker('invoices').source, segments: [fileOf('orders')] }, {}],
    ['clerk', '/v1/fields', onBroker('orders'), {}],
    ['clerk', '/v1/filters/preview', { ...LARGE, ...inStore('orders') }, {}],
    ['packer', `${GROUP}/filter/preview`, {}, { group: 'packing' }],
    ['watcher', `${GROUP}/filter/preview`, { segments: [fileOf('invoices')] }, { topic: 'invoices', group: 'packing' }],
  ])('of %s at %s names the topic, and is no read', async (caller, path, body, more) => {
    const refusal = { caller, topic: 'orders', outcome: 'forbidden', records: 0, ...more };
    expect(await linesOf(caller, path, body)).toMatchObject([refusal]);
  });

  it('is not noted for a request that is only wrong', async () => {
    expect(await linesOf('owner', '/v1/search', { ...SEARCH, ...onBroker('missing') })).toEqual([]);
  });
});

it("a proxy's claim has its own member, and padding cannot push its last address out", async () => {
  const headers = { 'x-forwarded-for': `${'10.0.0.1, '.repeat(100)}192.0.2.7` };
  const [line] = await linesOf('owner', '/v1/fields', onBroker('orders'), 'POST', headers);
  expect(line).toMatchObject({ address: '127.0.0.1', forwarded_for: expect.stringMatching(/^….{246}192\.0\.2\.7$/) });
});
