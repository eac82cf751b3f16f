/** The two ways to sign in from a terminal: a browser that returns to loopback (RFC 8252), or a device code (RFC 8628). */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { WinnowError } from '../../client/errors.js';
import { WALL_CLOCK } from '../../core/clock.js';
import { portTrouble } from '../../core/port-trouble.js';
import { escaped } from '../../core/safe-text.js';
import { failureOf } from '../../client/oidc/failure.js';
import { redeemCode, redeemDeviceCode, requestCode, requestDeviceCode } from '../../client/oidc/public-client.js';
import type { Setup, Tokens } from '../../client/oidc/public-client.js';
import { messageOf } from '../command-output.js';
import { openBrowser } from '../ui/open-browser.js';

type Say = (line: string) => void;

const CALLBACK_PATH = '/callback';

/** Enough to find a password and a second factor. A script that calls `login` by mistake still ends. */
const SIGN_IN_MS_MAX = 15 * 60_000;

/** The timeout of the optional consent step. It takes one click, and the login succeeds without it. */
const CONSENT_MS_MAX = 60_000;

/** RFC 8628 gives this as the default pause between polls, and as what `slow_down` adds to it. */
const POLL_S = 5;

export async function signInWithBrowser(setup: Setup, port: number, say: Say, asksConsent = false): Promise<Tokens> {
  const server = createServer();
  await once(server.listen(port, '127.0.0.1'), 'listening').catch((thrown) => {
    throw new WinnowError('unavailable', portTrouble(thrown, '--port') ?? messageOf(thrown));
  });
  try {
    const redirectUri = `http://127.0.0.1:${(server.address() as AddressInfo).port}${CALLBACK_PATH}`;
    const { url, secrets } = await requestCode(setup, redirectUri, asksConsent ? { prompt: 'consent' } : {});
    say('Sign in at this address, if no browser opens it:');
    showAddress(url);
    say(`Waiting for the provider to redirect to ${redirectUri}`);
    // The printed address serves if no browser can be opened.
    openBrowser(url).catch(() => undefined);
    const reply = await replyTo(server, secrets.state, asksConsent ? CONSENT_MS_MAX : SIGN_IN_MS_MAX);
    return await redeemCode(setup, redirectUri, reply, secrets);
  } finally {
    server.close().closeAllConnections();
  }
}

/** Any web page can send a request to loopback, so one without our `state` doesn't end the wait. */
function replyTo(server: Server, state: string, waitMs: number): Promise<URLSearchParams> {
  return new Promise((resolve, reject) => {
    setTimeout(() => reject(lateError()), waitMs).unref();
    server.on('request', ({ url = '' }, page) => {
      const reply = new URLSearchParams(url.startsWith(`${CALLBACK_PATH}?`) ? url.slice(CALLBACK_PATH.length) : '');
      const isOurs = reply.get('state') === state;
      if (isOurs) page.once('close', () => resolve(reply));
      page.writeHead(isOurs ? 200 : 400, { 'content-type': 'text/plain', 'cache-control': 'no-store' });
      page.end(isOurs ? 'Close this tab, and return to the terminal.' : 'Open the address that winnow login shows.');
    });
  });
}

export async function signInWithDevice(setup: Setup, say: Say): Promise<Tokens> {
  const code = await requestDeviceCode(setup);
  say(`On any device, open this address, and enter or confirm the code ${code.user_code}:`);
  showAddress(code.verification_uri_complete ?? code.verification_uri);
  const untilMs = WALL_CLOCK.unixMs() + Math.min(code.expires_in * 1000, SIGN_IN_MS_MAX);
  let pauseS = code.interval ?? POLL_S;
  while (WALL_CLOCK.unixMs() + pauseS * 1000 < untilMs) {
    await pause(pauseS * 1000);
    try {
      return await redeemDeviceCode(setup, code);
    } catch (thrown) {
      const { kind, error } = failureOf(thrown);
      const isUnanswered = kind === 'outage' || kind === 'network';
      if (isUnanswered) say("The identity provider doesn't answer. Trying again.");
      if (isUnanswered || error === 'slow_down') pauseS += POLL_S;
      else if (error !== 'authorization_pending') throw thrown;
    }
  }
  throw lateError();
}

/** Prints a URL without password masking, which would mistake two URLs in its query for a user and a password. */
function showAddress(url: string): void {
  process.stderr.write(`\n  ${escaped(url)}\n\n`);
}

function lateError(): WinnowError {
  return new WinnowError('unavailable', "The sign-in wasn't finished in time. Run the command again.");
}
