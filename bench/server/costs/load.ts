/** A load is work for a warm service. This runs one on several services in turn, and takes what it costs from Linux. */
import { inTurns } from '../../support/harness.js';
import { peakMiB } from '../../views/fan-out/meter.js';
import { coarseNanoseconds, threadNanoseconds, usageOf } from '../../../test/support/process-usage.js';
import type { ServiceProcess } from '../../../test/support/service-process.js';
import { WARM_UP_SEARCHES } from '../../search/topic/warm-service.js';
import type { Stage } from './stage.js';

/** A build, and how it runs. */
export interface Side {
  readonly dist: string;
  /** As environment variables. */
  readonly settings: Readonly<Record<string, string>>;
  readonly nodeArguments: readonly string[];
  /** How many scans are requested at once. */
  readonly callers: number;
  /** How often the scans of one round cover the records. */
  readonly passes: number;
}

export interface Load {
  readonly name: string;
  /** The rounds before the measured ones, if they differ from the usual number. */
  readonly warmUps?: number;
  open(stage: Stage, side: Side, records: number): Promise<OpenLoad>;
}

export interface OpenLoad {
  readonly service: ServiceProcess;
  /** Runs one round. Throws unless exactly the expected records came. */
  run(): Promise<Run>;
}

export interface Cost {
  readonly wallMs: number;
  readonly allThreadsMs: number;
  readonly mainThreadMs: number;
  /** The time for which workers were busy, summed. NaN if the build has no such metric. */
  readonly poolMs: number;
  /** The CPU time of the benchmark's own thread. */
  readonly benchMs: number;
  /** Since the service started. */
  readonly peakMiB: number;
}

export interface Run extends Cost {
  readonly records: number;
  /** TCP bytes to the views' consumers and to the service, and to a consumer of the whole topic without Winnow. */
  readonly bytes?: { readonly toConsumers: number; readonly toService: number; readonly direct: number };
}

/** User and system time each come in steps of 10 ms, and a running thread's account may be a tick behind. */
const COARSE_ERROR_MS = 30;

/** Returns the runs by side and then by round, and when the warm-up ended, on the clock of profiles. */
export async function runLoad(
  load: Load,
  stage: Stage,
  sides: readonly Side[],
  { records, rounds }: { readonly records: number; readonly rounds: number },
): Promise<{ runsBySide: Run[][]; warmAtUs: number }> {
  const opened: OpenLoad[] = [];
  try {
    for (const side of sides) opened.push(await load.open(stage, side, records));
    await inTurns(opened, load.warmUps ?? Math.min(rounds, WARM_UP_SEARCHES), (one) => one.run());
    const warmAtUs = Number(process.hrtime.bigint() / 1000n);
    return { runsBySide: await inTurns(opened, rounds, (one) => one.run()), warmAtUs };
  } finally {
    await Promise.all(opened.map(({ service }) => service.stop()));
  }
}

/** Starts to measure, and returns the function that ends it. */
export async function startCost(service: ServiceProcess): Promise<() => Promise<Cost>> {
  const poolBeforeMs = await poolMsOf(service);
  const before = timesOf(service);
  return async () => {
    const after = timesOf(service);
    const grown = (key: keyof typeof after): number => after[key] - before[key];
    // Only the coarse time includes a thread that has ended.
    const hasLostThread = grown('coarseMs') > grown('allThreadsMs') + COARSE_ERROR_MS;
    return {
      wallMs: grown('wallMs'),
      allThreadsMs: grown(hasLostThread ? 'coarseMs' : 'allThreadsMs'),
      mainThreadMs: grown('mainThreadMs'),
      poolMs: (await poolMsOf(service)) - poolBeforeMs,
      benchMs: grown('benchMs'),
      peakMiB: peakMiB([service.pid]),
    };
  };
}

function timesOf({ pid }: ServiceProcess) {
  const usage = usageOf(pid);
  if (usage === null) throw new Error('Reading the CPU time of threads needs Linux.');
  const [coarseMs, benchMs] = [coarseNanoseconds(pid) / 1e6, threadNanoseconds() / 1e6];
  return { ...usage, coarseMs, benchMs, wallMs: performance.now() };
}

async function poolMsOf({ address }: ServiceProcess): Promise<number> {
  const metrics = await (await fetch(`${address}/metrics`, { headers: { connection: 'close' } })).text();
  return 1000 * Number(/^winnow_worker_busy_seconds_total (\S+)$/m.exec(metrics)?.[1]);
}
