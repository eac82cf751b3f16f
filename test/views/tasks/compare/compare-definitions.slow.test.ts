/** What the readers of a view gain by a change (docs/contract/views.md "Showing more"). */
import { describe, expect, test } from 'vitest';
import { gainsText } from '../../../../src/api/view-gain.js';
import { gainsOf, saved, viewRunner, type Wanted } from '../../../support/compare.js';
import { filterText } from '../../../support/scan/scan-requests.js';

type Change = [before: Wanted | string, after: Wanted | string];

const EU = 'region == "eu"';

function gains([before, after]: Change, hasSchemas = false) {
  return gainsOf(saved(before), saved(after), hasSchemas);
}

const numbered = (count: number, text: (at: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => text(at));

describe('a filter', () => {
  test.each<Change>([
    [EU, '"eu"==payload["region"]'],
    [EU, '!(region != "eu")'],
    [`${EU} && paid`, `paid && ${EU}`],
    [EU, `${EU} && items.exists(i, i.price > 3)`],
    [`${EU} || name.matches("^a")`, `(${EU} || name.matches("^a")) && total > 5`],
    [`total > 5 || ${EU}`, EU],
    [`${EU} || headers.kind == "a"`, 'headers.kind == "a"'],
    ['region in ["eu", "uk", "ch"]', 'region in ["uk", "eu"]'],
    ['region in ["eu", "uk"]', EU],
    [`${EU} || region == "uk"`, 'region in ["uk", "eu"]'],
    ['!(region in ["us"])', '!(region in ["us", "ca"])'],
    ['total > 100', 'total >= 100.5'],
    ['total <= 100', 'total in [7, 100]'],
    ['size(items) > 1', 'size(items) > 3'],
    ['record.key in ["a", "b"]', 'record.key == "a"'],
    ['name.startsWith("eu")', 'name.startsWith("eu-")'],
    ['true', EU],
    [{ hide: ['card'] }, { dialect: 'laser', filter_text: filterText(), hide: ['card'] }],
    [EU, 'false'],
    [EU, { filter_text: EU, fault_policy: 'drop', validate: 'all' }],
  ])('shows no more from %j to %j', (...change) => {
    expect(gains(change, true)).toEqual([]);
  });

  test('shows more from has() to a comparison only with schemas, because an unset Protobuf field has a default', () => {
    expect(gains(['has(region)', EU], true)).toHaveLength(1);
    expect(gains(['has(region)', EU], false)).toEqual([]);
  });

  test.each<Change>([
    [`${EU} && paid`, EU],
    [EU, `${EU} || paid`],
    [EU, 'region in ["eu", "uk"]'],
    ['total > 100', 'total >= 100'],
    ['total >= 101', 'total > 100'],
    // Null and a text are unequal to 5, but neither below nor above it.
    ['total < 5 || total > 5', 'total != 5'],
    // A record may lack the field.
    [`${EU} || !(${EU})`, 'paid'],
    // A search also finds its text in a payload that is broken.
    [`${EU} || search("eu")`, 'search("eu")'],
    ['name.startsWith("eu-")', 'name.startsWith("eu")'],
    ['id > 9007199254740993', 'id > 9007199254740992'],
    [EU, { filter_text: EU, mismatch_policy: 'pass' }],
  ])('may select more records from %j to %j', (...change) => {
    expect(gains(change)).toMatchObject([{ kind: 'records' }]);
  });

  test('that tests the name of an enum may select the number that the earlier one rejected', () => {
    const change: Change = ['status != 2', 'status == "PAID"'];
    expect([gains(change, false).length, gains(change, true).length]).toEqual([0, 1]);
  });

  test("that newly reads a map's entries as a list may change what an earlier condition sees", () => {
    const change: Change = ['!has(tags.secret)', '!has(tags.secret) && tags.exists(t, t.key == "a")'];
    expect([gains(change, false).length, gains(change, true).length]).toEqual([0, 1]);
  });

  test('is compared at the largest size of its lists and conditions', () => {
    const ids = (count: number): string => `id in [${numbered(count, (at) => `"c-${at}"`).join()}]`;
    const tests = (count: number): string => numbered(count, (at) => `id == ${at}`).join(' || ');
    const listed = `id in [${numbered(59, String).join()}]`;
    expect([gains([ids(1024), ids(1023)]), gains([tests(60), tests(59)]), gains([tests(60), listed])]).toEqual([
      [],
      [],
      [],
    ]);
    expect(gains([ids(1023), ids(1024)])).toHaveLength(1);
  });
});

describe('lists', () => {
  test.each<Change>([
    [{ hide: ['card'] }, { hide: ['CARD', 'email'] }],
    [{ hide: ['user.email'] }, { hide: ['user'] }],
    [{ hide: ['users.*.password'] }, { hide: ['users.*'] }],
    [{ hide: ['password'] }, { hide: ['**.password'] }],
    [{ hide: ['**.card.number'] }, { hide: ['**.card'] }],
    [{ hash: ['**.email'] }, { hide: ['**.email'] }],
    [{ keep: ['user'] }, { keep: ['user'], hash: ['**.email'] }],
    [{ hash: numbered(100, (at) => `**.a${at}`) }, { hide: numbered(100, (at) => `**.a${at}`) }],
    [{ hide: ['card'] }, { hide: ['card'], hash: ['email'] }],
    [{ hash: ['email'] }, { hide: ['email'] }],
    [{ keep: ['id', 'user', 'record.key'] }, { keep: ['id', 'user.name'] }],
    [{ hide: ['card'] }, { keep: ['id'], hide: ['card'] }],
    [
      { keep: ['id'], hash: ['email'] },
      { keep: ['id'], hide: ['email'] },
    ],
    ['true', { keep: ['id'], hash: ['email'], hash_context: 'a' }],
    [{ hide: numbered(100, (at) => `a${at}.b`) }, { hide: numbered(100, (at) => `a${at}`) }],
  ])('show no more in case %#', (...change) => {
    expect(gains(change, true)).toEqual([]);
  });

  test.each<[...Change, string, string[]]>([
    [{ hide: ['card', 'email'] }, { hide: ['card'] }, 'fields', ['email']],
    [{ hide: ['user'] }, { hide: ['user.email'] }, 'fields', ['user']],
    [{ hide: ['email'] }, { hash: ['email'] }, 'fields', ['email']],
    [{ hash: ['email', 'name'] }, { hash: ['name'] }, 'values', ['email']],
    [{ keep: ['id'] }, { keep: ['id', 'email', 'record.key'] }, 'fields', ['email', 'record.key']],
    [{ keep: ['email'] }, { keep: ['Email'] }, 'fields', ['Email']],
    [{ keep: ['user.name'] }, { keep: ['user'] }, 'fields', ['user.*']],
    [{ keep: ['id'] }, { keep: ['id'], hash: ['email'] }, 'fields', ['email']],
    [{ hide: ['**.pin', '**.card'] }, { hide: ['**.card'] }, 'fields', ['**.pin']],
    [{ hide: ['**.pin'] }, { hide: ['pin', '*.pin', '*.*.pin'] }, 'fields', ['**.pin']],
    [{ hide: ['**.pin'] }, { hash: ['**.pin'] }, 'fields', ['**.pin']],
    // The text in {"note": "User{id=1}"} is new.
    [{ hide: ['*.pin'] }, { hide: ['**.pin'] }, 'fields', ['*.pin']],
    // The hash of a field `Email` is new.
    [{ keep: ['id', 'email'] }, { keep: ['id'], hash: ['email'] }, 'fields', ['email']],
    [{ hide: ['users.*.password'] }, { hide: ['users["*"].password'] }, 'fields', ['users.*.password']],
    // The hash of the whole text in "items.0.meta" is new.
    [{ hide: ['items.meta.pin'] }, { hide: ['items.meta.pin'], hash: ['items.*.*'] }, 'fields', ['items.meta.pin']],
    // The flattened name "user.email" is new.
    [{ hide: ['user.email'] }, { keep: ['*.id'] }, 'fields', ['user.email']],
    // The text in {"user": "ann@example.test"} is new.
    [{ hide: ['user.email'] }, { hide: ['*.email'] }, 'fields', ['user.email']],
  ])('from %j to %j show more %s: %j', (before, after, kind, paths) => {
    expect(gains([before, after])).toMatchObject([{ kind, paths }]);
  });

  test('that rely on keep alone may deliver a hidden field under its alias, if there are schemas', () => {
    const change: Change = [{ hide: ['email'] }, { keep: ['contact'] }];
    expect(gains(change, false)).toEqual([]);
    expect(gains(change, true)).toMatchObject([{ kind: 'fields', paths: ['email'] }]);
  });
});

test('other hashes of the same values are a gain', () => {
  const hashed = (hash_context: string): Wanted => ({ hash: ['email'], hash_context });
  const rotated = saved(hashed('a'), viewRunner([], Buffer.alloc(32, 'other')));
  for (const found of [
    gains([hashed('a'), hashed('b')]),
    gains([hashed(''), hashed('b')]),
    gainsOf(saved(hashed('a')), rotated),
  ])
    expect(found).toMatchObject([{ kind: 'hashes' }]);
});

test("what can't be compared counts as more", () => {
  const definition = saved(EU);
  const others = [
    undefined,
    { ...definition, beside: { ...definition.beside, option_of_a_later_release: true } },
    { ...definition, digest: '0'.repeat(64) },
    saved({ filter_text: EU, codec: 'cbor' }),
  ];
  for (const before of others) expect(gainsOf(before, definition)).toMatchObject([{ kind: 'unknown' }]);
});

test('the discreet sentences quote nothing of the earlier definition', () => {
  const before = { filter_text: 'secret_a == 1', hide: ['secret_b'], hash: ['secret_c'] };
  const found = gains([before, { filter_text: EU, hide: ['card'] }]);
  const records = "The new filter may select records that the earlier one didn't.";
  expect(gainsText(found, true)).toBe(
    `${records} Readers get fields that were hidden: secret_b. Readers get values in place of hashes: secret_c.`,
  );
  expect(gainsText(found, false)).toBe(
    `${records} Readers get fields that were hidden. Readers get values in place of hashes.`,
  );
});

describe('as_table', () => {
  const upsert = (filter_text: string): Wanted => ({ filter_text, as_table: 'upsert' });

  test.each<Change>([
    [EU, upsert(EU)],
    [upsert(EU), EU],
    [upsert(`record.key == "a" && ${EU}`), upsert('false')],
  ])('shows more from %j to %j', (...change) => {
    expect(gains(change).map(({ kind }) => kind)).toEqual(['records']);
  });

  test('shows no more with a narrower scope', () => {
    expect(gains([upsert('record.key in ["a", "b"]'), upsert(`record.key == "a" && ${EU}`)])).toEqual([]);
  });
});
