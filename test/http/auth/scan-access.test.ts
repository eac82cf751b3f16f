/** Permission to read, asked again while a scan runs (docs/contract/catalog.md §5). */
import { expect, it } from 'vitest';
import { readPermission } from '../../../src/core/access/permission.js';
import { type Caller, permit, type PermissionCheck } from '../../../src/core/access/caller.js';
import { scanAccess } from '../../../src/core/access/scan-access.js';

it('a read is allowed until the token of its caller ends', () => {
  const permissions = [readPermission('source:read:s/t/g')!];
  const grant = { scopes: [], streams: [], stores: [], brokers: [], permissions };
  const caller: Caller = { name: 'c', identity: 'c', grant, endsAtMs: 1_000 };
  let nowMs = 0;
  const trace = {
    caller,
    permit: ((actions, resource) => permit(caller, nowMs, actions, resource)) as PermissionCheck,
  };
  const mayRead = scanAccess(trace, {
    v: 1,
    source: { stream: 's', topic: 't' },
    partition_id: 0,
    store: 'data',
    filters: [{ id: 'f', group: 'g' }],
  });
  expect(mayRead()).toBe(true);
  nowMs = 1_001;
  expect(mayRead()).toBe(false);
});
