/** Limits the wait for a promise. The work behind the promise goes on. */

/** Returns the promise's result, or undefined if that takes longer than `waitMs`. */
export function resolvedWithin<Result>(promise: Promise<Result>, waitMs: number): Promise<Result | undefined> {
  const timeout = Promise.withResolvers<undefined>();
  const timer = setTimeout(() => timeout.resolve(undefined), waitMs);
  return Promise.race([promise, timeout.promise]).finally(() => clearTimeout(timer));
}
