/** What becomes of a request while its broker, Iggy or Kafka, takes the connection and says nothing. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ask, open, replyTo, serviceWith, stopServices } from '../../support/http-service.js';

const LOG = { broker: 'main', source: { stream: 'main', topic: 'orders' } };
const FILTER = { dialect: 'cel', filter_text: 'true' };
const SCAN = { v: 1, ...LOG, partition_id: 0, filters: [{ id: 'f', ...FILTER }], start: 'first' };
const REQUESTS = [
  ['/v1/scan', SCAN],
  ['/v1/scan', { ...SCAN, wait_ms: 10_000 }],
  ['/v1/search', { ...LOG, ...FILTER }],
  ['/v1/fields', LOG],
  ['/v1/filters/preview', { ...LOG, ...FILTER }],
  ['/v1/topics?source=main', undefined],
] as const;

describe.each(['iggy://iggy:secret@', 'kafka://'])('with a silent broker at %s', (start) => {
  /** `send` returns once the service has connected to the broker. */
  async function started() {
    const sockets: Socket[] = [];
    const broker = createServer((socket) => sockets.push(socket.on('error', () => undefined)));
    const hangUp = () => sockets.forEach((socket) => socket.destroy());
    await once(broker.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => {
      broker.close();
      hangUp();
      return stopServices();
    });
    const url = `${start}127.0.0.1:${(broker.address() as AddressInfo).port}`;
    const service = await serviceWith({ WINNOW_BROKERS_MAIN: url });
    async function send(path, body) {
      const reached = once(broker, 'connection');
      const request = open(service, { path, method: body === undefined ? 'GET' : 'POST' });
      request.end(JSON.stringify(body));
      await reached;
      return request;
    }
    return { service, send, errors: () => service.lines.filter(({ level }) => level === 'error') };
  }

  it.each(REQUESTS)('a client that leaves %s is no fault (%#)', async (path, body) => {
    const { service, send, errors } = await started();
    (await send(path, body)).destroy();
    await vi.waitUntil(() => service.lines.some(({ outcome }) => outcome === 'client_gone'), 30_000);
    await ask(service, { method: 'GET', path: '/v1/sources' });
    expect(errors()).toEqual([]);
  });

  it.each(REQUESTS)('a shutdown answers %s before it closes the connection (%#)', async (path, body) => {
    const { service, send, errors } = await started();
    const reply = replyTo(await send(path, body));
    void service.close();
    expect(JSON.parse((await reply).text)).toMatchObject({ status: 503, code: 'unavailable' });
    expect(errors()).toEqual([]);
  });
});
