/** The paths that "Make a view" offers, and the lists that a change keeps. */
import { expect, it } from 'vitest';
import type { FieldsReply } from '../../src/client/client.js';
import { withOptionsOf, withoutLists } from '../../src/console/deliver/definition.js';
import { isFoundBy, listsOfChoice, offeredPaths, withFutureFields } from '../../src/console/deliver/field-choice.js';
import { pathsOf } from '../../src/engine/scan/plan/field-lists.js';

it('offers only paths that the lists take, and a hash only for texts', () => {
  const types = {
    payload: 'list',
    'payload[0].id': 'int',
    tags: 'list',
    'tags[2]': 'string',
    'payload["a[0]"]': 'bytes',
    'record.schema': 'string',
    'bigEndian(record.key)': 'int',
    'headers["x-id"]': 'string',
  };
  const fields = Object.entries(types).map(([path, type]) => ({ path, types: { [type]: 1 } }));
  const offers = offeredPaths({ fields } as FieldsReply);
  expect(Object.fromEntries(offers)).toEqual({
    'payload.id': false,
    tags: true,
    'payload["a[0]"]': true,
    'record.key': false,
    headers: false,
    'headers["x-id"]': true,
  });
  expect(pathsOf({ hide: [...offers.keys()] })).toHaveLength(offers.size);
});

it("keeps a view's lists and the context of its hashes when its filter changes to another language", () => {
  const next = { dialect: 'cel', filter: 'true' };
  const hiding = { hide: ['email'], hash: ['id'], hash_context: 'team a' };
  const before = { dialect: 'net', filter: '{}', net_compat: true, ...hiding };
  expect(withOptionsOf(before, next)).toEqual({ ...next, ...hiding });
  expect(withoutLists({ ...next, ...hiding })).toEqual(next);
});

it.each([
  [['id'], { hide: ['email'] }, ['*']],
  [['id', 'record.key', 'headers.trace'], { hide: ['email'] }, ['*', 'record.key', 'headers']],
  [['id'], { hide: ['headers.user'], hash: ['record.key.id'] }, ['*', 'record.key.*', 'headers.*']],
  [undefined, { hide: ['record.key'] }, ['*', 'headers']],
])('keeps every future field of the parts in %j, except for %j', (seen, lists, keep) => {
  expect(withFutureFields(seen, lists)).toEqual(keep);
});

it('ticks the fields that a path with ** hides', () => {
  const paths = ['pin', 'a.b.pin', 'a.pin.old', 'a.spin', 'headers.pin', '**.pin'];
  expect(paths.filter((path) => isFoundBy(path, '**.pin'))).toEqual(['pin', 'a.b.pin', 'a.pin.old']);
  expect(paths.filter((path) => isFoundBy(path, 'a.b.**.pin'))).toEqual(['a.b.pin']);
});

it('repeats no hashed path with ** in keep, unless keep would be empty and so hide nothing', () => {
  const choice = { list: 'keep', hashed: ['**.id'] } as const;
  expect(listsOfChoice({ ...choice, ticked: ['user'] })).toEqual({ keep: ['user'], hash: ['**.id'] });
  expect(() => pathsOf(listsOfChoice({ ...choice, ticked: [] })!)).toThrow('List each place');
});
