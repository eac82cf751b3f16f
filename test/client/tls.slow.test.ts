/** Which failures of TLS the client retries. The errors are those of real servers. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer as createPlainServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel, Winnow } from '../../src/client/client.js';
import { makeIdentity } from '../support/certificates.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-client-tls-'));
afterAll(() => rmSync(folder, { recursive: true }));
const pem = readFileSync(makeIdentity(folder, 'service').both);

async function clientOf(server: Server, onRetry: (error: Error) => void): Promise<Winnow> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return new Winnow({ address: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, onRetry });
}

const groupOf = (winnow: Winnow) => winnow.stream('shop').topic('orders', { store: 'data' }).consumerGroup('billing');

describe.each([
  ['NODE_EXTRA_CA_CERTS', () => createTlsServer({ cert: pem, key: pem })],
  ['write http://', () => createPlainServer()],
])('a failure with the advice "%s"', (advice, makeServer) => {
  it.each<[string, (winnow: Winnow) => Promise<unknown>]>([
    ['a change', (winnow) => groupOf(winnow).create()],
    [
      'a search',
      (winnow) =>
        winnow.search({ source: { stream: 'shop', topic: 'orders' }, store: 'data', filter: cel`true` }).finish(),
    ],
    ['a reader', (winnow) => groupOf(winnow).reader().partition(0).build().nextPage()],
    [
      'a consumer',
      (winnow) =>
        groupOf(winnow)
          .consumer({ partitions: [0] })
          .run(vi.fn()),
    ],
    ['a member', (winnow) => groupOf(winnow).consumer().run(vi.fn())],
  ])('ends %s without a retry', async (_, use) => {
    const onRetry = vi.fn();
    await expect(use(await clientOf(makeServer(), onRetry))).rejects.toMatchObject({
      name: 'ConnectionError',
      code: 'unavailable',
      retryable: false,
      message: expect.stringContaining(advice),
    });
    expect(onRetry).not.toHaveBeenCalled();
  });
});

it('retries if the server hangs up in the handshake, as a balancer does during a restart', async () => {
  const server = createServer((socket) => socket.resume().end());
  const winnow = await clientOf(server, () => {
    throw new Error('It is retried.');
  });
  await expect(groupOf(winnow).create()).rejects.toThrow('It is retried.');
});
