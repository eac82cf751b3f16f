/** Groups of librdkafka at its defaults, one for each topic, and what they have read. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { INSTALLS } from '../../integration/clients/installs.js';
import { endingWithUs } from '../installed.js';
import type { GroupScene } from './scene.js';

const WRITE_PAUSE_MS = 1000;
const CATCH_UP_MS_MAX = 180_000;
const LOG_LENGTH_MAX = 4000;

export interface GroupFigures {
  /** Between two new records of a group. */
  longestPauseMs: number;
  rebalances: number;
  missing: number;
  repeated: number;
  /** Records that were meant for another group. */
  foreign: number;
  /** Lines of the clients' log about a request or a connection's set-up that took too long. */
  timeouts: number;
}

export const noFigures = (): GroupFigures => ({
  longestPauseMs: 0,
  rebalances: 0,
  missing: 0,
  repeated: 0,
  foreign: 0,
  timeouts: 0,
});

export interface Groups {
  /** Since the start, or since the caller has last reset them. */
  readonly figures: GroupFigures;
  /** The end of the clients' log. */
  log(): string;
  /** Waits until each group has these records, and returns how many are still missing when it gives up. */
  catchUp(due: readonly number[]): Promise<number>;
  /** With `enable.partition.eof`, waits until the groups have come to so many ends. */
  reachEnds(count: number): Promise<void>;
  /** Commits and leaves, as a program that is stopped. */
  close(): Promise<void>;
  kill(): Promise<void>;
}

/** Records that are numbered below `first` are from an earlier run. */
export function startGroups(topics: readonly string[], settings: Record<string, string>, first: number): Groups {
  const figures = noFigures();
  const groups = new Map(topics.map((topic) => [topic, { read: new Set<number>(), atMs: Infinity }]));
  const parameters = ['test/support/replicas/groups.py', JSON.stringify(settings), ...topics];
  const env = { ...process.env, PYTHONPATH: INSTALLS.confluent.download!.folder };
  const child = spawn(...endingWithUs('KILL', 'python3', parameters), { env });
  const closed = once(child, 'close');
  let [log, ends] = ['', 0];
  createInterface(child.stderr).on('line', (line) => {
    log = `${log}${line}\n`.slice(-LOG_LENGTH_MAX);
    if (line.includes('_PARTITION_EOF')) ends++;
    if (/timed out/i.test(line)) figures.timeouts++;
  });
  createInterface(child.stdout).on('line', (line) => {
    const [topic, value] = line.split(' ') as [string, string];
    if (value === 'assigned') return void figures.rebalances++;
    const { to, n }: { to: string; n: number } = JSON.parse(value);
    const group = groups.get(topic)!;
    if (to !== topic) return void figures.foreign++;
    if (n < first) return;
    if (group.read.has(n)) return void figures.repeated++;
    figures.longestPauseMs = Math.max(figures.longestPauseMs, performance.now() - group.atMs);
    group.atMs = performance.now();
    group.read.add(n);
  });
  return {
    figures,
    log: () => log,
    async catchUp(due) {
      for (const endMs = performance.now() + CATCH_UP_MS_MAX; ; await pause(WRITE_PAUSE_MS / 10)) {
        let missing = 0;
        for (const { read } of groups.values()) for (const n of due) missing += Number(!read.has(n));
        if (missing === 0 || performance.now() > endMs || (child.exitCode ?? child.signalCode) !== null) return missing;
      }
    },
    async reachEnds(count) {
      for (const endMs = performance.now() + CATCH_UP_MS_MAX; performance.now() < endMs; await pause(100))
        if (ends >= count) return;
      throw new Error(`Not all groups have started. ${log}`);
    },
    close: async () => void (child.stdin.end(), await closed),
    kill: async () => void (child.kill('SIGKILL'), await closed),
  };
}

/** Runs an event, and returns the figures from its start until all groups have caught up after it. */
export type Measure = (event: () => Promise<unknown>) => Promise<GroupFigures>;

let written = 0;

/** Writes a record a second for each group, and calls `work` once all are reading. So no pause is under a second. */
export async function whileReading<Result>(
  scene: GroupScene,
  topics: readonly string[],
  work: (measure: Measure) => Promise<Result>,
): Promise<Result> {
  const first = written;
  const own = { 'group.id': `from-${first}`, 'auto.offset.reset': 'earliest' };
  const groups = startGroups(topics, { ...scene.clientSettings(false), ...own }, first);
  const ended = new AbortController();
  const catchUp = (): Promise<number> =>
    groups.catchUp(Array.from({ length: written + 2 - first }, (_, n) => first + n));

  async function write(): Promise<void> {
    for (; !ended.signal.aborted; written++) await Promise.all([scene.write(topics, written), pause(WRITE_PAUSE_MS)]);
  }

  async function run(): Promise<Result> {
    if ((await catchUp()) > 0) throw new Error(`Not all groups have started. ${groups.log()}`);
    return work(async (event) => {
      await catchUp();
      Object.assign(groups.figures, noFigures());
      await event();
      const missing = await catchUp();
      return { ...groups.figures, missing };
    });
  }

  const [, result] = await Promise.all([write(), run().finally(() => ended.abort())]).finally(() => groups.kill());
  return result;
}
