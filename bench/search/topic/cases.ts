/** The searches that the benchmark times, and the other programs that it sets beside them. */
import { join } from 'node:path';
import { MANY, WIDE } from './many-topics.js';
import type { Stage } from './stage.js';

/** The arguments of `winnow grep`, or a request to a warm service. */
export type Search = { readonly name: string } & (
  | { readonly grep: readonly string[]; readonly countsRoundTrips?: boolean }
  | { readonly request: ReturnType<typeof requestFor> }
);

export interface Peer {
  readonly name: string;
  readonly command: readonly string[];
  /** The arguments with which `winnow grep` prints the same JSON values. Without them, it must print nothing. */
  readonly sameAs?: readonly string[];
}

const ONE_PERCENT = 'channel == "partner"';

/** The cases that have one of the texts in their name. Throws if there are none. */
export function selectCases(stage: Stage, only: readonly string[]) {
  const isWanted = ({ name }: Search | Peer | Race): boolean =>
    only.some((text) => name.toLowerCase().includes(text.toLowerCase()));
  const searches = searchesOf(stage).filter(isWanted);
  const peers = peersOf(stage).filter(isWanted);
  const races = racesOf(stage).filter(isWanted);
  if (searches.length + peers.length + races.length === 0)
    throw new Error(`No case has "${only.join('" or "')}" in its name.`);
  return { searches, peers, races };
}

/** The topics that the selected cases read, as they name them: `orders` or `team-*`, for example. */
export function listTopics(stage: Stage, only: readonly string[]): Set<string> {
  const { searches, peers, races } = selectCases(stage, only);
  const url = `kafka://${stage.broker}/`;
  const words = [
    ...[...searches, ...races].flatMap((one) => ('grep' in one ? one.grep : url + one.request.source.topic)),
    ...peers.flatMap(({ sameAs = [] }) => sameAs),
  ];
  return new Set(words.filter((word) => word.startsWith(url)).map((word) => word.slice(url.length)));
}

function searchesOf({ broker, registry, needle, smallFile, largeFile }: Stage): Search[] {
  const url = (topic: string): string => `kafka://${broker}/${topic}`;
  const oneId = (topic: string): string[] => ['-F', needle, url(topic)];
  const withSchemas = (topic: string): string[] => [ONE_PERCENT, url(topic), '--schema-registry', registry];
  return [
    { name: 'One id, uncompressed', grep: oneId('orders'), countsRoundTrips: true },
    { name: 'One id, lz4', grep: oneId('orders-lz4') },
    { name: 'One id, zstd', grep: oneId('orders-zstd') },
    { name: 'One id, two records in a batch', grep: oneId('orders-pairs') },
    { name: 'One id, one large partition', grep: oneId('orders-single'), countsRoundTrips: true },
    { name: 'One id, `--newest`', grep: [...oneId('orders'), '--newest'] },
    { name: '2,000 partitions in 200 topics', grep: oneId(`${MANY.prefix}*`) },
    { name: '2,000 partitions in one topic', grep: oneId(WIDE.topic) },
    { name: '2,000 partitions, `--newest -m 100`', grep: [...oneId(`${MANY.prefix}*`), '--newest', '-m', '100'] },
    { name: '1 % of JSON, all validated', grep: [ONE_PERCENT, url('orders')] },
    { name: '1 % of Avro', grep: withSchemas('orders-avro') },
    { name: '1 % of Protobuf', grep: withSchemas('orders-protobuf') },
    { name: '`--count-by` of one field', grep: ['true', url('orders'), '--count-by', 'status'] },
    { name: 'Warm service, one id', request: requestFor('orders', `id == "${needle}"`) },
    { name: 'Warm service, 1 % of Avro', request: requestFor('orders-avro', ONE_PERCENT) },
    { name: 'Warm service, 1 % of JSON, all validated', request: requestFor('orders', ONE_PERCENT, 'all') },
    { name: '20 lines', grep: ['channel == "web"', smallFile] },
    { name: 'Large file, `-c`', grep: ['-c', ONE_PERCENT, largeFile] },
    { name: 'Large file, `-c --fast`', grep: ['-c', '--fast', ONE_PERCENT, largeFile] },
  ];
}

/** A search for one id, and the command with which kcat reads the same records and prints nothing. */
export interface Race {
  readonly name: string;
  readonly grep: readonly string[];
  readonly kcat: readonly string[];
}

function racesOf({ broker, needle, records }: Stage): Race[] {
  const race = (shape: string, topics: string, ...reading: string[]): Race => ({
    name: `Against kcat, ${shape}`,
    grep: ['-F', needle, `kafka://${broker}/${topics}`],
    kcat: ['kcat', '-b', broker, '-q', '-f', '', '-c', String(records), ...reading],
  });
  // Only a group reads several topics. With `-o beginning` it stores no offset that a later round would use.
  const asGroup = ['-o', 'beginning', '-G', 'bench', `^${MANY.prefix}.*`];
  return [
    race('one topic', 'orders', '-C', '-t', 'orders'),
    race('200 topics', `${MANY.prefix}*`, ...asGroup),
    race('one wide topic', WIDE.topic, '-C', '-t', WIDE.topic),
  ];
}

export function requestFor(topic: string, condition: string, validate = 'candidates') {
  const filter = { dialect: 'cel', filter_text: condition, validate };
  return { broker: 'kafka', source: { stream: 'kafka', topic }, ...filter };
}

function peersOf({ broker, partitions }: Stage): Peer[] {
  const url = `kafka://${broker}/orders`;
  const kcat = `kcat -C -b ${broker} -t orders -eq`;
  return [
    {
      name: 'Limit: the raw socket',
      command: [process.execPath, join(import.meta.dirname, 'raw-socket.js'), broker, 'orders', String(partitions)],
      sameAs: ['-c', 'true', url],
    },
    {
      name: '1 % with `kcat \\| jq`',
      command: ['sh', '-c', `${kcat} | jq -c 'select(.${ONE_PERCENT})'`],
      sameAs: [ONE_PERCENT, url],
    },
  ];
}
