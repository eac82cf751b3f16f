/**
 * Runs the same programs on a base, straight at the broker, and through Winnow. All are interrupted while matches
 * arrive, and afterwards Winnow's side must have every match that the base's side got, unless the status has warned.
 *
 * Each interruption has its own base. All groups go through the steps together, so waits are paid once.
 */
import { expect, vi } from 'vitest';
import { cel, type ViewStatus, Winnow } from '../../../src/client/client.js';
import type { GroupStatus } from '../../../src/api/group-status.js';
import { type Consumer, Driver, type Library } from '../../support/consumers/driver.js';
import type { ConsumedRecord, ConsumerOptions } from '../../support/consumers/protocol.js';
import { eventually, type Scene, type Topic } from '../listener/scene.js';
import { DEFAULT_IDS, type Program, PROGRAMS, TIMES } from './programs.js';
import { type Fate, FIRST_MEMBERS, GRADES, type Interruption, labelOf, type Row, type Share } from './rows.js';

/** What lies below all floors. Every filter has an old match in partition 0, and the strictest has none elsewhere. */
const historyOf = (partition: number): number[] => [partition === 0 ? GRADES.nothing : GRADES['0.1%'], 0];
const HISTORY_END = historyOf(0).length;
/** It ends with records that every filter rejects, so a commit after the last match is stale. */
const TRAFFIC = Array.from({ length: 1000 }, (_, n) => (n === 0 ? GRADES['0.1%'] : n < 500 ? GRADES.half : 0));
/** What arrives during the interruption. */
const MEANWHILE = [GRADES.nothing, 0, GRADES.half, GRADES['0.1%'], 0];
/** The timestamp of those and of the history, so that `by_duration` doesn't reach back to them. */
const LONG_AGO = { timestamp: Date.now() - 3_600_000 };

/** The threads of more would starve the listener's one, until sessions time out. */
const STARTS_AT_ONCE = 12;
const LATE_GROUPS_SHOWN = 5;
/** How long the status may take to learn of a group's first Fetch or commit, on a busy machine. */
const SETTLING = { timeout: 20_000, interval: 1000 };

export interface Plan {
  /** `view` by default. */
  readonly through?: 'view' | 'private view' | "group's filter";
  readonly rows: readonly Row[];
  /** All that the status should list in `may_miss`, from `warningsOf`. None by default. */
  readonly warnings?: readonly string[];
  /** For Winnow's side. */
  readonly login?: ConsumerOptions['login'];
}

interface Outcome {
  readonly warnings: readonly string[];
  /** The labels of the rows that missed a match. */
  readonly missed: readonly string[];
  /** Those of them that had no warning in time. */
  readonly silent: readonly string[];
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

/** Expects exactly the plan's warnings, and the same matches in all other rows. Returns a line for the test's report. */
export async function expectSameOrWarned(scene: Scene, plan: Plan): Promise<string> {
  const { warnings, missed, silent } = await compare(scene, plan);
  expect({ silent, warnings }).toEqual({ silent: [], warnings: plan.warnings?.toSorted() ?? [] });
  return `Of ${plan.rows.length} rows, these missed a match, with a warning: ${missed.join(', ') || 'none'}.`;
}

export async function compare(scene: Scene, plan: Plan): Promise<Outcome> {
  const comparison = new Comparison(scene, plan);
  try {
    return await comparison.run();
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
  /** Groups that commit once, a second apart, to show when the broker expires commits. */
  readonly #canaries: string[] = [];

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
    // Two groups that start at `latest` don't start at the same moment, so they are compared from here on.
    const allRunFrom = this.#log.length;
    await this.#write(TRAFFIC);
    await this.#awaitTraffic();
    const before = await this.#settledWarnings();
    if (this.#bases.has('expiry')) before.push(...(await this.#outlastCommits()));

    await this.#interrupt();
    const interruptedAt = this.#log.length;
    await this.#write(MEANWHILE, LONG_AGO);
    const stopped = this.#groups.filter(({ interruption }) => interruption !== 'rebalance');
    await this.#start(stopped, () => ['lasting']);
    await this.#awaitReading(GRADES.nothing);
    const after = await this.#settledWarnings();

    for (const group of this.#groups) this.#expectSound(group, interruptedAt);
    const missed = this.#viaWinnow().filter((group) =>
      this.#misses(group, group.start === 'earliest' ? 0 : allRunFrom),
    );
    // Winnow first meets a group at its switch.
    const isWarned = ({ label, interruption }: Group): boolean =>
      (interruption === 'switch' ? after : before).some((warning) => warning.startsWith(`${label}:`));
    return {
      warnings: [...new Set([...before, ...after])].sort(),
      missed: missed.map(({ label }) => label),
      silent: missed.filter((group) => !isWarned(group)).map(({ label }) => label),
    };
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
    // These need the commits of an earlier run: `error` to start at all, and `assign()` for Winnow to know the group.
    if (start === 'error' || 'assigns' in PROGRAMS[program]) {
      for (const partition of base.partitions)
        await this.#scene.official.commit({ group: name, topic, partition, offset: HISTORY_END });
    }
    this.#groups.push({ ...row, name, label: labelOf(row), base, topic, share, consumers: [] });
  }

  #open(group: Group, fate: Fate): Consumer {
    const { name, topic, base, start, program } = group;
    const { library, options, assigns }: Program = PROGRAMS[program];
    const drivers = this.#drivers[fate];
    if (!drivers.has(library)) {
      const driver = new Driver(library);
      // Hundreds of their threads compete with the listener's one.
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

  /** Returns "LABEL: REASON" for all that the status lists in `may_miss`. */
  async #warnings(): Promise<string[]> {
    const warnings: string[] = [];
    const views = new Map<string, ViewStatus>();
    for (const { name, label, topic, base } of this.#viaWinnow()) {
      if (topic !== base.name && !views.has(topic)) views.set(topic, await this.#winnow.view(topic).status());
      const status = views.has(topic)
        ? views.get(topic)!.groups?.find(({ group }) => group === name)
        : await this.#statusOf(topic, name);
      for (const { reason } of status?.may_miss ?? []) warnings.push(`${label}: ${reason}`);
    }
    return warnings;
  }

  async #statusOf(topic: string, group: string): Promise<GroupStatus> {
    for await (const status of this.#winnow.groups({ stream: 'kafka', topic, group })) return status;
    throw new Error(`The group ${group} isn't listed.`);
  }

  /** A group that has only just started may still lack its evidence, so unexpected warnings get time to end. */
  async #settledWarnings(): Promise<string[]> {
    const look = async (): Promise<string[] | false> => {
      const warnings = await this.#warnings();
      return warnings.every((warning) => this.#plan.warnings?.includes(warning)) && warnings;
    };
    return vi.waitUntil(look, SETTLING).catch(() => this.#warnings());
  }

  /** Writes rejected records until a commit of this moment has expired. Returns the warnings of that time. */
  async #outlastCommits(): Promise<string[]> {
    const warnings: string[] = [];
    const { name: topic } = this.#bases.get('expiry')!;
    const look = async (): Promise<boolean> => {
      const group = `${topic}-canary-${this.#canaries.length}`;
      this.#canaries.push(group);
      await this.#scene.official.commit({ group, topic, offset: 0 });
      await this.#write([0]);
      warnings.push(...(await this.#warnings()));
      return (await this.#expiredCanaries()) > 0;
    };
    await vi.waitUntil(look, { timeout: 180_000, interval: 1000 });
    return warnings;
  }

  async #expiredCanaries(): Promise<number> {
    for (const [count, group] of this.#canaries.entries())
      if (0 in (await this.#scene.official.committed(group))) return count;
    return this.#canaries.length;
  }

  async #interrupt(): Promise<void> {
    const closing = this.#groups.filter(({ interruption }) => !['rebalance', 'kill'].includes(interruption));
    await Promise.all(closing.map(({ consumers }) => consumers[0]!.close()));
    if (this.#bases.has('expiry')) {
      // The broker must look for old commits while the groups are empty.
      const expired = await this.#expiredCanaries();
      await eventually(async () => expect(await this.#expiredCanaries()).toBeGreaterThan(expired));
    }
    if (this.#bases.has('retention')) {
      const { name: topic, partitions } = this.#bases.get('retention')!;
      for (const partition of partitions)
        await this.#scene.official.deleteRecords({ topic, partition, before: this.#log.length });
    }
    // This comes last, so that the next records arrive before a rebalance.
    await Promise.all([...this.#drivers.doomed.values()].map((driver) => driver.stop()));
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
    const look = async (): Promise<void> => {
      await beforeEachLook?.();
      for (const group of late) if (hasGivenUp(group) || (await holds(group))) late.delete(group);
      if (late.size === 0) return;
      const story = this.#scene.storyOf([...late].slice(0, LATE_GROUPS_SHOWN).flatMap(({ consumers }) => consumers));
      throw new Error(`Each group should ${what}, but ${late.size} didn't.\n${story}`);
    };
    await vi.waitFor(look, { timeout: 180_000, interval: beforeEachLook ? 1000 : 200 });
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
    const history = group.start === 'earliest' ? [] : records.filter(({ offset }) => offset < HISTORY_END);
    expect.soft([...rejected, ...history], `the records that ${group.name} should not get`).toEqual([]);
    if (group.share !== undefined) return;
    const partitions = new Set(
      records.filter(({ offset }) => offset === interruptedAt).map(({ partition }) => partition),
    );
    expect(partitions, `where ${group.name} went on after its commit`).toEqual(new Set(group.base.partitions));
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

/** No unread match is ever deleted here, so this error is a false one. */
function hasGivenUp({ start, consumers }: Group): boolean {
  return start === 'error' && consumers.some(({ errors }) => errors.some((error) => /out of range/i.test(error)));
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
