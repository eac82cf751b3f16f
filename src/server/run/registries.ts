/**
 * Chooses the schema registry of a request (docs/guides/schema-registry.md "Which registry").
 *
 * Invariants:
 * - A request has one registry. Ids collide between registries, so a miss never tries another.
 * - Stored records are read with the registry of their broker or store, whatever else the request says.
 */
import type { RegistryUser, RegistryUsers } from '../../core/access/registry-access.js';
import { refuse } from '../../core/error-codes.js';
import { namedSchemaStream } from '../../engine/scan/plan/plan-filter.js';
import type { FilterSpec } from '../../engine/scan/plan/spec.js';
import type { FetchedSchemas } from './fetched-schemas.js';

export interface Registry extends RegistryUsers {
  /** For tasks: the name of its first user. Absent for the default. */
  readonly name?: string;
  /** Absent if this is the default, and none is configured. */
  readonly fetched?: FetchedSchemas | undefined;
}

/** The members of a request that can tell its registry. */
export interface RegistryChoice {
  readonly broker?: string | undefined;
  readonly store?: string | undefined;
  readonly segments?: readonly { readonly store?: string }[] | undefined;
  /** The name of a broker or store. */
  readonly registry?: string | undefined;
  /** Where a filter is going to read. It counts only without any of the others. */
  readonly stream?: string | undefined;
  /** It never chooses. */
  readonly source?: { readonly stream: string } | undefined;
}

export interface RegistryRights {
  readonly mayUseRegistry: (registry: RegistryUsers) => boolean;
}

export class Registries<One extends Registry = Registry> {
  /** The default is the first. */
  readonly all: readonly [One, ...One[]];
  readonly #users: readonly RegistryUser[];
  readonly #byUser: ReadonlyMap<string | undefined, One>;

  constructor(all: readonly [One, ...One[]]) {
    this.all = all;
    this.#users = all.flatMap(({ users }) => users);
    this.#byUser = new Map(all.flatMap((one) => one.users.map(({ name }) => [name, one] as const)));
  }

  /** Returns the registry of a broker or store, or else the default. */
  of(name: string | undefined): One {
    return this.#byUser.get(name) ?? this.all[0];
  }

  /** Throws if `registry` isn't one that the caller may name, or if the request leads to several. */
  choose(choice: RegistryChoice, rights?: RegistryRights, filters: readonly FilterSpec[] = []): One {
    const { broker, store, segments = [], registry, stream, source } = choice;
    if (registry !== undefined) this.#checkName(registry, rights);
    const names = [broker, store, ...segments.map((one) => one.store), registry].filter((name) => name !== undefined);
    const chosen = this.of(names[0] ?? this.#logOf(stream) ?? this.#logNamedIn(filters, rights));
    // A stream of an Iggy server or a store may be named like another cluster.
    const storedStream = names[0] === registry ? undefined : source?.stream;
    for (const filter of filters) this.#checkSchemaStream(filter, chosen, storedStream);
    const other = names.find((name) => this.of(name) !== chosen);
    if (other === undefined) return chosen;
    const [field, advice] =
      other === registry ? ['/registry', 'Leave out `registry`.'] : ['/segments', 'Read them in separate requests.'];
    return refuse('invalid_request', `${names[0]} and ${other} have different schema registries. ${advice}`, { field });
  }

  /** A caller with grants can't tell a closed registry from a name that doesn't exist. */
  #checkName(name: string, rights: RegistryRights | undefined): void {
    const registry = this.#byUser.get(name);
    if (registry !== undefined && rights?.mayUseRegistry(registry) !== false) return;
    const where = { field: '/registry', given: name };
    const detail = `\`registry\` must name a broker or store that GET /v1/sources lists, but is ${JSON.stringify(name)}.`;
    if (rights === undefined) refuse('not_found', detail, where);
    refuse(
      'forbidden',
      `Your API key or token has no grant that names a broker or store ${JSON.stringify(name)}, so it may not use ` +
        'that schema registry. Check the name, or ask for the role searcher:STREAM/TOPIC@NAME.',
      where,
    );
  }

  /** A filter's `schema_stream` takes the same rights as `registry`, unless it leads to the default anyway. */
  #logNamedIn(filters: readonly FilterSpec[], rights: RegistryRights | undefined): string | undefined {
    const log = this.#logOf(filters.map(namedSchemaStream).find((name) => name !== undefined));
    if (this.of(log) === this.all[0] || rights?.mayUseRegistry(this.of(log)) !== false) return log;
    return refuse(
      'forbidden',
      "Your API key or token may not use the schema registry of the filter's `schema_stream`. Ask for the role " +
        'searcher:STREAM/TOPIC@NAME with the name of its broker or store.',
    );
  }

  /** A saved filter needs no check, because it runs only with schemas that have the saved hashes. */
  #checkSchemaStream(filter: FilterSpec, chosen: One, ownStream: string | undefined): void {
    const name = filter.resolved === undefined ? namedSchemaStream(filter) : undefined;
    const log = name === ownStream ? undefined : this.#logOf(name);
    if (log === undefined || this.of(log) === chosen) return;
    refuse(
      'invalid_request',
      "The filter's `schema_stream` has another schema registry than this request, so its ids mean other schemas " +
        'here. Remove it, and list the ids of this registry in `schema_refs`.',
    );
  }

  /** As for a group: the broker or store that is named like the stream, or else the only one that has streams. */
  #logOf(stream: string | undefined): string | undefined {
    if (stream === undefined || this.#byUser.has(stream)) return stream;
    const [only, ...others] = this.#users.filter(({ hasStreams }) => hasStreams);
    return others.length === 0 ? only?.name : undefined;
  }
}
