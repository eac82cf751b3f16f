/**
 * One installation of Winnow in front of a cluster, as its users reach it: the command, HTTP and the proxy. Both run
 * in this process, and lives take turns on one service, because starting either takes longer than all the rest.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';
import { STANDARD_OUTPUT } from '../../../src/cli/command-output.js';
import { newProgram } from '../../../src/cli/program.js';
import { PROCESS_CLOCK, WALL_CLOCK } from '../../../src/core/clock.js';
import { DriftWatch } from '../../../src/views/drift/drift-watch.js';
import { ask, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import type { Cluster } from './cluster.js';
import { LONG_SLICES } from '../../support/test-settings.js';

export interface Outcome {
  readonly code: number;
  readonly out: string;
  /** Both outputs. */
  readonly said: string;
}

export class Site {
  readonly cluster: Cluster;
  /** The commands that have succeeded, such as `view undo`. */
  readonly commandsDone = new Set<string>();
  service!: TestService;
  catalog = '';
  fetchesOnce = true;
  readonly #folder = mkdtempSync(join(tmpdir(), 'winnow-life-'));
  readonly #clocks = [{ ...PROCESS_CLOCK }, { ...WALL_CLOCK }] as const;
  /** The watch for schema drift has no timer here, so that it looks only when a life tells it to. */
  readonly #watchRuns = vi.spyOn(DriftWatch.prototype, 'run').mockResolvedValue();
  #files = 0;
  #skippedMs = 0;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    const [process, wall] = this.#clocks;
    PROCESS_CLOCK.nowMs = () => process.nowMs() + this.#skippedMs;
    // A real broker and its producers have their own time of day.
    if (cluster.isMock) WALL_CLOCK.unixMs = () => wall.unixMs() + this.#skippedMs;
  }

  /** Stops the service if it runs, and starts it. */
  async start(catalog = this.catalog): Promise<void> {
    await stopServices();
    this.catalog = catalog;
    this.service = await serviceWith({
      ...LONG_SLICES,
      WINNOW_CATALOG_FILE: catalog,
      WINNOW_KAFKA_LISTEN: '127.0.0.1:0',
      WINNOW_KAFKA_BROKER: this.cluster.url,
      WINNOW_KAFKA_FETCH_ONCE: String(this.fetchesOnce),
      WINNOW_KAFKA_SETTLE_TIME: '0ms',
      WINNOW_KAFKA_DRIFT_INTERVAL: '1h',
      ...(this.cluster.url.includes('sasl=') && { WINNOW_KAFKA_PRIVATE_BASES: 'life-*' }),
      WINNOW_VIEWS_HASH_SECRET: 'a-made-up-secret-of-more-than-32-bytes',
    });
  }

  async close(): Promise<void> {
    await stopServices();
    Object.assign(PROCESS_CLOCK, this.#clocks[0]);
    Object.assign(WALL_CLOCK, this.#clocks[1]);
    this.#watchRuns.mockRestore();
    await this.cluster.stop();
    rmSync(this.#folder, { recursive: true });
  }

  /** Runs the watch for schema drift until it has looked at each partition that has new records. */
  async lookForDrift(): Promise<void> {
    const watch = this.#watchRuns.mock.contexts.at(-1) as DriftWatch;
    if (await watch.round()) await this.lookForDrift();
  }

  newPath(ending: string): string {
    return join(this.#folder, `${++this.#files}.${ending}`);
  }

  /** Ages all that the service remembers. Its timers aren't moved. */
  skipTime(ms: number): void {
    this.#skippedMs += ms;
  }

  /** Runs `winnow` with these words. All commands but `catalog` go to the service. */
  async run(...words: string[]): Promise<Outcome> {
    const isAddressed = words[0] === 'catalog' || words.includes('--address');
    const all = isAddressed ? words : [...words, '--address', this.service.address];
    const before = { ...STANDARD_OUTPUT };
    let [out, said] = ['', ''];
    STANDARD_OUTPUT.out = (line) => void ([out, said] = [`${out}${line}\n`, `${said}${line}\n`]);
    STANDARD_OUTPUT.error = (line) => void (said += `${line}\n`);
    try {
      await (await newProgram(words[0])).parseAsync(all, { from: 'user' });
      const code = Number(process.exitCode);
      if (code === 0) this.commandsDone.add(words.slice(0, 2).join(' '));
      return { code, out, said };
    } finally {
      process.exitCode = undefined;
      Object.assign(STANDARD_OUTPUT, before);
    }
  }

  /** Throws unless the request succeeds. */
  async ask(path: string, method = 'GET', body?: object): Promise<string> {
    const { status, text } = await ask(this.service, { method, path, ...(body && { body: JSON.stringify(body) }) });
    if (status >= 300) throw new Error(`${method} ${path} is answered with ${status}.\n${text}`);
    return text;
  }
}

/** Returns the words of the first command in `text` that begins with `winnow START`, as a shell would split them. */
export function adviceIn(text: string, start: string): string[] | undefined {
  const line = new RegExp(`winnow (${start} .*)`).exec(text)?.[1];
  return line?.match(/(?:'[^']*'|\\.|[^\s'\\])+/g)!.map((word) => word.replace(/'([^']*)'|\\(.)/g, '$1$2'));
}
