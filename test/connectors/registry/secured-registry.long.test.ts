/** A registry behind OAuth and mTLS, as its URL describes it. */
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { readRegistry, type RegistrySettings } from '../../../src/config/registry-url.js';
import { getJson, type RegistryConnection } from '../../../src/connectors/registry/request.js';
import { issueIdentity } from '../../support/certificates.js';
import { winnow } from '../../support/command.js';
import { TokenServer } from '../../support/kafka/token-server.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-registry-'));
const ca = issueIdentity(folder, 'ca', '/CN=ca');
const pemOf = (name: string): string => issueIdentity(folder, name, `/CN=${name}`, ca).both;
const [pem, first, second] = [readFileSync(pemOf('registry')), pemOf('first'), pemOf('second')];
const revoked = new Set<unknown>();
/** Answers with what it has learned of the client. */
const server = createServer({ cert: pem, key: pem, ca: readFileSync(ca.cert), requestCert: true }, (request, reply) => {
  const { url, headers, socket } = request;
  if (url === '/moved') reply.writeHead(302, { location: '/' }).end();
  else if (url === '/stalled') reply.write('{');
  else if (url === '/closed' || revoked.has(headers.authorization)) reply.writeHead(401).end();
  else reply.end(JSON.stringify({ ...headers, url, client: (socket as TLSSocket).getPeerCertificate().subject.CN }));
});
let [host, tokens] = ['', new TokenServer()];

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  [host, tokens] = [`127.0.0.1:${(server.address() as AddressInfo).port}`, await TokenServer.start()];
});
beforeEach(() => void tokens.requests.splice(0));
afterAll(async () => {
  server.close().closeAllConnections();
  await tokens.stop();
  rmSync(folder, { recursive: true });
});

const mtls = (file = first): string => `ca=${ca.cert}&cert=${file}&key=${file}`;
const oauthUrl = (secret?: string): string =>
  tokens.brokerUrl(host, secret).replace('kafka:', 'https:').replace('sasl=oauthbearer', mtls());

function connect(url: string): RegistryConnection {
  return { ...(readRegistry(url, '') as RegistrySettings), closed: new AbortController().signal, wait: async () => {} };
}

describe('TLS', () => {
  it('names each option that is missing, although another URL has an open connection', async () => {
    expect(await getJson(connect(`https://${host}/api/?${mtls()}`), '/a')).toMatchObject({
      client: 'first',
      url: '/api/a',
    });
    await expect(getJson(connect(`https://${host}`), '/')).rejects.toThrow(/isn't trusted.*ca=FILE/);
    await expect(getJson(connect(`https://${host}?ca=${ca.cert}`), '/')).rejects.toThrow('cert=FILE&key=FILE');
  });

  it('shows a renewed certificate, and keeps it while its file is broken', async () => {
    const file = join(folder, 'renewed.pem');
    const registry = connect(`https://${host}?${mtls(file)}`);
    const clients: unknown[] = [];
    for (const content of [first, second, ca.key]) {
      copyFileSync(content, file);
      clients.push((await getJson(registry, '/'))!['client']);
    }
    expect(clients).toEqual(['first', 'second', 'second']);
  });

  it('follows no redirect, and gives up on a body that stalls', async () => {
    const registry = connect(`https://${host}?${mtls()}`);
    await expect(getJson(registry, '/moved')).rejects.toThrow('status 302');
    await expect(getJson({ ...registry, answerMsMax: 50 }, '/stalled')).rejects.toThrow('within 50 ms');
  });
});

describe('winnow config check', () => {
  const config = join(folder, 'winnow.toml');

  it('finds files beside the configuration or in the current folder, and prints no secret', async () => {
    writeFileSync(config, `[stores]\nprod = "."\n[registries]\nprod = "https://u:hidden@${host}?ca=ca.crt"`);
    const flag = `https://${host}?ca=${basename(folder)}/ca.crt`;
    const ended = await winnow(['config', 'check', '--config', config, '--schema-registry', flag], '', tmpdir());
    expect(ended).toEqual({ code: 0, out: expect.not.stringContaining('hidden'), error: '' });
  });

  it.each(['ca', 'token_file'])('names the registry whose %s is missing', async (option) => {
    writeFileSync(config, `[stores]\nprod = "."\n[registries]\nprod = "https://${host}?${option}=none"`);
    const error = expect.stringContaining(`registries.prod: the file ${join(folder, 'none')} can't be read`);
    expect(await winnow(['config', 'check', '--config', config])).toMatchObject({ code: 2, error });
  });
});

describe('a token', () => {
  it('is shared by requests, and replaced when the registry refuses it', async () => {
    const registry = connect(`${oauthUrl()}&scope=a+b&cluster=lsrc-1&identity_pool=pool-a`);
    const [seen] = await Promise.all([getJson(registry, '/'), getJson(registry, '/')]);
    expect(seen).toMatchObject({
      authorization: expect.stringMatching(/^Bearer ey/),
      'target-sr-cluster': 'lsrc-1',
      'confluent-identity-pool-id': 'pool-a',
    });
    expect(tokens.requests).toEqual([{ grant_type: 'client_credentials', scope: 'a b' }]);
    revoked.add(seen!['authorization']);
    await getJson(registry, '/');
    await expect(getJson(registry, '/closed')).rejects.toThrow('status 401. Check the credentials');
    expect(tokens.requests).toHaveLength(3);
  });

  it('that is denied never counts as a missing schema, and is asked for once', async () => {
    await expect(getJson({ ...connect(oauthUrl('wrong')), isOptional: true }, '/')).rejects.toThrow(
      'The schema registry needs a token, but the token endpoint refuses with invalid_client.',
    );
    expect(tokens.requests).toHaveLength(1);
  });

  it('is read from its file for each request', async () => {
    const file = join(folder, 'token');
    const registry = connect(`https://${host}?${mtls()}&token_file=${file}`);
    for (const token of ['one', 'two']) {
      writeFileSync(file, `\uFEFF${token}\r\n`);
      expect(await getJson(registry, '/')).toMatchObject({ authorization: `Bearer ${token}` });
    }
  });

  it('means the same in the URL as in the settings', () => {
    const inUrl = readRegistry('https://r?token=a+b=&cluster=c&identity_pool=p', '');
    expect(inUrl).toEqual({ ...readRegistry('https://r', 'a+b=', 'c', 'p'), authorization: 'Bearer a+b=' });
  });
});

it.each([
  ['https://r?hidden', '', 'unknown option'],
  ['https://u:1?hidden@r', '', 'percent-encode'],
  ['http://u:hidden@r?ca=/ca.pem', '', 'start the URL with https://'],
  ['https://r?cert=/c.pem', '', 'together'],
  ['https://r?token_file=hidden', '', 'absolute path'],
  ['https://r?token=hidden', 'hidden', 'schemas.registry_token'],
  ['https://r?token=hidden%0A', '', 'visible ASCII'],
  ['https://r?token_file=/t', 'hidden', 'not both'],
  ['https://u:hidden@r?scope=a', '', 'token_url'],
  ['https://u:hidden@r?cluster=c', '', 'needs a token'],
  ['https://u:hidden@r?token_url=http://login', '', 'unencrypted'],
  ['http://u@r?token_url=https://login&assertion_file=/a', '', 'needs TLS'],
])('refuses %s without showing a secret', (url, token, why) => {
  const { fault } = readRegistry(url, token) as { fault: string };
  expect(fault).toContain(why);
  expect(fault).not.toContain('hidden');
});
