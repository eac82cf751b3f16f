/**
 * Divides `memory.max` among the parts of the service (docs/operating/sizing.md "Memory").
 *
 * With 1 GiB, the shares of scans come to about 550 MiB, and an idle service takes 160 MiB. The rest is for bodies that
 * are being decoded, pools of buffers, and garbage. Searches and the Kafka proxy rarely peak together with scans, so
 * their shares overlap that rest, and `server/admission/memory-guard.ts` watches the sum.
 *
 * Invariant: a part whose own setting is given gets exactly that size.
 */
import { totalmem } from 'node:os';
import { containerBytesMax } from './control-groups.js';
import { AUTO_SIZE } from './setting.js';
import type { Settings } from './settings.js';

const MIB = 2 ** 20;

/** The shares that have no setting of their own, in bytes. */
export interface MemoryShares {
  /** For the pages of all scans over HTTP, until their clients have read them. */
  readonly pageBytes: number;
  readonly searchBytes: number;
  /** For the caches of one worker, which `core/limits/compiled-limits.ts` divides further. */
  readonly workerCacheBytes: number;
  /** For the filters of all channels, in one worker. */
  readonly channelFilterBytes: number;
}

/** Returns the container's limit. Without one, other programs probably share the machine, so it returns half of that. */
export function defaultMemoryBytes(containerBytes: number = containerBytesMax(), machineBytes = totalmem()): number {
  return containerBytes <= machineBytes ? containerBytes : Math.floor(machineBytes / 2 / MIB) * MIB;
}

/** Replaces `auto` in every setting that is a share of `memory.max`. */
export function withMemoryShares(settings: Settings): Settings {
  const { memory, admission, kafka, columns } = settings;
  const max = memory.max === AUTO_SIZE ? defaultMemoryBytes() : memory.max;
  const orShare = (given: number, share: number, mibMin: number, mibMax: number): number =>
    given === AUTO_SIZE ? Math.min(Math.max(Math.floor((max * share) / MIB), mibMin), mibMax) * MIB : given;
  return {
    ...settings,
    memory: { max },
    // Segments that exceed this share are refused for good, so it never falls below the largest body.
    admission: { ...admission, inline_bytes_max: orShare(admission.inline_bytes_max, 3 / 32, 65, 256) },
    kafka: {
      ...kafka,
      cache_max: orShare(kafka.cache_max, 1 / 16, 1, 64),
      buffer_max: orShare(kafka.buffer_max, 1 / 16, 1, 128),
    },
    columns: { ...columns, memory_max: orShare(columns.memory_max, 1 / 16, 1, 64) },
  };
}

export function computeMemoryShares(memoryBytes: number, workers: number): MemoryShares {
  return {
    pageBytes: Math.floor(memoryBytes / 8),
    searchBytes: Math.floor(memoryBytes / 8),
    workerCacheBytes: Math.floor(memoryBytes / 4 / workers),
    channelFilterBytes: Math.floor(memoryBytes / 4 / workers),
  };
}
