/**
 * A consumer's or reader's membership in its group, from joining to leaving (docs/contract/catalog.md §4). It sends
 * heartbeats in the background, and opens and drops the reader's partitions as the service assigns them.
 *
 * A record is "in hand" while the application is handling it. Invariants:
 * - A partition is released only after its record in hand is handled and its offset is stored. An application that
 *   acknowledges manually gets one lease period to do so.
 * - No record is delivered after the lease may have expired. The lease counts from when its heartbeat was sent, so it
 *   expires here before it expires in the service.
 * - The membership ends if the application hasn't read for `maxPollIntervalMs`. A record in hand is not stored.
 */
import { HEARTBEATS_PER_LEASE } from '../core/limits/catalog-limits.js';
import type { Assignment } from '../api/members.js';
import { newOperationId } from './change.js';
import { backOffMs, type Connection, isRetryable } from './connection.js';
import { PartitionLostError, type WinnowError } from './errors.js';
import { type GroupAddress, groupPath, resolveLog } from './group-address.js';
import type { PartitionReading } from './partition-reading.js';
import { type GiveUpHandler, giveUpWarningFor, type PollLimit } from './poll-limit.js';
import type { WinnowRecord } from './record.js';

/** What a membership needs of the reader whose partitions it manages. */
export interface PartitionHolder {
  /** Called after each heartbeat with the partitions that are new, if any. */
  grant(partitionIds: readonly number[], member: string): void;
  drop(partitionId: number): PartitionReading;
  /** True if the program has yet to acknowledge records that it got from this partition. */
  awaitsAcks(partitionId: number): boolean;
  /** Wakes a waiting read, so that it checks the membership again. */
  wake(): void;
}

export class Membership {
  /** An error that retrying can't fix. The next read throws it. */
  failure: unknown;
  /** Why the last heartbeat failed, if a later one may succeed. */
  heartbeatError: WinnowError | undefined;
  /** Set once `maxPollIntervalMs` is exceeded. Resolves when the member has left and `onGiveUp` has run. */
  givingUp: Promise<void> | undefined;
  /** How many of the consumer's loops use this membership. */
  loops = 0;
  /** When a reader's last read ended, or infinity during a read. `maxPollIntervalMs` counts from then. */
  readEndedAtMs: number = Number.POSITIVE_INFINITY;
  private readonly connection: Connection;
  private readonly group: GroupAddress;
  private readonly reader: PartitionHolder;
  private readonly leaseMs: number;
  private readonly member = newOperationId();
  /** Each partition's state. `wanted`: release it once its record is handled. A promise: its offset is being stored. */
  private readonly held = new Map<number, 'reading' | 'wanted' | Promise<void>>();
  /** When each `wanted` partition is released, even if acknowledgments are still missing. */
  private readonly dueAtMs = new Map<number, number>();
  /** The time when the application got each record, or infinity once it has asked for the next. */
  private readonly inHand = new Map<WinnowRecord, number>();
  private readonly beating: Promise<void>;
  private readonly watching = new AbortController();
  private waking = new AbortController();
  private path: string | undefined;
  private leaseEndsAtMs = Number.NEGATIVE_INFINITY;
  private partitionCount: number | undefined;
  /** When to warn that the member has no partitions. Undefined while it has some, and infinity after the warning. */
  private warnsAtMs: number | undefined;
  private leaving: Promise<void> | undefined;

  constructor(
    connection: Connection,
    group: GroupAddress,
    reader: PartitionHolder,
    leaseMs: number,
    limit?: PollLimit,
  ) {
    this.connection = connection;
    this.group = group;
    this.reader = reader;
    this.leaseMs = leaseMs;
    this.beating = this.sendHeartbeats().catch((error: unknown) => this.fail(error));
    if (limit !== undefined) void this.enforcePollLimit(limit);
  }

  private get hasLease(): boolean {
    return this.connection.timer.nowMs() < this.leaseEndsAtMs;
  }

  get isHandling(): boolean {
    return this.inHand.size > 0;
  }

  get isOver(): boolean {
    return this.leaving !== undefined;
  }

  /**
   * False if the partition is moving to another member, or if half the lease has passed. A run of synchronous handlers
   * must then pause, because it blocks the event loop and so the heartbeats.
   */
  mayHandOut(partitionId: number): boolean {
    const isFresh = this.connection.timer.nowMs() < this.leaseEndsAtMs - this.leaseMs / 2;
    return isFresh && this.held.get(partitionId) === 'reading';
  }

  /** Keeps the record's partition until {@link end}. Returns false if the record may not be handed out. */
  begin(record: WinnowRecord): boolean {
    if (!this.mayHandOut(record.partitionId)) return false;
    this.inHand.set(record, this.connection.timer.nowMs());
    return true;
  }

  /** Stops counting the record against `maxPollIntervalMs`, since the application has asked for the next one. */
  noteReturn(record: WinnowRecord): void {
    if (this.inHand.has(record)) this.inHand.set(record, Number.POSITIVE_INFINITY);
  }

  end(record: WinnowRecord): void {
    this.inHand.delete(record);
    if (this.held.get(record.partitionId) === 'wanted') this.releaseIfIdle(record.partitionId);
  }

  /** Releases the partitions that others wait for, unless the program still needs them. */
  handOver(): void {
    for (const partitionId of this.dueAtMs.keys()) this.releaseIfIdle(partitionId);
  }

  /** Stores finished offsets and frees all partitions. Never throws: if the service is down, the lease expires. */
  leave(): Promise<void> {
    return (this.leaving ??= this.releaseAll());
  }

  /** Enforces `maxPollIntervalMs` with one timer, which sleeps until the earliest time it could be exceeded. */
  private async enforcePollLimit({ ms, onGiveUp = giveUpWarningFor(this.group, ms) }: PollLimit): Promise<void> {
    const { timer } = this.connection;
    while (!this.isOver) {
      const nowMs = timer.nowMs();
      const sinceMs = earliest([nowMs, this.readEndedAtMs, ...this.inHand.values()]);
      const leftMs = sinceMs + ms - nowMs;
      if (leftMs > 0) await timer.sleep(leftMs, this.watching.signal);
      else this.givingUp = this.giveUp(onGiveUp).catch((error: unknown) => this.fail(error));
    }
  }

  private async giveUp(onGiveUp: GiveUpHandler): Promise<void> {
    const partitionIds = [...this.held.keys()].toSorted((a, b) => a - b);
    await this.leave();
    await onGiveUp(partitionIds);
  }

  private async releaseAll(): Promise<void> {
    this.watching.abort();
    this.inHand.clear();
    for (const partitionId of this.held.keys()) this.releaseNow(partitionId);
    this.waking.abort();
    // A heartbeat that arrived after the leave would join the group again.
    await this.beating;
    await Promise.all([...this.held.values()].filter((state) => typeof state !== 'string'));
    if (this.path !== undefined) await this.send('leave', {}).catch(() => undefined);
  }

  private async sendHeartbeats(): Promise<void> {
    const { timer } = this.connection;
    const { generation } = this.group;
    let failures = 0;
    for (let sequence = 0; this.leaving === undefined; sequence++) {
      this.waking = new AbortController();
      const sentAtMs = timer.nowMs();
      const body = { sequence, held: [...this.held.keys()], lease_ms: this.leaseMs, generation };
      let waitMs: number;
      try {
        const log = await resolveLog(this.connection, this.group);
        if (this.leaving !== undefined) return;
        const assignment = await this.send<Assignment>('heartbeat', { ...body, ...log });
        if (this.leaving !== undefined) return;
        this.applyAssignment(assignment);
        this.leaseEndsAtMs = sentAtMs + this.leaseMs;
        this.heartbeatError = undefined;
        failures = 0;
        waitMs = assignment.heartbeat_ms;
      } catch (error) {
        if (!isRetryable(error)) throw error;
        this.heartbeatError = error;
        waitMs = this.hasLease ? this.leaseMs / HEARTBEATS_PER_LEASE : backOffMs(++failures, error);
        this.connection.noteRetry(error, failures);
      }
      const untilDueMs = earliest([...this.dueAtMs.values()]) - timer.nowMs();
      await timer.sleep(Math.min(waitMs, Math.max(untilDueMs, 0)), this.waking.signal);
      this.handOver();
    }
  }

  private applyAssignment({ partitions, lost, partition_count }: Assignment): void {
    for (const partitionId of lost) {
      if (typeof this.held.get(partitionId) !== 'string') continue;
      this.reader.drop(partitionId);
      this.forget(partitionId);
    }
    const assigned = new Set(partitions);
    for (const partitionId of this.held.keys()) if (!assigned.has(partitionId)) this.releaseIfIdle(partitionId);
    const granted = [...assigned].filter((partitionId) => !this.held.has(partitionId));
    for (const partitionId of granted) this.held.set(partitionId, 'reading');
    this.reader.grant(granted, this.member);
    this.warnIfIdle(partition_count);
  }

  /** A new member has no partitions until others hand some over, so that is only worth a warning after a lease. */
  private warnIfIdle(partitionCount: number | undefined): void {
    const { stream, topic, group } = this.group;
    if (partitionCount === 0 && this.partitionCount !== 0) {
      console.warn(`winnow: Topic ${stream}/${topic} doesn't exist or has no partitions. Waiting.`);
    }
    this.partitionCount = partitionCount;
    const nowMs = this.connection.timer.nowMs();
    this.warnsAtMs = this.held.size > 0 || partitionCount === 0 ? undefined : (this.warnsAtMs ?? nowMs + this.leaseMs);
    if (this.warnsAtMs === undefined || nowMs < this.warnsAtMs) return;
    this.warnsAtMs = Number.POSITIVE_INFINITY;
    console.warn(`winnow: A member of group ${stream}/${topic}/${group} has no partitions. It waits for a free one.`);
  }

  private releaseIfIdle(partitionId: number): void {
    if (typeof this.held.get(partitionId) !== 'string') return;
    this.held.set(partitionId, 'wanted');
    if ([...this.inHand.keys()].some((record) => record.partitionId === partitionId)) return;
    const nowMs = this.connection.timer.nowMs();
    const dueAtMs = this.dueAtMs.get(partitionId) ?? nowMs + this.leaseMs;
    if (nowMs < dueAtMs && this.reader.awaitsAcks(partitionId)) this.dueAtMs.set(partitionId, dueAtMs);
    else this.releaseNow(partitionId);
  }

  private releaseNow(partitionId: number): void {
    if (typeof this.held.get(partitionId) !== 'string') return;
    this.dueAtMs.delete(partitionId);
    this.held.set(partitionId, this.release(this.reader.drop(partitionId)));
  }

  private async release(partition: PartitionReading): Promise<void> {
    for (;;) {
      try {
        await partition.store();
      } catch (error) {
        if (isRetryable(error) && this.leaving === undefined) continue;
        if (!isRetryable(error) && !(error instanceof PartitionLostError)) this.fail(error);
      }
      return this.forget(partition.partitionId);
    }
  }

  /** Tells the service at once that the partition is free. */
  private forget(partitionId: number): void {
    this.held.delete(partitionId);
    this.dueAtMs.delete(partitionId);
    this.waking.abort();
  }

  private fail(error: unknown): void {
    this.failure ??= error;
    this.reader.wake();
  }

  private async send<T>(route: 'heartbeat' | 'leave', body: object): Promise<T> {
    this.path ??= await groupPath(this.connection, this.group);
    const path = `${this.path}/members/${route}`;
    // Give up on a silent connection while the lease still has time for another attempt. A member without partitions
    // waits longer: the service asks the broker before it answers, and gives up on a silent one only after 5 s.
    const silenceMs = route === 'heartbeat' && this.held.size === 0 ? this.leaseMs : this.leaseMs / 2;
    return this.connection.ask<T>({ method: 'POST', path, body: { member: this.member, ...body }, silenceMs });
  }
}

function earliest(timesMs: readonly number[]): number {
  return timesMs.reduce((first, atMs) => Math.min(first, atMs), Number.POSITIVE_INFINITY);
}
