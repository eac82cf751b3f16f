/** `npm run screenshot` takes the picture of the console that the README shows. */
import { launchBrowser } from '../../test/support/console/browser.js';
import { runConsoleDemo } from './console.js';

const SEARCH = {
  topic: 'fleet',
  q: 'after.mode == "safe" && after.fuel < 500',
  columns: 'after.id,after.mode,after.fuel,source.region',
};

async function takePicture(url: string): Promise<void> {
  const browser = await launchBrowser();
  try {
    const page = await browser.newPage({ viewport: { width: 1360, height: 760 }, locale: 'en-GB' });
    await page.goto(url);
    const link = await page.getByRole('link', { name: /fleet$/ }).getAttribute('href');
    await page.goto(new URL(`${link}&${new URLSearchParams(SEARCH)}`, url).href);
    await page.screenshot({ path: 'docs/console.png' });
  } finally {
    await browser.close();
  }
}

await runConsoleDemo({ records: 50_000, opensBrowser: false, use: takePicture });
