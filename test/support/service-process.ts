/**
 * The built service as a process of its own on a free loopback port, for the demo and the end-to-end benchmarks.
 *
 * Invariant: whoever starts it stops it; `stop` ends exactly this process and fails if it did not end cleanly.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { cpuMsOf } from '../../src/server/pool/cpu-time.js';
import { endingWithUs } from './installed.js';

export interface ServiceProcess {
  readonly address: string;
  readonly pid: number;
  /** All that it has logged so far. */
  log(): string;
  stop(): Promise<void>;
}

/** For runs that check results. On a busy machine, production's timers would refuse scans and kill healthy workers. */
export const PATIENT_SETTINGS: Readonly<Record<string, string>> = {
  WINNOW_ADMISSION_LOOP_DELAY_MAX: '0ms',
  WINNOW_HTTP_HEADERS_TIMEOUT: '1m',
  WINNOW_HTTP_IDLE_TIMEOUT: '1h',
  WINNOW_SLICE_KILL_AFTER: '1m',
};

/** A process that starts may take any time, but it is given up if it uses no CPU time in this long. */
const STALLED_MS = 120_000;

/**
 * Starts `winnow serve` with `settings` as environment over the defaults, and `nodeArguments` for the runtime. Rejects
 * with the reason if it does not come up. `main` may be the command of another build.
 */
export async function startService(
  settings: Record<string, string>,
  nodeArguments: readonly string[] = [],
  main: string = fileURLToPath(new URL('../../src/cli/main.js', import.meta.url)),
): Promise<ServiceProcess> {
  // A service that a benchmark has frozen would outlive Ctrl-C.
  const child = spawn(...endingWithUs('KILL', process.execPath, [...nodeArguments, main, 'serve']), {
    env: { ...foreignEnvironment(), WINNOW_HTTP_PORT: '0', WINNOW_LOG_LEVEL: 'warn', ...settings },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  return serviceOf(child);
}

/** Waits for a child that announces its address and stops like `winnow serve`. Its output must be piped. */
export async function serviceOf(child: ChildProcess): Promise<ServiceProcess> {
  const errors: string[] = [];
  child.stderr!.on('data', (chunk: Buffer) => errors.push(chunk.toString()));
  const log = (): string => errors.join('');
  const address = await whenStarted('the service', child, addressIn, log);
  return { address, pid: child.pid!, log, stop };

  async function stop(): Promise<void> {
    if (child.exitCode === null && child.signalCode === null) {
      child.kill('SIGTERM');
      await once(child, 'exit');
    }
    if (child.exitCode !== 0) throw new Error(`the service ${endOf(child)}. ${log()}`.trim());
  }
}

/**
 * Returns the first thing that `read` finds in a line of the child's output. It waits as long as the child lives and
 * works. Otherwise it rejects with how the child ended, and with its `log`.
 */
export async function whenStarted<Found>(
  name: string,
  child: ChildProcess,
  read: (line: string) => Found | undefined,
  log: () => string = () => '',
): Promise<Found> {
  let reason: string | undefined;
  child.once('error', (fault) => (reason = `could not be run (${fault.message})`));
  const closed = new Promise((resolve) => child.once('close', resolve));
  // Outside Linux the CPU time is NaN, which never equals itself.
  let cpuMs = Number.NaN;
  const watch = setInterval(() => {
    const before = cpuMs;
    cpuMs = cpuMsOf(`/proc/${child.pid}/stat`);
    if (cpuMs !== before) return;
    reason = `did nothing for ${STALLED_MS / 1000} s, and was killed`;
    child.kill('SIGKILL');
  }, STALLED_MS);
  try {
    for await (const line of createInterface({ input: child.stdout! })) {
      const found = read(line);
      if (found !== undefined) return found;
    }
    // Its last words may come after the end of its output.
    await closed;
  } finally {
    clearInterval(watch);
    child.stdout!.resume();
  }
  throw new Error(`${name} did not start: it ${reason ?? endOf(child)}. ${log()}`.trim());
}

function endOf({ exitCode, signalCode }: ChildProcess): string {
  return signalCode === null ? `ended with exit code ${exitCode}` : `was ended by ${signalCode}`;
}

/** The environment without what would configure the service, so that a run depends on its `settings` alone. */
function foreignEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('WINNOW_')));
}

function addressIn(line: string): string | undefined {
  const entry: { msg?: string; address?: string } = line.startsWith('{') ? JSON.parse(line) : {};
  return entry.msg === 'listening' ? entry.address : undefined;
}
