/**
 * Reads one partition for a group, page by page, and stores the offset up to which all returned records are done
 * (docs/contract/catalog.md §3, §7).
 *
 * Invariants: the stored offset never exceeds `AckTracker.done`. A page is returned only if the group's policy (its
 * filter) is still the one that the reader joined with. A blocked partition throws only after its earlier records.
 */
import type { Page } from '../api/page.js';
import { RECORDS_TYPE } from '../api/record-types.js';
import type { StartInput } from '../api/scan-request.js';
import { AckTracker } from './ack-tracker.js';
import type { AutoRejoin } from './auto-rejoin.js';
import { backOffMs, type Connection, isRetryable } from './connection.js';
import {
  FilterExecutionError,
  FilterFaultError,
  FilterOversizedRecordError,
  PartitionLostError,
  PolicyChangedError,
  ReplyError,
  ServiceError,
  WinnowError,
} from './errors.js';
import { type GroupAddress, groupName, resolveLog, pathNamed, type StoredOffsets } from './group-address.js';
import { guardPage, type Judging, type LocalGuard } from './local-guard.js';
import { parsePage, type PagePolicy, type ScanPage } from './page.js';
import { checkReadMark, type ReadMark, readMarkOf } from './read-mark.js';

/** Where a group's reading begins: `next` is after its stored offset, or the first retained record. */
export type GroupStart = 'next' | StartInput;

/** A reader's limits for each page, and its local guard. */
export interface PageBudgets {
  readonly count: number;
  readonly maxExamined: number | undefined;
  readonly maxReplyBytes?: number;
  readonly largeRecords?: boolean;
  readonly idleIntervalMs: number;
  readonly localGuard: LocalGuard | undefined;
}

/** What every partition of a reader shares from the first page on. */
export interface JoinedPolicy extends Judging {
  policy?: PagePolicy;
  /** The group's name. It is looked up once if only the id was given. */
  name?: string;
  readonly requiresFilter: boolean;
  readonly autoRejoin: AutoRejoin | undefined;
  /** True once the reader has rejoined by itself. Nothing that was read under this policy is stored after that. */
  isOutdated: boolean;
  /** Tells the reader that the group has another policy by now. */
  noteChange(): void;
}

/** Timeout of a long poll. An idle consumer notices a change of its group after this time at the latest. */
const WAIT_MS = 10_000;

export class PartitionReading {
  readonly partitionId: number;
  readonly acks = new AckTracker();
  /** The partition isn't read again before this time on the connection's clock. */
  pausedUntilMs = 0;
  /** Why the last attempt to read failed, if it may succeed later. */
  retryableError: WinnowError | undefined;
  /** True if the last page reached the end of the visible records. */
  isAtEnd = false;
  /** The log's end offset, if the last read found nothing new and no long poll has ended since. */
  idleAt: number | undefined;
  /** True while a long poll waits for new records. The partition isn't read meanwhile. */
  isAwaited = false;
  /** The error that stops this partition but not the others, from when it is thrown until a read succeeds. */
  stuckAt: WinnowError | undefined;
  /** The member that holds the partition, unless it was assigned by hand. */
  member: string | undefined;
  /** True once that member no longer holds it. */
  isLost = false;
  private readonly connection: Connection;
  private readonly group: GroupAddress;
  private readonly budgets: PageBudgets;
  private readonly joined: JoinedPolicy;
  private origin: GroupStart;
  private continuation: string | undefined;
  /** Known from the first page that examined anything. */
  private nextOffset: number | undefined;
  private readMark: ReadMark | undefined;
  /** Thrown by the next read: the records before it were handed out first. */
  private blockedBy: WinnowError | undefined;
  private failures = 0;
  private handedOutOffset = -1;
  private storedOffset = -1;
  private storing: Promise<void> | undefined;

  constructor(
    partitionId: number,
    start: GroupStart,
    connection: Connection,
    group: GroupAddress,
    budgets: PageBudgets,
    joined: JoinedPolicy,
  ) {
    this.partitionId = partitionId;
    this.origin = start;
    this.connection = connection;
    this.group = group;
    this.budgets = budgets;
    this.joined = joined;
  }

  /** See {@link JoinedPolicy.isOutdated}. */
  get isOutdated(): boolean {
    return this.joined.isOutdated;
  }

  /** True if the program has got records that are not stored as done. */
  get awaitsAcks(): boolean {
    return !this.hasStored(this.handedOutOffset);
  }

  noteHandedOut(offset: number): void {
    this.handedOutOffset = Math.max(this.handedOutOffset, offset);
  }

  /**
   * Reads one page. Resolves to undefined after a temporary failure, or after storing the range of a page without
   * records. Other errors are thrown, and the partition then pauses for an idle interval.
   */
  async read(signal: AbortSignal): Promise<ScanPage | undefined> {
    const { blockedBy } = this;
    this.blockedBy = undefined;
    this.idleAt = undefined;
    try {
      if (blockedBy !== undefined) throw blockedBy;
      await this.passSkipped(signal);
      const page = await this.nextPage(signal);
      this.stuckAt = undefined;
      this.isAtEnd = page.stop === 'end_of_visible';
      this.retryableError = undefined;
      this.failures = 0;
      if (page.stop === 'end_of_visible' || page.examined === 0) this.rest(0);
      const blocked = blockingError(page);
      if (page.offsets.length > 0) {
        this.blockedBy = blocked;
        return page;
      }
      await this.store();
      if (blocked !== undefined) throw blocked;
      if (this.isAtEnd && page.examined === 0) this.idleAt = (page.frontier ?? -1) + 1;
      return undefined;
    } catch (error) {
      if (!isRetryable(error)) {
        if (isOfPartition(error)) this.stuckAt = error;
        if (this.isFixedByRejoin(error)) this.joined.noteChange();
        this.rest(0);
        throw error;
      }
      this.retryableError = error;
      this.rest(backOffMs(++this.failures, error));
      this.connection.noteRetry(error, this.failures);
      return undefined;
    }
  }

  /** Long poll: resolves when this idle partition or one of `others` may have a new record. It consumes none. */
  async awaitRecords(others: readonly PartitionReading[], signal: AbortSignal): Promise<void> {
    const more = {
      reply: 'count',
      max_examined: 1,
      diagnostic: true,
      wait_ms: WAIT_MS,
      wait_for: others.map(({ partitionId, idleAt }) => ({ partition_id: partitionId, offset: idleAt })),
    };
    await this.scanFrom({ offset: this.idleAt! }, signal, more);
  }

  /** Resolves once everything that is done now is stored. Concurrent calls share the next request. */
  async store(): Promise<void> {
    const wanted = this.acks.done ?? -1;
    while (!this.hasStored(wanted) && !this.isOutdated) {
      this.storing ??= this.sendDone().finally(() => (this.storing = undefined));
      await this.storing;
    }
  }

  hasStored(offset: number): boolean {
    return offset <= this.storedOffset;
  }

  /** Pauses reading for an idle interval, or for `leastMs` if that is longer. */
  rest(leastMs: number): void {
    this.pausedUntilMs = this.connection.timer.nowMs() + Math.max(this.budgets.idleIntervalMs, leastMs);
  }

  /** Returns where to continue after a rejoin: at the first record that isn't done, or at the original start. */
  restart(): GroupStart {
    const { done, unfinished } = this.acks;
    if (this.origin === 'next') return this.origin;
    if (done !== undefined) return { offset: done + 1 };
    // Prefer an offset: `last` may mean another record by now, and a continuation is valid for only one policy.
    const offset = unfinished ?? this.nextOffset;
    return offset === undefined ? this.origin : { offset };
  }

  /** True if rejoining fixes the error. A conflict before the first page, or without a continuation, would recur. */
  private isFixedByRejoin(error: unknown): boolean {
    if (!(error instanceof PolicyChangedError) || this.joined.policy === undefined) return false;
    return this.continuation !== undefined || !(error.cause instanceof ServiceError);
  }

  /** Moves past the record that stops this partition, if the group has skipped it. */
  private async passSkipped(signal: AbortSignal): Promise<void> {
    const { stuckAt } = this;
    if (!(stuckAt instanceof FilterExecutionError)) return;
    const path = `${pathNamed(this.group, await this.name())}/offsets`;
    const { offsets } = await this.connection.ask<StoredOffsets>({ path, signal });
    const stored = offsets.find(({ partition_id }) => partition_id === this.partitionId)?.offset ?? -1;
    // A reader that replays old records is always behind the stored offset, so only an exact match is a skip.
    if (this.origin === 'next' ? stored < stuckAt.offset : stored !== stuckAt.offset) return;
    this.continuation = undefined;
    this.nextOffset = stuckAt.offset + 1;
  }

  /** One page of the service, checked, with its records noted as unfinished. */
  private async nextPage(signal: AbortSignal): Promise<ScanPage> {
    const { partitionId, nextOffset } = this;
    const wire = await this.scan(signal);
    const page = parsePage(wire, { partitionId, generation: this.group.generation, from: nextOffset });
    if (page.examined > 0 && page.safeAckOffset === undefined) {
      throw new ReplyError(`The service sent a page for partition ${partitionId} without a safe_ack_offset.`);
    }
    await checkPolicy(page.policy, this.joined, this.group);
    const { localGuard } = this.budgets;
    if (localGuard !== undefined) await guardPage(localGuard, page, this.joined, this.connection, this.group);
    const partitionAddress = {
      stream: this.group.stream,
      topic: this.group.topic,
      group: await this.name(),
      partitionId,
    };
    if (page.skippedOffsets !== undefined)
      this.connection.noteSkipped({ ...partitionAddress, count: page.skippedOffsets });
    if (page.leftOut !== undefined) this.connection.noteLeftOut({ ...partitionAddress, counts: page.leftOut });
    for (const hint of wire.hints ?? []) this.connection.noteWarning(hint);
    this.continuation = page.continuation;
    this.readMark = readMarkOf(wire) ?? this.readMark;
    this.nextOffset = page.nextScanOffset ?? nextOffset;
    if (this.origin === 'last' && this.nextOffset === undefined && page.stop === 'end_of_visible') {
      // The log is empty, so every future record is wanted. The continuation would skip to the last of them.
      this.origin = 'first';
      this.continuation = undefined;
    }
    if (page.safeAckOffset !== undefined)
      this.acks.add(page.offsets, page.safeAckOffset, page.logMark ?? page.logIdentity);
    return page;
  }

  private async scan(signal: AbortSignal): Promise<Page> {
    const { continuation, nextOffset } = this;
    if (continuation !== undefined) {
      try {
        return await this.scanFrom({ continue: continuation }, signal);
      } catch (error) {
        // Continuations are signed, and the service may have restarted with another key. An offset works too, but is
        // slower.
        if (!(error instanceof WinnowError && error.code === 'invalid_request')) throw error;
      }
      await this.checkUnstored(signal);
    }
    return this.scanFrom(nextOffset === undefined ? this.origin : { offset: nextOffset }, signal);
  }

  /** Throws `source_changed` if the log has lost records that were read but whose offset isn't stored yet. */
  private async checkUnstored(signal: AbortSignal): Promise<void> {
    const { readMark } = this;
    if (readMark === undefined || this.hasStored(readMark.offset)) return;
    const again = await this.scanFrom({ offset: readMark.offset }, signal, { max_examined: 1 });
    // Check the policy first: resetting the group is the fix for a truncated log, and a reset changes the policy.
    await checkPolicy(again.policy, this.joined, this.group);
    checkReadMark(readMark, again);
  }

  private async scanFrom(start: GroupStart, signal: AbortSignal, more?: object): Promise<Page> {
    const { stream, topic, generation, isolation } = this.group;
    const { store, broker } = await resolveLog(this.connection, this.group, signal);
    const group = await this.name();
    const { count, maxExamined, maxReplyBytes, largeRecords } = this.budgets;
    const body = {
      v: 1,
      source: { stream, topic, generation },
      partition_id: this.partitionId,
      store,
      broker,
      isolation,
      filters: [{ id: 'group', group }],
      start,
      count,
      max_examined: maxExamined,
      max_reply_bytes: maxReplyBytes,
      large_records: largeRecords,
      min_catalog_position: this.connection.minCatalogPositions.get(pathNamed(this.group, group)),
      ...more,
    };
    const accept = `${RECORDS_TYPE}, application/json;q=0.9`;
    return asPolicyChange(this.connection.ask<Page>({ method: 'POST', path: '/v1/scan', body, signal }, accept));
  }

  private async name(): Promise<string> {
    return (this.joined.name ??= await groupName(this.connection, this.group));
  }

  private async sendDone(): Promise<void> {
    const offset = this.acks.done!;
    const { mode, digest, group_id, policy_generation } = this.joined.policy!;
    const { generation } = this.group;
    const body = {
      partition_id: this.partitionId,
      offset,
      generation,
      group_id,
      policy_generation,
      mode,
      digest,
      log_identity: this.acks.logIdentity,
      member: this.member,
    };
    const path = `${pathNamed(this.group, await this.name())}/acks`;
    // Retrying is safe, because the stored offset never goes back.
    const reply = this.connection.sendWithRetries({ method: 'POST', path, body }).catch((cause: unknown) => {
      if (!(cause instanceof ServiceError && cause.problem.field === '/member')) throw cause;
      this.isLost = true;
      throw new PartitionLostError(this.partitionId, { cause });
    });
    try {
      await asPolicyChange(reply);
      this.storedOffset = offset;
    } catch (error) {
      if (error instanceof PolicyChangedError) this.joined.noteChange();
      if (!this.isOutdated) throw error;
    }
  }
}

/** True for an error that says nothing about the group's other partitions. */
function isOfPartition(error: unknown): error is WinnowError {
  if (!(error instanceof WinnowError)) return false;
  if (error instanceof FilterExecutionError) return true;
  if (['source_corrupt', 'source_changed', 'too_large'].includes(error.code)) return true;
  const field = error instanceof ServiceError ? (error.problem.field ?? '') : '';
  // The next records are in tiered storage, or in a batch of an unknown version or compression.
  if (error.code === 'unsupported' && (field === '/start' || field.startsWith('/segments/'))) return true;
  return field === '/store' || field === '/partition_id';
}

/** Returns the error that blocks the partition after this page, if any. */
function blockingError({ partitionId, stop, fault }: ScanPage): WinnowError | undefined {
  const { offset = -1, reason = stop, bytes } = fault ?? {};
  if (stop === 'fault') return new FilterFaultError({ ...fault, partitionId, offset, reason });
  if (stop === 'oversized_record') return new FilterOversizedRecordError({ partitionId, offset, bytes });
  if (stop !== 'corrupt') return undefined;
  const { segment, position, offset_before: before } = fault ?? {};
  const after = before === undefined ? '' : `, after offset ${before}`;
  const message = `Partition ${partitionId} is damaged at byte ${position} of segment ${segment}${after}. Check the file with winnow inspect.`;
  return new WinnowError('source_corrupt', message);
}

/** Adopts the first page's policy for the reader, and refuses later pages that have a different one. */
async function checkPolicy(policy: PagePolicy, joined: JoinedPolicy, { group }: GroupAddress): Promise<void> {
  const { group_id, policy_generation, mode, digest } = policy;
  if (group_id === undefined || policy_generation === undefined || mode === undefined) {
    throw new ReplyError("The service sent a page without the group's policy.");
  }
  if (typeof group === 'number' && group !== group_id) {
    throw new PolicyChangedError(
      `Group ${group} was recreated and now has the id ${group_id}. Read it by that id or by its name.`,
    );
  }
  if (joined.requiresFilter && mode === 'unfiltered') {
    throw new PolicyChangedError(`Group ${group} has no filter. Give it one, or leave out requireFilter.`);
  }
  await joined.autoRejoin?.accept(policy);
  const first = (joined.policy ??= policy);
  if (
    first.group_id !== group_id ||
    first.policy_generation !== policy_generation ||
    first.mode !== mode ||
    first.digest !== digest
  ) {
    throw new PolicyChangedError("The group's policy changed after this reader joined. Call rejoin() to continue.");
  }
}

/** Converts a `conflict` on a read or acknowledgment, which means that the group's policy or identity changed. */
async function asPolicyChange<T>(reply: Promise<T>): Promise<T> {
  try {
    return await reply;
  } catch (error) {
    if (!(error instanceof ServiceError && error.code === 'conflict')) throw error;
    const advice = "Call rejoin() to go on from the stored offset with the group's current filter.";
    throw new PolicyChangedError(`${error.message} ${advice}`, { cause: error });
  }
}
