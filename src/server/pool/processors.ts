/**
 * Finds how many cores this process can keep busy, and how many workers fit into its container.
 *
 * The CPU limit is read from the control groups, because `availableParallelism` differs between Nodes: 20 ignores that
 * limit, 22.13 multiplies it by the group's CPU weight, and later ones round it down.
 */
import { availableParallelism } from 'node:os';
import { containerBytesMax, lowestLimit, type ReadFile, readOrEmpty } from '../../config/control-groups.js';
import { THREAD_BYTES_PLANNED } from '../../core/limits/service-limits.js';

/** Returns one worker for each usable core, rounded up, or fewer if the memory limit has no room for them. At least 1. */
export function defaultWorkers(
  nodeCount: number = availableParallelism(),
  read: ReadFile = readOrEmpty,
  bytes: number = containerBytesMax(read),
): number {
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

/** Counts the processors in a list of the kernel. For example, `0-3,8` has five. */
function countListed(list: string): number {
  const ranges = [...list.matchAll(/(\d+)(?:-(\d+))?/g)];
  return ranges.reduce((count, [, first, last = first]) => count + Number(last) - Number(first) + 1, 0);
}
