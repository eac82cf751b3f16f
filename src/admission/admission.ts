/**
 * The semaphores of admission (docs/contract/scan-protocol.md §4).
 *
 * A scan takes a slot when its headers arrive, inline bytes once its body is read, and a turn before every slice.
 * Because of the turns, shards alternate between slices, however many scans each one runs. Other tasks, such as
 * `validate`, go through the `tasks` semaphore before they wait for a turn.
 */
import { ADMISSION_QUEUE_MAX } from '../core/limits/service-limits.js';
import { Callers } from './callers.js';
import { FairSemaphore } from './fair-semaphore.js';

/** From the configuration's `admission` section and the pool's size. */
export interface AdmissionCaps {
  readonly scans_per_shard: number;
  readonly scans_total: number;
  /** 0, or none, sets no limit. */
  readonly scans_per_caller?: number;
  readonly queue_per_shard: number;
  readonly inline_bytes_max: number;
  /** Slices that run at once: one per worker. */
  readonly workers: number;
}

/** The semaphores are independent. A scan that is refused at one must release its permits on the others. */
export interface Admission {
  /** What each caller holds. Its place there comes before any of the permits below. Absent without a limit. */
  readonly callers: Callers | undefined;
  /** Units: scans. A full shard is refused at once unless `queue_per_shard` lets it wait. */
  readonly slots: FairSemaphore;
  /** Units: open searches over HTTP, each of which takes slots for its scans. When it is full, it refuses at once. */
  readonly searches: FairSemaphore;
  /** Units: requests with a large body, other than scans and searches. A full shard waits. */
  readonly uploads: FairSemaphore;
  /** Units: bytes of inline segments. */
  readonly inlineBytes: FairSemaphore;
  /** Units: worker tasks other than scans, running or waiting for a turn. When it is full, it refuses at once. */
  readonly tasks: FairSemaphore;
  /** Units: slices and other worker tasks. */
  readonly turns: FairSemaphore;
}

/** Creates the semaphores. `onTurnsAwaited` is called whenever the number of waiters for a turn changes. */
export function createAdmission(caps: AdmissionCaps, onTurnsAwaited?: (waiting: number) => void): Admission {
  const anyShard = { holdersPerShard: Number.MAX_SAFE_INTEGER / 2, queuePerShard: 0 };
  return {
    callers: caps.scans_per_caller ? new Callers(caps.scans_per_caller) : undefined,
    slots: new FairSemaphore({
      units: caps.scans_total,
      holdersPerShard: caps.scans_per_shard,
      queuePerShard: caps.queue_per_shard,
      queue: ADMISSION_QUEUE_MAX,
    }),
    searches: new FairSemaphore({
      ...anyShard,
      units: caps.scans_total,
      holdersPerShard: caps.scans_per_shard,
      queue: 0,
    }),
    uploads: new FairSemaphore({
      units: caps.scans_total,
      holdersPerShard: caps.scans_per_shard,
      queuePerShard: ADMISSION_QUEUE_MAX,
      queue: ADMISSION_QUEUE_MAX,
    }),
    inlineBytes: new FairSemaphore({ ...anyShard, units: caps.inline_bytes_max, queue: ADMISSION_QUEUE_MAX }),
    tasks: new FairSemaphore({ ...anyShard, units: ADMISSION_QUEUE_MAX, queue: 0 }),
    // The queue fits every scan, search and upload, every task and a build of columns, so it is never full.
    turns: new FairSemaphore(
      { ...anyShard, units: caps.workers, queue: 3 * caps.scans_total + ADMISSION_QUEUE_MAX + 1 },
      onTurnsAwaited,
    ),
  };
}
