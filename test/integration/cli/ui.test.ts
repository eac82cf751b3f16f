/** `winnow ui` on files, folders and pipes. What `winnow grep` prints is what its topics must hold. */
import { once } from 'node:events';
import { appendFileSync, chmodSync, cpSync, readdirSync, readFileSync, renameSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel, type SearchOptions } from '../../../src/client/client.js';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { winnow } from '../../support/command.js';
import { AdminBroker } from '../../support/kafka/admin-broker.js';
import { freePorts } from '../../support/free-ports.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { segmentOf } from '../../support/scan/scan-requests.js';
import { type UiOptions, UiProcess } from '../../support/console/ui-process.js';
import { fuzzSample } from '../../support/fuzz-mode.js';

const FIXTURES = join(import.meta.dirname, '../../fixtures');

const texts = (from: number, end: number): string[] =>
  Array.from(
    { length: end - from },
    (_, at) => `{"id":${from + at},"big":9007199254740993,"text":"é${'x'.repeat(at % 99)}"}`,
  );
const lines = (from: number, end: number): string => `${texts(from, end).join('\n')}\n`;
const batch = (from: number, end: number): Uint8Array =>
  kafkaBatch({ baseOffset: from, records: texts(from, end).map((value) => ({ value, timestamp: 1000 })) });

const FILES = {
  'large.ndjson': lines(0, 30_000),
  'large.gz': gzipSync(lines(0, 30_000)),
  'windows & co.jsonl': `\uFEFF${texts(0, 9).join('\r\n\r\n')}`,
  'joined.jsonl': `\uFEFF${lines(0, 5)}\uFEFF${lines(5, 9)}`,
  'utf16.json': Buffer.from(`\uFEFF${lines(0, 9)}`, 'utf16le'),
  'array.json': `[${texts(0, 9).join()}]`,
  'pretty.json': `[\n  ${texts(0, 9).join(',\n  ')}\n]\n`,
  'sequence.json': texts(0, 9)
    .map((text) => `\x1e${text}\n`)
    .join(''),
  empty: '',
  'a\\x2db.log': lines(0, 9),
  'logs/2026/a.log': lines(0, 9),
  'kafka.log': batch(5, 14),
  'kafka.log.gz': gzipSync(batch(5, 14)),
  'iggy.log': segmentOf(texts(0, 9)),
};

const TIMED = [
  '{"inner":{"time":"2026-01-31T10:00:00Z"}}',
  '{"time":"2026-01-31T09:00:00Z"}',
  '{"time":"2026-01-31 08:00:00,123"}',
  '{"time":"31/Jan/2026:08:30:00 +0100"}',
  `{"time":${Date.parse('2026-01-31T08:59:59Z')}}`,
  '{"time":"soon"}',
  '{"time":"2026-01-31T11:00:00Z"}',
];

const folder = newFolder();
writeUnder(folder, 'timed.jsonl', `${TIMED.join('\n')}\n`);
for (const [name, content] of Object.entries(FILES)) writeUnder(folder, name, content);
for (const name of ['java-snappy.avro', 'fastavro-zstandard.avro'])
  cpSync(join(FIXTURES, 'avro-files', name), join(folder, name));
writeUnder(folder, 'avro.gz', gzipSync(readFileSync(join(folder, 'java-snappy.avro'))));
writeUnder(folder, 'cut.gz', gzipSync(lines(0, 9)).subarray(0, -3));
writeUnder(folder, 'photo.png', Buffer.from(`89504e470d0a1a0a${'00ff'.repeat(2000)}`, 'hex'));
writeUnder(folder, 'app.txt', 'started\nTimeout after 3 s\nstopped\n');
for (const name of ['orders-0', 'orders-1', 'secrets-0'])
  writeUnder(folder, `data/${name}/${fileNameOf(0)}`, batch(0, 9));
afterAll(removeFolders);

async function started(words: readonly string[], options: UiOptions = {}): Promise<UiProcess> {
  const ui = new UiProcess(words, { cwd: folder, ...options });
  onTestFinished(async () => void (await ui.stop()));
  return ui.ready();
}

/** Returns the first of two free ports in a row. */
async function freePortPair(): Promise<number> {
  const [port] = await freePorts(1);
  const next = createServer().listen(port! + 1, '127.0.0.1');
  const isFree = await once(next, 'listening').then(
    () => true,
    () => false,
  );
  await once(next.close(), 'close');
  return isFree ? port! : freePortPair();
}

const placeOf = (topic: string) => ({ store: 'files', source: { stream: 'files', topic } });

async function found(ui: UiProcess, topic: string, options: Partial<SearchOptions> = {}): Promise<string[]> {
  const payloads: string[] = [];
  for await (const record of ui.winnow.search({ ...placeOf(topic), filter: cel`true`, order: 'oldest', ...options }))
    payloads.push(record.payload_json!);
  return payloads;
}

async function topicsOf(ui: UiProcess, source = 'files'): Promise<string[]> {
  const names: string[] = [];
  for await (const { topic } of ui.winnow.topics(source)) names.push(topic);
  return names;
}

async function grepped(...words: string[]): Promise<string[]> {
  return (await winnow(['grep', ...words], '', folder)).out.replaceAll('\r', '').split('\n').slice(0, -1);
}

/** Returns the payloads that a live search has received so far, and its failure. */
function watched(ui: UiProcess, topic: string): { payloads: string[]; failure: Promise<unknown> } {
  const payloads: string[] = [];
  const watch = async (): Promise<void> => {
    for await (const record of ui.winnow.search({
      ...placeOf(topic),
      filter: cel`true`,
      order: 'oldest',
      follow: true,
    }))
      payloads.push(record.payload_json!);
  };
  return { payloads, failure: watch().catch((thrown: unknown) => thrown) };
}

const eventually = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 60_000 });

describe('the current folder', () => {
  let ui: UiProcess;
  let matches: string[];
  let counts: string[];
  beforeAll(async () => {
    ui = await new UiProcess([], { cwd: folder }).ready();
    matches = await grepped('-H', 'id % 14 == 8', ...Object.keys(FILES));
    counts = await grepped('-c', 'id >= 0', ...Object.keys(FILES));
  });
  afterAll(() => ui.stop());

  it.each(fuzzSample(Object.keys(FILES), 3))('has the records of grep in %s, in both orders', async (name) => {
    const own = (printed: string[]): string[] =>
      printed.flatMap((line) => (line.startsWith(`${name}:`) ? line.slice(name.length + 1) : []));
    const wanted = own(matches);
    expect(wanted.length > 0).toBe(name !== 'empty');
    const filter = cel`id % 14 == 8`;
    expect(await found(ui, name, { filter })).toEqual(wanted);
    expect(await found(ui, name, { filter, order: 'newest' })).toEqual(wanted.toReversed());
    const { examined } = await ui.winnow.fields(placeOf(name));
    expect(examined).toBe(Math.min(Number(own(counts)[0]), 1000));
  });

  it.each(['java-snappy.avro', 'fastavro-zstandard.avro', 'avro.gz'])('reads %s with its own schema', async (name) => {
    expect(await found(ui, name, { order: 'newest' })).toEqual((await grepped('true', name)).toReversed());
    expect(await ui.winnow.fields(placeOf(name))).toMatchObject({
      undecoded: [],
      fields: expect.arrayContaining([expect.anything()]),
    });
  });

  it('finds text in lines that are no JSON', async () => {
    expect(await found(ui, 'app.txt', { filter: cel`search("Timeout")` })).toHaveLength(1);
  });

  it('shows the partitions of a topic as one topic', async () => {
    expect(await found(ui, 'orders')).toHaveLength(18);
  });

  it('finds the records before a break, and says that the search is incomplete', async () => {
    const search = ui.winnow.search({ ...placeOf('cut.gz'), filter: cel`true`, order: 'newest' });
    let count = 0;
    const read = async (): Promise<void> => {
      for await (const _ of search) count += 1;
    };
    await expect(read()).rejects.toThrow('cut.gz: The gzip data is cut off.');
    expect(count).toBe(9);
    await expect(found(ui, 'photo.png')).rejects.toThrow('not a log in a known format');
    expect(ui.error).toContain('winnow ui: cut.gz: The gzip data is cut off.\n');
  });

  it('refuses a time range for records without times', async () => {
    for (const name of ['large.ndjson', 'java-snappy.avro'])
      await expect(found(ui, name, { since: new Date(1) })).rejects.toThrow('have no times');
  });

  it('finds the lines of a time range in any order, and always those without a time', async () => {
    const range = { since: new Date('2026-01-31T08:00:00Z'), until: new Date('2026-01-31T09:00:00Z') };
    const wanted = [0, 2, 4, 5].map((at) => TIMED[at]);
    expect(await found(ui, 'timed.jsonl', range)).toEqual(wanted);
    expect(await found(ui, 'timed.jsonl', { ...range, order: 'newest' })).toEqual(wanted.toReversed());
    expect(await found(ui, 'timed.jsonl', { until: range.since })).toEqual([0, 3, 5].map((at) => TIMED[at]));
  });

  it('lets a group read a file and store its offset', async () => {
    const group = ui.winnow.stream('files').topic('logs/2026/a.log', { store: 'files' }).consumerGroup('late');
    await group.create({ filter: cel`id >= 7` });
    expect(await found(ui, 'logs/2026/a.log', { filter: { group: 'late' } })).toEqual(texts(0, 9).slice(7));
    await group.reset(0, { offset: 4 });
    expect([...(await group.offsets())]).toEqual([[0, 3]]);
  });

  it('answers no data route without the secret', async () => {
    for (const path of ['sources', 'topics?source=files', 'groups', 'filters'])
      expect((await fetch(`${ui.address}/v1/${path}`)).status).toBe(401);
    for (const path of ['search', 'scan', 'fields', 'filters/preview'])
      expect((await fetch(`${ui.address}/v1/${path}`, { method: 'POST' })).status).toBe(401);
  });
});

it('reads only the named inputs, copies no plain file, and leaves nothing behind', async () => {
  const ui = await started(['large.ndjson', 'pretty.json', 'data/orders-1']);
  expect(ui.url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/console\/#\/topics\?secret=[\w-]{32}$/);
  expect(await ui.winnow.sources()).toEqual([{ name: 'files', kind: 'store' }]);
  expect(await topicsOf(ui)).toEqual(['large.ndjson', 'orders', 'pretty.json']);
  for (const topic of ['array.json', 'secrets', '../array.json'])
    await expect(found(ui, topic)).rejects.toThrow('no input');
  await expect(found(ui, 'orders', { partitions: [0] })).rejects.toThrow('no partition 0');
  for (const store of ['folder0', 'spool', 'files']) {
    const request = { v: 1, source: placeOf('t').source, partition_id: 0, segments: [{ store, path: 'array.json' }] };
    const filters = [{ id: 'all', dialect: 'cel', filter_text: 'true' }];
    await expect(ui.winnow.scan({ ...request, filters }).next()).rejects.toMatchObject({
      code: store === 'files' ? 'not_found' : 'forbidden',
    });
  }
  const own = join(ui.temporary, readdirSync(ui.temporary)[0]!);
  expect(statSync(own).mode & 0o777).toBe(0o700);
  expect(readdirSync(own).map((name) => readFileSync(join(own, name), 'utf8'))).toEqual([lines(0, 9)]);
  expect(await ui.stop()).toBe(0);
  expect([readdirSync(ui.temporary), ui.error]).toEqual([[], '']);
});

it.each(
  fuzzSample<[string, string[], string]>([
    ['plain lines', [], ''],
    ['lines with a prefix', ['--skip-prefix'], 'web-1  | '],
  ]),
)('follows a growing file of %s, and tells of its rotation', async (_, words, prefix) => {
  const cwd = newFolder();
  const file = join(cwd, 'app.log');
  const written = (from: number, end: number): string =>
    texts(0, end)
      .slice(from)
      .map((text) => `${prefix}${text}\n`)
      .join('');
  appendFileSync(file, written(0, 3));
  const ui = await started(['app.log', ...words], { cwd });
  expect(ui.url).toContain('/console/#/search?store=files&stream=files&topic=app.log&secret=');
  const { payloads, failure } = watched(ui, 'app.log');
  await eventually(() => expect(payloads).toEqual(texts(0, 3)));
  appendFileSync(file, written(3, 6).slice(0, -9));
  await eventually(() => expect(payloads).toEqual(texts(0, 5)));
  await eventually(() => expect(ui.error).toContain('its last line is left out until it has a line end'));
  appendFileSync(file, written(3, 6).slice(-9) + written(6, 9000));
  await eventually(() => expect(payloads).toEqual(texts(0, 9000)));
  if (prefix === '') {
    appendFileSync(file, written(9000, 9001).trimEnd());
    await eventually(() => expect(payloads).toEqual(texts(0, 9001)));
    appendFileSync(file, `\n${written(9001, 9002)}`);
    await eventually(() => expect(payloads).toEqual(texts(0, 9002)));
  }
  renameSync(file, `${file}.1`);
  appendFileSync(file, written(1, 2));
  expect(await failure).toMatchObject({ code: expect.stringMatching(/source_changed|unavailable/) });
  await eventually(async () => expect(await found(ui, 'app.log')).toEqual(texts(0, 2).slice(1)));
});

it('shows a pipe while it is open, and after its end', async () => {
  const ui = await started([], { isPiped: true });
  const { payloads } = watched(ui, '(standard input)');
  ui.child.stdin.write(lines(0, 3));
  await eventually(() => expect(payloads).toEqual(texts(0, 3)));
  ui.child.stdin.end('{"last":true}');
  await eventually(() => expect(payloads).toEqual([...texts(0, 3), '{"last":true}']));
  expect(await found(ui, '(standard input)', { order: 'newest', limit: 1 })).toEqual(['{"last":true}']);
});

it('shows a piped segment only once it is whole', async () => {
  const ui = new UiProcess(['-'], { isPiped: true });
  onTestFinished(async () => void (await ui.stop()));
  ui.child.stdin.write(batch(0, 200));
  await ui.ready();
  const payloads = found(ui, '(standard input)');
  await ui.winnow.sources();
  ui.child.stdin.end(batch(200, 209));
  expect(await payloads).toEqual([...texts(0, 200), ...texts(200, 209)]);
});

it('shows the configured stores if there is no input', async () => {
  const ui = await started([], { env: { WINNOW_STORES_SHOP: join(folder, 'data'), WINNOW_HTTP_HOST: '0.0.0.0' } });
  expect(ui.address).toContain('//127.0.0.1:');
  expect(await topicsOf(ui, 'shop')).toEqual(['orders', 'secrets']);
});

it('gives the browser a private file instead of the secret', async () => {
  const cwd = newFolder();
  writeUnder(cwd, 'browser', `#!/bin/sh\necho "$@" > ${cwd}/arguments\n`);
  chmodSync(join(cwd, 'browser'), 0o755);
  const ui = await started(['empty'], { env: { BROWSER: `${cwd}/missing:${cwd}/browser --new-tab %s` } });
  await eventually(() => expect(readFileSync(join(cwd, 'arguments'), 'utf8')).toMatch(/^--new-tab file:\S+\n$/));
  const file = fileURLToPath(readFileSync(join(cwd, 'arguments'), 'utf8').trim().split(' ')[1]!);
  expect(file).not.toContain(ui.secret);
  expect(statSync(dirname(file)).mode & 0o777).toBe(0o700);
  expect(readFileSync(file, 'utf8')).toContain(`url=${ui.url.replaceAll('&', '&amp;')}"`);
  await ui.stop();
  expect(readdirSync(ui.temporary)).toEqual([]);
});

it('names a busy port in one line', async () => {
  const { port } = new URL((await started(['empty'])).url);
  const second = new UiProcess(['-', '--port', port], { isPiped: true });
  expect(await second.ended).toBe(2);
  expect(second.error).toBe(
    `winnow ui: Port ${port} can't be used: address already in use. Give another --port, or none.\n`,
  );
  expect(readdirSync(second.temporary)).toEqual([]);
});

it('opens the proxy at --listener-port, and takes no other if that is busy', async () => {
  const broker = await AdminBroker.start();
  onTestFinished(() => broker.stop());
  broker.add('orders');
  const port = await freePortPair();
  const words = [`kafka://${broker.address}`, '--no-open', '--listener-port', String(port)];
  const first = await started(words);
  expect((await winnow(['topics', `kafka://127.0.0.1:${port}`])).out).toMatch(/^orders +3 +0 /m);
  expect(first.error).toContain(`WINNOW_KAFKA_LISTEN=127.0.0.1:${port} winnow serve`);
  const second = new UiProcess(words);
  expect(await second.ended).toBe(2);
  expect(second.error).toContain(`${port}, ${port + 1}. Give another --listener-port`);
});

it("joins Docker's parts after lines that are read in place", async () => {
  const entry = (log: string): string => JSON.stringify({ log, stream: 'stdout', time: '2026-01-31T08:00:00Z' });
  const long = 'x'.repeat(16_384);
  const logs = [...Array.from({ length: 5000 }, () => 'up\n'), long, 'y\n', 'down\n'];
  const cwd = newFolder();
  writeUnder(cwd, 'web-json.log', `${logs.map(entry).join('\n')}\n`);
  const ui = await started([], { cwd });
  expect(await found(ui, 'web-json.log', { filter: cel`!log.startsWith("up")`, order: 'newest' })).toEqual([
    entry('down\n'),
    entry(`${long}y\n`),
  ]);
});

it('has the records inside a document with --each', async () => {
  const cwd = newFolder();
  writeUnder(cwd, 'pods.json', `{"kind":"List","items":[\n${texts(0, 9).join(',\n')}\n]}`);
  expect(await found(await started(['--each', 'items'], { cwd }), 'pods.json')).toEqual(texts(0, 9));
});
