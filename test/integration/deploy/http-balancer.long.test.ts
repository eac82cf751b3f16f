/** config/deploy/haproxy/http.cfg in a real HAProxy, before two replicas. TLS is mutual on both sides of it. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { connect } from 'node:http2';
import { Agent, createServer } from 'node:https';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { createGunzip } from 'node:zlib';
import { expect, it, onTestFinished, vi } from 'vitest';
import { issueIdentity, makeIdentity, revocationList } from '../../support/certificates.js';
import { winnow } from '../../support/command.js';
import { freePorts } from '../../support/free-ports.js';
import { framesOfText, scanBody } from '../../support/http-service.js';
import { askSecurely, HttpTls } from '../../support/http-tls.js';
import { findHaproxy } from '../../support/installed.js';
import { releaseTest } from '../../support/release-test.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { REPLICA_HOSTS, shippedConfig, startHaproxy } from './haproxy.js';
import { Host, run, serve, type Service, type Variables } from './host.js';

const tls = new HttpTls();
const TRUSTED = tls.showing(tls.client);
const OWN = issueIdentity(tls.folder, 'replica', '/CN=replica', tls.ca, ['winnow.example']);
const PATIENCE = { timeout: 60_000, interval: 100 };

/** Every second record matches. */
function scanOf(records: number, more: object = {}): string {
  const lines = `{"a":"${'x'.repeat(500)}"}\n{"b":1}\n`.repeat(records / 2);
  return scanBody({ segments: [{ format: 'ndjson', bytes: btoa(lines) }], pages: 0, count: 100, ...more });
}

async function startBalancer(variables: Variables = {}) {
  const [port, replicaPort] = (await freePorts(2)) as [number, number];
  const files = { SERVER_PEM: tls.server.both, CALLER_CA: tls.ca.cert, REPLICA_CA: tls.ca.cert };
  const given = { HTTPS_PORT: `${port}`, HTTP_PORT: `${replicaPort}`, CLIENT_PEM: tls.client.both, ...files };
  const haproxy = await startHaproxy(shippedConfig('http.cfg'), { ...given, ...variables }, port);
  const host = new Host();
  const startReplica = async (at: number, settings: Variables = {}): Promise<Service> => {
    await haproxy.expectReplica(at, 'DOWN');
    const own = { WINNOW_HTTP_TLS_CERT: OWN.cert, WINNOW_HTTP_TLS_KEY: OWN.key, WINNOW_HTTP_TLS_CA: tls.ca.cert };
    const place = { WINNOW_HTTP_HOST: REPLICA_HOSTS[at]!, WINNOW_HTTP_PORT: `${replicaPort}` };
    const options = host.withWinnow({
      ...TEST_SETTINGS,
      WINNOW_AUTH_ALLOW_ANONYMOUS: 'true',
      ...own,
      ...place,
      ...settings,
    });
    const replica = await serve(['winnow', 'serve'], options);
    onTestFinished(() => void replica.process.kill('SIGKILL'));
    await haproxy.expectReplica(at, 'UP');
    return replica;
  };
  return { address: `https://127.0.0.1:${port}`, haproxy, replicaPort, startReplica };
}

/** Returns the decoded reply to a scan over HTTP/2. */
async function replyOverHttp2(address: string, body: string, encoding: string): Promise<Readable> {
  const session = connect(address, TRUSTED);
  onTestFinished(() => session.destroy());
  const headers = { 'content-type': 'application/json', 'accept-encoding': encoding };
  const stream = session.request({ ':method': 'POST', ':path': '/v1/scan', ...headers }).end(body);
  const [reply] = await once(stream, 'response');
  expect([reply[':status'], reply['content-encoding'] ?? 'identity']).toEqual([200, encoding]);
  return encoding === 'gzip' ? stream.pipe(createGunzip()) : stream;
}

/** Restarts the replicas in turn, while callers that never retry keep scanning. Stops at a failure, and returns all. */
async function failuresOfRestarts(drainTime: string, restarted: readonly number[]): Promise<string[]> {
  const { address, startReplica } = await startBalancer();
  const start = (at: number): Promise<Service> => startReplica(at, { WINNOW_HTTP_DRAIN_TIME: drainTime });
  const replicas = await Promise.all([0, 1].map(start));
  const agent = new Agent({ keepAlive: true, ...TRUSTED });
  onTestFinished(() => agent.destroy());
  const failures: string[] = [];
  let [isOver, scans] = [false, 0];
  const call = async (records: number): Promise<void> => {
    const body = scanOf(records);
    for (; ; scans++) {
      if (isOver) return;
      try {
        const { status, text } = await askSecurely(`${address}/v1/scan`, { agent }, body);
        expect(status).toBe(200);
        const frames = framesOfText(text);
        expect(frames.at(-1)).toMatchObject({ frame: 'end', filters: [{ stop: 'end_of_visible' }] });
        expect(frames.flatMap((frame) => frame['records'] ?? []).length).toBe(records / 2);
      } catch (thrown) {
        failures.push((thrown as Error).message);
      }
    }
  };
  // The largest bodies have 4 MB.
  const callers = [2, 200, 2000, 12_000].map(call);
  for (const at of restarted) {
    const before = scans;
    await vi.waitFor(() => expect(scans).toBeGreaterThan(before + 20), PATIENCE);
    expect(await replicas[at]!.stop()).toBe(0);
    if (failures.length > 0) break;
    replicas[at] = await start(at);
  }
  isOver = true;
  await Promise.all(callers);
  return failures;
}

it('fails no scan in a rolling restart', async () => {
  expect(await failuresOfRestarts('8s', [0, 1])).toEqual([]);
});

releaseTest('fails scans in the same restart without http.drain_time', async () => {
  expect(await failuresOfRestarts('0s', [0, 1, 0, 1, 0, 1])).not.toEqual([]);
});

it('passes each frame on over HTTP/2 before the next one is written, also with gzip', async () => {
  const { address, haproxy, replicaPort } = await startBalancer();
  let scan!: ServerResponse;
  const replica = createServer(tls.showing(OWN), (request, reply) => {
    if (request.resume().url === '/readyz') reply.end();
    else (scan = reply.setHeader('content-type', 'application/x-ndjson')).flushHeaders();
  });
  await haproxy.expectReplica(0, 'DOWN');
  await once(replica.listen(replicaPort, REPLICA_HOSTS[0]), 'listening');
  onTestFinished(() => void replica.close());
  await haproxy.expectReplica(0, 'UP');
  const version = /version (\S+)/.exec(await run([findHaproxy()!, '-v']))![1]!;
  // An older HAProxy keeps the last bits of its compressor's output.
  const holdsEnd = version.localeCompare('2.8.1', 'en', { numeric: true }) < 0;
  for (const encoding of ['identity', 'gzip']) {
    let [sent, seen] = ['', ''];
    const reply = (await replyOverHttp2(address, '{}', encoding)).on('data', (chunk) => (seen += chunk));
    for (let at = 0; at < 30; at++) {
      const frame = `${JSON.stringify({ frame: 'page', text: 'abc'.repeat(at ** 3), at })}\n`;
      scan.write(frame);
      sent += frame;
      while (sent.length - seen.length > (holdsEnd && encoding === 'gzip' ? 16 : 0)) await once(reply, 'data');
    }
    scan.end();
    await once(reply, 'end');
    expect(seen).toBe(sent);
  }
});

it.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'refuses a caller of %s without a good certificate, also in a resumed session',
  async (maxVersion) => {
    const expired = makeIdentity(tls.folder, 'expired', -1);
    const authorities = join(tls.folder, 'two.crt');
    writeFileSync(authorities, Buffer.concat([tls.ca, expired].map(({ cert }) => readFileSync(cert))));
    const { address } = await startBalancer({ CALLER_CA: authorities });
    const namesake = issueIdentity(tls.folder, 'namesake', '/CN=ca');
    const forged = issueIdentity(tls.folder, 'forged', '/CN=broker', namesake);
    for (const identity of [undefined, expired, makeIdentity(tls.folder, 'stranger'), forged]) {
      // It keeps sessions, but no connections.
      const agent = new Agent(tls.showing(identity));
      for (let round = 0; round < 2; round++) {
        const { text } = await askSecurely(`${address}/stats`, { agent, maxVersion });
        expect(JSON.parse(text)).toMatchObject({ status: 403, code: 'forbidden', retryable: false });
      }
    }
  },
);

it.each([
  ['nobody with an intermediate CA alone', false, {}, [403, 403]],
  ['the callers of every CA under a root', true, {}, [503, 503]],
  ['only the callers of CALLER_ISSUER', true, { CALLER_ISSUER: 'Brokers CA' }, [503, 403]],
])('admits %s', async (_who, hasRoot, variables, wanted) => {
  const authorities = ['Brokers', 'Laptops'].map((name) => issueIdentity(tls.folder, name, `/CN=${name} CA`, tls.ca));
  const file = join(tls.folder, 'callers.crt');
  writeFileSync(file, [authorities[0]!, ...(hasRoot ? [tls.ca] : [])].map(({ cert }) => readFileSync(cert)).join(''));
  const { address, haproxy } = await startBalancer({ CALLER_CA: file, ...variables });
  // No replica runs, so a caller that is admitted gets 503.
  for (const at of [0, 1]) await haproxy.expectReplica(at, 'DOWN');
  for (const [at, authority] of authorities.entries()) {
    const caller = issueIdentity(tls.folder, 'caller', '/CN=caller', authority);
    const cert = [caller, authority].map((identity) => readFileSync(identity.cert)).join('');
    const agent = new Agent({ ...tls.showing(caller), cert });
    // The second request resumes the TLS session.
    for (let round = 0; round < 2; round++)
      expect((await askSecurely(`${address}/stats`, { agent })).status).toBe(wanted[at]);
  }
});

it('refuses a caller that CALLER_CRL revokes', async () => {
  const revoked = issueIdentity(tls.folder, 'revoked', '/CN=revoked', tls.ca);
  const list = join(tls.folder, 'callers.crl');
  writeFileSync(list, revocationList(tls.ca, [revoked]));
  const { address, haproxy } = await startBalancer({ CALLER_CRL: list });
  for (const at of [0, 1]) await haproxy.expectReplica(at, 'DOWN');
  for (const [identity, status] of [
    [revoked, 403],
    [tls.client, 503],
  ] as const) {
    const agent = new Agent(tls.showing(identity));
    for (let round = 0; round < 2; round++)
      expect((await askSecurely(`${address}/stats`, { agent })).status).toBe(status);
  }
});

releaseTest('serves a whole stream and the command, and tells callers what is wrong', async () => {
  const { address, startReplica } = await startBalancer();
  const topics = (...flags: string[]) => winnow(['topics', '--address', address, '--tls-ca', tls.ca.cert, ...flags]);
  await vi.waitFor(async () => {
    const { headers, text } = await askSecurely(`${address}/v1/scan`, TRUSTED, scanOf(2));
    expect(JSON.parse(text)).toMatchObject({ status: 503, code: 'unavailable', retryable: true });
    expect(headers['retry-after']).toBe('1');
  }, PATIENCE);
  await startReplica(0, { WINNOW_STORES_DATA: new Host().root });

  const frames = framesOfText(await textOf(await replyOverHttp2(address, scanOf(12_000), 'gzip')));
  const offsets = frames.flatMap(({ records = [] }) => (records as { offset: number }[]).map(({ offset }) => offset));
  expect(offsets).toEqual(Array.from({ length: 6000 }, (_, at) => 2 * at));
  expect(frames.at(-1)).toMatchObject({ frame: 'end' });

  expect((await topics('--tls-cert', tls.client.both)).code).toBe(0);
  expect(await topics()).toMatchObject({ code: 2, error: expect.stringContaining('takes one in --tls-cert') });
});
