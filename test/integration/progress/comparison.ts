/**
 * Runs the same programs on a source topic, straight at the broker, and through Winnow. All are interrupted while
 * matches arrive. Afterwards Winnow's side must have every match that the other side got, and no record from before its
 * first start.
 *
 * Each interruption has its own source topic, its `base`. All groups go through the steps together, so waits are paid once.
 */
import { expect, vi } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { type Consumer, Driver, type Library } from '../../support/consumers/driver.js';
import type { ConsumedRecord, ConsumerOptions } from '../../support/consumers/protocol.js';
import { eventually, type Scene, type Topic } from '../proxy/scene.js';
import { ExpiryClock } from './expiry-clock.js';
import { DEFAULT_IDS, hasCommonDefaultId, programOf, PROGRAMS, TIMES } from './programs.js';
import { type Fate, FIRST_MEMBERS, GRADES, type Interruption, labelOf, type Row, type Share } from './rows.js';

/** What was written before any group started. Every filter has an old match in partition 0, and the strictest has none elsewhere. */
const historyOf = (partition: number): number[] => [partition === 0 ? GRADES.nothing : GRADES['0.1%'], 0];
const HISTORY_END = historyOf(0).length;
/** It ends with records that every filter rejects, so a commit after the last match is stale. */
const TRAFFIC = Array.from({ length: 1000 }, (_, n) => (n === 0 ? GRADES['0.1%'] : n < 500 ? GRADES.half : 0));
/** What arrives during the interruption. */
const MEANWHILE = [GRADES.nothing, 0, GRADES.half, GRADES['0.1%'], 0];
/** The timestamp of those and of the history, so that `by_duration` doesn't reach back to them. */
const LONG_AGO = { timestamp: Date.now() - 3_600_000 };

/** The threads of more would starve the proxy's one, until sessions time out. */
const STARTS_AT_ONCE = 12;
const LATE_GROUPS_SHOWN = 5;

export interface Plan {
  /** `view` by default. */
  readonly through?: 'view' | 'private view' | "group's filter";
  readonly rows: readonly Row[];
  /** For Winnow's side. */
  readonly login?: ConsumerOptions['login'];
  /** True if Winnow can't keep its side's commits from expiring. */
  readonly losesCommits?: boolean;
  /** Runs while the groups are interrupted, and before the next matches arrive. */
  readonly meanwhile?: () => Promise<void>;
}

/** Each list has the labels of rows. */
interface Outcome {
  readonly missed: readonly string[];
  /** These lacked a commit in some partition when they started again. */
  readonly uncommitted: readonly string[];
}

interface Group extends Omit<Row, 'share'> {
  readonly name: string;
  readonly label: string;
  readonly base: Topic;
  /** The base, or a view of it. */
  readonly topic: string;
  /** Undefined on the base's side. */
  readonly share: Share | undefined;
  /** All that it has had. */
  readonly consumers: Consumer[];
}

/** Only the rows with the interruption `skip` may miss a match, and they must. Returns a line for the test's report. */
export async function expectSameMatches(scene: Scene, plan: Plan): Promise<string> {
  const comparison = new Comparison(scene, plan);
  try {
    expect(await comparison.run()).toEqual({
      missed: plan.rows.filter(({ interruption }) => interruption === 'skip').map(labelOf),
      uncommitted: plan.losesCommits ? plan.rows.map(labelOf) : [],
    });
    return `${plan.rows.length} rows were compared.`;
  } finally {
    await comparison.stop();
  }
}

class Comparison {
  readonly #scene: Scene;
  readonly #plan: Plan;
  readonly #groups: Group[] = [];
  readonly #bases = new Map<Interruption, Topic>();
  readonly #drivers = { lasting: new Map<Library, Driver>(), doomed: new Map<Library, Driver>() };
  /** After the history, every partition of every base has the same records. These are their grades, by offset. */
  readonly #log = historyOf(0);
  readonly #winnow: Winnow;
  /** Where the programs with transactions write. */
  #output: Topic | undefined;

  constructor(scene: Scene, plan: Plan) {
    this.#scene = scene;
    this.#plan = plan;
    // Each private view would warn that Winnow may not list its ACLs.
    this.#winnow = new Winnow({ address: scene.httpAddress, onWarning: () => {} });
  }

  async run(): Promise<Outcome> {
    for (const row of this.#plan.rows) for (const share of [undefined, row.share]) await this.#prepare(row, share);
    await this.#start(this.#groups, ({ interruption }) => FIRST_MEMBERS[interruption]);
    await this.#awaitReading(GRADES['0.1%']);
    await this.#awaitFirstCommits();
    // Two groups that start at `latest` don't start at the same moment, so they are compared from here on.
    const allRunFrom = this.#log.length;
    await this.#write(TRAFFIC);
    await this.#awaitTraffic();

    await this.#interrupt();
    await this.#plan.meanwhile?.();
    const interruptedAt = this.#log.length;
    await this.#write(MEANWHILE, LONG_AGO);
    await this.#skipToEnd();
    const uncommitted: string[] = [];
    for (const group of this.#viaWinnow()) if (!(await this.#hasCommits(group))) uncommitted.push(group.label);
    const stopped = this.#groups.filter(({ interruption }) => interruption !== 'rebalance');
    await this.#start(stopped, () => ['lasting']);
    await this.#awaitReading(GRADES.nothing);

    for (const group of this.#groups) this.#expectSound(group, interruptedAt);
    await this.#expectOutputOnce();
    const missed = this.#viaWinnow().filter((group) =>
      this.#misses(group, group.start === 'earliest' ? 0 : allRunFrom),
    );
    return { missed: missed.map(({ label }) => label), uncommitted };
  }

  async stop(): Promise<void> {
    const { lasting, doomed } = this.#drivers;
    await Promise.all([...lasting.values(), ...doomed.values()].map((driver) => driver.stop()));
  }

  /** A base has a partition on each broker, and at least two. */
  async #baseFor(interruption: Interruption): Promise<Topic> {
    const known = this.#bases.get(interruption);
    if (known !== undefined) return known;
    const base = await this.#scene.topic(Math.max(this.#scene.brokers.length, 2));
    this.#bases.set(interruption, base);
    for (const partition of base.partitions) await this.#produce(base, partition, historyOf(partition), LONG_AGO);
    return base;
  }

  /** Makes one side's group, and what it reads. Rows that differ only in their share have one group on the base. */
  async #prepare(row: Row, share: Share | undefined): Promise<void> {
    const { program, start, interruption, id } = row;
    const { through } = this.#plan;
    const base = await this.#baseFor(interruption);
    const side = share === undefined ? base.name : `view-${GRADES[share]}-of-${base.name}`;
    const topic = through === "group's filter" ? base.name : side;
    const name = `${side}-${interruption}-${program}-${start}-${id}`;
    if (this.#groups.some((group) => group.name === name)) return;
    if (share !== undefined) {
      const filter = cel`grade >= ${GRADES[share]}`;
      if (topic !== side) await this.#winnow.stream('kafka').topic(topic).consumerGroup(name).create({ filter });
      else if (!this.#groups.some((group) => group.topic === topic))
        await this.#winnow.view(topic).create(base.name, filter, { private: through === 'private view' });
    }
    if (programOf(program).transacts) this.#output ??= await this.#scene.topic();
    // It needs the commits of an earlier run to start at all.
    if (start === 'error') {
      for (const partition of base.partitions)
        await this.#scene.official.commit({ group: name, topic, partition, offset: HISTORY_END });
    }
    this.#groups.push({ ...row, name, label: labelOf(row), base, topic, share, consumers: [] });
  }

  #open(group: Group, fate: Fate): Consumer {
    const { name, topic, base, start, program } = group;
    const { library, options, assigns, transacts } = programOf(program);
    const drivers = this.#drivers[fate];
    if (!drivers.has(library)) {
      const driver = new Driver(library);
      // Hundreds of their threads compete with the proxy's one.
      drivers.set(library, library === 'kafkajs' ? driver : driver.lowerPriority());
    }
    const { login } = this.#plan;
    const way = readsBase(group, group.consumers.length)
      ? { address: this.#scene.broker.address, topic: base.name }
      : { address: this.#scene.address, topic, ...(login && { login }) };
    const clientId = group.id === 'own-id' ? name : DEFAULT_IDS[PROGRAMS[program].library];
    const consumer = drivers.get(library)!.open({
      ...TIMES,
      ...options,
      ...way,
      ...(assigns && { assign: base.partitions }),
      ...(transacts && { output: this.#output!.name }),
      start,
      group: name,
      clientId,
    });
    group.consumers.push(consumer);
    return consumer;
  }

  /** Starts each group's members, and waits until they share its partitions. */
  async #start(groups: readonly Group[], fatesOf: (group: Group) => readonly Fate[]): Promise<void> {
    const waiting = groups.values();
    const startInTurn = async (): Promise<void> => {
      for (const group of waiting) {
        const members = fatesOf(group).map((fate) => this.#open(group, fate));
        await this.#until([group], 'get its partitions', () => {
          const held = members.map(({ assigned }) => assigned.length);
          return !held.includes(0) && held.reduce((sum, count) => sum + count) === group.base.partitions.length;
        });
      }
    };
    await Promise.all(Array.from({ length: STARTS_AT_ONCE }, startInTurn));
  }

  /** Waits until the groups have their last record, and the base's side has committed it. */
  async #awaitTraffic(): Promise<void> {
    await this.#until(this.#matching(GRADES['0.1%']), 'read the traffic', (group) =>
      hasReached(
        group,
        this.#log.findLastIndex((grade) => grade >= gradeOf(group)),
      ),
    );
    const fromStart = this.#groups.filter(({ start }) => start === 'earliest');
    await this.#until(fromStart, 'get the old match', (group) => offsetsOf(group, 0).has(0));
    const ofBase = this.#groups.filter((group) => readsBase(group, 0));
    // `error` is spared only for records that Winnow has rejected by then. Java's automatic commits show when it has.
    const strictTopics = new Set(this.#groups.filter(({ start }) => start === 'error').map(({ topic }) => topic));
    const witnesses = this.#viaWinnow().filter(({ program, topic }) => program === 'java' && strictTopics.has(topic));
    await this.#until([...ofBase, ...witnesses], 'commit the traffic', async ({ name, base }) => {
      const commits = await this.#scene.official.committed(name);
      return base.partitions.every((partition) => commits[partition] === this.#log.length);
    });
  }

  /** A group without a match shows only by its commits that it has started. `by_duration` needs new records for that. */
  async #awaitFirstCommits(): Promise<void> {
    const hasCommits = (group: Group): Promise<boolean> => this.#hasCommits(group);
    await this.#until(this.#viaWinnow(), 'have a commit in each partition', hasCommits, () => this.#write([0]));
  }

  async #hasCommits({ name, base }: Group): Promise<boolean> {
    const commits = await this.#scene.official.committed(name);
    return base.partitions.every((partition) => partition in commits);
  }

  async #interrupt(): Promise<void> {
    const quiet = this.#bases.get('expiry') ?? this.#bases.get('expiry-kill');
    const expiry = quiet && new ExpiryClock(this.#scene.official, quiet.name);
    // Until a program closes its idle connection, Winnow can renew on that connection.
    const idleMs = Math.max(...this.#groups.map(({ program }) => programOf(program).options?.idleMs ?? 0));
    await expiry?.outlastCommits(idleMs, () => this.#write([0]));
    const closing = this.#groups.filter(({ interruption }) => !FIRST_MEMBERS[interruption].some(isDoomed));
    await Promise.all(closing.map(({ consumers }) => consumers[0]!.close()));
    if (this.#bases.has('retention')) {
      const { name: topic, partitions } = this.#bases.get('retention')!;
      for (const partition of partitions)
        await this.#scene.official.deleteRecords({ topic, partition, before: this.#log.length });
    }
    // This comes late, so that the next records arrive before a rebalance.
    await Promise.all([...this.#drivers.doomed.values()].map((driver) => driver.stop()));
    // The broker must look for old commits while the groups are empty.
    await expiry?.awaitCheck(this.#bases.has('expiry-kill') ? TIMES.sessionMs : 0);
  }

  async #skipToEnd(): Promise<void> {
    for (const { name, topic, base } of this.#viaWinnow().filter(({ interruption }) => interruption === 'skip')) {
      for (const partition of base.partitions)
        await this.#scene.official.commit({ group: name, topic, partition, offset: this.#log.length });
    }
  }

  /** Writes records of a grade until each group that they match has got one, and so has passed all before. */
  async #awaitReading(grade: number): Promise<void> {
    const from = this.#log.length;
    await this.#until(
      this.#matching(grade),
      'get a new match',
      (group) => hasReached(group, from),
      () => this.#write([grade]),
    );
  }

  /** Waits until `holds` has been true for each group. A failure says what the late ones have done. */
  async #until(
    groups: readonly Group[],
    what: string,
    holds: (group: Group) => boolean | Promise<boolean>,
    beforeEachLook?: () => Promise<void>,
  ): Promise<void> {
    const late = new Set(groups);
    const look = async (): Promise<boolean> => {
      await beforeEachLook?.();
      for (const group of late) if (hasGivenUp(group) || (await holds(group))) late.delete(group);
      return [...late].every(hasEnded);
    };
    const patience = { timeout: 180_000, interval: beforeEachLook ? 1000 : 200 };
    const cause = await vi.waitUntil(look, patience).then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    if (late.size === 0) return;
    const story = this.#scene.storyOf([...late].slice(0, LATE_GROUPS_SHOWN).flatMap(({ consumers }) => consumers));
    const names = [...late].map(({ name }) => name).join(', ');
    throw new Error(`Each group should ${what}, but these didn't: ${names}\n${story}`, { cause });
  }

  async #write(grades: readonly number[], time?: typeof LONG_AGO): Promise<void> {
    for (const base of this.#bases.values())
      for (const partition of base.partitions) await this.#produce(base, partition, grades, time);
    for (const grade of grades) this.#log.push(grade);
  }

  async #produce(base: Topic, partition: number, grades: readonly number[], time?: typeof LONG_AGO): Promise<void> {
    const records = grades.map((grade) => ({ value: JSON.stringify({ grade }), ...time }));
    await this.#scene.official.produce({ topic: base.name, partition, records });
  }

  #gradeAt(partition: number, offset: number): number {
    return historyOf(partition)[offset] ?? this.#log[offset]!;
  }

  #viaWinnow(): Group[] {
    return this.#groups.filter(({ share }) => share !== undefined);
  }

  #matching(grade: number): Group[] {
    return this.#groups.filter((group) => gradeOf(group) <= grade);
  }

  /** A comparison means nothing if the base's side missed the interruption's records, or if nothing was filtered. */
  #expectSound(group: Group, interruptedAt: number): void {
    const records = recordsOf(group);
    const rejected = group.consumers
      .flatMap((consumer, turn) => (readsBase(group, turn) ? [] : consumer.records))
      .filter(({ partition, offset }) => this.#gradeAt(partition, offset) < gradeOf(group));
    const history = this.#mayGetHistory(group) ? [] : records.filter(({ offset }) => offset < HISTORY_END);
    // Before a switch, the group has committed all that it had read.
    const returned = group.interruption === 'switch' ? group.consumers[1]!.records : [];
    const repeated = returned.filter(({ offset }) => offset < interruptedAt);
    expect.soft([...rejected, ...history, ...repeated], `the records that ${group.name} should not get`).toEqual([]);
    if (group.share !== undefined) return;
    const partitions = new Set(
      records.filter(({ offset }) => offset === interruptedAt).map(({ partition }) => partition),
    );
    expect(partitions, `where ${group.name} went on after its commit`).toEqual(new Set(group.base.partitions));
  }

  /** Among the groups that share a client id on a topic, the lowest start wins. */
  #mayGetHistory(group: Group): boolean {
    const idOf = ({ id, program, name }: Group): string =>
      id === 'default-id' && hasCommonDefaultId(program) ? DEFAULT_IDS[PROGRAMS[program].library] : name;
    const alike = this.#viaWinnow().filter((one) => one.topic === group.topic && idOf(one) === idOf(group));
    return [group, ...(group.share === undefined ? [] : alike)].some(({ start }) => start === 'earliest');
  }

  /** A record whose transaction was aborted comes again, but the committed output has each record once. */
  async #expectOutputOnce(): Promise<void> {
    if (this.#output === undefined) return;
    const processors = this.#groups.filter(({ program }) => programOf(program).transacts);
    await this.#until(processors, 'commit its last transaction', async (group) => {
      const commits = await this.#scene.official.committed(group.name);
      return group.base.partitions.every((partition) => commits[partition] === this.#log.length);
    });
    const due = processors.flatMap((group) =>
      recordsOf(group).map((one) => `${group.name} ${one.partition} ${one.offset}`),
    );
    await eventually(async () => {
      const { records } = await this.#scene.log(this.#output!, true);
      expect(records.map(({ value }) => value!).sort()).toEqual([...new Set(due)].sort());
    });
  }

  /** Each side has ended somewhere among the last matches, so a partition counts up to Winnow's side's last record. */
  #misses(group: Group, from: number): boolean {
    if (hasGivenUp(group)) return true;
    const { program, start, base } = group;
    const twin = this.#groups.find(
      (one) => one.share === undefined && one.base === base && one.program === program && one.start === start,
    )!;
    return base.partitions.some((partition) => {
      const got = offsetsOf(group, partition);
      const last = [...got].reduce((a, b) => Math.max(a, b));
      const isDue = (offset: number): boolean =>
        offset >= from && offset < last && this.#gradeAt(partition, offset) >= gradeOf(group);
      return [...offsetsOf(twin, partition)].some((offset) => isDue(offset) && !got.has(offset));
    });
  }
}

/** True if the group's consumer with this number goes straight to the broker. */
function readsBase({ share, interruption }: Group, turn: number): boolean {
  return share === undefined || (interruption === 'switch' && turn === 0);
}

function isDoomed(fate: Fate): boolean {
  return fate === 'doomed';
}

/** No unread match is ever deleted here, so this error is a false one. */
function hasGivenUp({ start, consumers }: Group): boolean {
  return start === 'error' && consumers.some(({ errors }) => errors.some((error) => /out of range/i.test(error)));
}

/** An exception ends a program on the JVM, so there is no use in waiting for it. */
function hasEnded({ program, interruption, consumers }: Group): boolean {
  const lasting = interruption === 'rebalance' ? consumers[0]! : consumers.at(-1)!;
  return ['java', 'streams'].includes(programOf(program).library) && lasting.errors.length > 0;
}

function gradeOf({ share }: Group): number {
  return share === undefined ? 0 : GRADES[share];
}

function recordsOf({ consumers }: Group): ConsumedRecord[] {
  return consumers.flatMap(({ records }) => records);
}

function offsetsOf(group: Group, partition: number): Set<number> {
  return new Set(recordsOf(group).flatMap((record) => (record.partition === partition ? record.offset : [])));
}

/** True if the group has got this offset or a later one in each partition. */
function hasReached(group: Group, offset: number): boolean {
  const records = recordsOf(group);
  return group.base.partitions.every((partition) =>
    records.some((one) => one.partition === partition && one.offset >= offset),
  );
}
