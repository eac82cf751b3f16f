/** `grep`, `topics` and `fields` print the same through a service as they do on the broker itself. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { HEADINGS } from '../../src/cli/help.js';
import { newProgram } from '../../src/cli/program.js';
import { cel } from '../../src/client/client.js';
import { reading, SearchStage, START_MS } from '../search/http/search-stage.js';
import { until } from '../views/proxy/relay/stage.js';
import { type Ended, MAIN } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { MockRegistry } from '../support/mock-registry.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';
import { ANY_MISTAKE } from '../support/overrule.js';

const AT = { name: 'at', type: { type: 'long', logicalType: 'timestamp-millis' } };
const NOTE = { name: 'note', type: 'string', default: 'none' };

const folder = newFolder();
const auditFile = join(folder, 'audit.log');
const states = Array.from('abbcdd', (key, at) => ({ key, value: at === 3 ? null : `${at}`, timestamp: START_MS + at }));
writeUnder(folder, 'kafka/states-0/00000000000000000000.log', kafkaBatch({ records: states }));
const ids = Array.from({ length: 10_000 }, (_, at) => `${at}`.padStart(36, 'x'));
writeUnder(folder, 'ids', Buffer.from([...ids, 'paid', '499-'].join('\n')));
const IGGY = join(import.meta.dirname, '../fixtures/iggy/iggy-0.8.0');

const registry = new MockRegistry();
beforeAll(async () => void (await registry.start()));
afterAll(() => registry.stop().then(removeFolders));

const stage = new SearchStage({ support: reading('paid'), clerk: 'scan stream:*/* store:*/*' }, () => ({
  WINNOW_SCHEMAS_REGISTRY_URL: registry.url,
  WINNOW_STORES_DISK: `kafka ${join(folder, 'kafka')}`,
  WINNOW_STORES_IGGY: `iggy ${IGGY}`,
  WINNOW_AUDIT_FILE: auditFile,
  WINNOW_AUDIT_PERIOD: '1s',
  // So the service cuts each search of `many` into several replies.
  WINNOW_LIMITS_MAX_EXAMINED: '200',
}));

beforeAll(async () => {
  const { broker } = stage;
  for (const [at, fields] of [[AT], [AT, NOTE]].entries())
    registry.add(at + 1, JSON.stringify({ type: 'record', name: 'Tick', fields }));
  stage.write('orders', 0, '{ "id": 9007199254740993, "status": "paid", "card": "=4111", "tags": ["a", "b"] }');
  stage.write('orders', 30, '{"id":1.10,"status":"open","note":"\\u00e9 é"}', { partition: 1, key: 'other' });
  stage.write('orders', 70, { id: 3, status: 'paid', tags: ['a'] });
  stage.write('orders', 80, { id: 4 }, { partition: 1, key: '{"n":1e3}' });
  stage.write('moved', 0, { status: 'open' }, { key: 'a' });
  stage.write('moved', 1, { status: 'paid' }, { key: 'a', partition: 1 });
  for (const value of ['{"id":1}', 'Cut {"id":', '{"id":2}', 'other']) stage.write('broken', 0, value);
  for (const name of ['odd', 'ticks', 'many', 'damaged']) broker.add(name, { partitions: 2 });
  const tick = Buffer.of(0, 0, 0, 0, 1, 0xd0, 0x0f);
  const headers = [
    ['h', 'one'],
    ['h', Buffer.of(255)],
    ['none', null],
  ] as const;
  const odd = [Buffer.of(255, 0, 254), gzipSync('{"a":1}'), '', ' [1, 2]', tick, Buffer.of(0, 0, 0, 0, 9, 2)];
  broker.log('odd').append(odd, { each: { key: Buffer.of(200), headers } });
  broker.log('ticks').append([tick], { each: { key: tick, headers, timestamp: START_MS } });
  const many = Array.from({ length: 500 }, (_, n) => JSON.stringify({ n, odd: n % 2, long: `${n}`.padEnd(6000, '-') }));
  broker.log('many').append(['{', ...many]);
  broker.log('damaged', 0).append(['{"id":1}']);
  broker.log('damaged', 1).append(['{"id":2}'], { damage: (bytes) => bytes.fill(255, 61) });
  await stage.winnow
    .view('paid')
    .create('orders', { ...cel`status == "paid"`, keep: ['*'], hide: ['card'] }, { private: true, ...ANY_MISTAKE });
});

/** `@` stands for `source`, in the words and in the output. Each character of the output is one byte. */
function run(words: string, source: string, env: object): Promise<Ended> {
  const parts = [MAIN, ...words.replaceAll('@', source).split(' ')];
  const options = { env: { ...process.env, ...env }, encoding: 'latin1', maxBuffer: Infinity } as const;
  const short = (text: string): string => text.replaceAll(`${source}/`, '@/');
  return new Promise((resolve) =>
    execFile(process.execPath, parts, options, (fault, out, error) =>
      resolve({ code: fault === null ? 0 : (fault.code as number), out: short(out), error: short(error) }),
    ),
  );
}

/** The variables would make it fail, if they chose the service. */
function direct(words: string): Promise<Ended> {
  const env = { WINNOW_SCHEMAS_REGISTRY_URL: registry.url, WINNOW_ADDRESS: stage.service.address, WINNOW_TOKEN: 'no' };
  return run(words, `kafka://${stage.broker.address}`, env);
}

function remote(words: string, key = 'owner', address = stage.service.address): Promise<Ended> {
  return run(`${words} --address ${address}`, 'kafka', { WINNOW_TOKEN: key });
}

/** The words, the exit code, and whether the messages are the same too. */
const SEARCHES: [string, number, boolean][] = [
  ['true @/orders @/odd/0 @/ticks -H -n', 0, true],
  ['true @/o*,ticks --json --raw', 0, true],
  ['status=="paid" @/orders -v --newest -m 1 --color always', 0, true],
  ['true @/orders,ticks --select id,card,at,record.key,record.time,headers.h,stats --csv --verbatim', 0, true],
  ['true @/orders @/ticks --count-by tags[],at --every 1h --csv', 0, true],
  ['note=="none" @/ticks --codec avro --schema-ref 1 --reader-schema 2', 0, true],
  ['-i -F cut @/broken,orders -l', 0, true],
  [`-f ${folder}/ids @/orders,many`, 0, true],
  [`-v -f ${folder}/ids @/orders`, 0, true],
  ['has(id) @/broken @/broken,orders -c --validate all', 2, true],
  ['has(id) @/broken -c --strict', 2, true],
  ['status=="lost" @/broken,orders --fast', 2, false],
  ['true @/broken --count-by id', 2, true],
  ['n==499 @/missing @/many -q -s', 0, true],
  ['odd==1 @/many --count-by odd', 2, true],
  ['n>=0 @/many --count-by long', 2, true],
  ['true @/damaged -c', 2, true],
  ['record.partition==0&&record.offset<250 @/damaged,many --count-by record.size', 0, true],
  ['record.offset==900 @/many', 1, true],
  ['true @/orders --key other', 0, true],
  ['status=="open" @/moved/0 @/moved/1 --latest', 1, false],
  ['status=="open" @/moved/0 @/moved --latest', 2, true],
  ['status=="open" @/mov*/0 @/moved/1 --latest', 2, true],
  ['status=="paid" @/mov* @/orders --latest', 0, true],
  ['true @/moved/0 @/moved/1 --newest', 0, true],
];

it.each(SEARCHES)('grep %s prints the same, and exits with %i', async (words, code, hasSameMessages) => {
  const [expected, got] = await Promise.all([direct(`grep ${words}`), remote(`grep ${words}`)]);
  expect(expected.code, expected.error).toBe(code);
  expect(got).toEqual({ ...expected, ...(!hasSameMessages && { error: got.error }) });
});

/** The words, the partition's folder, and its name at the service. Unlike the mock broker, files can be read by time. */
const OF_STORES: [string, string, string][] = [
  [
    `--latest --since ${START_MS + 1} --until ${START_MS + 5} --read-to-end`,
    `${folder}/kafka/states-0`,
    'disk/states/0',
  ],
  [`--until ${START_MS + 5} --no-read-to-end`, `${folder}/kafka/states-0`, 'disk/states/0'],
  ['--json --raw', `${folder}/kafka/states-0`, 'disk/states/0'],
  ['--json', `${IGGY}/streams/0/topics/0/partitions/0`, 'iggy/0/0/0'],
];

it.each(OF_STORES)('grep %s prints the same of a store', async (words, path, name) => {
  const [expected, got] = await Promise.all([
    direct(`grep true ${path} ${words}`),
    remote(`grep true ${name} ${words}`, 'clerk'),
  ]);
  expect(got).toEqual({ ...expected, code: 0, out: expected.out.replaceAll(path, name) });
});

it('refuses by name every flag of grep that no test here compares', async () => {
  // grep-outage.long.test.ts tries --reconnect-timeout with --address.
  const tested = [
    '--follow',
    '--reconnect-timeout',
    ...[...SEARCHES, ...OF_STORES].flatMap(([words]) => words.split(' ')),
  ];
  const grep = (await newProgram('grep')).commands.find((one) => one.name() === 'grep')!;
  const others = grep.options.filter(
    ({ short, long, helpGroupHeading }) => helpGroupHeading !== HEADINGS.service && !tested.includes(short ?? long!),
  );
  // Some of them exclude each other, so no command line can have them all.
  for (const option of others) grep.setOptionValueWithSource(option.attributeName(), undefined, 'cli');
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => {
    write.mockRestore();
    process.exitCode = undefined;
  });
  await grep.parseAsync(['true', 'kafka/orders', '--address', stage.service.address, '--token', 'owner'], {
    from: 'user',
  });
  const refused = write.mock.calls.map(([line]) => /(\S+) doesn't work with --address/.exec(String(line))?.[1]);
  expect(refused).toEqual(others.map(({ long }) => long));
  expect(process.exitCode).toBe(2);
});

it('follows a topic, and exits with 2 when the grant is taken away', async () => {
  stage.regrant({ support: reading('live') });
  stage.write('live', 0, { n: 1 });
  const words = ['grep', 'n>0', 'kafka/live', '--follow', '--address', stage.service.address, '--token', 'support'];
  const child = spawn(process.execPath, [MAIN, ...words]);
  onTestFinished(() => void child.kill());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  expect((await lines.next()).value).toBe('{"n":1}');
  stage.write('live', 1, { n: 2 });
  expect((await lines.next()).value).toBe('{"n":2}');
  stage.regrant({ support: reading('paid') });
  expect(await once(child, 'exit')).toEqual([2, null]);
});

it('exits with 2, not with "no match", if a reply lacks its last frame', async () => {
  const proxy = createServer(async (request, reply) => {
    const headers = { authorization: 'Bearer owner', 'content-type': 'application/json' };
    const post = request.method === 'POST' && { method: 'POST', body: await buffer(request) };
    const answer = await fetch(stage.service.address + request.url, { headers, ...post });
    reply.setHeader('content-type', answer.headers.get('content-type')!);
    reply.end((await answer.text()).replace(/^{"frame":"end".*\n/m, ''));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const address = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  expect(await remote('grep id==5 @/orders', 'owner', address)).toEqual({
    code: 2,
    out: '',
    error: expect.stringContaining('cut off'),
  });
});

it("lists and reads only the caller's view, also with -v, and the audit has it", async () => {
  const [topics, found] = await Promise.all([
    remote('topics', 'support'),
    remote('grep -v id==3 @/orders @/paid --select id,card', 'support'),
  ]);
  expect(topics.out).toMatch(/^TOPIC .*\n@\/paid \(view\) .*\n$/);
  expect(found).toMatchObject({ code: 2, out: '{"id":9007199254740993,"card":null}\n' });
  await until(() => {
    const lines = readFileSync(auditFile, 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const read = { caller: 'support', topic: 'orders', inverted: true };
    expect(lines).toContainEqual(expect.objectContaining({ ...read, outcome: 'forbidden', records: 0 }));
    expect(lines).toContainEqual(expect.objectContaining({ ...read, outcome: 'ok', view: 'paid', records: 1 }));
  });
});

it("never reads a file, and names the caller's sources", async () => {
  expect(await remote('grep true package.json', 'support')).toEqual({
    code: 2,
    out: '',
    error: expect.stringMatching(/package.json: With --address, .* Your sources are kafka\.\n$/),
  });
});

it('lists the same fields', async () => {
  const [expected, got] = await Promise.all([direct('fields @/orders'), remote('fields @/orders')]);
  expect(got).toEqual({ ...expected, code: 0 });
});
