/** A program that was written against a release keeps working: no name that the release offered is gone. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { publicNames } from './public-names.js';

const ROOT = join(import.meta.dirname, '../../..');

/** Defaults that have changed since. The limits refuse nothing that they allowed, and clients get only codecs that they have. */
const CHANGED = new Map([
  ['setting catalog.definitions = 1024', 'setting catalog.definitions = 16384'],
  ['setting catalog.group_identities = 4096', 'setting catalog.group_identities = 16384'],
  ['setting kafka.compression = "none"', 'setting kafka.compression = "auto"'],
]);

/** Commands that send their filter to a service have always refused these flags. They still say why, but no help lists them. */
const NEVER_TAKEN = /^flag (filter|group|index) \w+ --schema-(registry|id-bytes)$/;

it('has every route, member, flag, metric, setting and export of release 0.2.0', async () => {
  const released = JSON.parse(readFileSync(join(ROOT, 'test/fixtures/release-0.2.0/public-names.json'), 'utf8'));
  const wanted = Object.entries<string[]>(released).flatMap(([start, ends]) => ends.map((end) => `${start} ${end}`));
  const today = new Set(await publicNames(ROOT));
  expect(wanted.length).toBeGreaterThan(1000);
  expect(wanted.filter((name) => !today.has(CHANGED.get(name) ?? name) && !NEVER_TAKEN.test(name))).toEqual([]);
});
