/**
 * How smooth the console's search stays in Chromium: while it follows 10,000 records a second, and while it scrolls
 * through 100,000 rows. Run `node dist/bench/console/search.js [SECONDS]`.
 */
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { launchBrowser } from '../../test/support/console/browser.js';
import { kafkaBatch } from '../../test/support/kafka/kafka-writer.js';
import { PATIENT_SETTINGS, startService } from '../service-process.js';

const SECONDS = Number(process.argv[2] ?? 20);
const BATCH_RECORDS = 1000;
const BATCH_MS = 100;

const folder = mkdtempSync(join(tmpdir(), 'winnow-console-'));
mkdirSync(join(folder, 'orders-0'));
let written = 0;

function writeBatch(): void {
  const records = Array.from({ length: BATCH_RECORDS }, (_, at) => {
    const id = written + at;
    const order = { id, state: id % 3 === 0 ? 'paid' : 'open', total: id % 997, note: 'n'.repeat(200) };
    return { timestamp: Date.now(), key: `order-${id}`, value: JSON.stringify(order) };
  });
  appendFileSync(join(folder, 'orders-0', `${'0'.repeat(20)}.log`), kafkaBatch({ baseOffset: written, records }));
  written += BATCH_RECORDS;
}

for (let batch = 0; batch < 120; batch += 1) writeBatch();
const service = await startService({ ...PATIENT_SETTINGS, WINNOW_STORES_SHOP: `kafka ${folder}` });
const browser = await launchBrowser();
try {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 } });
  const tools = await page.context().newCDPSession(page);
  const status = page.locator('.search-status [role=status]');
  const url = `${service.address}/console/#/search?store=shop&stream=shop&topic=orders`;
  /** `step` is the page's work for each frame. */
  const measure = async (name: string, step: string): Promise<void> => {
    const frames = await page.evaluate<number[]>(`(async () => {
      const frames = [];
      for (let last = performance.now(), end = last + ${SECONDS * 1000}; last < end; last += frames.at(-1)) {
        ${step};
        await new Promise(requestAnimationFrame);
        frames.push(performance.now() - last);
      }
      return frames.sort((a, b) => a - b);
    })()`);
    await tools.send('HeapProfiler.collectGarbage');
    const megabytes = Math.round((await tools.send('Runtime.getHeapUsage')).usedSize / 1e6);
    const [median, high, most] = [0.5, 0.99, 1].map((share) =>
      frames[Math.ceil(share * frames.length) - 1]!.toFixed(0),
    );
    console.log(`${name}: frames take ${median} ms (99%: ${high}, longest: ${most}), heap ${megabytes} MB`);
    console.log(`  ${(await status.innerText()).trim()}`);
  };

  const grid = `document.querySelector('[role=grid]')`;
  await page.goto(url);
  await page.getByRole('grid').waitFor();
  for (; !(await status.innerText()).includes('No more fit'); await sleep(300))
    await page.evaluate(`${grid}.scrollTop = 1e9`);
  await measure('100,000 rows', `${grid}.scrollTop -= 200`);

  await page.goto(`${url}&live=1`);
  await status.getByText('Before that').waitFor();
  const writer = setInterval(writeBatch, BATCH_MS);
  await measure('live, 10,000 records a second', '').finally(() => clearInterval(writer));
} finally {
  await browser.close();
  await service.stop();
  rmSync(folder, { recursive: true });
}
