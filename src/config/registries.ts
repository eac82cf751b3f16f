/**
 * Says which brokers and stores have a schema registry of their own (docs/guides/schema-registry.md "Which registry").
 */
import type { KafkaProxySettings } from './kafka-proxy-settings.js';
import type { Settings } from './settings.js';

interface Clusters extends Pick<Settings, 'brokers' | 'registries' | 'schemas'> {
  readonly kafka?: KafkaProxySettings;
}

/** The proxy's cluster can have two names, `kafka.stream` and one in `[brokers]`. Both get its registry. */
export function readRegistries(settings: Settings, faults: string[]): Settings['registries'] {
  const { brokers, stores, kafka } = settings;
  const registries = { ...settings.registries };
  const names = new Set([...Object.keys({ ...brokers, ...stores }), ...(kafka.broker === '' ? [] : [kafka.stream])]);
  for (const name of Object.keys(registries).filter((one) => !names.has(one))) {
    if (faults.some((fault) => fault.startsWith(`brokers.${name}: `) || fault.startsWith(`stores.${name}: `))) continue;
    const advice = names.size === 0 ? 'add one, or use schemas.registry_url' : `use one of ${[...names].join(', ')}`;
    faults.push(`registries.${name}: no broker or store has this name, so ${advice}`);
  }
  for (const [name, broker] of Object.entries(brokers))
    if ('registry' in broker && !Object.hasOwn(registries, name)) registries[name] = broker.registry;
  if (Object.hasOwn(brokers, kafka.broker) && !Object.hasOwn(brokers, kafka.stream)) {
    const [name = kafka.broker, other] = [kafka.stream, kafka.broker].filter((one) =>
      Object.hasOwn(settings.registries, one),
    );
    if (other !== undefined) faults.push(`registries.${name}: the same cluster has registries.${other}, so remove one`);
    else if (Object.hasOwn(registries, name)) registries[kafka.stream] = registries[kafka.broker] = registries[name];
  }
  return registries;
}

/** Returns the name of the proxy's cluster in `[brokers]`, or else that of its stream. */
export function proxyCluster({ brokers, kafka }: Clusters): string | undefined {
  return Object.keys(brokers).find((name) => brokers[name] === kafka?.broker) ?? kafka?.stream;
}

/**
 * Returns a warning if several clusters fall back to `schemas.registry_url`. Stores aren't counted as clusters, because
 * they often hold the files of one of the clusters.
 */
export function sharedRegistryWarning(config: Clusters): string | undefined {
  const clusters = new Set([...Object.keys(config.brokers), proxyCluster(config) ?? []].flat());
  const sharing = [...clusters].filter((name) => !Object.hasOwn(config.registries, name));
  if (config.schemas.registry_url === '' || sharing.length < 2) return undefined;
  return (
    `the clusters ${sharing.join(', ')} all use schemas.registry_url. If their producers use different registries, ` +
    "records are decoded with the wrong schemas. Name each cluster's registry in [registries]"
  );
}
