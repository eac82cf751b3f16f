/**
 * Fetches the bases of views once for all their readers, with the login in `kafka.broker`
 * (docs/contract/kafka-fetches.md).
 *
 * Invariant: a reader gets a place in a kept log only while the broker says, on the reader's own connection, that it may
 * read the base, or the view if that is private. Any other reader of an ordinary view fetches over that connection, and so
 * gets the broker's own answer.
 */
import type { StoredView } from '../../catalog/views/view.js';
import { REQUEST_ITEMS_MAX } from '../../core/limits/broker-limits.js';
import { CACHE_RESULTS_SHARE } from '../../core/limits/fetch-filter-limits.js';
import { Cluster } from '../../kafka/client/cluster.js';
import type { FetchCall, ReadRight } from '../exchange.js';
import { compressionFor } from '../fetch/compression.js';
import type { FetchRequest } from '../fetch-messages.js';
import type { FilteringOptions } from '../fetch-options.js';
import type { Warnings } from '../fetch/warnings.js';
import { BaseFetcher } from './broker-fetcher.js';
import { Base, type BaseOptions } from './base.js';
import { BatchMemory } from './batch-memory.js';
import type { KeptLog } from './kept-log.js';
import { BATCHES_KEPT_MS, SWEEP_MS } from './limits.js';
import { Login } from './login.js';
import { checkPlaces } from './position-checks.js';
import { Place } from './fetch-position.js';
import { guardOf, SharedRead, type ViewPartition } from './view-read.js';

interface Connection {
  /** By the client's name of the partition. */
  readonly places: Map<string, Place>;
  /** The read that is under way. */
  read: SharedRead | undefined;
}

const UNTOLD =
  "The broker doesn't tell a client's authorized operations, so Winnow can't check its readers' rights. Set " +
  'kafka.fetch_once = false to end the tries for ordinary views.';

export class SharedFetches {
  readonly #memory: BatchMemory;
  readonly #options: FilteringOptions;
  readonly #warnings: Warnings;
  readonly #baseOptions: BaseOptions;
  readonly #cluster: Cluster;
  readonly #stopped = new AbortController();
  readonly #sweeps: NodeJS.Timeout;
  /** By broker, and by broker and base. */
  readonly #logins = new Map<string, Login>();
  readonly #bases = new Map<string, Base>();
  /** For uncommitted and for committed records. */
  readonly #fetchers = new WeakMap<Base, readonly [BaseFetcher, BaseFetcher]>();
  readonly #connections = new WeakMap<FetchCall['gone'], Connection>();

  constructor(options: FilteringOptions, warnings: Warnings) {
    const { settings, clock, fetchFilter, metrics, groupMonitor, log, onFault } = options;
    const { baseReads } = groupMonitor;
    this.#memory = new BatchMemory(Math.floor(settings.cache_max * (1 - CACHE_RESULTS_SHARE)));
    this.#options = options;
    this.#warnings = warnings;
    this.#cluster = new Cluster('of the listener', settings.broker);
    this.#cluster.onThrottle = (ms) => metrics.recordThrottle(ms);
    this.#sweeps = setInterval(() => this.#sweep(), SWEEP_MS).unref();
    this.#baseOptions = {
      clock,
      fetchFilter,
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

  /** Returns a read of those of the partitions that can come from kept logs, if there are any. End it in any case. */
  async open(
    call: FetchCall,
    request: FetchRequest,
    wanted: readonly ViewPartition[],
  ): Promise<SharedRead | undefined> {
    const { clock, settings } = this.#options;
    const views = [...new Set(wanted.map(({ view }) => view))];
    const usable = views.filter(
      (view) => view.private || (settings.fetch_once && this.#baseOf(call, view)?.use(clock.nowMs()) !== false),
    );
    if (usable.length === 0) return undefined;
    const rights = await call.mayRead(usable.map(guardOf));
    call.gone.throwIfAborted();
    const connection = this.#connectionOf(call);
    const nowMs = clock.nowMs();
    const places = new Map<ViewPartition, Place>();
    const unchecked = new Map<Base, Place[]>();
    const bases = new Map(usable.map((view) => [view, this.#baseFor(call, view, rights.get(guardOf(view)))]));
    for (const partition of wanted) {
      const { key, sent, view } = partition;
      const base = bases.get(view);
      if (base === undefined) continue;
      let place = connection.places.get(key);
      if (place?.goesOnWith(base, sent, request.isCommitted, nowMs) !== true) {
        const before = place;
        place = new Place(base, sent, request.isCommitted, compressionFor(call, settings));
        this.#replace(connection, key, place, before);
        if (unchecked.get(base)?.push(place) === undefined) unchecked.set(base, [place]);
      }
      place.begin(sent);
      places.set(partition, place);
    }
    if (places.size === 0) return undefined;
    for (const [base, ofBase] of unchecked)
      void checkPlaces(base, ofBase, call.version).then(() => connection.read?.look());
    const fetcherOf = (base: Base, log: KeptLog) => this.#fetchers.get(base)![Number(log.isolation === 'committed')]!;
    return (connection.read = new SharedRead(call, request, places, fetcherOf, this.#memory, this.#options));
  }

  close(): void {
    clearInterval(this.#sweeps);
    this.#stopped.abort();
    for (const base of this.#bases.values()) base.fallBack(undefined, true);
    void this.#cluster.close();
  }

  /** Returns undefined if the reader must use its own connection, or wait for a private view. */
  #baseFor(call: FetchCall, view: StoredView, right: ReadRight | undefined): Base | undefined {
    if (right !== 'granted' && (right !== 'untold' || view.private)) return undefined;
    const base = this.#baseOf(call, view) ?? this.#addBase(call, view);
    if (right === 'untold') base.fallBack(UNTOLD, true);
    if (right === 'granted' && base.use(this.#options.clock.nowMs(), view.private)) return base;
    const reason = base.isGone ? 'base_replaced' : 'base_forbidden';
    if (view.private) this.#warnings.closed(call, { reason, view: view.name });
    return undefined;
  }

  #baseOf({ broker }: FetchCall, { base_id }: StoredView): Base | undefined {
    const address = broker();
    return address && this.#bases.get(`${address.host}:${address.port} ${base_id}`);
  }

  #addBase({ broker }: FetchCall, view: StoredView): Base {
    const address = broker()!;
    const key = `${address.host}:${address.port}`;
    const login = this.#logins.get(key) ?? new Login(this.#cluster, address, this.#options.clock, this.#stopped.signal);
    const base = new Base(view, login, this.#baseOptions);
    const fetcher = (isCommitted: boolean) => new BaseFetcher(base, isCommitted, this.#memory, this.#options);
    this.#logins.set(key, login);
    this.#bases.set(`${key} ${view.base_id}`, base);
    this.#fetchers.set(base, [fetcher(false), fetcher(true)]);
    return base;
  }

  #connectionOf({ gone }: FetchCall): Connection {
    const known = this.#connections.get(gone);
    if (known !== undefined) return known;
    const connection: Connection = { places: new Map(), read: undefined };
    this.#connections.set(gone, connection);
    gone.addEventListener('abort', () => {
      connection.read?.look();
      for (const place of connection.places.values()) this.#leave(place);
    });
    return connection;
  }

  #replace({ places }: Connection, key: string, place: Place, before: Place | undefined): void {
    if (before !== undefined) this.#leave(before);
    else if (places.size === REQUEST_ITEMS_MAX) {
      // A client can name any number of partitions that don't exist.
      for (const old of places.values()) this.#leave(old);
      places.clear();
    }
    places.set(key, place);
  }

  #leave(place: Place): void {
    if (place.log !== undefined) this.#options.fetchFilter.forget(place.log.followersOf(place.compression), place);
  }

  #sweep(): void {
    const nowMs = this.#options.clock.nowMs();
    this.#memory.dropOlder(nowMs - BATCHES_KEPT_MS);
    for (const [key, base] of this.#bases) if (base.sweep(nowMs)) this.#bases.delete(key);
  }
}
