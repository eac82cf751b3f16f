/** Creates the warning that a check of a filter didn't run, so that other warnings may be missing. */
import type { Warning } from './warnings.js';

export function notChecked(how: string, why: string): Warning {
  return { pointer: '', reason: 'not_checked', hint: `The filter was not checked ${how}. ${why}` };
}
