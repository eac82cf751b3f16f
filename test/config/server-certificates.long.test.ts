/** Which clients the CAs in `tls_ca` admit on both ports, and the warnings about a port's own certificate. */
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Renewals } from '../../src/config/renewals.js';
import { findServerFaults } from '../../src/config/server-certificate.js';
import type { ServerTls } from '../../src/config/tls-settings.js';
import { WALL_CLOCK } from '../../src/core/clock.js';
import { TlsPort } from '../../src/server/http/tls-port.js';
import { createAcceptor } from '../../src/views/proxy/transport.js';
import { type Identity, issueIdentity } from '../support/certificates.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);
afterEach(() => void vi.restoreAllMocks());

const folder = newFolder();
const DAY_MS = 86_400_000;
const NO_CA = 'basicConstraints=CA:FALSE';

function issue(name: string, issuer?: Identity, ...extensions: string[]): Identity {
  return issueIdentity(folder, name, `/CN=${name}`, issuer, undefined, extensions);
}
function pemOf(...identities: Identity[]): string {
  return identities.map(({ cert }) => readFileSync(cert, 'utf8')).join('');
}
function fileWith(pem: string): string {
  const own = newFolder();
  writeUnder(own, 'file.pem', Buffer.from(pem));
  return `${own}/file.pem`;
}
function openssl(words: string): string {
  return execFileSync('openssl', words.split(' '), { cwd: folder, stdio: 'pipe' }).toString();
}

const root = issue('root');
const server = issue('server', root, NO_CA);
const [brokers, laptops] = [issue('brokers-issuing-ca', root), issue('laptops', root)];
const webServers = issue('web-servers', root, 'extendedKeyUsage=serverAuth');
const region = issue('region', brokers);
const broker = issue('broker', brokers, NO_CA);
/** Each client's chain, as it sends it. */
const CLIENTS: Record<string, Identity[]> = {
  broker: [broker, brokers],
  'broker without a chain': [broker],
  'broker with the root': [broker, brokers, root],
  'regional broker': [issue('regional', region, NO_CA), region, brokers],
  laptop: [issue('laptop', laptops, NO_CA), laptops, root],
  'client of the root': [server],
  'web server': [issue('web', webServers, NO_CA), webServers],
  'issued by a broker': [issue('forged', broker, NO_CA), broker, brokers],
  'from a CA of the same name': [
    issue('stranger', issueIdentity(folder, 'namesake', '/CN=brokers-issuing-ca'), NO_CA),
    brokers,
  ],
};
const BROKERS = ['broker', 'broker without a chain', 'broker with the root', 'regional broker'];

/** Returns a handler of connections, which answers `in` to a client that the port admits. */
type Port = (paths: ServerTls, renewals: Renewals) => (socket: Socket) => void;

const PORTS: Record<string, Port> = {
  http(paths, renewals) {
    const port = new TlsPort(paths, renewals, { info() {} });
    return (socket) =>
      port.acceptConnection(socket, 60_000, (secure) => secure.end(port.refusalOf(secure) ? 'out' : 'in'));
  },
  kafka(tls, renewals) {
    const greet = createAcceptor({ tls, logins_file: '' } as never, () => undefined, { renewals, onNames() {} });
    return (socket) => greet(socket, (secure, { subject }) => secure.end(subject === undefined ? 'out' : 'in'));
  },
};

describe.each(Object.entries(PORTS))('the %s port', (section, open) => {
  async function listen(paths: ServerTls) {
    const warnings: string[] = [];
    const listener = createServer(open(paths, new Renewals({ info() {}, warn: ({ fault }) => warnings.push(fault) })));
    onTestFinished(() => void listener.close());
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    const { port } = listener.address() as AddressInfo;
    const admitted = async (): Promise<string[]> => {
      const names: string[] = [];
      for (const [name, chain] of Object.entries(CLIENTS)) {
        const pair = { cert: pemOf(...chain), key: readFileSync(chain[0]!.key) };
        const reply = await text(connect({ host: '127.0.0.1', port, ca: pemOf(root), ...pair })).catch(() => 'out');
        if (reply === 'in') names.push(name);
      }
      return names;
    };
    return { warnings, admitted };
  }

  it.each<[string, string, string[]]>([
    ['an intermediate CA', pemOf(brokers), BROKERS],
    ['two intermediate CAs', pemOf(brokers, laptops), [...BROKERS, 'laptop']],
    ['a CA two levels below the root', pemOf(region), ['regional broker']],
    ['an intermediate CA and the root', pemOf(brokers, root), [...BROKERS, 'laptop', 'client of the root']],
    ['the root', pemOf(root), ['broker', 'broker with the root', 'regional broker', 'laptop', 'client of the root']],
    ['a CA that is only for servers', pemOf(webServers), []],
    ["a client's own certificate", pemOf(broker), []],
    ['a CA that is marked as trusted', openssl(`x509 -in ${brokers.cert} -addtrust clientAuth`), BROKERS],
    ['a CA that is marked as rejected', openssl(`x509 -in ${brokers.cert} -addreject clientAuth`), []],
  ])('with %s in tls_ca admits exactly its clients', async (_, ca, names) => {
    expect(await (await listen({ ...server, ca: fileWith(ca) })).admitted()).toEqual(names);
  });

  it('trusts an intermediate CA only between its dates, without a change of the file', async () => {
    const clock = vi.spyOn(WALL_CLOCK, 'unixMs').mockReturnValue(Date.now() - DAY_MS);
    const { admitted } = await listen({ ...server, ca: brokers.cert });
    expect(await admitted()).toEqual([]);
    clock.mockReturnValue(Date.now());
    expect(await admitted()).toEqual(BROKERS);
    clock.mockReturnValue(Date.now() + 3 * DAY_MS);
    expect(await admitted()).toEqual([]);
  });

  it('completes its own chain from tls_ca, and then has no warning', async () => {
    const { admitted, warnings } = await listen({ ...broker, ca: brokers.cert });
    expect([await admitted(), warnings]).toEqual([BROKERS, []]);
  });

  const withUrl = issue('public', laptops, NO_CA, 'authorityInfoAccess=caIssuers;URI:http://ca.example/ca.der');

  it.each<[string, Identity[], string[]]>([
    ['from a root', [server], []],
    ['that is self-signed', [root], []],
    ['with its intermediate', [withUrl, laptops], []],
    ['for servers and clients', [issue('both', root, 'extendedKeyUsage=clientAuth,serverAuth')], []],
    ['without the issuer whose URL it has', [withUrl], ['lacks the certificate of its issuer, CN=laptops']],
    ['without its issuing CA', [broker], ['lacks the certificate of its issuer, CN=brokers-issuing-ca']],
    ['for clients', [issue('client', root, 'extendedKeyUsage=clientAuth')], ["CN=client that isn't for servers"]],
  ])('has the right warnings for a certificate %s', async (_, chain, parts) => {
    const { warnings } = await listen({ cert: fileWith(pemOf(...chain)), key: chain[0]!.key });
    expect(warnings).toEqual(parts.map((part) => expect.stringMatching(`^${section}.tls_cert.*file.pem .*${part}`)));
  });

  it('refuses a chain in reverse order, and says which certificate must be first', async () => {
    await expect(listen({ cert: fileWith(pemOf(root, brokers, broker)), key: broker.key })).rejects.toThrow(
      'It belongs to certificate 3. Put that certificate first, followed by its issuers.',
    );
  });
});

// Node refuses to load the shorter key, so this test starts no port.
it.each([
  [1024, [expect.stringContaining('CN=rsa with an RSA key of 1024 bits')]],
  [2048, []],
])('an RSA key of %i bits gets a warning only if curl would refuse it', (bits, faults) => {
  const pem = openssl(`req -x509 -nodes -newkey rsa:${bits} -subj /CN=rsa -keyout rsa.key`);
  expect(findServerFaults([new X509Certificate(pem)], [])).toEqual(faults);
});
