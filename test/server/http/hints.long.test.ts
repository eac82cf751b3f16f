/** A wrong first filter is told so on every route (docs/contract/scan-protocol.md §2 "Hints"). */
import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { type ScanOptions, type SparseScanOptions, Winnow } from '../../../src/client/client.js';
import type { Warning } from '../../../src/api/warnings.js';
import { MSGPACK_FRAMES_TYPE, MSGPACK_TYPE } from '../../../src/server/http/accept.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { winnow } from '../../support/command.js';
import { ask, framesOfText, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { decodeMsgpackFrames } from '../../support/msgpack-frames.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

const RECORDS = Array.from({ length: 120 }, (_, n) => ({
  n,
  status: n % 10 === 0 ? '503' : '200',
  level: n % 3 === 0 ? 'error' : 'info',
  'detail-type': n % 2 === 0 ? 'A' : 'B',
  'id.port': n % 5 === 0 ? 53 : 80,
  headers: n % 4 === 0 ? {} : { host: 'a' },
  payload: { action: n % 4 === 0 ? 'opened' : 'closed' },
  code: n % 2 === 0 ? 500 - (n % 3) : String(500 - (n % 3)),
  user: { name: n % 3 === 0 ? 'bot' : 'ann' },
  ids: [String(n % 8)],
  type: n % 2 === 0 ? 'order.paid' : 'user.new',
  at: `2026-03-02T${String(n % 24).padStart(2, '0')}:30:00Z`,
  text: n % 6 === 0 ? 'an error here' : 'no errors',
  ...(n % 8 === 0 && { errorCode: 'Denied' }),
}));
type Row = (typeof RECORDS)[number];

/** The filter, the part of it that the hint replaces, the records that were meant, and the level in a view's check. */
const MISTAKES: [filter: string, part: string, isMeant: (row: Row) => boolean, level: string][] = [
  ['payload.action == "opened"', 'payload.action', (row) => row.payload.action === 'opened', 'mistake'],
  ['!has(headers.host)', 'headers.host', (row) => !('host' in row.headers), 'mistake'],
  ['detail-type == "A"', 'detail-type', (row) => row['detail-type'] === 'A', 'mistake'],
  ['id.port == 53', 'id.port', (row) => row['id.port'] === 53, 'mistake'],
  ['levle == "error"', 'levle', (row) => row.level === 'error', 'mistake'],
  ['status != 200', 'status != 200', (row) => row.status !== '200', 'mistake'],
  ['level == "ERROR"', 'level == "ERROR"', (row) => row.level === 'error', 'mistake'],
  ['code == 500', 'code == 500', (row) => Number(row.code) === 500, 'note'],
  ['7 in ids', '7 in ids', (row) => row.ids.includes('7'), 'note'],
  ['type == "order.*"', 'type == "order.*"', (row) => row.type.startsWith('order.'), 'note'],
  ['errorCode == null', 'errorCode == null', (row) => row.errorCode === undefined, 'note'],
  ['errorCode != "Denied"', 'errorCode != "Denied"', (row) => row.errorCode === undefined, 'note'],
  ['ids[-1] == "7"', 'ids[-1] == "7"', (row) => row.ids.at(-1) === '7', 'mistake'],
  ['levle == "error" || level == "info"', 'levle', () => true, 'mistake'],
  ['user.?nmae.orValue("") != "bot"', 'user.?nmae', (row) => row.user.name !== 'bot', 'mistake'],
  ['!has(erorCode)', 'erorCode', (row) => row.errorCode === undefined, 'mistake'],
  ['at >= "2026-03-02 20:00"', 'at >= "2026-03-02 20:00"', (row) => row.n % 24 >= 20, 'note'],
  [String.raw`text.matches("\berror\b")`, String.raw`"\berror\b"`, (row) => /\berror\b/.test(row.text), 'note'],
];

const STORED = { source: { stream: 'main', topic: 'events' }, broker: 'main' };
const READ = 'scan stream:*/* broker:*/*';
const KEYS = {
  owner: `${READ} admin filter:admin:*/*/* filter:write:*/*/* filter:read:*/*/* source:read:*/*/* offset:store:*/*/*`,
  other: READ,
  member: 'source:read:*/*/* filter:read:*/*/*',
};

const schemas = newFolder();
let broker: LogBroker;
let service: TestService;
let removeCatalog: () => Promise<void>;
let topics = 0;

beforeAll(async () => {
  broker = await LogBroker.start();
  broker.add('events', { partitions: 1 });
  broker.log('events', 0).append(RECORDS.map((row) => JSON.stringify(row)));
  writeUnder(schemas, '1.shop.Order.proto', 'syntax = "proto3"; package shop; message Order { string status = 2; }');
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  const keys = Object.entries(KEYS).map(
    ([key, grants]) => `${key} sha256:${createHash('sha256').update(key).digest('hex')} ${grants}`,
  );
  service = await serviceWith(
    {
      ...broker.env,
      WINNOW_BROKERS_MAIN: `kafka://${broker.address}`,
      WINNOW_AUTH_KEYS: keys.join(),
      WINNOW_POOL_WORKERS: '1',
      WINNOW_SCHEMAS_FOLDER: schemas,
    },
    { catalog },
  );
});
afterAll(async () => {
  await stopServices();
  broker.stop();
  await removeCatalog();
  removeFolders();
  vi.unstubAllEnvs();
});

async function post(path: string, body: object, key = 'owner', accept = 'application/json'): Promise<any[]> {
  const headers = { authorization: `Bearer ${key}`, accept };
  const { status, text } = await ask(service, { path, headers, body: JSON.stringify(body) });
  expect(status, text).toBe(200);
  return framesOfText(text);
}

const NDJSON = 'application/x-ndjson';
const where = (filter_text: string) => ({ dialect: 'cel', filter_text });
const entries = (...filters: string[]) => filters.map((filter, at) => ({ id: `f${at}`, ...where(filter) }));
const inline = (rows: readonly object[], topic = `inline-${topics++}`) => ({
  source: { stream: 'app', topic },
  partition_id: 0,
  segments: [{ records: rows.map((row, offset) => ({ offset, payload_text: JSON.stringify(row) })) }],
});

function scan(place: object, filters: object[], more: object = {}, key?: string): Promise<any[]> {
  const body = { v: 1, ...place, filters, reply: 'offsets', count: 1000, deadline_ms: 60_000, ...more };
  return post('/v1/scan', body, key, 'pages' in more ? NDJSON : undefined);
}

/** The texts of all warnings and hints in a reply, apart from a failed check against the topic's schema. */
function hintsIn(frames: any[]): string[] {
  return frames
    .flatMap((frame) => [frame, ...(frame.filters ?? [])])
    .flatMap((part): Warning[] => [...(part.warnings ?? []), ...(part.hints ?? [])])
    .filter(({ reason }) => reason !== 'not_checked')
    .map(({ hint }) => hint);
}

async function checkView(filter: string): Promise<Warning[]> {
  const [{ findings }] = await post('/v1/filters/check', { view: 'new', topic: 'events', ...where(filter) });
  return findings.filter(({ reason }: Warning) => reason !== 'idle_partitions');
}

async function groupWith(filter: string): Promise<string> {
  const group = `group-${topics++}`;
  const client = new Winnow({ address: service.address, token: 'owner', onWarning: () => undefined });
  const topic = client.stream(STORED.source.stream).topic('events', { broker: STORED.broker });
  await topic.consumerGroup(group).create({ filter: { dialect: 'cel', filter }, overrule: ['no_record_fits'] });
  return group;
}

it.each([
  ['record.time > timestamp("2026-01-01T00:00:00Z")', '`record.time`'],
  ['record.key == "a"', '`record.key`'],
  ['headers.trace == "a"', 'headers'],
])('a scan of more lines than it samples says that %s can match none', async (filter, member) => {
  const bytes = Buffer.from('{"n":1}\n'.repeat(2000)).toString('base64');
  const lines = { ...inline([]), segments: [{ format: 'ndjson', bytes }] };
  expect(hintsIn(await scan(lines, entries(filter)))).toEqual([
    `A line has no ${member}, only the fields of its payload.`,
  ]);
});

/** What each route says about a filter. */
const ROUTES: Record<string, (filter: string) => Promise<string[]>> = {
  page: async (filter) => hintsIn(await scan(inline(RECORDS), entries(filter))),
  stream: async (filter) => hintsIn(await scan(inline(RECORDS), entries(filter), { pages: 0, count: 7 })),
  sparse: async (filter) => hintsIn(await scan(inline(RECORDS), entries('n > 3', filter), { pages: 0, sparse: true })),
  broker: async (filter) => hintsIn(await scan({ ...STORED, partition_id: 0 }, entries(filter), { pages: 0 })),
  search: async (filter) => hintsIn(await post('/v1/search', { ...STORED, ...where(filter) }, 'owner', NDJSON)),
  async preview(filter) {
    const frames = await post('/v1/filters/preview', { ...inline(RECORDS), ...where(filter) });
    return [...(frames[0].hints ?? []), ...hintsIn([{ warnings: frames[0].warnings }])];
  },
  check: async (filter) => (await checkView(filter)).map(({ hint }) => hint),
  grep: (filter) => grep([filter], RECORDS.map((row) => `${JSON.stringify(row)}\n`).join('')),
};

async function grep(words: string[], input?: string): Promise<string[]> {
  const { error } = await winnow(['grep', ...words], input);
  return error.split('\n').filter((line) => line !== '');
}

const offerIn = (hints: string[]): string | undefined => /(?:did you mean|write) `([^`]+)`/i.exec(hints.join(' '))?.[1];

describe.each(MISTAKES)('%s', (filter, part, isMeant, level) => {
  it('gets an offer on every route, and that selects what was meant', async () => {
    const meant = RECORDS.filter(isMeant).map(({ n }) => n);
    const offsetsOf = async (text: string) => (await scan(inline(RECORDS), entries(text)))[0].offsets;
    expect(await offsetsOf(filter)).not.toEqual(meant);
    const offers: Record<string, string | undefined> = {};
    for (const [name, route] of Object.entries(ROUTES)) offers[name] = offerIn(await route(filter));
    // A scan's offer may differ, because it can't have a record's value.
    const likeOf = (name: string) => (['page', 'stream', 'sparse', 'broker'].includes(name) ? 'page' : 'preview');
    expect(offers).toEqual(Object.fromEntries(Object.keys(ROUTES).map((name) => [name, offers[likeOf(name)]])));
    for (const offer of [offers['page'], offers['preview']])
      expect(await offsetsOf(filter.replace(part, () => offer!))).toEqual(meant);
  });

  it(`is a ${level} in the check of a view`, async () => {
    expect([...new Set((await checkView(filter)).map((finding) => finding.level))]).toEqual([level]);
  });
});

it.each([
  'payload.payload.action == "merged"',
  'n > 5000',
  'errorCode == "Other"',
  'level == "error" && n < 50',
  'level != "info" && !(n > 500)',
  'level == null',
  'level == "error" || level == "ERROR"',
  '!has(refund) && user.?nick.orValue("") == ""',
  '!has(errorCode) || errorCode != "Denied"',
  'text.matches("error") && n / 7 > 2',
  'at >= "2026-03-02T20:00:00Z"',
])('the correct filter %s gets no hint on any route', async (filter) => {
  for (const [name, route] of Object.entries(ROUTES)) expect(await route(filter), name).toEqual([]);
});

it.each(['levle == "error"', 'status != 200', 'code == 500', 'errorCode != "Other"', 'levle == "error" || n == 1'])(
  'grep on a topic, also through the service, gives one hint for %s',
  async (filter) => {
    const offer = offerIn(await ROUTES['page']!(filter))!;
    vi.stubEnv('WINNOW_TOKEN', 'owner');
    for (const input of [[`kafka://${broker.address}/events`], ['main/events', '--address', service.address]]) {
      const said = await grep([filter, ...input]);
      expect(
        said.filter((line) => line.includes(offer)),
        said.join('\n'),
      ).toHaveLength(1);
    }
  },
);

describe('Protobuf records', () => {
  const ORDER = '\x12\x04paid';
  // A number in the field 10, and the order in the field 11.
  const ENVELOPE = `\x50\x07\x5a\x06${ORDER}`;

  /** The messages of a scan, a search, a preview, a check and `grep`. The last of the 20 records is `last`. */
  async function saidOf(text: string, payload: string, last: string): Promise<string[][]> {
    const topic = `orders-${topics++}`;
    broker.add(topic, { partitions: 1 });
    broker.log(topic, 0).append([...Array<string>(19).fill(payload), last]);
    const stored = { broker: 'main', source: { stream: 'main', topic } };
    const filter = { ...where(text), codec: 'protobuf', schema_refs: [1] };
    const [{ findings }] = await post('/v1/filters/check', { view: 'new', topic, ...filter });
    const flags = ['--codec', 'protobuf', '--schema-ref', '1', '--schemas', schemas];
    return [
      hintsIn(await scan({ ...stored, partition_id: 0 }, [{ id: 'f', ...filter }], { pages: 0 })),
      hintsIn(await post('/v1/search', { ...stored, ...filter }, 'owner', NDJSON)),
      (await post('/v1/filters/preview', { ...stored, ...filter }))[0].hints ?? [],
      hintsIn([{ warnings: findings.filter(({ level }: Warning) => level === 'mistake') }]),
      await grep([text, `kafka://${broker.address}/${topic}`, ...flags]),
    ];
  }

  it.each(['status == "paid"', 'status != "paid"'])(
    'of another message get a hint for %s on every route',
    async (text) => {
      const hint = expect.stringMatching(/`shop.Order` declares none of the fields in 19 of 20 \w+ records/);
      expect(await saidOf(text, ENVELOPE, '')).toEqual(Array.from({ length: 5 }, () => [hint]));
    },
  );

  it.each([
    ['are empty', '', ''],
    ['have a declared field behind unknown ones', ENVELOPE + ORDER, ENVELOPE + ORDER],
    ['have a declared field only once', ENVELOPE, ORDER],
  ])('that %s get none', async (_name, payload, last) => {
    expect((await saidOf('status != "open"', payload, last)).flat()).toEqual([]);
  });
});

describe("no reply of a scan quotes a record's value", () => {
  const SECRETS = Array.from({ length: 120 }, (_, n) => ({
    card: `4111 1111 ${7000 + n}`,
    pin: 907_000 + n,
    code: 'Qz7      ',
    owner: 'Zebediah',
    kind: 'order.zq7',
    born: '1987-06-05',
    tags: ['zq7'],
    nested: '{"zq":"7777"}',
    balances: { Zebediah: { amount: 1 } },
    by: { 'zq7@example.com': { state: 'a' }, '4111111111117000': { state: 'b' } },
  }));

  it.each([
    'int(card) > 0',
    'card > 0',
    'pin == "1"',
    'code == "Qz7"',
    'owner == "zebediah"',
    'kind == "order.*"',
    'born > now',
    'tags == "a"',
    'nested.a == 1',
    'by.state == "a"',
    'amount > 3',
    'crad == "a"',
    'crad == "a" || pin > 0',
    'balances.Ada.amount != 1',
  ])('in a hint about %s, also to another shard', async (filter) => {
    const sent = inline(SECRETS);
    const other = { ...inline([{}], sent.source.topic), partition_id: 1 };
    const frames = [...(await scan(sent, entries(filter))), ...(await scan(other, entries(filter), { pages: 0 }))];
    const texts = hintsIn(frames).map((hint) => hint.replaceAll('"Qz7"', ''));
    expect(texts).not.toEqual([]);
    expect(texts.join()).not.toMatch(/4111|907\d|z7 |Zebediah|zq7|1987|7777/);
  });

  it('in the warning about text in place of base64', async () => {
    const place = { ...inline([]), segments: [{ records: [{ offset: 0, key: 'order777', payload_text: '{}' }] }] };
    const hints = hintsIn(await scan(place, entries('record.key == "order111"')));
    expect(hints).toEqual([expect.stringContaining('key_text')]);
    expect(hints[0]).not.toContain('777');
  });
});

describe("a scan's warnings never have a hint", () => {
  // The repeated item gets a warning, and the other case gets a hint.
  const filters = entries('level == "ERROR" && n in [1, 1]');
  const WARNINGS = [expect.objectContaining({ reason: 'in_repeated_item' })];
  const HINTS = [expect.objectContaining({ reason: 'no_record_fits', hint: expect.stringContaining('"error"') })];
  const FROM_BROKER = { ...STORED, partition_id: 0 };

  describe.each(['records', 'offsets', 'count'])('with the reply %s', (reply) => {
    it.each([
      ['a page', '/v1/scan', inline(RECORDS)],
      ['a stream', '/v1/scan/stream', { ...inline(RECORDS), pages: 0 }],
      ['a sparse stream', '/v1/scan/stream', { ...inline(RECORDS), pages: 0, sparse: true }],
      ['a page from a broker', '/v1/scan', FROM_BROKER],
      ['a stream from a broker', '/v1/scan/stream', { ...FROM_BROKER, pages: 0 }],
    ])('in %s, as JSON and as MessagePack', async (_name, path, request) => {
      const body = JSON.stringify({ v: 1, ...request, filters, reply, deadline_ms: 60_000 });
      const [json, msgpack] = 'pages' in request ? [NDJSON, MSGPACK_FRAMES_TYPE] : ['application/json', MSGPACK_TYPE];
      for (const accept of [json, msgpack]) {
        const headers = { authorization: 'Bearer owner', 'content-type': 'application/json', accept };
        const response = await fetch(service.address + path, { method: 'POST', headers, body });
        const frames: any[] =
          accept === msgpack ? decodeMsgpackFrames(await response.bytes()) : framesOfText(await response.text());
        const parts = frames.flatMap((frame) => [frame, ...(frame.filters ?? [])]);
        expect(
          parts.flatMap((part) => part.warnings ?? []),
          accept,
        ).toEqual(WARNINGS);
        expect(
          parts.flatMap((part) => part.hints ?? []),
          accept,
        ).toEqual(HINTS);
      }
    });
  });

  it("in the client's results", async () => {
    const client = new Winnow({ address: service.address, token: 'owner' });
    for (const place of [inline(RECORDS), FROM_BROKER]) {
      const pages = [];
      for await (const page of client.scan({ v: 1, ...place, filters } as ScanOptions)) pages.push(page);
      expect([pages[0]!.warnings, pages[0]!.hints]).toEqual([WARNINGS, HINTS]);
    }
    const { warnings, hints } = await client.scanSparse({ v: 1, ...inline(RECORDS), filters } as SparseScanOptions);
    expect([warnings.get('f0'), hints.get('f0')]).toEqual([WARNINGS, HINTS]);
  });
});

describe('the sample of a scan', () => {
  const MISSPELT = entries('levle == "error"');
  const TOLD = [expect.stringContaining('`level`')];

  it('goes on over small scans, and raises no alarm before it is large enough', async () => {
    const said: string[][] = [];
    for (const row of RECORDS.slice(0, 17)) said.push(hintsIn(await scan(inline([row], 'trickle'), MISSPELT)));
    expect(said).toEqual([...Array.from({ length: 15 }, () => []), TOLD, TOLD]);
  });

  it('takes a rare field for no mistake', async () => {
    const rare = entries('refund.reason == "late"');
    expect(hintsIn(await scan(inline(RECORDS.slice(0, 50), 'rare'), rare))).toEqual([]);
    expect(hintsIn(await scan(inline([{ refund: { reason: 'other' } }], 'rare'), rare))).toEqual([]);
    expect(hintsIn(await scan(inline(RECORDS, 'rare'), rare))).toEqual([]);
    expect(hintsIn(await scan(inline(RECORDS), rare))).toEqual([expect.stringContaining('`refund')]);
  });

  it.each(['refund.reason == "late"', 'headers.refund == "late"', 'level == refund'])(
    'raises no alarm about %s if it lacks some of the records',
    async (filter) => {
      const many = Array.from({ length: 1100 }, (_, n) => RECORDS[n % RECORDS.length]!);
      expect(hintsIn(await scan(inline(many), entries(filter)))).toEqual([]);
      const topic = `whole-${topics++}`;
      expect(hintsIn(await scan(inline(RECORDS, topic), entries(filter)))).toHaveLength(1);
      expect(hintsIn(await scan(inline([{ refund: { reason: 'other' } }], topic), entries(filter)))).toEqual([]);
    },
  );

  it('takes no record from beyond `until`', async () => {
    broker.add('timed', { partitions: 1 });
    const values = (code: unknown): string[] => Array.from({ length: 20 }, () => JSON.stringify({ code }));
    broker.log('timed', 0).append(values(500), { each: { timestamp: 1000 } });
    broker.log('timed', 0).append(values('500'), { each: { timestamp: 3000 } });
    const place = { broker: 'main', source: { stream: 'main', topic: 'timed' } };
    const hintsWith = async (filter: string, more: object) => [
      hintsIn(await scan({ ...place, partition_id: 0 }, entries(filter), { pages: 0, ...more })).length,
      hintsIn(await post('/v1/search', { ...place, ...where(filter), ...more }, 'owner', NDJSON)).length,
    ];
    expect(await hintsWith('code == 500', { until: { timestamp: 2_000_000 } })).toEqual([0, 0]);
    expect(await hintsWith('code >= 500', {})).toEqual([1, 1]);
  });

  it('takes no record of an aborted or open transaction', async () => {
    broker.add('doubtful', { partitions: 1 });
    const log = broker.log('doubtful', 0);
    const values = (code: unknown): string[] => Array.from({ length: 20 }, () => JSON.stringify({ code }));
    log.append(values('500'), { producer: 7 });
    log.endTransaction(7, 'abort');
    log.append(values(500));
    log.append(values('500'), { producer: 8 });
    const place = { broker: 'main', source: { stream: 'main', topic: 'doubtful' } };
    const hintsFor = async (filter: string) => [
      hintsIn(await scan({ ...place, partition_id: 0 }, entries(filter), { pages: 0 })).length,
      hintsIn(await post('/v1/search', { ...place, ...where(filter) }, 'owner', NDJSON)).length,
    ];
    expect(await hintsFor('code == 500')).toEqual([0, 0]);
    log.endTransaction(8, 'commit');
    expect(await hintsFor('code >= 500')).toEqual([1, 1]);
  });

  it('is cached for one caller and one topic', async () => {
    const hintsAfter = async (topic: string, key: string) =>
      hintsIn(await scan(inline([{}], topic), MISSPELT, {}, key));
    await scan(inline(RECORDS, 'mine'), MISSPELT);
    expect(await hintsAfter('mine', 'owner')).toEqual(TOLD);
    expect(await hintsAfter('mine', 'other')).toEqual([]);
    expect(await hintsAfter('theirs', 'owner')).toEqual([]);
  });

  it('explains no lack of matches if later records match', async () => {
    await scan(inline(RECORDS, 'corrected'), MISSPELT);
    const [page] = await scan(inline([{ levle: 'error' }], 'corrected'), MISSPELT);
    expect([page.offsets, page.warnings, page.hints]).toEqual([[0], undefined, undefined]);
  });

  it("gives hints about a group's filter only to a caller that may read that filter and all records", async () => {
    const filters = [{ id: 'g', group: await groupWith('levle == "error"') }];
    const hintsFor = async (key: string) => hintsIn(await scan({ ...STORED, partition_id: 0 }, filters, {}, key));
    expect([await hintsFor('owner'), await hintsFor('other'), await hintsFor('member')]).toEqual([TOLD, [], []]);
  });

  it("reaches a group's reader through onWarning", async () => {
    const group = await groupWith('status != 200');
    const hints: string[] = [];
    const client = new Winnow({ address: service.address, token: 'owner', onWarning: ({ hint }) => hints.push(hint) });
    const topic = client.stream(STORED.source.stream).topic('events', { broker: STORED.broker });
    await using reader = topic.consumerGroup(group).reader().partition(0).build();
    await reader.nextPage();
    expect(hints).toEqual([expect.stringContaining('double(status)')]);
  });

  it('covers only a few of 1,000 new filters in one scan, and the others in later scans', async () => {
    const filters = entries(...Array.from({ length: 1000 }, (_, n) => `status != ${n}`));
    const warned = async (): Promise<string[]> => {
      const [begin] = await scan(inline(RECORDS.slice(0, 16), 'many'), filters, {
        pages: 0,
        sparse: true,
        reply: 'count',
      });
      return begin.filters.map(({ id }: { id: string }) => id);
    };
    const [first, second] = [await warned(), await warned()];
    // On a busy machine, the time for sampling may end before the eighth filter.
    for (const ids of [first, second]) expect(ids.length).toSatisfy((count: number) => count >= 1 && count <= 8);
    expect(first.filter((id) => second.includes(id))).toEqual([]);
  });
});
