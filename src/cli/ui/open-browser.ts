/** Opens a URL that holds a secret. Every user can see command lines, so the browser gets a private file that leads there. */
import { spawn } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { privateFolder } from './private-folder.js';

/** Long enough for a browser to start on a slow machine. */
const FILE_KEPT_MS = 60_000;

/** Over SSH, macOS and Windows would open it on a screen that the user doesn't see. */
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
  // A browser from a snap sees neither the temporary folder nor hidden ones.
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
