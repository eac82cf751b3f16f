/** Collects and checks the options of a group reader (docs/contract/clients.md §4). It does no I/O. */
import { LEASE_MS_DEFAULT, LEASE_MS_MAX, LEASE_MS_MIN } from '../core/limits/catalog-limits.js';
import { COUNT_DEFAULT, COUNT_MAX, MAX_REPLY_BYTES_MAX } from '../core/limits/limits.js';
import { changeWarningFor, type PolicyChangeHandler } from './auto-rejoin.js';
import type { Connection } from './connection.js';
import { WinnowError } from './errors.js';
import type { GroupAddress } from './group-address.js';
import type { LocalGuard } from './local-guard.js';
import type { Membership } from './membership.js';
import type { GroupStart } from './partition-reading.js';
import { type GiveUpHandler, type PollLimit } from './poll-limit.js';
import { GroupReader, type ReaderPlan } from './reader.js';
import { warnOfUnknownOptions } from './unknown-options.js';
import { wireText } from './wire-text.js';

/** Where reading begins. Only `next` uses the group's stored offset. */
export type Start =
  | { readonly kind: 'next' | 'first' | 'last' }
  | { readonly kind: 'offset'; readonly offset: number }
  /** Microseconds since the epoch. */
  | { readonly kind: 'timestamp'; readonly micros: number | bigint }
  /** `continuation` of a page of the same partition and group. */
  | { readonly kind: 'continue'; readonly continuation: string };

/** The options of a consumer or reader that joins its group. */
export interface MemberOptions {
  /** How long a member may be silent before its partitions move to others. Default 10,000. */
  readonly leaseMs?: number;
  /**
   * How long the program may take between two reads. After that the member gives up its partitions, and unfinished
   * records are delivered again. It rejoins at the next read. By default there is no limit.
   */
  readonly maxPollIntervalMs?: number;
  /** Called in place of a warning when `maxPollIntervalMs` has passed, with the partitions that were given up. */
  readonly onGiveUp?: GiveUpHandler;
}

const IDLE_INTERVAL_MS_DEFAULT = 250;
const UNACKED_PAGES_DEFAULT = 1024;

export class ReaderBuilder {
  private readonly connection: Connection;
  /** @internal */
  readonly group: GroupAddress;
  private readonly partitions = new Set<number>();
  private plan: Omit<ReaderPlan, 'partitions'> = {
    start: 'next',
    count: COUNT_DEFAULT,
    maxExamined: undefined,
    idleIntervalMs: IDLE_INTERVAL_MS_DEFAULT,
    maxUnackedPages: UNACKED_PAGES_DEFAULT,
    localGuard: undefined,
  };

  constructor(connection: Connection, group: GroupAddress) {
    this.connection = connection;
    this.group = group;
  }

  /** Where each partition begins; default `next`, after the group's stored offset. */
  start(start: Start | 'next' | 'first' | 'last'): this {
    return this.with({ start: wireStart(typeof start === 'string' ? { kind: start } : start) });
  }

  /** Reads this partition too. Without any, the reader joins its group, as with {@link join}. */
  partition(partitionId: number): this {
    this.partitions.add(integer('partition', partitionId, 0, 0xffff_ffff));
    return this;
  }

  /**
   * Shares the topic with the group's other members, from the first read until `close()`. `start` applies only to the
   * first assignment of partitions. Before a partition moves, the reader waits up to one lease for acknowledgments.
   */
  join(options: MemberOptions = {}): this {
    if (typeof options !== 'object') refuseOption("join()'s argument", 'like { leaseMs: 10000 }', options);
    warnOfUnknownOptions('join()', options, { leaseMs: true, maxPollIntervalMs: true, onGiveUp: true });
    return this.with({ joining: { leaseMs: leaseOf(options.leaseMs), limit: pollLimitOf(options) } });
  }

  /** Maximum number of records on a page. */
  count(count: number): this {
    return this.with({ count: integer('count', count, 1, COUNT_MAX) });
  }

  /** Maximum number of records to examine for a page. The service has its own default. */
  maxExamined(maxExamined: number): this {
    return this.with({ maxExamined: integer('maxExamined', maxExamined, 1) });
  }

  /** Maximum stored bytes on a page. If you set it, a larger record stops its partition, unless `largeRecords` is set. */
  maxReplyBytes(maxReplyBytes: number): this {
    return this.with({ maxReplyBytes: integer('maxReplyBytes', maxReplyBytes, 1, MAX_REPLY_BYTES_MAX) });
  }

  /** Accepts a record over `maxReplyBytes` on a page of its own, up to the service's payload limit. */
  largeRecords(largeRecords = true): this {
    return this.with({ largeRecords });
  }

  /** How many milliseconds to wait before reading a partition again after its end or a failure. */
  idleInterval(ms: number): this {
    return this.with({ idleIntervalMs: integer('idleInterval', ms, 1) });
  }

  /** Maximum number of unfinished pages per partition. Reading then pauses until the first of them is finished. */
  maxUnackedPages(pages: number): this {
    return this.with({ maxUnackedPages: integer('maxUnackedPages', pages, 1) });
  }

  /**
   * Checks every record again before it is returned. If the guard disagrees, the whole page is discarded with a
   * `ReplyError`. Get a guard from `openLocalGuard()` in `winnow/guard`.
   */
  localGuard(guard: LocalGuard): this {
    if (guard && typeof guard.judgeOf !== 'function')
      refuseOption('localGuard', 'the result of `await openLocalGuard()` from winnow/guard', guard);
    return this.with({ localGuard: guard });
  }

  /**
   * Goes on after the stored offsets when the group's filter is changed or released, or the group is reset. `onChange`
   * hears of it before the next record, and by default prints a warning. The start must be `next`.
   */
  autoRejoin(onChange: PolicyChangeHandler = changeWarningFor(this.group)): this {
    if (typeof onChange !== 'function') refuseOption('The handler of autoRejoin', 'a function', onChange);
    return this.with({ onPolicyChange: onChange });
  }

  /** Throws `PolicyChangedError` instead of reading a group that has no filter. */
  requireFilter(): this {
    return this.with({ requiresFilter: true });
  }

  /** Creates the reader. It doesn't call the service until the first read. */
  build(): GroupReader {
    const { connection, group } = this;
    const partitions = [...this.partitions];
    const plan =
      partitions.length > 0 ? this.plan : { joining: { leaseMs: LEASE_MS_DEFAULT, limit: undefined }, ...this.plan };
    // With any other start, the reader would ignore a reset, and then acknowledge past the records to be repeated.
    if (plan.onPolicyChange !== undefined && plan.start !== 'next') {
      refuseOption('start', "'next' with autoRejoin", plan.start);
    }
    return new GroupReader(connection, group, { ...plan, partitions });
  }

  /** @internal Creates a reader without partitions, and a function that joins the group to get some. */
  buildShared(leaseMs: number, limit?: PollLimit): { readonly reader: GroupReader; readonly join: () => Membership } {
    const { connection, group, plan } = this;
    // Any other start would apply again each time that a partition moves.
    if (plan.start !== 'next') refuseOption('start', "'next' unless partitions are given", plan.start);
    const reader = new GroupReader(connection, group, { ...plan, partitions: [] });
    return { reader, join: () => reader.newMembership(leaseMs, limit) };
  }

  private with(more: Partial<typeof this.plan>): this {
    this.plan = { ...this.plan, ...more };
    return this;
  }
}

function wireStart(start: Start): GroupStart {
  switch (start.kind) {
    case 'offset':
      return { offset: integer('offset', start.offset, 0) };
    case 'timestamp':
      return { timestamp: String(start.micros) };
    case 'continue':
      return { continue: start.continuation };
    case 'next':
    case 'first':
    case 'last':
      return start.kind;
    default:
      return refuseOption(
        'start',
        "'next', 'first', 'last', or an object whose kind is 'offset', 'timestamp' or 'continue'",
        start,
      );
  }
}

/** Checks a member's `leaseMs`, or returns the default. */
export function leaseOf(leaseMs: number | undefined): number {
  return integer('leaseMs', leaseMs ?? LEASE_MS_DEFAULT, LEASE_MS_MIN, LEASE_MS_MAX);
}

export function pollLimitOf({ maxPollIntervalMs, onGiveUp }: MemberOptions): PollLimit | undefined {
  if (maxPollIntervalMs === undefined) return undefined;
  const ms = integer('maxPollIntervalMs', maxPollIntervalMs, 1);
  return { ms, onGiveUp };
}

/** Throws `invalid_request` for an option that has none of the allowed values. */
export function refuseOption(name: string, allowed: string, given: unknown): never {
  const shown = typeof given === 'function' ? 'a function' : wireText(given).slice(0, 64);
  throw new WinnowError('invalid_request', `${name} must be ${allowed}, not ${shown}.`);
}

/** Returns `given` if it is an integer within the bounds. Otherwise throws `invalid_request`. */
export function integer(name: string, given: number, least: number, most = Number.MAX_SAFE_INTEGER): number {
  if (Number.isSafeInteger(given) && given >= least && given <= most) return given;
  throw new WinnowError('invalid_request', `${name} must be an integer from ${least} to ${most}, not ${given}.`);
}
