/**
 * Reads the limits of the process's container or systemd unit. Linux states them in control groups, and the limits of
 * parent groups apply too. Node's `constrainedMemory` ignores those.
 */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { unlessThrown } from '../core/unless-thrown.js';

const MOUNT = '/sys/fs/cgroup';

/** Returns a file's text, or an empty text if it can't be read. */
export type ReadFile = (path: string) => string;

/** Returns the memory limit. Without one, it returns Infinity or more than any machine has. */
export function containerBytesMax(read: ReadFile = readOrEmpty): number {
  return lowestLimit('memory', read, (file) => Number(file('memory.max') || file('memory.limit_in_bytes')));
}

/** Returns the lowest limit of the process's control group and its parents, or Infinity. `file` reads in one group. */
export function lowestLimit(controller: string, read: ReadFile, readLimit: (file: ReadFile) => number): number {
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

function withParents(path: string): string[] {
  return path === '/' ? [path] : [path, ...withParents(posix.dirname(path))];
}

export function readOrEmpty(path: string): string {
  return unlessThrown(() => readFileSync(path, 'utf8')) ?? '';
}
