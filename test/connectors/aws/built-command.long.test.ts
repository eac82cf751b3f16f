/** The built command has its own copy of AWS's SDK. Each of its ways to keys must work there, against mocks on loopback. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { winnow } from '../../support/command.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { GLUE_RECORDED, MockGlue } from '../../support/mock-glue.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

const ROLE = 'arn:aws:iam::123456789012:role/reader';
const LATER = new Date(Date.now() + 3_600_000);
const KEYS = { AccessKeyId: 'AKIDFOUND', SecretAccessKey: 's', Expiration: LATER.toISOString() };
const [glue, folder] = [new MockGlue(), newFolder()];
let aws: string;

/** Plays STS, SSO and a container's agent. */
const server = createServer(async (request, reply) => {
  const action = new URLSearchParams(await text(request)).get('Action');
  const inXml = Object.entries({ ...KEYS, SessionToken: 't' }).map(([name, value]) => `<${name}>${value}</${name}>`);
  const result = `<${action}Result><Credentials>${inXml.join('')}</Credentials></${action}Result>`;
  const ofSso = { accessKeyId: KEYS.AccessKeyId, secretAccessKey: 's', sessionToken: 't', expiration: +LATER };
  if (action !== null) reply.end(`<${action}Response>${result}</${action}Response>`);
  else reply.end(JSON.stringify({ ...KEYS, Token: 't', roleCredentials: ofSso }));
});

beforeAll(async () => {
  await Promise.all([glue.start(), once(server.listen(0, '127.0.0.1'), 'listening')]);
  aws = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  writeUnder(folder, 'orders', kafkaBatch({ records: [{ value: Buffer.from(GLUE_RECORDED.records[0]!.hex, 'hex') }] }));
  writeUnder(folder, 'keys.json', JSON.stringify({ Version: 1, ...KEYS }));
  const session = createHash('sha1').update('work').digest('hex');
  writeUnder(folder, `.aws/sso/cache/${session}.json`, JSON.stringify({ accessToken: 't', expiresAt: LATER }));
});
afterEach(() => void vi.unstubAllEnvs());
afterAll(async () => {
  server.close().closeAllConnections();
  await glue.stop();
  removeFolders();
});

const keysOf = (id: string): string => `aws_access_key_id=${id}\naws_secret_access_key=s`;
const SSO = '[sso-session work]\nsso_start_url=https://sso.example\nsso_region=eu-west-1';

it.each<[string, string, () => object]>([
  ['a profile', keysOf(KEYS.AccessKeyId), Object],
  ['a program', 'credential_process=cat keys.json', Object],
  ['a role', `role_arn=${ROLE}\nsource_profile=base\n[profile base]\n${keysOf('AKIDBASE')}`, Object],
  ['SSO', `sso_session=work\nsso_account_id=1\nsso_role_name=reader\n${SSO}`, Object],
  ['a web identity', '', () => ({ AWS_ROLE_ARN: ROLE, AWS_WEB_IDENTITY_TOKEN_FILE: 'keys.json' })],
  ["a container's agent", '', () => ({ AWS_CONTAINER_CREDENTIALS_FULL_URI: `${aws}/role` })],
])('signs with the keys of %s', async (_, profile, variablesOf) => {
  writeUnder(folder, 'config', `[default]\n${profile}\n`);
  const variables = {
    HOME: folder,
    AWS_ACCESS_KEY_ID: undefined,
    AWS_SECRET_ACCESS_KEY: undefined,
    AWS_CONFIG_FILE: join(folder, 'config'),
    AWS_ENDPOINT_URL: aws,
    AWS_ENDPOINT_URL_GLUE: glue.endpoint,
    ...variablesOf(),
  };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  glue.lastHeaders = {};
  const ended = await winnow(['grep', '-c', 'status == "PAID"', 'orders', '--schema-registry', glue.url], '', folder);
  expect(ended).toMatchObject({ code: 0, out: '1\n' });
  expect(glue.lastHeaders.authorization).toContain(KEYS.AccessKeyId);
});
