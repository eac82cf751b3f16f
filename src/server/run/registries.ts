/**
 * Chooses the schema registry of a request (docs/guides/schema-registry.md "Which registry").
 *
 * Invariants:
 * - A request uses one registry. The same id means different schemas in different registries, so an id that isn't found
 *   is never looked up in another registry.
 * - Stored records are read with the registry of their broker or store, whatever else the request says.
 */
import type { RegistryUser, RegistryUsers } from '../../core/access/registry-access.js';
import { refuse } from '../../core/error-codes.js';
import { namedSchemaStream } from '../../engine/scan/plan/plan-filter.js';
import type { FilterSpec } from '../../engine/scan/plan/spec.js';
import type { FetchedSchemas } from './fetched-schemas.js';

export interface Registry extends RegistryUsers {
  /**
   * Identifies the registry in worker tasks: the name of the first broker or store using it. Absent for the default.
   */
  readonly name?: string;
  /** Fetches schemas from the registry. Absent for the default registry if no server is configured for it. */
  readonly fetched?: FetchedSchemas | undefined;
}

/** The request fields that decide which registry is used. */
export interface RegistryChoice {
  readonly broker?: string | undefined;
  readonly store?: string | undefined;
  readonly segments?: readonly { readonly store?: string }[] | undefined;
  /** Selects a registry by the name of a broker or store that uses it. */
  readonly registry?: string | undefined;
  /** The stream that a filter will read. Used only if none of the fields above names a broker or store. */
  readonly stream?: string | undefined;
  /** Never selects the registry. A filter's `schema_stream` that equals this stream skips the check for a mismatch. */
  readonly source?: { readonly stream: string } | undefined;
}

export interface RegistryRights {
  readonly mayUseRegistry: (registry: RegistryUsers) => boolean;
}

export class Registries<One extends Registry = Registry> {
  /** The first entry is the default registry. */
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

  /** Returns the request's registry. Throws if the caller may not use `registry`, or if the request implies several. */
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

  /** A caller with limited rights gets the same error for a forbidden registry as for a name that doesn't exist. */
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

  /**
   * Returns the broker or store that the first `schema_stream` in the filters refers to. The caller needs permission
   * for its registry, as with the `registry` field, unless that is the default registry.
   */
  #logNamedIn(filters: readonly FilterSpec[], rights: RegistryRights | undefined): string | undefined {
    const log = this.#logOf(filters.map(namedSchemaStream).find((name) => name !== undefined));
    if (this.of(log) === this.all[0] || rights?.mayUseRegistry(this.of(log)) !== false) return log;
    return refuse(
      'forbidden',
      "Your API key or token may not use the schema registry of the filter's `schema_stream`. Ask for the role " +
        'searcher:STREAM/TOPIC@NAME with the name of its broker or store.',
    );
  }

  /**
   * Throws if the filter's `schema_stream` belongs to another registry than `chosen`. A saved filter needs no check,
   * because it runs only with schemas whose hashes were saved with it.
   */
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

  /**
   * Returns the broker or store that holds a stream, by the same rule as for a consumer group: the one with the
   * stream's name, or else the only one that has streams (a Kafka cluster has none).
   */
  #logOf(stream: string | undefined): string | undefined {
    if (stream === undefined || this.#byUser.has(stream)) return stream;
    const [only, ...others] = this.#users.filter(({ hasStreams }) => hasStreams);
    return others.length === 0 ? only?.name : undefined;
  }
}
