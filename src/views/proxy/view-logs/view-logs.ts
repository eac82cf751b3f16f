/**
 * Fetches the bases of views once for all their readers, with the principal in `kafka.broker`
 * (docs/guides/kafka-listener.md "Fetching once").
 *
 * Invariant: it checks no right. Only `../fetch/gate.ts` lets a partition in here.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { CACHE_RESULTS_SHARE } from '../../../core/limits/fetch-filter-limits.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { Cluster } from '../../../connectors/kafka/client/cluster.js';
import type { Compression } from '../../tasks/fetch/fetch-task.js';
import type { BrokerAddress, FetchCall } from '../exchange.js';
import type { RequestedPartition, FetchRequest } from '../fetch-messages.js';
import type { FilteringOptions } from '../fetch-options.js';
import { Base, type BaseOptions } from './base.js';
import { BatchMemory } from './batch-memory.js';
import { BrokerLogs } from './broker-logs.js';
import { FetchPosition } from './fetch-position.js';
import { Filling } from './filling.js';
import { BATCHES_KEPT_MS, SWEEP_MS } from './limits.js';
import { BrokerClient } from './broker-client.js';
import { checkPositions } from './position-checks.js';
import { ReplyQueue } from './reply-queue.js';
import { type ViewPartition, ViewRead } from './view-read.js';
import { ViewReader } from './view-reader.js';

interface Broker {
  readonly brokerClient: BrokerClient;
  /** By their ids. */
  readonly bases: Map<string, Base>;
  /** For uncommitted and for committed records. */
  readonly sources: readonly [BrokerLogs, BrokerLogs];
}

const keyOfAddress = onceForEach(({ host, port }: BrokerAddress) => `${host}:${port}`);

/** One client's connection. */
interface Connection {
  /** By the client's name of the view. */
  readonly readers: Map<string, ViewReader>;
  positionCount: number;
  /** The read that is under way. */
  read: ViewRead | undefined;
}

const RIGHTS_UNREPORTED =
  "The broker doesn't tell a client's authorized operations, so Winnow can't check its readers' permissions. Set " +
  'kafka.fetch_once = false to end the tries for ordinary views.';

export class ViewLogs {
  readonly #memory: BatchMemory;
  readonly #options: FilteringOptions;
  readonly #filling: Filling;
  readonly #queue: ReplyQueue;
  readonly #baseOptions: BaseOptions;
  readonly #cluster: Cluster;
  readonly #stopped = new AbortController();
  readonly #sweeps: NodeJS.Timeout;
  /** By `HOST:PORT`. */
  readonly #brokers = new Map<string, Broker>();
  readonly #connections = new WeakMap<FetchCall['disconnected'], Connection>();

  constructor(options: FilteringOptions) {
    const { settings, clock, metrics, proxyState, log, onFault } = options;
    const { baseReads } = proxyState;
    this.#memory = new BatchMemory(Math.floor(settings.cache_max * (1 - CACHE_RESULTS_SHARE)));
    metrics.fetches.watchPool('batches', this.#memory);
    this.#options = options;
    this.#queue = new ReplyQueue(clock);
    this.#filling = new Filling(this.#memory, options);
    this.#cluster = new Cluster('of the listener', settings.broker);
    this.#cluster.onThrottle = (ms) => metrics.recordThrottle(ms);
    this.#sweeps = setInterval(() => this.#sweep(), SWEEP_MS).unref();
    this.#baseOptions = {
      clock,
      onFault,
      onFetched(topic, bytes) {
        metrics.fetches.recordFetched('own', bytes);
        baseReads.noteFetched(topic, bytes);
      },
      onFallback: (topic, detail) => {
        if (this.#stopped.signal.aborted) return;
        if (detail !== undefined && baseReads.of(topic).fallback === undefined)
          log.warn(
            { topic, detail },
            "the login can't fetch a base: its private views wait, and the others use their clients' connections",
          );
        baseReads.noteFallback(topic, detail);
      },
    };
  }

  /**
   * Says whether Winnow's client can serve a view's base at this client's broker. After a failure it isn't tried for a
   * while. That is short if the readers have `isPrivate`.
   */
  checkAvailability(call: FetchCall, view: StoredView, isPrivate: boolean): 'usable' | 'failing' | 'gone' {
    const base = this.#knownBase(call, view);
    if (base?.use(this.#options.clock.nowMs(), isPrivate) !== false) return 'usable';
    return base.isTopicMissing ? 'gone' : 'failing';
  }

  /** The broker doesn't say what its clients may read, so no reader can be let in. */
  noteUnknownRights(call: FetchCall, view: StoredView): void {
    this.#baseOf(call, view).fallBack(RIGHTS_UNREPORTED, true);
  }

  /** Begins to read partitions of views. End the read in any case. */
  open(
    call: FetchCall,
    request: FetchRequest,
    partitions: readonly ViewPartition[],
    compression: Compression,
  ): ViewRead {
    const { clock } = this.#options;
    const { isCommitted } = request;
    const connection = this.#connectionOf(call);
    const read = (connection.read = new ViewRead(call, request, this.#memory, this.#queue, this.#options));
    const nowMs = clock.nowMs();
    const unchecked = new Map<Base, { positions: FetchPosition[]; replaced: FetchPosition[] }>();
    const sought: RequestedPartition[] = [];
    // A client can name any number of partitions that don't exist.
    if (connection.positionCount > REQUEST_ITEMS_MAX) this.#leave(connection);
    let last: { readonly topic: string; readonly base: Base; readonly reader: ViewReader } | undefined;
    for (const partition of partitions) {
      const { asked, sent, view } = partition;
      if (last?.topic !== asked.topic) {
        const reader = this.#readerOf(call, connection, asked.topic, view, compression);
        last = { topic: asked.topic, base: this.#baseOf(call, view), reader };
      }
      const { base, reader } = last;
      const before = reader.positionIn(sent.index);
      if (before?.goesOnWith(base, sent, isCommitted, nowMs) === true) {
        before.begin(sent, read, nowMs);
        read.add(partition, reader, before);
        continue;
      }
      const position = new FetchPosition(reader, base, sent, isCommitted, read);
      reader.setPosition(sent.index, position);
      read.add(partition, reader, position);
      const ofBase = unchecked.getOrInsertComputed(base, () => ({ positions: [], replaced: [] }));
      ofBase.positions.push(position);
      if (before === undefined) connection.positionCount += 1;
      if (before !== undefined && !before.isSoughtBack(sent)) {
        position.takeOver(before, nowMs);
        ofBase.replaced.push(before);
      } else {
        before?.leave();
        sought.push(asked);
      }
    }
    const rateLimited = sought.length === 0 ? undefined : call.rateLimitSeeks(sought);
    for (const [base, { positions, replaced }] of unchecked) {
      void Promise.resolve(rateLimited).then(async () => {
        await checkPositions(base, positions, call.version, clock);
        // The old positions have gone along with the passes so far, so a mere check lets no reader fall behind.
        for (const position of replaced) position.leave();
        return connection.read?.checkIfDue();
      });
    }
    read.start();
    return read;
  }

  close(): void {
    clearInterval(this.#sweeps);
    this.#stopped.abort();
    for (const { bases } of this.#brokers.values()) for (const base of bases.values()) base.fallBack(undefined, true);
    void this.#cluster.close();
  }

  #knownBase({ broker }: FetchCall, { base_id }: StoredView): Base | undefined {
    const address = broker();
    return address && this.#brokers.get(keyOfAddress(address))?.bases.get(base_id);
  }

  #baseOf(call: FetchCall, view: StoredView): Base {
    const known = this.#knownBase(call, view);
    if (known !== undefined) return known;
    const { brokerClient, bases } = this.#brokerOf(call);
    const base = new Base(view, brokerClient, this.#baseOptions);
    bases.set(view.base_id, base);
    return base;
  }

  #brokerOf(call: FetchCall): Broker {
    const address = call.broker()!;
    const known = this.#brokers.get(keyOfAddress(address));
    if (known !== undefined) return known;
    const brokerClient = new BrokerClient(this.#cluster, address, this.#options, this.#stopped.signal);
    const sourceOf = (isCommitted: boolean): BrokerLogs =>
      new BrokerLogs(brokerClient, isCommitted, this.#filling, this.#memory, this.#options);
    const broker: Broker = { brokerClient, bases: new Map(), sources: [sourceOf(false), sourceOf(true)] };
    this.#brokers.set(keyOfAddress(address), broker);
    return broker;
  }

  #readerOf(
    call: FetchCall,
    { readers }: Connection,
    name: string,
    view: StoredView,
    compression: Compression,
  ): ViewReader {
    const known = readers.get(name);
    if (known !== undefined) return known;
    const reader = new ViewReader(
      view.name,
      compression,
      this.#options.fetchFilter.memory,
      this.#brokerOf(call).sources,
    );
    readers.set(name, reader);
    return reader;
  }

  #connectionOf({ disconnected }: FetchCall): Connection {
    const known = this.#connections.get(disconnected);
    if (known !== undefined) return known;
    const connection: Connection = { readers: new Map(), positionCount: 0, read: undefined };
    this.#connections.set(disconnected, connection);
    disconnected.addEventListener('abort', () => {
      this.#leave(connection);
      connection.read?.noteDisconnected();
    });
    return connection;
  }

  #leave(connection: Connection): void {
    for (const reader of connection.readers.values()) reader.leave();
    connection.readers.clear();
    connection.positionCount = 0;
  }

  #sweep(): void {
    const nowMs = this.#options.clock.nowMs();
    this.#memory.dropOlder(nowMs - BATCHES_KEPT_MS);
    for (const { bases } of this.#brokers.values())
      for (const [id, base] of bases) if (base.sweep(nowMs)) bases.delete(id);
  }
}
