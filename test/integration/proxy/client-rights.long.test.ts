/**
 * The proxy gives no client more rights than the broker would. Each client reads a topic at a real broker with ACLs,
 * and then through the proxy. The addresses 127.0.0.2 and 127.0.0.3 stand for other machines.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type Identity, issueIdentity } from '../../support/certificates.js';
import { winnow } from '../../support/command.js';
import { freePorts } from '../../support/free-ports.js';
import { Connection } from '../private-views/connection.js';
import { BASE, fetchOf, loginOf, ordersIn, type Right, Stage } from '../private-views/stage.js';
import { eventually } from './scene.js';

const [WINNOW_HOST, OFFICE, HOME] = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
const DESCRIBE_ACLS: Right = ['Describe', 'cluster', 'kafka-cluster'];
const READ: Right = ['Read', 'topic', BASE];
const readFrom = (host: string, denied?: 'denied'): Right => ['Read', 'topic', BASE, denied, host];

const folder = mkdtempSync(join(tmpdir(), 'winnow-rights-'));
const issuer = issueIdentity(folder, 'issuer', '/CN=issuer');
const issued = (name: string): Identity => issueIdentity(folder, name, `/CN=${name}`, issuer);
const [server, own, billing, intern] = [issued('server'), issued('winnow'), issued('billing'), issued('intern')];
let stage: Stage;
let tlsAddress: string;

beforeAll(async () => {
  const [port] = await freePorts(1);
  tlsAddress = `127.0.0.1:${port}`;
  const ssl = [
    'client.auth=required',
    'keystore.type=PEM',
    `keystore.location=${server.both}`,
    'truststore.type=PEM',
    `truststore.location=${issuer.cert}`,
  ];
  stage = await Stage.start({
    users: ['ann', 'bob', 'cy', 'dee', 'eve'],
    morePorts: { CERTS: { port: port!, protocol: 'SSL' } },
    settings: ssl.map((line) => `listener.name.certs.ssl.${line}`),
  });
  await stage.write('eu');
}, 240_000);
afterAll(async () => {
  await stage.scene.stop();
  rmSync(folder, { recursive: true });
});

async function reads(connection: Connection): Promise<boolean> {
  await connection.ask('Metadata', { Topics: [{ Name: BASE }] });
  return ordersIn(await connection.ask('Fetch', fetchOf([{ name: BASE, id: '' }], 0, 100), 12)).length > 0;
}

function connect(...where: ConstructorParameters<typeof Connection>): Connection {
  const connection = new Connection(...where);
  onTestFinished(() => connection.close());
  return connection;
}

async function problemsOfCheck(proxy: string): Promise<string> {
  const { out } = await winnow(['kafka', 'check', proxy, '--json', '--address', stage.scene.httpAddress]);
  return JSON.parse(out).problems.join('\n');
}

describe('ACLs that name a host', { timeout: 120_000 }, () => {
  beforeAll(async () => {
    await stage.grant('winnow', DESCRIBE_ACLS);
    await stage.listen();
  }, 120_000);

  async function logIn(user: string, from: string, address = stage.scene.address): Promise<Connection> {
    const connection = connect(address, undefined, from);
    await connection.logIn(loginOf(user));
    return connection;
  }

  /** Whether the user gets records at the broker, and through the proxy. */
  async function outcome(user: string, from: string): Promise<boolean[]> {
    return [await reads(await logIn(user, from, stage.brokerAddress)), await reads(await logIn(user, from))];
  }

  it("a denial for the client's host holds, and the check says why the client is refused", async () => {
    await stage.grant('ann', READ, readFrom(HOME, 'denied'));
    expect(await outcome('ann', HOME)).toEqual([false, false]);
    expect(await problemsOfCheck(`kafka://ann:ann-secret@${stage.scene.address}?sasl=plain`)).toMatch(
      /"raw" at 127\.0\.0\.3 .*denies User:ann from 127\.0\.0\.3/,
    );
    expect(await outcome('ann', OFFICE)).toEqual([true, true]);
  });

  it("an ACL for Winnow's host lets nobody in from another host", async () => {
    await stage.grant('bob', readFrom(WINNOW_HOST), readFrom(OFFICE));
    expect(await outcome('bob', HOME)).toEqual([false, false]);
    expect(await outcome('bob', OFFICE)).toEqual([true, true]);
    expect(await outcome('bob', WINNOW_HOST)).toEqual([true, true]);
  });

  it('a denial that is added ends an open connection', async () => {
    await stage.grant('cy', READ);
    const [denied, other] = [await logIn('cy', HOME), await logIn('cy', OFFICE)];
    expect([await reads(denied), await reads(other)]).toEqual([true, true]);
    await stage.grant('cy', readFrom(HOME, 'denied'));
    await eventually(async () => expect(await reads(denied)).toBe(false));
    expect(await reads(other)).toBe(true);
    await stage.revoke('cy', readFrom(HOME, 'denied'));
    await eventually(async () => expect(await outcome('cy', HOME)).toEqual([true, true]));
  });

  it("an ACL that is added for Winnow's host ends an open connection from another host", async () => {
    const connection = await logIn('dee', HOME);
    await stage.grant('dee', ['Describe', 'topic', 'other']);
    expect(await reads(connection)).toBe(false);
    await stage.grant('dee', readFrom(WINNOW_HOST));
    await eventually(async () => expect((await connection.ask('Metadata', { Topics: [] })).errors).toEqual(['closed']));
  });

  it('a Winnow that may not list ACLs serves only its own host, unless it is told to ignore them', async () => {
    await stage.grant('eve', READ);
    await stage.revoke('winnow', DESCRIBE_ACLS);
    await eventually(async () => expect(await outcome('eve', HOME)).toEqual([true, false]));
    expect(await outcome('eve', WINNOW_HOST)).toEqual([true, true]);
    await stage.listen({ WINNOW_KAFKA_IGNORE_HOST_ACLS: 'true' });
    expect(await outcome('eve', HOME)).toEqual([true, true]);
  });
});

describe('a certificate in kafka.broker', { timeout: 120_000 }, () => {
  const TLS = {
    WINNOW_KAFKA_TLS_CERT: server.cert,
    WINNOW_KAFKA_TLS_KEY: server.key,
    WINNOW_KAFKA_TLS_CA: issuer.cert,
  };
  const urlOf = (address: string, { cert, key }: Identity): string =>
    `kafkas://${address}?ca=${issuer.cert}&cert=${cert}&key=${key}`;
  const readsAs = ({ cert, key }: Identity, address: string): Promise<boolean> =>
    reads(connect(address, { ca: readFileSync(issuer.cert), cert: readFileSync(cert), key: readFileSync(key) }));

  beforeAll(async () => {
    await stage.grant('CN=winnow', READ, DESCRIBE_ACLS);
    await stage.grant('CN=billing', READ);
  });

  it("isn't lent to a client with a certificate of its own", async () => {
    await stage.scene.listen({ ...TLS, WINNOW_KAFKA_BROKER: urlOf(tlsAddress, own) });
    expect([await readsAs(intern, tlsAddress), await readsAs(intern, stage.scene.address)]).toEqual([false, false]);
    expect(await problemsOfCheck(urlOf(stage.scene.address, intern))).toContain('kafka.logins_file');
  });

  it("isn't lent to a client on Winnow's machine", async () => {
    await stage.scene.listen({ WINNOW_KAFKA_BROKER: urlOf(tlsAddress, own) });
    expect(await reads(connect(stage.scene.address))).toBe(false);
  });

  it("a client with a certificate doesn't become ANONYMOUS, who is a super user here", async () => {
    await stage.scene.listen(TLS);
    expect(await readsAs(intern, stage.scene.address)).toBe(false);
  });

  it('with kafka.logins_file, each client has its own rights', async () => {
    const file = join(folder, 'logins.toml');
    const entries = Object.entries({ billing, intern });
    writeFileSync(
      file,
      entries.map(([name, { cert, key }]) => `["CN=${name}"]\ncert = "${cert}"\nkey = "${key}"\n`).join(''),
    );
    await stage.scene.listen({ ...TLS, WINNOW_KAFKA_BROKER: urlOf(tlsAddress, own), WINNOW_KAFKA_LOGINS_FILE: file });
    const { address } = stage.scene;
    expect([await readsAs(billing, address), await readsAs(intern, address)]).toEqual([true, false]);
  });
});
