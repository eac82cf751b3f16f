/** What the token endpoint and the registry of a client's file are sent. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import type { TokenLogin } from '../../src/config/broker-url.js';
import { type ClientFile, readClientFile } from '../../src/config/client-file/client-file.js';
import { tokenFor } from '../../src/connectors/kafka/client/tokens.js';
import { getText } from '../../src/connectors/registry/request.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-endpoints-'));
afterAll(() => rmSync(folder, { recursive: true }));

const [VERBATIM, ENCODED] = ['me:a+b/c=', 'me:a%2Bb%2Fc%3D'];

function read(...lines: string[]): ClientFile {
  const file = join(folder, 'client.properties');
  writeFileSync(file, ['bootstrap.servers=localhost', ...lines].join('\n'));
  return readClientFile(file) as ClientFile;
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it.each([
  ['as it is', '', [VERBATIM, VERBATIM]],
  ['encoded if the file says so', 'sasl.oauthbearer.header.urlencode=true', [ENCODED, ENCODED]],
  ['encoded once the endpoint has refused it', '', [VERBATIM, ENCODED, ENCODED]],
])('sends the secret %s', async (_, line, expected) => {
  const sent: string[] = [];
  const url = await serve(({ headers }, reply) => {
    sent.push(atob(headers.authorization!.slice('Basic '.length)));
    reply.writeHead(sent.at(-1) === expected.at(-1) ? 200 : 401).end('{"access_token": "t"}');
  });
  const { login } = read(
    'security.protocol=SASL_PLAINTEXT',
    'sasl.mechanism=OAUTHBEARER',
    `sasl.oauthbearer.token.endpoint.url=${url}`,
    'sasl.oauthbearer.client.credentials.client.id=me',
    'sasl.oauthbearer.client.credentials.client.secret=a+b/c=',
    line,
  );
  (await tokenFor(login as TokenLogin)).drop();
  await tokenFor(login as TokenLogin);
  expect(sent).toEqual(expected);
});

it("goes on to a registry's next node, and stays with the one that answers", async () => {
  let failures = 0;
  const urls = [
    await serve((_, reply) => reply.destroy()),
    await serve((_, reply) => reply.writeHead(503).end(String((failures += 1)))),
    await serve(({ url }, reply) => reply.end(url)),
  ];
  const { registry } = read(`schema.registry.url=${urls.map((url) => `${url}/api`).join()}`);
  const connection = { ...registry!, closed: new AbortController().signal, retriesMax: 0 };
  expect([await getText(connection, '/a'), await getText(connection, '/b'), failures]).toEqual(['/api/a', '/api/b', 1]);
});
