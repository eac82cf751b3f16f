/** Opens the schema registries of a runtime. Each has a client of its own, with its credentials, caches and budgets. */
import { isDeepStrictEqual } from 'node:util';
import type { SchemaOptions } from '../engine/codec/schema-source.js';
import type { Config } from '../config/load.js';
import type { RegistrySettings } from '../config/registry-url.js';
import { hasStreams } from '../config/remote-url.js';
import type { RegistryUser } from '../core/access/registry-access.js';
import { PROCESS_CLOCK } from '../core/clock.js';
import { domainDigest } from '../core/digest.js';
import { isApicurio } from '../connectors/registry/apicurio.js';
import { SchemaRegistry } from '../connectors/registry/schema-registry.js';
import { FetchedSchemas } from '../server/run/fetched-schemas.js';
import { Registries, type Registry } from '../server/run/registries.js';

export interface OpenRegistry extends Registry {
  readonly client: SchemaRegistry | undefined;
  /** The registry's options as they are passed to the worker threads. */
  readonly options: SchemaOptions;
}

export interface RegistriesConfig extends Pick<Config, 'stores' | 'brokers' | 'registries'> {
  readonly schemas: Pick<Config['schemas'], 'id_bytes'>;
}

/** Brokers and stores whose registries have equal settings share one. */
export function openRegistries(
  { brokers, stores, registries, schemas }: RegistriesConfig,
  fallback: RegistrySettings | undefined,
  inFolder: readonly { readonly id: number }[],
): Registries<OpenRegistry> {
  const open = (settings: RegistrySettings | undefined, name = ''): Omit<OpenRegistry, 'users'> => {
    const client = settings && new SchemaRegistry(settings, PROCESS_CLOCK);
    const options = {
      hasRegistry: client !== undefined,
      idBytes: schemas.id_bytes,
      ...(settings && isApicurio(settings.url) && { hasIdKinds: true }),
      ...(settings?.glue && { isGlue: true }),
      // Registries can share a URL, and differ only in their credentials.
      origin: settings === undefined ? '' : domainDigest('winnow.schema-registry', name + settings.url),
    };
    return { client, options, fetched: client && new FetchedSchemas(client, inFolder, PROCESS_CLOCK) };
  };
  const all: RegistryUser[] = [
    ...Object.entries(brokers).map(([name, one]) => ({ kind: 'broker', name, hasStreams: hasStreams(one) }) as const),
    ...Object.keys(stores).map((name) => ({ kind: 'store', name, hasStreams: true }) as const),
  ];
  const others = all.filter(({ name }) => Object.hasOwn(registries, name));
  const named = others.flatMap((user) => {
    const settings = registries[user.name];
    const users = others.filter(({ name }) => isDeepStrictEqual(registries[name], settings));
    return user === users[0] ? { ...open(settings, user.name), name: user.name, users } : [];
  });
  const users = all.filter((user) => !others.includes(user));
  return new Registries<OpenRegistry>([{ ...open(fallback), users, others: fallback ? others : [] }, ...named]);
}
