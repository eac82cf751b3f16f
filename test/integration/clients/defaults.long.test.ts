/**
 * Every client reads views with its default settings. The tests are one story on one broker: the readers start, idle,
 * meet a pause, a restart of Winnow and another catalog, and stop. Each client has two readers, which share its default client id.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { eventually, Scene, type Topic } from '../proxy/scene.js';
import { type Client, CLIENTS, GROUPLESS, STREAMS, USUAL_HEARTBEAT } from './clients.js';
import { linesOf, Reader } from './reader.js';
import { waitsAtBroker } from './yardstick.js';

interface Written {
  readonly partition: number;
  readonly offset: number;
  readonly value: string;
  readonly level: string;
}

interface Reading {
  readonly reader: Reader;
  readonly group: string;
  /** The view, which has the name of the level that it selects. */
  readonly view: string;
}

const VIEWS = ['some', 'rare'];

/** Of 5,000 records with 700 bytes, 250 are `some`. Two are `rare`, with 2 MB between them and 1.4 MB behind. */
const BACKLOG = Array.from({ length: 5000 }, (_, at) => (at % 20 === 3 ? 'some' : at % 3000 === 10 ? 'rare' : 'info'));
const NEWS = ['info', 'some', 'info', 'rare', 'info', 'info'];

const ENDING = CLIENTS.filter(({ endsInOutage }) => endsInOutage);
const LASTING = CLIENTS.filter(({ endsInOutage }) => !endsInOutage);

let scene: Scene;
let base: Topic;
const written: Written[] = [];
const readings = new Map<Client, Reading[]>();

beforeAll(async () => {
  scene = await Scene.start({ settings: [USUAL_HEARTBEAT] });
  await scene.listen();
  base = await scene.topic(3);
  await write(BACKLOG);
  for (const view of VIEWS) await scene.winnow.view(view).create(base.name, cel`level == ${view}`);
}, 240_000);

afterAll(async () => {
  await Promise.all(runningReaders().map((reader) => reader.stop('SIGKILL')));
  await scene.stop();
});

async function write(levels: readonly string[]): Promise<void> {
  for (const partition of base.partitions) {
    const records = levels.map((level, at) => ({
      value: JSON.stringify({ n: written.length + at, level, text: level === 'info' ? 'x'.repeat(700) : '' }),
    }));
    const offsets = await scene.official.produce({ topic: base.name, partition, records });
    written.push(...records.map(({ value }, at) => ({ partition, offset: offsets[at]!, value, level: levels[at]! })));
  }
}

function matchesOf(level: string): Written[] {
  return written.filter((record) => record.level === level);
}

/** Returns the offset after the last of these records, by partition. */
function endsOf(records: readonly Written[]): Record<number, number> {
  return Object.fromEntries(records.map(({ partition, offset }) => [partition, offset + 1]));
}

function runningReaders(): Reader[] {
  return [...readings.values()].flat().flatMap(({ reader }) => (reader.hasEnded ? [] : [reader]));
}

function start(client: Client): void {
  const started = VIEWS.map((view) => {
    const group = `${view}-${CLIENTS.indexOf(client)}`;
    return { view, group, reader: new Reader(client, scene.address, view, group) };
  });
  readings.set(client, started);
}

function startForTest(client: Client, topic: string, group: string): Reader {
  const reader = new Reader(client, scene.address, topic, group);
  onTestFinished(() => reader.stop('SIGKILL'));
  return reader;
}

async function expectMatches(client: Client, records: readonly Written[] = written): Promise<void> {
  for (const { reader, view } of readings.get(client)!) {
    await reader.expectLines(
      linesOf(
        view,
        records.filter(({ level }) => level === view),
      ),
    );
  }
}

function committedBy(client: Client, group: string): Promise<Record<number, number>> {
  return scene.official.committed(`${client.groupPrefix ?? ''}${group}`);
}

async function expectCommits(client: Client): Promise<void> {
  for (const { view, group } of readings.get(client)!) {
    const name = `${client.groupPrefix ?? ''}${group}`;
    const [end, match] = [endsOf(written), endsOf(matchesOf(view))];
    const either = Object.fromEntries(base.partitions.map((id) => [id, expect.toBeOneOf([match[id], end[id]])]));
    await scene.expectCommitted(name, { end, match, 'match or end': either, nothing: {} }[client.commits]);
  }
}

/** Clients may log an outage as an error, and it may cost them a commit, so that a match comes twice. */
async function expectAllMatches(client: Client): Promise<void> {
  for (const { reader, view } of readings.get(client)!) {
    const expected = new Set(linesOf(view, matchesOf(view)));
    await eventually(() =>
      expect(new Set(reader.lines).size, reader.errors.join('\n')).toBeGreaterThanOrEqual(expected.size),
    );
    expect(new Set(reader.lines)).toEqual(expected);
  }
}

/** Adds up the proxy's series that begin with `prefix`. */
async function metric(prefix: string): Promise<number> {
  const lines = (await (await fetch(`${scene.httpAddress}/metrics`)).text()).split('\n');
  const series = lines.filter((line) => line.startsWith(`winnow_kafka_${prefix}`));
  return series.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

/** A client that spins fetches hundreds of times while another waits once. kafka-go fetches each partition apart. */
async function expectNoSpinning(): Promise<void> {
  const { waits, growth } = await waitsAtBroker(scene.broker.address, base.name, () => metric('fetches_total'));
  expect(growth).toBeGreaterThan(0);
  expect(growth).toBeLessThan(2 * waits * runningReaders().length);
}

describe('with default settings', { timeout: 240_000 }, () => {
  it.each(CLIENTS)('$name reads exactly the matches of two views at once', async (client) => {
    start(client);
    await expectMatches(client);
  });

  it('the base has come over the connections that kafka.fetch_once chooses', () => scene.expectFetchMode());

  it('idle readers fetch no more often than they would at the broker', expectNoSpinning);

  describe('while the views are paused', () => {
    let before: Written[];

    beforeAll(async () => {
      before = [...written];
      for (const view of VIEWS) await scene.winnow.view(view).pause();
      await write(NEWS);
    });

    it('no reader spins', expectNoSpinning);
    it.each(CLIENTS)('$name gets no record and no error', (client) => expectMatches(client, before));
  });

  describe('after the pause', () => {
    beforeAll(async () => {
      for (const view of VIEWS) await scene.winnow.view(view).resume();
    });

    it.each(CLIENTS)('$name gets the matches that were held back', (client) => expectMatches(client));
    it.each(ENDING)('$name, which the next outage will end, has committed: $commits', expectCommits);
  });

  describe('after a restart of Winnow', () => {
    beforeAll(async () => {
      await scene.killProxy();
      await write(NEWS);
      for (const { reader, group } of ENDING.flatMap((client) => readings.get(client)!)) {
        await eventually(() => expect(reader.hasEnded, `the reader of ${group} has ended`).toBe(true));
      }
      await scene.listen();
    }, 240_000);

    it.each(LASTING)('$name reads on, loses no match and gets nothing else', expectAllMatches);
  });

  describe('after a start with another catalog', () => {
    const before = new Map<Reader, { lines: number; commits: Record<number, number> }>();

    beforeAll(async () => {
      for (const client of LASTING) {
        for (const { reader, group } of readings.get(client)!)
          before.set(reader, { lines: new Set(reader.lines).size, commits: await committedBy(client, group) });
      }
      await scene.listen({ WINNOW_CATALOG_FILE: join(scene.folder, 'other.db') });
      await write(NEWS);
      await eventually(async () => expect(await metric('withheld_total{reason="view_lost"}')).toBeGreaterThan(200));
    }, 240_000);

    it('no reader spins', expectNoSpinning);

    it.each(LASTING)('$name waits, and its group keeps its offsets', async (client) => {
      for (const { reader, group } of readings.get(client)!) {
        const { lines, commits } = before.get(reader)!;
        expect([reader.hasEnded, new Set(reader.lines).size]).toEqual([false, lines]);
        // Connect first commits after a minute. Until then it has only the commits that Winnow made at its start.
        const now = await committedBy(client, group);
        for (const id of base.partitions) expect(now[id] ?? -1).toBeGreaterThanOrEqual(commits[id] ?? -1);
      }
    });
  });

  describe('once the catalog is back', () => {
    beforeAll(() => scene.listen(), 240_000);
    it.each(LASTING)('$name reads on, loses no match and gets nothing else', expectAllMatches);
  });

  describe('when the readers are closed', () => {
    beforeAll(async () => {
      // Meanwhile each reader fetches the rejected records behind its last match.
      await expectNoSpinning();
      await Promise.all(runningReaders().map((reader) => reader.stop()));
    }, 240_000);

    it.each(LASTING)('$name has committed: $commits', expectCommits);

    it('Streams restores its store at the next start, and reads on', async () => {
      const { view, group } = readings.get(STREAMS)![0]!;
      await expectRestoring(view, group, view);
    });
  });
});

/** Starts a Streams application again that has read all records of a level. */
async function expectRestoring(topic: string, group: string, level: string): Promise<void> {
  const stored = matchesOf(level).length;
  await write(NEWS);
  const reader = startForTest(STREAMS, topic, group);
  await reader.expectLines(linesOf(topic, matchesOf(level).slice(stored)));
  expect(Object.values(reader.restored)).toEqual(base.partitions.map(() => stored / base.partitions.length));
}

describe('without a view', { timeout: 240_000 }, () => {
  const filter = cel`level == "rare"`;

  beforeAll(async () => {
    await scene.winnow.filters.register({ name: 'rare', ...filter });
    await scene.listen({ WINNOW_KAFKA_CLIENTS: 'listed-*=rare' });
  });

  it("Streams reads with its group's filter, and restores its store from a topic that has none", async () => {
    const group = await scene.group(base, 'streams', filter);
    const first = startForTest(STREAMS, base.name, group);
    await first.expectLines(linesOf(base.name, matchesOf('rare')));
    await first.stop();
    await expectRestoring(base.name, group, 'rare');
  });

  it.each(GROUPLESS)('$name reads all of a topic on which no group has a filter', async (client) => {
    const topic = await scene.topic(2);
    await scene.write(topic, '.x..');
    await startForTest(client, topic.name, 'unlisted').expectLines(
      linesOf(topic.name, (await scene.log(topic)).records),
    );
  });

  it.each(GROUPLESS)('$name gets the filter of a pattern in kafka.clients', async (client) => {
    await scene.group(base, 'neighbour', cel`level == "some"`);
    const reader = startForTest({ ...client, settings: ['client.id=listed-0'] }, base.name, 'listed');
    await reader.expectLines(linesOf(base.name, matchesOf('rare')));
  });
});
