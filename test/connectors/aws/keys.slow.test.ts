/** Finding and following AWS's keys, with the real SDK, files of our own and a mock of STS. */
import { type ChildProcess, spawn } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { LOOKUP_MS_MAX } from '../../../src/connectors/aws/key-chain.js';
import { awsKeys } from '../../../src/connectors/aws/keys.js';
import { winnow } from '../../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

const ROLE = 'arn:aws:iam::123456789012:role/reader';
const folder = newFolder();
/** Keys are kept by region, so each test has its own. */
let region: string;
let tests = 0;

beforeEach(() => {
  region = `test-${(tests += 1)}`;
  vi.useFakeTimers({ toFake: ['Date'] });
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) vi.stubEnv(name, undefined);
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
});
afterAll(removeFolders);

function setFile(variable: string, content: string): void {
  writeUnder(folder, variable, content);
  vi.stubEnv(variable, join(folder, variable));
}

function setKeys(id: string, profile = 'default'): void {
  setFile('AWS_SHARED_CREDENTIALS_FILE', `[${profile}]\naws_access_key_id=${id}\naws_secret_access_key=hunter2\n`);
}

async function idAfter(seconds: number): Promise<string> {
  vi.setSystemTime(Date.now() + seconds * 1000);
  return (await awsKeys(region)).keys.accessKeyId;
}

/** Gives keys for an hour, whose id counts the requests. */
async function startSts(): Promise<{ sessions: string[]; mode: 'works' | 'refuses' | 'fails' | 'hangs' }> {
  const sts: Awaited<ReturnType<typeof startSts>> = { sessions: [], mode: 'works' };
  const server = createServer(async (request, reply) => {
    const form = new URLSearchParams(await text(request));
    sts.sessions.push(form.get('RoleSessionName')!);
    if (sts.mode === 'hangs') return;
    if (sts.mode === 'fails') return void reply.writeHead(503).end();
    const refusal = '<ErrorResponse><Error><Code>AccessDenied</Code><Message>hunter2</Message></Error></ErrorResponse>';
    if (sts.mode === 'refuses') return void reply.writeHead(403).end(refusal);
    const action = form.get('Action');
    const keys =
      `<AccessKeyId>ROLE${sts.sessions.length}</AccessKeyId><SecretAccessKey>s</SecretAccessKey>` +
      `<SessionToken>t</SessionToken><Expiration>${new Date(Date.now() + 3_600_000).toISOString()}</Expiration>`;
    reply.end(
      `<${action}Response><${action}Result><Credentials>${keys}</Credentials></${action}Result></${action}Response>`,
    );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  vi.stubEnv('AWS_ENDPOINT_URL', `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  return sts;
}

function setWebIdentity(): void {
  setFile('AWS_WEB_IDENTITY_TOKEN_FILE', 'a.b.c');
  vi.stubEnv('AWS_ROLE_ARN', ROLE);
}

it('follows a rewritten credentials file within a minute', async () => {
  setKeys('FIRST');
  expect(await idAfter(0)).toBe('FIRST');
  setKeys('SECOND');
  expect([await idAfter(59), await idAfter(1)]).toEqual(['FIRST', 'SECOND']);
});

it('looks refused keys up again, and promises a better try only for old ones', async () => {
  setKeys('FIRST');
  await awsKeys(region);
  setKeys('SECOND');
  expect((await awsKeys(region)).drop()).toBe(true);
  const fresh = await awsKeys(region);
  expect([fresh.keys.accessKeyId, fresh.drop()]).toEqual(['SECOND', false]);
});

it('shares one lookup, and renews a role five minutes early under the same session name', async () => {
  const sts = await startSts();
  setWebIdentity();
  expect(await Promise.all([idAfter(0), idAfter(0)])).toEqual(['ROLE1', 'ROLE1']);
  expect([await idAfter(3299), await idAfter(1)]).toEqual(['ROLE1', 'ROLE2']);
  expect(sts.sessions).toEqual(['winnow', 'winnow']);
});

it.each([
  ['', 'winnow'],
  ['role_session_name=mine', 'mine'],
])('names the session of a profile with a role and "%s" %s', async (line, name) => {
  const sts = await startSts();
  setKeys('BASE', 'base');
  setFile('AWS_CONFIG_FILE', `[default]\nrole_arn=${ROLE}\nsource_profile=base\n${line}\n`);
  expect([await idAfter(0), sts.sessions]).toEqual(['ROLE1', [name]]);
});

it('uses keys to their end while lookups fail, and pauses between those', async () => {
  const sts = await startSts();
  setWebIdentity();
  await idAfter(0);
  sts.mode = 'refuses';
  expect([await idAfter(3400), await idAfter(1), sts.sessions.length]).toEqual(['ROLE1', 'ROLE1', 2]);
  const message = expect.stringMatching(/^(?!.*hunter2).*failed with AccessDenied/);
  await expect(idAfter(200)).rejects.toMatchObject({ message, isFinal: true });
});

it('gives up on a lookup that hangs', async () => {
  const sts = await startSts();
  sts.mode = 'hangs';
  setWebIdentity();
  vi.useRealTimers();
  const timers = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => timers.mockRestore());
  const keys = awsKeys(region);
  await vi.waitFor(() => expect(sts.sessions).toHaveLength(1), 20_000);
  timers.mock.calls.find(([, ms]) => ms === LOOKUP_MS_MAX)![0]();
  await expect(keys).rejects.toMatchObject({ message: expect.stringContaining('took more than'), isFinal: false });
});

it('ends a credential_process that hangs, and no other program', async () => {
  setFile('AWS_CONFIG_FILE', '[default]\ncredential_process=cat\n');
  vi.useRealTimers();
  const timers = vi.spyOn(globalThis, 'setTimeout');
  const started: ChildProcess[] = [];
  const note = (message: unknown): void => void started.push((message as { process: ChildProcess }).process);
  subscribe('child_process', note);
  onTestFinished(
    () => void [timers.mockRestore(), unsubscribe('child_process', note), started.map((one) => one.kill())],
  );
  const keys = awsKeys(region);
  await vi.waitFor(() => expect(started).toHaveLength(1), 20_000);
  const [closed, other] = [once(started[0]!, 'close'), spawn('cat')];
  timers.mock.calls.find(([, ms]) => ms === LOOKUP_MS_MAX)![0]();
  await expect(keys).rejects.toThrow('took more than');
  expect([await closed, other.killed]).toEqual([[null, 'SIGKILL'], false]);
  // The chain's next link runs the same program again.
  await vi.waitFor(() => expect(started[2]?.signalCode).toBe('SIGKILL'), 20_000);
});

it('leaves further tries to the caller, and keeps no failure', async () => {
  const sts = await startSts();
  sts.mode = 'fails';
  setWebIdentity();
  await expect(awsKeys(region)).rejects.toMatchObject({ isFinal: false });
  sts.mode = 'works';
  expect(await idAfter(0)).toBe('ROLE2');
});

it("is worth another try if the agent for a container's role fails", async () => {
  (await startSts()).mode = 'fails';
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', process.env['AWS_ENDPOINT_URL']);
  await expect(awsKeys(region)).rejects.toMatchObject({
    message: expect.stringContaining("container's"),
    isFinal: false,
  });
});

it.each([
  ['variables', ''],
  [
    'a profile with a web identity',
    `role_arn=${ROLE}\nweb_identity_token_file=${join(folder, 'AWS_WEB_IDENTITY_TOKEN_FILE')}`,
  ],
  ['a profile with a role', `role_arn=${ROLE}\nsource_profile=base`],
])('with %s, asks STS without TLS only on loopback', async (_, profile) => {
  const sts = await startSts();
  setWebIdentity();
  setKeys('BASE', 'base');
  setFile('AWS_CONFIG_FILE', `[default]\n${profile}\n`);
  // This leads to the mock too, but isn't one of the names for loopback.
  vi.stubEnv('AWS_ENDPOINT_URL', process.env['AWS_ENDPOINT_URL']!.replace('127.0.0.1', '[::ffff:127.0.0.1]'));
  await expect(awsKeys(region)).rejects.toMatchObject({ message: expect.stringContaining('https://'), isFinal: true });
  expect(sts.sessions).toEqual([]);
});

it('a command prints no warning of the SDK about an old Node', async () => {
  const sts = await startSts();
  sts.mode = 'refuses';
  setWebIdentity();
  vi.stubEnv('AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED', undefined);
  writeUnder(folder, 'old-node.cjs', "Object.defineProperty(process, 'version', { value: 'v20.19.0' });");
  vi.stubEnv('NODE_OPTIONS', `--require "${join(folder, 'old-node.cjs')}"`);
  const { error } = await winnow(['grep', 'a == 1', `kafka://127.0.0.1:9/orders?sasl=aws-iam&region=${region}`]);
  expect(error).toMatch(/^winnow grep: .*failed with AccessDenied.*\n$/);
});

it('says where it looked', async () => {
  await expect(awsKeys(region)).rejects.toThrow(/got none from AWS_ACCESS_KEY_ID .* default profile .*TOKEN_FILE$/);
  vi.stubEnv('AWS_PROFILE', 'missing');
  await expect(awsKeys(region)).rejects.toThrow('the profile that AWS_PROFILE names');
});

it('quotes nothing of a credential_process that fails', async () => {
  setFile('AWS_CONFIG_FILE', '[default]\ncredential_process=echo hunter2\n');
  await expect(awsKeys(region)).rejects.toThrow(/^needs AWS keys, but (?!.*hunter2)/s);
});

it('refuses keys that have expired', async () => {
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'OLD');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'hunter2');
  vi.stubEnv('AWS_CREDENTIAL_EXPIRATION', '2020-01-01T00:00:00Z');
  await expect(awsKeys(region)).rejects.toThrow('have expired');
});
