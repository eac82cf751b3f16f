/**
 * `latest` groups miss no match while 0.9.0 is replaced, one replica at a time. That release, which is built from git's
 * history, stores a floor for a group where this one commits. Both serve behind one balancer, on one catalog.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { cachedRelease } from '../../support/build-release.js';
import { type PostgresServer, startPostgres } from '../../support/catalog/postgres.js';
import { Scene } from '../proxy/scene.js';
import { expectSameMatches } from './comparison.js';
import { BROKER_SETTINGS, MEMBERS } from './programs.js';
import { readToEnd } from './read-to-end.js';
import { Replicas } from './replicas.js';
import { rowsOf } from './rows.js';

const RELEASE = '00b8dad6';
const TIMEOUT = { timeout: 1_800_000 };
const PARTITIONS = 4;
const GROUPS = 1000;
const GROUPS_AT_ONCE = 250;
const CREATIONS_AT_ONCE = 8;

let scene: Scene;
let postgres: PostgresServer;
let oldMain: string;

beforeAll(async () => {
  oldMain = await cachedRelease(RELEASE);
  [scene, postgres] = await Promise.all([Scene.start({ settings: BROKER_SETTINGS }), startPostgres()]);
}, TIMEOUT.timeout);
afterAll(() => Promise.all([scene.stop(), postgres.stop()]));

async function startOldRelease(): Promise<Replicas> {
  const replicas = new Replicas(scene, postgres.createDatabase());
  await replicas.startFirst(oldMain);
  await replicas.startBalancer();
  return replicas;
}

/** 0.9.0 stores no floor for `assign()` or for the protocol of Kafka Streams. In a rebalance, one member stays. */
const rows = rowsOf({
  programs: MEMBERS.filter((name) => name !== 'streams-1071'),
  interruptions: ['rebalance', 'restart', 'retention'],
});

it('each library starts on the old release, and returns to both', TIMEOUT, async ({ annotate }) => {
  const replicas = await startOldRelease();
  await annotate(await expectSameMatches(scene, { rows, meanwhile: () => replicas.startSecond() }));
});

it('each library starts on both releases, and returns to the new one', TIMEOUT, async ({ annotate }) => {
  const replicas = await startOldRelease();
  await replicas.startSecond();
  await annotate(await expectSameMatches(scene, { rows, meanwhile: () => replicas.startFirst() }));
});

it(
  `${GROUPS} groups that start, stop and return all through the upgrade miss no match`,
  TIMEOUT,
  async ({ annotate }) => {
    const replicas = await startOldRelease();
    const tenants = await Tenants.create();
    // A tenant's bits choose its rounds, so every order of running and pausing occurs. A round's matches go to one
    // partition, so that the group has no commit of its own in the later ones.
    const hasBit = (bit: number) => (tenant: number) => ((tenant >> bit) & 1) === 1;
    await tenants.write([0, 1, 2, 3]);
    await tenants.run((tenant) => hasBit(0)(tenant) || hasBit(1)(tenant));
    await replicas.startSecond();
    await tenants.write([0]);
    await tenants.run(hasBit(2));
    await tenants.write([1]);
    await tenants.run(hasBit(3));
    await replicas.startFirst();
    await tenants.write([2]);
    await tenants.run(hasBit(4));
    await tenants.write([3]);
    await tenants.run(() => true);
    await annotate(tenants.expectAllMatches());
  },
);

/** Each tenant has a view, and a librdkafka group of the same name. A record is "PARTITION@OFFSET". */
class Tenants {
  readonly #topic: string;
  readonly #views: readonly string[];
  /** By tenant, from its group's first start on: the matches that were written, and those that it got. */
  readonly #started = new Map<number, { due: string[]; got: string[] }>();
  /** These left before a busy machine had stored their first commit. With a default client id, they get older matches. */
  readonly #uncommitted = new Set<number>();

  private constructor(topic: string) {
    this.#topic = topic;
    this.#views = Array.from({ length: GROUPS }, (_, tenant) => `${topic}-${tenant}`);
  }

  static async create(): Promise<Tenants> {
    const tenants = new Tenants((await scene.topic(PARTITIONS)).name);
    const { winnow } = scene;
    const waiting = tenants.#views.entries();
    const createInTurn = async (): Promise<void> => {
      for (const [tenant, name] of waiting) await winnow.view(name).create(tenants.#topic, cel`tenant == ${tenant}`);
    };
    await Promise.all(Array.from({ length: CREATIONS_AT_ONCE }, createInTurn));
    return tenants;
  }

  /** Writes one match for each tenant to each of these partitions. */
  async write(partitions: readonly number[]): Promise<void> {
    const records = this.#views.map((_, tenant) => ({ value: JSON.stringify({ tenant }) }));
    for (const partition of partitions) {
      const offsets = await scene.official.produce({ topic: this.#topic, partition, records });
      for (const [tenant, { due }] of this.#started) due.push(`${partition}@${offsets[tenant]}`);
    }
  }

  /** The chosen groups start, read to the end, and stop. */
  async run(isChosen: (tenant: number) => boolean): Promise<void> {
    const chosen = [...this.#views.keys()].filter(isChosen);
    const groups = chosen.map((tenant) => this.#views[tenant]!);
    const { got, errors } = await readToEnd(scene.address, groups, { atOnce: GROUPS_AT_ONCE });
    expect(errors, scene.storyOf([])).toEqual([]);
    for (const [at, tenant] of chosen.entries()) {
      if (!this.#started.has(tenant)) {
        this.#started.set(tenant, { due: [], got: [] });
        if (Object.keys(await scene.official.committed(groups[at]!)).length < PARTITIONS) this.#uncommitted.add(tenant);
      }
      this.#started.get(tenant)!.got.push(...got[at]!.map((record) => record.join('@')));
    }
  }

  /** Returns a line for the test's report. */
  expectAllMatches(): string {
    const all = [...this.#started];
    const listOf = (tenant: number, records: readonly string[], without: readonly string[]): string[] =>
      records.filter((record) => !without.includes(record)).map((record) => `tenant ${tenant}: ${record}`);
    expect({
      missed: all.flatMap(([tenant, { due, got }]) => listOf(tenant, due, got)),
      older: all.flatMap(([tenant, { due, got }]) => (this.#uncommitted.has(tenant) ? [] : listOf(tenant, got, due))),
    }).toEqual({ missed: [], older: [] });
    expect(this.#uncommitted.size).toBeLessThan(GROUPS / 100);
    const [due, got] = (['due', 'got'] as const).map((list) => all.flatMap(([, lists]) => lists[list]).length);
    return `The groups got all ${due} matches, with ${got! - due!} repeats. ${this.#uncommitted.size} left without a commit.`;
  }
}
