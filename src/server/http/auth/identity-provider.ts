/**
 * Caches the metadata and signing keys of the OpenID Connect provider (docs/operating/single-sign-on.md). Each check
 * fetches them again.
 *
 * jose's own remote key set won't do here. It drops known keys in an outage, sends a request for each token to a
 * provider that is down, and reports a new key as unknown during its cooldown.
 *
 * Invariants:
 * - One check of the provider runs at a time, and the next starts at least CHECK_GAP_MS after its end.
 * - A key is reported as unknown only after a check that began after the token arrived. If that check fails, the caller
 *   gets `unavailable`.
 * - Only token verification and the console wait for the provider.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { type CryptoKey, errors, type JWSHeaderParameters } from 'jose';
import type { OidcSettings } from '../../../config/oidc-settings.js';
import type { Clock } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import type { ProviderMetadata } from '../../../api/sign-in.js';
import type { Logger } from '../log.js';
import { discover, type Discovered, fetchKeys, type KeySet, ProviderFault } from './discovery.js';

/** Made-up key ids cost the provider at most 30 checks a minute, and a new key waits about this long at most. */
export const CHECK_GAP_MS = 2000;

/** If the last check is this old, a token starts one in the background. At twice this age, the token waits. */
export const CHECK_PERIOD_MS = 60_000;

/** How long keys stay valid after the last successful check. Few tokens live longer than a day. */
export const KEYS_AGE_MS_MAX = 24 * 3_600_000;

/** How long the console's page waits for a provider that has never answered. This delays users of API keys too. */
const METADATA_WAIT_MS_MAX = CHECK_GAP_MS + 500;

export interface ProviderDeps {
  readonly clock: Clock;
  readonly log: Pick<Logger, 'info' | 'warn'>;
  /** Tests replace it. */
  readonly wait?: (ms: number) => Promise<void>;
}

export class IdentityProvider {
  readonly settings: OidcSettings;
  /** Why the last check failed, as a sentence. Undefined if it worked. */
  trouble: string | undefined = 'The identity provider has not answered yet.';
  private readonly deps: ProviderDeps;
  private readonly closing = new AbortController();
  private discovered: (Discovered & { readonly atMs: number }) | undefined;
  private keys: { readonly find: KeySet; readonly atMs: number } | undefined;
  private checkedAtMs = -Infinity;
  private warnedAtMs = -Infinity;
  /** The check in progress, and the check queued behind it. */
  private running: Promise<void> | undefined;
  private next: Promise<void> | undefined;

  constructor(settings: OidcSettings, deps: ProviderDeps) {
    this.settings = settings;
    this.deps = deps;
  }

  /** Returns the last known metadata, or undefined if the provider has never given any. Never throws. */
  async metadata(): Promise<ProviderMetadata | undefined> {
    if (this.discovered === undefined) await Promise.race([this.check(), this.wait(METADATA_WAIT_MS_MAX)]);
    else if (this.msSince(this.checkedAtMs) >= CHECK_PERIOD_MS) void this.check();
    return this.discovered?.metadata;
  }

  /** Returns the key for a token. Throws jose's errors as its key sets do, or `unavailable`. */
  async keyFor(header: JWSHeaderParameters): Promise<CryptoKey> {
    const ageMs = this.msSince(this.checkedAtMs);
    if (ageMs >= 2 * CHECK_PERIOD_MS) await this.check();
    else if (ageMs >= CHECK_PERIOD_MS) void this.check();
    try {
      if (this.keys !== undefined && this.msSince(this.keys.atMs) < KEYS_AGE_MS_MAX)
        return await this.keys.find(header);
    } catch (thrown) {
      if (!(thrown instanceof errors.JWKSNoMatchingKey)) throw thrown;
    }
    await this.checkAnew();
    if (this.trouble === undefined) return this.keys!.find(header);
    return refuse('unavailable', `Your token can't be checked now. ${this.trouble}`, {
      retry_after_s: CHECK_GAP_MS / 1000,
    });
  }

  /** Joins the check that is under way, or starts one. Never rejects. */
  check(): Promise<void> {
    return this.running ?? this.checkAnew();
  }

  /** Aborts all requests to the provider. */
  close(): void {
    this.closing.abort();
  }

  /** Resolves after a check that has not begun yet. */
  private checkAnew(): Promise<void> {
    return (this.next ??= this.checkInTurn());
  }

  private async checkInTurn(): Promise<void> {
    await this.running;
    const restMs = CHECK_GAP_MS - this.msSince(this.checkedAtMs);
    if (restMs > 0) await this.wait(restMs);
    this.next = undefined;
    await (this.running = this.load().finally(() => {
      this.checkedAtMs = this.deps.clock.nowMs();
      this.running = undefined;
    }));
  }

  private async load(): Promise<void> {
    const { clock, log } = this.deps;
    const { issuer } = this.settings;
    const { signal } = this.closing;
    try {
      if (this.discovered === undefined || this.msSince(this.discovered.atMs) >= CHECK_PERIOD_MS) {
        this.discovered = { ...(await discover(issuer, signal)), atMs: clock.nowMs() };
      }
      this.keys = { find: await fetchKeys(this.discovered.keysUrl, signal), atMs: clock.nowMs() };
      if (this.trouble !== undefined) log.info({ issuer }, "the identity provider's keys are loaded");
      this.trouble = undefined;
      this.warnedAtMs = -Infinity;
    } catch (thrown) {
      this.trouble = `The identity provider ${thrown instanceof ProviderFault ? thrown.message : 'has unusable keys'}.`;
      if (!signal.aborted) this.warn();
    }
  }

  private warn(): void {
    if (this.msSince(this.warnedAtMs) < CHECK_PERIOD_MS) return;
    this.warnedAtMs = this.deps.clock.nowMs();
    const leftMs = KEYS_AGE_MS_MAX - this.msSince(this.keys?.atMs ?? -Infinity);
    const effect =
      leftMs > 0 ? `known keys work for ${Math.ceil(leftMs / 60_000)} more minutes` : 'its tokens get the status 503';
    this.deps.log.warn(
      { issuer: this.settings.issuer, reason: this.trouble },
      `the identity provider's keys can't be loaded: ${effect}`,
    );
  }

  private msSince(atMs: number): number {
    return this.deps.clock.nowMs() - atMs;
  }

  private wait(ms: number): Promise<void> {
    // No AbortSignal: each waiting request would add a listener to it.
    return this.deps.wait?.(ms) ?? sleep(ms, undefined, { ref: false });
  }
}
