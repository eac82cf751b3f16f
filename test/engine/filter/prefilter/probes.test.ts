/** What a payload has to hold for a filter to match it, and which filters need nothing. */
import { describe, expect, it } from 'vitest';
import { clausesOf } from '../../../../src/engine/filter/compiled/prefilter/clauses.js';
import { type Encoding, type Probe, probeOf } from '../../../../src/engine/filter/compiled/prefilter/probes.js';
import type { LoweredFilter } from '../../../../src/engine/filter/ir.js';
import { loweredIn } from '../../../support/filter/languages.js';

function shown({ bytes, afterKey, range, afterLength }: Probe): string {
  const before = afterKey ? `${Buffer.from(afterKey)}:` : afterLength ? `<${afterLength.join('|')}>` : '';
  return `${before}${Buffer.from(bytes)}${range ? `:${range.low}…${range.high}` : ''}`;
}

/** The clauses that have probes in the encoding. Each is written as its probes with ` or ` between them. */
function clausesIn(filter: LoweredFilter, encoding: Encoding = 'json'): string[] {
  return clausesOf(filter)
    .map((clause) => clause.map((wanted) => probeOf(wanted, encoding)))
    .flatMap((clause) => (clause.every((probe) => probe !== null) ? clause.map(shown).join(' or ') : []));
}

const exact = (text: string): LoweredFilter => loweredIn('cel', text);
const fast = (text: string): LoweredFilter => ({ ...exact(text), validate: 'candidates' });

describe('the clauses of a filter in JSON', () => {
  it.each([
    ['a == "safe"', ['"a":"safe"']],
    ['b.a in ["x", "yz"]', ['"a":"x" or "a":"yz"']],
    ['a.startsWith("sa")', ['"a":"sa']],
    ['a.endsWith("fe")', ['fe"']],
    ['a.contains("af")', ['af']],
    ['a[0] == "été 🛰"', ['"été 🛰"']],
    ['"red" in tags', ['"red"']],
    ['items.exists(i, i.sku == "A-1" && i.qty > 10)', ['"A-1"']],
    ['a == "x" && b != c && (d == "y" && e.endsWith("w"))', ['"a":"x"', '"d":"y"', 'w"']],
    ['search("timeout")', ['timeout']],
    ['search("Timeout", "i")', ['meout']],
    ['n == 5', ['"n":5…5']],
    ['n > 5', ['"n":6…Infinity']],
    ['n >= 5', ['"n":5…Infinity']],
    ['n < -2.5', ['"n":-Infinity…-3']],
  ])('%s has %j', (text, clauses) => {
    expect([clausesIn(exact(text)), clausesIn(fast(text))]).toEqual([clauses, clauses]);
  });

  it.each([
    ['application/json', '"a":"application'],
    ['a/application', 'application"'],
    ['say "hello"', 'hello'],
    ['C:\\temp', 'temp"'],
    ['one\ntwo2', 'two2"'],
  ])('leave out what has a short escape in %j', (value, probe) => {
    expect(clausesIn(fast(`a == ${JSON.stringify(value)}`))).toEqual([probe]);
  });

  it.each([
    ...['', '"', '/', '\n\\'].map((value) => `a == ${JSON.stringify(value)}`),
    'a in ["x", ""]',
    'a == null',
    '!(a == "x")',
    'a == "x" || !has(b)',
    'a == "x" || headers.h == "x"',
    'items.all(i, i.sku == "A-1")',
    'items.exists(i, record.key == "k")',
    'mode.lowerAscii() == "safe"',
    'json(a).mode == "safe"',
  ])('%s has none', (text) => {
    expect([clausesIn(exact(text)), clausesIn(fast(text))]).toEqual([[], []]);
  });

  it('are none if mismatches are delivered', () => {
    expect(clausesIn({ ...fast('a == "x"'), mismatchPolicy: 'pass' })).toEqual([]);
  });

  it.each([
    ['a == "x" || b == "y"', ['"a":"x" or "b":"y"']],
    ['has(a)', ['"a"']],
    ['mode == "safe" && a.all(x, a.all(y, x == y))', ['"mode":"safe"']],
  ])('%s has %j only if faults and mismatches may go uncounted', (text, clauses) => {
    expect([clausesIn(exact(text)), clausesIn(fast(text))]).toEqual([[], clauses]);
  });
});

describe('the clauses of a filter in other codecs', () => {
  it.each<[Encoding, string, string[]]>([
    ['avro', 'a == "a/b"', ['<6|0>a/b']],
    ['protobuf', 'a == "a/b"', ['<3|0>a/b']],
    ['cbor', 'a == "a/b"', ['<3|99>a/b']],
    ['msgpack', 'a == "a/b"', ['<3|163>a/b']],
    ['text', 'payload == "a/b"', ['a/b']],
    ['avro', 'a.startsWith("a/b")', ['a/b']],
    ['avro', 'n > 5', []],
    ['avro', 'search("12.5")', []],
  ])('in %s, %s has %j', (encoding, text, clauses) => {
    expect(clausesIn(fast(text), encoding)).toEqual(clauses);
  });
});
