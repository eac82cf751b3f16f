/** Keeps the caller's key or token in the browser: for this tab, or for all tabs until the caller signs out. */
import { currentAddress, go, type Screen } from '../parts/address.js';
import { withStorage } from '../parts/storage.js';

/** Services below different paths of one host don't share a key. */
const NAME = `winnow-key:${location.pathname}`;

/** The secret in the URL that `winnow ui` prints becomes the key, and leaves the URL so that no copied link has it. */
export function takeKey(): string | undefined {
  const { screen, params } = currentAddress();
  const { secret, ...rest } = params;
  if (secret === undefined) return withStorage(() => sessionStorage.getItem(NAME) ?? localStorage.getItem(NAME));
  go(screen as Screen, rest, 'replace');
  keepKey(secret, true);
  return secret;
}

/** `undefined` forgets the key. */
export function keepKey(key: string | undefined, isLasting = false): void {
  withStorage(() => {
    localStorage.removeItem(NAME);
    // This also clears the tab's recent filters, which belong to the previous key's user.
    sessionStorage.clear();
    if (key !== undefined) (isLasting ? localStorage : sessionStorage).setItem(NAME, key);
  });
}
