/** Turns a failed request to the identity provider into an error message for the terminal. */
import { WinnowError } from '../../client/errors.js';
import { HTTPS_ADVICE, tlsTrouble } from '../../core/tls/diagnosis.js';
import { failureOf } from '../../client/oidc/failure.js';

/** The error is `unavailable` if the provider gave no answer, and otherwise `unauthenticated`. */
export function providerError(thrown: unknown, issuer: string): WinnowError {
  const provider = `The identity provider at ${new URL(issuer).host}`;
  const { kind, reason } = failureOf(thrown);
  if (kind === 'outage' || kind === 'network') {
    const { text = "doesn't answer", isFinal = false } = tlsTrouble(thrown, HTTPS_ADVICE) ?? {};
    return new WinnowError('unavailable', `${provider} ${text}.`, { retryable: !isFinal });
  }
  return new WinnowError(
    'unauthenticated',
    `${provider} ${kind === 'flawed' ? 'sent an invalid reply' : 'refused'}: ${reason}`,
  );
}
