/**
 * The current API keys and rights of groups and clients (docs/operating/access-control.md). All can be replaced while
 * the service runs. What is removed stops working at once, even for requests in progress.
 *
 * Invariants:
 * - Keys are compared as hashes, in constant time.
 * - Whether authentication is required is decided at startup. Replacing the keys with an empty list locks every key
 *   out; it doesn't open the service.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { ApiKey } from '../../../config/grant.js';
import { grantOfGroups, type GroupGrants } from '../../../config/group-grants.js';
import type { Caller } from '../../../core/access/caller.js';
import { isMember, type Member } from './provider-tokens.js';
import type { TokenReader } from './tokens.js';

export class KeyRing {
  /** Verifies tokens with the current `auth.jwt_key`. */
  tokens: TokenReader | undefined;
  clients: GroupGrants = new Map();
  groups: GroupGrants = new Map();
  private keys: readonly ApiKey[];
  /** Caches each single sign-on caller with its current grants, because a search rechecks them before every task. */
  private members = new WeakMap<Member, Member>();

  constructor(keys: readonly ApiKey[]) {
    this.keys = keys;
  }

  /** Replaces all keys at once. */
  replace(keys: readonly ApiKey[]): void {
    this.keys = keys;
  }

  replaceGroups(groups: GroupGrants): void {
    this.groups = groups;
    this.members = new WeakMap();
  }

  replaceClients(clients: GroupGrants): void {
    this.clients = clients;
    this.members = new WeakMap();
  }

  /** Gives a single sign-on caller the rights of its groups and, if it is a program, those of its client id. */
  withRights(member: Omit<Member, 'grant'>): Member {
    const own = member.client === undefined ? undefined : this.clients.get(member.client);
    return { ...member, grant: grantOfGroups(this.groups, member.groups, own) };
  }

  /** Returns the entry for a key, or `undefined` if the key is unknown. */
  findKey(presentedKey: string): ApiKey | undefined {
    const sha256 = createHash('sha256').update(presentedKey).digest();
    let holder: ApiKey | undefined;
    // Don't stop at a match, so that the timing doesn't reveal which entry it was.
    for (const key of this.keys) if (timingSafeEqual(sha256, key.sha256)) holder = key;
    return holder;
  }

  /** Returns the caller with its current grants, or `undefined` if its key was removed. */
  current(caller: Caller): Caller | undefined {
    if (isMember(caller)) {
      return this.members.getOrInsertComputed(caller, () => this.withRights(caller));
    }
    if (!('sha256' in caller)) return caller;
    const { identity, sha256 } = caller as ApiKey;
    return this.keys.find((key) => key.identity === identity && Buffer.compare(key.sha256, sha256) === 0);
  }
}
