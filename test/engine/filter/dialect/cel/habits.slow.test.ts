/** What people bring from other tools gets advice that, if it is followed, selects the record and no other. */
import { describe, expect, it } from 'vitest';
import type { HeaderValue } from '../../../../../src/core/record/header-value.js';
import { faultAdvice } from '../../../../../src/core/record/fault-advice.js';
import { type Outcome, SELECTED, verdictOf } from '../../../../../src/core/record/verdict.js';
import { compileCel } from '../../../../../src/engine/filter/dialect/cel/compile.js';
import { Evaluator } from '../../../../../src/engine/filter/reference/evaluate.js';
import { cachedRegexEngine as regex } from '../../../../support/filter/regex-engine.js';
import { decodersOf, NO_SOURCES } from '../../../../support/filter/schemas.js';
import { problemFrom } from '../../../../support/refused.js';

interface Given {
  readonly value?: unknown;
  readonly headers?: Record<string, string>;
  readonly ms?: number;
}

const compiled = (text: string) => compileCel(text, { strict: true, regex, seeksMistakes: true });

function judged(text: string, { value = {}, headers = {}, ms = 1 }: Given): Outcome {
  const { lowered } = compiled(text);
  const values = Object.entries(headers).map(([name, one]): [string, HeaderValue] => [
    name,
    { kind: 'raw', value: Buffer.from(one) },
  ]);
  const payload = value === null ? null : Buffer.from(JSON.stringify(value));
  const record = { payload, key: null, offset: 0n, timeNanos: BigInt(ms) * 1_000_000n, headers: () => new Map(values) };
  const evaluator = new Evaluator(lowered, decodersOf(lowered, NO_SOURCES), regex);
  return evaluator.evaluate(record, { maxPayloadBytes: 2 ** 20 });
}

const selects = (text: string, given: Given): boolean => verdictOf(judged(text, given)) === SELECTED;

const adviceFor = (typed: string): string => problemFrom(() => compiled(typed)).detail.split('\n')[0]!;

/** The expression in the sentence that has `words`. */
function offerFor(typed: string, words = 'Did you mean'): string {
  const advice = adviceFor(typed);
  expect(advice).toContain(words);
  return /`(.*?)`/.exec(advice.slice(advice.indexOf(words)))![1]!;
}

describe('a filter of Redpanda Console or yozefu', () => {
  it.each<[string, unknown, unknown]>([
    ['return value.id === 2', { id: 2 }, { id: 3 }],
    ["return value.a.b !== 'key';", { a: {} }, { a: { b: 'key' } }],
    ['return value.a !== undefined', { a: 1 }, {}],
    ['return offset === 0 && value.size.includes("x") && value.key.length > 1', { size: 'axb', key: [1, 2] }, {}],
    ['value === 2', { value: 2 }, 2],
    ['from begin where offset <= 3_460 and value.a_1_2 starts with "V"', { a_1_2: 'Vi' }, { a_1_2: 'iV' }],
    ['from begin size > 1_0 and value contains "up"', { a: 'set up' }, { a: 'up' }],
  ])('%s gets an offer', (typed, wanted, other) => {
    expect([wanted, other].map((value) => selects(offerFor(typed), { value }))).toEqual([true, false]);
  });

  it.each([
    ['if (value.id === 2) { return true }', 'one condition'],
    ['from begin offset > 1 limit 20', 'Leave out `limit`'],
    ['return != 2', '`payload["return"]`'],
  ])('%s is told of %s', (typed, words) => {
    expect(adviceFor(typed)).toContain(words);
  });
});

describe('a filter of kafbat or Conduktor', () => {
  const [north, south] = [{ headers: { region: 'north' } }, { headers: { region: 'south' } }];
  const timeout = { headers: { 'error.class': 'Timeout', 'x-b3.trace-id': 't' } };

  it.each<[string, Given, Given]>([
    ['!has(record.value)', { value: null }, {}],
    ['has(record.valueAsText) && record.offset == 0', {}, { value: null }],
    ['record.valueAsText == null', { value: null }, {}],
    ['has(record.value.a.b) && record.value.a.b > 1', { value: { a: { b: 2 } } }, { value: { a: {} } }],
    ["record.header.region == 'north'", north, south],
    ["'region' in record.headers && record.headers['region'] == 'north'", north, south],
    ["record.header.error.class == 'Timeout'", timeout, north],
    ['headers.error.class == "Timeout"', timeout, north],
    ['has(headers.error.class) && headers.error.class.startsWith("Time")', timeout, north],
    ['has(headers.x-b3.trace-id)', timeout, north],
    ["record.header.region = 'north' AND record.offset <> 7", north, south],
    ['record.timestamp == 98717823712', { ms: 98_717_823_712 }, { ms: 98_717_823_713 }],
    ['record.timestampMs / 1000 == 1769846400', { ms: 1_769_846_400_999 }, { ms: 1_769_846_401_000 }],
    ['record.headers.size() == 1 && record.headers.exists(k, k.startsWith("re"))', north, timeout],
    ['record.timestampMs > 1769846400000 - 500', { ms: 1_769_846_399_501 }, { ms: 1_769_846_399_500 }],
    [
      'record.timestampMs - record.value.sent > 100',
      { ms: 1201, value: { sent: 1100 } },
      { ms: 1200, value: { sent: 1100 } },
    ],
    ['record.timestamp > timestamp("2026-01-01T00:00:00Z")', { ms: 1_769_846_400_000 }, {}],
  ])('such as %s is offered in CEL', (typed, wanted, other) => {
    const offer = offerFor(typed);
    expect([selects(offer, wanted), selects(offer, other)], offer).toEqual([true, false]);
  });

  it.each(['record.timestampMs', 'record.timestamp', 'record.header.x', 'record.value.x', 'record.keyAsText'])(
    'is told the name for %s, if something else is wrong too',
    (name) => {
      const advice = adviceFor(`${name} == 1 && size(a) > "3"`);
      expect(advice).not.toContain('payload.record');
      expect(advice).toMatch(/Write `|The headers are|Compare `/);
    },
  );

  it('is told that the stored text needs another codec', () => {
    expect(adviceFor(`record.valueAsText.contains('"a": 1')`)).toContain('--codec text');
  });

  it.each(['headers["error"]["class"] == "a"', 'headers.error.class == "a" && size(a) > "3"'])(
    'is told both spellings for %s, which has no offer',
    (typed) => expect(adviceFor(typed)).toMatch(/`headers\["a.b"\]`.*`json\(headers.a\).b`/),
  );

  it('is told what else a dot after a header may mean', () => {
    const typed = 'headers.error.class == "a"';
    expect(selects(`${offerFor(typed, 'For JSON')} == "a"`, { headers: { error: '{"class":"a"}' } })).toBe(true);
    const value = { headers: { error: { class: 'a' } } };
    expect(selects(`${offerFor(typed, 'of the payload')} == "a"`, { value })).toBe(true);
  });
});

describe('a query of Kibana', () => {
  it.each<[string, object, object]>([
    ['level:ERROR', { level: 'ERROR' }, { level: 'INFO' }],
    ['level : "a \\"b\\" or c"', { level: 'a "b" or c' }, { level: 'c' }],
    ['level.keyword:ERROR AND host.name:web-1', { level: 'ERROR', host: { name: 'web-1' } }, { level: 'ERROR' }],
    ['a:1 or b:2 and c:true', { a: 1 }, { b: 2, c: false }],
    ['(a:1 || b:2) && c:-1.5', { b: 2, c: -1.5 }, { a: 1 }],
    ['level:(WARN OR ERROR)', { level: 'WARN' }, { level: 'INFO' }],
    ['NOT log.level:INFO', {}, { log: { level: 'INFO' } }],
    ['a:1 and not level:(INFO or DEBUG)', { a: 1 }, { a: 1, level: 'DEBUG' }],
    ['not status:>=500', { status: null }, { status: 500 }],
    ['not host:web*', { host: null }, { host: 'web-1' }],
    ['-level:INFO', { level: 'WARN' }, { level: 'INFO' }],
    ['user:*', { user: '' }, { user: null }],
    ['not _exists_:user', { user: null }, { user: 'a' }],
    ['zip:01234', { zip: '01234' }, { zip: 1234 }],
    ['host:web*', { host: 'web-1' }, { host: 'a-web' }],
    ['host:*.eu', { host: 'a.eu' }, { host: 'a.eu.com' }],
    ['path:/a.b/*/c\\*', { path: '/a.b/7/c*' }, { path: '/axb/7/c*' }],
    ['ip:10.0.0.0/8', { ip: '10.1.2.3' }, { ip: '11.0.0.0' }],
    ['source.ip:"2001:db8::/32"', { source: { ip: '2001:db8::1' } }, { source: { ip: '10.1.2.3' } }],
    ['not ip:10.0.0.0/8', {}, { ip: '10.1.2.3' }],
    ['not ip:10.0.0.0/8', { ip: '::1' }, { ip: '10.1.2.3' }],
    ['message:10.0.0.0/8', { message: 'added 10.0.0.0/8' }, { message: '10.1.2.3' }],
    ['url:http://a/b', { url: 'http://a/b' }, {}],
    ['message:"Connection refused"', { message: 'db: connection refused!' }, { message: 'refused' }],
    ['status:>=500', { status: 500 }, { status: 499 }],
    ['status >= 500 and level:ERROR', { status: 500, level: 'ERROR' }, { status: 499, level: 'ERROR' }],
    ['status:[400 TO 500}', { status: 400 }, { status: 500 }],
    ['status:{400 TO *]', { status: 401 }, { status: 400 }],
    [
      '@timestamp:[2026-01-01 TO 2026-01-31]',
      { '@timestamp': '2026-01-31T08:00:00Z' },
      { '@timestamp': '2026-02-01T00:00:00Z' },
    ],
    ['timeout AND namespace:shop', { namespace: 'shop', why: 'a Timeout' }, { namespace: 'shop' }],
  ])('such as %s is offered in CEL', (typed, wanted, other) => {
    const offer = offerFor(typed);
    expect([selects(offer, { value: wanted }), selects(offer, { value: other })], offer).toEqual([true, false]);
  });

  it('that only joins words is offered as a search', () => {
    const offer = offerFor('timeout OR "no route"', 'for the words');
    expect(['No route to host', 'route'].map((why) => selects(offer, { value: { why } }))).toEqual([true, false]);
  });

  it('is offered for the other mappings of its fields too', () => {
    expect(selects(offerFor('log.text:timeout', 'within a string'), { value: { log: { text: 'A Timeout' } } })).toBe(
      true,
    );
    const quoted = offerFor('code:>=500 AND NOT code:503', 'in quotes');
    expect(['500', '503', '99'].map((code) => selects(quoted, { value: { code } }))).toEqual([true, false, false]);
    expect(selects(offerFor('log.level:ERROR', 'the dots'), { value: { 'log.level': 'ERROR' } })).toBe(true);
  });

  it.each(['a:1 b:2', 'a:b c', 'a:/b.*/', 'a:b~2', 'a:b?c', 'a:(b', 'a:', 'a:1 and'])(
    'such as %s is not guessed at',
    (typed) => {
      expect(adviceFor(typed)).toMatch(/^[^?]*Compare with `==`/);
    },
  );

  it.each(['http://example.com', 'a ? b : ', '12:30', 'a == 1 && b:'])('is not seen in %s', (typed) => {
    expect(adviceFor(typed)).not.toMatch(/Did you mean|"ERROR"/);
  });
});

describe('`now`', () => {
  it('gets one warning that leads to --since, unless it is written as a field', () => {
    expect(compiled('record.time > now - duration("90m") && record.time < now').warnings).toEqual([
      expect.objectContaining({ position: 14, reason: 'now_is_a_field', hint: expect.stringContaining('--since 90m') }),
    ]);
    expect(compiled('payload.now == 1 && a.now == 2 && a.exists(now, now)').warnings).not.toContainEqual(
      expect.objectContaining({ reason: 'now_is_a_field' }),
    );
  });

  it.each([
    'record.time > now() - duration("24h")',
    'at > Date.now() - duration("24h")',
    '@timestamp > now-24h',
    'at:[now-24h TO now]',
  ])('leads there once if %s is refused', (typed) => expect(adviceFor(typed).match(/--since 24h/g)).toHaveLength(1));
});

describe('a negative index', () => {
  const value = { ref: 'refs/tags/v1', tags: ['a', 'v1', 'b'] };

  it.each(['ref.split("/")[-1] == "v1"', 'tags.filter(t, t != "")[-2] == "v1"'])(
    'in %s gets a warning with one that works',
    (typed) => {
      const { hint } = compiled(typed).warnings.find(({ reason }) => reason === 'path_never_there')!;
      const fixed = typed.replace(/-\d/, /`(.*)`/.exec(hint)![1]!);
      expect([selects(typed, { value }), selects(fixed, { value })]).toEqual([false, true]);
    },
  );

  it.each(['{-1: ref}[-1] == "v1"', 'payload[0][-2] == "v1"'])('may be the key of a map in %s', (typed) => {
    expect(compiled(typed).warnings).toEqual([]);
  });
});

describe('`format`', () => {
  it.each(['%05d', '%-8s', '%v', '5%', '%.101f'])('is refused with the clause %s', (template) => {
    expect(adviceFor(`"${template}".format([n]) == "a"`)).toContain('A clause is %s');
  });

  it('offers a way to pad that works', () => {
    const padded = /write `(.*?)`/.exec(adviceFor('"%05d".format([n]) == "00503"'))![1]!;
    expect(selects(`${padded} == "00503"`, { value: { n: 503 } })).toBe(true);
  });

  it('gets a warning if it has fewer values than clauses', () => {
    expect(compiled('"%s %d".format([n]) == "a"').warnings).toMatchObject([{ reason: 'type_never_compares' }]);
    expect(compiled('"%.1f%%".format([n]) == "a"').warnings).toEqual([]);
  });
});

describe('the advice on a mismatch', () => {
  it('shows a guard with which a text that is too short is simply no match', () => {
    const [, guarded = ''] = /as in (.*?")\./.exec(faultAdvice({ reason: 'type_mismatch' })) ?? [];
    const outcomeOf = (text: string, id: string) => judged(text, { value: { id } });
    expect(outcomeOf(guarded, 'x')).toBe(outcomeOf(guarded, 'other'));
    expect(outcomeOf(guarded.split('&&')[1]!, 'x')).not.toBe(outcomeOf(guarded, 'other'));
    expect(selects(guarded, { value: { id: 'ORD-1' } })).toBe(true);
  });
});

describe('a function of another extension', () => {
  it.each<[string, string, object]>([
    ['a.first()', '== 1', { a: [1, 2] }],
    ['a.last()', '== 2', { a: [1, 2] }],
    ['math.greatest(a, b)', '== 2', { a: 1, b: 2 }],
    ['math.least(a, b)', '== 1', { a: 1, b: 2 }],
    ['math.abs(a)', '== 1', { a: -1 }],
    ['sets.intersects(a, b)', '', { a: [1, 2], b: [2, 3] }],
    ['sets.equivalent(a, b)', '', { a: [1, 2], b: [2, 1, 1] }],
    ['sets.contains(a, b)', '', { a: [1, 2], b: [2] }],
    ['a.isEmail()', '', { a: 'a@b.c' }],
    ['a.isUuid()', '', { a: '123E4567-e89b-12d3-a456-426614174000' }],
  ])('such as %s is written out', (call, rest, value) => {
    const [, offer] = /`([^`]*)`\.$/.exec(adviceFor(`${call} ${rest}`))!;
    expect(selects(`${offer} ${rest}`, { value }), offer).toBe(true);
  });

  it.each(['a.slice(0, 1)', 'a.sort()', 'a.flatten()', 'cel.bind(x, a, x)', 'a.decode()'])(
    'such as %s is taken for no misspelling',
    (call) => expect(adviceFor(`${call} == b`)).not.toContain('Did you mean'),
  );
});
