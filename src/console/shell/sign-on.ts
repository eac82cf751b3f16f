/**
 * Keeps a person signed in through the identity provider: it redirects there, handles the reply, renews the token and
 * signs out (docs/guides/console.md "Signing in").
 *
 * Invariants:
 * - Tokens and the URL to return to stay in this tab's `sessionStorage`. Only the URL's fragment is kept, so the return
 *   can't lead out of the console.
 * - A request's secrets (state, nonce, PKCE) fit one reply, and tokens go back only to the provider that issued them.
 * - A failure ends in a message. The page redirects by itself only to replace a token that isn't brand new, or once to
 *   retry with the OAuth `resource` parameter. It never leaves an open dialog without asking.
 * - A request that waits for a token never gets another person's.
 */
import { opaqueTokenText } from '../../client/oidc/failure.js';
import { JWT_PATTERN, mayNameResource, renewalAgeMs } from '../../client/oidc/public-client.js';
import type { Secrets, Setup, Tokens } from '../../client/oidc/public-client.js';
import { withStorage } from '../parts/storage.js';
import { errorOf } from '../parts/use-load.js';
import { FOREIGN_REPLY, NO_STORAGE, SignOnFault } from './provider-faults.js';
import { consoleUrl, Provider } from './provider.js';
import { signOnInWindow } from './sign-on-window.js';
import { keepKey } from './stored-key.js';

/** Services below different paths of one host don't share a sign-in. */
const PENDING_SIGN_IN_KEY = `winnow-sign-in:${location.pathname}`;
const TOKENS_KEY = `winnow-tokens:${location.pathname}`;

/** Set in `localStorage` after a sign-out, so that the next sign-in prompts even if the provider's session survived. */
const SIGNED_OUT = `winnow-signed-out:${location.pathname}`;

/** The least time between two renewals, so that a failing one doesn't delay each request. */
const RENEWAL_INTERVAL_MS_MIN = 5000;

/** If a token is refused this soon after it was issued, the next would be too, so don't redirect: that would loop. */
const FRESH_TOKEN_MS = 30_000;

/** What the tab remembers while it shows the provider's pages. */
interface PendingSignIn {
  readonly setup: Setup;
  readonly secrets: Secrets;
  readonly fragment: string;
  /** Who was signed in, if the page redirected by itself. */
  readonly subject: string | undefined;
}

interface StoredTokens extends Pick<Tokens, 'access' | 'refresh' | 'hint'> {
  readonly setup: Setup;
  readonly subject: string;
  readonly name: string;
  readonly bearer: string;
  readonly gotAtMs: number;
  readonly renewAtMs: number;
}

/** Redirects to the provider's sign-in page. The Back button returns to the console. Throws a {@link SignOnFault}. */
export async function beginSignOn(setup: Setup): Promise<void> {
  location.assign(await prepareRedirect(setup));
}

/** Replaces this page with the provider's sign-in page, and so never resolves. */
async function signOnAgain(setup: Setup, subject: string | undefined, signOutSignal?: AbortSignal): Promise<never> {
  const url = await prepareRedirect(setup, subject);
  if (signOutSignal?.aborted) throw new SignOnFault('You have signed out.');
  location.replace(url);
  return new Promise(() => undefined);
}

async function prepareRedirect(setup: Setup, subject?: string): Promise<string> {
  const hasSignedOut = withStorage(() => localStorage.getItem(SIGNED_OUT)) !== undefined;
  const { url, secrets } = await new Provider(setup).request(hasSignedOut ? { prompt: 'login' } : {});
  if (!store(PENDING_SIGN_IN_KEY, { setup, secrets, fragment: location.hash, subject }))
    throw new SignOnFault(NO_STORAGE);
  return url;
}

/**
 * Returns the tab's sign-on, if it has one. If the URL holds a reply of the provider, the URL from before the redirect
 * is restored at once, and the result is a promise, which may reject with a {@link SignOnFault}.
 */
export function takeSignOn(): SignOn | Promise<SignOn> | undefined {
  const reply = new URLSearchParams(location.search);
  const held = stored<StoredTokens>(TOKENS_KEY);
  if (!['code', 'state', 'error'].some((name) => reply.has(name))) return held && new SignOn(held);
  const trip = stored<PendingSignIn>(PENDING_SIGN_IN_KEY);
  forget(PENDING_SIGN_IN_KEY);
  const link = new URL(consoleUrl());
  link.hash = trip?.fragment ?? '';
  history.replaceState(null, '', link);
  if (trip !== undefined) return finish(trip, reply);
  // This tab awaits no reply, so it came from a foreign link or the Back button. That must not sign anybody out.
  return held === undefined ? Promise.reject(new SignOnFault(FOREIGN_REPLY)) : new SignOn(held);
}

async function finish({ setup, secrets, subject }: PendingSignIn, reply: URLSearchParams): Promise<SignOn> {
  forget(TOKENS_KEY);
  const tokens = await new Provider(setup).redeem(reply, secrets);
  withStorage(() => localStorage.removeItem(SIGNED_OUT));
  const { bearer = '', claims } = tokens;
  if (!JWT_PATTERN.test(bearer)) {
    if (mayNameResource(setup)) return signOnAgain({ ...setup, namesResource: true }, subject);
    throw new SignOnFault(opaqueTokenText(setup.audience));
  }
  const { sub, email, preferred_username, name } = claims!;
  // Another person doesn't get the last one's key or recent filters.
  if (sub !== subject) keepKey(undefined);
  const shown = [email, preferred_username, name].find((one) => typeof one === 'string' && one !== '');
  const held = { setup, subject: sub, name: String(shown ?? sub), ...toStoredTokens(bearer, tokens) };
  store(TOKENS_KEY, held);
  return new SignOn(held);
}

export class SignOn {
  /** Why the last renewal failed. */
  trouble: string | undefined;
  #held: StoredTokens;
  readonly #signOutSignal = new AbortController();
  #renewal: Promise<void> | undefined;
  #restsUntilMs = 0;
  readonly #provider: Provider;

  constructor(held: StoredTokens) {
    this.#held = held;
    this.#provider = new Provider(held.setup);
  }

  /** What the provider calls the person. The service's name for them may be a long id. */
  get name(): string {
    return this.#held.name;
  }

  /** Returns the token for a request. It renews one that ends soon or was `refused`, and returns the old if that fails. */
  async bearer(refused?: string): Promise<string> {
    const { bearer, renewAtMs } = this.#held;
    const isDue = bearer === refused || Date.now() >= renewAtMs;
    if (isDue && !this.#signOutSignal.signal.aborted && Date.now() >= this.#restsUntilMs)
      this.#renewal ??= this.#renew();
    await this.#renewal;
    return this.#held.bearer;
  }

  /** Forgets the tokens at once, and then has the provider revoke them. */
  async drop(): Promise<void> {
    this.#signOutSignal.abort();
    forget(TOKENS_KEY);
    // A renewal that is under way brings newer tokens.
    await this.#renewal;
    const { refresh, access } = this.#held;
    await this.#provider.revoke(refresh === undefined ? [access] : [refresh, access]);
  }

  /** Also leaves for the provider's page that ends its session, if it has one. Throws if the provider is down. */
  async end(): Promise<void> {
    withStorage(() => localStorage.setItem(SIGNED_OUT, ''));
    await this.drop();
    const url = await this.#provider.signOutUrl(this.#held.hint);
    if (url !== undefined) location.assign(url);
  }

  /** Only one runs at a time, because a provider may take the second use of a refresh token for theft. */
  async #renew(): Promise<void> {
    this.trouble = undefined;
    try {
      const isRefreshed = await this.#refresh();
      if (!isRefreshed && Date.now() - this.#held.gotAtMs >= FRESH_TOKEN_MS) await this.#signOnAgain();
    } catch (thrown) {
      this.trouble = errorOf(thrown).message;
    }
    this.#renewal = undefined;
    this.#restsUntilMs = Date.now() + RENEWAL_INTERVAL_MS_MIN;
  }

  /** Returns false if only a new sign-in can help. Throws in an outage. */
  async #refresh(): Promise<boolean> {
    const { refresh } = this.#held;
    if (refresh === undefined) return false;
    const tokens = await this.#provider.refresh(refresh).catch((fault: SignOnFault) => {
      if (fault.isOutage) throw fault;
    });
    return tokens !== undefined && this.#keep({ ...tokens, refresh: tokens.refresh ?? refresh });
  }

  /** An open dialog wouldn't survive a redirect, so then use a second window. If another user signs in, redirect. */
  async #signOnAgain(): Promise<void> {
    const { signal } = this.#signOutSignal;
    if (document.querySelector('dialog[open]') !== null) {
      const tokens = await signOnInWindow(this.#provider, signal);
      if (tokens === undefined || this.#keep(tokens)) return;
    }
    await signOnAgain(this.#held.setup, this.#held.subject, signal);
  }

  /** Returns false if the tokens are another person's, or none is for the service. */
  #keep(tokens: Tokens): boolean {
    const { subject } = this.#held;
    if (tokens.bearer === undefined || (tokens.claims?.sub ?? subject) !== subject) return false;
    this.#held = { ...this.#held, ...toStoredTokens(tokens.bearer, tokens) };
    if (!this.#signOutSignal.signal.aborted) store(TOKENS_KEY, this.#held);
    return true;
  }
}

function toStoredTokens(
  bearer: string,
  { access, refresh, hint, lifeMs }: Tokens,
): Omit<StoredTokens, 'setup' | 'subject' | 'name'> {
  const gotAtMs = Date.now();
  return { bearer, access, refresh, ...(hint && { hint }), gotAtMs, renewAtMs: gotAtMs + renewalAgeMs(lifeMs) };
}

function stored<T extends PendingSignIn | StoredTokens>(name: string): T | undefined {
  return withStorage(() => JSON.parse(sessionStorage.getItem(name) ?? 'null') as T | null);
}

/** Returns false if the browser stores nothing. */
function store(name: string, value: PendingSignIn | StoredTokens): boolean {
  const isStored = withStorage(() => {
    sessionStorage.setItem(name, JSON.stringify(value));
    return true;
  });
  return isStored ?? false;
}

function forget(name: string): void {
  withStorage(() => sessionStorage.removeItem(name));
}
