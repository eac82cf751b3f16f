/** Recovery from a wrong filter, on a real broker with kcat and kafkajs. */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import kafkajs, { type Admin, type Producer } from 'kafkajs';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { Rewind } from '../../../src/api/view-rewind.js';
import { runHere } from '../../cli/run-here.js';
import { serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { newFolder, removeFolders } from '../../support/scan/column-store.js';

const PATIENT = { timeout: 60_000, interval: 50 };
const run = promisify(execFile);

const broker = sharedBroker();
let service: TestService;
let admin: Admin;
let producer: Producer;
let base: string;
let view: string;
/** The right filter's matches, as `PARTITION:OFFSET`. */
let matches: string[];

const kafkaAt = (address: string) => new kafkajs.Kafka({ brokers: [address], logLevel: 0 });

beforeAll(async () => {
  service = await serviceWith({
    WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
    WINNOW_KAFKA_BROKER: broker.address,
    WINNOW_KAFKA_SETTLE_TIME: '0ms',
    WINNOW_LIMITS_MAX_EXAMINED: '50',
    WINNOW_CATALOG_FILE: join(newFolder(), 'catalog.db'),
  });
  admin = kafkaAt(broker.address).admin();
  producer = kafkaAt(broker.address).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await Promise.all([admin.connect(), producer.connect()]);
});
afterAll(async () => {
  await Promise.all([admin.disconnect(), producer.disconnect(), stopServices()]);
  removeFolders();
});
beforeEach(async () => {
  const id = randomUUID();
  [base, view, matches] = [`orders-${id}`, `large-${id}`, []];
  await admin.createTopics({ topics: [{ topic: base, numPartitions: 2 }], waitForLeaders: false });
  await vi.waitFor(() => admin.fetchTopicOffsets(base), PATIENT);
  await vi.waitFor(() => admin.fetchOffsets({ groupId: id, topics: [base] }), PATIENT);
  await command('create', '--topic', base, '--where', 'total > 5');
});

async function command(verb: string, ...words: string[]): Promise<string> {
  const { code, out, error } = await runHere(['view', verb, view, ...words, '--address', service.address]);
  expect(code, error).toBe(0);
  return out;
}

/** Appends to both partitions. */
async function write(totals: readonly number[]): Promise<void> {
  for (const partition of [0, 1]) {
    const messages = totals.map((total) => ({ partition, value: JSON.stringify({ total }) }));
    const [sent] = await producer.send({ topic: base, messages });
    for (const [at, total] of totals.entries())
      if (total > 5) matches.push(`${partition}:${Number(sent!.baseOffset) + at}`);
  }
}

/** Reads to the end, and commits. */
async function read(group: string, reset = 'earliest'): Promise<string[]> {
  const settings = [`auto.offset.reset=${reset}`, `client.id=${group}`, 'fetch.wait.max.ms=20'].flatMap((one) => [
    '-X',
    one,
  ]);
  const words = ['-b', service.kafkaAddress!, '-G', group, ...settings, '-e', '-q', '-f', '%p:%o\n', view];
  return (await run('kcat', words, { timeout: PATIENT.timeout })).stdout.split('\n').filter(Boolean);
}

/** Runs the last line of `out`, with the words that a shell makes of it. */
async function paste(out: string, ...more: string[]) {
  const { stdout } = await run('bash', ['-c', `winnow() { printf '%s\\n' "$@"; }; ${out.trim().split('\n').at(-1)}`]);
  return runHere([...stdout.trim().split('\n'), ...more]);
}

const dryRun = async (out: string) => JSON.parse((await paste(out, '--dry-run', '--json')).out) as Rewind;

/** The answer of `why` for partition 0. */
const whyAt = async (offset: number) =>
  /\(commit \d+\): (.*)/.exec(await command('why', '--partition', '0', '--offset', `${offset}`))![1];

/** Commits in both partitions, at the broker, and lets Winnow look. */
async function commit(topic: string, offset: number): Promise<void> {
  const partitions = [0, 1].map((partition) => ({ partition, offset: `${offset}` }));
  const consumer = kafkaAt(broker.address).consumer({ groupId: view, maxWaitTimeInMs: 20 });
  await consumer.subscribe({ topic: base });
  await consumer.run({ autoCommit: false, eachMessage: async () => {} });
  await consumer.commitOffsets(partitions.map((one) => ({ topic, ...one })));
  await consumer.disconnect();
  await command('show');
}

it('after two wrong changes, undo and its command bring every match, as many as the dry run has counted', async () => {
  const [behind, late, prompt] = [`-it's $behind ${view}`, `late-${view}`, `prompt-${view}`];
  const got = new Map([behind, late, prompt].map((group) => [group, new Set<string>()]));
  const consume = (...groups: string[]) =>
    Promise.all(groups.map(async (group) => (await read(group)).map((record) => got.get(group)!.add(record))));
  await write([1, 20, 900]);
  await consume(behind, prompt);
  await write([20, 20, 1, 900]);
  await consume(prompt);
  expect(await command('change', '--where', 'total > 500')).toMatch(
    /^was +total > 5\ndrops +6 of the 10 matches in 14 recent records, and adds 0$/m,
  );
  await write([20, 70, 900]);
  await consume(behind, prompt);
  await command('change', '--where', 'total > 50');
  // More than one diff reads.
  await write([...Array.from({ length: 60 }, (_, at) => [1, 20, 70][at % 3]!), 900]);
  await consume(behind, late, prompt);
  const undone = await command('undo', '--to', '1');
  await write([20]);
  await consume(behind, late, prompt);

  const { groups } = await dryRun(undone);
  expect(groups.map(({ partitions }) => partitions[0]!.offset)).toEqual([3, 0, 7]);
  expect(await command('show')).toContain(late);
  expect(await paste(undone)).toMatchObject({ code: 0 });
  expect(await command('show')).not.toContain('fell to 0');
  expect(service.lines.filter(({ message }) => String(message).includes('fell to 0'))).toEqual([]);
  expect((await paste(undone)).out.match(/stays where it is/g)).toHaveLength(3);
  const reread = await Promise.all(groups.map(({ group }) => read(group)));
  for (const [at, { group, counts }] of groups.entries()) {
    const [before, again] = [got.get(group)!, reread[at]!];
    const missed = again.filter((record) => !before.has(record));
    expect(missed.length).toBeGreaterThan(0);
    expect([...before, ...missed].toSorted()).toEqual(matches.toSorted());
    expect(counts).toMatchObject({ missed: missed.length, repeated: again.length - missed.length, uncounted: 0 });
  }
  expect((await dryRun(undone)).groups.map(({ counts }) => counts!.missed)).toEqual([0, 0, 0]);
});

it('no group moves while one runs, and a latest group goes back to where it began', async () => {
  const [stopped, groupId] = [`a-${view}`, `b-${view}`];
  await write([20, 20]);
  await read(stopped);
  const consumer = kafkaAt(service.kafkaAddress!).consumer({ groupId, maxWaitTimeInMs: 100 });
  onTestFinished(() => consumer.disconnect());
  const got: string[] = [];
  const fetched = new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve));
  await consumer.subscribe({ topic: view });
  await consumer.run({ eachMessage: async ({ message }) => void got.push(message.offset) });
  await fetched;
  await command('change', '--where', 'total > 500');
  await write([20, 900]);
  await read(stopped);
  await vi.waitFor(() => expect(got).toEqual(['3', '3']), PATIENT);
  const undone = await command('undo');
  expect(await paste(undone)).toMatchObject({ code: 2, error: expect.stringContaining(`${groupId} has members`) });
  expect(await paste(undone, '--dry-run')).toMatchObject({
    code: 2,
    out: expect.stringContaining(`${stopped} would get 2 missed and 2 repeated records.\n`),
  });
  await consumer.disconnect();
  expect(await paste(undone)).toMatchObject({ code: 0, error: '' });
  expect((await read(groupId, 'latest')).toSorted()).toEqual(['0:2', '0:3', '1:2', '1:3']);
});

it('a dry run says what retention has taken, and what it could not count', async () => {
  const filter = (...words: string[]) => runHere(['filter', ...words, '--address', service.address]);
  await write([20]);
  await read(view);
  await filter('register', 'wrong', '--where', 'total > 500');
  await command('change', '--saved', 'wrong');
  await write([20, 20, 20, 900]);
  await read(view);
  const undone = await command('undo');
  await admin.deleteTopicRecords({ topic: base, partitions: [{ partition: 0, offset: '3' }] });
  expect(await paste(undone, '--dry-run')).toMatchObject({
    out: expect.stringContaining('4 missed and 2 repeated records.'),
    error: expect.stringMatching(/Retention has taken 2 .* partition 0\./),
  });
  await filter('drop', 'wrong');
  expect(await paste(undone, '--dry-run')).toMatchObject({
    out: expect.stringContaining("6 offsets that weren't counted"),
    error: expect.stringMatching(/count_cut_off.*change 2 was dropped/),
  });
  await paste(undone);
  expect((await read(view, 'latest')).toSorted()).toEqual(['0:3', '0:4', '1:1', '1:2', '1:3', '1:4']);
});

it('a rewind covers a replay under the wrong filter, and why follows it', async () => {
  await write([20, 20, 20]);
  await commit(base, 3);
  await command('copy-offsets', '--group', view);
  expect(await whyAt(1)).toBe("before the group's start");
  await command('change', '--where', 'total > 500');
  await write([20, 900]);
  await commit(view, 1);
  await read(view);
  const undone = await command('undo');
  expect(await whyAt(3)).toBe('rejected');
  await paste(undone);
  expect(await whyAt(3)).toBe('not read yet');
  expect((await read(view)).toSorted()).toEqual(matches.filter((one) => !one.endsWith(':0')).toSorted());
  expect([await whyAt(1), await whyAt(3)]).toEqual(Array(2).fill('selected and committed past'));
  await commit(view, 0);
  expect((await paste(undone)).error).toContain('rewind it again afterwards');
});

it('equal commits on the view and its base are not taken for a late start', async () => {
  await write([20]);
  await commit(base, 1);
  await commit(view, 1);
  expect(await whyAt(0)).toBe('selected and committed past');
});
