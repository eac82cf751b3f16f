/**
 * Holds a scan with `wait_ms` back until its log has a record to examine (docs/contract/scan-protocol.md §1).
 *
 * A scan that counts at most one record looks first. The real scan runs after the wait, so it gets the group's filter
 * and the caller's grants of that moment.
 *
 * Invariant: a waiting scan holds no slot and no worker.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { refuse } from '../core/error-codes.js';
import type { Clock } from '../core/clock.js';
import { WAIT_MS_MAX } from '../wire/scan-request.js';
import { abortedBy } from './abort.js';
import { refuseClientGone } from './acquire.js';
import { remoteTopicOf } from './broker-log.js';
import type { PreparedScan, RunRequest, ScanSlot } from './run-request.js';
import type { FilterEnd, ScanEnd, ScanSink } from './sink.js';
import type { TopicPartitions } from './topic-partitions.js';

/** What a wait needs of the runner. */
interface Runner {
  readonly topics: TopicPartitions;
  readonly stopped: AbortSignal;
  admit(shard: string, arrivedAtMs: number, signal: AbortSignal): Promise<ScanSlot | null>;
  prepare(run: RunRequest, gone: AbortSignal): Promise<PreparedScan>;
  scan(prepared: PreparedScan, sink: ScanSink, gone: AbortSignal): Promise<unknown>;
}

/** Nothing tells when a file grows, so a store is looked at this often. */
const STORE_POLL_MS = 250;

/** The bodies of waiting scans stay in memory. Each also holds a socket, so at most 2,048 may wait. */
const WAITING_BYTES_MAX = 64 * 2 ** 20;
const WAITING_BYTES_MIN = 32 * 2 ** 10;

export class ScanWaits {
  readonly #runner: Runner;
  readonly #clock: Clock;
  #waitingBytes = 0;

  constructor(runner: Runner, clock: Clock) {
    this.#runner = runner;
    this.#clock = clock;
  }

  /** Returns the slot with which to run the scan. If it throws what a scan throws, it has released `run.slot`. */
  async wait(run: RunRequest, bodyBytes: number, gone: AbortSignal): Promise<ScanSlot> {
    const [runner, clock, { request }] = [this.#runner, this.#clock, run];
    const { broker, source, partition_id: partition, wait_for: others = [] } = request;
    const waitMs = Math.min(Number(request.wait_ms ?? 0), WAIT_MS_MAX);
    const bytes = Math.max(bodyBytes, WAITING_BYTES_MIN);
    let { slot } = run;
    this.#waitingBytes += bytes;
    try {
      checkWait(request);
      if (waitMs === 0 || this.#waitingBytes > WAITING_BYTES_MAX) return slot;
      const over = abortedBy([gone, runner.stopped], waitMs);
      const ending = over.signal;
      try {
        while (!ending.aborted) {
          const end = await idleEnd(runner, { ...run, slot }, gone);
          if (end === undefined) break;
          slot.release();
          if (broker === undefined) await pause(STORE_POLL_MS, undefined, { signal: ending }).catch(() => undefined);
          else {
            const ends = new Map(others.map((other) => [other.partition_id, other.offset])).set(partition, end);
            await runner.topics.remoteOf(broker, source.stream).wait(remoteTopicOf(request), ends, ending);
            over.abort();
          }
          slot = (await runner.admit(slot.shard, clock.nowMs(), gone)) ?? refuseClientGone();
        }
      } finally {
        over.abort();
      }
      return slot;
    } catch (thrown) {
      slot.release();
      throw thrown;
    } finally {
      this.#waitingBytes -= bytes;
    }
  }
}

function checkWait({ segments, broker, wait_ms: waitMs, wait_for: others }: RunRequest['request']): void {
  if (segments !== undefined)
    refuse('invalid_request', 'Only a whole partition can be waited for. Send "store" or "broker", or no "wait_ms".', {
      field: '/wait_ms',
    });
  if (others !== undefined && (broker === undefined || waitMs === undefined))
    refuse('invalid_request', '"wait_for" needs "broker" and "wait_ms".', { field: '/wait_for' });
}

/** Returns the log's end if every filter is there already, and so has nothing to examine or report. */
async function idleEnd(runner: Runner, run: RunRequest, gone: AbortSignal): Promise<number | undefined> {
  const request = { ...run.request, reply: 'count', max_examined: 1, pages: 1 } as const;
  const prepared = await runner.prepare({ ...run, request, encoding: 'plain', framed: true, isCounted: false }, gone);
  let ends: readonly FilterEnd[] = [];
  const end = ({ filters }: ScanEnd): void => void (ends = filters);
  await runner.scan(prepared, { page: () => undefined, end }, gone);
  const isIdle =
    ends.length > 0 && ends.every(({ stop, totals }) => stop === 'end_of_visible' && totals.examined === 0);
  return isIdle ? (ends[0]!.frontier ?? -1) + 1 : undefined;
}
