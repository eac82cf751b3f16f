/** The sections whose keys the operator names, such as `[brokers]`. `settings.ts` has all others. */
import { anchorBrokerUrl } from './broker-url.js';
import { anchorBrokerEntry, readBrokerEntry } from './client-file/reference.js';
import { readRegistry } from './registry-url.js';
import type { NamedEntries } from './setting.js';
import { anchorStore, readStoreRoot } from './store-text.js';

/** The most stores, and the most brokers. Every worker opens each store. */
const NAMED_ENTRIES_MAX = 64;

export const NAMED_SECTIONS = {
  stores: {
    noun: 'store',
    max: NAMED_ENTRIES_MAX,
    read: readStoreRoot,
    anchor: anchorStore,
    doc:
      'A [store](reference/configuration.md#stores): a folder that scans may read, ' +
      'such as the data folder of Kafka or Iggy.',
    example: 'data = "/var/lib/kafka/data"',
  },
  brokers: {
    noun: 'broker',
    max: NAMED_ENTRIES_MAX,
    read: (given: unknown) => readBrokerEntry(typeof given === 'string' ? given : ''),
    anchor: anchorBrokerEntry,
    isSecret: true,
    doc:
      'The URL of a [Kafka cluster or an Iggy server](reference/configuration.md#brokers) that scans may read, ' +
      'or `file:` and the path of a `client.properties`.',
    example: 'main = "kafka://localhost:9092"',
  },
  registries: {
    noun: 'registry',
    max: NAMED_ENTRIES_MAX,
    // The type allows undefined only for `readRegistries`, which uses it for a cluster that must have no registry.
    read: (given: unknown): ReturnType<typeof readRegistry> =>
      readRegistry(String(given), '') ?? { fault: 'expected a URL, such as https://HOST' },
    anchor: anchorBrokerUrl,
    isSecret: true,
    doc: 'The URL of the [schema registry](guides/schema-registry.md#several-clusters) of the broker or store with this name.',
    example: 'main = "http://localhost:8081"',
  },
} satisfies Record<string, NamedEntries<unknown>>;
