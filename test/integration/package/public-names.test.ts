/** A program that was written against a release keeps working: no name that the release offered is gone. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { publicNames } from './public-names.js';

const ROOT = join(import.meta.dirname, '../../..');

/** Limits whose defaults have risen since. They refuse nothing that they allowed before. */
const RAISED = new Map([
  ['setting catalog.definitions = 1024', 'setting catalog.definitions = 16384'],
  ['setting catalog.group_identities = 4096', 'setting catalog.group_identities = 16384'],
]);

it('has every route, member, flag, metric, setting and export of release 0.2.0', async () => {
  const released = JSON.parse(readFileSync(join(ROOT, 'test/fixtures/release-0.2.0/public-names.json'), 'utf8'));
  const wanted = Object.entries<string[]>(released).flatMap(([start, ends]) => ends.map((end) => `${start} ${end}`));
  const today = new Set(await publicNames(ROOT));
  expect(wanted.length).toBeGreaterThan(1000);
  expect(wanted.filter((name) => !today.has(RAISED.get(name) ?? name))).toEqual([]);
});
