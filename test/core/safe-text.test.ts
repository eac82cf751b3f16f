/** The masking of passwords and the escaping of control characters. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { type GrepQuery, textOffer } from '../../src/cli/search/grep/question.js';
import { masked, safeJson } from '../../src/core/safe-text.js';
import { shellWord } from '../../src/core/shell-word.js';
import { problemDocument } from '../../src/api/problem.js';

it.each([
  ["open 'postgres://u:secret@db/w'", "open 'postgres://u:***@db/w'"],
  ['/home/postgres:/u:secret@db/w', '/home/postgres:/u:***@db/w'],
  ['kafkas://u:a/b@c#d"e%40f@one:9093,two:9093?sasl=plain', 'kafkas://u:***@one:9093,two:9093?sasl=plain'],
  ['kafka://u@example.org:12345@one', 'kafka://u@example.org:***@one'],
  ['redis://:password@db', 'redis://:***@db'],
  ['https://u:two words@host', 'https://u:***@host'],
  [`given "https://u:${'x'.repeat(54)}"`, 'given "https://u:***"'],
  [`given "https://u:1234-${'x'.repeat(49)}"`, 'given "https://u:***"'],
  ['u:secret@one:9092 is no folder', 'u:***@one:9092 is no folder'],
  ['url == "http://u:secret@db"||to == "a@b"', 'url == "http://u:***@db"||to == "a@b"'],
  [`https://u:${'x'.repeat(3000)}@host is down`, 'https://u:*** is down'],
  ['/v1/http%3A%2F%2Fu%3Asecret%40host', '/v1/http%3A%2F%2Fu%3A***%40host'],
  ['postgres://db/w?password=a&sslpassword=b&user=u', 'postgres://db/w?password=***&sslpassword=***&user=u'],
])('masks the password in case %#', (text, expected) => {
  expect(masked(text)).toBe(expected);
});

it.each([
  'expected kafka://HOST:PORT or kafkas://USER:PASSWORD@HOST:PORT?sasl=scram-sha-512',
  'http://127.0.0.1:7373/v1 is down: write to ops@example.org',
  'http://[::1]:7373 and kafka://one:9092,two:9092/orders?token_file=/run/token',
  'store:data/shop/orders/* at /var/lib/a:b',
  'kafka://host:abc and a:/b:c',
  'url == "http://db:main" || true || to == "a@b"',
  '{"any":[{"url":"http://db:80"},{"to":"a@b"}]}',
])('leaves %j alone', (text) => {
  expect(masked(text)).toBe(text);
  expect(JSON.parse(safeJson(JSON.stringify(text)))).toBe(text);
});

it('keeps JSON valid, and its values apart from passwords', () => {
  const value = { name: '\\\u001b\u009b\u202e\u2028"', cut: 'http://u:a', mail: 'b@c', url: 'http://u:"\\@h' };
  const json = safeJson(`${JSON.stringify(value)}\n`);
  expect(json).toMatch(/^[ -~]+\n$/);
  expect(JSON.parse(json)).toEqual({ ...value, url: 'http://u:***@h' });
});

it('writes a name with control characters as a shell word that can be printed and pasted', () => {
  const name = "it's\u001b[2J\n\u009b\u202e\\u0041";
  expect(shellWord(name)).toMatch(/^[ -~]+$/);
  expect(execFileSync('bash', ['-c', `printf %s ${shellWord(name)}`], { encoding: 'utf8' })).toBe(name);
});

it('masks the problem of an error frame', () => {
  expect(problemDocument({ code: 'not_found', detail: 'No http://u:secret@h' }, 'id').detail).toBe('No http://u:***@h');
});

it('offers no search for a text that would be printed otherwise than it was given', () => {
  const offer = (filter_text: string) => textOffer({ filter: { filter_text } } as GrepQuery);
  expect(offer('http://u:secret@h')).toBe('To search for this as text, add -F.');
  expect(offer('a\tb')).toBe(String.raw`To search for this as text, give -F 'a'$'\x09''b'`);
});
