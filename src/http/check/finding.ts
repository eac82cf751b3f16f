/** Makes the findings of `POST /v1/filters/check`. */
import type { Finding } from '../../wire/filter-request.js';

export function mistake(reason: string, hint: string): Finding {
  return { level: 'mistake', pointer: '', reason, hint };
}

export function note(reason: string, hint: string): Finding {
  return { level: 'note', pointer: '', reason, hint };
}

/** `why` is whole sentences. */
export function unchecked(reason: string, what: string, why: string): Finding {
  return { level: 'unchecked', pointer: '', reason, hint: `Couldn't check ${what}. ${why}` };
}
