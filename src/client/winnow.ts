/**
 * The client's entry point: one service with its streams, topics and groups (docs/contract/clients.md). Only
 * asynchronous methods call the service.
 */
import { LIST_PAGE_MAX } from '../core/limits/catalog-limits.js';
import type { LoadList, LoadSort } from '../api/load-orders.js';
import type { FieldsReply, FieldsRequest } from '../api/browse/fields.js';
import type { Source, SourceList, TopicEntry, TopicList } from '../api/browse/topics.js';
import type { Capabilities } from '../api/capabilities.js';
import type { OutcomeReply } from '../api/catalog.js';
import type { GroupList, GroupStatus } from '../api/group-status.js';
import type { KafkaLoad } from '../api/kafka-load.js';
import type { SignInReply } from '../api/sign-in.js';
import type { ViewList, ViewStatus } from '../api/views.js';
import { Channel, type ChannelSource } from './channel.js';
import { Connection, type WinnowOptions } from './connection.js';
import { queryText, SavedFilters } from './filters.js';
import type { TopicAddress } from './group-address.js';
import { ConsumerGroup } from './group.js';
import { Me } from './me.js';
import type { ScanPage } from './page.js';
import { integer } from './reader-builder.js';
import { withRepeatedReads } from './repeated-reads.js';
import { type ScanEnd, type ScanOptions, scanPages } from './scan.js';
import { Search, type SearchOptions } from './search.js';
import { scanSparse, type SparseScanOptions, type SparseScanResult } from './sparse-scan.js';
import { type OptionNames, warnOfUnknownOptions } from './unknown-options.js';
import { View, type ViewStatusOptions } from './view.js';

const OPTIONS: OptionNames<WinnowOptions> = {
  address: true,
  token: true,
  shard: true,
  onRetry: true,
  onWarning: true,
  onSkipped: true,
  onLeftOut: true,
  silenceMs: true,
  overlappingReads: true,
  fetch: true,
  webSocket: true,
  timer: true,
};
const TOPIC_OPTIONS: OptionNames<TopicOptions> = { generation: true, store: true, broker: true, isolation: true };

export class Winnow {
  /** Filters that are saved for any group. */
  readonly filters: SavedFilters;
  private readonly connection: Connection;

  /** Throws `invalid_request` if the address isn't an HTTP URL. */
  constructor(options: WinnowOptions) {
    // The command line passes these two internal options, so don't warn about them.
    warnOfUnknownOptions('new Winnow()', { ...options, patience: undefined, tlsAdvice: undefined }, OPTIONS);
    this.connection = new Connection(options);
    this.filters = new SavedFilters(this.connection);
  }

  /** What the service evaluates, reads and allows. */
  capabilities(): Promise<Capabilities> {
    return this.connection.sendWithRetries({ path: '/v1/capabilities' });
  }

  /** Who the caller is, and what it may do. */
  async me(): Promise<Me> {
    return new Me(await this.connection.sendWithRetries({ path: '/v1/me' }));
  }

  /** What a web page needs for single sign-on. It takes no key. */
  signInOptions(): Promise<SignInReply> {
    return this.connection.sendWithRetries({ path: '/v1/sign-in' });
  }

  /**
   * Scans one partition without a group (docs/contract/scan-protocol.md §1). Yields pages and returns how each filter
   * ended. Throws `ScanIncompleteError` after the last page if more records may match. A broken scan throws too, and
   * isn't retried, because the application already has some of its pages.
   */
  scan(request: ScanOptions, signal?: AbortSignal): AsyncGenerator<ScanPage, ScanEnd, void> {
    return withRepeatedReads(scanPages(this.connection, request, signal), this.connection);
  }

  /**
   * Opens a channel, which keeps the filters of a broker's subscribers and judges batches of messages by them. It
   * reconnects by itself until you close it.
   */
  channel(source: ChannelSource): Channel {
    return new Channel(this.connection, source);
  }

  /**
   * Runs many filters over your own records in one request. The reply grows with the
   * matches and not with the filters, and a refused filter doesn't stop the others. Temporary failures are retried.
   */
  scanSparse(request: SparseScanOptions, signal?: AbortSignal): Promise<SparseScanResult> {
    return this.connection.withRetries(() => scanSparse(this.connection, request, signal), signal);
  }

  /** @internal Resets the command line's wait budget, so that it keeps calling a service that hasn't answered. */
  renewPatience(): void {
    this.connection.renewPatience();
  }

  /** Returns the brokers and stores that this caller may read. */
  async sources(): Promise<Source[]> {
    return (await this.connection.sendWithRetries<SourceList>({ path: '/v1/sources' })).sources;
  }

  /** Yields the topics of a source that this caller may read, by name. `offsets: false` omits their offsets. */
  topics(
    source: string | Source,
    options: { stream?: string; topic?: string; offsets?: boolean; internal?: boolean } = {},
  ): AsyncGenerator<TopicEntry> {
    const named = typeof source === 'string' ? { source } : { source: source.name, kind: source.kind };
    return paginate(this.connection, async (after?: string) => {
      const path = `/v1/topics${queryText({ ...named, ...options, after })}`;
      const page = await this.connection.sendWithRetries<TopicList>({ path });
      return [page.topics, page.next_after];
    });
  }

  /** Searches one topic or several (docs/contract/search.md). Nothing is sent until you iterate the result. */
  search(options: SearchOptions): Search {
    return new Search(this.connection, options);
  }

  /** Returns the paths, types and top values in a sample of records. */
  fields(request: FieldsRequest): Promise<FieldsReply> {
    return this.connection.sendWithRetries({ method: 'POST', path: '/v1/fields', body: request });
  }

  /** Returns the outcome of a change that this caller made, even long ago. */
  operation(operationId: string): Promise<OutcomeReply> {
    return this.connection.sendWithRetries({ path: `/v1/operations/${operationId}` });
  }

  /** Yields the groups that this caller may read, newest first, with their lag and faults. */
  groups(
    only: Partial<Record<'stream' | 'topic' | 'group', string | undefined>> & {
      page_size?: number;
      /** If false, skips the scans that compute `estimated_matches_left` where possible. */
      estimate?: boolean;
    } = {},
  ): AsyncGenerator<GroupStatus> {
    return paginate(this.connection, async (before_id?: number) => {
      const page = await this.connection.sendWithRetries<GroupList>({
        path: `/v1/groups${queryText({ ...only, before_id })}`,
      });
      return [page.groups, page.next_before_id];
    });
  }

  /** Yields the views that this caller may see, by name. A deleted view is listed while its empty topic exists. */
  views(options?: ViewStatusOptions): AsyncGenerator<ViewStatus> {
    return paginate(this.connection, async (after?: string) => {
      const path = `/v1/views${queryText({ page_size: LIST_PAGE_MAX, after, match_lag: options?.matchLag || undefined })}`;
      const page = await this.connection.sendWithRetries<ViewList>({ path });
      return [page.views, page.next_after];
    });
  }

  /** Returns the last minute's load on the Kafka proxy of the replica that answers, largest first. */
  kafkaLoad(options: { only?: LoadList; sort?: LoadSort; limit?: number } = {}): Promise<KafkaLoad> {
    return this.connection.sendWithRetries({ path: `/v1/kafka/load${queryText(options)}` });
  }

  view(name: string): View {
    return new View(this.connection, name);
  }

  stream(stream: string): Stream {
    return new Stream(this.connection, stream);
  }
}

/** Yields the entries of a list. `pageAt` returns one page of them, and the cursor of the next if there is one. */
function paginate<T, Cursor>(
  connection: Connection,
  pageAt: (cursor?: Cursor) => Promise<[readonly T[], Cursor | undefined]>,
): AsyncGenerator<T> {
  async function* entries(): AsyncGenerator<T> {
    let cursor: Cursor | undefined;
    do {
      const [page, next] = await pageAt(cursor);
      yield* page;
      cursor = next;
    } while (cursor !== undefined);
  }
  return withRepeatedReads(entries(), connection);
}

export interface TopicOptions {
  /** The source's identity, chosen by its writer. It changes when the source is purged or recreated. */
  readonly generation?: string | undefined;
  /**
   * The service's store (a folder of segment files) that has the topic. With several sources, give this or `broker`.
   */
  readonly store?: string | undefined;
  /** A Kafka cluster of the service's configuration. The stream has the same name. */
  readonly broker?: string | undefined;
  /** Kafka: `uncommitted` also reads open and aborted transactions. Default `committed`. */
  readonly isolation?: 'committed' | 'uncommitted' | undefined;
}

export class Stream {
  private readonly connection: Connection;
  private readonly stream: string;

  constructor(connection: Connection, stream: string) {
    this.connection = connection;
    this.stream = stream;
  }

  topic(topic: string, options: TopicOptions = {}): Topic {
    warnOfUnknownOptions('topic()', options, TOPIC_OPTIONS);
    const { generation = '', store, broker, isolation } = options;
    return new Topic(this.connection, { stream: this.stream, topic, generation, store, broker, isolation });
  }
}

export class Topic {
  private readonly connection: Connection;
  private readonly address: TopicAddress;

  constructor(connection: Connection, address: TopicAddress) {
    this.connection = connection;
    this.address = address;
  }

  consumerGroup(group: string): ConsumerGroup {
    return new ConsumerGroup(this.connection, { ...this.address, group });
  }

  /**
   * Addresses a group by id, so that a recreated group with the same name doesn't match. Each call needs an extra
   * request to look up the name; a reader does that only once.
   */
  consumerGroupId(groupId: number): ConsumerGroup {
    const group = integer('group id', groupId, 0);
    return new ConsumerGroup(this.connection, { ...this.address, group });
  }
}
