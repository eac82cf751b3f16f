/**
 * Caches AWS credentials for the whole process, and renews them before they expire.
 *
 * Invariants: concurrent callers share one lookup. If a lookup fails, cached keys are used while they are valid.
 */
import { WALL_CLOCK } from '../../core/clock.js';
import { type AwsKeys, AwsKeysFault, lookUpKeys } from './key-chain.js';

/** Keys without an expiry may be replaced in their file at any time. Reading it once a minute costs nothing. */
const STATIC_KEEP_MS = 60_000;
/** EC2 offers new keys at least five minutes before the old ones end. */
const RENEW_BEFORE_END_MS = 5 * 60_000;
/** The least time between lookups that bring no fresher keys, so that a burst of logins doesn't flood STS. */
const PAUSE_MS = 10_000;

export interface HeldKeys {
  readonly keys: AwsKeys;
  /** Forgets keys that AWS has refused. Returns true if a new lookup may do better. */
  drop(): boolean;
}

interface CachedKeys {
  readonly keys: AwsKeys;
  /** On the wall clock, like the keys' expiry. */
  renewAtMs: number;
}

/** The cache, by region, because keys of one AWS partition, such as China, are invalid in another. */
const SHARED = new Map<string, { kept?: CachedKeys | undefined; next?: Promise<CachedKeys> | undefined }>();

/** Throws an {@link AwsKeysFault}. */
export async function awsKeys(region: string): Promise<HeldKeys> {
  const shared = SHARED.getOrInsert(region, {});
  const old = shared.kept;
  let kept = old;
  if (kept === undefined || WALL_CLOCK.unixMs() >= kept.renewAtMs) {
    shared.next ??= renew(region, old).finally(() => (shared.next = undefined));
    kept = shared.kept = await shared.next;
  }
  const drop = (): boolean => {
    if (shared.kept === kept) shared.kept = undefined;
    return kept === old;
  };
  return { keys: kept.keys, drop };
}

/** How long the keys stay valid. Infinity if they don't expire. */
export function lifeMsOf({ expiration }: AwsKeys): number {
  return (expiration?.getTime() ?? Infinity) - WALL_CLOCK.unixMs();
}

async function renew(region: string, old: CachedKeys | undefined): Promise<CachedKeys> {
  try {
    const keys = await lookUpKeys(region);
    const lifeMs = lifeMsOf(keys);
    if (lifeMs <= 0)
      throw new AwsKeysFault("those that Winnow found have expired. Renew them, or set this machine's clock", true);
    const keepMs = keys.expiration === undefined ? STATIC_KEEP_MS : lifeMs - RENEW_BEFORE_END_MS;
    return { keys, renewAtMs: WALL_CLOCK.unixMs() + Math.max(keepMs, pauseMsOf(keys)) };
  } catch (fault) {
    if (old === undefined || lifeMsOf(old.keys) <= 0) throw fault;
    old.renewAtMs = WALL_CLOCK.unixMs() + pauseMsOf(old.keys);
    return old;
  }
}

function pauseMsOf(keys: AwsKeys): number {
  return Math.min(PAUSE_MS, lifeMsOf(keys) / 2);
}
