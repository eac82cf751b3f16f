/** What the console asks the service for a text, a click and a time range. */
import { expect, test } from 'vitest';
import { loadGrepSetting } from '../../src/console/search/command-dialog.js';
import { curlOf, grepOf, type GrepSetting } from '../../src/console/search/command.js';
import { expressionOf, narrowed, buildSearchQuery, typedAs } from '../../src/console/search/question.js';
import { scopeOf } from '../../src/console/search/scope.js';

const PLACE = { kind: 'store', name: 'shop', stream: 'shop', topic: 'orders' } as const;
const NOW_MS = Date.parse('2026-01-31T08:00:00Z');

test.each([
  ['cust "42"', undefined, String.raw`search("cust \"42\"", "i")`],
  ['state = "paid"', undefined, 'state = "paid"'],
  ['a == 1', 'text', 'search("a == 1", "i")'],
  ['paid', 'filter', 'paid'],
  ['true', undefined, 'true'],
  ['true love', undefined, 'search("true love", "i")'],
  [' ', 'text', ''],
  [' ORD 7 \n', undefined, 'search("ORD 7", "i")'],
])('%s as %s is searched as %s', (q, as, expression) => {
  expect(expressionOf({ q, as })).toBe(expression);
});

test.each([
  ['', 'c == 1'],
  ['timeout', 'search("timeout", "i") && c == 1'],
  ['a == 1 || b', '(a == 1 || b) && c == 1'],
  ['a > 1 ? b : d', '(a > 1 ? b : d) && c == 1'],
  ['(a || b) && url == "http://x?a||b"', '(a || b) && url == "http://x?a||b" && c == 1'],
  ['a == 1 // why', 'a == 1 // why\n && c == 1'],
  ['a == 1 // && c == 1', 'a == 1 // && c == 1\n && c == 1'],
  ['a == 1 || b && c == 1', '(a == 1 || b && c == 1) && c == 1'],
  ['a == 1 && c == 1', 'a == 1 && c == 1'],
  ['a) || (b', 'a) || (b && c == 1'],
])('a click narrows %j to %j', (q, expected) => {
  expect(narrowed({ q, as: undefined }, 'c == 1')).toEqual({ q: expected, as: undefined });
});

test('a condition stays a condition, however it looks', () => {
  expect(narrowed({ q: 'a == 1', as: undefined }, 'b || c').q).toBe('a == 1 && (b || c)');
  expect(narrowed({ q: '', as: 'text' }, 'paid')).toEqual({ q: 'paid', as: 'filter' });
  expect(typedAs('text', 'paid')).toEqual({ q: 'paid', as: undefined });
});

test('an expression validates every record, and text only the candidates', () => {
  expect(['a == 1', 'abc'].map((q) => buildSearchQuery(PLACE, { q }, NOW_MS).filter.validate)).toEqual([
    'all',
    'candidates',
  ]);
});

test('a time is how long ago, or has a zone', () => {
  const { since, until } = buildSearchQuery(PLACE, { since: '1h30m', until: '2026-01-31T08:00:00+01:00' }, NOW_MS);
  expect([since, until]).toEqual([new Date('2026-01-31T06:30:00Z'), new Date('2026-01-31T07:00:00Z')]);
});

test.each([
  { since: '15' },
  { since: '2026-01-31T08:00:00' },
  { since: '2026-02-31T08:00:00Z' },
  { until: '1969-01-01T00:00:00Z' },
  { since: '1m', until: '2m' },
  { partitions: '1,x' },
  { from: '-1' },
  { to: '1,2' },
  { from: '9007199254740993' },
  { from: '5', to: '4' },
])('%j is refused, not ignored', (params) => {
  expect(() => buildSearchQuery(PLACE, params, NOW_MS)).toThrow();
});

test('a command has no character that a terminal acts on, and names the key without showing it', () => {
  const command = curlOf(
    buildSearchQuery(PLACE, { q: '\u001b[201~\u009b\u202e' }, NOW_MS),
    'http://localhost:7373',
    true,
  );
  expect(command).toMatch(/^[ -~\n]+$/);
  expect(command).toContain('Bearer $WINNOW_TOKEN');
});

function grepFor(params: Record<string, string>, address: string, setting: Partial<GrepSetting> = {}): object {
  const question = buildSearchQuery(scopeOf({ broker: 'main', stream: 'my shop', ...params })!, params, NOW_MS);
  const source = { kind: 'broker', name: 'main', address } as const;
  const service = { address: 'https://w', path: ['main'] };
  return grepOf(question, {
    source,
    service,
    hasView: false,
    hasComma: false,
    proxy: undefined,
    isLive: false,
    ...setting,
  });
}

test.each([
  [{ topic: 'a', from: '5' }, 'kafka://b:1', "winnow grep 'record.offset >= 5' kafka://b:1/a --newest"],
  [{ q: '-v' }, 'kafka://b:1', "winnow grep -iF --newest -- -v 'kafka://b:1/*'"],
  [
    { topics: 'a\nb*', order: 'oldest', since: '1h' },
    'kafkas://USER:PASSWORD@b:1?sasl=plain',
    "winnow grep true 'kafkas://USER:PASSWORD@b:1/a,b*?sasl=plain' --since 2026-01-31T07:00:00.000Z",
  ],
  [
    { topic: 'a/b', codec: 'text' },
    'iggy://b:1',
    "winnow grep true 'iggy://b:1/my%20shop/a%2Fb' --newest --codec text",
  ],
])('%j at %s is the command %s', (params, address, line) => {
  expect(grepFor(params, address)).toEqual({ line });
});

test.each([
  [{}, 'kafkas://w:2'],
  [{ sasl: 'PLAIN' }, undefined],
  [{ needs_certificate: true }, undefined],
])('a command names only a proxy that anybody can use: %j', async (needs, proxy) => {
  const kafka = { stream: 'kafka', address: 'w:2', tls: true, ...needs };
  const session = { winnow: { sources: async () => [] }, me: { info: { kafka } } };
  expect(await loadGrepSetting(session as never, { source: { topic: 'eu' } } as never, false)).toMatchObject({
    proxy,
  });
});

test.each([
  ['a view that needs a login', { hasView: true }],
  ["a caller who isn't told the broker's address", { source: { kind: 'broker', name: 'main' } }],
] as const)('a command asks the service for %s', (_name, setting) => {
  expect(grepFor({ topic: 'eu' }, 'kafka://b:1', setting)).toEqual({
    line: 'winnow grep true main/eu --newest --address https://w',
  });
});

test('a command lists no topics with commas if a name has one', () => {
  const commandFor = (topics: string): object => grepFor({ topics, order: 'oldest' }, 'iggy://b:1', { hasComma: true });
  expect(commandFor('a\nb')).toEqual({ line: "winnow grep true 'iggy://b:1/my%20shop/a' 'iggy://b:1/my%20shop/b'" });
  expect(commandFor('*')).toEqual({ line: "winnow grep true 'iggy://b:1/my%20shop/*'" });
  for (const topics of ['a,*', 'a,b\nc*']) expect(commandFor(topics)).toHaveProperty('whyNot');
});

test('a command reads a view at the proxy, and there is none where it would give other records', () => {
  expect(grepFor({ topic: 'eu' }, 'kafka://b:1', { hasView: true, proxy: 'kafka://w:2', isLive: true })).toEqual({
    line: 'winnow grep true kafka://w:2/eu --follow',
  });
  expect(grepFor({ topic: 'a', latest: '1', to: '5' }, 'kafka://b:1')).toHaveProperty('whyNot');
});
