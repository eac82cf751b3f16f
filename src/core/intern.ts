/** Lets equal values share one object, so that a hundred thousand similar filters don't each keep their own copy. */
import { RecentlyUsed } from './recently-used.js';

/** The most values, and the most characters of their JSON, that a thread remembers. */
const VALUES_MAX = 1024;
const CHARS_MAX = 64 * 1024;

const known = new RecentlyUsed<unknown>(VALUES_MAX, CHARS_MAX);

/**
 * Returns an equal object, which nobody may change. JSON must be able to hold all of `value`. The result is a copy, so it
 * doesn't keep alive a long text that one of its strings was cut from.
 */
export function intern<Value extends object>(value: Value): Value {
  const json = JSON.stringify(value);
  let shared = known.get(json);
  if (shared === undefined) known.set(json, (shared = JSON.parse(json)), json.length);
  return shared as Value;
}
