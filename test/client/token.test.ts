/** A client whose token comes from a function. */
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { Connection, type WinnowOptions } from '../../src/client/connection.js';
import { WinnowError } from '../../src/client/errors.js';
import { Search } from '../../src/client/search.js';

/** A connection whose waits end after one turn of the event loop, to a service that takes every token. */
function connectionWith(token: NonNullable<WinnowOptions['token']>) {
  const sent: (string | null)[] = [];
  const connection = new Connection({
    address: 'http://127.0.0.1',
    token,
    timer: { nowMs: () => 0, sleep: () => new Promise((resolve) => setImmediate(resolve)) },
    fetch: async (_url, init) => {
      sent.push(new Headers(init!.headers).get('authorization'));
      return { ok: true, text: async () => '{}' } as Response;
    },
  });
  return { sent, ask: () => connection.sendWithRetries({ path: '/v1/me' }) };
}

it('each request has the current token, and a function that fails or hangs is called again', async () => {
  const answers = [
    async () => 'first\n',
    () => Promise.reject(new Error('the provider is down')),
    () => new Promise<string>(() => undefined),
    async () => 'second',
  ];
  const { sent, ask } = connectionWith(() => answers.shift()!());
  await ask();
  await ask();
  expect(sent).toEqual(['Bearer first', 'Bearer second']);
});

it("the function's own WinnowError ends the call, and nothing is sent without a token", async () => {
  const error = new WinnowError('unauthenticated', 'Sign in again.');
  const { sent, ask } = connectionWith(() => Promise.reject(error));
  await expect(ask()).rejects.toBe(error);
  expect(sent).toEqual([]);
});

it('a token of two lines is refused without being repeated', async () => {
  await expect(connectionWith('secret\nsecret').ask()).rejects.toThrow(/^The token must be on one line\.$/);
});

it.each([
  ['secret\u200b', 'U+200B'],
  ['\u201csecret\u201d', 'U+201C'],
  ['\u001b[32msecret', 'U+001B'],
])('the token %j is refused for its character %s', async (token, name) => {
  const { sent, ask } = connectionWith(token);
  await expect(ask()).rejects.toMatchObject({ retryable: false, message: expect.stringContaining(name) });
  await expect(ask()).rejects.not.toThrow('secret');
  expect(sent).toEqual([]);
});

it.each([
  { why: 'the token is the same', token: () => 'same', examined: 1 },
  { why: 'the reply got nowhere', token: randomUUID, examined: 0 },
  { why: 'the source is at fault', token: randomUUID, examined: 1, field: '/store' },
])('a search that becomes forbidden ends as incomplete if $why', async ({ token, examined, field }) => {
  const last = {
    frame: 'error',
    problem: { code: 'forbidden', field },
    totals: { examined, matched: 0 },
    partitions: [],
  };
  const replies = [new Response(`${JSON.stringify(last)}\n`)];
  const connection = new Connection({ address: 'http://127.0.0.1', token, fetch: async () => replies.pop()! });
  const search = new Search(connection, { source: { stream: 'shop', topic: 'orders' }, filter: { group: 'all' } });
  await expect(search.finish()).rejects.toMatchObject({ name: 'SearchIncompleteError', code: 'forbidden' });
});
