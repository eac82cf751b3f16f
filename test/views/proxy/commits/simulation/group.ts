/** One consumer group: its settings, its rebalances and expiry at the coordinator, and what it and its control have got. */
import type { MockGroup, Protocol, StoredCommit } from '../coordinator.js';
import { LOG_END, LOG_START, PARTITIONS, SOURCE, VIEW, type World } from './world.js';

export interface GroupSettings {
  readonly protocol: Protocol | 'assign';
  readonly policy: 'latest' | 'earliest' | 'by_duration';
  /** Java commits its position. The others commit only after a record, and franz-go lists offsets on another connection. */
  readonly software: 'apache-kafka-java' | 'librdkafka' | 'kgo';
  readonly isTransactional: boolean;
  /** Only with assign(): it closes its connection to the coordinator after its OffsetFetch. */
  readonly closesCoordinator: boolean;
  /** A client id that other groups have too. */
  readonly sharedId: string | undefined;
}

/** The group in one partition. */
export class Progress {
  /** The matches that the program has finished with, and so commits. A crash loses its work on the others. */
  readonly got = new Set<number>();
  /** The lowest offset at which the group was told to start. */
  start = Infinity;
  controlCommit: { readonly offset: number; readonly atMs: number } | undefined;
  /** True after one of the accepted windows (`simulation.ts`), until the group has shown where it goes on. */
  isExcused = false;
  committedAtMs = 0;
  /** When the group first asked in vain for its commit, until it gets a reply to a Fetch. */
  askedAtMs: number | undefined;
  /** The offset of Winnow's first commit, and the connection of the program's last one. */
  firstCommit: bigint | undefined;
  committer: object | undefined;
  isProgramsCommit = false;
  ownPrincipalAtMs = 0;
  /** True if the program's last commit is the position of its reset after OFFSET_OUT_OF_RANGE. */
  isResetCommitted = false;
  wasOutOfRange = false;
}

const DURATION_MS = 30_000;

export class Group {
  readonly name: string;
  readonly settings: GroupSettings;
  readonly progress = PARTITIONS.map(() => new Progress());
  readonly state: MockGroup;
  isRebalancing = false;
  readonly #world: World;
  readonly #retentionMs: number;
  readonly #joining = new Map<string, () => void>();
  #hadMembersAtMs = 0;

  constructor(name: string, settings: GroupSettings, world: World, retentionMs: number) {
    this.name = name;
    this.settings = settings;
    this.state = world.coordinator.group(name);
    this.#world = world;
    this.#retentionMs = retentionMs;
  }

  keyOf(index: number, topic = VIEW): string {
    return `${this.name} ${topic} ${index}`;
  }

  /** The timestamp that the reset policy puts in a ListOffsets request. */
  get resetTimeMs(): number {
    const byDuration = this.#world.time.nowMs - DURATION_MS;
    return { latest: LOG_END, earliest: LOG_START, by_duration: byDuration }[this.settings.policy];
  }

  /** Gives the group the commits of a program that has read the source topic so far. */
  switchFromSource(): void {
    const { coordinator, logs, random, time } = this.#world;
    for (const [index, progress] of this.progress.entries()) {
      progress.start = random.below(logs[index]!.end);
      for (const offset of logs[index]!.matchesIn(0, progress.start)) progress.got.add(offset);
      progress.controlCommit = { offset: progress.start, atMs: time.nowMs };
      coordinator.commits.set(this.keyOf(index, SOURCE), { offset: BigInt(progress.start), metadata: '' });
    }
    this.#hadMembersAtMs = time.nowMs;
  }

  /** Resolves once all members have joined. */
  join(member: string): Promise<void> {
    const { protocol } = this.settings;
    if (!this.state.members.has(member)) this.state.members.set(member, { protocol, topic: VIEW, partitions: [] });
    return new Promise((resolve) => {
      this.#joining.set(member, resolve);
      this.rebalance();
    });
  }

  leave(member: string): void {
    this.#joining.delete(member);
    if (this.state.members.delete(member)) this.rebalance();
  }

  rebalance(): void {
    const { members } = this.state;
    this.isRebalancing = members.size > this.#joining.size;
    if (this.isRebalancing || members.size === 0) return;
    this.state.generation++;
    const turn = this.#world.random.below(2);
    for (const [at, member] of [...members.values()].entries())
      member.partitions = PARTITIONS.filter((index) => (index + turn) % members.size === at);
    for (const resolve of this.#joining.values()) resolve();
    this.#joining.clear();
    this.#world.note(this.name, 'rebalance', JSON.stringify([...members].map(([id, one]) => [id, one.partitions])));
  }

  /** Kafka keeps the commits of a classic group from the time that it became empty, and others from their own time. */
  expireCommits(): void {
    const { coordinator, time } = this.#world;
    const isClassic = this.settings.protocol === 'classic';
    if (this.state.members.size > 0) this.#hadMembersAtMs = time.nowMs;
    const ageOf = (atMs: number): number => time.nowMs - (isClassic ? this.#hadMembersAtMs : atMs);
    for (const [index, progress] of this.progress.entries()) {
      if (ageOf(progress.controlCommit?.atMs ?? 0) > this.#retentionMs) progress.controlCommit = undefined;
      if (ageOf(progress.committedAtMs) <= this.#retentionMs || coordinator.pending.has(this.keyOf(index))) continue;
      if (coordinator.commits.delete(this.keyOf(index))) this.#world.note(this.name, 'expiry', `in ${index}`);
    }
  }

  /** Checks a commit that the coordinator is about to store. `sender` is undefined for the program's own. */
  checkCommit(index: number, { offset }: StoredCommit, sender?: 'lent' | 'own principal', connection?: object): void {
    const { coordinator, time } = this.#world;
    const [progress, key] = [this.progress[index]!, this.keyOf(index)];
    const stored = coordinator.commits.get(key)?.offset;
    const fail = (what: string) => this.#world.fail(this.name, `Winnow's commit of ${offset} in ${index} ${what}`);
    progress.committedAtMs = time.nowMs;
    const kind = stored === undefined ? 'first commit' : stored === offset ? 'renewal' : 'lowered commit';
    this.#world.note(this.name, sender === undefined ? 'commit' : `${kind} (${sender})`, `${offset} in ${index}`);
    const isPrograms =
      progress.isProgramsCommit && (stored !== progress.firstCommit || connection === progress.committer);
    const { hasGrace, hasCatalogFailed } = this.#world;
    const mayBeOfReset = progress.isResetCommitted || (progress.wasOutOfRange && hasGrace && hasCatalogFailed);
    const isPending = coordinator.pending.has(key);
    if (sender !== undefined && (isPending || (kind === 'lowered commit' && isPrograms && !mayBeOfReset)))
      fail(isPending ? "overrules a transaction's commit" : `overwrites the program's ${stored}`);
    if (sender === 'own principal' && time.nowMs < progress.ownPrincipalAtMs + 1000) fail('is made twice');
    if (sender === 'own principal') progress.ownPrincipalAtMs = time.nowMs;
    if (sender === undefined) Object.assign(progress, { isProgramsCommit: true, committer: connection });
    else if (kind !== 'renewal') Object.assign(progress, { isProgramsCommit: false, firstCommit: offset });
  }
}
