/** `winnow grep` on several topics, with `--latest`, and with counts over time. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { fileNameOf } from '../../src/engine/source/files/segment-name.js';
import { type Ended, MAIN, winnow } from '../support/command.js';
import { IggyStandIn } from '../support/iggy/stand-in.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { LogBroker } from '../support/kafka/log-broker.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

const HOUR_MS = 3_600_000;
const STATES = [
  { key: 'a', value: '{"tier":"free"}' },
  { key: 'b', value: '{"tier":"free"}' },
  { key: 'c', value: '{"tier":"free"}' },
  { key: 'a', value: '{"tier":"gold"}' },
  { key: 'c', value: null },
  { key: null, value: '{"tier":"free"}' },
];

const folder = newFolder();
const timed = STATES.map((record, at) => ({ ...record, timestamp: HOUR_MS + (at * HOUR_MS) / 3 }));
writeUnder(folder, `states-0/${fileNameOf(7)}`, kafkaBatch({ baseOffset: 7, records: timed }));
writeUnder(folder, `orders-0/${fileNameOf(0)}`, kafkaBatch({ records: [{ value: '{"order":"X-1"}' }] }));
writeUnder(folder, `refunds-0/${fileNameOf(0)}`, kafkaBatch({ records: [{ value: '{"ref":"X-1"}' }] }));
writeUnder(folder, `refunds-3/${fileNameOf(0)}`, kafkaBatch({ records: [{ value: '{"ref":"X-3"}' }] }));
writeUnder(folder, 'lines', '{"a":1,"tags":["x","y"]}\n{"a":1,"tags":["x"]}\n');

let broker: LogBroker;
let address: string;

function addTopic(name: string, ...values: string[]): void {
  broker.add(name, { partitions: 2, cleanup: name === 'orders' ? 'compact' : 'delete' });
  broker.log(name).append(values, { each: { key: 'k' } });
}

/** `@` stands for the broker's address, in the words and in the output. */
async function grep(words: string): Promise<Ended> {
  const { code, out, error } = await winnow(['grep', ...words.replaceAll('@', address).split(' ')], '', folder);
  return { code, out: out.replaceAll(address, '@'), error: error.replaceAll(address, '@') };
}

beforeAll(async () => {
  broker = await LogBroker.start();
  address = `kafka://${broker.address}`;
  addTopic('orders', '{"id":"X-1"}', '{"id":"X-2"}');
  addTopic('payments', '{"ref":"X-1"}');
  addTopic('text', 'one', 'two', 'three');
});

afterAll(() => {
  broker.stop();
  removeFolders();
});

it.each([
  ['-HF X-1 @', 'orders:{"id":"X-1"}\npayments:{"ref":"X-1"}\n'],
  ['has(ref) @/orders,pay*', '{"ref":"X-1"}\n'],
  ['-cF X- @', 'orders:2\npayments:1\ntext:0\n'],
  ['-lF X- @', 'orders\npayments\n'],
  ['-cF X- @/o*/0 @/p*/1', '@/orders/0:2\n@/payments/1:0\n'],
  ['-F X- @ --count-by record.topic', '2\torders\n1\tpayments\n'],
  ['-cF X-1 @ --latest', 'orders:0\npayments:1\ntext:0\n'],
  ['-F X-1 orders-0 refunds-0 --csv --select record.topic', 'record.topic\r\norders\r\nrefunds\r\n'],
  [`record.partition==3 refunds-0/${fileNameOf(0)} refunds-3/${fileNameOf(0)}`, '{"ref":"X-3"}\n'],
  ['true lines --count-by a,tags[]', '2\t1\tx\n1\t1\ty\n'],
  ['true states-0 --every 1h --csv', 'count,time\r\n3,1970-01-01T01:00:00Z\r\n3,1970-01-01T02:00:00Z\r\n'],
])('prints the result of %s, and no message', async (words, out) => {
  expect(await grep(words)).toEqual({ code: 0, out, error: '' });
});

it('gives --json the topic and its own address', async () => {
  expect(JSON.parse((await grep('true @/pay* --json')).out)).toMatchObject({
    file: '@/payments',
    topic: 'payments',
    partition: 0,
  });
});

it("sums up a topic's broken records in one line", async () => {
  expect(await grep('-c has(id) @')).toEqual({
    code: 2,
    out: 'orders:2\npayments:0\ntext:0\n',
    error: expect.stringMatching(
      /^winnow grep: text: left out 3 records: 3 malformed; the first is at partition 0, .*\n$/,
    ),
  });
});

it('advises another codec only for the topic that needs it', async () => {
  expect((await grep('-c has(id) @')).error).toMatch(/use the codec text.*in a search of only this topic/);
});

it('gives a hint from any topic if none has a match', async () => {
  expect(await grep('reff=="X-1" @/*s')).toMatchObject({ code: 1, error: expect.stringContaining('`ref`') });
});

it("goes on past a topic that it can't read, and exits with 2", async () => {
  broker.unreadable.add('ann orders');
  const { code, out, error } = await winnow(['grep', '-F', 'X-1', `kafka://ann:x@${broker.address}?sasl=plain`]);
  expect({ code, out }).toEqual({ code: 2, out: '{"ref":"X-1"}\n' });
  expect(error).toMatch(/^winnow grep: orders: .*couldn't be read/);
});

it("gives no count of 0 for a topic that it can't read", async () => {
  broker.unreadable.add('ann orders');
  const ended = await winnow(['grep', '-cF', 'X-1', `kafka://ann:x@${broker.address}?sasl=plain`]);
  expect(ended).toMatchObject({ code: 2, out: 'payments:1\ntext:0\n' });
});

it('names a new topic while it follows', async () => {
  const child = spawn(process.execPath, [MAIN, 'grep', '-l', 'true', `${address}/pay*`, '--follow']);
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill();
    await closed;
    broker.topics.delete('payouts');
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  expect((await lines.next()).value).toBe('payments');
  addTopic('payouts', '{}');
  expect((await lines.next()).value).toBe('payouts');
});

it("prefers an Iggy topic whose name is the address's text", async () => {
  const iggy = await IggyStandIn.start();
  onTestFinished(() => iggy.close());
  for (const topic of ['*', 'a', 'a,b', 'b']) {
    iggy.createTopic('shop', topic);
    iggy.append('shop', topic, 0, ['{}']);
  }
  const count = async (path: string): Promise<string> =>
    (await winnow(['grep', '-c', 'true', iggy.url(`shop${path}`)])).out;
  expect(await Promise.all(['/a,b', '/b,a', ''].map(count))).toEqual(['1\n', 'a:1\nb:1\n', '*:1\na:1\na,b:1\nb:1\n']);
});

it.each([
  ['tier=="free" states-0 --select record.key', '{"record.key":"b"}\n'],
  [`-vn tier=="free" states-0/${fileNameOf(7)}`, '10:{"tier":"gold"}\n'],
  ['true states-0 --newest -m 1', '{"tier":"gold"}\n'],
  ['true states-0 --count-by tier --every 1h', '1\t1970-01-01T01:00:00Z\tfree\n1\t1970-01-01T02:00:00Z\tgold\n'],
])('takes the latest records for %s, and counts those without a key', async (words, out) => {
  expect(await grep(`${words} --latest`)).toEqual({
    code: 0,
    out,
    error: expect.stringMatching(/: left out 1 record: 1 no_key\n$/),
  });
});

it('counts a key once with --latest if it is in several partitions', async () => {
  addTopic('moved', '{}');
  onTestFinished(() => void broker.topics.delete('moved'));
  broker.log('moved', 1).append(['{}'], { each: { key: 'k' } });
  expect(await grep('-c true @/moved --latest')).toEqual({ code: 0, out: '1\n', error: '' });
});

it('suggests --latest on a terminal that counts a compacted topic', async () => {
  const asTerminal = ['--import', 'data:text/javascript,process.stderr.isTTY=true'];
  const { stderr } = await promisify(execFile)(process.execPath, [...asTerminal, MAIN, 'grep', '-c', 'true', address]);
  expect(stderr).toMatch(/orders is compacted.*add --latest/);
});

it.each([
  ['-c true lines --latest', '--latest needs the keys of a Kafka log'],
  ['true @ --latest --follow', 'cannot be used with'],
  ['true lines --every 1h', '--every needs the times'],
  ['true @ --every 0s', 'Give a length such as'],
  ['true @/orders,', 'A name in the list is empty'],
  ['-c true @/nothing*', 'nothing*'],
])('refuses %s', async (words, message) => {
  expect(await grep(words)).toEqual({ code: 2, out: '', error: expect.stringContaining(message) });
});
