/**
 * Parses API keys and their grants: scopes, streams, stores and brokers (docs/contract/catalog.md §5). Tokens use the
 * same patterns. Permissions on consumer groups are in `core/access/permission.ts`.
 *
 * Invariants:
 * - Only what is listed is granted. An empty list means nothing, and "everything" must be written as `*`.
 * - An error gives the position of a mistake but never its text, in case an operator pasted a secret there.
 */
import { type Caller, type Scope, SCOPES } from '../core/access/caller.js';
import { type GrantPattern, readPattern } from '../core/access/grant-pattern.js';
import { type Permission, readPermission } from '../core/access/permission.js';

/** A configured API key. Only its hash is stored. */
export interface ApiKey extends Caller {
  /** SHA-256 of the key's UTF-8 bytes. */
  readonly sha256: Uint8Array;
}

/** The most API keys in a configuration. Every request compares all of them, at about a microsecond each. */
export const API_KEYS_MAX = 256;

/** How an entry of `auth.keys` is written, for messages. */
export const API_KEY_FORM =
  'NAME sha256:HEX followed by any of scan, admin, index, stream:STREAM/TOPIC, store:STORE/PATH, ' +
  'broker:BROKER/TOPIC, [deny:]ACTION:STREAM/TOPIC/GROUP, separated by spaces';

const NAME_PATTERN = /^[A-Za-z0-9._-]{1,64}$/;
const HASH_PATTERN = /^sha256:([0-9a-fA-F]{64})$/;

/** Parses the entries of `auth.keys`. An error names the entry by its index, counting from 0. */
export function readApiKeys(entries: readonly string[]): readonly ApiKey[] | { readonly fault: string } {
  if (entries.length > API_KEYS_MAX)
    return { fault: `at most ${API_KEYS_MAX} keys are allowed, given ${entries.length}` };
  const keys: ApiKey[] = [];
  for (const [place, entry] of entries.entries()) {
    const read = readApiKey(entry);
    if ('fault' in read) return { fault: `entry ${place}: ${read.fault}` };
    if (keys.some(({ name }) => name === read.name))
      return { fault: `entry ${place}: an earlier entry has the same name, so rename one of them` };
    if (keys.some(({ sha256 }) => Buffer.compare(sha256, read.sha256) === 0)) {
      return { fault: `entry ${place}: an earlier entry has the same hash, so generate a separate key` };
    }
    keys.push(read);
  }
  return keys;
}

/** Words that are followed by a pattern. */
const PATTERN_KINDS = ['stream', 'store', 'broker'] as const;

function readApiKey(entry: string): ApiKey | { readonly fault: string } {
  const [name = '', hash = '', ...words] = entry.trim().split(/\s+/);
  const hex = HASH_PATTERN.exec(hash)?.[1];
  if (!NAME_PATTERN.test(name))
    return { fault: `the name must be 1 to 64 characters from [A-Za-z0-9._-]: expected ${API_KEY_FORM}` };
  if (hex === undefined)
    return { fault: `the hash must be sha256: and 64 hexadecimal digits: expected ${API_KEY_FORM}` };
  const scopes = words.filter((word): word is Scope => SCOPES.some((scope) => scope === word));
  const given: Record<(typeof PATTERN_KINDS)[number], GrantPattern[]> = { stream: [], store: [], broker: [] };
  const permissions: Permission[] = [];
  for (const [place, word] of words.entries()) {
    if (scopes.some((scope) => scope === word)) continue;
    // `broker:A/B/C` is an action on a group, while `broker:A/B` grants a topic. Kafka topic names contain no `/`.
    const permission = readPermission(word);
    if (permission !== undefined) {
      permissions.push(permission);
      continue;
    }
    const kind = PATTERN_KINDS.find((one) => word.startsWith(`${one}:`));
    const pattern = kind === undefined ? undefined : readPattern(word.slice(kind.length + 1));
    if (kind === undefined || pattern === undefined)
      return { fault: `word ${place + 2} (counting from 0) is not a scope or a grant: expected ${API_KEY_FORM}` };
    given[kind].push(pattern);
  }
  if (scopes.length === 0 && permissions.every(({ isDenied }) => isDenied)) {
    return { fault: 'the key allows nothing: add a scope (scan, admin, index) or an action' };
  }
  if (scopes.includes('scan') && given.stream.length === 0) {
    return { fault: 'a key with the scope scan must list its streams: add stream:STREAM/TOPIC, or stream:*/* for all' };
  }
  const grant = { scopes, streams: given.stream, stores: given.store, brokers: given.broker, permissions };
  return { name, identity: `key:${name}`, sha256: Buffer.from(hex, 'hex'), grant };
}
