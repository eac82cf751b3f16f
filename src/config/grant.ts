/**
 * Parses API keys, and the roles and grants of a key or a group (docs/operating/access-control.md).
 *
 * Invariants:
 * - Only what is listed is granted. An empty list means nothing, and "everything" must be written as `*`.
 * - An error gives the position of a mistake but never its text, in case an operator pasted a secret there.
 */
import type { Caller } from '../core/access/caller.js';
import { type Grant, joinGrants, readGrant, readRole } from '../core/access/grant.js';
import { isFault, type SettingFault } from './setting.js';

/** A configured API key. Only its hash is stored. */
export interface ApiKey extends Caller {
  /** SHA-256 of the key's UTF-8 bytes. */
  readonly sha256: Uint8Array;
  /** Its roles and grants as they were written. */
  readonly words?: readonly string[];
}

/** The most API keys in a configuration. Every request compares all of them, at about a microsecond each. */
export const API_KEYS_MAX = 256;

const WORDS_FORM =
  'any of searcher:STREAM/TOPIC, owner:STREAM/TOPIC, operator:STREAM/TOPIC, scan, admin, index, stream:STREAM/TOPIC, ' +
  'store:STORE/PATH, broker:BROKER/TOPIC, [deny:]ACTION:STREAM/TOPIC/GROUP, separated by spaces';

/** How an entry of `auth.keys` is written, for messages. */
export const API_KEY_FORM = `NAME sha256:HEX followed by ${WORDS_FORM}`;

const NAME_PATTERN = /^[A-Za-z0-9._-]{1,64}$/;
const HASH_PATTERN = /^sha256:([0-9a-fA-F]{64})$/;

/** Parses the entries of `auth.keys`. An error names the entry by its index, counting from 0. */
export function readApiKeys(entries: readonly string[]): readonly ApiKey[] | SettingFault {
  const { keys, faults } = usableApiKeys(entries, (place) => `entry ${place}`);
  return faults.length === 0 ? keys : { fault: faults[0]! };
}

/** Returns the keys of the valid entries, and why the others are left out. An undefined entry is skipped. */
export function usableApiKeys(
  entries: readonly (string | undefined)[],
  nameOf: (place: number) => string,
): { keys: ApiKey[]; faults: string[] } {
  const keys: ApiKey[] = [];
  const faults: string[] = [];
  const count = entries.filter((entry) => entry !== undefined).length;
  if (count > API_KEYS_MAX) faults.push(`at most ${API_KEYS_MAX} keys are allowed, given ${count}`);
  for (const [place, entry] of entries.entries()) {
    if (entry === undefined || keys.length === API_KEYS_MAX) continue;
    const read = readApiKey(entry);
    const leaveOut = (fault: string): unknown => faults.push(`${nameOf(place)}: ${fault}`);
    if (isFault(read)) leaveOut(read.fault);
    else if (keys.some(({ name }) => name === read.name))
      leaveOut('an earlier entry has the same name, so rename one of them');
    else if (keys.some(({ sha256 }) => Buffer.compare(sha256, read.sha256) === 0))
      leaveOut('an earlier entry has the same hash, so generate a separate key');
    else keys.push(read);
  }
  return { keys, faults };
}

/** Returns the entry on each line of `auth.keys_file`, if it has one. A word that starts with `#` begins a comment. */
export function keyLines(text: string): (string | undefined)[] {
  return text.split('\n').map((line) => line.replace(/(^|\s)#.*/s, '').trim() || undefined);
}

/**
 * Limits the last entry of a keys file that may be only half written, because a cut-off line can grant more than was
 * meant, for example by losing a `deny:`. Returns the entry with no more rights than the key in use that it replaces:
 * the key with the same name or, if there is only one key before and after, that key. Returns undefined if the entry
 * replaces no key, or can't be limited safely.
 */
export function narrowedLastEntry(
  entries: readonly (string | undefined)[],
  inUse: readonly ApiKey[],
): string | undefined {
  const entry = entries.at(-1);
  if (entry === undefined || isFault(readApiKey(entry))) return entry;
  const [name, hash, ...words] = entry.split(/\s+/);
  const isOnlyKey = inUse.length === 1 && entries.slice(0, -1).every((other) => other === undefined);
  const before = inUse.find((key) => isOnlyKey || key.name === name)?.words;
  if (before === undefined) return undefined;
  const kept = words.filter((word) => word.startsWith('deny:') || before.includes(word));
  // A key that lost all its `broker:` or `store:` grants could read the schemas of all its streams, and those of the
  // default registry.
  const has = (list: readonly string[], kind: string): boolean => list.some((word) => word.startsWith(kind));
  if (has(kept, 'stream:') && ['broker:', 'store:'].some((kind) => has(before, kind) && !has(kept, kind)))
    return undefined;
  const lostDenials = before.filter((word) => word.startsWith('deny:') && !words.includes(word));
  if (kept.length === words.length && lostDenials.length === 0) return entry;
  return [name, hash, ...kept, ...lostDenials].join(' ');
}

function readApiKey(entry: string): ApiKey | SettingFault {
  const [name = '', hash = '', ...words] = entry.trim().split(/\s+/);
  const hex = HASH_PATTERN.exec(hash)?.[1];
  if (!NAME_PATTERN.test(name))
    return { fault: `the name must be 1 to 64 characters from [A-Za-z0-9._-]: expected ${API_KEY_FORM}` };
  if (hex === undefined)
    return { fault: `the hash must be sha256: and 64 hexadecimal digits: expected ${API_KEY_FORM}` };
  // A comma or U+FFFD (from invalid UTF-8) would become part of a name pattern, so a `deny:` would miss its target.
  if (/[,\uFFFD]/.test(entry)) return { fault: 'expected UTF-8 text with no commas' };
  const grant = readWords(words, 2);
  if (isFault(grant)) return grant;
  if (allowsNothing(grant)) {
    return { fault: 'the key allows nothing: add a role, a scope (scan, admin, index) or an action' };
  }
  return { name, identity: `key:${name}`, sha256: Buffer.from(hex, 'hex'), grant, words };
}

/**
 * Parses the roles, scopes and grants of an entry. Each role is a complete grant by itself. All other words combine
 * into one grant, as `scan` and `stream:kafka/orders` do. Error messages number the words from `firstPlace`.
 */
export function readWords(words: readonly string[], firstPlace: number): Grant | SettingFault {
  const roles = words.flatMap((word) => readRole(word) ?? []);
  const others = words.filter((word) => readRole(word) === undefined);
  const plain = readGrant(others);
  if (typeof plain === 'number') {
    const place = firstPlace + words.indexOf(others[plain]!);
    return { fault: `word ${place} (counting from 0) is not a role, a scope or a grant: expected ${WORDS_FORM}` };
  }
  const { scopes, streams, stores, brokers } = plain;
  if (scopes.includes('scan') && streams.length === 0) {
    return { fault: 'the scope scan must list its streams: add stream:STREAM/TOPIC, or stream:*/* for all' };
  }
  if (roles.length > 0 && allowsNothing(plain) && streams.length + stores.length + brokers.length > 0) {
    return {
      fault:
        "stream:, store: and broker: don't widen a role: add scan and stream:STREAM/TOPIC to them, or write another " +
        'role, such as searcher:STREAM/TOPIC@SOURCE',
    };
  }
  return joinGrants(others.length === 0 ? roles : [...roles, plain]);
}

function allowsNothing({ scopes, permissions }: Grant): boolean {
  return scopes.length === 0 && permissions.every(({ isDenied }) => isDenied);
}
