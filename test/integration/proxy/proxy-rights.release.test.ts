/** What `winnow kafka check` says about the clients' logins, on a real broker with certificates and ACLs. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { CheckReport } from '../../../src/cli/admin/kafka-report.js';
import { type Identity, issueIdentity } from '../../support/certificates.js';
import { winnow } from '../../support/command.js';
import { loginOf, Stage } from '../private-views/stage.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-rights-'));
afterAll(() => rmSync(folder, { recursive: true }));
const issuer = issueIdentity(folder, 'issuer', '/CN=issuer');
const issued = (name: string): Identity => issueIdentity(folder, name, `/O=Example/CN=${name}`, issuer);
const [server, own, billing] = [issued('server'), issued('winnow'), issued('billing')];
const stranger = issueIdentity(folder, 'stranger', '/CN=stranger');
const [CONFIG, LOGINS] = [join(folder, 'winnow.toml'), join(folder, 'logins.toml')];
const filesOf = ({ cert, key }: Identity): string => `ca=${issuer.cert}&cert=${cert}&key=${key}`;

describe.each(['SSL', 'SASL_SSL'])('at a port with %s', (protocol) => {
  const hasSasl = protocol === 'SASL_SSL';
  let stage: Stage;

  beforeAll(async () => {
    const ssl = [
      'client.auth=required',
      'keystore.type=PEM',
      `keystore.location=${server.both}`,
      'truststore.type=PEM',
      `truststore.location=${issuer.cert}`,
    ];
    stage = await Stage.start({
      users: ['billing'],
      settings: [
        `listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:${protocol}`,
        ...ssl.map((line) => `listener.name.users.ssl.${line}`),
      ],
    });
  }, 240_000);
  afterAll(() => stage.scene.stop());

  const urlOf = (address: string, identity: Identity, user?: string): string =>
    hasSasl && user !== undefined
      ? `kafkas://${user}:${loginOf(user).secret}@${address}?sasl=plain&${filesOf(identity)}`
      : `kafkas://${address}?${filesOf(identity)}`;

  /** Starts a service, and writes the same settings to `CONFIG`. */
  async function serve(more: Record<string, string> = {}) {
    const tls = { tls_cert: server.cert, tls_key: server.key, tls_ca: issuer.cert };
    const broker = urlOf(stage.brokerAddress, own, 'winnow');
    const kafka = Object.entries({ listen: stage.scene.address, broker, ...tls, ...more });
    const lines = kafka.map(([key, value]) => `${key} = ${JSON.stringify(value)}`);
    writeFileSync(CONFIG, ['[catalog]', 'file = "catalog.db"', '[kafka]', ...lines].join('\n'));
    const variables = kafka.map(([key, value]) => [`WINNOW_KAFKA_${key.toUpperCase()}`, value]);
    const service = await stage.scene.serve({ ...Object.fromEntries(variables), WINNOW_LOG_LEVEL: 'info' });
    onTestFinished(async () => void (await service.stop()));
    const check = async (user: string | undefined, ...flags: string[]): Promise<CheckReport & { code: number }> => {
      const proxy = urlOf(stage.scene.address, billing, user);
      const { code, out, error } = await winnow([
        'kafka',
        'check',
        proxy,
        '--json',
        '--address',
        service.address,
        ...flags,
      ]);
      expect(out, error).not.toBe('');
      return { code, ...JSON.parse(out) };
    };
    return { log: () => service.log(), check };
  }

  test('a client with a certificate gets in only with a SASL login', async () => {
    const { check } = await serve();
    for (const flags of [['--config', CONFIG], []]) {
      const { code, problems } = await check('billing', ...flags);
      expect([code, problems.some((one) => one.includes('give its certificate a login'))]).toEqual(
        hasSasl ? [0, false] : [1, true],
      );
    }
  });

  test('kafka check tries each login of kafka.logins_file, and reports a file that is broken', async () => {
    const entry = (name: string, { cert, key }: Identity, password: string): string =>
      `["CN=${name},O=Example"]\ncert = "${cert}"\nkey = "${key}"\n` +
      (hasSasl ? `sasl = "scram-sha-512"\nuser = "billing"\npassword = "${password}"\n` : '');
    const sound = entry('billing', billing, loginOf('billing').secret);
    writeFileSync(LOGINS, sound);
    const { log, check } = await serve({ logins_file: LOGINS });
    const checked = () => check(undefined, '--config', CONFIG);
    expect(await checked(), log()).toMatchObject({
      code: 0,
      problems: [],
      notes: ['The broker accepts 1 of 1 entries in kafka.logins_file.'],
    });

    writeFileSync(LOGINS, sound + entry('shop', hasSasl ? billing : stranger, 'wrong-password'));
    const { code, problems } = await checked();
    expect([code, problems]).toEqual([1, [expect.stringContaining(`["CN=shop,O=Example"] can't authenticate as`)]]);
    expect(problems[0]).not.toMatch(/wrong-password|URL/);

    // The port wants a certificate beside the password, and Winnow's own must not stand in.
    writeFileSync(
      LOGINS,
      sound + entry('shop', billing, loginOf('billing').secret).replace(/cert = .*\nkey = .*\n/, ''),
    );
    if (hasSasl) expect((await checked()).problems).toEqual([expect.stringContaining('wants a client certificate')]);

    writeFileSync(LOGINS, '[');
    expect(await checked()).toMatchObject({ code: 1, problems: [expect.stringContaining('not valid TOML')] });
  });
});
