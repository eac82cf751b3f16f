/**
 * Decides how long to pause between tail fetches. A tail fetch's size sets the longest pause, and idle time on the main
 * thread shortens it.
 *
 * For example, ten readers of 96 partitions get a pause of 65 ms if the main thread is 80 % busy or more, and 33 ms at
 * 40 %. A shorter pause raises the load, so it settles where CPU time and latency share the gain of a faster machine.
 */
import type { EventLoopUtilization } from 'node:perf_hooks';
import {
  AUTO_FULL_RATE,
  AUTO_INTERVAL_MS,
  LOAD_SAMPLE_MS,
  READERS_FULL_LOAD,
  TAIL_FULL_LOAD,
  TAIL_MS_PER_READER,
  TAIL_MS_PER_REPLY,
  TAIL_PARTITIONS,
  TAIL_WAIT,
} from './limits.js';

export interface TailFetchSize {
  /** The connections that got matches. */
  readonly replies: number;
  /** The partitions listed in the tail fetch and in the replies to those connections, added up. */
  readonly partitions: number;
  /** The readers of the partitions that got new records and have at least `FAN_OUT_READERS_MIN` readers. */
  readonly fanOutReaders: number;
}

/** The milliseconds that the main thread has been busy and idle so far. Waiting for a core counts as busy. */
type LoopTimes = Pick<EventLoopUtilization, 'active' | 'idle'>;

export class TailDelay {
  readonly #readTimes: () => LoopTimes;
  #times: LoopTimes;
  #load = TAIL_FULL_LOAD;
  /** Records or replies, whichever are more, since the last sample. `#rate` is the same per second. */
  #traffic = 0;
  #rate = 0;

  constructor(readTimes: () => LoopTimes = () => performance.eventLoopUtilization()) {
    this.#readTimes = readTimes;
    this.#times = readTimes();
  }

  /** Call it for each tail fetch that brings records. */
  noteTraffic(records: number, replies: number): void {
    this.#traffic += Math.max(records, replies);
  }

  /** `interval` is `kafka.tail_interval`. */
  msAfter({ replies, partitions, fanOutReaders }: TailFetchSize, interval: number | 'auto'): number {
    if (interval === 0) return 0;
    this.#sampleLoad();
    const intervalMs = interval === 'auto' ? AUTO_INTERVAL_MS : interval;
    const busyShare = Math.max(Math.min(this.#rate / AUTO_FULL_RATE, 1), this.#shareAt(TAIL_FULL_LOAD));
    const leastMs = interval === 'auto' ? intervalMs * busyShare : intervalMs;
    const forPartitionsMs = intervalMs * Math.sqrt(partitions / TAIL_PARTITIONS) * this.#shareAt(TAIL_FULL_LOAD);
    const forReadersMs =
      Math.max(replies * TAIL_MS_PER_REPLY, fanOutReaders * TAIL_MS_PER_READER) * this.#shareAt(READERS_FULL_LOAD);
    return Math.max(leastMs, Math.min(Math.max(forPartitionsMs, forReadersMs), TAIL_WAIT.waitMs));
  }

  #shareAt(fullLoad: number): number {
    return Math.min(this.#load / fullLoad, 1);
  }

  /** Updates the moving averages. With only the last sample, short and long pauses would alternate for ever. */
  #sampleLoad(): void {
    const times = this.#readTimes();
    const activeMs = times.active - this.#times.active;
    const allMs = activeMs + times.idle - this.#times.idle;
    if (allMs < LOAD_SAMPLE_MS) return;
    this.#times = times;
    this.#load = (this.#load + activeMs / allMs) / 2;
    this.#rate = (this.#rate + (1000 * this.#traffic) / allMs) / 2;
    this.#traffic = 0;
  }
}
