/** The warning that says why others may be missing. */
import type { Warning } from './warnings.js';

export function notChecked(how: string, why: string): Warning {
  return { pointer: '', reason: 'not_checked', hint: `The filter was not checked ${how}. ${why}` };
}
