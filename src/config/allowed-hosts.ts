/** Reads `http.allowed_hosts`: the names under which browsers may reach the service. */
import type { SettingFault } from './setting.js';

/** A name or address, with a port or without. `*.` may stand in front of a name. */
const HOST_PATTERN = /^(\*|(\*\.)?[\w-]+(\.[\w-]+)*|\[[\da-f:]+\])(:\d{1,5})?$/i;

/** Returns the entries in lower case, as browsers send them. Errors quote no entry, since a URL may hold a password. */
export function readAllowedHosts(entries: readonly string[]): readonly string[] | SettingFault {
  const place = entries.findIndex((entry) => !HOST_PATTERN.test(entry));
  if (place < 0) return entries.map((entry) => entry.toLowerCase());
  return { fault: `entry ${place}: expected NAME, NAME:PORT or *.DOMAIN, without "http://" or a path` };
}
