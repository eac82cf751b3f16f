/** Uses the browser's storage, which may be full or turned off. The console works without it. */
import { unlessThrown } from '../../core/unless-thrown.js';

export function withStorage<T>(use: () => T | null): T | undefined {
  return unlessThrown(use) ?? undefined;
}
