/** `winnow grep` waits for a cluster or a service that it has lost, and then loses and repeats nothing. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { beforeAll, describe, expect, it, type TestContext } from 'vitest';
import { repliesOf } from '../../src/cli/remote/replies.js';
import { cel, Winnow } from '../../src/client/client.js';
import { SearchStage, START_MS } from '../search/http/search-stage.js';
import { MAIN, winnow as runWinnow } from '../support/command.js';
import { freePorts } from '../support/free-ports.js';

const WAITING = 'Waiting up to 10 minutes';
const COUNT = 1200;

// So a search through the service has many replies and continuations.
const stage = new SearchStage({}, () => ({ WINNOW_LIMITS_MAX_EXAMINED: '100' }));

beforeAll(() => {
  stage.broker.add('long', { partitions: 2 });
  for (let first = 0; first < COUNT; first += 10) {
    const values = Array.from({ length: 10 }, (_, at) => JSON.stringify({ n: first + at, pad: '-'.repeat(2000) }));
    stage.broker.log('long', (first / 10) % 2).append(values, { each: { timestamp: START_MS + first } });
  }
});

/** Cuts all connections after each of these sums of bytes from the server, and stays down until it is mended. */
async function linkTo(address: string, cuts: number[], { onTestFinished }: TestContext) {
  const sockets = new Set<Socket>();
  const link = { isDown: false, address: '', cuts };
  let bytes = 0;
  const server = createServer((near) => {
    if (link.isDown) return void near.destroy();
    const far = connect(Number(address.split(':').at(-1)), '127.0.0.1');
    for (const one of [near, far]) sockets.add(one.on('error', () => {}).on('close', () => (near.end(), far.end())));
    near.pipe(far).on('data', (part: Buffer) => {
      const left = (cuts[0] ?? Infinity) - bytes;
      bytes += Math.min(left, part.length);
      if (part.length < left) return void near.write(part);
      cuts.shift();
      link.isDown = true;
      near.write(part.subarray(0, left));
      for (const one of sockets) if (one !== near) one.destroy();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  link.address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return link;
}

async function grep(way: string, words: string, cuts: number[], context: TestContext, isInterrupted = false) {
  const { broker, service } = stage;
  const link = await linkTo(way === 'cluster' ? broker.address : service.address, cuts, context);
  const input =
    way === 'cluster'
      ? [`kafka://${link.address}/long?connect_to=${broker.address}=${link.address}`]
      : ['kafka/long', '--address', `http://${link.address}`];
  const env = { ...process.env, WINNOW_TOKEN: 'owner' };
  const child = spawn(process.execPath, [MAIN, 'grep', ...words.split(' '), ...input], { env });
  context.onTestFinished(() => void child.kill());
  let [out, error] = ['', ''];
  child.stdout.on('data', (part: Buffer) => (out += part.toString()));
  child.stderr.on('data', (part: Buffer) => {
    error += part.toString();
    if (!part.includes(WAITING) && !(way === 'service' && error.includes(WAITING))) return;
    if (isInterrupted) child.kill('SIGINT');
    else link.isDown = false;
  });
  const [code, signal] = (await once(child, 'close')) as [number | null, string | null];
  const numbers = out
    .split('\n')
    .slice(0, -1)
    .map((line) => Number(/\d+/.exec(line)![0]));
  return { code: signal ?? code, numbers, hasWaited: error.includes(WAITING), cutsLeft: link.cuts.length, error };
}

const ALL = [...Array(COUNT).keys()];

describe.concurrent('a search that loses its connection', { timeout: 90_000 }, () => {
  it.for([
    ['cluster', 'n>=0', [1_200_000], ALL],
    ['cluster', 'n>=0 --newest -m 900', [300_000], ALL.toReversed().slice(0, 900)],
    ['cluster', 'n>=0 -c', [20_000], [COUNT]],
    ['cluster', 'n>=0 --follow -m 1200', [2_000_000], ALL],
    ['service', 'n>=0', [30_000, 700_000, 710_000, 2_000_000], ALL],
    ['service', 'n>=0 --newest -m 900', [500_000, 1_500_000], ALL.toReversed().slice(0, 900)],
    ['service', 'n>=0 -c', [8000], [COUNT]],
    ['service', 'n>=0 -c -m 1000', [8000], [1000]],
  ] as const)('to the %s gives all of %s once', async ([way, words, cuts, numbers], context) => {
    const ended = await grep(way, words, [...cuts], context);
    context.expect(ended, ended.error).toMatchObject({ code: 0, numbers, hasWaited: true, cutsLeft: 0 });
  });

  it.for(['cluster', 'service'])('to the %s ends at Ctrl-C', async (way, context) => {
    const { code, hasWaited } = await grep(way, 'n>=0', [500_000], context, true);
    context.expect([130, 'SIGINT']).toContain(code);
    context.expect(hasWaited).toBe(true);
  });

  it.for([
    ['cluster', '0', false],
    ['service', '0', false],
    ['cluster', '20s', true],
    ['service', '2s', true],
  ] as const)('to the %s exits with 2 after --reconnect-timeout %s', async ([way, timeout, waits], context) => {
    const { code, numbers, error } = await grep(way, `n>=0 --reconnect-timeout ${timeout}`, [500_000], context);
    context.expect(code, error).toBe(2);
    context.expect(numbers).toEqual(ALL.filter((n) => numbers.includes(n)));
    context.expect(numbers.length).toBeLessThan(COUNT);
    context.expect(/Waiting up to (\d+) seconds/.exec(error)?.[1]).toBe(waits ? timeout.slice(0, -1) : undefined);
  });

  it('retries the first request to a service that is down, and then points to --address alone', async (context) => {
    const [port] = await freePorts(1);
    const address = `http://127.0.0.1:${port}`;
    const { code, error } = await runWinnow([
      'grep',
      'n>=0',
      'main/long',
      '--address',
      address,
      '--reconnect-timeout',
      '0',
    ]);
    context.expect([code, error]).toEqual([2, expect.stringMatching(/Trying again.*correct --address\.\n$/s)]);
  });

  it('refuses a --reconnect-timeout without a unit', async (context) => {
    const ended = await grep('cluster', 'n>=0 --reconnect-timeout 30', [], context);
    context.expect(ended).toMatchObject({ code: 2, numbers: [], error: expect.stringContaining('such as 30s') });
  });

  it('fails without waiting if it has not begun', async (context) => {
    context.expect(await grep('cluster', 'n>=0', [1], context)).toMatchObject({ code: 2, hasWaited: false });
  });
});

it.each([
  [{}, 2],
  [{ order: 'newest' }, 1],
  [{ latest: true }, 1],
])('begins anew without a continuation only if new records would come last: %o', async (options, requests) => {
  const frames = '{"frame":"begin","partitions":[{"partition":0}]}\n{"frame":"record","partition":0,"offset":7}\n';
  const end = '{"frame":"end","stop":"end_of_range","partitions":[],"totals":{"matched":1}}\n';
  const replies = [frames, frames + end];
  const winnow = new Winnow({ address: 'http://127.0.0.1', fetch: async () => new Response(replies.shift()) });
  const search = { source: { stream: 's', topic: 't' }, filter: cel`true`, signal: new AbortController().signal };
  const seen = [];
  for await (const reply of repliesOf(winnow, { ...search, ...options }, 60_000)) seen.push(reply);
  expect(2 - replies.length).toBe(requests);
  expect(seen.filter(({ kind }) => kind === 'record')).toHaveLength(1);
  expect(seen.at(-1).problem === undefined).toBe(requests === 2);
});
