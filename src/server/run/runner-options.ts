/** The dependencies and settings of a `Runner`, which runs scans on the worker threads. */
import type { Admission } from '../admission/admission.js';
import type { LoopDelayGuard } from '../admission/loop-delay.js';
import type { MemoryGuard } from '../admission/memory-guard.js';
import type { Clock } from '../../core/clock.js';
import type { TaskPool } from '../pool/scan-pool.js';
import type { Budgets } from '../../engine/scan/plan/spec.js';
import type { SliceBounds } from '../../engine/scan/task.js';
import type { RemoteLog } from '../../connectors/remote/remote-log.js';
import type { SchemaInput } from '../../api/scan-request.js';
import type { Policies } from './groups/policies.js';
import type { StoreSubstitute } from './logs/logs.js';
import type { Registries } from './registries.js';
import type { RunMetrics } from './run-metrics.js';
import type { ScanDeps } from './slice-driver.js';

export interface RunnerOptions extends Pick<ScanDeps, 'pageMemory' | 'onSlice'> {
  readonly pool: Pick<TaskPool, 'run'> & { collectGarbage?(): void };
  readonly admission: Admission;
  readonly metrics: RunMetrics;
  readonly clock: Clock;
  readonly bounds: SliceBounds;
  /** Upper limits for a request's budgets. The command line has none for `deadline_ms`, so its waits never time out. */
  readonly caps: Budgets;
  readonly inlineBytesMax: number;
  readonly scansPerShard: number;
  /** Newest first. The first key signs, all of them verify. */
  readonly continuationKeys: readonly Uint8Array[];
  /** The broker clients by their configured names. The default is none. */
  readonly brokers?: ReadonlyMap<string, RemoteLog>;
  /** Looks up groups and saved filter revisions. Absent without a catalog; requests that name them are then refused. */
  readonly policies?: Policies;
  readonly registries: Registries;
  /** Detects an overloaded event loop. If absent, no load is shed. */
  readonly loopDelay?: LoopDelayGuard;
  /** If absent, no load is shed for lack of memory. */
  readonly memory?: Pick<MemoryGuard, 'isFull'>;
  /** The files that a command shows as topics. */
  readonly inputs?: CommandInputs | undefined;
}

export interface CommandInputs {
  readonly asLog: StoreSubstitute;
  /** Returns the schemas of the files that were read last. They are used to test a record whose source isn't given. */
  recentSchemas(): SchemaInput[];
}
