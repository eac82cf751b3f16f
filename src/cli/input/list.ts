/** Turns the file arguments of `grep` and `scan` into inputs: files, standard input, partitions and topics. */
import { existsSync, fstatSync, readdirSync, readlinkSync, realpathSync, type Stats, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import type { RegistrySettings } from '../../config/registry-url.js';
import { hasStreams, type RemoteSettings } from '../../config/remote-url.js';
import { refuse } from '../../core/error-codes.js';
import type { StoreLayout, StoreRoot } from '../../core/store-root.js';
import type { PartitionLocation, ScanQuery } from '../../engine/scan/plan/query.js';
import type { TopicChoice } from '../../search/query.js';
import type { SearchedLog } from '../../server/samples/ranges.js';
import { recognisedLayout } from '../../engine/source/files/store-layout.js';
import { createCliContext, type LocalEngine } from '../local-engine.js';
import { type BrokerArgument, parseBrokerArgument, TOPIC_FIRST } from './broker-argument.js';
import { type ClusterArguments, inputsOf } from './cluster-option.js';
import { namedClusters } from './named-clusters.js';
import { partitionIn } from './partition-folder.js';
import { troubleText } from './trouble.js';

export type InputSource = PartitionLocation;

/** Where some records are, and the writer schemas that come with them, as in an Avro file. */
export type Records = Pick<ScanQuery, 'place' | 'schemas'>;

export type Input = { readonly name: string } & (
  | { readonly kind: 'file'; readonly path: string; readonly store: string; readonly bytes: number }
  /** Can be read only once. The path `-` is standard input. */
  | { readonly kind: 'pipe'; readonly path: string }
  | { readonly kind: 'partition'; readonly place: InputSource }
  | { readonly kind: 'unreadable'; readonly why: string }
);

/** Partitions of one topic, by default all. A command reads them as one search, or as the inputs that `partitionsOf` gives. */
export interface TopicInput {
  readonly kind: 'topic';
  readonly name: string;
  readonly log: SearchedLog;
  /** Set once the address has turned out to name several topics. */
  readonly topics?: TopicChoice;
}

/** The placeholder for the topic of a broker address that has no topic. */
export const NO_TOPIC = '';

/** The name under which the engine reads the temporary folder, to which piped and compressed logs are copied. */
export const SPOOL_STORE = 'spool';

const SEGMENT = /^\d{20}\.log$/;
const BESIDE_SEGMENT = /^\d{20}\.(index|timeindex|txnindex|snapshot)$|^(leader-epoch-checkpoint|partition\.metadata)$/;
/** Files with records that no broker writes, such as an old segment that someone has compressed. */
const USERS_OWN = /^[^.].*\.(ndjson|jsonl|gz|zst)$/;
/** Kafka's own topics, and partitions that it is deleting or moving. */
const KAFKA_INTERNAL = /^__|\.[0-9a-f]{32}-(delete|future|stray)$/;

export class InputList {
  readonly inputs: (Input | TopicInput)[] = [];
  /** What a local engine needs to read the inputs. */
  readonly stores: Record<string, StoreRoot> = {};
  readonly brokers: Record<string, RemoteSettings> = {};
  readonly registries: Record<string, RegistrySettings | undefined> = {};
  /** True if the output should say which input a record is from. */
  namesInputs: boolean;
  private readonly output = fstatSync(1);
  private readonly storeNames = new Map<string, string>();

  /** Without arguments, the input is standard input. With `takesBrokers`, an address needs no topic. */
  constructor(
    given: readonly string[],
    options: ClusterArguments = {},
    { takesBrokers = false }: { takesBrokers?: boolean } = {},
  ) {
    const names = inputsOf(given, options);
    this.namesInputs = names.length > 1;
    if (statSync(tmpdir(), { throwIfNoEntry: false })) this.stores[SPOOL_STORE] = { folder: tmpdir() };
    for (const name of names.length === 0 ? ['-'] : names) {
      const broker = parseBrokerArgument(name, options, this.inputs.length, names);
      if (broker !== undefined) this.addBroker(takesBrokers ? { ...broker, topic: broker.topic ?? NO_TOPIC } : broker);
      else if (name === '-') this.inputs.push({ kind: 'pipe', name: '(standard input)', path: name });
      else this.attempt(name, () => this.addNamed(name, options));
    }
  }

  /** Returns the inputs, with all partitions of a topic merged into one input at the position of the first. */
  byTopic(inputs: readonly (Input | TopicInput)[] = this.inputs): (Input | TopicInput)[] {
    const groups = new Map<unknown, (Input | TopicInput)[]>();
    for (const input of inputs) {
      const { broker, store, source } = input.kind === 'partition' ? input.place : {};
      const settings = broker === undefined ? undefined : this.brokers[broker];
      // Ignore the stream for Kafka: it is only a generated broker name, which differs from argument to argument.
      const stream = settings === undefined || hasStreams(settings) ? source?.stream : '';
      const key = source ? JSON.stringify([settings ?? broker, store, stream, source.topic]) : input;
      groups.set(key, [...(groups.get(key) ?? []), input]);
    }
    return Array.from(groups.values(), (group) => {
      const first = group[0]!;
      if (first.kind !== 'partition' || group.length === 1) return first;
      const partitions = new Set(group.flatMap((one) => (one.kind === 'partition' ? one.place.partition_id : [])));
      const log = { ...logOf(first.place), partitions: [...partitions] };
      return { kind: 'topic', name: first.name.replace(/\d+\/?$/, '*'), log };
    });
  }

  private addBroker({
    brokers,
    registries,
    broker,
    givenAs,
    name,
    url,
    stream,
    topic,
    partition,
  }: BrokerArgument): void {
    if (givenAs === 'file' && topic === undefined)
      refuse('invalid_request', 'Name a topic. To list them, run winnow topics with the same --command-config.');
    if (stream === undefined || topic === undefined) {
      const missing = stream === undefined ? 'STREAM/TOPIC' : 'TOPIC';
      // `name` has no credentials or options, so suggest it as a command only if the URL had none.
      const listed = !/[@?]/.test(url) ? `"winnow topics ${name}"` : 'winnow topics with the same address';
      const order = url.includes('?') ? TOPIC_FIRST : '';
      refuse('invalid_request', `Name a topic, as in ${name}/${missing}. To list them, run ${listed}.${order}`);
    }
    Object.assign(this.brokers, brokers);
    Object.assign(this.registries, registries);
    const log = { broker, source: { stream, topic } };
    if (partition === undefined) this.inputs.push({ kind: 'topic', name, log });
    else this.inputs.push({ kind: 'partition', name, place: { ...log, partition_id: partition } });
  }

  private attempt(name: string, add: () => void): void {
    try {
      add();
    } catch (thrown) {
      this.inputs.push({ kind: 'unreadable', name, why: troubleText(thrown) });
    }
  }

  private addNamed(name: string, options: ClusterArguments): void {
    if (/^https?:\/\//.test(name)) refuse('invalid_request', 'This is a web address. Pipe it in with curl -sN.');
    if (/^(s3a?|gs|abfss?):\/\//.test(name))
      refuse(
        'invalid_request',
        'Winnow reads no object store. Copy the prefix, as with `rclone copy --transfers 32 REMOTE:BUCKET/PREFIX FOLDER`, ' +
          'and search that folder.',
      );
    if (/^[\w.-]+:\d+(\/|$)/.test(name) && !existsSync(name))
      refuse('not_found', `There is no such file. For a broker, write kafka://${name}`);
    const advice = namedClusters(options).adviceOn(name);
    if (advice !== undefined) refuse('not_found', `There is no such file. ${advice}`);
    const stats = statSync(name);
    if (stats.isDirectory()) this.addFolder(name, 'winnow');
    else if (stats.isFile()) this.addFile(name, stats);
    else this.inputs.push({ kind: 'pipe', name, path: name });
  }

  private addFile(name: string, { dev, ino, size }: Stats): void {
    if (this.output.isFile() && dev === this.output.dev && ino === this.output.ino) {
      this.inputs.push({ kind: 'unreadable', name, why: 'This file is also the output.' });
      return;
    }
    const path = realpathSync(name);
    this.inputs.push({ kind: 'file', name, path, store: this.store({ folder: dirname(path) }), bytes: size });
  }

  /**
   * Leaves out hidden entries, what brokers keep besides records, and links to folders. A Kubernetes volume's link into
   * its hidden `..data` is followed, because nothing else leads there.
   */
  private addFolder(folder: string, around: StoreLayout): void {
    const entries = readdirSync(folder, { withFileTypes: true }).toSorted((a, b) => (a.name < b.name ? -1 : 1));
    if (entries.some(({ name }) => SEGMENT.test(name)) && this.addPartition(folder)) {
      for (const { name } of entries.filter((entry) => USERS_OWN.test(entry.name) && !entry.isDirectory())) {
        const path = join(folder, name);
        this.namesInputs = true;
        this.attempt(path, () => this.addFile(path, statSync(path)));
      }
      return;
    }
    this.namesInputs = true;
    const layout = around === 'winnow' ? recognisedLayout(folder) : around;
    for (const entry of entries) {
      const name = join(folder, entry.name);
      if (entry.name.startsWith('.') || (layout === 'kafka' && KAFKA_INTERNAL.test(entry.name))) continue;
      this.attempt(name, () => {
        if (entry.isDirectory()) return this.addFolder(name, layout);
        const stats = statSync(name);
        if (stats.isDirectory() && readlinkSync(name) === join('..data', entry.name)) this.addFolder(name, layout);
        else if (stats.isFile() && !isBrokersOwn(name, layout)) this.addFile(name, stats);
      });
    }
  }

  /** Returns false if the path doesn't tell which partition the folder is. */
  private addPartition(name: string): boolean {
    const found = partitionIn(name);
    if (found === undefined) return false;
    const store = this.store(found.root);
    const place = { store, source: { stream: found.stream ?? store, topic: found.topic }, partition_id: found.id };
    this.inputs.push({ kind: 'partition', name, place });
    return true;
  }

  private store(root: StoreRoot): string {
    const key = JSON.stringify(root);
    const name = this.storeNames.getOrInsertComputed(key, () => `folder${this.storeNames.size}`);
    this.stores[name] = root;
    return name;
  }
}

/** Converts one partition to the form that a search request takes. */
export function logOf({ partition_id: id, ...log }: InputSource): SearchedLog & Pick<InputSource, 'segments'> {
  return { ...log, partitions: [id] };
}

/** Returns a topic on a broker as one input for each partition, and any other input as it is. */
export async function partitionsOf({ runner, clock }: LocalEngine, input: Input | TopicInput): Promise<Input[]> {
  if (input.kind !== 'topic') return [input];
  const { name, log } = input;
  try {
    const ids = await runner.logs.partitions(log, createCliContext(clock));
    // A missing topic has no partitions. Read partition 0 anyway, to get the error that the topic doesn't exist.
    return (ids.length === 0 ? [0] : ids).map((id) => ({
      kind: 'partition',
      name: `${name}/${id}`,
      place: { ...log, partition_id: id },
    }));
  } catch (thrown) {
    return [{ kind: 'unreadable', name, why: troubleText(thrown) }];
  }
}

/** True for a broker's metadata files, such as indexes. Unknown files beside Kafka segments may be the user's data. */
function isBrokersOwn(path: string, layout: StoreLayout): boolean {
  const name = basename(path);
  if (layout === 'iggy') return !SEGMENT.test(name) && !USERS_OWN.test(name);
  return BESIDE_SEGMENT.test(name) || (layout === 'kafka' && /^meta\.properties$|[-.]checkpoint$/.test(name));
}
