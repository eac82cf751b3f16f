/** Tells how much CPU time a worker thread has used. `Worker.cpuUsage` is asynchronous, so Linux is asked directly. */
import { readFileSync, readlinkSync } from 'node:fs';
import { unlessThrown } from '../../core/unless-thrown.js';

/** Linux counts CPU time in hundredths of a second, whatever the kernel's own tick. */
const TICK_MS = 10;

/** Returns the file with the calling thread's CPU time, if the system has one. */
export function ownCpuFile(): string | undefined {
  return unlessThrown(() => `/proc/${readlinkSync('/proc/thread-self')}/stat`);
}

/** Without a file, returns the whole process's CPU time, which is never less and also stops under Ctrl-Z. */
export function cpuMsOf(file: string | undefined): number {
  if (file === undefined) {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  }
  const stat = unlessThrown(() => readFileSync(file, 'latin1'));
  // The thread is gone, or the process has no file descriptor to spare.
  if (stat === undefined) return Number.NaN;
  // The thread's name comes first, in brackets, and may contain anything.
  const [user, system] = stat.slice(stat.lastIndexOf(')')).split(' ').slice(12);
  return (Number(user) + Number(system)) * TICK_MS;
}
