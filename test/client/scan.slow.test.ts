/**
 * The client's reading of replies over a real connection: frames in any pieces, and nothing half-read taken for an end.
 */
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { Winnow, type ScanPage } from '../../src/client/client.js';
import type { ScanEnd } from '../../src/client/scan.js';

let server: Server | undefined;

afterEach(async () => {
  server?.closeAllConnections();
  await new Promise<void>((resolve) => (server === undefined ? resolve() : server.close(() => resolve())));
  server = undefined;
});

async function winnowAt(listener: RequestListener, more: object = {}): Promise<Winnow> {
  server = createServer(listener);
  await new Promise<void>((resolve) => server!.listen(0, '127.0.0.1', resolve));
  return new Winnow({ address: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`, ...more });
}

const REQUEST = {
  v: 1,
  source: { stream: 's', topic: 't' },
  partition_id: 0,
  filters: [{ id: 'f', filter_text: '{}' }],
};

function pageFrame(more: object = {}): object {
  return {
    frame: 'page',
    v: 1,
    id: 'f',
    partition_id: 0,
    generation: '',
    policy: { dialect: 'laser', digest: 'd' },
    examined: 3,
    matched: 1,
    rejected: 1,
    unevaluated_count: 1,
    dropped: 0,
    examined_bytes: 300,
    next_scan_offset: 3,
    safe_ack_offset: 2,
    stop: 'filled',
    unevaluated: [{ offset: 2, reason: 'invalid_json' }],
    records: [
      {
        offset: 0,
        id: '340282366920938463463374607431768211455',
        timestamp: '18446744073709551615',
        headers: [
          { key: 'größe', key_kind: 2, value: { kind: 'uint', value: '18446744073709551615' } },
          { key: 'AAE=', key_kind: 1, value: { kind: 'float', value: '-0.0' } },
        ],
        payload: Buffer.from('{"name":"Zoë"}').toString('base64'),
      },
      { offset: 2, timestamp: 5, header_block: 'AAE=', payload: '' },
    ],
    continuation: 'c',
    ...more,
  };
}

const END = { frame: 'end', filters: [{ id: 'f', stop: 'end_of_visible', continuation: 'c' }] };
const PROBLEM = {
  type: '',
  title: '',
  status: 503,
  code: 'unavailable',
  detail: 'Draining.',
  retryable: true,
  request_id: 'r',
};

/** Answers with frames, cut into pieces that end inside characters. */
function framesAs(frames: readonly object[], isWhole = true): RequestListener {
  return (_request, response) => {
    const bytes = Buffer.from(frames.map((frame) => `${JSON.stringify(frame)}\n`).join(''));
    for (let start = 0; start < bytes.length; start += 7) response.write(bytes.subarray(start, start + 7));
    if (isWhole) response.end();
    else response.write('{"frame":"pa', () => response.destroy());
  };
}

async function readAll(winnow: Winnow): Promise<{ pages: ScanPage[]; end: ScanEnd }> {
  const scan = winnow.scan(REQUEST);
  const pages: ScanPage[] = [];
  for (;;) {
    const next = await scan.next();
    if (next.done === true) return { pages, end: next.value };
    pages.push(next.value);
  }
}

describe('a scan', () => {
  it('gives pages with every number exact, and how it ended', async () => {
    const { pages, end } = await readAll(
      await winnowAt(framesAs([{ frame: 'begin', filters: [] }, pageFrame(), { frame: 'progress' }, END])),
    );
    const [first, second] = pages[0]!.records;
    expect(first).toMatchObject({ id: '340282366920938463463374607431768211455', timestamp: 2n ** 64n - 1n });
    expect([first!.json(), first!.header('größe')]).toEqual([{ name: 'Zoë' }, 2n ** 64n - 1n]);
    expect(first!.headers[1]).toEqual({ key: new Uint8Array([0, 1]), value: { kind: 'float', value: -0 } });
    expect(second).toMatchObject({ unevaluated: 'invalid_json', headerBlock: new Uint8Array([0, 1]) });
    expect(end).toEqual(END.filters);
  });

  it.each([
    ['ends without its last frame', framesAs([pageFrame()]), { name: 'ConnectionError', code: 'unavailable' }],
    ['is cut in a frame', framesAs([pageFrame()], false), { name: 'ConnectionError', code: 'unavailable' }],
    [
      'breaks off with an error frame',
      framesAs([pageFrame(), { frame: 'error', problem: PROBLEM, filters: [{ id: 'f', continuation: 'c' }] }]),
      { name: 'ServiceError', code: 'unavailable', filters: [{ id: 'f', continuation: 'c' }] },
    ],
  ] as const)('that %s is an error', async (_, listener, error) => {
    const scan = (await winnowAt(listener)).scan(REQUEST);
    expect((await scan.next()).done).toBe(false);
    await expect(scan.next()).rejects.toMatchObject(error);
  });

  it.each([
    ['another partition', { partition_id: 1 }],
    ['another generation', { generation: 'g2' }],
    ['counts that do not add up', { examined: 4 }],
    ['fewer records than it counts', { matched: 2, rejected: 0 }],
    ['a record past where it goes on', { next_scan_offset: 2 }],
    ['a record past what is safe', { safe_ack_offset: 1 }],
    ['a reason for a record that is not there', { unevaluated: [{ offset: 1, reason: 'invalid_json' }] }],
    ['offsets that fall', { records: [...(pageFrame() as { records: object[] }).records].reverse() }],
  ])('refuses a page with %s', async (_, more) => {
    const winnow = await winnowAt(framesAs([pageFrame(more), END]));
    await expect(winnow.scan(REQUEST).next()).rejects.toMatchObject({ name: 'ReplyError', code: 'backend' });
  });

  it('is cancelled at the service when its loop is left', async () => {
    let closed: () => void = () => undefined;
    const isClosed = new Promise<void>((resolve) => (closed = resolve));
    const winnow = await winnowAt((_request, response) => {
      response.write(`${JSON.stringify(pageFrame())}\n`);
      response.on('close', closed);
    });
    for await (const page of winnow.scan(REQUEST)) {
      expect(page.offsets).toEqual([0, 2]);
      break;
    }
    await isClosed;
  });
});

describe('a sparse scan', () => {
  const request = {
    ...REQUEST,
    segments: [],
    reply: 'records',
    filters: ['f', 'few', 'none', 'bad'].map((id) => ({ id, filter_text: '{}' })),
  } as const;
  const timer = {
    nowMs: () => 0,
    sleep: (_: number, over?: AbortSignal) => new Promise<void>((wake) => over ?? wake()),
  };
  const leftOut = { offset: 1, reason: 'too_large', filter_count: 1, ids: ['few'] };
  const paged = { id: 'f', stop: 'budget', next_scan_offset: 3, totals: { matched: 1, unevaluated_count: 1 } };
  const others = { count: 2, next_scan_offset: 9, matches: [{ id: 'few', matched: 2, offsets: [4, 8] }] };
  const end = { frame: 'end', filters: [paged], others, refused: [{ id: 'bad', problem: PROBLEM }] };
  const frames = [{ frame: 'left_out', records: [leftOut] }, pageFrame(), end];

  it('merges the pages and the last frame into one result', async () => {
    const result = await (await winnowAt(framesAs(frames))).scanSparse(request);
    expect(Object.fromEntries(result.matches)).toMatchObject({
      f: { count: 2, offsets: [0, 2], records: { length: 2 }, unevaluated: new Map([[2, 'invalid_json']]) },
      few: { count: 2, offsets: [4, 8] },
    });
    expect([[...result.stopped], [...result.refused], result.leftOut]).toEqual([
      [['f', paged]],
      [['bad', PROBLEM]],
      [leftOut],
    ]);
    expect(request.filters.map(({ id }) => result.nextScanOffset(id))).toEqual([3, 9, 9, undefined]);
    expect(() => result.nextScanOffset('other')).toThrow('no filter with the id "other"');
  });

  it.each([
    ['ends without its last frame', [pageFrame()], 'ConnectionError'],
    [
      'breaks off with an error frame',
      [pageFrame(), { frame: 'error', problem: PROBLEM, filters: [] }],
      'ServiceError',
    ],
  ])('that %s is repeated from its start, and fails if that never helps', async (_, broken, name) => {
    let requests = 0;
    const winnow = await winnowAt((...call) => framesAs(++requests === 2 ? frames : broken)(...call), { timer });
    expect((await winnow.scanSparse(request)).matches.get('f')!.offsets).toEqual([0, 2]);
    await expect(winnow.scanSparse(request)).rejects.toMatchObject({ name, retryable: true });
  });

  const withMatch = (match: object): object => ({ ...end, others: { ...others, matches: [match] } });
  it.each([
    ['is not sparse', [pageFrame(), { frame: 'end', filters: [paged] }]],
    ['lacks a filter', [pageFrame(), { ...end, refused: [] }]],
    ['lacks a page', [end]],
    ['repeats a page', [pageFrame(), pageFrame(), end]],
    ['has a page of a filter in `others`', [pageFrame(), pageFrame({ id: 'none' }), end]],
    ['names a filter twice', [pageFrame(), withMatch({ id: 'f', matched: 1, offsets: [4] })]],
    ['names an unknown filter', [pageFrame(), withMatch({ id: 'other', matched: 1, offsets: [4] })]],
    ['lacks an offset', [pageFrame(), withMatch({ id: 'few', matched: 2, offsets: [4] })]],
    ['has a match past its next offset', [pageFrame(), withMatch({ id: 'few', matched: 1, offsets: [9] })]],
  ])('refuses a reply that %s', async (_, reply) => {
    await expect((await winnowAt(framesAs(reply))).scanSparse(request)).rejects.toMatchObject({ name: 'ReplyError' });
  });

  it('is refused by scan(), whose pages would lack most matches', async () => {
    const sparse = { ...request, sparse: true };
    await expect((await winnowAt(framesAs(frames))).scan(sparse).next()).rejects.toThrow('scanSparse()');
  });
});

describe('a call', () => {
  it('shows who asks, waits as it is told, and asks again', async () => {
    const seen: (string | undefined)[] = [];
    const waits: number[] = [];
    const timer = {
      nowMs: () => 0,
      sleep: async (ms: number, signal?: AbortSignal): Promise<void> => {
        if (signal !== undefined) return new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
        waits.push(ms);
      },
    };
    const winnow = await winnowAt(
      ({ headers }, response) => {
        seen.push(headers.authorization, headers['winnow-shard'] as string);
        if (seen.length > 4) return response.end('{"engine":"kernel"}');
        return response.writeHead(503, { 'retry-after': '3' }).end(seen.length > 2 ? 'busy' : JSON.stringify(PROBLEM));
      },
      { token: 'k', shard: 'broker-1', timer },
    );
    expect(await winnow.capabilities()).toEqual({ engine: 'kernel' });
    expect(seen).toEqual(Array.from({ length: 3 }, () => ['Bearer k', 'broker-1']).flat());
    expect(waits).toEqual([3000, 3000]);
  });

  it('ends where the service stays silent', async () => {
    const timer = { nowMs: () => 0, sleep: () => Promise.resolve() };
    const winnow = await winnowAt(() => undefined, { timer });
    await expect(winnow.capabilities()).rejects.toMatchObject({ name: 'ConnectionError', retryable: true });
  });

  it('refuses an address that is none', () => {
    expect(() => new Winnow({ address: 'localhost:7373' })).toThrow('begins with http:// or https://');
  });
});
