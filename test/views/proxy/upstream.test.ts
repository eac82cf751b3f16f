/** How many connections to brokers are opened at once, and what becomes of the clients that wait. */
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { BROKER_CONNECT_MS_MAX } from '../../../src/core/limits/broker-limits.js';
import { ConnectLimiter, CONNECTS_MAX } from '../../../src/views/proxy/connect-limiter.js';
import type { Request } from '../../../src/views/proxy/request.js';
import { Upstream, type UpstreamContext, type UpstreamOptions } from '../../../src/views/proxy/upstream.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The broker `slow` starts with all its turns taken, and answers only when told. Any other answers at once. */
function stage() {
  const answers: (() => void)[] = [];
  const dial: UpstreamContext['dial'] = ({ host }, _, onReady) => {
    if (host === 'slow') answers.push(onReady);
    else onReady();
    return new PassThrough();
  };
  const users = { refusals: { broker_unreachable: 0 } };
  const context = { dial, users, connectLimiter: new ConnectLimiter(), settings: { broker: { addresses: [] } } };
  const connect = (hosts: string[], name = 'ApiVersions', hasLeft = false): Promise<string> => {
    const addresses = hosts.map((host) => ({ host, port: 9092 }));
    const disconnected = new AbortController().signal;
    const options = { addresses, disconnected, hasClientLeft: () => hasLeft, onClose() {}, onUnreachable() {} };
    const upstream = new Upstream(context as unknown as UpstreamContext, options as unknown as UpstreamOptions);
    return upstream.brokerFor({ name } as Request).then(() => upstream.address!.host, String);
  };
  for (let count = 0; count < CONNECTS_MAX; count++) void connect(['slow']);
  return { answers, connect };
}

it("dials for no client that has left while it waited, but for a producer's last request", async () => {
  const { answers, connect } = stage();
  // The newest has the next turn.
  const [producer, left] = [connect(['slow'], 'Produce', true), connect(['slow'], 'ApiVersions', true)];
  expect(answers).toHaveLength(CONNECTS_MAX);
  answers[0]!();
  expect(await left).toMatch(/the client left/);
  expect(answers).toHaveLength(CONNECTS_MAX + 1);
  answers.at(-1)!();
  expect(await producer).toBe('slow');
});

it('lets a silent broker hold up no other, and its own clients for only one attempt', async () => {
  const { answers, connect } = stage();
  const waiting = Promise.all([connect(['slow']), connect(['slow', 'sound'])]);
  expect(await connect(['sound'])).toBe('sound');
  await vi.advanceTimersByTimeAsync(BROKER_CONNECT_MS_MAX);
  expect(await waiting).toEqual([expect.stringMatching(/can't be reached/), 'sound']);
  expect(answers).toHaveLength(CONNECTS_MAX);
});
