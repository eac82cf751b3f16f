/**
 * Starts the service: puts HTTP, metrics and the catalog around the runtime of `runtime.ts`
 * (docs/internals/architecture.md).
 *
 * The order matters. The HTTP router generates code when its routes are built, but the workers must never be able to.
 * So the routes come first. Then the runtime forbids code generation from strings and starts the workers, each of which
 * runs one slice. Only then does the socket open.
 */
import { randomBytes } from 'node:crypto';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { type Config, readableBrokers } from '../config/load.js';
import { computeMemoryShares } from '../config/memory-shares.js';
import { proxyCluster, sharedRegistryWarning } from '../config/registries.js';
import { COMMON_CODECS } from '../core/codecs.js';
import { LoopDelayGuard } from '../server/admission/loop-delay.js';
import { MemoryGuard } from '../server/admission/memory-guard.js';
import { PROCESS_ROOMS } from '../search/room.js';
import type { Audit } from '../server/audit/audit.js';
import { openAudit } from '../server/audit/open-audit.js';
import type { Catalog } from '../server/catalog/catalog.js';
import { listedSchema } from '../connectors/registry/listed-schema.js';
import { openCatalog } from '../server/catalog/open-catalog.js';
import { readSchemaFolder } from '../connectors/registry/schema-folder.js';
import { followBrokers, followCatalog, followRegistries } from '../config/followed-tls.js';
import type { GivenSettings } from '../config/given.js';
import type { ApiKey } from '../config/grant.js';
import { NO_CATALOG } from '../config/kafka-proxy-settings.js';
import { Renewals } from '../config/renewals.js';
import { PROCESS_CLOCK, WALL_CLOCK } from '../core/clock.js';
import { isLoopback } from '../core/loopback.js';
import { slowEngineWarning } from '../core/engine.js';
import { refuse } from '../core/error-codes.js';
import { SHUTDOWN_GRACE_MS } from '../core/limits/service-limits.js';
import { VERSION } from '../core/version.js';
import type { Dialect } from '../engine/filter/dialect/compiled-filter.js';
import { DIALECTS } from '../engine/filter/dialect/dialects.js';
import { isGuarded } from '../server/http/auth/access.js';
import type { AppOptions } from '../server/http/app-options.js';
import { buildApp } from '../server/http/app.js';
import { KeyRing } from '../server/http/auth/key-ring.js';
import { RenewedAccess } from '../server/http/auth/renewed-access.js';
import { createCatalogProbe, GroupGauges } from './group-gauges.js';
import { HttpListener } from '../server/http/listen.js';
import { stackWithoutMessage, type Logger } from '../server/http/log.js';
import { readinessOf } from '../server/http/readiness.js';
import { RESOURCES, ROUTE_LABELS } from './resources.js';
import { TlsPort } from '../server/http/tls-port.js';
import { ColumnIndex } from '../server/column-cache/column-index.js';
import { ColumnCache } from '../server/column-cache/column-cache.js';
import { KafkaService } from '../views/kafka-service.js';
import { type LiveFigures, Metrics } from '../server/metrics/metrics.js';
import { renewalSeries } from '../server/metrics/renewal-figures.js';
import { decompressionPaths } from '../engine/segment/kafka/codecs.js';
import { engineOf, loadModules } from '../server/pool/modules.js';
import { defaultWorkers, usableCores } from '../server/pool/processors.js';
import { ScanPool } from '../server/pool/scan-pool.js';
import { FaultLog } from '../server/status/fault-log.js';
import { GroupMonitor } from '../server/status/group-monitor.js';
import { Policies } from '../server/run/groups/policies.js';
import { type Runtime, type RuntimeOptions, startRuntime } from './runtime.js';
import { optionMembers } from '../engine/scan/plan/plan-options.js';
import { SocketThreads } from '../connectors/remote/socket-threads.js';
import { handOver, stopService } from './stop-service.js';
import { watchMemory } from './watch-memory.js';
import { type DialectDetails, EVALUATOR_VERSION } from '../api/capabilities.js';

/** The HTTP instance, with its routes built. */
type App = Awaited<ReturnType<typeof buildApp>>;

/** A running service. */
export interface Service {
  readonly app: App;
  /** `http://HOST:PORT` or `https://HOST:PORT`, with the port that was taken. Empty without a port. */
  readonly address: string;
  /** The address to open in a browser. With TLS, its host is a name from the certificate, if that lists any. */
  readonly linkAddress: string;
  /** `HOST:PORT` of the Kafka proxy, if it is on. */
  readonly kafkaAddress?: string | undefined;
  /**
   * Replaces the API keys. A removed key stops working, and its running scans end. Throws `invalid_request` if the
   * service was started without authentication, which can't be switched on later.
   */
  renewKeys(keys: readonly ApiKey[]): void;
  /** Reloads `auth.keys`, `auth.groups` and `auth.jwt_key`. Never rejects. */
  renewAccess(readGiven: () => Promise<GivenSettings>): Promise<void>;
  /** Loads the files that have changed, without waiting for their next check. Never rejects. */
  renewFiles(): Promise<void>;
  /** Before `close`: fails `/readyz`, serves for `http.drain_time`, and moves Kafka connections to other replicas. */
  handOver(): Promise<void>;
  /**
   * Stops accepting requests, lets running scans end their page with `cancelled`, then stops the workers. Resolves
   * within the grace period, cutting off clients that don't read the rest of their reply. Idempotent.
   */
  close(): Promise<void>;
}

export interface ServiceOptions extends Pick<RuntimeOptions, 'inputs'> {
  readonly log: Logger;
  /** The raw settings. If given, the files of `auth.keys` and `auth.jwt_key` are reloaded when they change. */
  readonly given?: GivenSettings;
  /** The workers' entry point and its loader. They default to the compiled files of this package. */
  readonly workerUrl?: URL;
  readonly threadUrl?: URL;
  /** The module that compiles the workers' WebAssembly. Its default is found the same way. */
  readonly modulesUrl?: URL;
  /** Saved filters and groups. A caller that passes a catalog must close it, after the service. */
  readonly catalog?: Catalog;
  /** Takes the place of the audit that the settings ask for. The service closes it. */
  readonly audit?: Audit;
  /** Time for `close`, in ms; default `SHUTDOWN_GRACE_MS` less a margin for the process to exit. */
  readonly graceMs?: number;
  /** If false, HTTP gets no port, and only this process can hand connections to `app.server`. Default true. */
  readonly hasPort?: boolean;
  /** True for `winnow ui`, where people try views before they create them in a service. Default false. */
  readonly isTrial?: boolean;
}

/** Time between the last moment of `close` and the end of the grace period, in ms. */
const GRACE_MARGIN_MS = 2_000;

/** How often the event loop's delay is sampled, in ms. That gives 25 samples per period of load shedding. */
const LOOP_DELAY_PERIOD_MS = 20;

/**
 * Starts a service. Rejects, with nothing left running, if a worker can't start, the catalog can't be opened, a
 * registry schema is invalid or the address is in use.
 */
export async function startService(config: Config, options: ServiceOptions): Promise<Service> {
  const renewals = new Renewals(options.log);
  if (options.catalog !== undefined) return startWithCatalog(config, options, renewals);
  const { file, url, outcomes_cached, grace: _grace, ...limits } = config.catalog;
  const warn = (message: string): void => options.log.warn({}, message);
  const catalog = await openCatalog({
    file,
    url,
    outcomes_cached,
    limits,
    warn,
    followTls: (paths) => followCatalog(paths, renewals),
  });
  if (catalog === undefined) return startWithCatalog(config, options, renewals);
  try {
    // Warn: a misspelt path creates an empty catalog, and the Kafka proxy would serve each view as an empty topic.
    if ((await catalog.position()) === 0)
      options.log[config.kafka ? 'warn' : 'info'](
        { code: 'catalog_new', file: file || undefined },
        'the catalog is new, and has no views or filters',
      );
    const service = await startWithCatalog(config, { ...options, catalog }, renewals);
    return { ...service, close: () => service.close().finally(() => catalog.close()) };
  } catch (thrown) {
    await catalog.close();
    throw thrown;
  }
}

/** Starts a service with `options.catalog`, or with no catalog if that is absent. */
async function startWithCatalog(config: Config, options: ServiceOptions, renewals: Renewals): Promise<Service> {
  const { log, catalog } = options;
  if (config.kafka !== undefined && catalog === undefined) refuse('invalid_request', NO_CATALOG);
  followBrokers(config, renewals);
  followRegistries(config, renewals);
  const tls = config.http.tls && new TlsPort(config.http.tls, renewals, log);
  const workers =
    config.pool.workers === 0 ? defaultWorkers(undefined, undefined, config.memory.max) : config.pool.workers;
  const { folder } = config.schemas;
  const schemas = folder === '' ? [] : readSchemaFolder(folder);
  const modules = await loadModules(config.pool.engine, options.modulesUrl);
  const engine = engineOf(modules);
  let runtime: Runtime<ScanPool> | undefined;
  // SAFETY: nothing asks for the runtime before a socket is open.
  const running = (): Runtime<ScanPool> => runtime!;
  const live = (): LiveFigures => liveFiguresOf(running(), renewals, socketThreads);
  const metrics = new Metrics(VERSION, EVALUATOR_VERSION, [...DIALECTS.keys()], live, ROUTE_LABELS);
  metrics.noteEngine(engine);
  const audit =
    options.audit ?? openAudit(config.audit, log, { onFailed: (output) => metrics.recordAuditFailure(output) });
  const keys = new KeyRing(config.auth.keys);
  const saved = catalog && { catalog, policies: policiesOf(catalog, config, metrics, log) };
  const cache = new ColumnCache({ config, metrics, warn: (fields, message) => log.warn(fields, message) });
  const groupMonitor = saved && groupMonitorOf(saved, log);
  const kafka =
    saved &&
    groupMonitor &&
    config.kafka &&
    new KafkaService({
      ...saved,
      settings: config.kafka,
      hashSecret: config.views.hash_secret,
      catalogGraceMs: config.catalog.grace,
      isTrial: options.isTrial === true,
      groupMonitor,
      running,
      metrics,
      audit,
      renewals,
      log,
    });
  const isRunning = () => runtime !== undefined && runtime.pool.workers > 0 && !runtime.runner.stopped.aborted;
  let isDraining = false;
  const appOptions: AppOptions = {
    tls,
    groupMonitor,
    isCatalogUp: catalog && createCatalogProbe(catalog),
    kafka,
    config,
    keys,
    audit,
    version: VERSION,
    engine,
    dialects: [...DIALECTS.values()].map(detailsOf),
    schemas: { schemas: schemas.map(listedSchema) },
    metrics,
    clock: PROCESS_CLOCK,
    wallClock: WALL_CLOCK,
    log,
    ...(catalog === undefined ? {} : { catalog }),
    runner: () => running().runner,
    index: () => index,
    isDraining: () => isDraining,
    handover: () => kafka?.proxy?.handover,
    whyNotReady: readinessOf(isRunning, catalog, kafka, PROCESS_CLOCK),
  };
  const app = await buildApp(appOptions, RESOURCES, new GroupGauges(appOptions));
  const loopDelays = monitorEventLoopDelay({ resolution: LOOP_DELAY_PERIOD_MS });
  const memory = new MemoryGuard(config.memory.max, () => running().pool.collectGarbage());
  const shares = computeMemoryShares(config.memory.max, workers);
  PROCESS_ROOMS.limitTo(shares.searchBytes);
  runtime = await startRuntime({
    config: { ...config, brokers: readableBrokers(config) },
    workers,
    modules,
    schemas,
    registry: config.schemas.registry,
    proxyCluster: proxyCluster(config),
    continuationKeys: continuationKeys(config, log),
    onThrottle: (ms) => metrics.recordThrottle(ms),
    cacheBytesMax: config.kafka?.cache_max,
    onFetchFault: (fault) => log.error({ fault: stackWithoutMessage(fault) }, 'Kafka listener fault'),
    metrics,
    columns: cache.setup,
    inputs: options.inputs,
    onSlice: (...slice) => index.noteSlice(...slice),
    loopDelay: new LoopDelayGuard(loopDelays, LOOP_DELAY_PERIOD_MS, config.admission.loop_delay_max),
    memory,
    ...(saved === undefined ? {} : { policies: saved.policies }),
    startPool: (poolOptions, warmUp) =>
      ScanPool.start(
        {
          ...poolOptions,
          channelFilterBytes: shares.channelFilterBytes,
          onRestart: (reason) => {
            metrics.recordWorkerRestart(reason);
            log.error({ reason }, 'a worker was replaced');
          },
          onFault: (fault) => log.error({ fault: stackWithoutMessage(fault) }, 'worker fault'),
          ...(options.workerUrl === undefined ? {} : { workerUrl: options.workerUrl }),
          ...(options.threadUrl === undefined ? {} : { threadUrl: options.threadUrl }),
        },
        warmUp,
      ),
  });
  const index: ColumnIndex = new ColumnIndex({
    registries: runtime.registries,
    cache,
    metrics,
    workers,
    pool: runtime.pool,
    turns: runtime.admission.turns,
    clock: PROCESS_CLOCK,
    stopped: runtime.runner.stopped,
  });
  const decompression = decompressionPaths();
  metrics.noteDecompression(decompression);
  log.info({ workers, memory_max: config.memory.max, engine, decompression }, 'workers started');
  if (engine === 'walker') log.warn({}, slowEngineWarning(config.pool.engine));
  if (folder !== '') log.info({ schemas: schemas.length }, 'writer schemas compiled');
  const sharing = sharedRegistryWarning(config);
  if (sharing !== undefined) log.warn({}, sharing);
  loopDelays.enable();
  const stopWatchingMemory = watchMemory(config.memory.max, (residentBytes) => {
    memory.check(residentBytes, PROCESS_CLOCK.nowMs());
    running().admission.inlineBytes.setScarce(memory.isScarce, PROCESS_CLOCK.nowMs());
  });
  groupMonitor?.start();
  cache.start();
  renewals.start();
  if (!isGuarded(config.auth) && config.http.tls_ca === '' && !isLoopback(config.http.host)) {
    log.warn(
      { host: config.http.host },
      'no API keys are configured: anyone who can reach this address can scan and read every store',
    );
  }
  if (!isGuarded(config.auth) && config.kafka?.private_bases.length) {
    log.warn(
      { host: config.http.host },
      'no API keys are configured: anyone who can reach this address can read the bases of private views, and publish them',
    );
  }
  if (config.kafka?.behind_balancer && config.kafka.advertised_host === config.kafka.listen.host) {
    log.warn(
      { host: config.kafka.advertised_host },
      "Kafka clients will bypass the balancer: set kafka.advertised_host to the balancer's name",
    );
  }
  const socketThreads = new SocketThreads({
    workers,
    onLost: (fault) => log.error({ fault: stackWithoutMessage(fault) }, 'a socket thread was lost'),
  });
  const listener = new HttpListener(app, log);
  const stop = async (graceMs: number): Promise<void> => {
    renewals.stop();
    stopWatchingMemory();
    await stopService(app.server, listener, runtime, graceMs, kafka?.proxy);
    await audit?.close();
    groupMonitor?.stop();
    await kafka?.close();
    await runtime.close();
    socketThreads.close();
    await cache.close();
    metrics.close();
    loopDelays.disable();
  };
  try {
    const access = new RenewedAccess({ auth: config.auth, keys, renewals, clock: WALL_CLOCK, log });
    if (options.given !== undefined) await access.start(options.given);
    await kafka?.open();
    const address = options.hasPort === false ? '' : await listener.open(config.http);
    let closed: Promise<void> | undefined;
    const graceMs = options.graceMs ?? SHUTDOWN_GRACE_MS - GRACE_MARGIN_MS;
    return {
      app,
      address,
      linkAddress: tls?.addressInCertificate(address) ?? address,
      kafkaAddress: kafka?.address(),
      renewKeys: (renewed) => access.replaceKeys(renewed),
      renewAccess: (readGiven) => access.reload(readGiven),
      renewFiles: () => renewals.check(),
      handOver: () => {
        isDraining = config.http.drain_time > 0;
        return handOver(config.http.drain_time, graceMs, kafka?.proxy);
      },
      close: () => (closed ??= stop(graceMs)),
    };
  } catch (thrown) {
    await stop(0);
    throw thrown;
  }
}

function liveFiguresOf(
  { admission, pool }: Runtime<ScanPool>,
  renewals: Renewals,
  threads: SocketThreads,
): LiveFigures {
  return {
    series: {
      ...renewalSeries(renewals.certificates(), renewals.faults, WALL_CLOCK.unixMs()),
      socket_thread_busy_seconds_total: threads.busyMs.map((ms, at) => [{ thread: String(at) }, ms && ms / 1000]),
      socket_thread_restarts_total: [[{}, threads.losses]],
      strings_emptied_total: [[{}, pool.stringsEmptied]],
      cpu_cores: [[{}, usableCores()]],
      main_thread_busy_seconds_total: [[{}, performance.eventLoopUtilization().active / 1000]],
      worker_busy_seconds_total: [[{}, pool.busyMs() / 1000]],
    },
    queueDepth: [admission.slots, admission.inlineBytes, admission.overdrafts, admission.pageBytes].reduce(
      (sum, { waiting }) => sum + waiting,
      0,
    ),
    workersBusy: pool.busy,
    workersIdle: Math.max(pool.workers - pool.busy, 0),
  };
}

function policiesOf(catalog: Catalog, config: Config, metrics: Metrics, log: Logger): Policies {
  const onFault = (fault: unknown): void => log.error({ fault: stackWithoutMessage(fault) }, 'catalog fault');
  return new Policies({ catalog, metrics, clock: PROCESS_CLOCK, cache: config.policies, onFault });
}

function groupMonitorOf(
  { catalog: { progress }, policies }: { readonly catalog: Catalog; readonly policies: Policies },
  log: Logger,
): GroupMonitor {
  const faults = new FaultLog({
    log,
    clock: PROCESS_CLOCK,
    baseOf: ({ stream, topic }) => policies.lastKafkaTopics(stream)?.viewNamed(topic)?.topic,
  });
  return new GroupMonitor({
    progress,
    clock: PROCESS_CLOCK,
    onEvent: (event) => faults.write(event),
    warn: (fields, message) => log.warn(fields, message),
    onFault: (fault) => log.error({ fault: stackWithoutMessage(fault) }, 'catalog fault'),
  });
}

/** Describes a dialect for `GET /v1/capabilities`. */
function detailsOf(dialect: Dialect): DialectDetails {
  const { name, versions, limits, filterOptions } = dialect;
  return {
    name,
    versions: [...versions],
    codecs: [...(filterOptions?.codecs ?? [...COMMON_CODECS, 'headers_only'])],
    beside: [...optionMembers(dialect)],
    limits: Object.fromEntries(
      Object.entries(limits).map(([limit, value]) => [limit, Number.isSafeInteger(value) ? value : String(value)]),
    ),
  };
}

function continuationKeys(config: Config, log: Logger): readonly Uint8Array[] {
  if (config.continuation.keys.length > 0) return config.continuation.keys;
  log.info({}, "continuation.keys is not set, so scans over HTTP can't resume after a restart or on another replica");
  return [randomBytes(32)];
}
