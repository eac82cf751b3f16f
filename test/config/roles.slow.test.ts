/** How roles and `auth.groups` are read, and that several of them never allow more than one of them does. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readWords } from '../../src/config/grant.js';
import { type GroupGrants, grantOfGroups, readGroupGrants } from '../../src/config/group-grants.js';
import { loadConfig } from '../../src/config/load.js';
import { type Caller, permit } from '../../src/core/access/caller.js';
import { type Grant, joinGrants } from '../../src/core/access/grant.js';
import { grantsOfRole, ROLES } from '../../src/core/access/role.js';
import { scanAccess } from '../../src/core/access/scan-access.js';
import { isAllowed } from '../../src/core/error-codes.js';
import { read } from '../docs/pages.js';

const grantOf = (words: string): Grant => readWords(words.split(' '), 0) as Grant;

function mayScan(grant: Grant, path: string, place: object, group?: string): boolean {
  const caller: Caller = { name: 'a', identity: 'a', grant };
  const [stream = '', topic = ''] = path.split('/');
  const request = { source: { stream, topic }, partition_id: 1, filters: [{ group }], ...place };
  return isAllowed(() =>
    scanAccess({ caller, permit: (...asked) => permit(caller, 0, ...asked), proxyBroker: 'kafka' }, request),
  );
}

const file = (path: string): object => ({ segments: [{ store: 'data', path }] });

it.each([
  ['searcher:kafka/orders*', 'kafka/orders-eu', { broker: 'kafka' }, true],
  ['searcher:kafka/orders*', 'kafka/payroll', { broker: 'kafka' }, false],
  ['searcher:kafka/orders*', 'kafka/orders', { broker: 'other' }, false],
  ['searcher:shop/orders', 'shop/orders', { store: 'data' }, true],
  ['searcher:shop/orders', 'shop/orders', file('shop/orders/0/a.log'), true],
  ['searcher:shop/orders', 'shop/orders', file('shop/payroll/0/a.log'), false],
  ['searcher:shop/*1', 'shop/a1', file('shop/payroll/1/a.log'), false],
  ['searcher:shop/orders', 'shop/orders', { broker: 'kafka' }, false],
  ['searcher:shop/orders@iggy', 'shop/orders', { broker: 'iggy' }, true],
  ['searcher:shop/orders@iggy', 'shop/orders', { store: 'data' }, false],
  ['searcher:*/*', 'a/b', file('top.ndjson'), true],
  ['operator:*/*', 'shop/orders', { store: 'data' }, false],
  ['owner:kafka/* deny:source:read:kafka/pay*/*', 'kafka/payroll', { broker: 'kafka' }, false],
  ['owner:kafka/* deny:source:read:kafka/pay*/*', 'kafka/orders', { broker: 'kafka' }, true],
])('%s reads %s from %j: %s', (words, path, place, expected) => {
  expect(mayScan(grantOf(words), path, place)).toBe(expected);
});

it('joined grants allow exactly the reads that one of them allows', async () => {
  const grants = [
    'searcher:kafka/orders',
    'searcher:shop/pay*',
    'searcher:shop/orders@iggy',
    'owner:kafka/payroll',
    'operator:*/*',
    'scan stream:*/* broker:kafka/orders',
    'scan stream:kafka/orders store:data/shop/*',
    'admin stream:*/* broker:*/* store:*/*',
    'source:read:kafka/*/billing',
    'source:read:shop/orders/billing broker:kafka/* store:data/*',
  ].map(grantOf);
  const reads = fc.tuple(
    fc.constantFrom('kafka/orders', 'kafka/payroll', 'shop/orders', 'shop/payroll'),
    fc.constantFrom({ broker: 'kafka' }, { broker: 'iggy' }, { store: 'data' }, file('shop/payroll/1/a'), {}),
    fc.constantFrom(undefined, 'billing'),
  );
  await fc.assert(
    fc.property(fc.subarray(grants, { maxLength: 3 }), reads, (some, wanted) => {
      expect(mayScan(joinGrants(some), ...wanted)).toBe(some.some((one) => mayScan(one, ...wanted)));
    }),
    { numRuns: 1000 },
  );
});

it.each([
  ['searcher', 'is not a role'],
  ['searcher:orders', 'is not a role'],
  ['searcher:kafka/orders/*', 'is not a role'],
  ['searcher:shop/orders@*', 'is not a role'],
  ['operator:kafka/*@kafka', 'is not a role'],
  ['deny:owner:kafka/orders', 'is not a role'],
  ['searcher:shop/orders broker:iggy/*', "don't widen a role"],
])('%s is refused', (words, fault) => {
  expect(grantOf(words)).toEqual({ fault: expect.stringContaining(fault) });
});

it('the manual lists the grants of each role', () => {
  const page = read('docs/operating/access-control.md');
  const listed = (word: string): string[] => {
    const row = page.split('\n').find((line) => line.startsWith(`| \`${word}\` |`))!;
    const cell = row.split(' | ').at(-1)!;
    return [...cell.matchAll(/`([^`]+)`/g)].flatMap(([, words]) => grantsOfRole(words!) ?? words!.split(' '));
  };
  for (const word of [...ROLES.map((role) => `${role}:S/T`), 'operator:*/*'])
    expect(listed(word).toSorted()).toEqual(grantsOfRole(word)!.toSorted());
});

describe('auth.groups', () => {
  const NAMES = [
    '/data/Team A',
    'CN=Data, OU=Groups,DC=example',
    'repo:org/name:ref:refs/heads/main',
    'a.b',
    '__proto__',
  ];
  const env = { WINNOW_AUTH_OIDC_ISSUER: 'https://issuer.example', WINNOW_AUTH_OIDC_AUDIENCE: 'winnow' };
  const entries = NAMES.map((name, place) => [name, `searcher:kafka/t${place}`]);

  it('takes any name of a group, from the file and from a variable', () => {
    const lines = entries.map((entry) => entry.map((text) => JSON.stringify(text)).join(' = '));
    const { groups } = loadConfig(`[auth.groups]\n${lines.join('\n')}`, env).auth;
    const WINNOW_AUTH_GROUPS = JSON.stringify(Object.fromEntries(entries));
    expect(loadConfig('', { ...env, WINNOW_AUTH_GROUPS }).auth.groups).toEqual(groups);
    expect(grantOfGroups(groups, NAMES).roles).toEqual(entries.map(([, role]) => role));
    expect(grantOfGroups(groups, ['/data/team a', 'constructor'])).toMatchObject({ scopes: [], permissions: [] });
  });

  it("lets one group's denial override another's role", () => {
    const table = readGroupGrants({ staff: ['searcher:kafka/*'], guests: 'deny:source:read:kafka/payroll/*' });
    const may = (...groups: string[]): boolean =>
      mayScan(grantOfGroups(table as GroupGrants, groups), 'kafka/payroll', { broker: 'kafka' });
    expect([may('staff'), may('staff', 'guests')]).toEqual([true, false]);
  });

  it.each([
    ['staff=searcher:kafka/*', 'expected a table'],
    [{ staff: '' }, 'group "staff": the group gets nothing'],
    [{ data: { eu: 'searcher:kafka/*' } }, 'quotes around a name with a dot'],
    [{ staff: 'admin reader:kafka/*' }, 'group "staff": word 1'],
  ])('refuses %j', (given, fault) => {
    expect(readGroupGrants(given)).toEqual({ fault: expect.stringContaining(fault) });
  });
});
