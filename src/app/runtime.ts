/**
 * The composition root. It wires workers, admission, brokers and the runner together for both the service and the
 * command line, so a command always answers as the service would.
 *
 * The caller hands in the parts that are slow to load: the pool, the metrics and the catalog's policies. This file
 * imports only their types, so a command loads nothing that it doesn't use.
 */
import { randomBytes } from 'node:crypto';
import { type Admission, createAdmission } from '../server/admission/admission.js';
import { BusyShards } from '../server/admission/busy-shards.js';
import { SlowShards } from '../server/admission/slow-shards.js';
import { openRegistries, type OpenRegistry, type RegistriesConfig } from './open-registries.js';
import { openRemoteLog } from '../connectors/open-remote-log.js';
import type { RegisteredSchema } from '../connectors/registry/schema-folder.js';
import type { IdentifiedSchema } from '../engine/codec/schema-source.js';
import { budgetCaps, type Config } from '../config/load.js';
import { computeMemoryShares } from '../config/memory-shares.js';
import type { RegistrySettings } from '../config/registry-url.js';
import { SLICE_BYTES_DEFAULT, SLICE_RECORDS_DEFAULT } from '../core/limits/service-limits.js';
import { PROCESS_CLOCK } from '../core/clock.js';
import { PageMemory } from '../core/page-memory.js';
import type { ColumnSetup } from '../server/column-cache/worker-view.js';
import type { PoolOptions, TaskPool } from '../server/pool/scan-pool.js';
import { checkSchemas } from '../server/run/check-schemas.js';
import type { FetchedSchemas } from '../server/run/fetched-schemas.js';
import type { Registries } from '../server/run/registries.js';
import { warmUpTask } from '../server/run/warm-up.js';
import { Runner } from '../server/run/runner.js';
import type { RunnerOptions } from '../server/run/runner-options.js';
import { CACHE_RESULTS_SHARE } from '../core/limits/fetch-filter-limits.js';
import { FetchFilter } from '../views/proxy/passes/fetch-filter.js';
import { HASH_SECRET_BYTES_MIN } from '../core/limits/rewrite-limits.js';
import { type HashSecrets, TURNS_AWAITED, TURNS_CELLS, TURNS_URGENT, type WorkerTask } from '../engine/scan/task.js';
import type { WorkerModules } from '../engine/scan/worker-setup.js';

export interface RuntimeOptions<Pool extends TaskPool = TaskPool> extends Pick<
  RunnerOptions,
  'metrics' | 'policies' | 'loopDelay' | 'memory' | 'onSlice' | 'inputs'
> {
  readonly config: Pick<Config, 'memory' | 'admission' | 'slice' | 'limits'> &
    Partial<Pick<Config, 'views'>> &
    RegistriesConfig;
  /** True if trials of unsaved views also hash with `views.hash_secret`. Only for the CLI, whose user knows it. */
  readonly triesWithSecret?: boolean;
  /** How many tasks run at once. */
  readonly workers: number;
  readonly modules: WorkerModules;
  /** The writer schemas from `schemas.folder`. */
  readonly schemas: readonly (IdentifiedSchema & Pick<RegisteredSchema, 'file' | 'bytes'>)[];
  /** The default registry. */
  readonly registry?: RegistrySettings | undefined;
  /** The broker whose registry the Kafka proxy and its views use. */
  readonly proxyCluster?: string | undefined;
  /** Newest first. The first key signs, all of them verify. */
  readonly continuationKeys: readonly Uint8Array[];
  /** Where workers find the column cache. Without it they use none. */
  readonly columns?: ColumnSetup | undefined;
  /** Called with the duration of each wait that a broker's quota imposes on Winnow. */
  readonly onThrottle?: (ms: number) => void;
  /** `kafka.cache_max`, for a runtime that serves the Kafka proxy. */
  readonly cacheBytesMax?: number | undefined;
  /** Called with unexpected exceptions (bugs in Winnow) that are thrown while a Fetch is filtered. */
  readonly onFetchFault?: (fault: unknown) => void;
  /** Starts the pool that runs tasks. It may run `warmUp`, a tiny scan, to find out early that a worker is broken. */
  startPool(options: Pick<PoolOptions, 'workers' | 'setup' | 'killAfterMs'>, warmUp: WorkerTask): Promise<Pool>;
}

export interface Runtime<Pool extends TaskPool = TaskPool> {
  readonly runner: Runner;
  readonly fetchFilter: FetchFilter;
  readonly admission: Admission;
  readonly pool: Pool;
  readonly registries: Registries<OpenRegistry>;
  /** The schemas fetched from the registry of the Kafka proxy's cluster. */
  readonly fetched: FetchedSchemas | undefined;
  readonly proxyRegistry: string | undefined;
  /** Stops the pool and disconnects from the brokers. Call `runner.drain` first to let scans finish their pages. */
  close(): Promise<void>;
}

/**
 * Starts everything that a scan needs. Rejects, with nothing left running, if the pool can't start or a schema doesn't
 * compile.
 */
export async function startRuntime<Pool extends TaskPool>(options: RuntimeOptions<Pool>): Promise<Runtime<Pool>> {
  const { config, workers, modules, schemas, continuationKeys, columns, startPool, ...others } = options;
  const { onThrottle, onFetchFault, cacheBytesMax = 0, triesWithSecret = false, ...runnerOptions } = others;
  const brokers = new Map(
    Object.entries(config.brokers).map(([name, one]) => [name, openRemoteLog(name, one, onThrottle)]),
  );
  const registries = openRegistries(config, options.registry, schemas);
  const { fetched, name: proxyRegistry } = registries.of(options.proxyCluster);
  // Tells workers how many tasks are queued. While none is urgent, a scan with nothing to send can run its next slice
  // without returning to the main thread. The counts are in shared memory, because a busy worker reads no messages.
  const turns = new Int32Array(new SharedArrayBuffer(TURNS_CELLS * Int32Array.BYTES_PER_ELEMENT));
  const { records_max: recordsMax, bytes_max: bytesMax, time_max: timeMaxMs } = config.slice;
  // An operator who has lowered a `slice` limit wants low latency, so then every queued task counts as urgent.
  const allowsLongSlices = recordsMax >= SLICE_RECORDS_DEFAULT && bytesMax >= SLICE_BYTES_DEFAULT;
  const shares = computeMemoryShares(config.memory.max, workers);
  const [busyShards, slowShards] = [new BusyShards(), new SlowShards(timeMaxMs)];
  const admission = createAdmission(
    { ...config.admission, pageBytes: shares.pageBytes, filterBytes: shares.channelFilterBytes, workers },
    {
      onWaiting(waiting, urgent) {
        Atomics.store(turns, TURNS_URGENT, urgent);
        Atomics.store(turns, TURNS_AWAITED, waiting);
      },
      isBusy: (shard) => allowsLongSlices && busyShards.has(shard, PROCESS_CLOCK.nowMs()),
      isSlow: (shard) => slowShards.has(shard, PROCESS_CLOCK.nowMs()),
      onHeld(shard, heldMs) {
        const nowMs = PROCESS_CLOCK.nowMs();
        busyShards.record(shard, heldMs, nowMs);
        slowShards.record(shard, heldMs, nowMs);
        options.metrics.recordTurn(shard, heldMs);
      },
    },
  );
  const pageMemory = new PageMemory();
  const setup = {
    pageMemory: pageMemory.memory,
    stores: config.stores,
    schemas: schemas.map(({ id, hash, source }) => ({ id, hash, source })),
    registries: new Map(registries.all.map((one) => [one.name, one.options])),
    proxyRegistry,
    continuationKeys,
    payloadBytesMax: config.limits.max_payload_bytes,
    batchBytesMax: config.limits.batch_bytes_max,
    cacheBytes: shares.workerCacheBytes,
    hashSecrets: hashSecretsOf(config.views?.hash_secret ?? '', triesWithSecret),
    modules,
    turns: turns.buffer,
    columns,
  };
  const pool = await startPool({ workers, setup, killAfterMs: config.slice.kill_after }, warmUpTask(PROCESS_CLOCK));
  const close = async (): Promise<void> => {
    for (const { client } of registries.all) client?.close();
    await pool.close();
    for (const broker of brokers.values()) await broker.close();
  };
  try {
    await checkSchemas(pool, schemas);
  } catch (thrown) {
    await close();
    throw thrown;
  }
  const bounds = { recordsMax, bytesMax, timeMaxMs };
  const deps = { pool, admission, clock: PROCESS_CLOCK, bounds, caps: budgetCaps(config) };
  const runner = new Runner({
    ...runnerOptions,
    ...deps,
    brokers,
    registries,
    pageMemory,
    inlineBytesMax: config.admission.inline_bytes_max,
    scansPerShard: config.admission.scans_per_shard,
    continuationKeys,
  });
  let fetchFilter: FetchFilter | undefined;
  return {
    runner,
    // Only the proxy asks for it, so a command never loads its code.
    get fetchFilter() {
      const keptBytesMax = cacheBytesMax * CACHE_RESULTS_SHARE;
      return (fetchFilter ??= new FetchFilter({ ...deps, fetched, keptBytesMax, onFault: onFetchFault }));
    },
    admission,
    pool,
    registries,
    fetched,
    proxyRegistry,
    close,
  };
}

function hashSecretsOf(secret: string, isForTrials: boolean): HashSecrets {
  const ofViews = secret === '' ? undefined : new TextEncoder().encode(secret);
  return { ofViews, forPreviews: isForTrials && ofViews !== undefined ? ofViews : randomBytes(HASH_SECRET_BYTES_MIN) };
}
