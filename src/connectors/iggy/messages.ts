/**
 * The bodies of the commands that Winnow sends to Iggy, and of their replies. All of them only read.
 *
 * Integers are little-endian. A name has a length u8 before its UTF-8, and a text a length u32.
 *
 *   stream     id u32, created u64, topics u32, bytes u64, records u64, name; a block of options in 0.9, two in 0.10
 *   topic      id u32, created u64, partitions u32, limits, bytes u64, records u64, name; from 0.9 two option blocks
 *   limits     expiry u64, compression u8, size limit u64; 0.8 adds replicas u8, and 0.10 has only the options
 *   partition  id u32, created u64, segments u32, current offset u64, bytes u64, records u64; 0.10 adds a context,
 *              then its nodes and those in sync, each list a count u8 and a byte for each
 *   context    incarnation u64, generation of a group's owner u64, last change of metadata u64
 *   route      incarnation u64, last change of metadata u64, view u32, the topic's partitions u32, primary u8
 *   options    length u32, then keys and values in turn, each a kind u8, a length u32 and its bytes
 *
 * Ids and creation times can't identify a log. Ids are reused, a purge changes neither, and 0.8 reports other times
 * after a restart. Nor can the incarnation, which changes when a partition is recreated: it counts the changes to one
 * data folder, so a new folder repeats it, and it stays the same when a crash loses records.
 */
import { OFFSET_MAX } from '../../core/limits/limits.js';
import type { PartitionName, TopicName } from '../../engine/source/files/listed-partition.js';
import { BrokerFault } from '../remote/retries.js';
import { NO_LIMIT, type Storage } from '../remote/storage.js';
import type { Protocol } from './versions.js';

export interface Command<Answer> {
  readonly code: number;
  /** Completes "a request for …". */
  readonly what: string;
  readonly body: Uint8Array;
  /** Only the start of a reply above this size is received. Without it, a reply above the default limit is an error. */
  readonly bytesMax?: number;
  /** The partition whose context (see the top of this file) Iggy 0.10 requires in the request header. */
  readonly place?: PartitionName;
  /** That context, from the partition's {@link Route}. Without it, the connection looks up the current one. */
  readonly context?: Uint8Array;
  read(fields: BodyReader, protocol: Protocol): Answer;
  /** Maps an error status to an answer, such as null for "not found". If it returns undefined, the command fails. */
  refused?(status: number): Answer | undefined;
}

/** The status for a user who lacks a permission. */
export const FORBIDDEN = 41;
/** The statuses for a stream, topic or partition that isn't there. */
export const NOT_FOUND = [20, 1009, 1010, 2010, 2011, 3007, 3008];

export const NAME_BYTES_MAX = 255;

export const CONTEXT_BYTES = 24;

const KIND_U64 = 12;

/**
 * Bounds memory: listing makes an id for each partition, and a reply has 40 to 130 bytes for each. Iggy creates up to
 * 1,000 partitions at a time.
 */
const PARTITIONS_MAX = 100_000;

/** Reads a body from its start. Throws a {@link BrokerFault} that names the byte if it ends too early. */
export class BodyReader {
  readonly bytes: Buffer<SharedArrayBuffer>;
  /** The announced size. It is above that of `bytes` if only the start was received. */
  readonly size: number;
  at = 0;
  readonly #what: string;

  constructor(bytes: Buffer<SharedArrayBuffer>, size: number, what: string) {
    this.bytes = bytes;
    this.size = size;
    this.#what = what;
  }

  /** Steps over `count` bytes, and returns where they start. */
  skip(count: number): number {
    if (count > this.bytes.length - this.at) this.fail(`a field of ${count} bytes is cut off`);
    return (this.at += count) - count;
  }

  u8(): number {
    return this.bytes[this.skip(1)]!;
  }

  u32(): number {
    return this.bytes.readUInt32LE(this.skip(4));
  }

  /** Any u64. One above 2 ** 53 is rounded. */
  roundedU64(): number {
    return this.u32() + this.u32() * 2 ** 32;
  }

  /** For an offset, a count or a time. */
  u64(): number {
    const value = this.roundedU64();
    return value < OFFSET_MAX ? value : this.fail('a number is too large');
  }

  name(): string {
    return this.bytes.toString('utf8', this.skip(this.u8()), this.at);
  }

  text(): string {
    return this.bytes.toString('utf8', this.skip(this.u32()), this.at);
  }

  /** Reads items up to the end. */
  list<Item>(readItem: () => Item): Item[] {
    const items: Item[] = [];
    while (this.at < this.bytes.length) items.push(readItem());
    return items;
  }

  fail(why: string, isFinal = false): never {
    throw new BrokerFault(`sent an invalid reply to a request for ${this.#what}: at byte ${this.at}, ${why}`, isFinal);
  }
}

export function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}

export function name(value: string): Buffer {
  const bytes = Buffer.from(value);
  return Buffer.concat([Buffer.of(bytes.length), bytes]);
}

/** Encodes stream and topic identifiers. They are always sent as names (kind 2), even if a name is a number. */
export function identifiers(...names: string[]): Buffer {
  return Buffer.concat(names.flatMap((one) => [Buffer.of(2), name(one)]));
}

const NO_BODY = new Uint8Array(0);

export const PING: Command<void> = { code: 1, what: 'a ping', body: NO_BODY, read: () => undefined };

/** The version is the fifth text of the statistics. It is empty if the user may not read them. */
export const RELEASE: Command<string> = {
  code: 10,
  what: 'its version',
  body: NO_BODY,
  read(fields) {
    fields.skip(108);
    return Array.from({ length: 5 }, () => fields.text())[4]!;
  },
  refused: (status) => (status === FORBIDDEN ? '' : undefined),
};

export const STREAMS: Command<string[]> = {
  code: 201,
  what: 'its streams',
  body: NO_BODY,
  read: (fields, protocol) =>
    fields.list(() => {
      fields.skip(32);
      const stream = fields.name();
      if (protocol !== '0.8') fields.skip(fields.u32());
      if (protocol === '0.10') fields.skip(fields.u32());
      return stream;
    }),
};

interface IggyTopic {
  readonly topic: string;
  readonly partitions: number;
  readonly storage: Storage;
}

export function topicsOf(stream: string): Command<IggyTopic[]> {
  return {
    code: 301,
    what: `the topics of stream ${stream}`,
    body: identifiers(stream),
    read(fields, protocol) {
      const count = protocol === '0.8' ? undefined : fields.u32();
      const topics = fields.list(() => readTopic(fields, protocol));
      return (count ?? topics.length) === topics.length ? topics : fields.fail(`there aren't ${count} topics`);
    },
  };
}

export interface PartitionSize {
  /** The offset of the next record. */
  readonly end: number;
  /** The records that it holds. */
  readonly count: number;
  readonly bytes: number;
  /** Only 0.10 tells these. A partition that is created again has another incarnation, and may have other nodes. */
  readonly incarnation?: bigint;
  readonly nodes?: readonly number[];
}

/** The answer is null if there is no such topic. */
export function partitionsOf({ stream, topic }: TopicName): Command<PartitionSize[] | null> {
  return {
    code: 300,
    what: `topic ${stream}/${topic}`,
    body: identifiers(stream, topic),
    read(fields, protocol) {
      if (fields.size === 0) return null;
      const { partitions } = readTopic(fields, protocol);
      let id = 0;
      const sizes = fields.list(() => {
        if (fields.u32() !== id++) fields.fail(`partition ${id - 1} is missing`);
        fields.skip(12);
        const [current, bytes, count] = [fields.u64(), fields.roundedU64(), fields.u64()];
        const placement = protocol === '0.10' && readPlacement(fields);
        // The current offset is 0 both before and after the first record.
        return { end: current === 0 && count === 0 ? 0 : current + 1, count, bytes, ...placement };
      });
      return sizes.length === partitions ? sizes : fields.fail(`there are ${id} partitions, not ${partitions}`);
    },
  };
}

/** What one node of 0.10 knows of a partition. */
export interface Route {
  /** For the header of a poll. */
  readonly context: Uint8Array;
  /** The id of the node that is its primary. */
  readonly primary: number;
}

/** Only for 0.10. The answer is null if there is no such partition. */
export function routeOf({ stream, topic, partition }: PartitionName): Command<Route | null> {
  return {
    code: 105,
    what: `the route to partition ${partition} of topic ${stream}/${topic}`,
    body: Buffer.concat([identifiers(stream, topic), u32(partition)]),
    read(fields) {
      const context = Buffer.alloc(CONTEXT_BYTES);
      for (const at of [0, 16]) fields.bytes.copy(context, at, fields.skip(8), fields.at);
      fields.skip(8);
      return { context, primary: fields.u8() };
    },
    refused: (status) => (NOT_FOUND.includes(status) ? null : undefined),
  };
}

function readPlacement(fields: BodyReader): Pick<PartitionSize, 'incarnation' | 'nodes'> {
  const incarnation = fields.bytes.readBigUInt64LE(fields.skip(CONTEXT_BYTES));
  const nodes = Array.from({ length: fields.u8() }, () => fields.u8());
  fields.skip(fields.u8());
  return { incarnation, nodes };
}

function readTopic(fields: BodyReader, protocol: Protocol): IggyTopic {
  fields.skip(12);
  const partitions = fields.u32();
  if (partitions > PARTITIONS_MAX) fields.fail(`a topic has more than ${PARTITIONS_MAX} partitions`);
  const limits = new Map<string, number>();
  if (protocol !== '0.10') {
    limits.set('message_expiry', fields.roundedU64());
    fields.skip(1);
    limits.set('max_topic_size', fields.roundedU64());
  }
  if (protocol === '0.8') fields.skip(1);
  const bytes = fields.roundedU64();
  const sizeBytes = Number.isSafeInteger(bytes) ? bytes : undefined;
  fields.skip(8);
  const topic = fields.name();
  if (protocol === '0.9') for (let block = 0; block < 2; block += 1) fields.skip(fields.u32());
  // Two blocks of options: those that a user has set, then the server's defaults.
  if (protocol === '0.10') for (let block = 0; block < 2; block += 1) addNumbers(fields, limits);
  const retentionMs = limitOf(limits.get('message_expiry'), 1000);
  const retentionBytes = limitOf(limits.get('max_topic_size'), 1);
  return { topic, partitions, storage: { isCompacted: false, retentionMs, retentionBytes, sizeBytes } };
}

/** Reads a block of options, and adds each u64 whose key is new. */
function addNumbers(fields: BodyReader, numbers: Map<string, number>): void {
  const end = fields.u32() + fields.at;
  while (fields.at < end) {
    fields.skip(1);
    const [key, kind, length] = [fields.text(), fields.u8(), fields.u32()];
    if (kind === KIND_U64 && length === 8 && !numbers.has(key)) numbers.set(key, fields.roundedU64());
    else fields.skip(length);
  }
  if (fields.at > end) fields.fail('an option reaches past its block');
}

/** The largest number stands for no limit, and 0 for the server's default, which it doesn't tell. */
function limitOf(limit: number | undefined, unit: number): number | undefined {
  if (limit === undefined || limit === 0) return undefined;
  return Number.isSafeInteger(limit) ? Math.ceil(limit / unit) : NO_LIMIT;
}
