/**
 * What the messages of Fetch and ShareFetch share: lists of topics with partitions, tagged fields, and addresses.
 *
 * Invariant: fields that the listener doesn't change are copied as bytes, so they arrive as they were sent.
 */
import { BrokenReply, MessageReader } from '../../kafka/protocol/message-reader.js';
import { MessageWriter } from '../../kafka/protocol/message-writer.js';
import { TOPIC_NAME_CHARS_MAX } from '../../core/limits/fetch-limits.js';
import type { BrokerAddress, FetchCall } from '../exchange.js';

const TOPIC_ID_BYTES = 16;

/** Bytes up to this size are copied, which costs less than another part for the socket. */
const COPIED_BYTES_MAX = 4096;

export const NO_BYTES = Buffer.alloc(0);

/** `topic` is a name, or 32 hex digits in versions that have topic ids. */
export interface PartitionName {
  readonly topic: string;
  readonly index: number;
}

export interface Encoding {
  readonly isFlexible: boolean;
  readonly hasTopicIds: boolean;
}

export interface Endpoint extends BrokerAddress {
  readonly nodeId: number;
  /** The rack and the tagged fields. */
  readonly tail: Buffer;
}

export function keyOf({ topic, index }: PartitionName): string {
  return `${index} ${topic}`;
}

export class FieldReader extends MessageReader {
  readonly #encoding: Encoding;
  #itemsLeft: number;

  /** `itemsMax` bounds the items of all lists together. */
  constructor(buffer: Buffer, encoding: Encoding, itemsMax: number) {
    super(buffer);
    this.#encoding = encoding;
    this.#itemsLeft = itemsMax;
  }

  /** Returns the bytes that `read` steps over. */
  span(read: () => unknown): Buffer {
    const start = this.position;
    read();
    return this.since(start);
  }

  since(start: number): Buffer {
    return this.buffer.subarray(start, this.position);
  }

  raw(bytes: number): Buffer {
    return this.since(this.take(bytes));
  }

  string(): string {
    return this.#encoding.isFlexible ? this.compactText() : this.text();
  }

  records(): Buffer {
    return this.#encoding.isFlexible ? this.compactBytes() : this.bytes();
  }

  list<Item>(readItem: () => Item): Item[] {
    return this.#repeat(this.#encoding.isFlexible ? this.varint() - 1 : this.int32(), readItem);
  }

  /** Reads the tagged fields, if the version has them, and returns the one with the tag `wanted`. */
  tags(wanted?: number): Buffer | undefined {
    if (!this.#encoding.isFlexible) return undefined;
    const fields = this.#repeat(this.varint(), () => ({ tag: this.varint(), value: this.raw(this.varint()) }));
    // Kafka takes the last of two fields with one tag.
    return fields.findLast(({ tag }) => tag === wanted)?.value;
  }

  /** Reads a list of topics. A topic may come several times, but a partition only once. */
  partitions<Fields>(readFields: () => Fields): (PartitionName & Fields)[] {
    const all = this.list(() => {
      const topic = this.#encoding.hasTopicIds ? this.raw(TOPIC_ID_BYTES).toString('hex') : this.#topicName();
      const partitions = this.list(() => ({ topic, index: this.int32(), ...readFields() }));
      this.tags();
      return partitions;
    }).flat();
    if (new Set(all.map(keyOf)).size < all.length) throw new BrokenReply('a partition that is listed twice');
    return all;
  }

  endpoints(): Endpoint[] {
    return this.list(() => ({
      nodeId: this.int32(),
      host: this.compactText(),
      port: this.int32(),
      tail: this.span(() => [this.compactText(), this.tags()]),
    }));
  }

  #topicName(): string {
    const name = this.string();
    if (name.length > TOPIC_NAME_CHARS_MAX) throw new BrokenReply(`a topic name of ${name.length} characters`);
    return name;
  }

  #repeat<Item>(count: number, readItem: () => Item): Item[] {
    this.#itemsLeft -= Math.max(count, 0);
    if (this.#itemsLeft < 0) throw new BrokenReply(`a list of ${count} items, which is too many`);
    const items: Item[] = [];
    while (items.length < count) items.push(readItem());
    return items;
  }
}

export class FieldWriter extends MessageWriter {
  readonly #encoding: Encoding;
  /** Large records, each with the number of written bytes before it. */
  readonly #inserts: { readonly at: number; readonly bytes: Uint8Array }[] = [];

  constructor(encoding: Encoding) {
    super();
    this.#encoding = encoding;
  }

  count(count: number): this {
    return this.#encoding.isFlexible ? this.compactCount(count) : this.int32(count);
  }

  endStructure(): this {
    return this.#encoding.isFlexible ? this.noTags() : this;
  }

  /** Large records aren't copied, so take the result from `parts`. */
  records(bytes: Uint8Array): this {
    this.count(bytes.length);
    if (bytes.length <= COPIED_BYTES_MAX) return this.raw(bytes);
    this.#inserts.push({ at: this.finish().length, bytes });
    return this;
  }

  /** Keeps the order, because a broker fills a reply in that order. Neighbours of one topic share an entry. */
  partitions<One extends PartitionName>(partitions: readonly One[], writeFields?: (one: One) => unknown): this {
    const runs: One[][] = [];
    for (const one of partitions) {
      if (runs.at(-1)?.[0]!.topic === one.topic) runs.at(-1)!.push(one);
      else runs.push([one]);
    }
    this.count(runs.length);
    for (const run of runs) {
      this.#topic(run[0]!.topic).count(run.length);
      for (const one of run) {
        this.int32(one.index);
        writeFields?.(one);
      }
      this.endStructure();
    }
    return this;
  }

  endpoints(endpoints: readonly Endpoint[]): this {
    this.count(endpoints.length);
    for (const { nodeId, host, port, tail } of endpoints) this.int32(nodeId).compactText(host).int32(port).raw(tail);
    return this;
  }

  parts(): Uint8Array[] {
    const written = this.finish();
    const parts: Uint8Array[] = [];
    let start = 0;
    for (const { at, bytes } of this.#inserts) {
      parts.push(written.subarray(start, at), bytes);
      start = at;
    }
    return [...parts, written.subarray(start)];
  }

  #topic(topic: string): this {
    if (this.#encoding.hasTopicIds) return this.raw(Buffer.from(topic, 'hex'));
    return this.#encoding.isFlexible ? this.compactText(topic) : this.text(topic);
  }
}

/** Replaces the addresses of brokers, since a client that learned one would read past the filter. */
export function advertise(endpoints: readonly Endpoint[], call: FetchCall): Promise<Endpoint[]> {
  return Promise.all(
    endpoints.map(async ({ nodeId, tail, ...address }) => ({
      ...(await call.advertised(nodeId, address)),
      nodeId,
      tail,
    })),
  );
}
