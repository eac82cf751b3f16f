/** Turns an expected error into `undefined`, for the callers that have no use for its message. */

/** Returns undefined if `run` throws an error of the class `expected`. Any other error is thrown on. */
export function unlessThrown<Result>(
  run: () => Result,
  expected: abstract new (...parts: never[]) => Error = Error,
): Result | undefined {
  try {
    return run();
  } catch (thrown) {
    if (thrown instanceof expected) return undefined;
    throw thrown;
  }
}
