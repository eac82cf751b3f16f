/**
 * Long polling: delays a scan with `wait_ms` until its partition has a record to examine
 * (docs/contract/scan-protocol.md §1).
 *
 * A probe scan, which examines at most one record, checks whether there is anything to read. The real scan runs after
 * the wait, so it uses the group's filter and the caller's permissions as they are then.
 *
 * Invariant: a waiting scan holds no admission slot and no worker.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { FairSemaphore } from '../admission/fair-semaphore.js';
import type { Clock } from '../../core/clock.js';
import { refuseClientGone } from './acquire.js';
import type { CallerLimits } from './caller-limits.js';
import type { Logs } from './logs/logs.js';
import type { ScanCaller, ScanQuery, ScanSlot } from './run-request.js';
import type { FilterEnd, ScanEnd, ScanSink } from './sink.js';
import type { PreparedScan } from './slice-driver.js';
import { abortedBy } from '../../connectors/remote/aborted-by.js';

/** The part of the `Runner` class that this file uses. */
interface Runner {
  readonly logs: Logs;
  readonly callers: Pick<CallerLimits, 'mayWait'>;
  readonly stopped: AbortSignal;
  admit(shard: string, arrivedAtMs: number, signal: AbortSignal, callerId?: string): Promise<ScanSlot | null>;
  prepare(query: ScanQuery, caller: ScanCaller, disconnected: AbortSignal): Promise<PreparedScan>;
  scan(prepared: PreparedScan, sink: ScanSink, disconnected: AbortSignal): Promise<unknown>;
}

export interface Wait {
  readonly waitMs: number;
  /** Offsets by partition, for other partitions of the topic. A record at one of these offsets also ends the wait. */
  readonly others: ReadonlyMap<number, number>;
  /** The memory that the scan holds while it waits. */
  readonly heldBytes: number;
}

/** The polling interval for a log that can't signal new records, such as a store (a folder of files). */
const POLL_MS = 250;

/**
 * The least memory charged for a waiting scan, because it also holds a socket. At this size the budget lets 2,048 scans
 * wait, plus 512 in a reserve for quiet shards.
 */
const WAITING_BYTES_MIN = 32 * 2 ** 10;

export class ScanWaits {
  readonly #runner: Runner;
  readonly #clock: Clock;
  readonly #waitingBytes: FairSemaphore;

  constructor(runner: Runner, clock: Clock, waitingBytes: FairSemaphore) {
    this.#runner = runner;
    this.#clock = clock;
    this.#waitingBytes = waitingBytes;
  }

  /** Waits, and returns the slot for the real scan. Throws the same errors as a scan, after releasing `slot`. */
  async wait(
    query: ScanQuery,
    caller: ScanCaller,
    slot: ScanSlot,
    { waitMs, others, heldBytes }: Wait,
    disconnected: AbortSignal,
  ): Promise<ScanSlot> {
    const [runner, clock] = [this.#runner, this.#clock];
    const { place } = query;
    if (waitMs === 0) return slot;
    const [units, nowMs] = [Math.max(heldBytes, WAITING_BYTES_MIN), clock.nowMs()];
    const room = this.#waitingBytes.take({ shard: slot.shard, units, nowMs, deadlineAtMs: nowMs }, () => undefined);
    if (room.state === 'refused') return slot;
    try {
      using over = abortedBy([disconnected, runner.stopped], waitMs);
      const ending = over.signal;
      while (!ending.aborted && runner.callers.mayWait(slot.callerId)) {
        const end = await idleEnd(runner, query, { ...caller, arrivedAtMs: slot.arrivedAtMs }, disconnected);
        if (end === undefined) break;
        slot.release();
        const log = runner.logs.of(place);
        if (log.wait === undefined) await pause(POLL_MS, undefined, { signal: ending }).catch(() => undefined);
        else {
          await log.wait(place, new Map(others).set(place.partition_id, end), ending);
          over.abort();
        }
        slot = (await runner.admit(slot.shard, clock.nowMs(), disconnected, slot.callerId)) ?? refuseClientGone();
      }
      return slot;
    } catch (thrown) {
      slot.release();
      throw thrown;
    } finally {
      room.permit.release(clock.nowMs());
    }
  }
}

/** Runs the probe scan. Returns the end offset if no filter has anything to examine or report, else undefined. */
async function idleEnd(
  runner: Runner,
  query: ScanQuery,
  caller: ScanCaller,
  disconnected: AbortSignal,
): Promise<number | undefined> {
  const probe = {
    reply: 'count',
    max_examined: 1,
    pages: 1,
    encoding: 'plain',
    framed: true,
    isCounted: false,
  } as const;
  const prepared = await runner.prepare({ ...query, ...probe }, caller, disconnected);
  let ends: readonly FilterEnd[] = [];
  const end = ({ filters }: ScanEnd): void => void (ends = filters);
  await runner.scan(prepared, { page: () => undefined, end }, disconnected);
  const isIdle =
    ends.length > 0 && ends.every(({ stop, totals }) => stop === 'end_of_visible' && totals.examined === 0);
  return isIdle ? (ends[0]!.frontier ?? -1) + 1 : undefined;
}
