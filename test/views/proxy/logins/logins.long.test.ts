/** Clients with certificates, a file of logins, and a mock broker that notes whose request it gets. */
import { appendFileSync, copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ConnectionOptions, TLSSocket, TlsOptions } from 'node:tls';
import { afterAll, describe, expect, test } from 'vitest';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../../../src/connectors/kafka/protocol/messages.js';
import { type Identity, issueIdentity, makeIdentity, revocationList } from '../../../support/certificates.js';
import { useSocketThread } from '../../../support/socket-thread.js';
import { HOST, listenTo, loginOf, MockBroker, portOf, RawClient, reply, text, until } from '../relay/stage.js';

useSocketThread();
const folder = mkdtempSync(join(tmpdir(), 'winnow-logins-'));
afterAll(() => rmSync(folder, { recursive: true }));
const issuer = issueIdentity(folder, 'issuer', '/CN=issuer');
const issued = (name: string): Identity => issueIdentity(folder, name, `/O=Example/CN=${name}`, issuer);
const [winnow, billing, shop] = [issued('winnow'), issued('billing'), issued('shop')];
const FILE = join(folder, 'logins.toml');

function pemOf({ cert, key }: Identity): TlsOptions & ConnectionOptions {
  return { cert: readFileSync(cert), key: readFileSync(key), ca: readFileSync(issuer.cert) };
}

function plain(name: string, user = name, password = 'right'): string {
  return `["CN=${name},O=Example"]\nsasl = "plain"\nuser = "${user}"\npassword = "${password}"\n`;
}

function byCertificate(name: string, own = name): string {
  return `["CN=${name},O=Example"]\ncert = "${own}.crt"\nkey = "${own}.key"\n`;
}

/** It answers DescribeAcls with who has asked: the SASL user, and the name in the certificate. */
async function startBroker(tls: TlsOptions = {}, lifeMs = 0n): Promise<MockBroker> {
  const broker = await MockBroker.start({ ...pemOf(winnow), requestCert: true, rejectUnauthorized: false, ...tls });
  const users = new WeakMap<Socket, string>();
  broker.answers.SaslHandshake = () => SASL_HANDSHAKE.reply.write({ error: 0, mechanisms: ['PLAIN'] }, 1);
  broker.answers.SaslAuthenticate = ({ body }, socket) => {
    const [, user, password] = body.toString('utf8', 4).split('\0');
    const error = password === 'wrong' ? 58 : 0;
    if (error === 0) users.set(socket, user!);
    return SASL_AUTHENTICATE.reply.write({ error, errorMessage: null, bytes: new Uint8Array(), lifeMs }, 1);
  };
  broker.answers.DescribeAcls = (_, socket) =>
    Buffer.from(`${users.get(socket) ?? '-'} ${(socket as TLSSocket).getPeerCertificate().subject?.CN ?? '-'}`);
  return broker;
}

async function listen(broker: MockBroker, logins: string, settings: Record<string, string> = {}, hosts = '') {
  writeFileSync(FILE, logins);
  const stage = await listenTo(broker, {
    broker: `kafkas://${hosts}${HOST}:${broker.port}?ca=${issuer.cert}&cert=${winnow.cert}&key=${winnow.key}`,
    tls_cert: winnow.cert,
    tls_key: winnow.key,
    tls_ca: issuer.cert,
    logins_file: FILE,
    ...settings,
  });
  const clientOf = (identity: Identity, options: ConnectionOptions = {}, port = stage.port): RawClient =>
    new RawClient(port, { ...pemOf(identity), ...options });
  const change = (content: string): Promise<void> => {
    writeFileSync(FILE, content);
    return stage.renew();
  };
  return { ...stage, clientOf, change };
}

async function whoIs(client: RawClient): Promise<string | undefined> {
  return (await client.ask('DescribeAcls', 1))?.toString();
}

const namesSent = ({ requests }: MockBroker): string[] => requests.map(({ name }) => name);

describe('a listed subject', () => {
  test("is logged in before its first request, and the broker doesn't see Winnow's certificate", async () => {
    const broker = await startBroker();
    const { clientOf } = await listen(broker, plain('billing') + byCertificate('shop'));
    expect(await whoIs(clientOf(billing))).toBe('billing -');
    expect(namesSent(broker)).toEqual(['SaslHandshake', 'SaslAuthenticate', 'DescribeAcls']);
    expect(await whoIs(clientOf(shop))).toBe('- shop');
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)('can have a certificate as its login over %s', async (maxVersion) => {
    const { clientOf } = await listen(await startBroker({ maxVersion }), byCertificate('shop'));
    expect(await whoIs(clientOf(shop))).toBe('- shop');
  });

  test('can show a certificate beside its password, for a port that wants both', async () => {
    const { clientOf } = await listen(await startBroker(), `${plain('billing')}cert = "shop.crt"\nkey = "shop.key"`);
    expect(await whoIs(clientOf(billing))).toBe('billing shop');
  });

  test('stays who it is after SASL requests of its own, which the broker never gets', async () => {
    const broker = await startBroker();
    const { clientOf, warnings } = await listen(broker, plain('billing'));
    const client = clientOf(billing);
    for (const _ of ['before its login', 'after it']) {
      expect((await client.ask('SaslHandshake', 1, text('PLAIN')))!.readInt16BE()).toBe(34);
      expect((await client.ask('SaslAuthenticate', 1, loginOf('right', 'admin')))!.readInt16BE()).toBe(34);
      expect(await whoIs(client)).toBe('billing -');
    }
    expect(namesSent(broker)).toEqual(['SaslHandshake', 'SaslAuthenticate', 'DescribeAcls', 'DescribeAcls']);
    expect(warnings).toContainEqual(expect.stringContaining('security.protocol to SSL'));
  });

  test('is logged in at the next broker if the first one hangs up, and at a stand-in', async () => {
    const [first, broker] = [await startBroker(), await startBroker()];
    first.answers.SaslHandshake = (_, socket) => void socket.destroy();
    const { clientOf } = await listen(broker, plain('billing'), {}, `${HOST}:${first.port},`);
    for (const client of [clientOf(billing), clientOf(billing)]) {
      await client.ask('ApiVersions', 0, Buffer.alloc(0));
      expect(await whoIs(client)).toBe('billing -');
    }
    expect(namesSent(first)).toEqual(['SaslHandshake']);

    const named = issueIdentity(folder, 'named', '/CN=named', issuer, ['*.winnow.example']);
    const standIn = await startBroker();
    const settings = { server_names: 'broker-{node}.winnow.example', tls_cert: named.cert, tls_key: named.key };
    const stage = await listen(standIn, plain('billing'), settings);
    await stage.clientOf(billing, { servername: 'broker-7.winnow.example' }).brokers();
    expect(namesSent(standIn)).toEqual(['SaslHandshake', 'SaslAuthenticate', 'Metadata']);
  });

  test("has the same login on a broker's own port", async () => {
    const { clientOf } = await listen(await startBroker(), plain('billing'));
    const port = portOf((await clientOf(billing).brokers())[1]);
    expect(await whoIs(clientOf(billing, {}, port))).toBe('billing -');
  });

  test('logs in again before its session ends, with the newest password', async () => {
    const broker = await startBroker({}, 100_000n);
    const { clientOf, skipTime, change } = await listen(broker, plain('billing'));
    const client = clientOf(billing);
    const passwords = (): unknown[] =>
      broker.requests
        .filter(({ name }) => name === 'SaslAuthenticate')
        .map(({ body }) => String(body).split('\0').at(-1));
    await whoIs(client);
    await change(plain('billing', 'billing', 'renewed'));
    await whoIs(client);
    expect(passwords()).toEqual(['right']);
    skipTime(80_000);
    expect([await whoIs(client), await whoIs(client)]).toEqual(['billing -', 'billing -']);
    expect(passwords()).toEqual(['right', 'renewed']);
    await change(plain('billing', 'billing', 'wrong'));
    skipTime(80_000);
    expect(await whoIs(client)).toBeUndefined();
  });

  test('is another client than a second subject with the same address, client id and login', async () => {
    const { clientOf, readers } = await listen(await startBroker(), plain('billing') + plain('shop', 'billing'));
    await clientOf(billing).ask('Heartbeat', 0, text('invoices'));
    for (const identity of [billing, shop]) await clientOf(identity).ask('Fetch', 4);
    expect(readers).toEqual([{ is: 'group', group: 'invoices' }, { is: 'unknown' }]);
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)('shows its certificate on every connection of %s', async (maxVersion) => {
    const { clientOf } = await listen(await startBroker(), plain('billing') + plain('shop'));
    const first = clientOf(billing, { maxVersion });
    await whoIs(first);
    const second = clientOf(shop, { maxVersion, session: (first.socket as TLSSocket).getSession() });
    expect(await whoIs(second)).toBe('shop -');
  });
});

describe('no request reaches the broker', () => {
  async function refusalOf(broker: MockBroker, logins: string): Promise<string> {
    const { clientOf, warnings, reads } = await listen(broker, logins);
    expect(await whoIs(clientOf(billing))).toBeUndefined();
    expect(namesSent(broker)).not.toContain('DescribeAcls');
    expect(reads).toMatchObject([{ caller: 'CN=billing,O=Example', login: 'certificate', outcome: 'unauthenticated' }]);
    return warnings.join('\n');
  }

  test('for a subject that is not listed, and the log has the line to add', async () => {
    expect(await refusalOf(await startBroker(), plain('shop'))).toContain('the line ["CN=billing,O=Example"]');
  });

  test("for a subject that is listed in openssl's order", async () => {
    const logins = plain('billing').replace('CN=billing,O=Example', 'O=Example,CN=billing');
    expect(await refusalOf(await startBroker(), logins)).toContain('change that line to ["CN=billing,O=Example"]');
  });

  test('after a wrong password', async () => {
    const warnings = await refusalOf(await startBroker(), plain('billing', 'billing', 'wrong'));
    expect(warnings).toContain('refuses the user billing or the password. Check both in kafka.logins_file');
  });

  test('on a port without SASL, which would serve it without a login', async () => {
    const broker = await startBroker();
    broker.answers.SaslHandshake = () => SASL_HANDSHAKE.reply.write({ error: 34, mechanisms: [] }, 1);
    expect(await refusalOf(broker, plain('billing'))).toContain('name a SASL port in kafka.broker');
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)('on a port of %s that asks for no certificate', async (maxVersion) => {
    const broker = await startBroker({ requestCert: false, maxVersion });
    expect(await refusalOf(broker, byCertificate('billing'))).toContain('ssl.client.auth=required');
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)('on a port of %s that refuses the handshake', async (maxVersion) => {
    const broker = await startBroker({ rejectUnauthorized: true, maxVersion });
    expect(await refusalOf(broker, plain('billing'))).toContain('Give the subject a cert and key');
  });
});

test("the proxy doesn't start with a broken entry", async () => {
  const logins = plain('shop') + byCertificate('billing', 'missing');
  await expect(listen(await startBroker(), logins)).rejects.toThrow("missing.crt can't be read");
});

describe('a changed file', () => {
  test.each([
    ['removed', '', undefined],
    ['given another user', plain('billing', 'other'), 'other -'],
    ['given a certificate', byCertificate('billing'), '- billing'],
  ])('closes the connections of a subject that is %s, and no others', async (_, entry, next) => {
    const { clientOf, change } = await listen(await startBroker(), plain('billing') + plain('shop'));
    const [changed, other] = [clientOf(billing), clientOf(shop)];
    await Promise.all([whoIs(changed), whoIs(other)]);
    await change(entry + plain('shop'));
    await changed.closed;
    expect([await whoIs(other), await whoIs(clientOf(billing))]).toEqual(['shop -', next]);
  });

  test('closes a connection in the middle of its login', async () => {
    const broker = await startBroker();
    const { clientOf, change } = await listen(broker, plain('billing'));
    const accept = broker.answers.SaslAuthenticate!;
    const finish = new Promise<() => void>((resolve) => {
      broker.answers.SaslAuthenticate = (request, socket) =>
        void resolve(() => reply(socket, request, accept(request, socket)!));
    });
    const asked = whoIs(clientOf(billing));
    const answer = await finish;
    await change(plain('billing', 'other'));
    answer();
    expect(await asked).toBeUndefined();
    expect(namesSent(broker)).not.toContain('DescribeAcls');
  });

  test('counts for a connection whose handshake ends after it', async () => {
    const { clientOf, change, port, proxy } = await listen(await startBroker(), plain('billing'));
    const socket = connect(port, HOST);
    await once(socket, 'connect');
    await until(() => expect(proxy.connections).toBe(1));
    await change('# nobody');
    expect(await whoIs(clientOf(billing, { socket }))).toBeUndefined();
  });

  test.each([
    ['is empty', '', undefined],
    ['whole subject', '[billing]\nsasl = "plain"', undefined],
    ['not valid TOML', 'billing', undefined],
    ['not valid TOML', plain('billing') + plain('shop').slice(0, -3), 'billing -'],
  ])(
    "keeps only the subjects that are still listed if the fault is the whole file's: %s",
    async (fault, content, who) => {
      const { clientOf, change, warnings } = await listen(await startBroker(), plain('billing'));
      const client = clientOf(billing);
      await whoIs(client);
      await change(content);
      expect(warnings).toContainEqual(expect.stringContaining(fault));
      expect(await Promise.all([client, clientOf(billing), clientOf(shop)].map(whoIs))).toEqual([who, who, undefined]);
    },
  );

  test.each([
    ["missing.crt can't be read", byCertificate('billing', 'missing')],
    ['cut off or damaged', byCertificate('billing', 'cut')],
    ["would have Winnow's permissions", byCertificate('billing', 'winnow')],
    ['expected only', '["CN=billing,O=Example"]'],
    ['listed twice', plain('billing', 'one') + plain('billing', 'two').replace('CN', 'User:CN')],
    ["isn't a subject as Kafka writes it", `${plain('billing')}["CN=new, O=Example"]`],
  ])('removes and adds subjects beside an entry that keeps its old login: %s', async (fault, broken) => {
    writeFileSync(
      join(folder, 'cut.crt'),
      `${readFileSync(shop.cert)}${readFileSync(issuer.cert, 'utf8').slice(0, 200)}`,
    );
    copyFileSync(shop.key, join(folder, 'cut.key'));
    const { clientOf, change, warnings, renewals } = await listen(
      await startBroker(),
      plain('billing') + plain('shop'),
    );
    const [kept, removed] = [clientOf(billing), clientOf(shop)];
    await Promise.all([whoIs(kept), whoIs(removed)]);
    await change(plain('winnow', 'added') + broken);
    const clients = [kept, clientOf(billing), removed, clientOf(shop), clientOf(winnow)];
    expect(await Promise.all(clients.map(whoIs))).toEqual(['billing -', 'billing -', undefined, undefined, 'added -']);
    expect(warnings).toContainEqual(expect.stringContaining(fault));
    await change(plain('billing'));
    expect(renewals.faults.get('kafka.logins_file')).toBeUndefined();
  });

  test('removes a subject whose first line is commented out, although the rest is then invalid TOML', async () => {
    const { clientOf, change, warnings } = await listen(await startBroker(), plain('billing') + plain('shop'));
    await change(plain('billing') + plain('shop').replace('[', '# ['));
    expect(await Promise.all([clientOf(billing), clientOf(shop)].map(whoIs))).toEqual(['billing -', undefined]);
    expect(warnings).toContainEqual(expect.stringContaining('Only removals took effect'));
  });

  test.each([
    ['its first line', plain('billing')],
    ['the first line of each', plain('billing') + plain('shop')],
  ])('removes the last subject if %s is commented out', async (_, content) => {
    const { clientOf, change } = await listen(await startBroker(), content);
    await change(content.replaceAll('[', '# ['));
    expect(await whoIs(clientOf(billing))).toBeUndefined();
  });

  test("isn't held back by Winnow's own pair, whose certificate it doesn't report", async () => {
    const [broker, own] = [await startBroker(), issued('mine')];
    const url = `kafkas://${HOST}:${broker.port}?ca=${issuer.cert}&cert=${own.cert}&key=${own.key}`;
    const { clientOf, change, renewals } = await listen(broker, plain('billing'), { broker: url });
    copyFileSync(shop.key, own.key);
    await change(byCertificate('shop'));
    expect([await whoIs(clientOf(billing)), await whoIs(clientOf(shop))]).toEqual([undefined, '- shop']);
    const paths = [...renewals.certificates()].map(([setting, files]) => [
      setting,
      files.map(({ path }) => path).sort(),
    ]);
    expect(Object.fromEntries(paths)).toEqual({
      'kafka.broker': [issuer.cert, own.cert],
      'kafka.tls_cert': [issuer.cert, winnow.cert],
      'kafka.logins_file': [shop.cert],
    });
  });

  test('may be a certificate that it names, which closes connections only if its subject is another', async () => {
    issueIdentity(folder, 'own', '/CN=own', issuer);
    const { clientOf, renew } = await listen(await startBroker(), byCertificate('billing', 'own'));
    const client = clientOf(billing);
    await whoIs(client);
    issueIdentity(folder, 'own', '/CN=own', issuer);
    await renew();
    expect(await whoIs(client)).toBe('- own');
    issueIdentity(folder, 'own', '/CN=other', issuer);
    await renew();
    await client.closed;
    expect(await whoIs(clientOf(billing))).toBe('- other');
  });
});

describe('without the file, at a broker without an authorizer', () => {
  test("the broker sees Winnow's certificate, and the subject counts as the connection's user", async () => {
    const { clientOf, warnings } = await listen(await startBroker(), '', {
      logins_file: '',
      user_connections_max: '1',
    });
    expect(await whoIs(clientOf(billing))).toBe('- winnow');
    expect([await whoIs(clientOf(shop)), await whoIs(clientOf(billing))]).toEqual(['- winnow', undefined]);
    expect(warnings).toContain('the user CN=billing,O=Example has reached kafka.user_connections_max');
  });

  test('a renewed authority counts for open, resumed and new connections, and so does a new certificate', async () => {
    const served = issueIdentity(folder, 'served', '/CN=old', issuer);
    const ca = join(folder, 'authority.crt');
    copyFileSync(issuer.cert, ca);
    const settings = { logins_file: '', tls_cert: served.cert, tls_key: served.key, tls_ca: ca };
    const { clientOf, renew } = await listen(await startBroker(), '', settings);
    const open = clientOf(billing, { maxVersion: 'TLSv1.2' });
    await whoIs(open);
    const stranger = makeIdentity(folder, 'stranger');
    issueIdentity(folder, 'served', '/CN=new', issuer);
    copyFileSync(stranger.cert, ca);
    await renew();
    const resumed = clientOf(billing, { maxVersion: 'TLSv1.2', session: (open.socket as TLSSocket).getSession() });
    const later = clientOf(stranger);
    expect(await Promise.all([open, resumed, later].map(whoIs))).toEqual([undefined, undefined, '- winnow']);
    expect((later.socket as TLSSocket).getPeerCertificate().subject.CN).toBe('new');
  });

  test.each(['TLSv1.2', 'TLSv1.3'] as const)(
    'a revoked client of %s loses its connection, and no other does',
    async (maxVersion) => {
      const ca = join(folder, 'revoking.crt');
      copyFileSync(issuer.cert, ca);
      const { clientOf, renew, warnings } = await listen(await startBroker(), '', { logins_file: '', tls_ca: ca });
      const open = [billing, shop].map((identity) => clientOf(identity, { maxVersion }));
      expect(await Promise.all(open.map(whoIs))).toEqual(['- winnow', '- winnow']);
      const session = (open[0]!.socket as TLSSocket).getSession();
      appendFileSync(ca, revocationList(issuer, [billing]));
      await renew();
      await open[0]!.closed;
      const later = [clientOf(billing, { maxVersion, session }), clientOf(billing), clientOf(shop)];
      expect(await Promise.all([open[1]!, ...later].map(whoIs))).toEqual([
        '- winnow',
        undefined,
        undefined,
        '- winnow',
      ]);
      expect(warnings).toContain('the TLS handshake failed (CERT_REVOKED) for CN=billing,O=Example');
    },
  );

  test("new connections to the broker get Winnow's renewed pair and authority", async () => {
    const [broker, own, ca] = [await startBroker(), issued('mine'), join(folder, 'trusted.crt')];
    copyFileSync(issuer.cert, ca);
    const url = `kafkas://${HOST}:${broker.port}?ca=${ca}&cert=${own.cert}&key=${own.key}`;
    const { clientOf, renew } = await listen(broker, '', { logins_file: '', broker: url });
    const open = clientOf(billing);
    await whoIs(open);
    copyFileSync(shop.cert, own.cert);
    await renew();
    expect(await whoIs(clientOf(billing))).toBe('- mine');
    copyFileSync(shop.key, own.key);
    await renew();
    expect(await whoIs(clientOf(billing))).toBe('- shop');
    copyFileSync(makeIdentity(folder, 'stranger').cert, ca);
    await renew();
    expect([await whoIs(open), await whoIs(clientOf(billing))]).toEqual(['- mine', undefined]);
  });

  test('a renewed certificate is compared with the names of the brokers', async () => {
    const renewAs = (...hosts: string[]): Identity =>
      issueIdentity(folder, 'named', '/CN=named', issuer, [HOST, ...hosts]);
    const { cert, key } = renewAs('*.winnow.example');
    const settings = { logins_file: '', server_names: 'broker-{node}.winnow.example', tls_cert: cert, tls_key: key };
    const { clientOf, renew, warnings } = await listen(await startBroker(), '', settings);
    await clientOf(billing).brokers();
    renewAs('elsewhere.example');
    await renew();
    expect(warnings.at(-1)).toContain("doesn't cover broker-{node}.winnow.example");
    renewAs('broker-2.winnow.example');
    await renew();
    expect(warnings.at(-1)).toContain("doesn't cover broker-1.winnow.example");
  });
});

test.each(['Produce', 'ListOffsets'] as const)(
  'a login is renewed only after the replies to %s in flight',
  async (name) => {
    const broker = await startBroker({}, 100_000n);
    const held: (() => void)[] = [];
    broker.answers[name] = (request, socket) => void held.push(() => reply(socket, request, request.body));
    const { clientOf, skipTime } = await listen(broker, plain('billing') + byCertificate('shop'));
    const client = clientOf(billing);
    const send = async (mark: number) => (await client.ask(name, 3, Buffer.from([0, 0, 0, 1, mark])))?.at(-1);
    const replies = [send(1), send(2)];
    await until(() => expect(held).toHaveLength(2));
    skipTime(90_000);
    replies.push(send(3), send(4));
    await whoIs(clientOf(shop));
    delete broker.answers[name];
    for (const answer of held) answer();
    expect(await Promise.all(replies)).toEqual([1, 2, 3, 4]);
    const session = ['SaslHandshake', 'SaslAuthenticate', name, name];
    expect(namesSent(broker)).toEqual([...session, 'DescribeAcls', ...session]);
  },
);
