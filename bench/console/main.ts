/**
 * `npm run bench:console`: how the console's search screen holds up in Chromium, against the real service.
 *
 * It prints frame times, the longest task and the heap after a collection for scrolling through many results, for a busy
 * live topic, and for opening a huge record. The service, the producer and the browser share the machine.
 */
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Page } from 'playwright-core';
import { launchBrowser } from '../../test/support/console/browser.js';
import { kafkaBatch } from '../../test/support/kafka/kafka-writer.js';
import { PATIENT_SETTINGS, startService } from '../../test/support/service-process.js';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { records: text, rate: text, seconds: text, mb: text } });
const [records, rate, seconds, mb] = [
  option('records', 100_000),
  option('rate', 10_000),
  option('seconds', 30),
  option('mb', 10),
];

const BATCH_RECORDS = 500;
const SCROLL_FRAMES = 300;
const PATIENCE_MS = 300_000;

/** Runs in the page. It notes the time between frames, and each task over 50 ms. */
const RECORDER = `
  globalThis.noted = { frames: [], tasks: [] };
  new PerformanceObserver((list) => noted.tasks.push(...list.getEntries().map((task) => task.duration)))
    .observe({ type: 'longtask' });
  const note = (last) => requestAnimationFrame((now) => (last && noted.frames.push(now - last), note(now)));
  note();`;

const folder = mkdtempSync(join(tmpdir(), 'winnow-console-'));
const service = await startService({
  ...PATIENT_SETTINGS,
  WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '32 MiB',
  WINNOW_STORES_SHOP: `kafka ${folder}`,
});
try {
  const browser = await launchBrowser();
  try {
    console.log(`| Chromium ${browser.version()} | frame ms: median | 99% | longest | longest task, ms | heap, MB |`);
    console.log('|---|---|---|---|---|---|');
    for (const run of [scroll, follow, openHuge]) {
      const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
      page.setDefaultTimeout(PATIENCE_MS);
      await page.addInitScript(RECORDER);
      await run(page);
      await page.close();
    }
  } finally {
    await browser.close();
  }
} finally {
  await service.stop();
  rmSync(folder, { recursive: true });
}

function option(name: keyof typeof values, usual: number): number {
  const value = Number(values[name] ?? usual);
  if (!Number.isInteger(value) || value < 1) throw new Error(`--${name} must be 1 or more, not "${values[name]}".`);
  return value;
}

function append(topic: string, baseOffset: number, payloads: readonly string[]): void {
  const timestamp = Date.now();
  const batch = payloads.map((value, at) => ({ key: `order-${baseOffset + at}`, value, timestamp }));
  mkdirSync(join(folder, `${topic}-0`), { recursive: true });
  appendFileSync(join(folder, `${topic}-0`, `${'0'.repeat(20)}.log`), kafkaBatch({ baseOffset, records: batch }));
}

/** Appends orders of about 250 bytes, with the offsets from `start` up to `end`. */
function appendOrders(topic: string, start: number, end: number): void {
  const order = (n: number): string =>
    `{"id":${2252587866922698251n + BigInt(n)},"status":"paid","total":${n % 997}.50,"region":"eu-${n % 7}",` +
    `"customer":{"id":"c-${n % 5003}","is_new":${n % 3 === 0}},"coupon":null,"note":"Leave it at the back door",` +
    `"items":[{"sku":"A-${n % 89}","qty":${n % 5}},{"sku":"B-${n % 13}","qty":1}]}`;
  for (let base = start; base < end; base += BATCH_RECORDS)
    append(
      topic,
      base,
      Array.from({ length: Math.min(BATCH_RECORDS, end - base) }, (_, at) => order(base + at)),
    );
}

async function show(page: Page, topic: string, more = ''): Promise<void> {
  await page.goto(`${service.address}/console/#/search?store=shop&stream=shop&topic=${topic}${more}`);
  await page.getByRole('gridcell').first().waitFor();
}

/** Prints one row for what the page does during `work`. The collection that follows isn't timed. */
async function measure(page: Page, name: string, work: () => Promise<unknown>): Promise<void> {
  await page.evaluate('new Promise(requestAnimationFrame).then(() => (noted = { frames: [], tasks: [] }))');
  await work();
  const { frames, tasks } = await page.evaluate<Record<'frames' | 'tasks', number[]>>(
    'new Promise(requestAnimationFrame).then(() => new Promise(requestAnimationFrame)).then(() => noted)',
  );
  const session = await page.context().newCDPSession(page);
  await session.send('HeapProfiler.collectGarbage');
  const { usedSize } = await session.send('Runtime.getHeapUsage');
  await session.detach();
  frames.sort((a, b) => a - b);
  const times = [0.5, 0.99, 1].map((share) => frames[Math.ceil(share * frames.length) - 1]!.toFixed(1));
  const longest = tasks.length === 0 ? 'under 50' : Math.max(...tasks).toFixed(0);
  console.log(`| ${[name, ...times, longest, (usedSize / 1e6).toFixed(1)].join(' | ')} |`);
}

async function scroll(page: Page): Promise<void> {
  appendOrders('orders', 0, records);
  await show(page, 'orders');
  const grid = `document.querySelector('[role=grid]')`;
  const deadlineMs = performance.now() + PATIENCE_MS;
  // The table loads more whenever its end comes into view.
  while (await page.evaluate(`((${grid}.scrollTop = 1e9), ${grid}.ariaRowCount <= ${records})`)) {
    if (performance.now() > deadlineMs) throw new Error(`The table did not come to ${records} rows.`);
    await sleep(100);
  }
  const scrollBy = (pixels: string) => () =>
    page.evaluate(`(async () => {
      for (let frame = 0; frame <= ${SCROLL_FRAMES}; frame += 1) {
        ${grid}.scrollTop = frame * ${pixels};
        await new Promise(requestAnimationFrame);
      }
    })()`);
  await measure(page, `${records} results, scrolled by 100 pixels a frame`, scrollBy('100'));
  await measure(
    page,
    `${records} results, dragged from top to bottom`,
    scrollBy(`${grid}.scrollHeight / ${SCROLL_FRAMES}`),
  );
}

/** Prints a row for each third of the time, which shows whether the heap levels off. */
async function follow(page: Page): Promise<void> {
  let written = 1;
  appendOrders('live', 0, written);
  await show(page, 'live', '&live=1');
  for (const third of [1, 2, 3]) {
    await measure(page, `Live, ${rate} records a second, up to ${Math.round((third * seconds) / 3)} s`, async () => {
      const [startMs, first] = [performance.now(), written];
      const end = first + Math.ceil((rate * seconds) / 3);
      while (written < end) {
        await sleep(50);
        const due = Math.min(end, first + Math.floor((rate * (performance.now() - startMs)) / 1000));
        appendOrders('live', written, due);
        written = due;
      }
    });
  }
  const endMs = performance.now();
  await page.getByRole('gridcell', { name: `"order-${written - 1}"` }).waitFor();
  console.log(`| The last live record showed after ${(performance.now() - endMs).toFixed(0)} ms | | | | | |`);
}

async function openHuge(page: Page): Promise<void> {
  const half = mb * 500_000;
  const shapes = {
    string: `"${'xy'.repeat(half)}"`,
    list: `[${'1,'.repeat(half)}1]`,
    nesting: '['.repeat(half) + ']'.repeat(half),
  };
  for (const [shape, json] of Object.entries(shapes)) {
    append(shape, 0, [`{"a":${json},"z":"the end"}`]);
    await show(page, shape);
    const button = (name: string) => page.getByRole('complementary').getByRole('button', { name, exact: true });
    await measure(page, `One ${shape} of ${mb} MB, opened as a tree, as JSON and as bytes`, async () => {
      await page.getByRole('gridcell').first().click();
      await button('"the end"').waitFor();
      for (const name of [...(shape === 'string' ? [] : ['a']), 'JSON', 'Bytes']) await button(name).click();
    });
  }
}
