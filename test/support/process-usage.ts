/**
 * Reads a process's CPU time and memory use from Linux. Other systems get `null`, and those figures are left out.
 *
 * Threads that have ended are not counted, so the result is right only if the process keeps its threads, as a running
 * service does.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';

const THIS_THREAD = '/proc/thread-self/schedstat';

export interface ProcessUsage {
  /** Processor time, milliseconds since the process began. */
  readonly mainThreadMs: number;
  readonly allThreadsMs: number;
  readonly peakRssBytes: number;
}

/** The usage of process `pid` until now. Throws if it is gone. */
export function usageOf(pid: number): ProcessUsage | null {
  const folder = `/proc/${pid}`;
  if (!existsSync(`${folder}/task/${pid}/schedstat`)) return null;
  const threads = readdirSync(`${folder}/task`).map((id) => processorMs(`${folder}/task/${id}/schedstat`));
  const peak = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`${folder}/status`, 'utf8'))!;
  return {
    mainThreadMs: processorMs(`${folder}/task/${pid}/schedstat`),
    allThreadsMs: threads.reduce((sum, ms) => sum + ms, 0),
    peakRssBytes: Number(peak[1]) * 1024,
  };
}

/**
 * Nanoseconds that the calling thread has had a processor: what others on the machine do is not in it, but for what they
 * take of caches and memory. Where the system does not tell, the clock.
 */
export const threadNanoseconds: () => number = existsSync(THIS_THREAD)
  ? () => {
      // Linux brings the account up to date at a tick, or when it is asked for the process's.
      process.cpuUsage();
      return processorMs(THIS_THREAD) * 1e6;
    }
  : clockNanoseconds;

/** Nanoseconds that process `pid` has had a processor, all threads together. Where the system does not tell, the clock. */
export function processNanoseconds(pid: number): number {
  const usage = usageOf(pid);
  return usage === null ? clockNanoseconds() : usage.allThreadsMs * 1e6;
}

/** Like `processNanoseconds`, but with the threads that have ended, as Java's do, and in steps of 10 ms. Needs Linux. */
export function coarseNanoseconds(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
  const [userTicks, systemTicks] = [Number(fields[11]), Number(fields[12])];
  return (userTicks + systemTicks) * 1e7;
}

/** Nanoseconds of the clock. */
export function clockNanoseconds(): number {
  return performance.now() * 1e6;
}

/** The first number of the file: nanoseconds on a processor. */
function processorMs(path: string): number {
  return Number(readFileSync(path, 'utf8').split(' ')[0]) / 1e6;
}

/** Processor time of this process, all threads together. */
export function ownNanoseconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) * 1000;
}
