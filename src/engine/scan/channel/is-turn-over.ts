/** Decides when a channel's task must give its worker back, between two of its batches, slices or new filters. */
import type { SliceDeps } from '../slice.js';

/** A task runs for at least this long before it gives way to an urgent one. A slice of 1 MiB takes a little longer. */
const TURN_MS_MIN = 0.5;

export function isTurnOver({ clock, isUrgentlyAwaited }: SliceDeps, startedAtMs: number, timeMaxMs: number): boolean {
  const elapsedMs = clock.nowMs() - startedAtMs;
  return elapsedMs >= timeMaxMs || (elapsedMs >= TURN_MS_MIN && isUrgentlyAwaited?.() === true);
}
