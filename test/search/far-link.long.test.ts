/** From far away, or under a byte rate, a search fetches in other sizes and on more connections. It finds the same. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { winnow } from '../support/command.js';
import { type DelayingRelay, startDelayingRelay } from '../support/delaying-relay.js';
import { LogBroker } from '../support/kafka/log-broker.js';

const COUNT = 24_000;
const ALL = [...Array(COUNT).keys()];
const MATCHES = ALL.filter((n) => n % 997 === 3);

let broker: LogBroker;
let relay: DelayingRelay;

beforeAll(async () => {
  broker = await LogBroker.start();
  relay = await startDelayingRelay({ port: Number(broker.address.split(':')[1]) });
  relay.roundTripMs = 10;
  for (const [topic, partitions] of [
    ['one', 1],
    ['many', 10],
    ['slow', 3],
  ] as const) {
    broker.add(topic, { partitions });
    for (let first = 0; first < COUNT; first += 20) {
      // Sizes jump, so that guessed ranges overlap and leave gaps.
      const pad = 'x'.repeat(topic === 'slow' ? 50 : first % 3000 < 1500 ? 1200 : 300);
      const records = ALL.slice(first, first + 20).map((n) => ({
        value: JSON.stringify({ n, pad }),
        timestamp: 1000 + n,
      }));
      broker.log(topic, (first / 20) % partitions).appendRecords(records);
    }
  }
});

afterAll(() => (relay.stop(), broker.stop()));

async function grep(topic: string, words: string, options = `connect_to=${broker.address}=127.0.0.1:${relay.port}`) {
  broker.fetches.length = 0;
  const { code, out, error } = await winnow([
    'grep',
    ...words.split(' '),
    `kafka://${broker.address}/${topic}?${options}`,
  ]);
  expect({ code, error }).toEqual({ code: 0, error: '' });
  return out
    .split('\n')
    .slice(0, -1)
    .map((line) => Number(/\d+/.exec(line)![0]));
}

describe.each(['one', 'many'])('a distant topic with %s partitions', (topic) => {
  it.each([
    ['n%997==3', MATCHES],
    ['n%997==3 --newest', MATCHES.toReversed()],
    ['n>23990 -m 3', [23_991, 23_992, 23_993]],
    ['n<9 --newest -m 2', [8, 7]],
    ['n>=0 --select n', ALL],
    ['n>=0 -c', [COUNT]],
  ])('gives %s', async (words, numbers) => {
    expect(await grep(topic, words)).toEqual(numbers);
    const stored = [...Array(topic === 'one' ? 1 : 10).keys()].reduce(
      (sum, id) => sum + broker.log(topic, id).bytes,
      0,
    );
    if (!words.includes('--select')) expect(broker.bytesSent(topic)).toBeLessThan(1.7 * stored);
  });
});

it.each([
  ['--byte-rate 1MiB', ''],
  ['--newest', 'byte_rate=1MiB'],
])('fetches no sooner than the byte rate allows: %s %s', async (flags, options) => {
  const numbers = await grep('slow', `n%997==3 ${flags}`, options);
  expect(numbers.toSorted((a, b) => a - b)).toEqual(MATCHES);
  const fetches = broker.fetchesOf('slow');
  let sent = 0;
  for (const { atMs, partitions } of fetches) {
    // A slow machine only fetches later.
    expect(sent / 2 ** 20).toBeLessThan((atMs - fetches[0]!.atMs) / 1000 + 1.2);
    sent += partitions.reduce((sum, { bytesSent }) => sum + bytesSent, 0);
  }
  expect(sent).toBeGreaterThan(1.7 * 2 ** 20);
});

it.each([
  [['--byte-rate', '5MiB'], 'no input is a topic'],
  [['--byte-rate', 'fast', 'kafka://127.0.0.1:1/t'], "can't be read as a size"],
  [['kafka://127.0.0.1:1/t?byte_rate=1'], 'byte_rate must be a size'],
])('refuses %j', async (words, message) => {
  expect(await winnow(['grep', 'true', ...words])).toMatchObject({ code: 2, error: expect.stringContaining(message) });
});
