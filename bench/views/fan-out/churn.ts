/**
 * Whether memory levels off while groups, views and searches come and go beside one steady consumer. The load is light,
 * so it can run for hours beside other work. A step that fails is counted, but a wrong record fails the run.
 */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { FilterDefinition } from '../../../src/client/client.js';
import { usageOf } from '../../../test/support/process-usage.js';
import { PATIENT_SETTINGS, type ServiceProcess } from '../../../test/support/service-process.js';
import { BATCH_RECORDS, type Listener } from '../stage.js';
import { printHead, printRow } from '../table.js';
import type { Side } from './options.js';
import { TOPIC } from '../../../test/support/kafka/guarded-broker.js';
import { startKcats } from './readers.js';
import { Receipts } from './receipts.js';
import type { Scene } from './scene.js';
import { slotWish } from './workload.js';

const MINUTE_MS = 60_000;
/** A step that takes longer than its period delays the next, so a busy machine builds no queue. */
const PERIODS_MS = { writes: 2000, groups: 5000, views: 12_000, searches: 5000 };
const ROWS_PER_WRITE = 8;
const BACKLOG_RECORDS = 6000;
const GROUP_MS_MAX = 2 * MINUTE_MS;
/** Each is a deadline of the service, and in the next search the time after which the client hangs up. */
const SEARCH_TIMEOUTS_MS = [5, 20, 60];
const QUANTITIES = ['RSS MiB', 'Heap after GC MiB', 'Open files'];

interface Sample {
  readonly minute: number;
  /** In the order of QUANTITIES. */
  readonly values: readonly number[];
}

export async function measureChurn(scene: Scene): Promise<void> {
  await scene.fill(BACKLOG_RECORDS, BATCH_RECORDS);
  for (const side of scene.options.sides) await run(scene, side);
}

async function run(scene: Scene, side: Side): Promise<void> {
  const { producer, options } = scene;
  const steady = slotWish(0, 50);
  const listener = {
    ...side.listener,
    settings: { ...PATIENT_SETTINGS, ...side.listener!.settings },
    nodeArguments: ['--expose-gc', '--import', new URL('heap-probe.js', import.meta.url).href],
  };
  const open = await scene.open({ ...side, listener }, [steady]);
  const form = { ...open.receiptForm, hasChecksums: false, isQuiet: true };
  const receipts = new Receipts(scene.receiptsPath, producer, [steady], 0, form);
  const consumer = startKcats(await open.plan(0, receipts));
  const churn = new Churn(open.listeners[0]!, options.measuredMs);
  console.log(`\n${side.name}\n`);
  const [samples] = await Promise.all([
    churn.watch(),
    churn.repeat(PERIODS_MS.writes, () => producer.fill(ROWS_PER_WRITE, ROWS_PER_WRITE)),
    churn.run(steady.name),
  ]);
  printSlopes(samples);
  for (const [reason, count] of churn.failures) console.log(`Failed ${count} times: ${reason}`);

  await receipts.waitFor(receipts.expectedBytes());
  await consumer.stop();
  let records = 0;
  const unread = receipts.check(() => (records += 1));
  receipts.close();
  if (unread > 0) throw new Error(`The steady consumer lacks ${unread} of ${records} records.\n${open.log()}`);
  console.log(`The steady consumer got exactly its ${records} records.`);
  await open.close();
}

class Churn {
  /** By message. */
  readonly failures = new Map<string, number>();
  readonly #done = { groups: 0, views: 0, searches: 0 };
  readonly #listener: Listener;
  readonly #startMs = performance.now();
  readonly #endMs: number;
  #serial = 0;

  constructor(listener: Listener, durationMs: number) {
    this.#listener = listener;
    this.#endMs = this.#startMs + durationMs;
  }

  async run(steadyView: string): Promise<void> {
    const note = ({ message }: Error): void => {
      const reason = message.replaceAll(/\d+/g, 'N');
      this.failures.set(reason, (this.failures.get(reason) ?? 0) + 1);
    };
    await Promise.all([
      this.repeat(PERIODS_MS.groups, () => this.#group(steadyView).catch(note)),
      this.repeat(PERIODS_MS.views, () => this.#view().catch(note)),
      this.repeat(PERIODS_MS.searches, () => this.#search().catch(note)),
    ]);
  }

  async repeat(periodMs: number, step: () => Promise<void>): Promise<void> {
    while (performance.now() < this.#endMs) await Promise.all([step(), setTimeout(periodMs)]);
  }

  /** Prints a row at the start, each minute, and at the end. */
  async watch(): Promise<Sample[]> {
    const { service } = this.#listener;
    const samples: Sample[] = [];
    printHead(['Minute', ...QUANTITIES, 'CPU s', 'Groups', 'Views', 'Searches', 'Failed']);
    for (let dueMs = this.#startMs; dueMs < this.#endMs + MINUTE_MS - 1; dueMs += MINUTE_MS) {
      await setTimeout(Math.max(Math.min(dueMs, this.#endMs) - performance.now(), 0));
      const values = await quantitiesOf(service);
      const minute = (performance.now() - this.#startMs) / MINUTE_MS;
      const failed = [...this.failures.values()].reduce((sum, count) => sum + count, 0);
      const row = [minute, ...values, usageOf(service.pid)!.allThreadsMs / 1000, ...Object.values(this.#done), failed];
      printRow(row.map((value) => String(Number(value.toFixed(1)))));
      samples.push({ minute, values });
    }
    return samples;
  }

  /** A new group reads one record and leaves. Every other one never commits. */
  async #group(view: string): Promise<void> {
    const commits = `enable.auto.commit=${this.#done.groups % 2 === 0}`;
    const words = ['-q', '-b', this.#listener.address, '-c', '1', '-X', commits, '-G', this.#newName(), view];
    await promisify(execFile)('kcat', words, { timeout: GROUP_MS_MAX, killSignal: 'SIGKILL' });
    this.#done.groups += 1;
  }

  /** A group reads through each of its two filters, so that the workers run them. */
  async #view(): Promise<void> {
    const name = this.#newName();
    const view = this.#listener.winnow.view(name);
    await view.create(TOPIC, this.#newFilter());
    try {
      await this.#group(name);
      await view.change(this.#newFilter());
      await this.#group(name);
    } finally {
      await view.delete({ deleteTopic: true });
    }
    this.#done.views += 1;
  }

  async #search(): Promise<void> {
    const { searches } = this.#done;
    const timeoutMs = SEARCH_TIMEOUTS_MS[(searches >> 1) % SEARCH_TIMEOUTS_MS.length]!;
    const signal = searches % 2 === 0 ? undefined : AbortSignal.timeout(timeoutMs);
    const search = this.#listener.winnow.search({
      broker: 'kafka',
      source: { stream: 'kafka', topic: TOPIC },
      filter: { dialect: 'cel', filter: `source.slot < 50 || op.matches("^x+${this.#newName()}")` },
      ...(signal === undefined ? { deadline_ms: timeoutMs } : { signal }),
    });
    await search.finish().catch((thrown: Error) => {
      if (signal?.aborted !== true && thrown.name !== 'SearchIncompleteError') throw thrown;
    });
    this.#done.searches += 1;
  }

  #newFilter(): FilterDefinition {
    return { dialect: 'cel', filter: `table.matches("^(sat.*|${this.#newName()})$")` };
  }

  #newName(): string {
    return `churn-${this.#listener.service.pid}-${++this.#serial}`;
  }
}

async function quantitiesOf(service: ServiceProcess): Promise<number[]> {
  const loggedBefore = service.log().length;
  process.kill(service.pid, 'SIGUSR2');
  for (;;) {
    await setTimeout(100);
    const rssKiB = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${service.pid}/status`, 'utf8'))![1];
    const heapBytes = /heap after GC: (\d+)\n/.exec(service.log().slice(loggedBefore))?.[1];
    if (heapBytes !== undefined)
      return [Number(rssKiB) / 2 ** 10, Number(heapBytes) / 2 ** 20, readdirSync(`/proc/${service.pid}/fd`).length];
  }
}

/** By least squares. The first half is left out, because caches fill in it. */
function printSlopes(samples: readonly Sample[]): void {
  const late = samples.slice((samples.length - 1) >> 1);
  const sum = (of: (sample: Sample) => number): number => late.reduce((total, sample) => total + of(sample), 0);
  const middle = sum(({ minute }) => minute) / late.length;
  const spread = sum(({ minute }) => (minute - middle) ** 2);
  const slopes = QUANTITIES.map((name, at) => {
    const slope = sum(({ minute, values }) => (minute - middle) * values[at]!) / spread;
    return `${name} ${slope.toFixed(2)}`;
  });
  console.log(`\nGrowth per minute in the second half: ${slopes.join(', ')}.`);
}
