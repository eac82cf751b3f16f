/**
 * Runs the shell blocks of each page against the built program, and compares the output with what the page shows.
 * The conventions are in docs/internals/tests.md "Examples in the documentation".
 *
 * Commands run as written, except that addresses and folders are replaced with the test's own. CI runs the README
 * and the contracts, and the release suite all pages.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { followFleet } from '../../../examples/fleet-groups.js';
import { Winnow } from '../../../src/client/client.js';
import { writeDuckdb } from '../../setup/duckdb.js';
import { testSize } from '../../support/fuzz-mode.js';
import { IggyStandIn } from '../../support/iggy/stand-in.js';
import { KafkaClient } from '../../support/kafka/kafka-broker-client.js';
import { writeKafkaTools } from '../../support/kafka/kafka-broker-tools.js';
import { freePorts } from '../../support/free-ports.js';
import { startKafkaBroker } from '../../support/kafka/kafka-broker.js';
import { RECORDED_RECORDS, startRecordedRegistry, writeTopic } from '../../support/kafka/recorded-topics.js';
import { blocksOf, CONTRACTS, GUIDES, isNpmBlock, read, ROOT } from '../../docs/pages.js';
import { Terminal } from './terminal.js';

interface Step {
  readonly commands: string;
  /** The output that the page shows for them, if any. */
  readonly shown: string | undefined;
}

type Replacement = readonly [inPage: string, inTest: string];

const KAFKA_ADDRESS = 'localhost:9092';
/** A page with this command starts a broker of its own. */
const KAFKA_START = 'kafka-server-start';
const IGGY_ADDRESS = 'localhost:8090';
/** This example runs where a page quotes it, against the page's service. */
const FLEET_EXAMPLE = 'examples/fleet-groups.ts';
const REGISTRY_URL = 'http://localhost:8081';
/** A hashed text is a UUID of version 8. */
const HASH = /[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}/g;
const FILES = GUIDES.flatMap(blocksOf).filter(({ file }) => file !== undefined);
const { bin } = JSON.parse(read('package.json')) as { bin: { winnow: string } };

/** Splits a page's shell blocks at their `#>` lines. */
function stepsOf(page: string): Step[] {
  return blocksOf(page).flatMap((block, index, blocks) => {
    const next = blocks[index + 1];
    const below = next?.language === 'text' ? next.text.trimEnd() : undefined;
    if (block.source === FLEET_EXAMPLE) return [{ commands: FLEET_EXAMPLE, shown: below }];
    if (block.language !== 'sh' || isNpmBlock(block)) return [];
    return [...block.text.matchAll(/((?:^(?!#> ).*\n)+)(?:#> (.*)\n)?/gm)].map(([, commands, shown]) => ({
      commands: commands!.replace(/^(.*)# exits with (\d)$/gm, 'status=0; $1 || status=$$?; test $$status = $2'),
      shown: shown ?? below,
    }));
  });
}

/** The pages share one broker, because it takes seconds to start. None of them writes to `changes`. */
let sharedKafka: Promise<Replacement[]> | undefined;
let stopKafka: (() => Promise<void>) | undefined;

afterAll(() => stopKafka?.());

/** Starts a broker whose topic `changes` holds the records of `fleet.ndjson`. */
async function startKafka(): Promise<Replacement[]> {
  const broker = await startKafkaBroker({ settings: ['replica.high.watermark.checkpoint.interval.ms=100'] });
  stopKafka = () => broker.stop();
  const client = KafkaClient.start(broker.address);
  onTestFinished(() => client.stop());
  const fleet = FILES.find(({ file }) => file === 'fleet.ndjson')!;
  const values = fleet.text.trimEnd().split('\n');
  await client.createTopic('changes');
  // Pages write to these. Kafka's default would create them, but the tests' brokers don't.
  for (const topic of ['fleet', 'shop.orders', 'shop.payments', 'shop.customers']) await client.createTopic(topic);
  for (const topic of ['purchases', 'refunds', 'sales']) await client.createTopic(topic);
  await client.produce({ topic: 'changes', records: values.map((value) => ({ value })) });
  // Records become visible in the broker's folder when the checkpoint includes them.
  const checkpoint = join(broker.dataFolder, 'replication-offset-checkpoint');
  await vi.waitUntil(() => readFileSync(checkpoint, 'utf8').includes(`changes 0 ${values.length}`), 30_000);
  return [
    [KAFKA_ADDRESS, broker.address],
    ['/var/lib/kafka/data', broker.dataFolder],
  ];
}

/** Gives a page that starts its own broker Kafka's commands, and ports for the broker and its controller. */
async function prepareOwnKafka(folder: string): Promise<Replacement[]> {
  writeKafkaTools(folder);
  const ports = await freePorts(2);
  return [KAFKA_ADDRESS, 'localhost:9093'].map((address, at) => [address, `127.0.0.1:${ports[at]}`]);
}

/** Starts a stand-in for an Iggy server, whose topic `fleet/changes` holds the records of `changes.ndjson`. */
async function startIggy(): Promise<Replacement[]> {
  const iggy = await IggyStandIn.start();
  onTestFinished(() => iggy.close());
  const payloads = FILES.find(({ file }) => file === 'changes.ndjson')!
    .text.trimEnd()
    .split('\n');
  const headers = [
    { key: 'unit', value: { kind: 'string', value: 'thruster' } },
    { key: 'severity', value: { kind: 'u8', value: 3 } },
  ] as const;
  iggy.createTopic('fleet', 'changes');
  iggy.append('fleet', 'changes', 0, [...payloads.slice(0, -1), { payload: payloads.at(-1)!, headers }]);
  return [[IGGY_ADDRESS, `127.0.0.1:${iggy.port}`]];
}

/** Runs the example until its groups have acknowledged the whole topic, and compares what each was given. */
async function checkFleetExample(address: string, shown: string): Promise<void> {
  const expected = shown.split('\n');
  const given = new Map(expected.map((line) => [line.split(' ')[0]!, [] as number[]]));
  const done = new AbortController();
  const running = followFleet(address, async (group, offset) => void given.get(group)!.push(offset), done.signal);
  const topic = new Winnow({ address }).stream('fleet').topic('changes', { broker: 'iggy' });
  const isRead = async (): Promise<boolean> => {
    const offsets = await Promise.all([...given.keys()].map((name) => topic.consumerGroup(name).offsets()));
    return offsets.every((stored) => stored.get(0) === 5);
  };
  const lines = (): string[] => [...given].map(([group, offsets]) => [group, ...offsets].join(' '));
  try {
    await Promise.race([running, vi.waitUntil(isRead, 60_000)]);
    expect(lines()).toEqual(expected);
    // It goes on after a reset.
    given.set('heavy-cargo', []);
    await topic.consumerGroup('heavy-cargo').reset(0, 'earliest');
    await Promise.race([running, vi.waitUntil(isRead, 60_000)]);
  } finally {
    done.abort();
  }
  await running;
  expect(lines()).toEqual(expected);
}

/** Starts a registry, and writes a partition's folder for each topic in test/fixtures/registry. */
async function startRegistry(folder: string): Promise<Replacement[]> {
  const registry = await startRecordedRegistry();
  onTestFinished(() => registry.stop());
  for (const name of new Set(RECORDED_RECORDS.map(({ topic }) => topic)))
    writeTopic(
      folder,
      name,
      RECORDED_RECORDS.filter(({ topic }) => topic === name),
    );
  return [[REGISTRY_URL, registry.url]];
}

/** Hashes depend on a random secret. Numbering them in order lets a page show which of them are equal. */
function numberHashes(text: string): string {
  const hashes = [...new Set(text.match(HASH))];
  return text.replace(HASH, (hash) => `hash-${hashes.indexOf(hash)}`);
}

const PAGES = (testSize === 'quick' ? ['README.md', ...CONTRACTS] : GUIDES).filter((page) => stepsOf(page).length > 0);

// Each of Kafka's commands starts Java, which takes seconds.
it.each(PAGES)('the commands in %s work as shown', { timeout: 300_000 }, async (page) => {
  const steps = stepsOf(page);
  const folder = mkdtempSync(join(tmpdir(), 'winnow-docs-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const used = blocksOf(page).filter(({ language, file }) => language === 'sh' || file !== undefined);
  const uses = (words: string): boolean => used.some(({ text }) => text.includes(words));
  let kafka: Replacement[] = [];
  if (uses(KAFKA_START)) kafka = await prepareOwnKafka(folder);
  else if (uses(KAFKA_ADDRESS)) kafka = await (sharedKafka ??= startKafka());
  const registry = uses(REGISTRY_URL) ? await startRegistry(folder) : [];
  const iggy = uses(IGGY_ADDRESS) ? await startIggy() : [];
  if (uses('duckdb')) writeDuckdb(folder);
  const [port, proxyPort, nodePort] = await freePorts(3);
  const replacements: readonly Replacement[] = [
    ['127.0.0.1:7373', `127.0.0.1:${port}`],
    ['127.0.0.1:9192', `127.0.0.1:${proxyPort}`],
    ['winnow serve --kafka', `WINNOW_KAFKA_LISTEN=127.0.0.1:${proxyPort} winnow serve --kafka`],
    ['127.0.0.1:9194', `127.0.0.1:${nodePort}`],
    ['/var/lib/winnow', folder],
    ['/var/lib/iggy', join(ROOT, 'test/fixtures/iggy/iggy-0.9.0-edge.5')],
    ...kafka,
    ...iggy,
    ...registry,
  ];
  const localize = (text: string): string => replacements.reduce((all, [from, to]) => all.replaceAll(from, to), text);

  for (const { file, text } of FILES) writeFileSync(join(folder, file!), localize(text), { flag: 'wx' });
  const launcher = `#!/bin/sh\nexec "${process.execPath}" "${join(ROOT, bin.winnow)}" "$@"\n`;
  writeFileSync(join(folder, 'winnow'), launcher, { mode: 0o755 });
  const openTerminal = (): Terminal => {
    const opened = new Terminal(folder, {
      PATH: `${folder}:${process.env['PATH']}`,
      WINNOW_ADDRESS: `http://127.0.0.1:${port}`,
      WINNOW_HTTP_PORT: String(port),
      WINNOW_KAFKA_PORTS: `1=${nodePort}`,
      WINNOW_KAFKA_SETTLE_TIME: '0s',
      NODE_PATH: join(ROOT, 'node_modules'),
      WINNOW_POOL_WORKERS: '1',
      BROWSER: 'true',
      XDG_STATE_HOME: folder,
    });
    onTestFinished(() => opened.close());
    return opened;
  };

  const terminal = openTerminal();
  let service: Terminal | undefined;
  for (const { commands, shown } of steps) {
    expect(commands, 'npx would fetch a package and run it').not.toContain('npx ');
    if (commands === FLEET_EXAMPLE) {
      await checkFleetExample(`http://127.0.0.1:${port}`, shown!);
      continue;
    }
    if (commands.includes(KAFKA_START)) {
      await openTerminal().runUntil(localize(commands), 'Kafka Server started');
      continue;
    }
    if (commands.includes('winnow ui')) {
      await openTerminal().runUntil(localize(commands), '/console/#/');
      continue;
    }
    if (commands.includes('winnow serve')) {
      await service?.close();
      service = openTerminal();
      await service.runUntil(localize(commands), '"msg":"listening"');
      continue;
    }
    const output = await terminal.run(localize(commands));
    if (shown === undefined) continue;
    if (shown.startsWith('{')) expect(JSON.parse(output), commands + output).toMatchObject(JSON.parse(shown) as object);
    else expect(numberHashes(output), commands).toBe(numberHashes(localize(shown)));
  }
});
