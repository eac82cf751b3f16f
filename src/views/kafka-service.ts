/**
 * The Kafka side of a service: the proxy, Winnow's own connection to the broker behind it, and the checks of views.
 *
 * The HTTP routes need it before the runtime exists (`service.ts` explains why). So the constructor starts nothing, and
 * `open` comes once the workers run. The proxy's code is loaded only by a service that uses it.
 */
import type { Audit } from '../server/audit/audit.js';
import type { Catalog } from '../server/catalog/catalog.js';
import type { StoredView } from '../server/catalog/views/view.js';
import type { KafkaTopics } from '../server/catalog/views/views.js';
import type { KafkaProxySettings } from '../config/kafka-proxy-settings.js';
import type { Renewals } from '../config/renewals.js';
import { PROCESS_CLOCK, WALL_CLOCK } from '../core/clock.js';
import { ADMIN_ANSWER_MS_MAX } from '../core/limits/broker-limits.js';
import { DriftWatch } from './drift/drift-watch.js';
import type { KafkaSide, ViewReader } from '../server/http/app-options.js';
import { stackWithoutMessage, type Logger } from '../server/http/log.js';
import { Cluster } from '../connectors/kafka/client/cluster.js';
import { LeaderLookup } from '../connectors/kafka/client/leader-lookup.js';
import { KafkaOffsetLookup } from '../connectors/kafka/client/offset-lookup.js';
import { PartitionLog } from '../connectors/kafka/client/partition-log.js';
import type { FilteringOptions } from './proxy/fetch-options.js';
import type { FetchFilter } from './proxy/passes/fetch-filter.js';
import type { KafkaProxy } from './proxy/kafka-proxy.js';
import type { Metrics } from '../server/metrics/metrics.js';
import { CatalogGrace } from '../server/run/groups/catalog-grace.js';
import type { Policies } from '../server/run/groups/policies.js';
import type { RemoteView } from '../server/run/logs/logs.js';
import type { FetchedSchemas } from '../server/run/fetched-schemas.js';
import type { Runner } from '../server/run/runner.js';
import { STATUS_SHARD } from '../server/status/group-lag.js';
import type { GroupMonitor } from '../server/status/group-monitor.js';
import { JointPasses } from './status/joint-passes.js';
import { KafkaGroupLag } from './status/kafka-group-lag.js';
import { MatchLag } from './status/match-lag.js';
import { ProxyState } from './status/proxy-state.js';
import type { FateFinder, ResolvedEntry } from './status/record-fate.js';
import { OffsetWatch } from './positions/watch.js';
import { FilterProblems } from './topics/filter-problems.js';
import { KnownAccess } from './topics/known-access.js';
import { PrivateProblems } from './topics/private-problems.js';
import { TopicAdmin } from './topics/topic-admin.js';
import { ViewReconciler } from './topics/view-reconciler.js';
import type { MissingAcl, RefusedClient } from '../api/capabilities.js';
import type { LoadReport } from '../api/kafka-load.js';
import { runFetchPass, runFetchPasses } from './tasks/run-tasks.js';

declare module '../server/http/app-options.js' {
  interface KafkaSide {
    readonly proxyState: ProxyState;
    readonly admin: TopicAdmin;
    readonly privateProblems: PrivateProblems;
    readonly knownAccess: KnownAccess;
    readonly reconciler: ViewReconciler;
    readonly watch: OffsetWatch;
    load(): LoadReport;
    refusedClients(): RefusedClient[];
    missingAcls(): MissingAcl[];
    readonly matchLag: MatchLag;
    readonly drift: DriftWatch;
    /** True if this is a trial run, so that a service with another catalog is likely to take these views over. */
    readonly isTrial: boolean;
    /** Returns a filter that evaluates any revision as the proxy would on the source topic `base`. */
    filterOf(entry: ResolvedEntry, base: string, shard: string): Promise<FateFinder>;
  }
}

/** What the proxy needs of the service once its workers run. */
interface Runtime {
  readonly runner: Runner;
  readonly fetchFilter: FetchFilter;
  /** The schemas from the registry of the proxy's cluster, and that registry's name. */
  readonly fetched: FetchedSchemas | undefined;
  readonly proxyRegistry: string | undefined;
}

export interface KafkaServiceParts {
  readonly settings: KafkaProxySettings;
  /** `views.hash_secret`. */
  readonly hashSecret: string;
  /** `catalog.grace`. 0 turns it off. */
  readonly catalogGraceMs: number;
  readonly isTrial: boolean;
  readonly catalog: Catalog;
  readonly policies: Policies;
  readonly groupMonitor: GroupMonitor;
  /** Not called before `open`. */
  running(): Runtime;
  readonly metrics: Metrics;
  /** Absent if it is turned off. */
  readonly audit: Audit | undefined;
  readonly renewals: Renewals;
  readonly log: Logger;
}

export class KafkaService implements KafkaSide {
  readonly settings: KafkaProxySettings;
  readonly isTrial: boolean;
  readonly cluster: Cluster;
  readonly admin: TopicAdmin;
  readonly proxyState: ProxyState;
  readonly privateProblems: PrivateProblems;
  readonly knownAccess: KnownAccess;
  readonly watch: OffsetWatch;
  readonly reconciler: ViewReconciler;
  readonly grace: CatalogGrace | undefined;
  readonly matchLag: MatchLag;
  readonly drift: DriftWatch;
  /** Present once `open` has succeeded. */
  proxy: KafkaProxy | undefined;
  readonly #parts: KafkaServiceParts;
  readonly #stopping = new AbortController();
  #checking: Promise<unknown> | undefined;

  constructor(parts: KafkaServiceParts) {
    const { settings, catalog, log } = parts;
    const warn = (fields: object, message: string): void => log.warn(fields, message);
    this.#parts = parts;
    this.settings = settings;
    this.isTrial = parts.isTrial;
    this.cluster = new Cluster('kafka.broker', settings.broker, ADMIN_ANSWER_MS_MAX);
    this.admin = new TopicAdmin(this.cluster, settings.broker, this.#stopping.signal);
    this.proxyState = new ProxyState(parts.groupMonitor, {
      clock: PROCESS_CLOCK,
      leaders: new LeaderLookup(this.cluster, PROCESS_CLOCK),
      onFault: (fault) => log.error({ fault: stackWithoutMessage(fault) }, 'catalog fault'),
    });
    this.privateProblems = new PrivateProblems(this.admin, settings.private_bases);
    this.knownAccess = new KnownAccess(this.admin, PROCESS_CLOCK);
    const checks = {
      admin: this.admin,
      catalog,
      views: async () => (await this.topics()).views,
      warn,
      onFault: (fault: unknown) => log.error({ fault: stackWithoutMessage(fault) }, 'fault in the check of views'),
    };
    this.watch = new OffsetWatch({ ...checks, stream: settings.stream });
    this.reconciler = new ViewReconciler({
      ...checks,
      privateProblems: this.privateProblems,
      filterProblems: new FilterProblems(catalog, parts.hashSecret),
      info: (fields, message) => log.info(fields, message),
    });
    this.grace = graceOf(parts);
    this.matchLag = matchLagOf(parts, this);
    this.drift = driftWatchOf(parts, this, this.#stopping.signal);
    parts.policies.guardViews((...read) => this.drift.stored.guard.check(...read));
  }

  /** Starts the checks and opens the proxy. Call `close` even if it rejects. */
  async open(): Promise<void> {
    const stopped = this.#stopping.signal;
    this.grace?.start();
    this.#checking = Promise.all([this.reconciler.run(stopped), this.watch.run(stopped), this.drift.run()]);
    this.proxy = await openProxy(this.#parts, this, stopped);
  }

  /** Stops the checks, and closes the broker connections. `stopService` closes the proxy earlier, with HTTP. */
  async close(): Promise<void> {
    this.grace?.stop();
    this.#stopping.abort();
    await this.#checking;
    await this.cluster.close();
  }

  // These are arrow functions, so that a route can destructure them.
  readonly address = (): string => this.#opened().address;
  readonly load = (): LoadReport => this.#opened().usage.load.report();
  readonly refusedClients = (): RefusedClient[] => this.#opened().usage.guard.listRefused();
  readonly missingAcls = (): MissingAcl[] => this.#opened().usage.keeper?.listMissingAcls() ?? [];
  readonly topics = (): Promise<KafkaTopics> => this.#parts.policies.kafkaTopics(this.settings.stream);
  readonly lastTopics = (): KafkaTopics | undefined => this.#parts.policies.lastKafkaTopics(this.settings.stream);
  readonly isPrivateBase = (topic: string): boolean => this.privateProblems.whyUnlisted(topic) === undefined;
  readonly refreshDrifts: KafkaSide['refreshDrifts'] = () => this.drift.stored.refresh();
  readonly describeDrift: KafkaSide['describeDrift'] = (...args) => this.drift.membersOf(...args);
  readonly createLag = (disconnected: AbortSignal): KafkaGroupLag =>
    new KafkaGroupLag({ kafka: this, starts: this.#parts.catalog.starts, disconnected });

  async openView(view: StoredView, { shard, mayReadBase }: ViewReader): Promise<RemoteView> {
    const { ViewSource } = await import('./proxy/by-name/view-source.js');
    const { policies } = this.#parts;
    const { runner, fetched, fetchFilter } = this.#parts.running();
    const { costly } = fetchFilter;
    const broker = runner.logs.broker(view.stream).remote;
    const runPass = runFetchPass.bind(null, runner, shard);
    return ViewSource.of(view, { clock: PROCESS_CLOCK, fetched, costly, policies, broker, mayReadBase, runPass });
  }

  async filterOf(entry: ResolvedEntry, base: string, shard: string): Promise<FateFinder> {
    const { ViewFilter } = await import('./proxy/by-name/view-filter.js');
    const { runner, fetched, fetchFilter } = this.#parts.running();
    const runPass = runFetchPass.bind(null, runner, shard);
    return new ViewFilter(entry, base, { clock: PROCESS_CLOCK, fetched, costly: fetchFilter.costly, runPass });
  }

  #opened(): KafkaProxy {
    if (this.proxy === undefined) throw new Error("The Kafka listener isn't open yet.");
    return this.proxy;
  }
}

function graceOf({ catalogGraceMs, settings, catalog, policies, log }: KafkaServiceParts): CatalogGrace | undefined {
  if (catalogGraceMs === 0) return undefined;
  return new CatalogGrace({
    graceMs: catalogGraceMs,
    stream: settings.stream,
    catalog,
    policies,
    clock: PROCESS_CLOCK,
    log,
    onFault: (fault) => log.error({ fault: stackWithoutMessage(fault) }, 'catalog fault'),
  });
}

function matchLagOf(
  { settings, catalog, running, metrics, log }: KafkaServiceParts,
  { cluster, proxyState: { gaps }, privateProblems }: Pick<KafkaService, 'cluster' | 'proxyState' | 'privateProblems'>,
): MatchLag {
  const passes = new JointPasses((...turn) => runFetchPasses(running().runner, STATUS_SHARD, ...turn));
  const runPass = passes.run.bind(passes);
  return new MatchLag({
    catalog,
    gaps,
    open: (name, signal) => PartitionLog.open(cluster, name, signal, true),
    clock: PROCESS_CLOCK,
    bytesPerSecond: settings.match_lag_rate,
    isFetchOnce: settings.fetch_once,
    whyUnlisted: (base) => privateProblems.whyUnlisted(base),
    finderOf: async (entry, topic) => {
      const { ViewFilter } = await import('./proxy/by-name/view-filter.js');
      const { fetched, fetchFilter } = running();
      return new ViewFilter(entry, topic, { clock: PROCESS_CLOCK, fetched, costly: fetchFilter.costly, runPass });
    },
    onFetch: (bytes) => metrics.recordMatchLagFetch(bytes),
    warn: (fields, message) => log.warn(fields, message),
  });
}

function driftWatchOf(
  { settings, catalog, running, metrics, log }: KafkaServiceParts,
  { cluster, topics }: Pick<KafkaService, 'cluster' | 'topics'>,
  stopped: AbortSignal,
): DriftWatch {
  return new DriftWatch({
    settings,
    catalog,
    stopped,
    topics,
    clock: PROCESS_CLOCK,
    unixMs: WALL_CLOCK.unixMs,
    lookup: () => new KafkaOffsetLookup(cluster, stopped),
    read: async (topic, partition, from, bytesMax, signal) =>
      (await PartitionLog.open(cluster, { topic, partition, isCommitted: true }, signal, true)).read(
        from,
        bytesMax,
        signal,
      ),
    run: (task) => {
      const { runner, proxyRegistry } = running();
      const requester = { shard: STATUS_SHARD, arrivedAtMs: PROCESS_CLOCK.nowMs() };
      return runner.task(task, runner.registries.of(proxyRegistry), requester, stopped);
    },
    onWork: (bytes, workerMs) => metrics.recordDriftWatch(bytes, workerMs),
    warn: (fields, message) => log.warn(fields, message),
    onFault: (fault) => log.error({ fault: stackWithoutMessage(fault) }, 'fault in the watch for schema drift'),
  });
}

async function openProxy(
  { settings, policies, groupMonitor, running, metrics, audit, renewals, log }: KafkaServiceParts,
  { cluster, admin, grace, proxyState }: KafkaService,
  stopped: AbortSignal,
): Promise<KafkaProxy> {
  const { KafkaProxy } = await import('./proxy/kafka-proxy.js');
  const { createFetchHandler } = await import('./proxy/fetch/handler.js');
  const { LostViews } = await import('./proxy/views/lost-views.js');
  if (settings.isOpen) {
    log.warn({ host: settings.listen.host }, 'anyone who can reach the Kafka listener can reach the broker behind it');
  }
  const { fetchFilter } = running();
  const broker = { cluster, stopped };
  const shared = {
    clock: PROCESS_CLOCK,
    warn: (fields: object, message: string) => log.warn(fields, message),
    onFault: (fault: unknown) => log.error({ fault: stackWithoutMessage(fault) }, 'Kafka listener fault'),
  };
  const onWithheld = (clientId: string, view: string): void => {
    metrics.fetches.recordWithheld('view_lost');
    proxyState.lostViewReaders.note(clientId, view);
  };
  // A lookup remembers the brokers that have failed, so each call gets a new one.
  const rangesOf: FilteringOptions['rangesOf'] = (...asked) => new KafkaOffsetLookup(cluster, stopped).ranges(...asked);
  const fetching = {
    ...shared,
    policies,
    grace,
    groupMonitor,
    proxyState,
    fetchFilter,
    metrics,
    settings,
    rangesOf,
    log,
  };
  const proxy = await KafkaProxy.open({
    ...shared,
    audit,
    renewals,
    settings,
    lostViews: new LostViews({ ...shared, ...broker, onWithheld }),
    topics: policies,
    grace,
    commits: { policies, rangesOf, admin },
    costOf: (entry) => fetchFilter.find(entry),
    handleFetch: createFetchHandler(fetching),
  });
  for (const pool of ['requests', 'replies', 'filtered'] as const) metrics.fetches.watchPool(pool, proxy.pools[pool]);
  metrics.fetches.watchConnections(proxy.usage.users);
  return proxy;
}
