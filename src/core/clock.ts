/**
 * The two clocks of the service. Code that decides by time takes a clock as a value, so that tests can set the time.
 * Their methods have different names, so that the compiler refuses one in place of the other.
 */

/** Measures how long something takes: deadlines, pauses, the age of a cache entry. */
export interface Clock {
  /** Milliseconds since a fixed moment. This is not the time of day, and means nothing to another process. */
  nowMs(): number;
}

// Cached, because `performance` and `timeOrigin` are getters, and a scan reads the clock around every file read.
const timer = performance;
const { timeOrigin } = timer;

/** Never goes back, also when the wall clock is corrected. All threads of a process read the same time from it. */
export const PROCESS_CLOCK: Clock = { nowMs: () => timeOrigin + timer.now() };

/** Tells the time of day, for times that are stored or come from outside, such as a token's `exp`. */
export interface WallClock {
  /** Milliseconds since 1970. */
  unixMs(): number;
}

/** Jumps forwards or backwards when the system's time is corrected. */
export const WALL_CLOCK: WallClock = { unixMs: () => Date.now() };
