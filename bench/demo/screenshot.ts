/** `npm run screenshot` takes the picture of the console that the README shows. */
import { launchBrowser } from '../../test/support/console/browser.js';
import { runConsoleDemo } from './console.js';

const SEARCH = {
  q: 'after.mode == "safe" && after.battery.charge < 0.5',
  columns: ['after.id', 'after.mode', 'after.battery.charge'].join('\n'),
  split: 'source.region',
};

async function takePicture(url: string): Promise<void> {
  const browser = await launchBrowser();
  try {
    const page = await browser.newPage({ viewport: { width: 1440, height: 780 }, locale: 'en-GB' });
    // A broker that has just started is slow on a busy machine.
    page.setDefaultTimeout(120_000);
    await page.goto(url);
    const link = await page.getByRole('link', { name: /fleet$/ }).getAttribute('href');
    await page.goto(new URL(`${link}&${new URLSearchParams(SEARCH)}`, url).href);
    await page
      .getByText(/matches in all/)
      .first()
      .waitFor();
    await page.getByRole('grid', { name: 'Records' }).getByRole('row').nth(3).getByRole('gridcell').first().click();
    await page.getByText('The filter selects it').waitFor();
    await page.getByText('Counted all').first().waitFor();
    await page.screenshot({ path: 'docs/guides/console.png' });
  } finally {
    await browser.close();
  }
}

await runConsoleDemo({ records: 20_000, opensBrowser: false, use: takePicture });
