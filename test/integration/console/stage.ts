/**
 * A real browser, and the real service with a catalog and the store `shop`, which holds Kafka's files.
 *
 * A test fails if one of its pages throws, breaks the content security policy or asks another host for anything.
 */
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Locator, Page, ViewportSize } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { launchBrowser } from '../../support/console/browser.js';
import { type ServiceProcess, startService } from '../../support/service-process.js';
import { Winnow } from '../../../src/client/client.js';
import { kafkaBatch, type KafkaRecordInput } from '../../support/kafka/kafka-writer.js';
import { TEST_SETTINGS } from '../../support/test-settings.js';
import { layoutFaults } from './layout-faults.js';
import { wordiness } from './wordiness.js';

export const DESKTOP = { width: 1440, height: 900 };
export const PHONE = { width: 390, height: 844 };

/** A busy machine can stall a process for seconds. */
const PATIENCE_MS = 30_000;

const SHOTS = process.env['CONSOLE_SHOTS'];

export const MAIN = join(import.meta.dirname, '../../../dist/src/cli/main.js');

/** Registers hooks that start the browser, and close its pages after each test. */
export class Tabs {
  #browser!: Browser;
  #faults: string[] = [];

  constructor() {
    beforeAll(async () => void (this.#browser = await launchBrowser()));
    afterEach(async () => {
      for (const context of this.#browser.contexts()) await context.close();
      expect(this.#faults.splice(0)).toEqual([]);
    });
    afterAll(() => this.#browser.close());
  }

  /** Opens a page in a profile of its own, in UTC. */
  async open(url: string, options: BrowserContextOptions = {}): Promise<Page> {
    const viewport = { width: 1280, height: 800 };
    const context = await this.#browser.newContext({ viewport, timezoneId: 'UTC', locale: 'en-GB', ...options });
    context.setDefaultTimeout(PATIENCE_MS);
    context.on('weberror', (thrown) => this.#faults.push(thrown.error().stack ?? thrown.error().message));
    context.on('console', (message) => {
      if (/Content.Security.Policy|TrustedHTML|TrustedScript/i.test(message.text())) this.#faults.push(message.text());
    });
    context.on('request', (request) => {
      if (new URL(request.url()).hostname !== new URL(url).hostname && request.url().startsWith('http'))
        this.#faults.push(`The page asked for ${request.url()}`);
    });
    const page = await context.newPage();
    await page.goto(url);
    return page;
  }
}

/** Registers hooks that start and stop the service and the browser. Construct it at the top of a test file. */
export class Stage {
  readonly folder = mkdtempSync(join(tmpdir(), 'winnow-console-'));
  readonly tabs = new Tabs();
  readonly #ends = new Map<string, number>();
  #service!: ServiceProcess;

  constructor(settings: () => Record<string, string> = () => ({})) {
    mkdirSync(join(this.folder, 'shop'));
    beforeAll(async () => {
      this.#service = await startService(
        {
          ...TEST_SETTINGS,
          WINNOW_STORES_SHOP: `kafka ${join(this.folder, 'shop')}`,
          WINNOW_CATALOG_FILE: join(this.folder, 'catalog.db'),
          ...settings(),
        },
        [],
        MAIN,
      );
    });
    afterAll(async () => {
      await this.#service.stop();
      rmSync(this.folder, { recursive: true });
    });
  }

  get address(): string {
    return this.#service.address;
  }

  get log(): string {
    return this.#service.log();
  }

  get winnow(): Winnow {
    return new Winnow({ address: this.address });
  }

  /** Appends one batch to a topic of the store. */
  write(topic: string, records: readonly KafkaRecordInput[], partition = 0): void {
    const folder = join(this.folder, 'shop', `${topic}-${partition}`);
    const baseOffset = this.#ends.get(folder) ?? 0;
    mkdirSync(folder, { recursive: true });
    appendFileSync(join(folder, `${'0'.repeat(20)}.log`), kafkaBatch({ baseOffset, records }));
    this.#ends.set(folder, baseOffset + records.length);
  }

  open(screen: string, params: Record<string, string> = {}, options?: BrowserContextOptions): Promise<Page> {
    return this.tabs.open(`${this.address}/console/#/${screen}?${new URLSearchParams(params)}`, options);
  }

  /** Opens the search of a topic of the store. */
  search(topic: string, params: Record<string, string> = {}, options?: BrowserContextOptions): Promise<Page> {
    return this.open('search', { store: 'shop', stream: 'shop', topic, ...params }, options);
  }
}

/**
 * Replaces the text in the editor of a filter. `fill` alone selects the old text from a script, and CodeMirror drops
 * such a selection if it redraws before the browser has told it, for example when a filter's check is answered.
 */
export async function retype(editor: Locator, text: string): Promise<void> {
  await editor.press('ControlOrMeta+a');
  await editor.fill(text);
}

/** Like `expect`, but asks again until the assertion holds. */
export function expectSoon<T>(read: () => Promise<T> | T): ReturnType<typeof expect.poll<T>> {
  return expect.poll(read, { timeout: PATIENCE_MS });
}

/** Fails if axe finds a serious or critical fault in what the page shows now, light or dark. */
export async function expectAccessible(page: Page): Promise<void> {
  await page.evaluate(readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    const faults = await page.evaluate(`axe.run({ resultTypes: ['violations'] }).then(({ violations }) => violations
      .filter(({ impact }) => impact === 'serious' || impact === 'critical')
      .flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) => [id, html, failureSummary].join('\\n'))))`);
    expect(faults).toEqual([]);
  }
}

/** Runs `look` with the page as large as a desktop's screen, and then as a phone's. */
async function atEachSize(page: Page, look: (width: number) => Promise<void>): Promise<void> {
  const before = page.viewportSize()!;
  for (const size of [DESKTOP, PHONE]) {
    await resize(page, size);
    await look(size.width);
  }
  await resize(page, before);
}

async function resize(page: Page, size: ViewportSize): Promise<void> {
  if (page.viewportSize()!.width === size.width) return;
  await page.setViewportSize(size);
  // The page learns of its size in one frame, and its parts of theirs in the next.
  await page.evaluate(async () => {
    for (let frame = 0; frame < 3; frame += 1) await new Promise(requestAnimationFrame);
  });
}

/** Fails if the open dialog, or else the page, has many words, names a flag, or doesn't fit a desktop's screen. */
export async function expectBrief(page: Page, name: string): Promise<void> {
  await expectSoon(() => page.locator('.loading:visible').count()).toBe(0);
  const before = page.viewportSize()!;
  await resize(page, DESKTOP);
  expect.soft(await page.evaluate(wordiness), name).toEqual([]);
  await resize(page, before);
  await shoot(page, name);
}

/** Overrules the mistakes that a dialog shows, and presses its button, which says `label` until then. */
export async function overrule(dialog: Locator, label: string): Promise<void> {
  await dialog.getByRole('checkbox', { name: 'Overrule the check' }).check();
  await dialog.getByRole('button', { name: `${label} anyway`, exact: true }).click();
}

/** Presses a button of a search that only shows after "Advanced". */
export async function pressAdvanced(page: Page, name: string): Promise<void> {
  await page.getByRole('button', { name: 'Advanced' }).click();
  await page.getByRole('button', { name, exact: true }).click();
}

/** Fails if text overlaps or is clipped, or the page scrolls sideways. The test goes on, and so reports every screen. */
export async function expectTidy(page: Page, name: string): Promise<void> {
  await atEachSize(page, async (width) => {
    expect.soft(await page.evaluate(layoutFaults), `${name} at ${width} px`).toEqual([]);
    if (SHOTS !== undefined) await savePictures(page, join(SHOTS, `${name}-${width}`));
  });
}

/** If `CONSOLE_SHOTS` names a folder, saves what the page shows there: light and dark, wide and narrow. */
export async function shoot(page: Page, name: string): Promise<void> {
  if (SHOTS !== undefined) await atEachSize(page, (width) => savePictures(page, join(SHOTS, `${name}-${width}`)));
}

async function savePictures(page: Page, stem: string): Promise<void> {
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: `${stem}-${colorScheme}.png` });
  }
}
