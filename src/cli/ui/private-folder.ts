/** Makes a folder that only this user can read, and that is removed when the process ends. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { refuse } from '../../core/error-codes.js';
import { troubleText } from '../input/trouble.js';

export function privateFolder(parent: string): string {
  try {
    const folder = mkdtempSync(join(parent, 'winnow-ui-'));
    process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
    return folder;
  } catch (thrown) {
    return refuse('unavailable', `A temporary folder can't be made in ${parent}: ${troubleText(thrown)}.`);
  }
}
