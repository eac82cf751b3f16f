/** Lets this build, another one and some peers take turns at one search, and prints a row for each. */
import { createHash } from 'node:crypto';
import { spreadOf } from '../../../support/harness.js';
import { cell, timeCommand, type TimedCommand } from '../../../support/time-command.js';
import { networkCounts } from './far-link.js';

export interface Side {
  readonly name: string;
  readonly command: readonly string[];
  /** Set for a peer that prints something else than Winnow: what its output must have. */
  readonly prints?: string;
  /** Runs before each round, and isn't timed. */
  readonly prepare?: () => Promise<unknown>;
}

export interface Plan {
  /** The command of this build, and perhaps that of another. */
  readonly mains: readonly string[];
  readonly rounds: number;
  /** A case runs if its name contains one of these texts. */
  readonly only: readonly string[];
  readonly folder: string;
}

type Run = TimedCommand & ReturnType<typeof networkCounts>;

const COLUMNS = [
  'Case',
  'Side',
  'Checksum',
  'Seconds',
  '÷ this build',
  'CPU seconds',
  '÷ this build',
  'MB',
  'Connections',
  'Peak MiB',
];

export const TABLE_HEAD = `| ${COLUMNS.join(' | ')} |\n|${'---|'.repeat(COLUMNS.length)}`;

export function isWanted({ only }: Plan, name: string): boolean {
  return only.some((text) => name.toLowerCase().includes(text.toLowerCase()));
}

/** `ofOther` are the arguments for the other build, if it needs others. With null it doesn't run. */
export function buildsOf({ mains }: Plan, grep: readonly string[], ofOther: readonly string[] | null = grep): Side[] {
  return mains.slice(0, ofOther === null ? 1 : undefined).map((main, at) => ({
    name: at === 0 ? 'this build' : 'the other',
    command: [process.execPath, main, 'grep', ...(at === 0 ? grep : ofOther!)],
  }));
}

/** A first run of this build fills the caches, and says what all must print. */
export async function race(plan: Plan, name: string, sides: readonly Side[]): Promise<void> {
  if (!isWanted(plan, name)) return;
  const { out } = await timeCommand(sides[0]!.command, plan.folder);
  const runs = sides.map((): Run[] => []);
  for (let round = 0; round < plan.rounds; round++) {
    for (const [at, side] of sides.entries()) {
      await side.prepare?.();
      const before = networkCounts();
      const run = await timeCommand(side.command, plan.folder);
      const after = networkCounts();
      if (side.prints === undefined ? run.out !== out : !run.out.includes(side.prints))
        throw new Error(`${name}: ${side.name} prints other records than this build.`);
      runs[at]!.push({
        ...run,
        bytes: after.bytes - before.bytes,
        connections: after.connections - before.connections,
      });
    }
  }
  const checksum = createHash('sha256').update(out).digest('hex').slice(0, 8);
  for (const [at, own] of runs.entries()) {
    const most = (figure: (run: Run) => number): string => spreadOf(own.map(figure)).max.toFixed(0);
    const times = (['wallMs', 'processorMs'] as const).flatMap((time) => [
      cell(own.map((run) => run[time] / 1000)),
      cell(own.map((run, round) => run[time] / runs[0]![round]![time])),
    ]);
    const sizes = [most((run) => run.bytes / 1e6), most((run) => run.connections), most((run) => run.peakMiB ?? NaN)];
    console.log(`| ${[name, sides[at]!.name, checksum, ...times, ...sizes].join(' | ')} |`);
  }
}
