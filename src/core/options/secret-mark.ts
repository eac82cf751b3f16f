/** A view that hashes fields stores a fingerprint (mark) of the hash secret in its `options`, to detect a change. */
import { createHmac } from 'node:crypto';

const OPTION = 'hash_secret';
const LABEL = 'winnow.views.hash_secret';
const MARK_BYTES = 8;

type Secret = Uint8Array | string;

/** Returns the entry to append to `options`. The mark is the first bytes of a fixed label's HMAC under the secret. */
export function secretOption(secret: Secret): [name: string, mark: string] {
  return [OPTION, createHmac('sha256', secret).update(LABEL).digest().toString('hex', 0, MARK_BYTES)];
}

/** Returns the mark in a revision's `options`, or undefined if it hashes nothing. */
export function secretMarkIn(options: string): string | undefined {
  const last: unknown = (JSON.parse(options) as unknown[]).at(-1);
  return Array.isArray(last) && last[0] === OPTION ? String(last[1]) : undefined;
}

/** Returns why a filter that was saved with these options can't run with this secret, or undefined if it can. */
export function secretProblem(options: string, secret: Secret = '', view: string = 'NAME'): string | undefined {
  const mark = secretMarkIn(options);
  if (mark === undefined || mark === secretOption(secret)[1]) return undefined;
  const has = secret.length === 0 ? 'no secret' : 'another secret than the view was saved with';
  return (
    `The view hashes fields, and this replica has ${has}. Set views.hash_secret to the view's secret. To go on with ` +
    `a new one, and so with other hashes, set that and run "winnow view change ${view}".`
  );
}
