/**
 * Counts the processors that this process can keep busy. On Node 20, `availableParallelism` ignores a container's CPU
 * limit, so a container with 2 CPUs on a host with 64 would start 64 workers.
 *
 * Linux states the limit in control groups, as a quota of CPU time per period. The limits of parent groups apply too.
 */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { posix } from 'node:path';

const MOUNT = '/sys/fs/cgroup';

/** Returns a file's text, or an empty text if it can't be read. */
type ReadFile = (path: string) => string;

/** Returns the number of processors, or the CPU limit rounded up if that is lower. */
export function usableProcessors(processors: number = availableParallelism(), read: ReadFile = readOrEmpty): number {
  return Math.ceil(usableCores(processors, read));
}

/** Like {@link usableProcessors}, but not rounded. */
export function usableCores(processors: number = availableParallelism(), read: ReadFile = readOrEmpty): number {
  let usable = processors;
  // A line is `0::/path` in version 2, and `4:cpu,cpuacct:/path` in version 1.
  for (const [, controllers = '', path = ''] of read('/proc/self/cgroup').matchAll(/^\d+:([^:\n]*):(\/.*)$/gm)) {
    const isVersion2 = controllers === '';
    if (!isVersion2 && !controllers.split(',').includes('cpu')) continue;
    // The path may be the host's while the container's group is mounted as the root. Going up finds that one too.
    for (const group of withParents(path)) {
      const [quota, period] = isVersion2
        ? read(posix.join(MOUNT, group, 'cpu.max')).split(' ')
        : ['cpu.cfs_quota_us', 'cpu.cfs_period_us'].map((name) => read(posix.join(MOUNT, 'cpu', group, name)));
      // Without a limit, the quota is `max` or -1.
      const limit = Number(quota) / Number(period);
      if (limit > 0) usable = Math.min(usable, limit);
    }
  }
  return usable;
}

function withParents(path: string): string[] {
  return path === '/' ? [path] : [path, ...withParents(posix.dirname(path))];
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
