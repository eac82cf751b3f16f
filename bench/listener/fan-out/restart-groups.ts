/** The load of `rolling-restart.ts`: groups of librdkafka at its defaults, which each get a record a second. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import type { Producer } from 'kafkajs';
import { INSTALLS } from '../../../test/integration/clients/installs.js';
import { endingWithUs } from '../../../test/support/installed.js';

const WRITE_PAUSE_MS = 1000;
const CATCH_UP_MS_MAX = 120_000;
const LOG_LENGTH_MAX = 4000;

export interface GroupFigures {
  /** Between two new records of a group, so at least a second. */
  longestPauseMs: number;
  rebalances: number;
  missing: number;
  repeated: number;
  /** Records that were meant for another group. */
  foreign: number;
}

export interface GroupLoad {
  readonly producer: Producer;
  readonly topics: readonly string[];
  /** Set if the topics are its views. */
  readonly base: string | undefined;
  readonly settings: Readonly<Record<string, string>>;
}

/** Starts `event` once all groups are reading, and ends when they have caught up after it. */
export async function readDuring(load: GroupLoad, event: () => Promise<void>): Promise<GroupFigures> {
  const { producer, topics, base, settings } = load;
  const figures: GroupFigures = { longestPauseMs: 0, rebalances: 0, missing: 0, repeated: 0, foreign: 0 };
  const groups = new Map(topics.map((topic) => [topic, { read: new Set<number>(), atMs: Infinity }]));
  const parameters = ['bench/listener/fan-out/groups.py', JSON.stringify(settings), ...topics];
  const env = { ...process.env, PYTHONPATH: INSTALLS.confluent.download!.folder };
  const child = spawn(...endingWithUs('KILL', 'python3', parameters), { env });
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => (log = (log + chunk.toString()).slice(-LOG_LENGTH_MAX)));
  createInterface(child.stdout).on('line', (line) => {
    const [topic, value] = line.split(' ') as [string, string];
    if (value === 'assigned') return void figures.rebalances++;
    const { to, n }: { to: string; n: number } = JSON.parse(value);
    const group = groups.get(topic)!;
    if (to !== topic) return void figures.foreign++;
    if (group.read.has(n)) return void figures.repeated++;
    figures.longestPauseMs = Math.max(figures.longestPauseMs, performance.now() - group.atMs);
    group.atMs = performance.now();
    group.read.add(n);
  });

  let written = 0;
  const ended = new AbortController();
  async function write(): Promise<void> {
    for (; !ended.signal.aborted; written++) {
      const messages = topics.map((to) => ({ value: JSON.stringify({ to, n: written }) }));
      const topicMessages =
        base === undefined
          ? topics.map((topic, at) => ({ topic, messages: [messages[at]!] }))
          : [{ topic: base, messages }];
      await Promise.all([producer.sendBatch({ topicMessages }), pause(WRITE_PAUSE_MS)]);
    }
  }

  /** Waits for the next record of each group. Returns how many are missing up to that one. */
  async function catchUp(): Promise<number> {
    const due = Array.from({ length: written + 2 }, (_, n) => n);
    for (const endMs = performance.now() + CATCH_UP_MS_MAX; ; await pause(WRITE_PAUSE_MS / 4)) {
      const missing = [...groups.values()].flatMap(({ read }) => due.filter((n) => !read.has(n))).length;
      if (missing === 0 || performance.now() > endMs || child.exitCode !== null) return missing;
    }
  }

  async function measure(): Promise<void> {
    if ((await catchUp()) > 0) throw new Error(`Not all groups have started. ${log}`);
    await catchUp();
    figures.longestPauseMs = figures.rebalances = 0;
    await event();
    figures.missing = await catchUp();
    for (const { atMs } of groups.values())
      figures.longestPauseMs = Math.max(figures.longestPauseMs, performance.now() - atMs);
  }

  await Promise.all([write(), measure().finally(() => ended.abort())]).finally(() => child.kill('SIGKILL'));
  return figures;
}
