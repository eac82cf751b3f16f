/** The masking of passwords and the escaping of control characters. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { masked, safeJson } from '../../src/core/safe-text.js';
import { shellWord } from '../../src/core/shell-word.js';

it.each([
  ["open 'postgres://u:secret@db/w'", "open 'postgres://u:***@db/w'"],
  ['/home/postgres:/u:secret@db/w', '/home/postgres:/u:***@db/w'],
  ['kafkas://u:a/b@c#d"e%40f@one:9093,two:9093?sasl=plain', 'kafkas://u:***@one:9093,two:9093?sasl=plain'],
  ['kafka://u@example.org:12345@one', 'kafka://u@example.org:***@one'],
  ['redis://:password@db', 'redis://:***@db'],
  ['https://u:two words@host', 'https://u:***@host'],
  ['given "https://u:cut-of"', 'given "https://u:***"'],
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
])('leaves %j alone', (text) => {
  expect(masked(text)).toBe(text);
});

it('keeps JSON valid, and its values apart from passwords', () => {
  const value = { name: '\\\u001b\u009b\u202e\u2028"', cut: 'http://u:a', mail: 'b@c', url: 'http://u:"\\@h' };
  const json = safeJson(`${JSON.stringify(value)}\n`);
  expect(json).toMatch(/^[ -~]+\n$/);
  expect(JSON.parse(json)).toEqual({ ...value, cut: 'http://u:***', url: 'http://u:***@h' });
});

it('writes a name with control characters as a shell word that can be printed and pasted', () => {
  const name = "it's\u001b[2J\n\u009b\u202e\\u0041";
  expect(shellWord(name)).toMatch(/^[ -~]+$/);
  expect(execFileSync('bash', ['-c', `printf %s ${shellWord(name)}`], { encoding: 'utf8' })).toBe(name);
});
