/** TLS on both sides of the proxy, with mock brokers and certificates from openssl. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createAcceptor } from '../../../src/views/proxy/transport.js';
import { HOST, listenTo, MIB, MockBroker, portOf, RawClient } from '../../views/proxy/relay/stage.js';
import { makeIdentity } from '../../support/certificates.js';

describe('TLS', () => {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-tls-'));
  afterAll(() => rmSync(folder, { recursive: true }));

  function identity(name: string) {
    const [tls_cert, tls_key] = [join(folder, `${name}.pem`), join(folder, `${name}.key`)];
    const how = `req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=${name} -addext subjectAltName=IP:${HOST}`;
    execFileSync('openssl', [...how.split(' '), '-out', tls_cert, '-keyout', tls_key], { stdio: 'ignore' });
    return { files: { tls_cert, tls_key }, pem: { cert: readFileSync(tls_cert), key: readFileSync(tls_key) } };
  }
  const [ours, theirs] = [identity('proxy'), identity('others')];

  it('works on both sides and all ports, and checks the certificates of clients', async () => {
    const broker = await MockBroker.start({ ...theirs.pem, ca: ours.pem.cert, requestCert: true });
    const { tls_cert, tls_key } = ours.files;
    const url = `kafkas://${HOST}:${broker.port}?ca=${theirs.files.tls_cert}&cert=${tls_cert}&key=${tls_key}`;
    const { port } = await listenTo(broker, { ...ours.files, tls_ca: theirs.files.tls_cert, broker: url });
    const ca = ours.pem.cert;
    const own = portOf((await new RawClient(port, { ca, ...theirs.pem }).brokers())[1]);
    const body = Buffer.alloc(2 * MIB, 'records');
    expect((await new RawClient(own, { ca, ...theirs.pem }).ask('Fetch', 4, body))?.equals(body)).toBe(true);
    for (const tls of [undefined, { ca }, { ca, ...ours.pem }]) {
      expect(await new RawClient(own, tls).ask('Fetch', 4)).toBeUndefined();
    }
    expect(broker.requests).toHaveLength(2);
  });

  it("sends nothing to a broker that it doesn't trust", async () => {
    const broker = await MockBroker.start(theirs.pem);
    const { port, warnings } = await listenTo(broker, { broker: `kafkas://${HOST}:${broker.port}` });
    expect([await new RawClient(port).ask('Fetch', 4), broker.requests]).toEqual([undefined, []]);
    expect(warnings.join()).toMatch(/SELF_SIGNED/);
  });

  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'tells the subject and address of a refused client in %s',
    async (maxVersion) => {
      const expired = makeIdentity(folder, 'billing', -1);
      const tls = { cert: ours.files.tls_cert, key: ours.files.tls_key, ca: expired.cert };
      const [onFault, onReady] = [vi.fn(), vi.fn()];
      const greet = createAcceptor({ tls, logins_file: '' } as never, onFault);
      const server = createServer((socket) => greet(socket, onReady));
      onTestFinished(() => void server.close());
      await once(server.listen(0, HOST), 'listening');
      const pem = readFileSync(expired.both);
      for (const shown of [{ cert: pem, key: pem }, theirs.pem, {}])
        await new RawClient((server.address() as AddressInfo).port, { ca: ours.pem.cert, maxVersion, ...shown }).closed;
      await vi.waitFor(() => expect(onFault).toHaveBeenCalledTimes(3), 60_000);
      expect(onFault.mock.calls).toEqual([
        [expect.stringContaining('CERT_HAS_EXPIRED'), { address: HOST, subject: 'CN=billing' }],
        [expect.stringContaining('SELF_SIGNED'), { address: HOST, subject: 'CN=others' }],
        [expect.stringContaining('DID_NOT_RETURN_A_CERTIFICATE'), { address: HOST }],
      ]);
      expect(onReady).not.toHaveBeenCalled();
    },
  );

  it('ends a handshake that never begins', async () => {
    const { port, warnings } = await listenTo(await MockBroker.start(), { ...ours.files, transfer_timeout: '10ms' });
    await once(connect(port, HOST), 'close');
    expect(warnings.join()).toMatch(/HANDSHAKE_TIMEOUT/);
  });

  it.each([
    [1, Buffer.from('PROXY TCP4 192.0.2.1 192.0.2.2 40000 9192\r\n')],
    [2, Buffer.from('0d0a0d0a000d0a515549540a2111000cc0000201c00002029c4023e8', 'hex')],
  ])('names a PROXY header of version %i, with and without TLS', async (_, header) => {
    for (const settings of [{}, ours.files]) {
      const { port, warnings } = await listenTo(await MockBroker.start(), settings);
      connect(port, HOST)
        .on('error', () => {})
        .resume()
        .write(header);
      await expect.poll(() => warnings.join(), { timeout: 30_000 }).toMatch(/PROXY protocol header/);
    }
  });

  it('names a client that expects it in vain, and a key that does not fit', async () => {
    const broker = await MockBroker.start();
    const { port, warnings } = await listenTo(broker);
    await new RawClient(port, {}).closed;
    expect(warnings.join()).toMatch(/client speaks TLS/);
    await expect(listenTo(broker, { ...ours.files, tls_key: theirs.files.tls_key })).rejects.toThrow(/kafka.tls_cert/);
  });
});
