/** The lines that the console gives a consumer, and what it says of a sample. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { searchParamsOf } from '../../src/console/deliver/definition.js';
import { kcatLine, propertyLines } from '../../src/console/deliver/lines.js';
import { whyNotPrivate } from '../../src/console/deliver/privacy.js';
import { listSampleWarnings } from '../../src/console/deliver/sample.js';
import { filterOf } from '../../src/console/search/question.js';

const READING = { address: 'winnow.example:9192', tls: true, topic: '-orders', group: ` it's $é\\\n` };

it('marks the text of a search link as a filter only if it would pass for plain text', () => {
  const marks = ['a == 1', 'paid'].map((filter) => searchParamsOf({ dialect: 'cel', filter })!['as']);
  expect(marks).toEqual([undefined, 'filter']);
});

it("searches with a saved filter's cel_version until its text is edited", () => {
  const { q, as, cel1 } = searchParamsOf({ dialect: 'cel', filter: 'has(a)', cel_version: 1 })!;
  expect(filterOf({ q: q!, as }, undefined, cel1)).toEqual({ dialect: 'cel', filter: 'has(a)', cel_version: 1 });
  expect(filterOf({ q: 'has(b)', as }, undefined, cel1)).toEqual({ dialect: 'cel', filter: 'has(b)' });
});

it('keeps each name one argument of kcat', () => {
  const words = (line: string): string[] =>
    execFileSync('bash', ['-c', `kcat() { printf '%s\\0' "$@"; }; ${line}`], { encoding: 'utf8' })
      .split('\0')
      .slice(0, -1);
  const start = ['-b', READING.address, '-X', 'security.protocol=SSL'];
  const member = ['-G', READING.group, '-X', `client.id=kcat-${READING.group}`, '-X', 'auto.offset.reset=earliest'];
  expect(words(kcatLine(READING))).toEqual([...start, ...member, '--', '-orders']);
  expect(words(kcatLine({ ...READING, group: undefined }))).toEqual([...start, '-C', '-t', '-orders']);
});

it('escapes a name for a Java properties file', () => {
  expect(propertyLines(READING).split('\n')).toContain(String.raw`group.id=\u0020it's $\u00e9\u005c\u000a`);
  expect(propertyLines(READING)).toContain('security.protocol=SSL');
});

it.each([
  ['PLAIN', 'plain.PlainLoginModule required username=', 'sasl.username=READER'],
  ['SCRAM-SHA-512', 'scram.ScramLoginModule required username=', 'sasl.username=READER'],
  ['OAUTHBEARER', 'oauthbearer.OAuthBearerLoginModule required clientId=', 'sasl.oauthbearer.method=oidc'],
])('writes a login by %s for Java and for kcat', (sasl, ofJava, ofKcat) => {
  expect(propertyLines({ ...READING, sasl })).toContain(
    `security.protocol=SASL_SSL\nsasl.mechanism=${sasl}\nsasl.jaas.config=org.apache.kafka.common.security.${ofJava}`,
  );
  expect(kcatLine({ ...READING, tls: false, sasl })).toContain(
    `-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=${sasl} -X ${ofKcat}`,
  );
});

it.each([
  [{}, ', and SASL credentials in kafka.broker.'],
  [{ sasl: 'PLAIN' }, '.'],
  [{ has_logins_file: true }, '.'],
])('advises a SASL login for private views only where it is needed: %j', (kafka, end) => {
  const advice = whyNotPrivate({ me: { info: { kafka } } } as never, { topic: 'orders' } as never);
  expect(advice).toBe(`For a private view, start Winnow with orders in kafka.private_bases${end}`);
});

it('tells of the unfinished writes that a sample has skipped', () => {
  const gaps = (more: object) => listSampleWarnings({ examined: 1, stop: 'end_of_visible', ...more }).filter(Boolean);
  expect(gaps({})).toEqual([]);
  expect(gaps({ torn_bytes: 42 })).toEqual(['The sample skips 42 bytes of unfinished writes, which are not records.']);
});
