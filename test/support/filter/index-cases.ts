/** Records on which the index must not skip filters, and which random records hardly ever are. */
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { bareRecords, type RecordBytes } from '../codec/staged-batch.js';

export interface IndexCase {
  readonly name: string;
  readonly dialect: string;
  /** Writes the filter with the number `n`. */
  readonly filterOf: (n: number) => string;
  readonly record: RecordBytes;
  /** The result of at least one filter: `selected`, or a reason. */
  readonly result: string;
}

const json = (value: unknown): RecordBytes => bareRecords([Buffer.from(JSON.stringify(value))])[0]!;

const cel = (name: string, filterOf: IndexCase['filterOf'], record: RecordBytes, result: string): IndexCase => ({
  name,
  dialect: 'cel',
  filterOf,
  record,
  result,
});

const laser = (expr: object): string => JSON.stringify({ v: 1, evaluator_version: 1, codec: 'json', expr });

const FLOAT_RECORD = { ...json({}), headerBlock: encodeHeaders([{ key: 'n', value: { kind: 'f32', value: 19.99 } }]) };
const LARGE_PATTERN = '[01]{500}';
/** It is longer than LARGE_PATTERN may read. */
const LONG_TEXT = 's'.repeat(200_000);
const zeros = (count: number): number[] => Array<number>(count).fill(0);

const MANY_FIELDS = zeros(60)
  .map((_, n) => `i == field${n}`)
  .join(' || ');

export const INDEX_CASES: readonly IndexCase[] = [
  cel(
    'a fault in the part of a loop that is too large to look up',
    (n) => `list.exists(i, ${MANY_FIELDS} || s.matches("${LARGE_PATTERN}")) && level > ${n}`,
    json({ list: [1], s: LONG_TEXT, level: -1 }),
    'too_large',
  ),
  cel(
    'a text that is too long for a regex, and lacks its literal',
    (n) => `s.matches("x${n % 2}y${LARGE_PATTERN}")`,
    json({ s: LONG_TEXT }),
    'too_large',
  ),
  cel(
    'such a text before a range that the record is not in',
    (n) => `s.matches("${LARGE_PATTERN}") && level > ${n}`,
    json({ s: LONG_TEXT, level: -1 }),
    'too_large',
  ),
  cel(
    'such a text after a prefix of a missing field',
    (n) => `path.startsWith("/${n}/") && s.matches("${LARGE_PATTERN}")`,
    json({ s: LONG_TEXT }),
    'too_large',
  ),
  cel(
    'a loop that uses up its work on the record',
    (n) => `l.exists(x, s == "v${n}")`,
    json({ s: LONG_TEXT, l: zeros(200) }),
    'too_large',
  ),
  cel(
    'a loop that uses up its work on its own literal',
    (n) => `l.exists(x, x == "${n}${'v'.repeat(12_000)}")`,
    json({ l: zeros(3000) }),
    'too_large',
  ),
  cel(
    'a loop that uses up its work before its key',
    (n) => `l.exists(x, s != "" && x == "v${n}")`,
    json({ s: LONG_TEXT, l: Array<string>(200).fill('') }),
    'too_large',
  ),
  cel(
    'a match at the end of a list that is too long to look up',
    (n) => `"x${n}" in tags`,
    json({ tags: [...Array<string>(20_000).fill('tag'), 'x3', 'x4'] }),
    'selected',
  ),
  cel(
    'a match after a text that almost has every key at every byte',
    (n) => `s.contains("${'a'.repeat(100)}b${n}.")`,
    json({ s: `${'a'.repeat(5000)}b3.${'a'.repeat(100)}b4.` }),
    'selected',
  ),
  cel(
    'a 32-bit float between bounds that cross',
    () => 'headers.n >= 19.99 && headers.n <= 19.989999771118164',
    FLOAT_RECORD,
    'selected',
  ),
  cel(
    'a number between bounds that cross',
    (n) => (n === 0 ? 'level >= 1 && level <= 9' : `level >= ${9 + n} && level <= 3`),
    json({ level: 5 }),
    'selected',
  ),
  cel(
    'a 32-bit float that is in a range only by its shortest decimal',
    () => 'headers.n >= 19.99',
    FLOAT_RECORD,
    'selected',
  ),
  cel(
    'a match by the second of two prefixes',
    (n) => `s.startsWith("a${n}.") || s.startsWith("b${n}.")`,
    json({ s: 'b3.' }),
    'selected',
  ),
  cel('an empty list, of which all elements match', (n) => `l.all(x, x == "v${n}")`, json({ l: [] }), 'selected'),
  cel(
    'a fault before the operand of `||` whose key the record has',
    (n) => {
      const [loop, tenant] = [`list.exists(i, s.lowerAscii() == "${n}")`, `tenant == "t${n}"`];
      // The first filter decides that the tenant is looked up first.
      return n === 0 ? `${tenant} || ${loop}` : `${loop} || ${tenant}`;
    },
    json({ list: zeros(1000), s: LONG_TEXT, tenant: 't3' }),
    'too_large',
  ),
  cel(
    'two elements where `exists_one` wants one',
    (n) => `l.exists_one(x, x == "v${n}")`,
    json({ l: ['v3', 'v3', 'v4'] }),
    'selected',
  ),
  cel(
    'the key of an operand of `||` that needs more',
    (n) => `tenant == "t${n}" || (s.startsWith("a${n}.") && level != 1)`,
    json({ tenant: 't4', s: 'a3.', level: 1 }),
    'selected',
  ),
  cel(
    'a bound between the two readings of a float',
    (n) => `headers.n ${n % 2 === 0 ? '<' : '>'} 19.9899999${n}`,
    FLOAT_RECORD,
    'selected',
  ),
  {
    name: 'the prefix of a glob, without its rest',
    dialect: 'laser',
    filterOf: (n) => laser({ text: { field: 's', kind: 'glob', pattern: `a${n}.*x*` } }),
    record: json({ s: 'a3.b' }),
    result: 'skipped',
  },
  cel('a match among the keys of a map', (n) => `"k${n}" in m`, json({ m: { k3: 'v' } }), 'selected'),
  cel(
    'an address in one range with many spellings',
    (n) => `cidr("10.0.0.${n}/8").containsIP(ip)`,
    json({ ip: '10.1.2.3' }),
    'selected',
  ),
  {
    name: 'a list where `contains` could also find a part of a text',
    dialect: 'laser',
    filterOf: (n) => laser({ pred: { field: 'a', op: 'contains', value: { kind: 'string', value: `x${n}` } } }),
    record: json({ a: ['x3'] }),
    result: 'selected',
  },
  {
    name: 'a mismatch beside an integer that has no order with doubles',
    dialect: 'laser',
    filterOf: (n) => {
      const below = (field: string) => ({ pred: { field, op: 'lt', value: { kind: 'double', value: n + 0.5 } } });
      return laser({ all: [below('a'), below('b')] });
    },
    record: bareRecords([Buffer.from('{"a":9007199254740993,"b":"text"}')])[0]!,
    result: 'type_mismatch',
  },
];
