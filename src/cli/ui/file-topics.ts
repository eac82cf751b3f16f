/**
 * Presents a command's inputs (files, pipes, and partition folders of a broker) as the topics of a store named `files`.
 * A store is a named source of files for scans. This store gives access to nothing but those inputs.
 *
 * If reading an input fails midway, the records read so far become partition 0, and an extra partition 1 fails every
 * scan with the error. A search thus finds the readable records, but never claims to have read everything.
 */
import { refuse } from '../../core/error-codes.js';
import { SOURCE_NAME_BYTES_MAX } from '../../core/limits/limits.js';
import { SCHEMA_ID_MAX } from '../../core/record/header-value.js';
import type { Log, LogCall, OpenPartition, WantedPartition } from '../../server/run/logs/log.js';
import type { CommandInputs } from '../../server/run/runner-options.js';
import { wantedRecords } from '../../engine/scan/list-partition.js';
import type { SearchedLog } from '../../server/samples/ranges.js';
import type { FoundTopic, TopicName } from '../../engine/source/files/listed-partition.js';
import type { SchemaInput } from '../../api/scan-request.js';
import { type Input, logOf, type TopicInput } from '../input/list.js';
import { FileLog, FILES, type InputContext } from './file-log.js';

/**
 * A request to test a filter on one record doesn't say which file the record is from, so it gets the schemas of the
 * most recently used Avro files. Their number is limited because each one is compiled.
 */
const TESTED_SCHEMAS_MAX = 16;

export class FileTopics implements CommandInputs {
  private readonly topics = new Map<string, FileLog | SearchedLog>();
  /** The schemas embedded in Avro files, keyed by schema text. The most recently used schema is last. */
  private readonly ownSchemas = new Map<string | undefined, SchemaInput>();
  private readonly continuationKeys: readonly Uint8Array[];

  constructor(inputs: readonly (Input | TopicInput)[], around: InputContext, continuationKeys: readonly Uint8Array[]) {
    this.continuationKeys = continuationKeys;
    for (const input of inputs) {
      if (input.kind !== 'partition' && input.kind !== 'topic') this.add([input.name], new FileLog(input, around));
      else {
        const log = input.kind === 'topic' ? input.log : logOf(input.place);
        const { stream, topic } = log.source;
        // Iggy names its topic folders by number only, so such a topic is named after the input's path instead.
        const own = stream === log.store ? [topic] : /^\d+$/.test(topic) ? [] : [`${stream}/${topic}`];
        this.add([...own, input.name], log);
      }
    }
  }

  all(): FoundTopic[] {
    return Array.from(this.topics, ([topic, log]) => ({ stream: FILES, topic, ids: idsOf(log) }));
  }

  readonly asLog = (storeOf: (name: string) => Log): Log => ({
    title: `Store ${FILES}`,
    topics: async () => this.all(),
    partitions: async (topic) => idsOf(await this.updated(topic)),
    open: (wanted, call) => this.open(wanted, call, storeOf),
    schemasOf: (topic) => this.schemasOf(topic),
    findTimePath: async (topic) => (await this.findFile(topic))?.timePath,
  });

  /** True if the topic is a file or pipe with a line that isn't UTF-8. */
  hasOtherEncoding({ stream, topic }: TopicName): boolean {
    const log = stream === FILES && this.topics.get(topic);
    return log instanceof FileLog && log.hasOtherEncoding;
  }

  recentSchemas(): SchemaInput[] {
    return [...this.ownSchemas.values()].slice(-TESTED_SCHEMAS_MAX);
  }

  private async open(wanted: WantedPartition, call: LogCall, storeOf: (name: string) => Log): Promise<OpenPartition> {
    const { place, starts, stored } = wanted;
    const { source, partition_id: partition, isolation = 'committed' } = place;
    const { topic } = source;
    const log = await this.updated(source);
    if (log instanceof FileLog && !log.isWhole) return this.open(wanted, call, storeOf);
    if (!idsOf(log).includes(partition)) refuse('not_found', `${topic} has no partition ${partition}.`);
    if (!(log instanceof FileLog)) {
      // The user named this folder on the command line, so the API key's grants don't limit where its symlinks lead.
      const inFolder = { ...wanted, place: { ...place, source: log.source } };
      return storeOf(log.store!).open(inFolder, { ...call, rights: undefined });
    }
    if (log.trouble !== undefined && partition === idsOf(log).at(-1))
      refuse('source_corrupt', `${topic}: ${log.trouble}`, { field: '/store' });
    const { offset = Infinity, timestamp } = wantedRecords({ starts, stored, isolation }, this.continuationKeys);
    if (timestamp !== undefined && log.segment === undefined)
      refuse('invalid_request', `The records of ${topic} have no times. Test a field of the payload instead.`);
    return log.listFrom(offset);
  }

  /** Returns the schema embedded in the topic's Avro file. The list is empty for any other or unknown topic. */
  private async schemasOf(name: TopicName): Promise<SchemaInput[]> {
    const { ownSchemas } = this;
    const log = await this.findFile(name);
    if (log?.schema === undefined) return [];
    const { source } = log.schema;
    const schema = ownSchemas.get(source.schema) ?? { id: SCHEMA_ID_MAX - ownSchemas.size, source };
    ownSchemas.delete(source.schema);
    ownSchemas.set(source.schema, schema);
    return [schema];
  }

  private async findFile(name: TopicName): Promise<FileLog | undefined> {
    const log = name.stream === FILES && this.topics.has(name.topic) && (await this.updated(name));
    return log instanceof FileLog ? log : undefined;
  }

  private async updated({ stream, topic }: TopicName): Promise<FileLog | SearchedLog> {
    const log = (stream === FILES && this.topics.get(topic)) || refuse('not_found', `There is no input ${topic}.`);
    if (log instanceof FileLog) await log.update();
    return log;
  }

  /**
   * Adds a topic under the first unused name in `names`, or else under the last name plus a number. Topic lists hide
   * names that begin with `__`, so `__a` becomes `./__a`.
   */
  private add(names: readonly string[], log: FileLog | SearchedLog): void {
    const free = [...names, `${names.at(-1)} (${this.topics.size + 1})`].map((name) =>
      fitted(name.replace(/^__/, './__')),
    );
    this.topics.set(
      free.find((name) => !this.topics.has(name))!,
      log,
    );
  }
}

function idsOf(log: FileLog | SearchedLog): readonly number[] {
  if (!(log instanceof FileLog)) return log.partitions!.toSorted((a, b) => a - b);
  return log.trouble !== undefined && log.hasRecords ? [0, 1] : [log.segment?.partition_id ?? 0];
}

/** Shortens a path that is too long for a topic name, keeping its end. */
function fitted(name: string): string {
  const bytes = Buffer.from(name);
  return bytes.length <= SOURCE_NAME_BYTES_MAX ? name : `…${String(bytes.subarray(16 - SOURCE_NAME_BYTES_MAX))}`;
}
