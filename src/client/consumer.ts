/**
 * Reads a group and stores its progress automatically (docs/contract/clients.md §4).
 *
 * A record counts as handled when the application has got it and asks for more, or when its handler returns. If an
 * error or a `break` interrupts the handling, the record is delivered again, even by the same consumer.
 *
 * Invariant: no record is stored as done before the application has handled it.
 */
import type { PolicyChangeHandler } from './auto-rejoin.js';
import { isRetryable } from './connection.js';
import { ClosedError, WinnowError } from './errors.js';
import type { LocalGuard } from './local-guard.js';
import type { Membership } from './membership.js';
import type { ScanPage } from './page.js';
import {
  integer,
  leaseOf,
  type MemberOptions,
  pollLimitOf,
  type ReaderBuilder,
  refuseOption,
  type Start,
} from './reader-builder.js';
import type { GroupReader } from './reader.js';
import type { WinnowRecord } from './record.js';
import { type CountInFlight, withRepeatedReads } from './repeated-reads.js';
import { type PartitionErrorHandler, StuckPartitions, warningFor } from './stuck-partitions.js';
import type { Timer } from './timer.js';
import { type OptionNames, warnOfUnknownOptions } from './unknown-options.js';

/** When handled records are stored as done. All but `disabled` also store when the consumer is closed. */
export type CommitPolicy =
  | { readonly when: 'polling' | 'each' | 'all' | 'disabled' }
  | { readonly when: 'interval'; readonly ms: number }
  | { readonly when: 'every'; readonly records: number };

export const Commit = {
  /** Before the next batch is asked for. */
  polling: { when: 'polling' },
  /** `ms` after a record was handled, together with all records handled in the meantime. */
  interval: (ms: number): CommitPolicy => ({ when: 'interval', ms: integer('interval', ms, 1) }),
  /** After each record. */
  each: { when: 'each' },
  /** After this many records. */
  every: (records: number): CommitPolicy => ({ when: 'every', records: integer('every', records, 1) }),
  /** As soon as all records of a batch are handled. */
  all: { when: 'all' },
  /** Only by `commit(record)`. */
  disabled: { when: 'disabled' },
} as const satisfies Record<string, CommitPolicy | ((given: number) => CommitPolicy)>;

export interface ConsumerOptions extends MemberOptions {
  /** Partitions to read, at least one. Without them, the consumer joins the group as a member and gets its share. */
  readonly partitions?: readonly number[];
  /** Maximum number of records in one batch. Default 100. */
  readonly batchLength?: number;
  /** Maximum number of records to examine for one batch. Default: `batchLength` if given, else the service's. */
  readonly maxExamined?: number;
  /** Maximum stored bytes in one batch. Default 1 MiB, at most 8 MiB. */
  readonly maxReplyBytes?: number;
  /** Whether a larger record comes in a batch of its own. Default true, unless `maxReplyBytes` is set. */
  readonly largeRecords?: boolean;
  /** Called when a partition can't go on. The consumer reads the others and keeps trying it, unless this throws. */
  readonly onPartitionError?: PartitionErrorHandler;
  /**
   * Goes on after the stored offsets when the group's filter is changed or released, or the group is reset. A function
   * hears of each change, and `true` prints a warning. By default the consumer throws `PolicyChangedError`.
   */
  readonly autoRejoin?: boolean | PolicyChangeHandler;
  /** If true, throws `PolicyChangedError` instead of reading a group that has no filter. */
  readonly requireFilter?: boolean;
  /** A {@link Commit} policy, or the name of one without arguments, such as `'each'`. Default `polling`. */
  readonly commit?: CommitPolicy | 'polling' | 'each' | 'all' | 'disabled';
  /** `false` means `commit: 'disabled'`, as in other clients. If both are given, `commit` counts. */
  readonly autoCommit?: boolean;
  /** Default `next`. Any other start needs `partitions`. */
  readonly start?: Start | 'next' | 'first' | 'last';
  /** Checks every record against the filter again, in this process. */
  readonly localGuard?: LocalGuard;
}

const OPTIONS: OptionNames<ConsumerOptions> = {
  partitions: true,
  leaseMs: true,
  maxPollIntervalMs: true,
  onGiveUp: true,
  batchLength: true,
  maxExamined: true,
  maxReplyBytes: true,
  largeRecords: true,
  onPartitionError: true,
  autoRejoin: true,
  requireFilter: true,
  commit: true,
  autoCommit: true,
  start: true,
  localGuard: true,
};

/** A record that a loop has yielded, and that doesn't count as handled yet. */
interface Yielded {
  readonly record: WinnowRecord;
  readonly endsBatch: boolean;
  readonly onTheirWay: CountInFlight;
}

const BATCH_LENGTH_DEFAULT = 100;
/** How often a waiting consumer checks its lease and any failure of background work. */
const CHECK_MS = 100;

/** Checks the `commit` option at run time, because an unknown policy would silently store nothing. */
function policyOf(commit: NonNullable<ConsumerOptions['commit']>): CommitPolicy {
  const policy: CommitPolicy | undefined = typeof commit === 'string' ? Commit[commit] : commit;
  switch (policy?.when) {
    case 'polling':
    case 'each':
    case 'all':
    case 'disabled':
      return policy;
    case 'interval':
      return Commit.interval(policy.ms);
    case 'every':
      return Commit.every(policy.records);
    default:
      return refuseOption(
        'commit',
        "'polling', 'each', 'all', 'disabled', Commit.interval(ms) or Commit.every(records)",
        commit,
      );
  }
}

/** Returns the policy that `commit` and `autoCommit` ask for. Warns if `autoCommit` has no effect. */
function chosenPolicy({ commit, autoCommit }: ConsumerOptions): CommitPolicy {
  const implied = autoCommit === false ? Commit.disabled : Commit.polling;
  const policy = commit === undefined ? implied : policyOf(commit);
  if (autoCommit !== undefined && autoCommit !== (policy.when !== 'disabled')) {
    console.warn(
      `winnow: consumer() ignores autoCommit, and uses the commit mode '${policy.when}'. ` +
        'Give either commit, or autoCommit as true or false.',
    );
  }
  return policy;
}

export class Consumer implements AsyncIterable<WinnowRecord> {
  private readonly reader: GroupReader;
  private readonly timer: Timer;
  private readonly policy: CommitPolicy;
  private readonly stuck: StuckPartitions;
  private readonly leaseMs: number;
  /** Undefined if the partitions were assigned by hand. */
  private readonly join: (() => Membership) | undefined;
  private membership: Membership | undefined;
  /** The running loops, and how many of them belong to `run`. */
  private loops = 0;
  private runs = 0;
  /** Aborts when the last loop of a closed consumer has ended. */
  private readonly ended = new AbortController();
  /** Batches of records that interrupted loops didn't handle. They are delivered again first. */
  private unhandled: (readonly WinnowRecord[])[] = [];
  private unstored = 0;
  private isClosed = false;
  private hasWarnedOfOverlap = false;
  /** The pending commit of the `interval` policy. If it fails, the next read throws the error. */
  private interval: Promise<void> | undefined;
  private failure: unknown;
  private readonly closing = new AbortController();

  constructor(reading: ReaderBuilder, timer: Timer, options: ConsumerOptions) {
    warnOfUnknownOptions('consumer()', options, OPTIONS);
    const {
      partitions,
      batchLength = BATCH_LENGTH_DEFAULT,
      maxExamined = options.batchLength,
      onPartitionError = partitions === undefined ? warningFor(reading.group) : undefined,
      autoRejoin = false,
      start = { kind: 'next' },
    } = options;
    if (options.localGuard !== undefined) reading.localGuard(options.localGuard);
    reading.start(start).count(batchLength);
    if (maxExamined !== undefined) reading.maxExamined(maxExamined);
    if (options.maxReplyBytes !== undefined) reading.maxReplyBytes(options.maxReplyBytes);
    if (options.largeRecords !== undefined) reading.largeRecords(options.largeRecords);
    if (options.requireFilter) reading.requireFilter();
    if (autoRejoin !== false) reading.autoRejoin(autoRejoin === true ? undefined : autoRejoin);
    this.leaseMs = leaseOf(options.leaseMs);
    if (partitions === undefined) {
      ({ reader: this.reader, join: this.join } = reading.buildShared(this.leaseMs, pollLimitOf(options)));
    } else {
      for (const name of ['leaseMs', 'maxPollIntervalMs'] as const) {
        if (options[name] !== undefined) refuseOption(name, 'left out when partitions are given', options[name]);
      }
      const named = [...partitions];
      if (named.length === 0) refuseOption('partitions', 'at least one partition, or left out', named);
      for (const partitionId of named) reading.partition(partitionId);
      this.reader = reading.build();
    }
    this.timer = timer;
    this.policy = chosenPolicy(options);
    this.stuck = new StuckPartitions(timer, onPartitionError);
  }

  /**
   * Every record, until the consumer is closed. A member is in its group only while a loop runs. After a `next()` that
   * lost a race with a timeout, the following call gets its record, and `return()` ends its wait.
   */
  [Symbol.asyncIterator](): AsyncGenerator<WinnowRecord, void, void> {
    const ending = new AbortController();
    const storesByItself = this.policy.when !== 'disabled';
    return withRepeatedReads(this.loop(ending.signal), this.reader.connection, {
      ending,
      // Never guess that several tasks share the iterator: a wrong guess would commit an unhandled record.
      hasTasks: () => false,
      isLossFinal: storesByItself,
      onReceived: (_, isOvertaken) =>
        isOvertaken && (storesByItself ? this.warnOfOverlap() : this.reader.noteOverlap()),
    });
  }

  /**
   * Hands every record to `handler`, one after another, until the consumer is closed; an aborted `signal` closes it.
   * Throws what a handler throws.
   */
  async run(handler: (record: WinnowRecord) => Promise<void> | void, signal?: AbortSignal): Promise<void> {
    let closed: Promise<void> | undefined;
    const stop = (): void => {
      closed = this.close();
      // It is awaited below, which throws any error.
      closed.catch(() => undefined);
    };
    if (signal?.aborted === true) stop();
    signal?.addEventListener('abort', stop, { once: true });
    this.runs++;
    try {
      for await (const record of this) await handler(record);
    } finally {
      this.runs--;
      signal?.removeEventListener('abort', stop);
    }
    await closed;
  }

  /** Stores this record and everything before it in its partition as done. */
  async commit(record: WinnowRecord): Promise<void> {
    if (record === undefined || record === null)
      throw new WinnowError(
        'invalid_request',
        'commit() needs a record: the last one that you have handled in its partition.',
      );
    await this.reader.ackThrough(record);
  }

  /** Joins the group again after its policy changed: everything that was not stored comes again. */
  rejoin(): void {
    this.reader.rejoin();
    this.unhandled = [];
    this.failure = undefined;
  }

  /** Stops reading and stores what was handled. A record that is still being handled is stored when it is done. */
  async close(): Promise<void> {
    this.isClosed = true;
    this.closing.abort();
    await this.interval;
    await this.reader.close().finally(() => this.leave());
  }

  /** {@link close}, by its name in LaserData's SDK. */
  shutdown(): Promise<void> {
    return this.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async *loop(ending: AbortSignal): AsyncGenerator<WinnowRecord, void, CountInFlight> {
    if (this.isClosed) return;
    this.loops++;
    let joined = this.enter();
    const over = new AbortController();
    const yielded: Yielded[] = [];
    try {
      while (!this.isClosed) {
        if (joined?.givingUp === undefined) yield* this.yieldBatch(await this.nextBatch(over.signal), yielded);
        else joined = await this.rejoinAfterPollLimit(joined);
        await this.noteHandled(yielded);
        if (ending.aborted) return;
      }
    } finally {
      this.unhandled = [...this.stillToHandle(yielded.map(({ record }) => record)), ...this.unhandled];
      over.abort();
      if (--this.loops === 0 && this.isClosed) this.ended.abort();
      if (joined !== undefined && --joined.loops === 0) await joined.leave();
    }
  }

  /** Registers a loop with the group membership. The first loop joins the group. */
  private enter(): Membership | undefined {
    if (this.membership?.isOver !== false) this.membership = this.join?.();
    if (this.membership !== undefined) this.membership.loops++;
    return this.membership;
  }

  /** Joins the group again after the membership ended because `maxPollIntervalMs` was exceeded. */
  private async rejoinAfterPollLimit(ended: Membership): Promise<Membership | undefined> {
    await ended.givingUp;
    if (ended.failure !== undefined) throw ended.failure;
    return this.isClosed ? undefined : this.enter();
  }

  /** Leaves the group on `close()`. If a record is still being handled, its loop leaves the group when it ends. */
  private async leave(): Promise<void> {
    const { membership } = this;
    if (membership?.isHandling !== true) return membership?.leave();
    // Unlike `run`, an iterator's owner may never call `next()` again. Give it one lease to finish its record.
    if (this.runs === 0) void this.timer.sleep(this.leaseMs, this.ended.signal).then(() => membership.leave());
  }

  /** Yields a batch while this consumer holds its partition. After a rejoin or rebalance, the rest is read again. */
  private async *yieldBatch(
    batch: readonly WinnowRecord[],
    yielded: Yielded[],
  ): AsyncGenerator<WinnowRecord, void, CountInFlight> {
    const { reader, membership } = this;
    let passed = 0;
    try {
      for (const record of batch) {
        if (this.isClosed || !reader.holds(record)) return;
        if (membership?.begin(record) === false) {
          return await this.timer.sleep(CHECK_MS, this.closing.signal);
        }
        try {
          const onTheirWay = yield record;
          membership?.noteReturn(record);
          yielded.push({ record, endsBatch: ++passed === batch.length, onTheirWay });
          await this.noteHandled(yielded);
        } finally {
          membership?.end(record);
        }
      }
    } finally {
      this.unhandled = [...this.unhandled, ...this.stillToHandle(batch.slice(passed))];
    }
  }

  /** Returns those of the records that this consumer must hand out again, as one batch or none. */
  private stillToHandle(records: readonly WinnowRecord[]): WinnowRecord[][] {
    const rest = records.filter((record) => this.reader.holds(record) && !this.reader.hasStored(record));
    return rest.length > 0 ? [rest] : [];
  }

  /** Returns no records if none came in time, so that a failure in the background is soon noticed. */
  private async nextBatch(loopEnded: AbortSignal): Promise<readonly WinnowRecord[]> {
    this.throwFailure();
    if (this.policy.when === 'polling') await this.store();
    const unhandled = this.unhandled.shift();
    if (unhandled !== undefined) return unhandled;
    try {
      const page: ScanPage | undefined = await this.reader.takePage(CHECK_MS);
      if (page === undefined) this.reader.awaitRecords(loopEnded);
      return page?.records ?? [];
    } catch (error) {
      if (error instanceof ClosedError || isRetryable(error)) return [];
      const { partitions } = this.reader;
      const stuck = partitions.find(({ stuckAt }) => stuckAt === error);
      if (stuck === undefined || !(error instanceof WinnowError)) throw error;
      // A record can be skipped only after everything before it is stored.
      await this.store();
      if (!stuck.isOutdated) await this.stuck.note(stuck, error, partitions);
      return [];
    }
  }

  /**
   * Marks yielded records as handled, except for as many as may still be on their way to the program. If a program
   * calls `next()` several times at once, its second call doesn't mean that the first record is handled.
   */
  private async noteHandled(yielded: Yielded[]): Promise<void> {
    while (yielded.length > (yielded[0]?.onTheirWay() ?? 0)) await this.markHandled(yielded.shift()!);
  }

  private warnOfOverlap(): void {
    if (this.hasWarnedOfOverlap) return;
    this.hasWarnedOfOverlap = true;
    console.warn(
      "winnow: A consumer's reads overlap, so several may get one record, and it may be stored while a task has it. " +
        'For several tasks, use a reader and ack(). For a timeout, race the promise of next() itself.',
    );
  }

  private async markHandled({ record, endsBatch }: Yielded): Promise<void> {
    const { policy } = this;
    if (!this.reader.holds(record)) return;
    if (policy.when === 'disabled') {
      if (endsBatch && this.reader.isPausedAt(record))
        console.warn(`winnow: Partition ${record.partitionId} pauses until you call commit(). Call it more often.`);
      return;
    }
    this.reader.finish(record);
    this.unstored++;
    if (policy.when === 'interval') this.interval ??= this.storeAfter(policy.ms);
    const isDue =
      policy.when === 'each' ||
      (policy.when === 'every' && this.unstored >= policy.records) ||
      (policy.when === 'all' && endsBatch);
    if (isDue || this.isClosed) await this.store();
  }

  /** Stores what was handled. Retries until the service is back, since reading needs the service too. */
  private async store(): Promise<void> {
    this.unstored = 0;
    for (;;) {
      try {
        return await this.reader.store();
      } catch (error) {
        if (this.isClosed || !isRetryable(error)) throw error;
      }
    }
  }

  private async storeAfter(ms: number): Promise<void> {
    await this.timer.sleep(ms, this.closing.signal);
    this.interval = undefined;
    try {
      await this.store();
    } catch (error) {
      this.failure = error;
    }
  }

  private throwFailure(): void {
    const failure = this.failure ?? this.membership?.failure;
    this.failure = undefined;
    if (failure !== undefined) throw failure;
  }
}
