/**
 * Quotes why a broker refused a login.
 *
 * Invariant: messages reach callers over HTTP, and a broker may repeat what it was sent. So a reason that holds the
 * password or token is left out, and anything long enough to be part of a token is masked.
 */
import { escaped, masked } from '../../../core/safe-text.js';

/** Kafka's and MSK's reasons have about 100 characters. One that names a role may have twice that. */
const REASON_CHARACTERS_MAX = 300;
/** Longer than the UUID by which MSK names a request, and no longer than a signature or a secret key. */
const TOKEN_LIKE = /[\w+/=%.~-]{40,}/g;

const BEFORE_USER = 'refuses the user';
const AFTER_USER = 'or the password';
const BEFORE_REASON = 'The broker says:';

export function refusedUser(user: string): string {
  return `${BEFORE_USER} ${user} ${AFTER_USER}`;
}

/** Removes the user name and the broker's reason, which can name a user or role, for callers who mustn't see them. */
export function withoutLogin(message: string): string {
  return message
    .replaceAll(new RegExp(`\\. ${BEFORE_REASON} "[^"]*"?`, 'g'), '')
    .replaceAll(new RegExp(`(?<=${BEFORE_USER}) .*?(?= ${AFTER_USER})`, 'gs'), '');
}

/** Returns a sentence to append to a message, or nothing. */
export function quotedReason(reason: string | null, secret: string): string {
  // Omit such a reason. Masking could reveal the password, as "Invalid username or ***" does for "password".
  if (!reason?.trim() || (secret !== '' && reason.includes(secret))) return '';
  const text = masked(reason.replace(TOKEN_LIKE, '***').replace(/\s+/g, ' ').trim());
  const shown = text.length > REASON_CHARACTERS_MAX ? `${text.slice(0, REASON_CHARACTERS_MAX)}…` : text;
  return `. ${BEFORE_REASON} "${escaped(shown).replaceAll('"', "'")}"`;
}
