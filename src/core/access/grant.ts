/**
 * What a caller holds, and how it is read from words such as `scan`, `stream:shop/*` and `owner:kafka/orders*`.
 *
 * Some grants work only together: `scan` with `stream:`, and that with `broker:` or `store:`. So two lists of them,
 * simply joined, would allow more than either. `scan stream:shop/orders broker:iggy/*` and `searcher:kafka/*` would
 * open the stream `kafka` of the server `iggy`. A joined grant therefore keeps its `parts`, and a read must be allowed
 * by one part alone.
 */
import { type GrantPattern, patternText, readPattern } from './grant-pattern.js';
import { type Permission, permissionText, readPermission } from './permission.js';
import { grantsOfRole } from './role.js';

/**
 * `scan` allows reading records and trying out filters. `admin` allows reading the service's metrics. `index` allows
 * building and deleting columns.
 */
export const SCOPES = ['scan', 'admin', 'index'] as const;
export type Scope = (typeof SCOPES)[number];

export interface Grant {
  readonly scopes: readonly Scope[];
  /** `STREAM/TOPIC` patterns: the sources that a scan may name. */
  readonly streams: readonly GrantPattern[];
  /** `STORE/PATH` patterns: the stored segments that it may read. */
  readonly stores: readonly GrantPattern[];
  /** `BROKER/TOPIC` patterns: the topics that it may read from a broker. */
  readonly brokers: readonly GrantPattern[];
  /** The allowed and denied actions on consumer groups and their filters. */
  readonly permissions: readonly Permission[];
  /** The roles that this grant was expanded from, as they were written. */
  readonly roles?: readonly string[];
  /** The grants that this one was joined from. The fields above then hold the union of all parts. */
  readonly parts?: readonly Grant[];
}

/** Words that are followed by a pattern. */
const PATTERN_KINDS = ['stream', 'store', 'broker'] as const;

/**
 * A `broker:` grant with a `*` inside a name, such as `broker:iggy/shop*`, always grants topics. A stored API key
 * may have one with three segments, which must not be read as the action `broker`: that would allow deleting groups.
 */
const BROKER_PATTERN = /^broker:.*(?:[^/]\*|\*[^/])/;

/** Parses grants such as `scan` or `stream:shop/orders`, but no roles. If a word is invalid, returns its index. */
export function readGrant(words: readonly string[]): Grant | number {
  const scopes: Scope[] = [];
  const given: Record<(typeof PATTERN_KINDS)[number], GrantPattern[]> = { stream: [], store: [], broker: [] };
  const permissions: Permission[] = [];
  for (const [place, word] of words.entries()) {
    const scope = SCOPES.find((one) => one === word);
    // `broker:A/B/C` is an action on a group, while `broker:A/B` grants a topic. Kafka topic names contain no `/`.
    const permission = BROKER_PATTERN.test(word) ? undefined : readPermission(word);
    const kind = PATTERN_KINDS.find((one) => word.startsWith(`${one}:`));
    const pattern = kind && readPattern(word.slice(kind.length + 1));
    if (scope !== undefined) scopes.push(scope);
    else if (permission !== undefined) permissions.push(permission);
    else if (kind !== undefined && pattern !== undefined) given[kind].push(pattern);
    else return place;
  }
  return { scopes, streams: given.stream, stores: given.store, brokers: given.broker, permissions };
}

/** Returns `undefined` if the word is no role. */
export function readRole(word: string): Grant | undefined {
  const words = grantsOfRole(word);
  const grant = words && readGrant(words);
  return typeof grant === 'object' ? { ...grant, roles: [word] } : undefined;
}

/** Allows what any of the grants allows, and no more. A denial in one holds for all. */
export function joinGrants(grants: readonly Grant[]): Grant {
  const parts = grants.flatMap(partsOf);
  if (parts.length === 1) return parts[0]!;
  return {
    scopes: SCOPES.filter((scope) => parts.some(({ scopes }) => scopes.includes(scope))),
    streams: parts.flatMap(({ streams }) => streams),
    stores: parts.flatMap(({ stores }) => stores),
    brokers: parts.flatMap(({ brokers }) => brokers),
    permissions: parts.flatMap(({ permissions }) => permissions),
    roles: [...new Set(parts.flatMap(({ roles = [] }) => roles))],
    ...(parts.length > 0 && { parts }),
  };
}

export function hasRoles({ roles = [] }: Grant): boolean {
  return roles.length > 0;
}

/** Returns the grants that `grant` was joined from, or else `grant` itself. */
export function partsOf(grant: Grant): readonly Grant[] {
  return grant.parts ?? [grant];
}

/**
 * Returns the store paths that a symlink may lead to. If any part has `scan`, only the parts with `scan` count: a
 * caller that may send a filter must not reach the stores of a part that doesn't allow filters.
 */
export function storesBehindLinks(grant: Grant): readonly GrantPattern[] {
  const scanning = partsOf(grant).filter(({ scopes }) => scopes.includes('scan'));
  return scanning.length === 0 ? grant.stores : scanning.flatMap(({ stores }) => stores);
}

type ListTexts = Record<'scopes' | 'streams' | 'stores' | 'brokers' | 'permissions', string[]>;

/** A grant as `GET /v1/me` shows it. */
export type GrantTexts = ListTexts & { roles?: string[]; parts?: ListTexts[] };

export function grantTexts(grant: Grant): GrantTexts {
  const { roles = [], parts } = grant;
  return {
    ...(roles.length > 0 && { roles: [...roles] }),
    ...listTexts(grant),
    ...(parts && { parts: parts.map(listTexts) }),
  };
}

function listTexts({ scopes, streams, stores, brokers, permissions }: Grant): ListTexts {
  return {
    scopes: [...scopes],
    streams: streams.map(patternText),
    stores: stores.map(patternText),
    brokers: brokers.map(patternText),
    permissions: permissions.map(permissionText),
  };
}

/** The opposite of {@link grantTexts}. It leaves out what only a later release understands. */
export function grantIn(texts: GrantTexts): Grant {
  const patternsOf = (list: readonly string[]): GrantPattern[] => list.flatMap((text) => readPattern(text) ?? []);
  return joinGrants(
    (texts.parts ?? [texts]).map(({ scopes, streams, stores, brokers, permissions }) => ({
      scopes: SCOPES.filter((scope) => scopes.includes(scope)),
      streams: patternsOf(streams),
      stores: patternsOf(stores),
      brokers: patternsOf(brokers),
      permissions: permissions.flatMap((text) => readPermission(text) ?? []),
    })),
  );
}
