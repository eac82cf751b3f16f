/**
 * At its defaults, every reader gives exactly the matches of a topic with odd records. If one record can't be read, the
 * reader fails visibly, and acknowledges nothing from that record on.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { pythonEnvironment } from '../../setup/python-tools.js';
import { buildExample } from '../../setup/rust-tools.js';
import { winnow } from '../../support/command.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import * as odd from '../../support/kafka/odd-topic.js';
import { MockRegistry } from '../../support/mock-registry.js';
import { Seeded } from '../../support/random/seeded.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { CLIENTS, Driver } from './scenarios/driver.js';
import { eventually } from './scenarios/stage.js';

const OPEN = 'state == "open"';
const FILTER = { dialect: 'cel', filter: OPEN } as const;
const UNTIL_MS = odd.START_MS + 500;
const PARTITIONS = [...Array(odd.PARTITIONS).keys()];
const SEED = fuzzSeed(126);
const KINDS = [undefined, ...Object.keys(odd.UNREADABLE), undefined];
const ROUNDS = Array.from({ length: Math.max(new Set(KINDS).size, fuzzScale(24, 400)) }, (_, round) => ({
  seed: SEED + round,
  unreadable: KINDS[round % KINDS.length],
}));

const folder = newFolder();
let broker: LogBroker;
let registry: MockRegistry;
let address: string;
let client: Winnow;

beforeAll(async () => {
  [broker, registry] = [await LogBroker.start(), await new MockRegistry().start()];
  broker.findsTimes = true;
  registry.add(1, odd.AVRO_SCHEMA);
  ({ address } = await serviceWith({
    WINNOW_BROKERS_MAIN: `kafka://${broker.address}`,
    WINNOW_SCHEMAS_REGISTRY_URL: registry.url,
    WINNOW_STORES_FILES: folder,
    WINNOW_CATALOG_FILE: join(newFolder(), 'catalog.db'),
  }));
  client = new Winnow({ address, onWarning: () => undefined });
});

afterAll(async () => {
  await stopServices();
  broker.stop();
  await registry.stop();
  removeFolders();
});

const placeOf = ({ partition, offset }) => `${partition}@${offset}`;
const matchesOf = (orders) => orders.filter(({ isOpen }) => isOpen).map(placeOf);

/** Collects the places that `read` yields, and whether it then threw. */
async function outcomeOf(read) {
  const places: string[] = [];
  try {
    for await (const found of read) places.push(placeOf(found));
    return { places, hasFailed: false };
  } catch (error) {
    expect(error).toHaveProperty('code');
    return { places, hasFailed: true, why: error.message };
  }
}

async function grep(...words) {
  const { code, out, error } = await winnow([
    'grep',
    OPEN,
    ...words,
    '--select',
    'record.partition,record.offset',
    '--schema-registry',
    registry.url,
  ]);
  const rows = out.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));
  return {
    places: rows.map((row) => `${row['record.partition']}@${row['record.offset']}`),
    hasFailed: code > 1,
    why: error,
  };
}

describe.each(ROUNDS)('seed $seed, with the unreadable record $unreadable', FUZZ_SUITE, ({ seed, unreadable }) => {
  let orders: odd.Order[];
  let gap: odd.Order | undefined;
  const topic = `orders-${seed}`;
  const fileOf = (partition) => `${topic}-${partition}/00000000000000000000.log`;
  const isBeforeGap = ({ partition, offset }) => partition !== gap?.partition || offset < gap.offset;

  beforeAll(() => {
    orders = odd.writeOddTopic(broker, topic, new Seeded(seed), odd.UNREADABLE[unreadable!]);
    for (const partition of PARTITIONS) {
      const { batches } = broker.log(topic, partition).now;
      writeUnder(folder, fileOf(partition), Buffer.concat(batches.map(({ bytes }) => bytes)));
    }
    gap = orders.find(({ isReadable }) => !isReadable);
  });
  afterAll(() => void broker.topics.delete(topic));

  /** A reader may fail only at an unreadable record, and must if that is among the wanted matches. */
  function check({ places, hasFailed, why = '' }, wanted, name) {
    const matches = matchesOf(wanted);
    if (!hasFailed) return expect(places.toSorted(), name).toEqual(matches.toSorted());
    expect(gap, `${name} failed: ${why}`).toBeDefined();
    expect(matches, name).toEqual(expect.arrayContaining(places));
  }

  it('a scan of the broker or of a segment gives the matches before the gap', async () => {
    for (const partition of PARTITIONS) {
      const wanted = orders.filter((order) => order.partition === partition && isBeforeGap(order));
      for (const place of [
        { broker: 'main' },
        { segments: [{ store: 'files', path: fileOf(partition), sealed: true }] },
      ]) {
        const request = { source: { stream: 'main', topic }, partition_id: partition, ...place };
        const records = async function* () {
          for await (const page of client.scan({ v: 1, ...request, filters: [{ id: 'f', ...FILTER }] }))
            yield* page.offsets.map((offset) => ({ partition, offset }));
        };
        const outcome = { places: matchesOf(wanted), hasFailed: partition === gap?.partition };
        expect(await outcomeOf(records()), Object.keys(place)[0]).toMatchObject(outcome);
      }
    }
  });

  it('a search and grep give the matches, also with until, key and latest', async () => {
    const ofKey = orders.filter(({ key }) => key === orders.findLast(({ isOpen }) => isOpen)!.key);
    const { key } = ofKey[0]!;
    for (const [options, flags, wanted] of [
      [{}, [], orders],
      [
        { until: new Date(UNTIL_MS) },
        ['--until', new Date(UNTIL_MS).toISOString()],
        orders.filter(({ timeMs }) => timeMs < UNTIL_MS),
      ],
      [{ key }, ['--key', key], ofKey],
      [{ latest: true }, ['--latest'], odd.latestOf(orders)],
      [{ key, latest: true }, ['--key', key, '--latest'], odd.latestOf(ofKey)],
    ] as const) {
      const search = client.search({ source: { stream: 'main', topic }, broker: 'main', filter: FILTER, ...options });
      check(await outcomeOf(search), wanted, `search ${flags}`);
      check(await grep(`kafka://${broker.address}/${topic}`, ...flags), wanted, `grep ${flags}`);
    }
  });

  it('grep gives the matches of a single segment file', async () => {
    const partition = gap?.partition ?? 0;
    const wanted = orders.filter((order) => order.partition === partition);
    check(await grep(join(folder, fileOf(partition))), wanted, 'grep');
  });

  it('the searches of Python and Rust give the matches', async () => {
    const task = JSON.stringify({
      address,
      questions: [false, true].map((latest) => ({ topics: [topic], filter: OPEN, latest })),
    });
    const programs = [
      ['python3', 'test/integration/client/searches/python_answers.py'],
      [await buildExample('common_answers')],
    ];
    for (const [program, ...words] of programs) {
      const { stdout } = await promisify(execFile)(program!, [...words, task], { env: pythonEnvironment() });
      for (const [at, wanted] of [orders, odd.latestOf(orders)].entries()) {
        const { lines = [], error } = JSON.parse(stdout.split('\n')[at]!);
        const places = lines.map(([, partition, offset]) => placeOf({ partition, offset }));
        check({ places, hasFailed: error !== undefined }, wanted, program);
      }
    }
  });

  it.each(CLIENTS)(
    'the consumer of %s gets the matches before the gap, and stores no offset from there on',
    async (name) => {
      const group = client.stream('main').topic(topic, { broker: 'main' }).consumerGroup('g');
      await group.create({ filter: FILTER });
      const driver = new Driver(name, { address, stream: 'main', topic, role: 'consumer', leaseMs: 60_000 });
      onTestFinished(() => driver.kill());
      const wanted = matchesOf(orders.filter(isBeforeGap));
      await eventually(() => {
        expect(driver.seen('records').length).toBeGreaterThanOrEqual(wanted.length);
        expect(driver.seen('errors').length > 0).toBe(gap !== undefined);
      });
      await driver.stop();
      expect(driver.seen('records').toSorted()).toEqual(wanted.toSorted());
      const stored = [...(await group.offsets())].map(([partition, offset]) => ({ partition, offset }));
      expect(stored.filter((place) => !isBeforeGap(place))).toEqual([]);
      await group.filter().delete();
      await group.delete();
    },
  );
});
