/**
 * Opens a URL that contains a secret in the browser. Every user of the machine can see command lines, so the browser is
 * given a private HTML file that redirects to the URL.
 */
import { spawn } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { privateFolder } from './private-folder.js';

/** Long enough for a browser to start on a slow machine. */
const FILE_KEPT_MS = 60_000;

/** Over SSH only `$BROWSER` counts, because macOS and Windows would open a browser on the remote screen. */
export function hasBrowser(): boolean {
  const { BROWSER, SSH_CONNECTION } = process.env;
  return Boolean(SSH_CONNECTION ? BROWSER : findOpener());
}

function findOpener(): string | undefined {
  const { BROWSER, DISPLAY, WAYLAND_DISPLAY } = process.env;
  const ofDesktop = (DISPLAY || WAYLAND_DISPLAY) && 'xdg-open';
  return BROWSER || { darwin: 'open', win32: 'explorer' }[process.platform as string] || ofDesktop;
}

/** Does nothing if there is no browser. The URL's query must be percent-encoded. */
export async function openBrowser(url: string): Promise<void> {
  const opener = findOpener();
  if (!opener) return;
  // A browser installed as a snap package can read neither the temporary folder nor hidden folders.
  const folder = privateFolder(existsSync(join(homedir(), 'snap')) ? homedir() : tmpdir());
  setTimeout(() => rmSync(folder, { recursive: true, force: true }), FILE_KEPT_MS).unref();
  const [file, link] = [join(folder, 'open.html'), url.replaceAll('&', '&amp;')];
  const page = `<!doctype html><meta http-equiv="refresh" content="0;url=${link}"><a href="${link}">Open Winnow</a>`;
  await writeFile(file, page, { mode: 0o600 });
  const commands = existsSync(opener) ? [[opener]] : opener.split(':').map((one) => one.trim().split(/\s+/));
  launch(commands, pathToFileURL(file).href);
}

/** `$BROWSER` may list several commands, to be tried in turn. In each, `%s` stands for the address. */
function launch([words, ...others]: readonly string[][], address: string): void {
  if (words === undefined) return;
  const [command, ...rest] = words.some((word) => word.includes('%s')) ? words : [...words, '%s'];
  const given = rest.map((word) => word.replaceAll('%s', () => address));
  spawn(command || 'xdg-open', given, { stdio: 'ignore', detached: true })
    .on('error', () => launch(others, address))
    .unref();
}
