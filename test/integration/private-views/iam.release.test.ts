/** IAM logins at a real broker that checks their signatures: Winnow's own, and those of AWS's Java library. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { propertyLines } from '../../../src/console/deliver/lines.js';
import { winnow } from '../../support/command.js';
import { IAM_OPTIONS, IAM_REGION, iamGate, iamVariables } from '../../support/kafka/iam-gate.js';
import { JAVA } from '../clients/clients.js';
import { INSTALLS } from '../clients/installs.js';
import { linesOf, Reader } from '../clients/reader.js';
import { eventually } from '../proxy/scene.js';
import { BASE, type NamedTopic, rightsToCreate, Stage } from './stage.js';

const SESSION_MS = 10_000;
const folder = mkdtempSync(join(tmpdir(), 'winnow-iam-'));
const [REVOKED, PROFILES] = [join(folder, 'revoked'), join(folder, 'credentials')];
let stage: Stage;
let privateView: NamedTopic;

function setStaticKeys(id: string): void {
  writeFileSync(PROFILES, `[default]\naws_access_key_id=${id}\naws_secret_access_key=secret-of-${id}\n`);
}

/** Each lookup then gets keys that end after about one session. */
function setExpiringKeys(id: string): void {
  const keys = { AccessKeyId: id, SecretAccessKey: `secret-of-${id}`, SessionToken: '%s', Expiration: '%s' };
  const script = `end=$(($(date +%s) + ${SESSION_MS / 1000}))
    printf '${JSON.stringify({ Version: 1, ...keys })}' $end $(date -u -d @$end +%FT%TZ)`;
  writeFileSync(join(folder, 'keys.sh'), script);
  writeFileSync(PROFILES, `[default]\ncredential_process=sh ${join(folder, 'keys.sh')}\n`);
}

const revoke = (id: string): void => writeFileSync(join(REVOKED, id), '');
const grep = () => winnow(['grep', '-c', 'region == "eu"', `kafka://${stage.brokerAddress}/${BASE}?${IAM_OPTIONS}`]);

/** Has the login that the console prints for this service. */
async function java(user: string, topic: string): Promise<Reader> {
  const { kafka } = await (await fetch(`${stage.scene.httpAddress}/v1/me`)).json();
  expect(kafka).toMatchObject({ sasl: 'OAUTHBEARER', iam_region: IAM_REGION });
  const lines = propertyLines({ ...kafka, iamRegion: kafka.iam_region, topic, group: undefined }).split('\n');
  const client = { ...JAVA, ...INSTALLS.iam, settings: lines.filter((line) => /^(sasl|security)\./.test(line)) };
  const reader = new Reader(client, stage.scene.address, topic, `${user}-${topic}`, { env: iamVariables(`${user}.1`) });
  onTestFinished(() => reader.stop('SIGKILL'));
  return reader;
}

beforeAll(async () => {
  mkdirSync(REVOKED);
  setStaticKeys('winnow.1');
  const keys = { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '', AWS_SHARED_CREDENTIALS_FILE: PROFILES };
  for (const [name, value] of Object.entries(keys)) vi.stubEnv(name, value);
  const { plugIn, settings } = iamGate('USERS', REVOKED);
  const expiry = `listener.name.users.oauthbearer.connections.max.reauth.ms=${SESSION_MS}`;
  stage = await Stage.start({ users: [], plugIn: plugIn!, settings: [...settings, expiry] });
  await stage.write('eu', 'us');
  await stage.listen({
    ...keys,
    WINNOW_KAFKA_BROKER: `kafka://${stage.brokerAddress}?${IAM_OPTIONS}`,
    WINNOW_KAFKA_FETCH_ONCE: 'true',
  });
  privateView = await stage.view('eu-orders', 'eu');
  await stage.grant('winnow', ...rightsToCreate('us-orders'));
  await stage.scene.winnow.view('us-orders').create(BASE, cel`region == "us"`);
  await stage.grant('shop', ['Read', 'group', '*'], ['Read', 'topic', 'eu-orders']);
  await stage.grant('billing', ['Read', 'group', '*'], ['Read', 'topic', 'us-orders'], ['Read', 'topic', BASE]);
}, 400_000);

afterAll(async () => {
  vi.unstubAllEnvs();
  await stage.scene.stop();
  rmSync(folder, { recursive: true });
});

test('grep, a view and a private view work across a change of keys and an expiry', { timeout: 400_000 }, async () => {
  const [shop, billing] = [await java('shop', 'eu-orders'), await java('billing', 'us-orders')];
  const expectAllRead = async (): Promise<void> => {
    await shop.expectLines(linesOf('eu-orders', stage.orders('eu')));
    await billing.expectLines(linesOf('us-orders', stage.orders('us')));
    expect(await grep()).toMatchObject({ code: 0, out: `${stage.orders('eu').length}\n`, error: '' });
  };
  const changes = [
    () => [setStaticKeys('winnow.2'), revoke('winnow.1')],
    () => [setExpiringKeys('winnow.3'), revoke('winnow.2')],
    // The keys of the last step end by themselves.
    () => [],
  ];
  await expectAllRead();
  for (const change of changes) {
    change();
    await stage.waitAtBroker(privateView, SESSION_MS + 1500);
    await stage.write('eu', 'us');
    await expectAllRead();
  }
});

test("AWS's Java library is refused the base of its private view", async () => {
  const reader = await java('shop', BASE);
  await eventually(() => expect(reader.errors.join()).toContain('TopicAuthorizationException'));
  expect(reader.lines).toEqual([]);
});

test("a command with refused keys gives the broker's reason", async () => {
  setStaticKeys('winnow.4');
  revoke('winnow.4');
  expect(await grep()).toMatchObject({ code: 2, error: expect.stringMatching(/AWS keys.*says: .*Access denied/) });
});
