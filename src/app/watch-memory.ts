/** Reads the process's resident memory for the `MemoryGuard`, as often as the distance to `memory.max` calls for. */
import { MEMORY_CHECK_PERIOD_MS } from '../server/admission/memory-guard.js';

/** The guard does nothing below this share of `memory.max`. */
const HARMLESS_SHARE = 1 / 2;

/** How much memory may grow in one period: a share of `memory.max`, because workers grow with it, or at least this. */
const GROWTH = { share: 1 / 16, bytesMin: 64 * 2 ** 20 };

/**
 * Calls `check` until the returned function is called.
 *
 * PERF: waking up for each period takes 0.5 % of a core, which a service with few requests notices. So the periods in
 * which memory can't outgrow its harmless share are skipped.
 */
export function watchMemory(bytesMax: number, check: (residentBytes: number) => void): () => void {
  const growthBytes = Math.max(GROWTH.share * bytesMax, GROWTH.bytesMin);
  const read = (): void => {
    const residentBytes = process.memoryUsage.rss();
    const periods = Math.max(1, Math.floor((HARMLESS_SHARE * bytesMax - residentBytes) / growthBytes));
    timer = setTimeout(read, periods * MEMORY_CHECK_PERIOD_MS).unref();
    check(residentBytes);
  };
  let timer = setTimeout(read, MEMORY_CHECK_PERIOD_MS).unref();
  return () => clearTimeout(timer);
}
