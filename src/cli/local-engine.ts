/**
 * Runs scans and compiles filters in this process, for commands that don't talk to a service.
 *
 * It starts the same runtime as the service does, with the default configuration, longer slices and pages, and no metrics.
 * It waits for a slow disk as long as that takes.
 */
import { randomBytes } from 'node:crypto';
import { type Config, loadConfig } from '../config/load.js';
import type { RemoteSettings } from '../config/remote-url.js';
import { type Clock, PROCESS_CLOCK } from '../core/clock.js';
import { slowEngineWarning } from '../core/engine.js';
import { refuse } from '../core/error-codes.js';
import type { StoreRoot } from '../core/store-root.js';
import { loadModules } from '../server/pool/modules.js';
import { usableProcessors } from '../server/pool/processors.js';
import { startOnOwnThread } from '../server/pool/start-pool.js';
import { type Outlook, PATIENCE_MS } from '../server/pool/worker-demand.js';
import { NO_METRICS } from '../server/run/run-metrics.js';
import type { RequestContext } from '../server/run/run-request.js';
import type { Runner } from '../server/run/runner.js';
import { type Runtime, type RuntimeOptions, startRuntime } from '../app/runtime.js';
import type { SocketThreads } from '../connectors/remote/socket-threads.js';
import { STANDARD_OUTPUT } from './command-output.js';
import { QuickTasks } from './quick-tasks.js';
import { SPAN_BUDGETS } from './search/reader/limits.js';

/** A thread for broker sockets is worth starting only once a command has run this long, and if a core is free. */
const SOCKET_THREADS = { delayMs: 1000, processorsMin: 4 } as const;

let isQuotaNoted = false;

/** Says once why the command is slow. On a terminal it first erases the line of progress. */
function noteQuota(): void {
  if (isQuotaNoted) return;
  isQuotaNoted = true;
  const note =
    "winnow: the broker's quota for this user or client id is used up, so reading is slower. No record is left out.";
  process.stderr.write(`${process.stderr.isTTY ? '\r\x1b[K' : ''}${note}\n`);
}

export interface LocalEngine {
  readonly runner: Runner;
  readonly clock: Clock;
  /** The cap on `max_reply_bytes`. */
  readonly replyBytesMax: number;
}

/** What a command needs to compile a filter as the workers do. */
export interface CompilingEngine extends LocalEngine, Pick<Runtime, 'registries'> {
  readonly payloadBytesMax: number;
  readonly hashSecret: Uint8Array | undefined;
  readonly regex: () => WebAssembly.Module;
}

/** The stores, brokers and schemas that a command's requests may refer to. */
export interface LocalDeps {
  /** Stores by name. */
  readonly stores?: Readonly<Record<string, StoreRoot>>;
  /** By name. */
  readonly brokers?: Readonly<Record<string, RemoteSettings>>;
  /** The writer schemas from `--schemas`. */
  readonly schemas?: RuntimeOptions['schemas'];
  readonly registry?: RuntimeOptions['registry'];
  /** By the names of the `brokers` and `stores` that don't use `registry`. */
  readonly registries?: Config['registries'];
  /** The length of the schema id in a payload's prefix; default 4. */
  readonly idBytes?: 4 | 8;
  /** The most threads that scan at once; default 1. */
  readonly workers?: number;
  /** When to start worker threads. By default, more than one of `workers` means a large input. */
  readonly outlook?: Outlook | undefined;
  /** True to run every task in a worker, under the service's limits on time and memory. */
  readonly isIsolated?: boolean;
  /** True if a filter has `hash`. Only then is the secret read. */
  readonly hashes?: boolean;
}

/** Describes a request that a command makes now. */
export function createCliContext(clock: Clock): RequestContext {
  return { shard: 'cli', arrivedAtMs: clock.nowMs(), requestId: 'cli', mayList: () => true };
}

const SECRET_VARIABLES = ['WINNOW_VIEWS_HASH_SECRET', 'WINNOW_VIEWS_HASH_SECRET_FILE'];

const NO_SECRET =
  '--hash needs a secret. Keep it, because another secret gives other hashes. To make one, run:\n' +
  '  export WINNOW_VIEWS_HASH_SECRET=$(openssl rand -hex 32)';

/** Limits of one worker task (slice). No other user waits for the workers, so tasks end only to report progress. */
const LONG_SLICES = { records_max: 2 ** 20, bytes_max: 2 ** 26, time_max: 100 };

/**
 * Starts the engine, calls `use`, and always stops the engine again. Throws a `Refusal` if a schema doesn't compile.
 */
export async function withLocalEngine<T>(deps: LocalDeps, use: (engine: CompilingEngine) => Promise<T>): Promise<T> {
  const { stores = {}, brokers = {}, schemas = [], registry, idBytes = 4, workers = 1, hashes = false } = deps;
  const { outlook = { patienceMs: workers > 1 ? PATIENCE_MS.large : PATIENCE_MS.unknown } } = deps;
  // These settings change the result, so a command must be able to use the same values as a service.
  const names = ['WINNOW_LIMITS_MAX_PAYLOAD_BYTES', ...(hashes ? SECRET_VARIABLES : [])];
  const config = loadConfig(
    '',
    Object.fromEntries(Object.entries(process.env).filter(([name]) => names.includes(name))),
  );
  if (hashes && config.views.hash_secret === '') refuse('invalid_request', NO_SECRET);
  const modules = await loadModules(config.pool.engine);
  if (modules.kernel === null) process.stderr.write(`winnow: ${slowEngineWarning(config.pool.engine)}\n`);
  const faults: string[] = [];
  const onRestart = (reason: string): void => void faults.push(`The worker thread was restarted (${reason}).`);
  const onFault = (fault: Error): void => void faults.push(fault.message);
  if (registry !== undefined || Object.keys({ ...brokers, ...deps.registries }).length > 0) {
    const { onTlsWarning } = await import('../config/followed-tls.js');
    onTlsWarning((warning) => STANDARD_OUTPUT.error(`warning: ${warning}`));
  }
  const socketThreads = Object.keys(brokers).length > 0 ? await socketThreadsFor(workers, faults) : undefined;
  try {
    const runtime = await startRuntime({
      config: {
        ...config,
        stores,
        brokers,
        registries: deps.registries ?? {},
        schemas: { id_bytes: idBytes },
        slice: { ...config.slice, ...LONG_SLICES },
        limits: { ...config.limits, count: SPAN_BUDGETS.count, deadline_ms: Infinity },
      },
      workers,
      modules,
      schemas,
      registry,
      continuationKeys: [randomBytes(32)],
      triesWithSecret: true,
      metrics: NO_METRICS,
      onThrottle: noteQuota,
      startPool: async (given, warmUp) => {
        const options = { ...given, onRestart, onFault };
        if (deps.isIsolated !== true) return startOnOwnThread(options, outlook, new QuickTasks(given.setup));
        const { ScanPool } = await import('../server/pool/scan-pool.js');
        return ScanPool.start(options, warmUp);
      },
    });
    try {
      return await use({
        runner: runtime.runner,
        clock: PROCESS_CLOCK,
        replyBytesMax: config.limits.max_reply_bytes,
        payloadBytesMax: config.limits.max_payload_bytes,
        hashSecret: config.views.hash_secret === '' ? undefined : Buffer.from(config.views.hash_secret),
        regex: () => modules.regex,
        registries: runtime.registries,
      });
    } finally {
      await runtime.close();
    }
  } finally {
    socketThreads?.close();
    for (const fault of faults) STANDARD_OUTPUT.error(`winnow: ${fault}`);
  }
}

async function socketThreadsFor(workers: number, faults: string[]): Promise<SocketThreads | undefined> {
  const { delayMs, processorsMin } = SOCKET_THREADS;
  if (usableProcessors() < processorsMin) return undefined;
  const threads = await import('../connectors/remote/socket-threads.js');
  const onLost = ({ message }: Error): void => void faults.push(`A socket thread was lost (${message}).`);
  return new threads.SocketThreads({ workers, delayMs, onLost });
}
