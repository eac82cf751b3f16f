/**
 * One run of a program that reads the view, and of its control: the same program on the source topic. The control takes
 * each step at the same moment as the program, but it gets every record, and so has something to commit far more often.
 */
import { GRACE_START_MS } from '../../../../../src/core/limits/start-limits.js';
import { OFFSET_COMMIT } from '../../../../../src/connectors/kafka/protocol/commit-messages.js';
import { OFFSET_FETCH_FULL } from '../../../../../src/connectors/kafka/protocol/group-messages.js';
import { SYNC_GROUP } from '../../../../../src/connectors/kafka/protocol/member-messages.js';
import { LIST_OFFSETS } from '../../../../../src/connectors/kafka/protocol/messages.js';
import { heartbeatOf, LEAVE_GROUP } from '../coordinator.js';
import type { Group } from './group.js';
import { Closed, Connection, type Fetched, type Replica } from './replica.js';
import { PARTITIONS, VIEW, type World } from './world.js';

const [HEARTBEAT_MS, RETRY_MS, SESSION_MS] = [3000, 300, 10_000];

type Role = 'coordinator' | 'leader' | 'offsets' | 'producer';

/** The program in one partition that it owns. */
interface Reading {
  readonly index: number;
  needs: 'commit' | 'reset' | undefined;
  position: number;
  /** The matches since the last commit. */
  matches: number[];
  controlPosition?: number | undefined;
  hasControlRead?: boolean;
  /** True from an OffsetFetch until the program has shown Winnow where it starts. */
  isStarting?: boolean;
  /** Set from OFFSET_OUT_OF_RANGE until the next records: the connection that got the error. */
  recovery?: Connection | undefined;
  /** The connection and the generation of an OffsetFetch that found no commit, until the first records. */
  asked?: { readonly connection: Connection; readonly generation: number } | undefined;
  readAtMs?: number;
}

export class Consumer {
  readonly name: string;
  readonly group: Group;
  state: 'running' | 'stopping' | 'gone' = 'running';
  readonly #world: World;
  readonly #pickReplica: () => Replica;
  readonly #clientId: string;
  readonly #connections = new Map<Role, Connection>();
  readonly #readings = new Map<number, Reading>();
  #generation = -1;

  constructor(name: string, group: Group, world: World, pickReplica: () => Replica) {
    this.name = name;
    this.group = group;
    this.#world = world;
    this.#pickReplica = pickReplica;
    this.#clientId = group.settings.sharedId ?? (world.random.chance(0.5) ? name : group.name);
    world.note(name, 'start', `as ${this.#clientId}`);
    if (!this.#isMember) this.#own(PARTITIONS);
    void this.#repeat(() => this.#followGroup());
    void this.#repeat(() => this.#read());
  }

  /** Returns the partitions that have had a reply with records, or with none to send, since `sinceMs`. */
  partitionsReadSince(sinceMs: number): number[] {
    return [...this.#readings.values()].flatMap(({ index, readAtMs = 0 }) => (readAtMs >= sinceMs ? index : []));
  }

  crash(): void {
    this.#end();
    this.#world.time.after(SESSION_MS, () => this.group.leave(this.name));
  }

  /** The program opens a new connection when it next needs one. */
  disconnect(role: Role, hasLeft: boolean): void {
    this.#connections.get(role)?.close(hasLeft);
  }

  get #isMember(): boolean {
    return this.group.settings.protocol !== 'assign';
  }

  get #identity() {
    const [group, generation] = [this.group.name, this.#generation];
    return { group, member: this.#isMember ? this.name : '', generation, epoch: Math.max(generation, 0) };
  }

  #connection(role: Role): Connection {
    if (this.state === 'gone') throw new Closed();
    if (!this.#connections.get(role)?.isOpen) {
      const client = { clientId: this.#clientId, software: this.group.settings.software, principal: 'app' };
      const replica = this.#pickReplica();
      this.#connections.set(role, new Connection(replica, client));
      this.#world.note(this.name, 'connection', `to the ${role} through ${replica.name}`);
    }
    return this.#connections.get(role)!;
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    while (this.state !== 'gone') {
      await step().catch((thrown) => {
        if (!(thrown instanceof Closed)) this.#world.fail(this.name, String(thrown.stack));
        return this.#world.time.sleep(RETRY_MS);
      });
    }
  }

  async #followGroup(): Promise<void> {
    const { protocol } = this.group.settings;
    if (this.state === 'stopping') return this.#stop();
    if (this.#isMember && (this.group.isRebalancing || this.#generation !== this.group.state.generation))
      await this.#join();
    await this.#world.time.sleep(this.#world.random.below(HEARTBEAT_MS));
    if (protocol !== 'assign') await this.#connection('coordinator').ask(...heartbeatOf(protocol), this.#identity);
    await this.#commit([...this.#readings.values()]);
  }

  /** A classic member gives up all partitions first. The others keep those that they are given again. */
  async #join(): Promise<void> {
    const { settings, state } = this.group;
    const isEager = settings.protocol === 'classic' || state.members.size > 1;
    if (isEager) await this.#commit(this.#own([]));
    if (this.state === 'gone') return;
    await this.group.join(this.name);
    const [generation, { partitions }] = [state.generation, state.members.get(this.name)!];
    const [kind, version] = settings.protocol === 'classic' ? [SYNC_GROUP, 3] : heartbeatOf(settings.protocol);
    const isNotedNow = settings.software === 'kgo' && settings.protocol === 'classic';
    for (const index of isNotedNow ? partitions : []) this.group.progress[index]!.askedAtMs ??= this.#world.time.nowMs;
    for (const index of isNotedNow ? partitions : [])
      if (this.#mayGetStrangersStart({ isStarting: !this.#world.coordinator.commits.has(this.group.keyOf(index)) }))
        this.#excuse(index);
    this.#own(partitions.filter((index) => this.#readings.has(index)));
    const { error } = await this.#connection('coordinator').ask(kind, version, { ...this.#identity, generation });
    if (error !== 0) return;
    this.#generation = generation;
    this.#own(partitions);
  }

  /** Returns the partitions that the program has lost. */
  #own(partitions: readonly number[]): Reading[] {
    const lost = [...this.#readings.values()].filter(({ index }) => !partitions.includes(index));
    for (const reading of lost) {
      const { index } = reading;
      if (reading.recovery !== undefined) this.#interruptRecovery(reading);
      this.#readings.delete(index);
      this.#forgetUnsureStart(reading, true);
      if (this.#mayGetStrangersStart(reading)) this.#excuse(index);
    }
    for (const index of partitions)
      if (!this.#readings.has(index)) this.#readings.set(index, { index, needs: 'commit', position: -1, matches: [] });
    return lost;
  }

  #interruptRecovery({ index }: Reading): void {
    this.#world.note(this.name, 'interrupted reset', `in ${index}`);
    if (this.group.settings.sharedId !== undefined) this.#excuse(index);
  }

  #mayGetStrangersStart({ isStarting = false }: Partial<Reading>): boolean {
    const { sharedId, policy } = this.group.settings;
    return isStarting && sharedId !== undefined && policy !== 'latest';
  }

  /** If the asking connection closes before the first Fetch, Winnow can't tell whose Fetch that is. */
  #forgetUnsureStart({ index, asked, needs }: Reading, isLost = false): void {
    if (asked === undefined || needs !== undefined) return;
    if (isLost || !asked.connection.isOpen) this.group.progress[index]!.start = 0;
  }

  /** With `catalog.grace`, a replica may have served a slow starter's first Fetch without the catalog. */
  #forgetSlowStart(index: number): void {
    const { hasGrace, time } = this.#world;
    const progress = this.group.progress[index]!;
    if (hasGrace && time.nowMs >= (progress.askedAtMs ?? Infinity) + GRACE_START_MS) progress.start = 0;
  }

  #excuse(index: number): void {
    this.group.progress[index]!.isExcused = true;
    this.#world.note(this.name, 'accepted window', `in ${index}`);
  }

  async #stop(): Promise<void> {
    const { protocol } = this.group.settings;
    await this.#commit(this.#own([]));
    const [kind, version] = protocol === 'classic' ? [LEAVE_GROUP, 0] : heartbeatOf(protocol);
    if (this.#isMember) await this.#connection('coordinator').ask(kind, version, { ...this.#identity, epoch: -1 });
    this.group.leave(this.name);
    this.#end();
  }

  #end(): void {
    this.#own([]);
    this.state = 'gone';
    for (const connection of this.#connections.values()) connection.close();
  }

  async #commit(readings: readonly Reading[]): Promise<void> {
    const { software, isTransactional } = this.group.settings;
    const commitsPosition = software === 'apache-kafka-java' && !isTransactional;
    const ready = readings.filter(({ needs }) => needs === undefined).map((reading) => ({ ...reading, reading }));
    const partitions = ready.flatMap(({ index, position, matches }) => {
      if (commitsPosition) return { index, offset: BigInt(position) };
      return matches.length === 0 ? [] : { index, offset: BigInt(matches.at(-1)! + 1) };
    });
    const finish = (): void => {
      for (const { index, matches } of ready) for (const offset of matches) this.group.progress[index]!.got.add(offset);
    };
    if (!isTransactional) finish();
    for (const { index, recovery } of ready) this.group.progress[index]!.isResetCommitted = recovery !== undefined;
    if (partitions.length > 0 && !(await (isTransactional ? this.#transact(partitions) : this.#send(partitions))))
      return;
    finish();
    if (this.#world.coordinator.errorFor(this.#identity) !== 0) return;
    for (const { index, matches, controlPosition, hasControlRead, reading } of ready) {
      const progress = this.group.progress[index]!;
      reading.matches = reading.matches.slice(matches.length);
      reading.hasControlRead = false;
      if (!hasControlRead && !commitsPosition) continue;
      progress.controlCommit = { offset: controlPosition!, atMs: this.#world.time.nowMs };
    }
  }

  async #send(partitions: readonly object[]): Promise<boolean> {
    const commit = { ...this.#identity, topics: [{ name: VIEW, partitions }] };
    const { topics } = await this.#connection('coordinator').ask(OFFSET_COMMIT, 8, commit);
    return topics[0].partitions[0].error === 0;
  }

  /** A transaction's commit goes through the producer's connection, which Winnow doesn't borrow. */
  async #transact(partitions: readonly { index: number; offset: bigint }[]): Promise<boolean> {
    const { coordinator, time, random } = this.#world;
    await this.#connection('producer').announce({ ...this.#identity, topics: [{ name: VIEW, partitions }] });
    if (this.state === 'gone' || coordinator.errorFor(this.#identity) !== 0) return false;
    for (const { index } of partitions) coordinator.pending.add(this.group.keyOf(index));
    this.#world.note(this.name, 'transaction');
    await time.sleep(random.below(1000));
    const isAborted = this.state === 'gone';
    if (isAborted) await time.sleep(SESSION_MS);
    for (const { index, offset } of partitions) {
      coordinator.pending.delete(this.group.keyOf(index));
      if (isAborted) continue;
      this.group.checkCommit(index, { offset, metadata: '' });
      coordinator.commits.set(this.group.keyOf(index), { offset, metadata: '' });
    }
    return !isAborted;
  }

  async #read(): Promise<void> {
    const needing = (what: Reading['needs']) => [...this.#readings.values()].filter(({ needs }) => needs === what);
    if (needing('commit').length > 0) await this.#fetchCommits(needing('commit'));
    const { protocol, closesCoordinator } = this.group.settings;
    if (protocol === 'assign' && closesCoordinator && needing('reset').length > 0) this.disconnect('coordinator', true);
    if (needing('reset').length > 0) await this.#reset(needing('reset'));
    const readings = needing(undefined);
    if (readings.length === 0) return this.#world.time.sleep(RETRY_MS);
    const connection = this.#connection('leader');
    for (const reading of readings) this.#forgetUnsureStart(reading);
    const fetched = await connection.fetch(readings.map(({ index, position }) => ({ index, offset: position })));
    for (const [at, reading] of readings.entries())
      if (this.#owns(reading)) this.#receive(reading, fetched[at]!, connection);
  }

  #owns(reading: Reading): boolean {
    return this.#readings.get(reading.index) === reading;
  }

  async #fetchCommits(readings: readonly Reading[]): Promise<void> {
    const topics = [{ name: VIEW, partitions: readings.map(({ index }) => index) }];
    const [connection, generation] = [this.#connection('coordinator'), this.group.state.generation];
    for (const reading of readings) {
      if (this.#mayGetStrangersStart(reading)) this.#excuse(reading.index);
      reading.isStarting = !this.#world.coordinator.commits.has(this.group.keyOf(reading.index));
      if (reading.isStarting) this.group.progress[reading.index]!.askedAtMs ??= this.#world.time.nowMs;
    }
    const reply = await connection.ask(OFFSET_FETCH_FULL, 7, { group: this.group.name, topics, isStable: true });
    for (const [at, { index, offset, error }] of reply.topics[0].partitions.decode().entries()) {
      this.#world.note(this.name, 'OffsetFetch', `in ${index}: ${error === 0 ? offset : `error ${error}`}`);
      this.#forgetSlowStart(index);
      if (error !== 0) continue;
      const reading = Object.assign(readings[at]!, { needs: 'reset', asked: { connection, generation } });
      reading.controlPosition = this.group.progress[index]!.controlCommit?.offset;
      if (offset >= 0n) this.#seek(Object.assign(reading, { isStarting: false, asked: undefined }), Number(offset));
    }
  }

  async #reset(readings: readonly Reading[]): Promise<void> {
    const { software } = this.group.settings;
    const partitions = readings.map(({ index }) => ({ index, timeMs: BigInt(this.group.resetTimeMs) }));
    const connection = this.#connection(software === 'kgo' ? 'offsets' : 'leader');
    const { topics } = await connection.ask(LIST_OFFSETS, 7, { topics: [{ name: VIEW, partitions }] });
    for (const [at, { index, offset, error }] of topics[0].partitions.entries()) {
      this.#world.note(this.name, 'ListOffsets', `in ${index}: ${error === 0 ? offset : `error ${error}`}`);
      if (error !== 0) continue;
      const [reading, progress] = [readings[at]!, this.group.progress[index]!];
      if (reading.recovery === undefined) progress.start = Math.min(progress.start, offset);
      this.#seek(reading, offset);
    }
  }

  #seek(reading: Reading, position: number): void {
    Object.assign(reading, { position, needs: undefined });
    reading.controlPosition ??= this.#world.logs[reading.index]!.offsetAt(this.group.resetTimeMs);
  }

  #receive(reading: Reading, fetched: Fetched, connection: Connection): void {
    const { index, recovery = connection } = reading;
    if (recovery !== connection) this.#interruptRecovery(reading);
    this.#forgetUnsureStart(reading);
    this.#forgetSlowStart(index);
    if (fetched === 'held') return;
    this.group.progress[index]!.askedAtMs = undefined;
    if (fetched === 'out of range') {
      this.group.progress[index]!.wasOutOfRange = true;
      this.#world.note(this.name, 'out of range', `${reading.position} in ${index}`);
      return void Object.assign(reading, { needs: 'reset', recovery: connection, isStarting: false });
    }
    const [log, progress] = [this.#world.logs[index]!, this.group.progress[index]!];
    const matches = log.matchesIn(fetched.from, fetched.to);
    if (reading.readAtMs === undefined) this.#world.note(this.name, 'first reply', `from ${fetched.from} in ${index}`);
    if (reading.asked !== undefined) this.#checkFirstReply(reading, fetched.from);
    reading.matches = [...reading.matches, ...matches];
    if (progress.isExcused) for (const offset of log.matchesIn(0, fetched.from)) progress.got.add(offset);
    progress.isExcused = false;
    let from = reading.controlPosition!;
    if (from < log.start) from = log.offsetAt(this.group.resetTimeMs);
    const isMissed = (offset: number) => !progress.got.has(offset) && !reading.matches.includes(offset);
    const missed = log.matchesIn(from, fetched.to).filter(isMissed);
    if (missed.length > 0) this.#world.fail(this.name, `only the control got ${missed.join()} in ${index}`);
    if (this.#isUndisturbed && matches[0]! < progress.start)
      this.#world.fail(this.name, `it got ${matches[0]} in ${index}, but started at ${progress.start}`);
    reading.hasControlRead ||= from < fetched.to;
    reading.controlPosition = Math.max(from, fetched.to);
    const done = { asked: undefined, recovery: undefined, isStarting: false };
    Object.assign(reading, { ...done, position: fetched.to, readAtMs: this.#world.time.nowMs });
  }

  get #isUndisturbed(): boolean {
    return this.group.settings.sharedId === undefined && !this.#world.hasCatalogFailed;
  }

  #checkFirstReply({ index, asked, controlPosition }: Reading, from: number): void {
    const { coordinator, slowChance } = this.#world;
    const canCommit = asked!.connection.isOpen && asked!.generation === this.group.state.generation && slowChance === 0;
    const commit = coordinator.commits.get(this.group.keyOf(index))?.offset ?? 0n;
    const { isProgramsCommit, wasOutOfRange } = this.group.progress[index]!;
    // Another program's reset can send a shared client id back to older records, which its control never reads.
    const owedFrom =
      wasOutOfRange && this.group.settings.sharedId !== undefined ? Math.max(from, controlPosition!) : from;
    if (canCommit && !this.#world.hasCatalogFailed && commit > owedFrom && !isProgramsCommit)
      this.#world.fail(this.name, `it reads ${index} from ${from}, but Winnow has committed ${commit}`);
    const isFresh = this.group.progress[index]!.committedAtMs === 0;
    if (this.#isUndisturbed && canCommit && isFresh && !coordinator.commits.has(this.group.keyOf(index)))
      this.#world.fail(this.name, `it reads ${index} without a commit`);
  }
}
