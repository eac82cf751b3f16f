/** Permission to read: how far it reaches, and how long it lasts (docs/operating/access-control.md). */
import { expect, it } from 'vitest';
import { readWords } from '../../../../src/config/grant.js';
import type { Grant } from '../../../../src/core/access/grant.js';
import { readPermission } from '../../../../src/core/access/permission.js';
import { type Caller, mayDo, permit, type PermissionCheck } from '../../../../src/core/access/caller.js';
import { granted, mayReadTopic, scanAccess } from '../../../../src/core/access/scan-access.js';
import { isAllowed } from '../../../../src/core/error-codes.js';

function callerWith(words: string): Caller {
  return { name: 'c', identity: 'c', grant: readWords(words.split(' '), 0) as Grant };
}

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

const NO_PAYROLL = 'deny:source:read:kafka/payroll*/*';
const OF_IGGY = 'streams/1/topics/7/partitions/0/0.log';

it.each([
  [`searcher:kafka/* ${NO_PAYROLL}`, 'kafka/orders/0/0.log', true],
  [`searcher:kafka/* ${NO_PAYROLL}`, 'kafka/payroll/0/0.log', false],
  [`owner:*/* ${NO_PAYROLL}`, 'kafka/orders/0/0.log', true],
  [`owner:*/* ${NO_PAYROLL}`, 'kafka/payroll/0/0.log', false],
  [`owner:*/* ${NO_PAYROLL}`, 'payroll-0/0.log', false],
  [`owner:*/* ${NO_PAYROLL}`, 'backup/kafka/payroll/0/0.log', false],
  ['owner:*/* deny:source:read:kafka/payroll/audit deny:filter:admin:kafka/payroll/*', 'payroll-0/0.log', true],
  ['searcher:*/*', OF_IGGY, true],
  ['searcher:kafka/orders searcher:*/1', OF_IGGY, false],
  ['searcher:kafka/orders searcher:*/p*', OF_IGGY, false],
  ['searcher:kafka/orders searcher:s*/*', OF_IGGY, false],
  ['searcher:*/orders', 'backup/orders/payroll/0/0.log', false],
  // Whoever writes a `store:` grant has chosen the files.
  [`scan stream:kafka/* store:data/* ${NO_PAYROLL}`, 'kafka/payroll/0/0.log', true],
  ['searcher:*/1 scan stream:kafka/orders store:data/streams/1/*', OF_IGGY, true],
])('%s may name the file %s under any label: %s', (words, path, isOpen) => {
  const caller = callerWith(words);
  const segments = [{ store: 'data', path }];
  const scan = (group?: string) => () =>
    scanAccess(
      { caller, permit: (actions, resource) => permit(caller, 0, actions, resource) },
      { source: { stream: 'kafka', topic: 'orders' }, partition_id: 0, segments, filters: [{ group }] },
    );
  const reads = [scan(), scan('billing'), () => granted(caller, { segments })];
  expect(reads.map((read) => isAllowed(read))).toEqual([isOpen, isOpen, isOpen]);
});

it.each([
  ['searcher:kafka/pay*', 'kafka', true],
  ['searcher:*/payroll', 'shop', true],
  ['searcher:shop/*', 'shop', false],
  ['searcher:shop/*@data', 'shop', false],
  ['searcher:shop/*@iggy', 'shop', false],
  ['searcher:kafka/*@data', 'kafka', false],
  ['scan stream:shop/* broker:shop/*', 'shop', true],
])("%s gets hints from the registry's schema of payroll under the stream %s: %s", (words, stream, isOpen) => {
  const brokers = { hasStreams: (name: string) => name === 'iggy', kafkaClusters: () => ['kafka'] };
  expect(mayReadTopic(callerWith(words), { stream, topic: 'payroll' }, brokers)).toBe(isOpen);
});

it.each([
  ['broker:shop/orders/*', true],
  ['broker:*/*/*', true],
  ['broker:*/orders/billing', true],
  ['broker:shop/ord*/*', false],
  ['broker:*op/orders/billing', false],
  ['broker:*/*/* deny:broker:shop/ord*/*', false],
])('%s may create and delete groups: %s', (words, isOpen) => {
  expect(mayDo(callerWith(words), 'broker', { stream: 'shop', topic: 'orders', group: 'billing' })).toBe(isOpen);
});
