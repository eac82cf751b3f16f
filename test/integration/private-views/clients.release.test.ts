/**
 * Every client that can log in reads a private view with its default settings, and with no right on the base. Each
 * client uses each mechanism, and so does Winnow. The release suite runs the first round, and the nightly suite the rest.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { testSuite } from '../../support/fuzz-mode.js';
import { type Client, CLIENTS, type Mechanism, MECHANISMS, USUAL_HEARTBEAT } from '../clients/clients.js';
import { linesOf, Reader } from '../clients/reader.js';
import { eventually } from '../proxy/scene.js';
import { BASE, loginOf, PARTITIONS, Stage } from './stage.js';

interface Reading extends Client {
  readonly mechanism: Mechanism;
}

const VIEW = 'team-eu';
const NODES = [1, 2];
const NEWS = ['us', 'eu', 'us', 'eu', 'us'];
const TIMEOUT_MS = 240_000;

const ROUNDS = MECHANISMS.map((own, round) => ({
  own,
  readings: CLIENTS.flatMap((client, at): Reading[] => {
    const { mechanisms = MECHANISMS } = client;
    return round < mechanisms.length ? [{ ...client, mechanism: mechanisms[(at + round) % mechanisms.length]! }] : [];
  }),
})).filter((_, round) => (testSuite === 'nightly' ? round > 0 : round === 0));

let stage: Stage;
let groups = 0;

beforeAll(async () => {
  stage = await Stage.start({ users: ['reader'], brokers: NODES.length, settings: [USUAL_HEARTBEAT] });
  await stage.write(...Array.from({ length: 1000 }, (_, at) => (at % 20 === 3 ? 'eu' : 'us')));
  // Streams makes topics of its own, whose names start with its group's.
  await stage.grant('reader', ['Read', 'topic', VIEW], ['Read', 'group', '*'], ['All', 'topic', 'app-*']);
}, TIMEOUT_MS);

afterAll(() => stage.scene.stop());

/** Gives each partition of the base the other broker as its leader. Those of the view's empty topic stay. */
async function swapLeaders(): Promise<void> {
  const { official } = stage.scene;
  const before = await official.leaders(BASE);
  const after = before.map((leader) => NODES.find((node) => node !== leader)!);
  for (const partition of PARTITIONS) {
    await official.move({ topic: BASE, partition, nodes: [after[partition]!, before[partition]!] });
  }
  await eventually(async () => {
    for (const partition of PARTITIONS) await official.elect({ topic: BASE, partition });
    expect(await official.leaders(BASE)).toEqual(after);
  });
}

describe.each(ROUNDS)('while Winnow logs in with $own', { timeout: TIMEOUT_MS }, ({ own, readings }) => {
  const readers = new Map<Reading, Reader>();
  const listen = (): Promise<void> => stage.listen({ WINNOW_KAFKA_BROKER: stage.brokerUrl(own) });

  function start(reading: Reading): Reader {
    const access = { login: loginOf('reader', reading.mechanism) };
    const reader = new Reader(reading, stage.scene.address, VIEW, `app-${++groups}`, access);
    readers.set(reading, reader);
    return reader;
  }

  /** Allows repeats and logged errors. A client that is known to end in an outage starts again, in a new group. */
  async function expectAllMatches(reading: Reading): Promise<void> {
    const expected = new Set(linesOf(VIEW, stage.orders('eu')));
    const lines = new Set<string>();
    await eventually(() => {
      const reader = readers.get(reading)!;
      for (const line of reader.lines) lines.add(line);
      if (reader.hasEnded && reading.endsInOutage) start(reading);
      expect(lines.size, reader.errors.join('\n')).toBeGreaterThanOrEqual(expected.size);
    });
    expect(lines).toEqual(expected);
  }

  beforeAll(async () => {
    await listen();
    await stage.view(VIEW, 'eu');
  }, TIMEOUT_MS);

  afterAll(() => Promise.all([...readers.values()].map((reader) => reader.stop('SIGKILL'))));

  it.each(readings)('$name reads exactly the matches with $mechanism', (reading) =>
    start(reading).expectLines(linesOf(VIEW, stage.orders('eu'))),
  );

  describe.each(['away', 'back'])('after the leaders have moved %s', () => {
    beforeAll(async () => {
      await stage.write(...NEWS);
      await swapLeaders();
      await stage.write(...NEWS);
    }, TIMEOUT_MS);

    it.each(readings)('$name misses no match and gets nothing else', expectAllMatches);
  });

  describe('after a restart of Winnow', () => {
    beforeAll(async () => {
      await stage.scene.killProxy();
      await stage.write(...NEWS);
      await listen();
    }, TIMEOUT_MS);

    it.each(readings)('$name misses no match and gets nothing else', expectAllMatches);
  });
});
