/** A file that is cut short while a command reads it. */
import { truncateSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { bytesFrom } from '../../src/cli/input/bytes.js';
import { STEP_BYTES } from '../../src/cli/input/limits.js';
import { openFile } from '../../src/engine/source/files/stored-file.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);

async function readWhileCutTo(length: number): Promise<number> {
  const folder = newFolder();
  writeUnder(folder, 'lines', '{"a":1}\n'.repeat(STEP_BYTES));
  const source = openFile(join(folder, 'lines'));
  onTestFinished(() => source.close());
  let read = 0;
  for await (const bytes of bytesFrom(source, 0)) {
    if (read === 0) truncateSync(join(folder, 'lines'), length);
    read += bytes.length;
  }
  return read;
}

it.each([0, 8, 4 * STEP_BYTES, 8 * STEP_BYTES - 8])('is refused if it is cut to %i bytes', async (length) => {
  await expect(readWhileCutTo(length)).rejects.toMatchObject({ code: 'source_changed' });
});

it('is read whole if it keeps its length', async () => {
  expect(await readWhileCutTo(8 * STEP_BYTES)).toBe(8 * STEP_BYTES);
});
