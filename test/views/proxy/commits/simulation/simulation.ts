/**
 * A seeded simulation of consumer groups that read a view through two replicas (docs/contract/kafka-progress.md).
 * Programs start, stop, crash, rebalance and reconnect. Offsets expire, retention deletes records, replicas restart and
 * the catalog fails. Every message and every transaction takes a random time.
 *
 * Invariants:
 * - A group gets every match that its control gets (`consumer.ts`). The control waits while the program is held.
 * - No commit of Winnow's replaces a different commit of the program, or overrules a pending one. A commit that only
 *   repeats Winnow's first one counts as the program's on the connection that made it. A commit of the position that
 *   a reset after OFFSET_OUT_OF_RANGE has led to may be taken back. With `catalog.grace` and an outage, so may the next.
 * - While the catalog is healthy, a group with its own client id gets nothing from before its start, unless its
 *   connection to the coordinator closes before its first Fetch, or it is slow to start with `catalog.grace`. If
 *   nothing has interrupted its start either, it has a commit in Kafka before its first reply. With a shared id, that
 *   commit isn't above its start.
 * - Once the failures have ended, every partition is read again.
 *
 * Programs with the same principal and client id can't be told apart, so two windows are accepted for them. After
 * either, the group may go on anywhere:
 * - A program that starts below the log's end loses its partition, or has to ask again, between its OffsetFetch and its
 *   first Fetch. For franz-go the window opens at the SyncGroup.
 * - A Java or librdkafka client loses its connection or its partition during its reset after OFFSET_OUT_OF_RANGE.
 */
import { Consumer } from './consumer.js';
import { Group, type GroupSettings } from './group.js';
import { Replica, type ReplicaSettings } from './replica.js';
import { PARTITIONS, World } from './world.js';

export interface Scenario {
  readonly durationMs: number;
  /** The mean time between two events. */
  readonly eventMs: number;
  /** The broker's `offsets.retention.minutes`. */
  readonly retentionMs: number;
  /** The chance that a record is a match. */
  readonly matchChance: number;
  /** The chance that new groups share a client id. */
  readonly sharedChance: number;
}

const SETTLING_MS = 40_000;

export class Simulation {
  readonly #seed: number;
  readonly #scenario: Scenario;
  readonly #world: World;
  readonly #settings: ReplicaSettings;
  readonly #replicas: Replica[];
  readonly #groups: Group[] = [];
  #consumers: Consumer[] = [];
  #names = 0;

  /** `counts` gets the number of events of each kind. */
  constructor(seed: number, scenario: Scenario, counts: Record<string, number>) {
    this.#seed = seed;
    this.#scenario = scenario;
    this.#world = new World(seed, counts);
    const { random, coordinator } = this.#world;
    this.#world.slowChance = random.pick([0, 0.01, 0.05]);
    this.#settings = { retentionMs: scenario.retentionMs, hasGrace: random.chance(0.5), hasAcl: random.chance(0.7) };
    this.#world.hasGrace = this.#settings.hasGrace;
    this.#replicas = [this.#createReplica(), this.#createReplica()];
    this.#world.note('run', 'settings', JSON.stringify({ ...this.#settings, slowChance: this.#world.slowChance }));
    const groupOf = (key: string) => this.#groups.find(({ name }) => key.startsWith(`${name} `))!;
    coordinator.beforeCommit = (key, commit, { sender, connection }) =>
      groupOf(key).checkCommit(Number(key.at(-1)), commit, sender, connection);
  }

  /** Throws at the first broken invariant, with the seed and the events that led there. */
  async run(): Promise<void> {
    const { time, failures, history } = this.#world;
    await time.run(() => this.#live());
    if (failures.length === 0) return;
    const events = history.slice(0, history.findIndex((line) => line.includes('FAILURE')) + 1);
    throw new Error(`Seed ${this.#seed}: ${failures[0]}\n${events.join('\n')}`);
  }

  async #live(): Promise<void> {
    const { time, random, failures } = this.#world;
    const { durationMs, eventMs } = this.#scenario;
    for (let records = 0; records < 20; records++) this.#produce(0.3);
    await time.sleep(60_000);
    this.#tick();
    const events = this.#chooseEvents();
    const endMs = time.nowMs + durationMs;
    this.#addGroups();
    while (time.nowMs < endMs && failures.length === 0) {
      // Short pauses put an event in the middle of what the last one has set off.
      await time.sleep(random.below(random.chance(0.4) ? 200 : 3 * eventMs));
      random.pick(events)();
    }
    if (failures.length === 0) await this.#settle();
  }

  #tick(): void {
    this.#produce(this.#scenario.matchChance);
    for (const group of this.#groups) group.expireCommits();
    this.#world.time.after(500, () => this.#tick());
  }

  #produce(matchChance: number): void {
    const { logs, random, time } = this.#world;
    for (const { records } of logs) records.push({ isMatch: random.chance(matchChance), atMs: time.nowMs });
  }

  /** Each run has only some kinds of failure, so that the others don't hide what those do. */
  #chooseEvents(): (() => void)[] {
    const { random } = this.#world;
    const onConsumer = (what: string, act: (consumer: Consumer) => void) => () => {
      const consumer = random.pick(this.#running());
      if (consumer === undefined) return;
      this.#world.note(consumer.name, what);
      act(consumer);
    };
    const start = () => this.#start(random.pick(this.#groups));
    const failures = [
      onConsumer('crash', (consumer) => consumer.crash()),
      onConsumer('forced rebalance', ({ group }) => group.rebalance()),
      onConsumer('lost coordinator', (consumer) => consumer.disconnect('coordinator', random.chance(0.7))),
      onConsumer('lost leader', (consumer) => consumer.disconnect('leader', true)),
      () => this.#deleteRecords(),
      () => this.#restartReplica(),
      () => this.#breakCatalog(),
    ];
    const stop = onConsumer('stop', (consumer) => (consumer.state = 'stopping'));
    return [start, start, start, stop, () => this.#addGroups(), ...failures.filter(() => random.chance(0.6))];
  }

  #running(group?: Group): Consumer[] {
    this.#consumers = this.#consumers.filter(({ state }) => state !== 'gone');
    return this.#consumers.filter((consumer) => consumer.group === (group ?? consumer.group));
  }

  /** Groups that share a client id often start together. */
  #addGroups(): void {
    const { random, time } = this.#world;
    const sharedId = random.chance(this.#scenario.sharedChance) ? random.pick(['rdkafka', 'shared']) : undefined;
    for (let count = sharedId ? 2 : 1; count > 0 && this.#groups.length < 6; count--) {
      const settings: GroupSettings = {
        protocol: random.pick(['classic', 'consumer', 'streams', 'assign']),
        policy: random.pick(['latest', 'latest', 'earliest', 'by_duration']),
        software: random.pick(['apache-kafka-java', 'librdkafka', 'librdkafka', 'librdkafka', 'kgo']),
        isTransactional: random.chance(0.3),
        closesCoordinator: random.chance(0.5),
        sharedId,
      };
      const group = new Group(`g${this.#groups.length}`, settings, this.#world, this.#scenario.retentionMs);
      this.#groups.push(group);
      this.#world.note(group.name, 'new group', JSON.stringify(settings));
      // Kafka refuses a change of topic for a streams group.
      if (random.chance(0.1) && group.settings.protocol !== 'streams') group.switchFromSource();
      time.after(random.below(random.pick([50, 3000])), () => this.#start(group));
    }
  }

  #start(group: Group): void {
    if (this.#running(group).length >= (group.settings.protocol === 'assign' ? 1 : 2)) return;
    const pickReplica = () => this.#world.random.pick(this.#replicas.filter(({ state }) => state === 'serving'));
    this.#consumers.push(new Consumer(`${group.name}-${++this.#names}`, group, this.#world, pickReplica));
  }

  #deleteRecords(): void {
    const { logs, random } = this.#world;
    for (const log of logs) log.start += random.below(log.end - log.start);
    this.#world.note('broker', 'retention', logs.map(({ start }) => start).join());
  }

  #createReplica(): Replica {
    return new Replica(`replica-${++this.#names}`, this.#world, this.#settings);
  }

  #restartReplica(): void {
    const { random, time } = this.#world;
    if (this.#replicas.some(({ state }) => state !== 'serving')) return;
    const [at, isCrash] = [random.below(2), random.chance(0.5)];
    const replica = this.#replicas[at]!;
    this.#world.note(replica.name, isCrash ? 'replica crash' : 'replica stop');
    if (isCrash) replica.crash();
    else void replica.stop();
    time.after(random.below(5000), () => (this.#replicas[at] = this.#createReplica()));
  }

  #breakCatalog(): void {
    const world = this.#world;
    if (world.catalog !== 'up') return;
    [world.catalog, world.hasCatalogFailed] = [world.random.pick(['down', 'read-only']), true];
    world.note('catalog', world.catalog);
    world.time.after(world.random.below(20_000), () => {
      world.catalog = 'up';
      world.note('catalog', 'up');
    });
  }

  /** Crashes all programs, writes matches, and runs every group once more, so that a skip shows. */
  async #settle(): Promise<void> {
    const { time } = this.#world;
    for (const consumer of this.#running()) consumer.crash();
    this.#produce(1);
    await time.sleep(1);
    const sinceMs = time.nowMs;
    const isRead = (group: Group): boolean =>
      new Set(this.#running(group).flatMap((one) => one.partitionsReadSince(sinceMs))).size === PARTITIONS.length;
    this.#world.slowChance = Math.min(this.#world.slowChance, Number.MIN_VALUE);
    while (!this.#groups.every(isRead) && time.nowMs < sinceMs + 2 * SETTLING_MS) {
      for (const group of this.#groups) if (this.#running(group).length === 0) this.#start(group);
      await time.sleep(1000);
    }
    for (const group of this.#groups) if (!isRead(group)) this.#world.fail(group.name, 'it is still held');
  }
}
