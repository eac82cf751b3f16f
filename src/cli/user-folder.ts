/** Finds the folder in which the command line keeps a user's settings. */
import { userInfo } from 'node:os';
import { isAbsolute, join } from 'node:path';
import type { Variables } from '../config/given.js';
import { unlessThrown } from '../core/unless-thrown.js';

/**
 * Winnow's folder in `XDG_CONFIG_HOME`, else in `APPDATA` on Windows, else in `~/.config`. It may not exist. A variable
 * with a relative path is ignored, because the current folder would then choose the settings.
 */
export function userFolder(env: Variables): string {
  const absolute = (name: string): string | undefined => (isAbsolute(env[name] ?? '') ? env[name] : undefined);
  const chosen = absolute('XDG_CONFIG_HOME') ?? (process.platform === 'win32' ? absolute('APPDATA') : undefined);
  const home = (): string => absolute('HOME') ?? (unlessThrown(() => userInfo().homedir) || '/');
  return join(chosen ?? join(home(), '.config'), 'winnow');
}
