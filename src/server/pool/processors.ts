/**
 * Finds how many cores this process can keep busy, and how many workers fit into its container.
 *
 * Linux states a container's limits in control groups, and the limits of parent groups apply too. The files are read
 * here, because `availableParallelism` differs between Nodes: 20 ignores a CPU limit, 22.13 multiplies the limit by the
 * group's CPU weight, and later ones round the limit down. `constrainedMemory` ignores parent groups.
 */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { posix } from 'node:path';
import { THREAD_BYTES_PLANNED } from '../../core/limits/service-limits.js';

const MOUNT = '/sys/fs/cgroup';

/** Returns a file's text, or an empty text if it can't be read. */
type ReadFile = (path: string) => string;

/** Returns one worker for each usable core, rounded up, or fewer if the memory limit has no room for them. At least 1. */
export function defaultWorkers(nodeCount: number = availableParallelism(), read: ReadFile = readOrEmpty): number {
  const bytes = lowestLimit('memory', read, (file) => Number(file('memory.max') || file('memory.limit_in_bytes')));
  const besideMainThread = Math.floor(bytes / THREAD_BYTES_PLANNED) - 1;
  return Math.max(1, Math.min(usableProcessors(nodeCount, read), besideMainThread));
}

/** Returns the number of processors, or the CPU limit rounded up if that is lower. */
export function usableProcessors(nodeCount: number = availableParallelism(), read: ReadFile = readOrEmpty): number {
  return Math.ceil(usableCores(nodeCount, read));
}

/** Like {@link usableProcessors}, but not rounded. */
export function usableCores(nodeCount: number = availableParallelism(), read: ReadFile = readOrEmpty): number {
  const limit = lowestLimit('cpu', read, (file) => {
    const [quota, period] = (file('cpu.max') || `${file('cpu.cfs_quota_us')} ${file('cpu.cfs_period_us')}`).split(' ');
    return Number(quota) / Number(period);
  });
  if (limit === Infinity) return nodeCount;
  // The list of allowed processors may include some that a virtual machine could get later.
  const allowed = countListed(/^Cpus_allowed_list:(.*)/m.exec(read('/proc/self/status'))?.[1] ?? '');
  const online = countListed(read('/sys/devices/system/cpu/online')) || allowed;
  return Math.min(limit, Math.max(nodeCount, Math.min(allowed, online)));
}

/** Returns the lowest limit of the process's control group and its parents, or Infinity. `file` reads in one group. */
function lowestLimit(controller: string, read: ReadFile, readLimit: (file: ReadFile) => number): number {
  let lowest = Infinity;
  // A line is `0::/path` in version 2, and `4:cpu,cpuacct:/path` in version 1.
  for (const [, controllers = '', path = ''] of read('/proc/self/cgroup').matchAll(/^\d+:([^:\n]*):(\/.*)$/gm)) {
    if (controllers !== '' && !controllers.split(',').includes(controller)) continue;
    // The path may be the host's while the container's group is mounted as the root. Going up finds that one too.
    for (const group of withParents(path)) {
      const limit = readLimit((name) => read(posix.join(MOUNT, controllers === '' ? '' : controller, group, name)));
      // Without a limit, a file has `max`, -1 or a huge number.
      if (limit > 0) lowest = Math.min(lowest, limit);
    }
  }
  return lowest;
}

/** Counts the processors in a list of the kernel. For example, `0-3,8` has five. */
function countListed(list: string): number {
  const ranges = [...list.matchAll(/(\d+)(?:-(\d+))?/g)];
  return ranges.reduce((count, [, first, last = first]) => count + Number(last) - Number(first) + 1, 0);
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
