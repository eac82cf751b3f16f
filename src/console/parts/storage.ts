/** Uses the browser's storage, which may be full or turned off. The console works without it. */

export function withStorage<T>(use: () => T | null): T | undefined {
  try {
    return use() ?? undefined;
  } catch {
    return undefined;
  }
}
