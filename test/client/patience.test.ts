/** A command gives up on a service that doesn't answer, and says what it knows. The time is virtual. */
import { expect, it } from 'vitest';
import { type ServiceRequest, Connection } from '../../src/client/connection.js';
import { WaitBudget } from '../../src/client/network/patience.js';
import { readFrames } from '../../src/client/scan.js';
import { VirtualTimer } from '../support/client/virtual-timer.js';

type Service = (path: string, signal: AbortSignal, timer: VirtualTimer) => Promise<Response>;

const LIST: ServiceRequest = { path: '/v1/views' };
const BUILD: ServiceRequest = { method: 'POST', path: '/v1/index/build', silenceMs: 300_000 };
const UNKNOWN = 'may have been made';

const hung: Service = (_, signal) =>
  new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))));

const stopsHalfway: Service = async (_, signal) =>
  new Response(
    new ReadableStream({
      start(body) {
        body.enqueue(new TextEncoder().encode('{"frame":"begin"}\n{"fr'));
        signal.addEventListener('abort', () => body.error(new Error('aborted')));
      },
    }),
  );

function after(ms: number, reply: () => Response): Service {
  return async (_, signal, timer) => {
    await timer.sleep(ms, signal);
    signal.throwIfAborted();
    return reply();
  };
}

function failing(code: string, ms = 0): Service {
  return after(ms, () => {
    throw new TypeError('fetch failed', { cause: { code } });
  });
}

function stage(service: Service, { isCommand = true, ...options }: { isCommand?: boolean; silenceMs?: number } = {}) {
  const timer = new VirtualTimer();
  const startedAtMs = timer.nowMs();
  const asked: string[] = [];
  const connection = new Connection({
    address: 'http://winnow.invalid',
    timer,
    ...options,
    ...(isCommand && { patience: new WaitBudget() }),
    fetch: (url, init) => {
      asked.push(new URL(url as string).pathname);
      return service(asked.at(-1)!, init!.signal!, timer);
    },
  });
  /** Resolves to the reply, or to the error's message. */
  const call = (ask: ServiceRequest) =>
    timer.until(connection.sendWithRetries(ask)).catch((error: Error) => error.message);
  return { timer, connection, asked, call, seconds: () => (timer.nowMs() - startedAtMs) / 1000 };
}

it.each<[string, Service]>([
  ['did not answer within 30 s', hung],
  ['began its reply, but did not go on within 30 s', stopsHalfway],
  ['TLS handshake timed out', failing('UND_ERR_CONNECT_TIMEOUT', 10_000)],
  ['HTTP status 504', after(14_000, () => new Response('', { status: 504 }))],
  ['HTTP status 503', after(0, () => new Response('', { status: 503, headers: { 'retry-after': '60' } }))],
])('a command gives up within a minute with "%s", however many calls it tries', async (cause, service) => {
  const { call, seconds } = stage(service);
  expect(await call(LIST)).toContain(cause);
  for (let more = 0; more < 10; more++) await call(LIST);
  expect(seconds()).toBeLessThan(60);
});

it('a command gives up on a stream that stops', async () => {
  const { connection, timer } = stage(stopsHalfway);
  const frames = readFrames(await connection.open(LIST, 'application/x-ndjson'));
  expect((await frames.next()).value).toEqual({ frame: 'begin' });
  await expect(timer.until(frames.next())).rejects.toThrow('did not go on within 30 s');
});

it('a command runs for as long as it gets answers, even if some calls get none', async () => {
  const { call } = stage((path, ...rest) => {
    const ms = Number(path.slice(1));
    return after(ms, () => Response.json('done'))(path, ...rest);
  });
  for (let round = 0; round < 5; round++) {
    expect(await call({ path: '/25000' })).toBe('done');
    expect(await call({ path: '/99000' })).toContain('did not answer');
    expect(await call({ path: '/1000' })).toBe('done');
  }
});

it('a call that may take minutes waits only while the service is alive', async () => {
  const answer: Service = (path, ...rest) =>
    after(path === BUILD.path ? 200_000 : 0, () => Response.json('done'))(path, ...rest);
  expect(await stage(answer).call(BUILD)).toBe('done');
  const { call, seconds } = stage(hung);
  expect(await call(BUILD)).toContain('did not answer');
  expect(seconds()).toBeLessThan(60);
});

it('a program still tries six times', async () => {
  const { call, asked } = stage(hung, { isCommand: false });
  expect(await call(LIST)).toContain('did not answer within 30 s');
  expect(asked).toHaveLength(6);
});

it.each<ServiceRequest>([
  { method: 'POST', path: '/v1/filters', headers: { 'idempotency-key': '1' } },
  { method: 'DELETE', path: '/v1/index' },
  { method: 'POST', path: '/v1/views/v/skip' },
  { method: 'POST', path: '/v1/views/v/copy-offsets' },
  { method: 'POST', path: '/v1/groups/s/t/g/acks' },
])('$method $path says that its outcome is unknown, unless it was never sent', async (ask) => {
  expect(await stage(hung).call(ask)).toContain(UNKNOWN);
  expect(await stage(failing('ECONNREFUSED')).call(ask)).not.toContain(UNKNOWN);
  const codes = ['ECONNRESET'];
  const dies: Service = (...parts) => failing(codes.pop() ?? 'ECONNREFUSED')(...parts);
  expect(await stage(dies).call(ask)).toMatch(new RegExp(`connection was refused.*${UNKNOWN}`));
});

it('a question has no outcome to doubt', async () => {
  expect(await stage(hung).call({ method: 'POST', path: '/v1/fields' })).not.toContain(UNKNOWN);
});

it('a program that allows a longer silence gets the answer of a slow service', async () => {
  const slow = after(100_000, () => Response.json('late'));
  const { call, asked } = stage(slow, { isCommand: false, silenceMs: 120_000 });
  expect([await call(LIST), asked.length]).toEqual(['late', 1]);
  expect(() => stage(slow, { silenceMs: 0 })).toThrow('silenceMs must be more than 0');
});

it('a command that was stopped for a minute takes the answer that came meanwhile', async () => {
  let [nowMs, wake] = [0, (): void => undefined];
  let answer!: (response: Response) => void;
  const connection = new Connection({
    address: 'http://winnow.invalid',
    patience: new WaitBudget(),
    timer: { nowMs: () => nowMs, sleep: () => new Promise((resolve) => (wake = resolve)) },
    fetch: (_, init) =>
      Promise.race([hung('', init!.signal!, undefined!), new Promise<Response>((to) => (answer = to))]),
  });
  const reply = connection.ask(LIST);
  nowMs = 60_000;
  wake();
  await new Promise(setImmediate);
  answer(Response.json('there'));
  expect(await reply).toBe('there');
});
