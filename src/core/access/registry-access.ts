/**
 * Says which of a caller's grants count for a schema registry (docs/operating/access-control.md "Schemas").
 *
 * Invariant: a grant counts only if it is for a broker or store that uses the registry. So `searcher:dev/*` tells
 * nothing about the schemas of `prod`, whatever a request calls its records.
 */
import { type Grant, joinGrants, partsOf } from './grant.js';
import { type GrantPattern, isHeadGranted, matchesAll, matchesParts } from './grant-pattern.js';

export interface RegistryUser {
  readonly kind: 'broker' | 'store';
  readonly name: string;
  /** False for a Kafka cluster, whose only stream has its name. */
  readonly hasStreams: boolean;
}

export interface RegistryUsers {
  readonly users: readonly RegistryUser[];
  /** Only for the default registry: the brokers and stores that have a registry of their own. */
  readonly others?: readonly RegistryUser[];
}

/**
 * Returns the grants that count for this registry, or undefined if the caller may not use it. The default registry also
 * serves callers that only send records, so it is refused only if a caller's grants all lead to other registries.
 */
export function grantOnRegistry(grant: Grant, { users, others }: RegistryUsers): Grant | undefined {
  return others !== undefined && grantOn(grant, others) === undefined ? grant : grantOn(grant, users);
}

function grantOn(grant: Grant, users: readonly RegistryUser[]): Grant | undefined {
  const left = joinGrants(partsOf(grant).map((part) => partOn(part, users)));
  const { brokers, stores, permissions } = left;
  return brokers.length + stores.length > 0 || permissions.some(({ isDenied }) => !isDenied) ? left : undefined;
}

function partOn(part: Grant, users: readonly RegistryUser[]): Grant {
  // A role for any stream has `store:*/STREAM/…`, so that pattern alone doesn't show that a store has the stream.
  const opens = ({ head, tail }: GrantPattern, { name, hasStreams }: RegistryUser): boolean =>
    matchesParts(head, name) &&
    (isHeadGranted(part.streams, name) || (hasStreams && (!matchesAll(head) || matchesAll(tail))));
  const opened = users.filter((user) => part[`${user.kind}s`].some((pattern) => opens(pattern, user)));
  const patternsOf = (kind: RegistryUser['kind']): GrantPattern[] =>
    part[`${kind}s`].filter((pattern) => opened.some((user) => user.kind === kind && opens(pattern, user)));
  return {
    ...part,
    brokers: patternsOf('broker'),
    stores: patternsOf('store'),
    streams: part.streams.filter(({ head }) => opened.some((user) => user.hasStreams || matchesParts(head, user.name))),
    permissions: part.permissions.filter(
      ({ isDenied, topics }) => isDenied || users.some(({ name }) => matchesParts(topics.head, name)),
    ),
  };
}
