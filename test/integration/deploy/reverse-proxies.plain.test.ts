/**
 * The HTTP contract's promises on refusals, cancellation, streams, ETags and large uploads, through each proxy of
 * docs/operating/reverse-proxy.md. The same tests without a proxy are the control.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { pack } from 'msgpackr';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { blocksOf } from '../../docs/pages.js';
import { freePorts } from '../../support/free-ports.js';
import {
  eventually,
  framesOfText,
  scanBody,
  serviceWith,
  stat,
  stopServices,
  type TestService,
} from '../../support/http-service.js';
import { HttpTls } from '../../support/http-tls.js';
import { shippedConfig, startHaproxy } from './haproxy.js';
import { Host, run } from './host.js';
import { begin, type Endpoint, readWhole, send } from './http-caller.js';
import { startNginx } from './nginx.js';

const MIB = 1024 * 1024;
const tls = new HttpTls();
const NGINX_LINES = blocksOf('docs/operating/reverse-proxy.md').find(({ file }) => file === 'winnow-nginx.conf')!.text;
const BUSY = { 'winnow-shard': 'busy' };

/** Compares each pair of 300 numbers in each of 20,000 records, so it runs until it is cancelled or its deadline. */
const SLOW_SCAN = scanBody({
  segments: [{ format: 'ndjson', store: 'data', path: 'slow.ndjson' }],
  filters: [{ id: 'f', dialect: 'cel', filter_text: 'a.exists(x, a.exists(y, x + y < 0))' }],
});

/** Posts a file and prints the status. urllib reads the reply only after it has sent the whole body. */
const POST_WITH_URLLIB = `
import ssl, sys, urllib.request as web
url, file, *ca = sys.argv[1:]
opener = web.build_opener(web.ProxyHandler({}), web.HTTPSHandler(context=ssl.create_default_context(cafile=(ca or [None])[0])))
try: print(opener.open(web.Request(url, open(file, 'rb').read(), {'content-type': 'application/json', 'winnow-shard': 'busy'})).status)
except web.HTTPError as refusal: print(refusal.status)`;

let service: TestService;

beforeAll(async () => {
  writeFileSync(join(tls.folder, 'slow.ndjson'), `{"a":[${Array(300).fill(1)}]}\n`.repeat(20_000));
  service = await serviceWith({
    WINNOW_AUTH_ALLOW_ANONYMOUS: 'true',
    WINNOW_STORES_DATA: tls.folder,
    WINNOW_CATALOG_FILE: join(tls.folder, 'catalog.db'),
    WINNOW_ADMISSION_SCANS_PER_SHARD: '1',
    WINNOW_ADMISSION_QUEUE_PER_SHARD: '0',
  });
});
afterAll(stopServices);

async function behindHaproxy(isHttp2: boolean, replica: TestService = service): Promise<Endpoint> {
  const [port] = (await freePorts(1)) as [number];
  const replicas = { REPLICA_0: '127.0.0.1', REPLICA_1: '127.0.0.1', HTTP_PORT: `${replica.port}` };
  await startHaproxy(
    shippedConfig('http.cfg'),
    { ...replicas, HTTPS_PORT: `${port}`, SERVER_PEM: tls.server.both },
    port,
  );
  return { address: `https://127.0.0.1:${port}`, ca: tls.ca.cert, isHttp2 };
}

async function behindNginx(location: string, replica: TestService = service): Promise<Endpoint> {
  const [port] = (await freePorts(1)) as [number];
  await startNginx(location.replace(':7373', `:${replica.port}`), port);
  return { address: `http://127.0.0.1:${port}` };
}

/** At its defaults, nginx takes at most 1 MiB, and passes a request on only when it has the whole body. */
const NGINX_DEFAULTS = {
  name: 'nginx at its defaults',
  start: () => behindNginx('location / { proxy_pass http://127.0.0.1:7373; }'),
};
const STREAMING_UPLOADS = [
  { name: 'no proxy', start: async (): Promise<Endpoint> => ({ address: service.address }) },
  { name: 'HAProxy and HTTP/1.1', start: () => behindHaproxy(false) },
  { name: 'HAProxy and HTTP/2', start: () => behindHaproxy(true) },
  { name: "nginx with the manual's lines", start: () => behindNginx(NGINX_LINES) },
];

/** Returns about `bytes` of JSON lines, of which only the last one matches `scanBody`'s filter. */
function linesOf(bytes: number): { lines: Buffer; lastOffset: number } {
  const lastOffset = Math.floor(bytes / 1024);
  return { lines: Buffer.from(`${`{"b":"${'x'.repeat(1015)}"}\n`.repeat(lastOffset)}{"a":1}\n`), lastOffset };
}

/** Returns a scan of exactly `bytes`, since JSON may end with spaces. */
function scanOfSize(bytes: number): string {
  return scanBody().padEnd(bytes);
}

const runningScans = (): Promise<number> => stat(service, 'winnow_scans_running');

/** Keeps the only slot of the shard "busy" until the test ends, with a scan whose body never comes. */
async function fillBusyShard(): Promise<void> {
  const { upload, leave } = begin({ address: service.address }, 'POST', '/v1/scan', {
    ...BUSY,
    expect: '100-continue',
  });
  await once(upload, 'continue');
  onTestFinished(async () => {
    leave();
    await eventually(async () => (await runningScans()) === 0);
  });
}

async function expectQuietShardsServed(endpoint: Endpoint): Promise<void> {
  const scans = ['one', 'two'].map((shard) =>
    send(endpoint, 'POST', '/v1/scan', scanBody(), { 'winnow-shard': shard }),
  );
  for (const { status, text } of await Promise.all(scans)) {
    expect([status, JSON.parse(text).records?.length], text).toEqual([200, 2]);
  }
}

describe.each([...STREAMING_UPLOADS, NGINX_DEFAULTS])('with $name', ({ name, start }) => {
  const uploadBytes = name === NGINX_DEFAULTS.name ? MIB : 8 * MIB;

  it("refuses a busy shard's uploads with a problem and Retry-After, and serves other shards", async () => {
    const endpoint = await start();
    await fillBusyShard();
    for (const bytes of [1000, 300_000, uploadBytes]) {
      const { status, headers, text } = await send(endpoint, 'POST', '/v1/scan', scanOfSize(bytes), BUSY);
      expect([status, headers['content-type']]).toEqual([429, 'application/problem+json']);
      expect(Number(headers['retry-after'])).toBeGreaterThanOrEqual(1);
      expect(JSON.parse(text)).toMatchObject({ code: 'capacity_exhausted', retryable: true });
      await expectQuietShardsServed(endpoint);
    }
  });

  it("gets a refusal to curl and to Python's urllib", async () => {
    const endpoint = await start();
    await fillBusyShard();
    const host = new Host();
    host.write('scan.json', scanOfSize(uploadBytes));
    const { address, ca, isHttp2 } = endpoint;
    const curl = ['curl', '-sS', '--noproxy', '*', isHttp2 ? '--http2' : '--http1.1', ...(ca ? ['--cacert', ca] : [])];
    const post = ['-H', 'content-type: application/json', '-H', 'winnow-shard: busy', '--data-binary', '@scan.json'];
    // curl waits for "100 Continue" before a large body, unless the header is turned off.
    for (const flags of [[], ['-H', 'expect:']]) {
      const text = await run([...curl, ...post, ...flags, `${address}/v1/scan`], { cwd: host.root });
      expect(JSON.parse(text)).toMatchObject({ status: 429 });
      await expectQuietShardsServed(endpoint);
    }
    const python = ['python3', '-c', POST_WITH_URLLIB, `${address}/v1/scan`, 'scan.json', ...(ca ? [ca] : [])];
    expect(await run(python, { cwd: host.root })).toBe('429\n');
  });

  it('cancels a scan whose caller leaves before the reply', async () => {
    const endpoint = await start();
    const slices = await stat(service, 'winnow_slice_seconds');
    const { upload, leave } = begin(endpoint, 'POST', '/v1/scan');
    upload.end(SLOW_SCAN);
    await eventually(async () => (await stat(service, 'winnow_slice_seconds')) > slices);
    expect(await runningScans()).toBe(1);
    leave();
    await expectCancelled();
  });

  it('passes frames on while the scan runs, and cancels the scan when its reader leaves', async () => {
    const { upload, reply, leave } = begin(await start(), 'POST', '/v1/scan/stream');
    upload.end(SLOW_SCAN);
    const lines = createInterface((await reply).body).on('error', () => undefined);
    const [first] = await once(lines, 'line');
    expect(JSON.parse(first)).toMatchObject({ frame: 'begin' });
    expect(await runningScans()).toBe(1);
    leave();
    await expectCancelled();
  });

  it('takes back the ETag that a caller has received, until the object changes', async () => {
    const endpoint = await start();
    // A proxy must not decode the slash in this name.
    const path = `/v1/groups/shop/orders/${encodeURIComponent(`group/${name}`)}`;
    expect((await send(endpoint, 'PUT', path, '{}')).status).toBeLessThan(300);
    for (const encoding of ['identity', 'gzip']) {
      const accept = { 'accept-encoding': encoding };
      const etag = (await send(endpoint, 'GET', path, '', accept)).headers.etag!;
      expect(etag.startsWith('W/')).toBe(encoding === 'gzip' && name.includes('HAProxy'));
      const read = () => send(endpoint, 'GET', path, '', { ...accept, 'if-none-match': etag });
      const change = (value: string) => {
        const filter = JSON.stringify({ dialect: 'cel', filter_text: `a == "${encoding}-${value}"` });
        return send(endpoint, 'PUT', `${path}/filter?replace=true`, filter, { ...accept, 'if-match': etag });
      };
      expect((await read()).status).toBe(304);
      expect((await change('first')).status).toBe(200);
      expect((await change('second')).status).toBe(409);
      expect((await read()).status).toBe(200);
    }
  });

  it('delivers every match of an upload without a length, in a stream of many pages', async () => {
    const bytes = btoa(`{"a":"${'x'.repeat(200)}"}\n{"b":1}\n`.repeat(3000));
    const exchange = begin(await start(), 'POST', '/v1/scan', { 'accept-encoding': 'gzip' });
    exchange.upload.write(scanBody({ segments: [{ format: 'ndjson', bytes }], pages: 0 }));
    exchange.upload.end();
    const frames = framesOfText((await readWhole(exchange)).text);
    const offsets = frames.flatMap(({ records = [] }) => (records as { offset: number }[]).map(({ offset }) => offset));
    expect(offsets).toEqual(Array.from({ length: 3000 }, (_, at) => 2 * at));
    expect(frames.at(-1)).toMatchObject({ frame: 'end' });
  });
});

/** The scan's deadline is 60 s away, so only its cancellation can free the slot in half that time. */
async function expectCancelled(): Promise<void> {
  await expect.poll(runningScans, { timeout: 30_000 }).toBe(0);
}

describe.each(STREAMING_UPLOADS)('with $name', ({ start }) => {
  it.each([
    ['POST', '/v1/scan', 429],
    ['POST', '/v1/unknown', 404],
    ['PUT', `/v1/groups/shop/orders/${'n'.repeat(800)}`, 400],
    ['GET', '/livez', 200],
  ])('loses no scan after a caller gives up its %s at an early reply (%#)', async (method, path, status) => {
    const endpoint = await start();
    await fillBusyShard();
    for (let round = 0; round < 5; round++) {
      const exchange = begin(endpoint, method, path, { ...BUSY, 'content-length': '300000' });
      exchange.upload.write(scanOfSize(60_000));
      const reply = await exchange.reply;
      expect(reply.status).toBe(status);
      // curl 7.88 ends an HTTP/2 stream like this, although it has announced more bytes.
      if (endpoint.isHttp2) await new Promise((resolve) => exchange.upload.end(resolve));
      else exchange.leave();
      await expectQuietShardsServed(endpoint);
    }
  });

  it('scans a MessagePack body of 64 MiB to its last record', async () => {
    const { lines, lastOffset } = linesOf(64 * MIB);
    const body = pack({
      ...JSON.parse(scanBody({ reply: 'offsets' })),
      segments: [{ format: 'ndjson', bytes: lines }],
    });
    const headers = { 'content-type': 'application/msgpack', accept: 'application/json' };
    const { text } = await send(await start(), 'POST', '/v1/scan', body, headers);
    expect(JSON.parse(text)).toMatchObject({ offsets: [lastOffset] });
  });

  it('takes a JSON body at the limit, and names the limit for one more byte', async () => {
    const endpoint = await start();
    expect((await send(endpoint, 'POST', '/v1/scan', scanOfSize(8 * MIB))).status).toBe(200);
    const { text } = await send(endpoint, 'POST', '/v1/scan', scanOfSize(8 * MIB + 1));
    expect(JSON.parse(text)).toMatchObject({ status: 413, code: 'too_large', limit: 8 * MIB });
  });
});

it('lets an HTTP/2 caller upload 1 MiB to HAProxy in one round trip', async () => {
  const session = connect((await behindHaproxy(true)).address, { ca: readFileSync(tls.ca.cert) });
  onTestFinished(() => session.destroy());
  const [{ initialWindowSize }] = await once(session, 'remoteSettings');
  expect(initialWindowSize).toBeGreaterThanOrEqual(MIB);
});

it("gets nginx's own 413 for a body over 1 MiB without the manual's lines", async () => {
  const { status, headers } = await send(await NGINX_DEFAULTS.start(), 'POST', '/v1/scan', scanOfSize(MIB + 1));
  expect([status, headers['content-type']]).toEqual([413, 'text/html']);
});

it.each<[string, (replica: TestService) => Promise<Endpoint>]>([
  ['HAProxy', (replica) => behindHaproxy(false, replica)],
  ["nginx with the manual's lines", (replica) => behindNginx(NGINX_LINES, replica)],
  ['nginx at its defaults', (replica) => behindNginx('location / { proxy_pass http://127.0.0.1:7373; }', replica)],
])(
  'behind %s, a service at its defaults answers only health checks, and one with keys serves',
  async (_name, start) => {
    const keyless = await serviceWith({});
    const endpoint = await start(keyless);
    const { status, text } = await send(endpoint, 'POST', '/v1/scan', scanBody());
    expect([status, JSON.parse(text).detail]).toEqual([403, expect.stringContaining('auth.allow_anonymous')]);
    expect((await send(endpoint, 'GET', '/readyz')).status).toBe(200);
    expect((await send(keyless, 'POST', '/v1/scan', scanBody())).status).toBe(200);

    const hash = createHash('sha256').update('key').digest('hex');
    const guarded = await start(await serviceWith({ WINNOW_AUTH_KEYS: `a sha256:${hash} searcher:*/*` }));
    expect((await send(guarded, 'POST', '/v1/scan', scanBody(), { authorization: 'Bearer key' })).status).toBe(200);
  },
);
