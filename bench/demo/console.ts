/**
 * With `--ui`, runs `winnow ui` on the demo's records. More of them keep coming, consumers read them through filters,
 * and one consumer is stuck at a broken record. Views need a broker, so without Java the filters go to groups.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { cel, type FilterDefinition, Winnow } from '../../src/client/client.js';
import { endingWithUs } from '../../test/support/installed.js';
import { orbitDataset } from '../../test/support/datasets/orbit.js';
import { missingForKafka } from '../support/java-consumer.js';
import { whenStarted } from '../../test/support/service-process.js';
import { fetchKafka } from './proxy.js';
import { kafkaClient, type LiveTopics, topicsInFolder, topicsOnBroker, type Written } from './live-topics.js';
import { SILENCE_MS } from './service.js';

const PARTITIONS = { fleet: 3, commands: 1 };
const BATCH_RECORDS = 500;
const PAST_MS = 6 * 3_600_000;
const LIVE_EVERY_MS = 200;

const READERS = [
  { topic: 'fleet', view: 'safe-mode', group: 'alerts', filter: cel`after.mode == "safe"` },
  { topic: 'fleet', view: 'low-fuel', group: 'refuelling', filter: cel`after.fuel < 100` },
  { topic: 'commands', view: 'burns', group: 'flight-dynamics', filter: cel`command == "burn"` },
];

/** The third is cut off inside its text, so that no filter can tell whether it is a burn. */
const COMMANDS = [
  '{"command":"burn","satellite":7003,"seconds":12}',
  '{"command":"slew","satellite":7041,"degrees":4.5}',
  '{"command":"burn","satellite":7112,"sec',
  '{"command":"burn","satellite":7112,"seconds":8}',
];

export interface ConsoleDemo {
  readonly records: number;
  readonly opensBrowser: boolean;
  /** Gets the URL of the console. The demo runs until the promise settles. */
  readonly use: (url: string) => Promise<unknown>;
}

type Stop = () => unknown;

export async function runConsoleDemo({ records, opensBrowser, use }: ConsoleDemo): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-demo-'));
  const stops: Stop[] = [() => rmSync(folder, { recursive: true })];
  try {
    fetchKafka();
    const missing = missingForKafka();
    console.log(missing === '' ? 'Starting Kafka.' : `Views need Kafka, so this demo has groups instead. ${missing}`);
    const topics = missing === '' ? await topicsOnBroker(PARTITIONS) : topicsInFolder(join(folder, 'kafka'));
    stops.unshift(topics.close);
    const fleet = fleetRecords();
    await writePast(topics, fleet, records);
    const url = await startUi([topics.input, '--catalog', join(folder, 'catalog.db')], opensBrowser, stops);
    const token = new URLSearchParams(url.split('?')[1]).get('secret')!;
    const winnow = new Winnow({ address: new URL(url).origin, token, silenceMs: SILENCE_MS });
    const start = missing === '' ? readView : readAsGroup;
    for (const stop of await Promise.all(READERS.map((reader) => start(winnow, reader)))) stops.unshift(stop);
    const over = new AbortController();
    await Promise.all([writeLive(topics, fleet, over.signal), use(url).finally(() => over.abort())]);
  } finally {
    // After Ctrl-C the servers are gone already, and their clients can't say goodbye.
    for (const stop of stops) await Promise.race([Promise.allSettled([stop()]), pause(2_000, 0, { ref: false })]);
  }
}

/** Returns a function that makes the next record. */
function fleetRecords(): (timestamp: number) => Written {
  const dataset = orbitDataset();
  let index = 0;
  return (timestamp) => {
    // The remark only pads a record, and would hide the other fields in the table.
    const text = Buffer.from(dataset.record(index++).payload).toString();
    const value = text.replace(/"remark":"(?:[^"\\]|\\.)*",|,"remark":"(?:[^"\\]|\\.)*"/, '');
    return { key: `sat-${JSON.parse(value).after.id}`, value: Buffer.from(value), timestamp };
  };
}

async function writePast(topics: LiveTopics, next: (timestamp: number) => Written, count: number): Promise<void> {
  const now = Date.now();
  // Records come in waves, as satellites pass their stations.
  const timeAt = (share: number): number =>
    Math.floor(now - PAST_MS * (1 - share - Math.sin(share * 8 * Math.PI) / 40));
  const past = Array.from({ length: count }, (_, at) => next(timeAt(at / count)));
  for (let partition = 0; partition < PARTITIONS.fleet; partition++) {
    const own = past.filter((record) => partitionOf(record) === partition);
    while (own.length > 0) await topics.write('fleet', partition, own.splice(0, BATCH_RECORDS));
  }
  const commands = COMMANDS.map((text) => ({ key: 'ground', value: Buffer.from(text), timestamp: now }));
  await topics.write('commands', 0, commands);
}

async function writeLive(topics: LiveTopics, next: (timestamp: number) => Written, over: AbortSignal): Promise<void> {
  while (!over.aborted) {
    const record = next(Date.now());
    await topics.write('fleet', partitionOf(record), [record]);
    await pause(LIVE_EVERY_MS);
  }
}

function partitionOf({ key }: Written): number {
  return Number(key.slice('sat-'.length)) % PARTITIONS.fleet;
}

/** Returns the URL that the command prints. */
function startUi(parameters: string[], opensBrowser: boolean, stops: Stop[]): Promise<string> {
  const main = fileURLToPath(new URL('../../src/cli/main.js', import.meta.url));
  const words = [main, 'ui', ...parameters, ...(opensBrowser ? [] : ['--no-open'])];
  const child = spawn(...endingWithUs('QUIT', process.execPath, words), { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = new Promise((resolve) => child.once('close', resolve));
  stops.unshift(() => (child.kill(), ended));
  return whenStarted('winnow ui', child, (line) => line);
}

interface Reader {
  readonly topic: string;
  readonly view: string;
  readonly group: string;
  readonly filter: FilterDefinition;
}

async function readView(winnow: Winnow, { topic, view, group, filter }: Reader): Promise<Stop> {
  await winnow.view(view).create(topic, { ...filter, fault_policy: 'stop', as_table: 'none' });
  const { address } = await winnow.view(view).status();
  const consumer = kafkaClient(address).consumer({ groupId: group, maxWaitTimeInMs: 500, retry: { retries: 10 } });
  await consumer.subscribe({ topic: view, fromBeginning: true });
  await consumer.run({ eachMessage: () => Promise.resolve() });
  return () => consumer.disconnect();
}

async function readAsGroup(winnow: Winnow, { topic, group, filter }: Reader): Promise<Stop> {
  const [source] = await winnow.sources();
  const { value } = await winnow.topics(source!, { topic }).next();
  const reading = winnow.stream(value.stream).topic(topic, { store: source!.name }).consumerGroup(group);
  // The records are change events, but these consumers keep no table.
  await reading.create({ filter: { ...filter, fault_policy: 'stop' }, overrule: ['stale_rows'] });
  const consumer = reading.consumer({ onPartitionError: () => undefined });
  void (async () => {
    for await (const record of consumer) void record;
  })();
  return () => consumer.close();
}
