/** Reads a secret from a file as people and platforms save it. A message never repeats the content. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { savedText } from '../core/saved-text.js';
import { isFault, type SettingFault } from './setting.js';

/** The most that a Kubernetes Secret holds. */
const SECRET_BYTES_MAX = 1024 * 1024;

/** Returns the text without trailing line ends. Refuses an empty file: an empty secret would turn a feature off. */
export function readSecretFile(path: unknown): string | SettingFault {
  const content = readSecretBytes(path);
  return isFault(content) ? content : secretIn(content, String(path));
}

/** Refuses anything but a regular file that is small enough for a secret. */
export function readSecretBytes(path: unknown): Buffer | SettingFault {
  // A value that is not an absolute path may be the secret itself, so the error doesn't quote it.
  if (typeof path !== 'string' || !isAbsolute(path)) return { fault: 'expected the absolute path of a file' };
  const refused = (why: string): SettingFault => ({ fault: `the file ${path} ${why}` });
  try {
    const stats = statSync(path);
    // Reading a pipe could stall the service when it reloads its keys.
    if (!stats.isFile()) return refused('is not a regular file');
    if (stats.size > SECRET_BYTES_MAX) return refused(`has more than ${SECRET_BYTES_MAX} bytes`);
    return readFileSync(path);
  } catch (thrown) {
    const { code } = thrown as NodeJS.ErrnoException;
    // A path that doesn't exist may also be the secret itself, so the error doesn't quote it.
    if (!existsSync(path)) return { fault: `its file can't be read (${code}), so check the path` };
    return refused(`can't be read (${code})`);
  }
}

/** Like {@link readSecretFile}, for a file whose content has already been read. */
export function secretIn(content: Buffer, path: string): string | SettingFault {
  const text = savedText(content);
  if (typeof text !== 'string') return { fault: `the file ${path} ${text.fault}` };
  return text.trim() === '' ? { fault: `the file ${path} is empty` } : text.replace(/(?<![\r\n])[\r\n]+$/, '');
}
