/** A service on a `localhost` with two addresses behaves the same on both. */
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, expect, it, vi } from 'vitest';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';

const FIRST = '127.0.0.1';
const SECOND = '127.0.0.2';
const HALF_A_BODY = 'HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n{';

afterEach(async () => {
  vi.restoreAllMocks();
  await stopServices();
});

function start({ connections = 2, graceMs = 100 } = {}): Promise<TestService> {
  vi.spyOn(dns, 'lookup').mockResolvedValue([FIRST, SECOND].map((address) => ({ address, family: 4 })) as never);
  return serviceWith({ WINNOW_HTTP_HOST: 'localhost', WINNOW_HTTP_CONNECTIONS_MAX: String(connections) }, { graceMs });
}

/** Opens a connection that has been answered once and stays open. */
async function held(port: number, host: string): Promise<Socket> {
  const socket = connect(port, host);
  socket.write('GET /v1/capabilities HTTP/1.1\r\nHost: localhost\r\n\r\n');
  expect(String(await once(socket, 'data'))).toContain('200 OK');
  return socket;
}

it('both addresses share one limit of connections, and a shutdown closes both', async () => {
  const { port, lines, close } = await start();
  const sockets = [await held(port, FIRST), await held(port, SECOND)];
  for (const host of [FIRST, SECOND]) expect(await text(connect(port, host))).toBe('');
  expect(lines).toContainEqual(expect.objectContaining({ level: 'warn', dropped: 1, limit: 2 }));
  await Promise.all([close(), ...sockets.map((socket) => once(socket, 'close'))]);
  await expect(once(connect(port, SECOND), 'connect')).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});

it('the second address answers a broken request with a problem', async () => {
  const { port } = await start();
  for (const request of ['nonsense', 'GET /v1/capabilities HTTP/1.1\r\nHost: a\r\nExpect: x\r\nConnection: close']) {
    const socket = connect(port, SECOND);
    socket.write(`${request}\r\n\r\n`);
    expect(await text(socket)).toContain('"code":"invalid_request"');
  }
});

it.each([
  ['nothing', ''],
  ['half of its headers', 'GET /livez HTTP/1.1\r\nHo'],
  ['half of a second request', 'GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\nGET /li'],
  ['half of a body', `POST /v1/scan ${HALF_A_BODY}`],
  ['half of a body that was refused', `POST /nowhere ${HALF_A_BODY}`],
])("a shutdown doesn't wait for a connection that has sent %s", async (_, sent) => {
  // The test's time would run out long before the grace period.
  const { port, close } = await start({ connections: 8, graceMs: 3_600_000 });
  const sockets = [FIRST, SECOND].map((host) => connect({ port, host, allowHalfOpen: true }).resume());
  for (const socket of sockets) socket.write(sent);
  // Connections are accepted in order, so the service has the earlier ones now.
  for (const host of [FIRST, SECOND]) await held(port, host);
  await Promise.all([close(), ...sockets.map((socket) => once(socket, 'end'))]);
  expect(sockets.map((socket) => socket.destroy().readableEnded)).toEqual([true, true]);
});
