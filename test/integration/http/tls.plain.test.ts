/** The HTTP port with TLS: who gets in, what the others are told, renewals, and the bounds on connections. */
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect as connectTls, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { loadConfig } from '../../../src/config/load.js';
import { PROCESS_CLOCK, WALL_CLOCK } from '../../../src/core/clock.js';
import { type Identity, issueIdentity, makeIdentity } from '../../support/certificates.js';
import { add, batch, openChannel } from '../../support/channel.js';
import {
  ask,
  connections,
  eventually,
  type Reply,
  scanBody,
  serviceWith,
  stopServices,
  type TestService,
} from '../../support/http-service.js';
import { askSecurely, HttpTls } from '../../support/http-tls.js';

const tls = new HttpTls();
const TRUSTED = tls.showing(tls.client);
const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const;
/** The header of a handshake record of 4,096 bytes. */
const HALF_HELLO = Buffer.from('1603011000', 'hex');
const STATS = 'GET /stats HTTP/1.1\r\nHost: x\r\n\r\n';

afterEach(stopServices);

function scan({ address }: TestService, options: object, body = scanBody()): Promise<Reply> {
  return askSecurely(`${address}/v1/scan`, options, body);
}

async function dial({ port }: TestService): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  await once(socket, 'connect');
  return socket;
}

async function secure(socket: Socket, options: ConnectionOptions = TRUSTED): Promise<TLSSocket> {
  const secured = connectTls({ socket, ...options }).on('error', () => undefined);
  await once(secured, 'secureConnect');
  return secured;
}

function closed(socket: Socket): Promise<unknown> {
  return new Promise((resolve) => socket.resume().once('close', resolve));
}

function keptAlive(): { agent: Agent } {
  const agent = new Agent({ keepAlive: true, ...TRUSTED });
  onTestFinished(() => agent.destroy());
  return { agent };
}

describe('callers', () => {
  it('need no certificate without http.tls_ca, and get only health checks without TLS', async () => {
    const service = await serviceWith(tls.oneWay);
    expect(JSON.parse((await scan(service, tls.showing())).text)).toMatchObject({ matched: 2 });
    const plain = await ask(service, { body: scanBody().padEnd(4_000_000) });
    expect(JSON.parse(plain.text)).toMatchObject({ status: 400, detail: expect.stringContaining('Write https://') });
    for (const path of ['/livez', '/readyz']) expect((await ask(service, { method: 'GET', path })).status).toBe(200);
  });

  it.each(VERSIONS)(
    'are told in %s what is wrong with their certificate, also during an upload',
    async (maxVersion) => {
      const expired = makeIdentity(tls.folder, 'expired', -1);
      const namesake = issueIdentity(tls.folder, 'namesake', '/CN=ca');
      const authorities = join(tls.folder, 'two.crt');
      writeFileSync(authorities, Buffer.concat([tls.ca, expired].map(({ cert }) => readFileSync(cert))));
      const service = await serviceWith({ ...tls.oneWay, WINNOW_HTTP_TLS_CA: authorities });
      const mistakes: [Identity | undefined, string][] = [
        [undefined, 'and got none'],
        [expired, 'has expired. Renew it'],
        [makeIdentity(tls.folder, 'stranger'), 'put the CA that issued it'],
        [issueIdentity(tls.folder, 'other', '/CN=broker', namesake), 'put the CA that issued it'],
      ];
      const body = scanBody().padEnd(4_000_000);
      for (const [identity, words] of mistakes) {
        const problem = JSON.parse((await scan(service, { ...tls.showing(identity), maxVersion }, body)).text);
        expect(problem).toMatchObject({ status: 403, retryable: false, detail: expect.stringContaining(words) });
        await eventually(() => service.lines.some(({ reason }) => reason === problem.detail));
      }
      expect((await scan(service, { ...TRUSTED, maxVersion }, body)).status).toBe(200);
    },
  );

  it('get no route but the health checks without a certificate', async () => {
    const { address } = await serviceWith(tls.mutual);
    const { paths } = JSON.parse((await askSecurely(`${address}/openapi.json`, TRUSTED)).text);
    const pages = ['/', '/docs', '/console/', '/readyz/../stats'].map((path) => [path, { get: {} }] as const);
    const answered: string[] = [];
    for (const [path, methods] of [...Object.entries<object>(paths), ...pages])
      for (const method of Object.keys(methods)) {
        const { status } = await askSecurely(address, { ...tls.showing(), method, path });
        if (status !== 403) answered.push(`${path} ${status}`);
      }
    expect(answered).toEqual(['/livez 200', '/readyz 200']);
  });

  it('still need a key if the service has keys', async () => {
    const service = await serviceWith({ ...tls.mutual, WINNOW_AUTH_KEYS: `one sha256:${'0'.repeat(64)} admin` });
    expect((await scan(service, TRUSTED)).status).toBe(401);
  });

  it.each(VERSIONS)("can't resume a session of %s in place of a certificate", async (maxVersion) => {
    const service = await serviceWith(tls.mutual);
    for (const first of [TRUSTED, tls.showing()]) {
      let session: Buffer | undefined;
      const earlier = connectTls({ socket: await dial(service), ...first, maxVersion });
      await closed(earlier.on('session', (one) => (session = one)).end(STATS));
      const later = await secure(await dial(service), { ...tls.showing(), maxVersion, session });
      expect(later.isSessionReused()).toBe(false);
      later.write(STATS);
      expect(await text(later)).toMatch(/^HTTP\/1\.1 403 /);
    }
  });
});

describe('the settings', () => {
  it('need a pair that fits', async () => {
    expect(() => loadConfig('', { WINNOW_HTTP_TLS_CA: tls.ca.cert })).toThrow('http.tls_cert: required for TLS');
    await expect(serviceWith({ ...tls.oneWay, WINNOW_HTTP_TLS_KEY: tls.client.key })).rejects.toThrow(
      /http\.tls_cert.*client\.key isn't that of the first certificate/,
    );
  });

  it('count client certificates as access control, but not TLS alone', () => {
    expect(() => loadConfig('', { ...tls.oneWay, WINNOW_HTTP_HOST: '0.0.0.0' })).toThrow('is not loopback');
    expect(loadConfig('', { ...tls.mutual, WINNOW_HTTP_HOST: '0.0.0.0' }).http.tls?.ca).toBe(tls.ca.cert);
  });
});

describe('a renewal', () => {
  it('changes the certificate and its metrics, and keeps the old one while the key is wrong', async () => {
    const own = issueIdentity(tls.folder, 'own', '/CN=first', tls.ca);
    const next = issueIdentity(tls.folder, 'next', '/CN=second', tls.ca);
    const service = await serviceWith({ WINNOW_HTTP_TLS_CERT: own.cert, WINNOW_HTTP_TLS_KEY: own.key });
    for (const [part, name, failing] of [
      ['cert', 'first', 1],
      ['key', 'second', 0],
    ] as const) {
      copyFileSync(next[part], own[part]);
      await service.renewFiles();
      expect((await secure(await dial(service))).getPeerCertificate().subject.CN).toBe(name);
      const metrics = (await askSecurely(`${service.address}/metrics`, TRUSTED)).text;
      expect(metrics).toMatch(new RegExp(`winnow_certificate_end_seconds\\{setting="http.tls_cert".*"CN=${name}"`));
      expect(metrics).toContain(`winnow_renewal_failing{setting="http.tls_cert"} ${failing}`);
    }
  });

  it('of the CA lets its clients in, and closes an open connection of the old one', async () => {
    const authorities = join(tls.folder, 'renewed.crt');
    copyFileSync(tls.ca.cert, authorities);
    const service = await serviceWith({ ...tls.oneWay, WINNOW_HTTP_TLS_CA: authorities });
    const old = keptAlive();
    expect(await scan(service, old)).toMatchObject({ status: 200, headers: { connection: 'keep-alive' } });
    const ca = issueIdentity(tls.folder, 'next-ca', '/CN=ca');
    copyFileSync(ca.cert, authorities);
    const [open] = Object.values(old.agent.freeSockets).flat();
    await Promise.all([closed(open!), service.renewFiles()]);
    expect((await scan(service, old)).status).toBe(403);
    expect((await scan(service, tls.showing(issueIdentity(tls.folder, 'new', '/CN=broker', ca)))).status).toBe(200);
  });
});

describe('a connection', () => {
  it("ends with the first reply after its client's certificate has expired", async () => {
    const [service, caller] = [await serviceWith(tls.mutual), keptAlive()];
    expect((await scan(service, caller)).headers.connection).toBe('keep-alive');
    const clock = vi.spyOn(WALL_CLOCK, 'unixMs').mockReturnValue(Date.now() + 3 * 86_400_000);
    onTestFinished(() => clock.mockRestore());
    expect((await scan(service, caller)).headers.connection).toBe('close');
  });

  it("carries a channel only with a client's certificate, and until that expires", async () => {
    const service = await serviceWith(tls.mutual);
    const openWith = (options: object) => openChannel(service, {}, undefined, options);
    await expect(openChannel(service)).rejects.toMatchObject({ status: 400 });
    await expect(openWith(tls.showing())).rejects.toMatchObject({ status: 403 });
    const channel = await openWith(TRUSTED);
    await channel.send(add('a', 'true'));
    expect(await channel.send(batch({ pad: 'x'.repeat(1_000_000) }))).toMatchObject({ matches: [{ id: 'a' }] });
    const clock = vi.spyOn(WALL_CLOCK, 'unixMs').mockReturnValue(Date.now() + 3 * 86_400_000);
    onTestFinished(() => clock.mockRestore());
    expect(await channel.closed).toBe(1001);
  });

  it('is closed if its handshake never begins, or comes a byte at a time', async () => {
    const service = await serviceWith({ ...tls.mutual, WINNOW_HTTP_HEADERS_TIMEOUT: '100ms' });
    expect(await text(await dial(service))).toBe('');
    const slow = await dial(service);
    slow.write(HALF_HELLO);
    const drip = setInterval(() => slow.write('x'), 50);
    await closed(slow).finally(() => clearInterval(drip));
    await eventually(async () => (await connections(service)) === 0);
  });

  it('is logged with its address and the timeout if its handshake stalls, once for many', async () => {
    const service = await serviceWith({ ...tls.mutual, WINNOW_HTTP_HEADERS_TIMEOUT: '1s' });
    const stall = async (): Promise<unknown> => {
      const socket = await dial(service);
      socket.write(HALF_HELLO);
      return closed(socket);
    };
    await Promise.all(Array.from({ length: 20 }, stall));
    await eventually(async () => (await connections(service)) === 0);
    const logged = (): object[] => service.lines.filter(({ message }) => message === 'an HTTP connection was closed');
    const line = { address: '127.0.0.1', reason: expect.stringContaining('http.headers_timeout, 1000 ms') };
    expect(logged()).toMatchObject([line]);

    const realMs = PROCESS_CLOCK.nowMs.bind(PROCESS_CLOCK);
    const clock = vi.spyOn(PROCESS_CLOCK, 'nowMs').mockImplementation(() => realMs() + 10_000);
    onTestFinished(() => clock.mockRestore());
    await stall();
    expect(logged()).toMatchObject([line, { ...line, suppressed: 19 }]);
  });

  it('is logged with its address if its client leaves during the handshake', async () => {
    const service = await serviceWith(tls.mutual);
    await closed((await dial(service)).end(HALF_HELLO));
    await eventually(() => service.lines.some(({ message }) => message === 'an HTTP connection was closed'));
    expect(service.lines).toContainEqual(
      expect.objectContaining({ address: '127.0.0.1', reason: 'the TLS handshake failed (ECONNRESET)' }),
    );
  });

  it('gets 408 if it is silent after its handshake, and is closed when it is idle', async () => {
    const service = await serviceWith({
      ...tls.mutual,
      WINNOW_HTTP_HEADERS_TIMEOUT: '2s',
      WINNOW_HTTP_IDLE_TIMEOUT: '100ms',
    });
    const silent = text(await secure(await dial(service)));
    const idle = await secure(await dial(service));
    idle.write(STATS);
    expect(await text(idle)).toMatch(/^HTTP\/1\.1 200 /);
    expect(await silent).toMatch(/^HTTP\/1\.1 408 /);
  });

  it.each(['end', 'resetAndDestroy'] as const)('counts once at each stage, and no longer after %s', async (leave) => {
    const service = await serviceWith({ ...tls.mutual, WINNOW_HTTP_CONNECTIONS_MAX: '3' });
    for (let round = 0; round < 2; round++) {
      const [silent, halfway, whole] = [await dial(service), await dial(service), await dial(service)];
      halfway.write(HALF_HELLO);
      const secured = await secure(whole);
      expect(await text(await dial(service))).toBe('');
      secured.write(STATS);
      expect(String(await once(secured, 'data'))).toMatch(/^HTTP\/1\.1 200 /);
      for (const socket of [silent, halfway, whole]) socket[leave]();
      await vi.waitFor(async () => expect(await connections(service)).toBe(0), 30_000);
    }
  });

  it('is closed after bytes that are no TLS, and a failed handshake is logged', async () => {
    const service = await serviceWith(tls.mutual);
    const carrier = await dial(service);
    const secured = await secure(carrier);
    secured.write(STATS);
    await once(secured, 'data');
    carrier.write(STATS);
    await expect(secure(await dial(service), { maxVersion: 'TLSv1.2', ciphers: 'AES128-SHA' })).rejects.toThrow(
      'alert',
    );
    await eventually(async () => (await connections(service)) === 0);
    expect(service.lines).toContainEqual(
      expect.objectContaining({ address: '127.0.0.1', reason: expect.stringContaining('NO_SHARED_CIPHER') }),
    );
  });

  it("doesn't hold up a shutdown at any stage, and an upload is told of it", async () => {
    const service = await serviceWith(tls.mutual, { graceMs: 600_000 });
    const [silent, halfway] = [await dial(service), await dial(service)];
    halfway.write(HALF_HELLO);
    const [idle, upload] = [await secure(await dial(service)), await secure(await dial(service))];
    upload.write('POST /v1/scan HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n{');
    await once(service.app.server, 'request');
    let isOver = false;
    void Promise.all([service.close(), ...[silent, halfway, idle].map(closed)]).then(() => (isOver = true));
    expect(await text(upload)).toMatch(/^HTTP\/1\.1 503 /);
    await vi.waitFor(() => expect(isOver).toBe(true), 30_000);
  });
});
