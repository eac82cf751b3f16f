/** Starts the installed Chromium without a window, for the console's tests, its benchmark and its screenshot. */
import { type Browser, chromium } from 'playwright-core';
import { findChromium } from '../installed.js';

export function launchBrowser(): Promise<Browser> {
  const executablePath = findChromium();
  if (executablePath === undefined) throw new Error('Chromium is not installed. Run "npm run test:setup".');
  // Playwright turns off most of the browser's own requests. No name but `localhost` resolves, which stops the rest.
  const rules = 'MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1';
  return chromium.launch({
    executablePath,
    args: ['--disable-quic', '--no-proxy-server', `--host-resolver-rules=${rules}`],
  });
}
