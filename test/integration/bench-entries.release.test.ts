/** Each benchmark loads all its modules, and gets as far as reading its options. The nightly suite runs them. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { runBuilt } from '../support/built-program.js';

const manifest = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
const ENTRIES = manifest.match(/dist\/bench\/(?!demo\/)[\w/-]+\.js/g)!;

it.each(ENTRIES)('%s starts', async (entry) => {
  await expect(runBuilt(['--expose-gc', entry, '--unheard-of'])).rejects.toThrow("Unknown option '--unheard-of'");
});
