/**
 * `kafka.logins_file` in front of a real broker that requires certificates and has ACLs. On its SSL port Winnow and the
 * clients are mapped to certificates, and on its SASL port to PLAIN and SCRAM users whose sessions expire. CI has only
 * the SASL port, where each login has a certificate too.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { type Identity, issueIdentity } from '../../support/certificates.js';
import { testSize } from '../../support/fuzz-mode.js';
import { releaseTest } from '../../support/release-test.js';
import { JAVA } from '../clients/clients.js';
import { linesOf, type Login, Reader } from '../clients/reader.js';
import { eventually } from '../proxy/scene.js';
import { CLOSED, Connection, valuesIn } from './connection.js';
import { BASE, expectRefused, fetchOf, loginOf, type NamedTopic, readAll, rightsToCreate, Stage } from './stage.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-logins-'));
afterAll(() => rmSync(folder, { recursive: true }));
const issuer = issueIdentity(folder, 'issuer', '/CN=issuer');
const issued = (name: string): Identity => issueIdentity(folder, name, `/O=Example/CN=${name}`, issuer);
const [server, winnow] = [issued('server'), issued('winnow')];
const CLIENTS = { billing: issued('billing'), shop: issued('shop'), nobody: issued('nobody') };
const FILE = join(folder, 'logins.toml');
const INVOICE = '{"id":"order-invoice"}';
const SESSION_MS = 3000;

type Name = keyof typeof CLIENTS;

describe.each(testSize === 'quick' ? ['SASL_SSL'] : ['SSL', 'SASL_SSL'])('at a port with %s', (protocol) => {
  const hasSasl = protocol === 'SASL_SSL';
  let stage: Stage;
  let privateView: NamedTopic;
  let invoiceView: NamedTopic;

  /** Gives each subject the login of the name beside it. */
  function map(logins: Partial<Record<Name, Name>>): void {
    const entries = Object.entries(logins).map(([name, user]) => {
      const mechanism = user === 'shop' ? 'scram-sha-512' : 'plain';
      const sasl = `sasl = "${mechanism}"\nuser = "${user}"\npassword = "${loginOf(user).secret}"`;
      return `["CN=${name},O=Example"]\ncert = "${user}.crt"\nkey = "${user}.key"\n${hasSasl ? sasl : ''}\n`;
    });
    writeFileSync(FILE, entries.join(''));
  }

  beforeAll(async () => {
    const ssl = [
      'ssl.client.auth=required',
      'ssl.keystore.type=PEM',
      `ssl.keystore.location=${server.both}`,
      'ssl.truststore.type=PEM',
      `ssl.truststore.location=${issuer.cert}`,
      'ssl.principal.mapping.rules=RULE:^CN=(.*),O=Example$/$1/',
      `plain.connections.max.reauth.ms=${SESSION_MS}`,
      `scram-sha-512.connections.max.reauth.ms=${SESSION_MS}`,
    ];
    stage = await Stage.start({
      users: Object.keys(CLIENTS),
      settings: [
        `listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:${protocol}`,
        ...ssl.map((line) => `listener.name.users.${line}`),
      ],
    });
    const { official } = stage.scene;
    await official.createTopic('invoices', {}, 1);
    await official.produce({ topic: 'invoices', partition: 0, records: [{ value: INVOICE }] });
    await stage.write('eu', 'us', 'eu');
    map({ billing: 'billing', shop: 'shop' });
    const files = `ca=${issuer.cert}&cert=${winnow.cert}&key=${winnow.key}`;
    await stage.listen({
      WINNOW_KAFKA_BROKER: hasSasl
        ? `${stage.brokerUrl().replace('kafka', 'kafkas')}&${files}`
        : `kafkas://${stage.brokerAddress}?${files}`,
      WINNOW_KAFKA_TLS_CERT: server.cert,
      WINNOW_KAFKA_TLS_KEY: server.key,
      WINNOW_KAFKA_TLS_CA: issuer.cert,
      WINNOW_KAFKA_LOGINS_FILE: FILE,
      WINNOW_KAFKA_FETCH_ONCE: 'true',
    });
    privateView = await stage.view('eu-orders', 'eu');
    await stage.grant('winnow', ['Read', 'topic', 'invoices'], ...rightsToCreate('all-invoices'));
    await stage.scene.winnow.view('all-invoices').create('invoices', cel`id != ""`);
    invoiceView = await stage.topic('all-invoices');
    for (const user of ['billing', 'shop'])
      await stage.grant(user, ['Read', 'group', '*'], ['Read', 'topic', 'all-invoices']);
    await stage.grant('billing', ['Read', 'topic', 'invoices']);
    await stage.grant('shop', ['Read', 'topic', 'eu-orders']);
  }, 240_000);

  afterAll(() => stage.scene.stop());

  const loginAtBroker = (name: Name): Login | undefined => (hasSasl ? loginOf(name) : undefined);

  /** Returns the values in a topic, or `refused`. With a `login` it uses SASL. */
  function kcat(name: Name, address: string, topic: string, login?: Login): Promise<string[] | string> {
    const settings = [
      `security.protocol=${login ? 'SASL_SSL' : 'SSL'}`,
      `ssl.ca.location=${issuer.cert}`,
      `ssl.certificate.location=${CLIENTS[name].cert}`,
      `ssl.key.location=${CLIENTS[name].key}`,
      ...(login ? ['sasl.mechanism=PLAIN', `sasl.username=${login.user}`, `sasl.password=${login.secret}`] : []),
    ];
    const words = ['-C', '-e', '-q', '-b', address, '-t', topic, '-p', '0', ...settings.flatMap((one) => ['-X', one])];
    return new Promise((resolve) =>
      execFile('kcat', words, (error, out, errors) => {
        if (error === null) resolve(out.trim().split('\n'));
        else resolve(/authorization failed/.test(errors) ? 'refused' : errors);
      }),
    );
  }

  function java(name: Name, address: string, topic: string, login?: Login): Reader {
    const client = { ...JAVA, settings: ['ssl.keystore.type=PEM', `ssl.keystore.location=${CLIENTS[name].both}`] };
    const group = `${name}-${topic}-${address}`;
    const reader = new Reader(client, address, topic, group, { ca: issuer.cert, ...(login && { login }) });
    onTestFinished(() => reader.stop('SIGKILL'));
    return reader;
  }

  function connectAs(name: Name): Connection {
    const [ca, pem] = [readFileSync(issuer.cert), readFileSync(CLIENTS[name].both)];
    const connection = new Connection(stage.scene.address, { ca, cert: pem, key: pem });
    onTestFinished(() => connection.close());
    return connection;
  }

  /** The topics that a connection sees show whose login it has. */
  async function whoIs(connection: Connection): Promise<string> {
    const reply = await connection.ask('Metadata', { Topics: null });
    if (reply === CLOSED) return 'closed';
    const names = valuesIn<string>(reply.message, /^Name$/);
    if (names.includes(BASE)) return 'winnow';
    return names.includes('invoices') ? 'billing' : names.includes('eu-orders') ? 'shop' : 'no rights';
  }

  test.each([
    ['billing', 'invoices', [INVOICE]],
    ['billing', BASE, 'refused'],
    ['shop', 'invoices', 'refused'],
    ['shop', BASE, 'refused'],
  ] as const)('kcat as %s gets of %s what its login gets at the broker', async (name, topic, expected) => {
    expect(await kcat(name, stage.brokerAddress, topic, loginAtBroker(name))).toEqual(expected);
    expect(await kcat(name, stage.scene.address, topic)).toEqual(expected);
  });

  releaseTest('Java gets what its login gets at the broker', async () => {
    for (const [address, login] of [[stage.brokerAddress, loginAtBroker('billing')], [stage.scene.address]] as const) {
      const [allowed, refused] = [java('billing', address, 'invoices', login), java('billing', address, BASE, login)];
      await allowed.expectLines([`invoices 0 0 ${INVOICE}`]);
      await eventually(() => expect(refused.errors.join()).toContain('TopicAuthorizationException'));
      expect(refused.lines).toEqual([]);
    }
  });

  test('only the subject with Read on a private view gets it', async () => {
    await java('shop', stage.scene.address, 'eu-orders').expectLines(linesOf('eu-orders', stage.orders('eu')));
    expect(await kcat('shop', stage.scene.address, 'eu-orders')).toEqual(stage.values('eu'));
    expect(await kcat('billing', stage.scene.address, 'eu-orders')).toBe('refused');
    await expectRefused(connectAs('billing'), privateView);
  });

  test('a base that is fetched once goes only to a subject whose own login may read it', async () => {
    expect(await readAll(connectAs('billing'), invoiceView)).toEqual([INVOICE]);
    await expectRefused(connectAs('shop'), invoiceView);
  });

  test('the console is told that a certificate is the login', async () => {
    const { kafka } = await (await fetch(`${stage.scene.httpAddress}/v1/me`)).json();
    expect(kafka).toMatchObject({ needs_certificate: true, has_logins_file: true });
    expect(kafka).not.toHaveProperty('sasl');
  });

  test('a subject that is not listed is refused', async () => {
    expect(await whoIs(connectAs('nobody'))).toBe('closed');
  });

  test("a client's SASL requests change nothing, also with Winnow's password", async () => {
    const connection = connectAs('shop');
    const AuthBytes = Buffer.from(`\0winnow\0${loginOf('winnow').secret}`);
    expect((await connection.ask('SaslHandshake', { Mechanism: 'PLAIN' })).errors).toEqual([34]);
    expect((await connection.ask('SaslAuthenticate', { AuthBytes })).errors).toEqual([34]);
    expect(await whoIs(connection)).toBe('shop');
  });

  releaseTest("connections outlast the broker's sessions, also in the middle of a Fetch", async () => {
    const [billing, shop] = [connectAs('billing'), connectAs('shop')];
    for (const _ of ['first session', 'second']) {
      expect([await whoIs(billing), await whoIs(shop)]).toEqual(['billing', 'shop']);
      expect((await shop.ask('Fetch', fetchOf([privateView], stage.end, SESSION_MS + 500), 12)).errors).toEqual([]);
    }
    expect([await whoIs(billing), await whoIs(shop)]).toEqual(['billing', 'shop']);
  });

  test("no connection gets another subject's login while the file changes", async () => {
    const kept = connectAs('billing');
    const seen = { billing: new Set<string>(), shop: new Set<string>(), nobody: new Set<string>() };
    const waitFor = (name: Name, who: string): Promise<void> =>
      eventually(async () => {
        const names = Object.keys(seen) as Name[];
        const found = await Promise.all(names.map((one) => whoIs(connectAs(one))));
        for (const [at, one] of names.entries()) seen[one].add(found[at]!);
        expect(found[names.indexOf(name)]).toBe(who);
      });
    const removed = connectAs('shop');
    expect([await whoIs(removed), await whoIs(kept)]).toEqual(['shop', 'billing']);
    await waitFor('nobody', 'closed');
    map({ nobody: 'nobody', billing: 'billing' });
    await waitFor('nobody', 'no rights');
    expect(await whoIs(removed)).toBe('closed');
    const remapped = connectAs('nobody');
    expect(await whoIs(remapped)).toBe('no rights');
    map({ shop: 'shop', nobody: 'shop', billing: 'billing' });
    await waitFor('nobody', 'shop');
    expect([await whoIs(remapped), await whoIs(kept)]).toEqual(['closed', 'billing']);
    expect([...seen.billing]).toEqual(['billing']);
    expect([...seen.shop].toSorted()).toEqual(['closed', 'shop']);
    expect([...seen.nobody].toSorted()).toEqual(['closed', 'no rights', 'shop']);
  });
});
