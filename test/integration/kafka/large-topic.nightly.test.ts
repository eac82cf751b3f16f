/** What `winnow grep` costs on a real broker's topics of 2 million records, and what it says when the broker dies. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { MAIN } from '../../support/command.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { type KafkaBroker, startKafkaBroker } from '../../support/kafka/kafka-broker.js';

const MIB = 2 ** 20;
const RECORDS = 2_000_000;
const RECENT_RECORDS = 20_000;
/** The default of Kafka's Java producer. */
const BATCH_BYTES = 16_384;
const PATIENT = { timeout: 300_000 };

const folder = mkdtempSync(join(tmpdir(), 'winnow-large-topic-'));
const METER = join(folder, 'meter.cjs');
let broker: KafkaBroker;
let recentFrom: Date;

/** Writes the records with these ids. One in a hundred is an error. */
async function fill(topic: string, from: number, to: number): Promise<void> {
  // Full batches, in all partitions at once.
  const settings = ['linger.ms=2000', 'queue.buffering.max.messages=500000', 'sticky.partitioning.linger.ms=0'];
  const options = [`batch.size=${BATCH_BYTES}`, ...settings].flatMap((setting) => ['-X', setting]);
  const kcat = spawn('kcat', ['-P', '-b', broker.address, '-t', topic, ...options], { stdio: ['pipe', 2, 2] });
  const closed = once(kcat, 'close');
  const line = (id: number) =>
    `{"id":${id},"level":"${id % 100 === 0 ? 'error' : 'info'}","note":"${'n'.repeat(80)}"}\n`;
  await pipeline(function* () {
    for (let id = from; id < to; id += 1000) yield Array.from({ length: 1000 }, (_, at) => line(id + at)).join('');
  }, kcat.stdin!);
  expect(await closed).toEqual([0, null]);
}

function bytesOf(topic: string): number {
  return readdirSync(broker.dataFolder, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.startsWith(`${topic}-`) && path.endsWith('.log'))
    .reduce((sum, path) => sum + statSync(join(broker.dataFolder, path)).size, 0);
}

function start(topic: string, ...parts: string[]) {
  const command = ['--require', METER, MAIN, 'grep', ...parts, `kafka://${broker.address}/${topic}`];
  const child = spawn(process.execPath, command, { stdio: ['ignore', 'pipe', 'pipe'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  return { child, out: child.stdout, closed: once(child, 'close'), said: text(child.stderr) };
}

/** Runs the command to its end, and returns what it printed, received from the broker and held in memory. */
async function grep(topic: string, ...parts: string[]) {
  const { out, closed, said } = start(topic, ...parts);
  const lines = (await text(out)).split('\n').slice(0, -1);
  expect({ ended: await closed, said: await said }).toEqual({ ended: [0, null], said: '' });
  return { lines, ...JSON.parse(readFileSync(`${METER}.json`, 'utf8')) };
}

beforeAll(async () => {
  writeFileSync(
    METER,
    `if (require('node:worker_threads').isMainThread) {
      const [sockets, ids] = [[], []];
      const { connect } = require('node:net');
      // A socket with onread has no data events.
      require('node:net').connect = ({ onread, ...place }) => {
        const callback = (length, buffer) => {
          if (process.argv.includes('--since'))
            ids.push(...Buffer.from(buffer.subarray(0, length)).toString('latin1').match(/(?<="id":)\\d+(?=,)/g) ?? []);
          return onread.callback(length, buffer);
        };
        sockets.push(connect({ ...place, onread: { ...onread, callback } }));
        return sockets.at(-1);
      };
      process.on('exit', () => require('node:fs').writeFileSync(__filename + '.json', JSON.stringify({
        received: sockets.reduce((sum, socket) => sum + socket.bytesRead, 0),
        ids,
        memory: process.resourceUsage().maxRSS * 1024,
      })));
    }`,
  );
  broker = await startKafkaBroker({ settings: ['log.index.size.max.bytes=262144'] });
  const client = KafkaClient.start(broker.address);
  await client.createTopic('narrow', {}, 10);
  await client.createTopic('wide', {}, 1000);
  await client.stop();
  await fill('narrow', 0, RECORDS - RECENT_RECORDS);
  recentFrom = new Date();
  await fill('wide', 0, RECORDS);
  await fill('narrow', RECORDS - RECENT_RECORDS, RECORDS);
}, PATIENT.timeout);

afterAll(async () => {
  await broker.stop();
  rmSync(folder, { recursive: true });
}, PATIENT.timeout);

it('one offset needs under 2 MiB, also in ten partitions', async () => {
  const { lines, received } = await grep('narrow', 'record.offset == 100000');
  expect(lines).toHaveLength(10);
  expect(received).toBeLessThan(2 * MIB);
});

it('the 20 newest of 1 % matches need under 2 % of the bytes', async () => {
  const { lines, received } = await grep('narrow', 'level == "error"', '--newest', '-m', '20');
  const ids = lines.map((line) => JSON.parse(line).id);
  expect(new Set(ids).size).toBe(20);
  expect(Math.min(...ids)).toBeGreaterThanOrEqual(RECORDS - RECENT_RECORDS);
  expect(received).toBeGreaterThan(0);
  expect(received / bytesOf('narrow')).toBeLessThan(0.02);
});

it.each([[[]], [['--newest']]])('--since reads at most one older batch of each partition %j', async (order) => {
  const { lines, ids } = await grep('narrow', 'level == "error"', '--since', recentFrom.toISOString(), ...order);
  expect(lines).toHaveLength(RECENT_RECORDS / 100);
  const older = ids.filter((id: string) => Number(id) < RECORDS - RECENT_RECORDS);
  expect(ids.length).toBeGreaterThan(RECENT_RECORDS * 0.99);
  expect(older.length * (bytesOf('narrow') / RECORDS)).toBeLessThan(10 * BATCH_BYTES);
});

it.each([[[]], [['--newest']]])('1,000 partitions need about the memory of 10 %j', PATIENT, async (order) => {
  const narrow = await grep('narrow', 'id % 10 == 0', ...order);
  const wide = await grep('wide', 'id % 10 == 0', ...order);
  for (const { lines } of [narrow, wide]) expect([lines.length, new Set(lines).size]).toEqual([200_000, 200_000]);
  expect(wide.memory / narrow.memory).toBeLessThan(1.5);
});

it.each(['narrow', 'wide'])("the search of %s stands still while its reader doesn't read", PATIENT, async (topic) => {
  const { child, out } = start(topic, 'true');
  await once(out, 'readable');
  const figureIn = (file: string, name: string) =>
    Number(new RegExp(`${name}:\\s+(\\d+)`).exec(readFileSync(`/proc/${child.pid}/${file}`, 'utf8'))![1]);
  const read: number[] = [];
  const isStill = () => read.push(figureIn('io', 'rchar')) > 20 && read.at(-1)! - read.at(-20)! < 1000;
  await expect.poll(isStill, { ...PATIENT, interval: 100 }).toBe(true);
  expect(read.at(-1)).toBeLessThan(bytesOf(topic) / 2);
  expect(figureIn('status', 'VmHWM') * 1024).toBeLessThan(400 * MIB);
});

it('a broker that dies and stays down gives an error that names the partitions', PATIENT, async () => {
  const { out, closed, said } = start('narrow', 'true', '--reconnect-timeout', '20s');
  await once(out, 'readable');
  await broker.kill();
  out.resume();
  expect(await closed).toEqual([2, null]);
  expect(await said).toContain('The connection is lost. Waiting up to 20 seconds');
  expect(await said).toMatch(/partitions 0\D{1,4}9\b/i);
  expect(await said).not.toMatch(/no match/i);
});
