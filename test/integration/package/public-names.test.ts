/** A program that was written against a release keeps working: no name that the release offered is gone. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { publicNames } from './public-names.js';

const ROOT = join(import.meta.dirname, '../../..');

it('has every route, member, flag, metric, setting and export of release 0.2.0', async () => {
  const released = JSON.parse(readFileSync(join(ROOT, 'test/fixtures/release-0.2.0/public-names.json'), 'utf8'));
  const wanted = Object.entries<string[]>(released).flatMap(([start, ends]) => ends.map((end) => `${start} ${end}`));
  const today = new Set(await publicNames(ROOT));
  expect(wanted.length).toBeGreaterThan(1000);
  expect(wanted.filter((name) => !today.has(name))).toEqual([]);
});
