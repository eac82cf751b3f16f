/** Reading the files of a folder that a broker changes meanwhile. */
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { refuse } from '../../../src/core/error-codes.js';
import { FileFolder } from '../../../src/engine/source/files/file-folder.js';

it('a checkpoint that is replaced while it is opened is opened again, but not for ever', () => {
  const path = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-folder-')));
  onTestFinished(() => rmSync(path, { recursive: true }));
  writeFileSync(join(path, 'checkpoint'), 'new');
  const folder = new FileFolder(path, 'the store', '/store');
  const replaced = () => refuse('unavailable', 'It was replaced.');
  const open = vi.spyOn(folder, 'open').mockImplementationOnce(replaced);
  expect(folder.readText('checkpoint', 100)).toBe('new');
  open.mockImplementation(replaced);
  expect(() => folder.readText('checkpoint', 100)).toThrow('It was replaced.');
});
