/**
 * The semaphores of admission (docs/contract/scan-protocol.md §4).
 *
 * A scan takes a slot when its headers arrive, memory before a large body is read, and a turn on a worker before every
 * slice. Because of the turns, shards alternate between slices, however many scans each one runs. Other tasks, such as
 * `validate`, go through the `tasks` semaphore before they wait for a turn.
 *
 * Resources that can be held for long, such as slots, have a reserve for quiet shards: those that hold little of them.
 */
import { CHANNELS_PER_SCAN } from '../../core/limits/channel-limits.js';
import {
  ADMISSION_QUEUE_MAX,
  FRAMES_COUNTED_AHEAD_BYTES_MAX,
  MSGPACK_BODY_BYTES_MAX,
} from '../../core/limits/service-limits.js';
import { Callers } from './callers.js';
import { FairSemaphore, type SemaphoreWatchers } from './fair-semaphore.js';

/** From the configuration's `admission` section and the pool's size. */
export interface AdmissionCaps {
  readonly scans_per_shard: number;
  readonly scans_total: number;
  /** 0, or none, sets no limit. */
  readonly scans_per_caller?: number;
  readonly queue_per_shard: number;
  readonly inline_bytes_max: number;
  /** The share of `memory.max` for pages. The default is that of 1 GiB. */
  readonly pageBytes?: number;
  /** The share of `memory.max` for the filters of channels, in one worker. The default is that of 1 GiB and two workers. */
  readonly filterBytes?: number;
  /** Slices that run at once: one per worker. */
  readonly workers: number;
}

/** The semaphores are independent. A scan that is refused at one must release its permits on the others. */
export interface Admission {
  /** The limits per caller. A request passes these before it takes any of the permits below. Absent without a limit. */
  readonly callers: Callers | undefined;
  /** Units: scans. A full shard is refused at once unless `queue_per_shard` lets it wait. */
  readonly slots: FairSemaphore;
  /** Units: open searches over HTTP, each of which takes slots for its scans. When it is full, it refuses at once. */
  readonly searches: FairSemaphore;
  /** Units: open channels. They hold no slots, and only their tasks take turns. When it is full, it refuses at once. */
  readonly channels: FairSemaphore;
  /** Units: bytes that the filters of all channels take in one worker. The reserve is for shards with few. */
  readonly filterBytes: FairSemaphore;
  /** Units: requests with a large body, other than scans and searches. A full shard waits. */
  readonly uploads: FairSemaphore;
  /** Units: bytes of large request bodies, and of the segments that are decoded from them. */
  readonly inlineBytes: FairSemaphore;
  /** Units: chunked bodies that may grow although `inlineBytes` is used up: one, plus one from another shard. */
  readonly overdrafts: FairSemaphore;
  /** Units: bytes of the pages that scans build, or that their clients haven't read. A shard gets at most half. */
  readonly pageBytes: FairSemaphore;
  /** Units: bytes of scans that wait for records. When it is full, a scan answers without waiting. */
  readonly waitingBytes: FairSemaphore;
  /** Units: worker tasks other than scans, running or waiting for a turn. When it is full, it refuses at once. */
  readonly tasks: FairSemaphore;
  /** Units: large bodies that workers parse. Parsing is one long turn, so one worker is kept free for other shards. */
  readonly largeBodies: FairSemaphore;
  /** Units: slices and other worker tasks. */
  readonly turns: FairSemaphore;
}

/**
 * The reserve for quiet shards, as a share of a resource. It comes on top of the total, so four shards of 16 scans
 * still fit the default of 64. The reserve is then 16 slots, and it takes 16 busy shards to use them up.
 */
const RESERVE_SHARE = 1 / 4;

/** The bodies of scans that wait for records stay in memory. */
const WAITING_BYTES_MAX = 64 * 2 ** 20;

/** What the largest request body counts for while it is uploaded. */
const LARGEST_BODY_BYTES = MSGPACK_BODY_BYTES_MAX + FRAMES_COUNTED_AHEAD_BYTES_MAX;

/** Creates the semaphores. `turnWatchers` learn how many wait for a worker, and how long each shard had one. */
export function createAdmission(caps: AdmissionCaps, turnWatchers?: SemaphoreWatchers): Admission {
  const anyShard = { holdersPerShard: Number.MAX_SAFE_INTEGER / 2, queuePerShard: 0 };
  const scans = { ...withReserve(caps.scans_total), holdersPerShard: caps.scans_per_shard };
  const tasks = withReserve(ADMISSION_QUEUE_MAX);
  const pages = withReserve(caps.pageBytes ?? 128 * 2 ** 20);
  const channels = withReserve(CHANNELS_PER_SCAN * caps.scans_total);
  const { filterBytes = 128 * 2 ** 20 } = caps;
  const filterReserve = Math.floor(filterBytes / 8);
  // The queue fits every scan, search and upload, every task, a build of columns, and for each channel one task of
  // batches and one of joins for each worker. So it is never full.
  const ofChannels = (channels.units + channels.reserve) * (caps.workers + 1);
  const turnsAwaitedMax = 3 * (scans.units + scans.reserve) + tasks.units + tasks.reserve + 1 + ofChannels;
  return {
    callers: caps.scans_per_caller ? new Callers(caps.scans_per_caller) : undefined,
    slots: new FairSemaphore({ ...scans, queuePerShard: caps.queue_per_shard, queue: ADMISSION_QUEUE_MAX }),
    searches: new FairSemaphore({ ...scans, queuePerShard: 0, queue: 0 }),
    channels: new FairSemaphore({
      ...anyShard,
      ...channels,
      holdersPerShard: CHANNELS_PER_SCAN * caps.scans_per_shard,
      queue: 0,
    }),
    filterBytes: new FairSemaphore({
      ...anyShard,
      units: filterBytes - filterReserve,
      reserve: filterReserve,
      queue: 0,
    }),
    uploads: new FairSemaphore({ ...scans, queuePerShard: ADMISSION_QUEUE_MAX, queue: ADMISSION_QUEUE_MAX }),
    inlineBytes: new FairSemaphore({
      ...anyShard,
      units: caps.inline_bytes_max,
      // The reserve fits a body of any size, so one shard's stalled uploads never make another shard's upload wait.
      reserve: Math.max(
        withReserve(caps.inline_bytes_max).reserve,
        Math.min(caps.inline_bytes_max, LARGEST_BODY_BYTES),
      ),
      queue: ADMISSION_QUEUE_MAX,
    }),
    overdrafts: new FairSemaphore({ ...anyShard, units: 1, reserve: 1, queue: ADMISSION_QUEUE_MAX }),
    pageBytes: new FairSemaphore({ ...anyShard, ...pages, unitsPerShard: pages.units / 2, queue: Infinity }),
    waitingBytes: new FairSemaphore({ ...anyShard, ...withReserve(WAITING_BYTES_MAX), queue: 0 }),
    tasks: new FairSemaphore({ ...anyShard, ...tasks, queue: 0 }),
    largeBodies: new FairSemaphore({ ...anyShard, units: Math.max(caps.workers - 1, 1), queue: turnsAwaitedMax }),
    turns: new FairSemaphore({ ...anyShard, units: caps.workers, queue: turnsAwaitedMax }, turnWatchers),
  };
}

function withReserve(units: number): { units: number; reserve: number } {
  return { units, reserve: Math.floor(units * RESERVE_SHARE) };
}
