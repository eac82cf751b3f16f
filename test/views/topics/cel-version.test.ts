/** A revision has `cel_version` outside `beside`, so whatever is made from a revision must add it. */
import { expect, it } from 'vitest';
import { restoredFilter } from '../../../src/api/view-undo.js';
import type { ViewStatus } from '../../../src/api/views.js';
import { createCommand } from '../../../src/cli/admin/create-command.js';
import { definitionIn } from '../../../src/cli/apply/entry.js';
import { planSavedFilter } from '../../../src/engine/scan/plan/plan-resolved.js';
import { changedParts, partsOf } from '../../../src/server/catalog/views/definition.js';
import { entryOf } from '../../../src/server/run/definition.js';
import { versionOf } from '../../../src/views/status/gaps.js';

const NEW = {
  filter_id: 1,
  revision: 1,
  dialect: 'cel',
  filter_text: 'has(a)',
  digest: 'ab',
  options: '[]',
  beside: { hide: ['b'] },
  created_at_micros: 1,
  enabled: true,
};
const OLD = { ...NEW, cel_version: 1 };

it('runs, sends and exports a revision with its version', () => {
  expect(planSavedFilter(OLD, '').filterOptions).toMatchObject({ celVersion: 1 });
  for (const filter of [entryOf(OLD), definitionIn(OLD), restoredFilter(OLD, NEW)])
    expect(filter).toMatchObject({ cel_version: 1 });
  expect(restoredFilter(NEW, OLD)).toMatchObject({ cel_version: 2 });
});

it('prints the version in the command that creates a view again', () => {
  const view = { name: 'v', topic: 'orders' } as ViewStatus;
  expect(createCommand(view, OLD)).toContain('--cel-version 1');
  expect(createCommand(view, NEW)).not.toContain('--cel-version');
});

it('tells apart revisions that differ only in their version', () => {
  expect(changedParts(partsOf(OLD), partsOf(NEW))).toEqual(['cel_version']);
  const policy = { revision: { filter_id: 1, revision: 1 } };
  expect(versionOf({ policy, definition: OLD })).not.toBe(versionOf({ policy, definition: NEW }));
});
