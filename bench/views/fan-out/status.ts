/**
 * How long an operator waits for `/metrics`, the list of views and the console's list while every view is being read.
 * Each view has a Kafka group, which commits just before each scrape.
 */
import { setMaxListeners } from 'node:events';
import type { Browser } from 'playwright-core';
import { figure } from '../../../src/cli/terminal-text.js';
import { readAddress } from '../../../src/config/broker-url.js';
import { Cluster } from '../../../src/connectors/kafka/client/cluster.js';
import { GroupOffsets } from '../../../src/connectors/kafka/client/group-offsets.js';
import { launchBrowser } from '../../../test/support/console/browser.js';
import { inTurns } from '../../support/harness.js';
import type { Listener } from '../stage.js';
import { printHead, printRow, rangeOf } from '../table.js';
import { delaysIn, type LiveRun, runLive, verdictOf } from './live-run.js';
import { percentile } from './meter.js';
import type { Side } from './options.js';
import { TOPIC } from '../../../test/support/kafka/guarded-broker.js';
import { type Scene, topicText } from './scene.js';
import type { Wish } from './workload.js';

const COMMITS_AT_ONCE = 100;
const PATIENCE_MS = 300_000;

const FIGURES = ['/metrics', 'Its KiB', 'List', 'Console, first rows', 'Console, all', 'p99 after the scrape'];

interface Run {
  /** In the order of {@link FIGURES}. */
  readonly figures: readonly number[];
  readonly unread: number | undefined;
}

export async function measureStatus(scene: Scene): Promise<void> {
  const { sides, viewCounts, rounds, recordsPerSecond } = scene.options;
  console.log(`${figure(recordsPerSecond)} records a second, ${topicText(scene)}. Times are in ms.\n`);
  const browser = await launchBrowser();
  try {
    printHead(['Views', 'Side', ...FIGURES, 'Records']);
    for (const count of viewCounts) {
      const runsBySide = await inTurns(sides, rounds, (side) => run(scene, side, scene.wishes(side, count), browser));
      for (const [index, runs] of runsBySide.entries()) {
        const { name, tenants = count } = sides[index]!;
        const cells = FIGURES.map((_, at) => rangeOf(runs.map(({ figures }) => figures[at]!)));
        printRow([String(tenants), name, ...cells, verdictOf(runs)]);
      }
    }
  } finally {
    await browser.close();
  }
}

async function run(scene: Scene, side: Side, wishes: readonly Wish[], browser: Browser): Promise<Run> {
  const outcome = await runLive(scene, side, wishes, async ({ listeners: [listener], measure, wait }: LiveRun) => {
    const figures: number[] = [];
    await commitAll(scene, wishes);
    // The first scrape compiles each filter for the match lag.
    await scrape(listener!);
    await wait(scene.options.measuredMs);
    await commitAll(scene, wishes);
    const phase = await measure(async () => {
      figures.push(...(await scrape(listener!)));
      await wait(scene.options.measuredMs);
    });
    figures.push(await listMs(listener!, wishes.length), ...(await consoleMs(listener!, browser)));
    return { figures, phase };
  });
  return { figures: [...outcome.figures, percentile(delaysIn(outcome.phase, outcome), 0.99)], unread: outcome.unread };
}

/** Moves the group of each view to the present end of the base. */
async function commitAll({ broker, producer, options }: Scene, wishes: readonly Wish[]): Promise<void> {
  const cluster = new Cluster(TOPIC, {
    addresses: [readAddress(broker.openAddress)!],
    tls: undefined,
    login: undefined,
  });
  const signal = AbortSignal.timeout(PATIENCE_MS);
  setMaxListeners(0, signal);
  const offset = BigInt(producer.offsets.at(-1)!);
  const commits = Array.from({ length: options.partitions }, (_, index) => ({ index, offset, metadata: null }));
  const commit = async ({ name }: Wish): Promise<void> => {
    const errors = await new GroupOffsets(cluster, `of-${name}`, signal).write(name, commits);
    if (errors.size > 0) throw new Error(`A commit on ${name} returned Kafka error ${[...errors.values()][0]}`);
  };
  try {
    for (let at = 0; at < wishes.length; at += COMMITS_AT_ONCE)
      await Promise.all(wishes.slice(at, at + COMMITS_AT_ONCE).map(commit));
  } finally {
    cluster.close();
  }
}

async function scrape({ service }: Listener): Promise<[ms: number, kib: number]> {
  const startMs = performance.now();
  const reply = await fetch(`${service.address}/metrics`);
  if (!reply.ok) throw new Error(`/metrics returned ${reply.status}.`);
  const { length } = await reply.text();
  return [performance.now() - startMs, length / 1024];
}

/** As `winnow view list` does it. */
async function listMs({ winnow }: Listener, views: number): Promise<number> {
  const startMs = performance.now();
  let measured = 0;
  for await (const { groups, access } of winnow.views())
    if (groups[0]?.lag !== undefined && (access === undefined || access.acls?.length)) measured += 1;
  if (measured < views) throw new Error(`The list is complete for only ${measured} of ${views} views.`);
  return performance.now() - startMs;
}

async function consoleMs({ service }: Listener, browser: Browser): Promise<[firstRows: number, all: number]> {
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  const startMs = performance.now();
  await page.goto(`${service.address}/console/#/views`);
  await page.getByRole('table', { name: 'Views' }).waitFor();
  const firstMs = performance.now() - startMs;
  await page.getByText('Measuring the views').waitFor({ state: 'hidden' });
  const allMs = performance.now() - startMs;
  await page.close();
  return [firstMs, allMs];
}
