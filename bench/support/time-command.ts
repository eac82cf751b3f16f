/** Times a command with the `time` of bash, which counts all threads from start to exit. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { spreadOf } from './harness.js';

export interface TimedCommand {
  readonly out: string;
  readonly processorMs: number;
  readonly wallMs: number;
  /** The most resident memory of any one of its processes. Undefined without GNU time. */
  readonly peakMiB: number | undefined;
}

const GNU_TIME = '/usr/bin/time';
const MEMORY_METER = process.platform === 'linux' && existsSync(GNU_TIME) ? [GNU_TIME, '--format', '%M KiB'] : [];

/** Runs the command in `folder`, with its caches in the subfolder `cache`. Rejects unless it exits with 0. */
export async function timeCommand(command: readonly string[], folder: string): Promise<TimedCommand> {
  const timed = ['--norc', '-c', 'time "$@" < /dev/null', 'bash', ...MEMORY_METER, ...command];
  const { stdout, stderr } = await promisify(execFile)('bash', timed, {
    cwd: folder,
    maxBuffer: Infinity,
    // The caller's environment is left out: NODE_EXTRA_CA_CERTS alone can triple the time of an empty script.
    env: { PATH: process.env['PATH'], HOME: folder, XDG_CACHE_HOME: join(folder, 'cache'), TIMEFORMAT: '%3R %3U %3S' },
  });
  const [, peakKiB, wall, user, system] = /(?:(\d+) KiB\n)?([\d.]+) ([\d.]+) ([\d.]+)\n$/.exec(stderr)!;
  return {
    out: stdout,
    processorMs: Math.round((Number(user) + Number(system)) * 1000),
    wallMs: Number(wall) * 1000,
    peakMiB: peakKiB === undefined ? undefined : Number(peakKiB) / 1024,
  };
}

/** Prints a table of commands that took turns. The first is Winnow's. */
export function printTimes(title: string, sides: readonly { name: string; runs: readonly TimedCommand[] }[]): void {
  const own = sides[0]!.runs;
  console.log(`${title}, ${own.length} rounds: median (min–max)\n`);
  console.log(
    '| Command | CPU seconds | CPU time ÷ Winnow | Wall seconds | Wall time ÷ Winnow |\n|---|---|---|---|---|',
  );
  for (const { name, runs } of sides) {
    const columns = (['processorMs', 'wallMs'] as const).flatMap((time) => [
      runs.map((run) => run[time] / 1000),
      runs.map((run, round) => run[time] / own[round]![time]),
    ]);
    console.log(`| ${name} | ${columns.map(cell).join(' | ')} |`);
  }
}

/** For example `1.20 (1.10–1.40)`. */
export function cell(figures: readonly number[]): string {
  const { median, min, max } = spreadOf(figures);
  return `${median.toFixed(2)} (${min.toFixed(2)}–${max.toFixed(2)})`;
}
