/**
 * Detects that a SQLite catalog was replaced by a copy (docs/contract/catalog.md §6 "Epochs"). Next to `catalog.db`,
 * the folder `.catalog.db-marks` holds two empty files:
 * - One is named after the highest catalog position. If only the catalog is restored, its position is below that name.
 * - `home` is never changed. If the folder is restored too, `home` gets a new ctime, which no copy can preserve.
 *
 * Processes need no lock here, because each adds its position before it removes lower ones.
 */
import { mkdirSync, readdirSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { refuse } from '../../../core/error-codes.js';
import type { Witness } from './database.js';

export interface SqliteWitness extends Witness {
  /** Returns a text that changes if the catalog's file or `home` is written or replaced. Throws if one is missing. */
  stamp(): string;
}

/** The catalog's file must exist. If it `isNew`, the marks of an earlier file of that name are removed. */
export function sqliteWitness(path: string, isNew: boolean): SqliteWitness {
  const file = realpathSync(path);
  const folder = join(dirname(file), `.${basename(file)}-marks`);
  const home = join(folder, 'home');
  if (isNew) rmSync(folder, { recursive: true, force: true });

  const positions = (): number[] => readdirSync(folder).map(Number).filter(Number.isSafeInteger);

  /** Runs `use`. If that fails, creates what is missing and runs it again. */
  function inFolder<T>(use: () => T): T {
    try {
      return use();
    } catch {
      try {
        if (statSync(dirname(folder)).isDirectory()) mkdirSync(folder, { recursive: true });
        writeFileSync(home, '', { flag: 'a' });
        return use();
      } catch (thrown) {
        return refuse(
          'catalog_unavailable',
          `The catalog is not available: the folder ${basename(folder)} beside its file cannot be written ` +
            `(${(thrown as NodeJS.ErrnoException).code}); check its permissions and the free space.`,
        );
      }
    }
  }

  return {
    stamp: () => `${stampOf(path)} ${stampOf(home)}`,
    home: async () => inFolder(() => String(statSync(home, { bigint: true }).ctimeNs)),
    marks: {
      highest: () => inFolder(() => positions().reduce((a, b) => Math.max(a, b), 0)),
      add: (position) =>
        inFolder(() => {
          const marked = positions();
          if (marked.some((other) => other >= position)) return;
          writeFileSync(join(folder, String(position)), '');
          for (const lower of marked) rmSync(join(folder, String(lower)), { force: true });
        }),
    },
  };
}

function stampOf(path: string): string {
  const { dev, ino, ctimeNs } = statSync(path, { bigint: true });
  return `${dev}:${ino}:${ctimeNs}`;
}
