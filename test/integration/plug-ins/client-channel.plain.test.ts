/** The client's channel (docs/reference/client.md), against a real service, and against one that misbehaves. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { cel, type Channel, Winnow, type WinnowError, type WinnowOptions } from '../../../src/client/client.js';
import { SYSTEM_TIMER } from '../../../src/client/timer.js';
import { eventually, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { KEYS } from './keys.js';
import { Relay } from './relay.js';

let service: TestService;

beforeAll(async () => {
  service = await serviceWith({ ...KEYS, WINNOW_HTTP_JSON_BODY_MAX: '64 KiB' });
});
afterAll(stopServices);

/** Shortens the waits between attempts, and keeps the timeouts. */
const timer = {
  ...SYSTEM_TIMER,
  sleep: (ms: number, signal?: AbortSignal) => SYSTEM_TIMER.sleep(ms <= 5000 ? 5 : ms, signal),
};

function open(options: Partial<WinnowOptions> = {}): { channel: Channel; retries: WinnowError[] } {
  const retries: WinnowError[] = [];
  const onRetry = (error: WinnowError) => void retries.push(error);
  const winnow = new Winnow({ address: service.address, token: 'broker', timer, onRetry, ...options });
  const channel = winnow.channel({ stream: 's', topic: 'a b&c' });
  onTestFinished(() => channel.close());
  return { channel, retries };
}

const batch = (...numbers: number[]) => numbers.map((n) => ({ payload_text: `{"n":${n}}` }));
const matchesOf = async (result: ReturnType<Channel['match']>) => Object.fromEntries((await result).matches);

/** Answers each message with what `answer` returns, and closes the connection if that is undefined. */
async function serve(answer: (message: any, connection: number) => unknown): Promise<string> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  let connections = 0;
  server.on('connection', (socket) => {
    const connection = connections++;
    socket.on('message', (bytes) => {
      const reply = answer(JSON.parse(String(bytes)), connection);
      if (reply === undefined) socket.close(1001);
      else socket.send(JSON.stringify(reply));
    });
  });
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('judges each batch by the filters of the calls before it, and names what was left out', async () => {
  const { channel } = open();
  const records = [
    { payload: Buffer.from('{"n":1}') },
    { payload: new Uint8Array() },
    { offset: 7n, payload_text: '{"n":2}' },
  ];
  const [, first, , , second] = await Promise.all([
    channel.add({ id: 'a', ...cel`n > ${0}` }),
    channel.match(records),
    channel.add({ id: 'b', ...cel`record.key == "k" && record.topic == "a b&c"` }),
    channel.remove('a'),
    matchesOf(channel.match([{ key: Buffer.from('k'), payload_text: '{"n":1}' }])),
  ]);
  expect(first).toEqual({
    matches: new Map([['a', [0, 7]]]),
    leftOut: [{ offset: 1, reason: 'malformed', filter_count: 1, ids: ['a'] }],
  });
  expect(second).toEqual({ b: [0] });
});

it('throws for a refused filter or batch, keeps the old filter, and goes on', async () => {
  const { channel, retries } = open();
  expect(await channel.add({ id: 'a', ...cel`n > 5 && n < 3` })).toHaveLength(1);
  expect(await channel.add({ id: 'a', ...cel`n > 1` })).toEqual([]);
  const refusal = { name: 'ServiceError', code: 'invalid_request', retryable: false };
  await expect(channel.add({ id: 'a', ...cel`n >` })).rejects.toMatchObject(refusal);
  await expect(channel.match([{ payload: 'no base64' }])).rejects.toMatchObject(refusal);
  await expect(channel.match([{ key: '70410003' as never, payload_text: '' }])).rejects.toThrow('key_text');
  expect([await matchesOf(channel.match(batch(1, 2))), retries]).toEqual([{ a: [1] }, []]);
});

it('throws too_large only for the batch that is too large, and answers those around it', async () => {
  const { channel } = open();
  await channel.add({ id: 'a', ...cel`n > 1` });
  const batches = [batch(2), [{ payload_text: 'é'.repeat(2 ** 20) }], batch(1, 2)];
  const results = await Promise.all(batches.map((one) => matchesOf(channel.match(one)).catch(({ code }) => code)));
  expect(results).toEqual([{ a: [0] }, 'too_large', { a: [1] }]);
});

it('answers every call once and in order through lost replies and a restart', async () => {
  const relay = await Relay.start();
  const { channel, retries } = open({ address: relay.address, token: undefined });
  await Promise.all(['kept', 'replaced', 'removed', 'leaving'].map((id) => channel.add({ id, ...cel`n == 1` })));
  await Promise.all([channel.remove('removed'), channel.add({ id: 'replaced', ...cel`n == 2` })]);
  relay.loseReplies();
  const results: unknown[] = [];
  const calls = [
    matchesOf(channel.match(batch(1, 2))),
    channel.remove('leaving'),
    channel.add({ id: 'new', ...cel`n > 0` }),
  ];
  await eventually(() => relay.troubledBytes > 0);
  const closed = relay.service.close();
  relay.cut();
  await closed;
  calls.push(matchesOf(channel.match(batch(1, 2))));
  for (const [at, call] of calls.entries()) void call.then((result) => results.push([at, result]));
  await eventually(() => retries.length > 7);
  await relay.startService();
  await eventually(() => results.length === calls.length);
  expect(Object.fromEntries(results as never)).toEqual({
    0: { kept: [0], replaced: [1], leaving: [0] },
    1: undefined,
    2: [],
    3: { kept: [0], replaced: [1], new: [0, 1] },
  });
});

it.each([
  ['wrong', 'unauthenticated'],
  ['elsewhere', 'forbidden'],
])('ends without a retry if the key is %s', async (token, code) => {
  const { channel, retries } = open({ token: () => token });
  for (const call of [() => channel.match(batch(1)), () => channel.remove('a')])
    await expect(call()).rejects.toMatchObject({ name: 'ServiceError', code });
  expect(retries).toEqual([]);
});

it('keeps trying if only the upgrade fails, and says so', async () => {
  let attempts = 0;
  const { channel, retries } = open({
    webSocket: (url, headers) => new WebSocket(attempts++ === 0 ? url.replace('channel', 'other') : url, { headers }),
  });
  await channel.remove('a');
  expect(retries.map(({ message }) => message)).toEqual([expect.stringContaining('Upgrade')]);
});

it('ends if a filter is refused after a reconnection, and reports no batch without that filter', async () => {
  const problem = { code: 'unsupported', detail: 'No longer.', retryable: false };
  const address = await serve(({ add }, connection) => {
    if (connection === 0) return add && { added: add.id };
    return add ? { problem } : { matches: [], left_out: [] };
  });
  const { channel } = open({ address });
  await channel.add({ id: 'a', ...cel`n > 0` });
  await expect(channel.match(batch(1))).rejects.toThrow('refused the filter "a". No longer.');
});

it.each([{ removed: 'a' }, { matches: [] }, null])('ends if a batch gets the reply %j', async (reply) => {
  const { channel } = open({ address: await serve(() => reply) });
  await expect(channel.match(batch(1))).rejects.toMatchObject({ name: 'ReplyError' });
});

it('fails unanswered and later calls when it is closed', async () => {
  const { channel, retries } = open();
  await channel.remove('a');
  const unanswered = channel.match(batch(1));
  channel[Symbol.dispose]();
  for (const call of [unanswered, channel.remove('a')])
    await expect(call).rejects.toMatchObject({ name: 'ClosedError' });
  expect(retries).toEqual([]);
});
