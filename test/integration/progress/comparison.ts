/**
 * Runs the same programs on a base, straight at the broker, and through Winnow. All are interrupted while matches
 * arrive, and afterwards Winnow's side must have every match that the base's side got.
 *
 * Each interruption has its own base. All groups go through the steps together, so waits are paid once.
 */
import { expect, vi } from 'vitest';
import { cel, Winnow } from '../../../src/client/client.js';
import { type Consumer, Driver, type Library } from '../../support/consumers/driver.js';
import type { ConsumedRecord, ConsumerOptions } from '../../support/consumers/protocol.js';
import type { Scene, Topic } from '../listener/scene.js';
import { type Program, type ProgramName, PROGRAMS, TIMES } from './programs.js';

/** Each library has two processes, and the doomed one is killed. */
type Fate = 'lasting' | 'doomed';

/**
 * The members with which a group begins, for each interruption:
 *
 * - `restart`: the group's consumer closes, and starts again.
 * - `kill`: its process is killed instead.
 * - `rebalance`: one of two members is killed, and the other takes over its partitions.
 * - `retention`: a restart, during which all records that the group has read are deleted.
 */
const FIRST_MEMBERS = {
  rebalance: ['lasting', 'doomed'],
  restart: ['lasting'],
  retention: ['lasting'],
  kill: ['doomed'],
} as const satisfies Record<string, readonly Fate[]>;
type Interruption = keyof typeof FIRST_MEMBERS;

/** A filter keeps the records with at least its grade. No record has the highest until the groups are interrupted. */
const GRADES = { half: 1, '0.1%': 2, nothing: 3 } as const;
export type Share = keyof typeof GRADES;

/** It ends with records that every filter rejects, so a commit after the last match is stale. */
const TRAFFIC = Array.from({ length: 1000 }, (_, n) => (n === 0 ? GRADES['0.1%'] : n < 500 ? GRADES.half : 0));
/** What arrives during the interruption. */
const MEANWHILE = [GRADES.nothing, 0, GRADES.half, GRADES['0.1%'], 0];

/** The threads of more would starve the listener's one, until sessions time out. */
const STARTS_AT_ONCE = 12;
const LATE_GROUPS_SHOWN = 5;

export type Start = NonNullable<ConsumerOptions['start']>;

export interface Plan {
  readonly through: 'view' | 'private view' | "group's filter";
  readonly shares: readonly Share[];
  readonly starts: readonly Start[];
  /** All by default. */
  readonly programs?: readonly ProgramName[];
  /** For Winnow's side. */
  readonly login?: ConsumerOptions['login'];
}

interface Group {
  readonly name: string;
  readonly program: ProgramName;
  readonly start: Start;
  readonly interruption: Interruption;
  readonly base: Topic;
  /** The base, or a view of it. */
  readonly topic: string;
  /** Undefined on the base's side. */
  readonly share: Share | undefined;
  /** All that it has had. */
  readonly consumers: Consumer[];
}

/** Returns "PROGRAM START SHARE INTERRUPTION" for each group that missed a match. */
export async function groupsThatMiss(scene: Scene, plan: Plan): Promise<string[]> {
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
  /** Every partition of every base has the same records. These are their grades, by offset. */
  readonly #log: number[] = [];

  constructor(scene: Scene, plan: Plan) {
    this.#scene = scene;
    this.#plan = plan;
  }

  async run(): Promise<string[]> {
    for (const interruption of Object.keys(FIRST_MEMBERS) as Interruption[]) await this.#prepare(interruption);
    await this.#write([GRADES['0.1%'], 0]);
    await this.#start(this.#groups, ({ interruption }) => FIRST_MEMBERS[interruption]);
    await this.#awaitReading(GRADES['0.1%']);
    // Two groups that start at `latest` don't start at the same moment, so they are compared from here on.
    const allRunFrom = this.#log.length;
    await this.#write(TRAFFIC);
    await this.#awaitTraffic();

    await this.#interrupt();
    const interruptedAt = this.#log.length;
    await this.#write(MEANWHILE);
    const stopped = this.#groups.filter(({ interruption }) => interruption !== 'rebalance');
    await this.#start(stopped, () => ['lasting']);
    await this.#awaitReading(GRADES.nothing);

    const viaWinnow = this.#groups.filter(({ share }) => share !== undefined);
    for (const group of this.#groups) this.#expectSound(group, interruptedAt);
    return viaWinnow
      .filter((group) => this.#misses(group, group.start === 'latest' ? allRunFrom : 0))
      .map(({ program, start, share, interruption }) => `${program} ${start} ${share} ${interruption}`);
  }

  async stop(): Promise<void> {
    const { lasting, doomed } = this.#drivers;
    await Promise.all([...lasting.values(), ...doomed.values()].map((driver) => driver.stop()));
  }

  /** Makes a base with a partition on each broker and at least two, and the views and groups that read it. */
  async #prepare(interruption: Interruption): Promise<void> {
    const { httpAddress: address, brokers } = this.#scene;
    // Each private view would warn that Winnow may not list its ACLs.
    const winnow = new Winnow({ address, onWarning: () => {} });
    const { through, shares, starts, programs = Object.keys(PROGRAMS) as ProgramName[] } = this.#plan;
    const base = await this.#scene.topic(Math.max(brokers.length, 2));
    this.#bases.set(interruption, base);
    for (const share of [undefined, ...shares]) {
      const filter = share && cel`grade >= ${GRADES[share]}`;
      const side = share === undefined ? base.name : `view-${GRADES[share]}-of-${base.name}`;
      const topic = through === "group's filter" ? base.name : side;
      if (filter && topic === side)
        await winnow.view(topic).create(base.name, filter, { private: through === 'private view' });
      for (const [program, start] of programs.flatMap((one) => starts.map((at) => [one, at] as const))) {
        const name = `${side}-${interruption}-${program}-${start}`;
        if (filter && topic !== side) await winnow.stream('kafka').topic(topic).consumerGroup(name).create({ filter });
        this.#groups.push({ name, program, start, interruption, base, topic, share, consumers: [] });
      }
    }
  }

  /** Each group has its own client id, so that no other group's start can save it. */
  #open(group: Group, fate: Fate): Consumer {
    const { name, topic, start, share } = group;
    const { library, options }: Program = PROGRAMS[group.program];
    const drivers = this.#drivers[fate];
    if (!drivers.has(library)) {
      const driver = new Driver(library);
      // Hundreds of their threads compete with the listener's one.
      drivers.set(library, library === 'kafkajs' ? driver : driver.lowerPriority());
    }
    const { login } = this.#plan;
    const way = share
      ? { address: this.#scene.address, ...(login && { login }) }
      : { address: this.#scene.broker.address };
    const consumer = drivers
      .get(library)!
      .open({ ...TIMES, ...options, ...way, topic, start, group: name, clientId: name });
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
    const ofBase = this.#groups.filter(({ share }) => share === undefined);
    await this.#until(ofBase, 'commit the traffic', async ({ name, base }) => {
      const commits = await this.#scene.official.committed(name);
      return base.partitions.every((partition) => commits[partition] === this.#log.length);
    });
  }

  async #interrupt(): Promise<void> {
    const closing = this.#groups.filter(({ interruption }) => ['restart', 'retention'].includes(interruption));
    await Promise.all(closing.map(({ consumers }) => consumers[0]!.close()));
    const { name: topic, partitions } = this.#bases.get('retention')!;
    for (const partition of partitions)
      await this.#scene.official.deleteRecords({ topic, partition, before: this.#log.length });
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
      for (const group of late) if (await holds(group)) late.delete(group);
      if (late.size === 0) return;
      const story = this.#scene.storyOf([...late].slice(0, LATE_GROUPS_SHOWN).flatMap(({ consumers }) => consumers));
      throw new Error(`Each group should ${what}, but ${late.size} didn't.\n${story}`);
    };
    await vi.waitFor(look, { timeout: 180_000, interval: beforeEachLook ? 1000 : 200 });
  }

  async #write(grades: readonly number[]): Promise<void> {
    const records = grades.map((grade) => ({ value: JSON.stringify({ grade }) }));
    for (const { name: topic, partitions } of this.#bases.values())
      for (const partition of partitions) await this.#scene.official.produce({ topic, partition, records });
    for (const grade of grades) this.#log.push(grade);
  }

  #matching(grade: number): Group[] {
    return this.#groups.filter((group) => gradeOf(group) <= grade);
  }

  /** A comparison means nothing if the base's side missed the interruption's records, or if nothing was filtered. */
  #expectSound(group: Group, interruptedAt: number): void {
    const records = recordsOf(group);
    const rejected = records.filter(({ offset }) => this.#log[offset]! < gradeOf(group));
    expect(rejected, `the records that ${group.name} should not get`).toEqual([]);
    if (group.share !== undefined) return;
    const partitions = new Set(
      records.filter(({ offset }) => offset === interruptedAt).map(({ partition }) => partition),
    );
    expect(partitions, `where ${group.name} went on after its commit`).toEqual(new Set(group.base.partitions));
  }

  /** Each side has ended somewhere among the last matches, so a partition counts up to Winnow's side's last record. */
  #misses(group: Group, from: number): boolean {
    const { program, start, base } = group;
    const twin = this.#groups.find(
      (one) => one.share === undefined && one.base === base && one.program === program && one.start === start,
    )!;
    return base.partitions.some((partition) => {
      const got = offsetsOf(group, partition);
      const last = [...got].reduce((a, b) => Math.max(a, b));
      const isDue = (offset: number): boolean =>
        offset >= from && offset < last && this.#log[offset]! >= gradeOf(group);
      return [...offsetsOf(twin, partition)].some((offset) => isDue(offset) && !got.has(offset));
    });
  }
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
