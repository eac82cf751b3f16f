/** `search("…")`, and `string` of a list or an object (docs/contract/expressions.md). Every engine must agree. */
import { isUtf8 } from 'node:buffer';
import { describe, expect, it } from 'vitest';
import type { SchemaSource } from '../../../../../src/engine/codec/schema-source.js';
import type { CodecName } from '../../../../../src/core/codecs.js';
import { compileCel } from '../../../../../src/engine/filter/dialect/cel/compile.js';
import { conversionBetween } from '../../../../../src/engine/filter/dialect/convert.js';
import { SoughtText } from '../../../../../src/engine/filter/text/sought-text.js';
import { readableJson } from '../../../../../src/engine/filter/typed-values.js';
import { loweredIn } from '../../../../support/filter/languages.js';
import { agreedIn, readingIn, SHOP, type TopicRecord } from '../../../../support/filter/mixed-topic.js';
import { cachedRegexEngine as regex } from '../../../../support/filter/regex-engine.js';
import { avroSource } from '../../../../support/filter/schema-verdicts.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../../support/fuzz-mode.js';
import { corpus } from '../../../../support/jsonl.js';
import {
  randomTypedAvro,
  randomTypedProtobuf,
  TYPED_AVRO,
  TYPED_PROTOBUF,
} from '../../../../support/random/random-typed.js';
import { Seeded } from '../../../../support/random/seeded.js';
import { problemFrom } from '../../../../support/refused.js';
import { compiled } from './judge.js';

interface Case {
  readonly id: string;
  readonly filter: string;
  readonly codec?: CodecName;
  /** With this, a registry has the schemas of `SHOP`. */
  readonly schemas?: 'registry';
  readonly record: TopicRecord;
  readonly expect: string;
}

function verdictWith(source: SchemaSource, text: string, payload: string): string {
  const filter = loweredIn('cel', text, { schemaRefs: [1] });
  return agreedIn({ folder: new Map([[1, source]]) }, [filter], [{ payload }]).verdicts[0]![0]!;
}

describe('the corpus', () => {
  const cases = corpus<Case>('cel-text');

  it('is whole', () => expect(new Set(cases.map(({ id }) => id)).size).toBe(70));

  it.each(cases)('$id', ({ filter, codec = 'auto', schemas, record, expect: wanted }) => {
    const world = schemas === undefined ? {} : { registry: SHOP };
    expect(agreedIn(world, [loweredIn('cel', filter, { codec })], [record]).verdicts).toEqual([[wanted]]);
  });
});

describe('a list of texts', FUZZ_SUITE, () => {
  const listOf = (text: string) => compileCel(text, { strict: false, regex, takesTextList: true }).lowered;
  const UUID = '0a1b2c3d-0000-4000-8000-00000000beef';

  it.each([2, 200])('of %i gives the verdicts of the corpus for its one text that may occur', (count) => {
    const absent = Array.from({ length: count - 1 }, (_, at) => `"absent-${at}"`).join();
    const lone = /^search\(("[^"\\]*")(, "i")?\)$/;
    const cases = corpus<Case>('cel-text').filter(({ filter }) => lone.test(filter));
    expect(cases.length).toBeGreaterThan(20);
    for (const { id, filter, codec = 'auto', schemas, record, expect: wanted } of cases) {
      const list = { ...listOf(filter.replace(lone, `search([${absent},$1]$2)`)), codec };
      expect([id, agreedIn(schemas ? { registry: SHOP } : {}, [list], [record]).verdicts]).toEqual([id, [[wanted]]]);
    }
  });

  it('is found exactly where one of its texts is', () => {
    const random = new Seeded(fuzzSeed(92));
    const word = (length: number, letters: string) => Array.from({ length }, () => random.pick([...letters])).join('');
    for (let round = 0; round < fuzzScale(100_000); round++) {
      const texts = Array.from({ length: 2 + (round % 7) }, () => word(random.pick([1, 3, 3, 4, 4, 5, 7]), 'aabBé'));
      const subject = word(round % 23, 'aaabbBéÉ ');
      const ignoresCase = round % 2 === 0;
      const seen = (text: string): string => (ignoresCase ? text.toLowerCase() : text);
      const bytes = Buffer.from(`a${subject}a`);
      const isFound = SoughtText.of({ texts, ignoresCase }).isIn(bytes, 1, bytes.length - 1);
      expect([texts, subject, isFound]).toEqual([
        texts,
        subject,
        texts.some((text) => seen(subject).includes(seen(text))),
      ]);
    }
  });

  it('finds each UUID as 16 bytes, in whichever case it is listed', () => {
    const sought = SoughtText.of({ texts: ['x', UUID.replace('0a', 'FF'), UUID.toUpperCase()], ignoresCase: false });
    expect(sought.isInBytes(Buffer.from(UUID.replaceAll('-', ''), 'hex'))).toBe(true);
    expect([sought.isInUuid(Buffer.from(UUID)), sought.isIn(Buffer.from(UUID))]).toEqual([true, false]);
  });

  it('is refused outside a search, and as a part of an expression', () => {
    expect(() => loweredIn('cel', 'search(["a","b"])')).toThrow('takes a string');
    for (const text of ['search(["a"]) && search(["b"])', 'search(["a",1])'])
      expect(() => listOf(text)).toThrow('takes a string');
  });
});

describe('random records', FUZZ_SUITE, () => {
  it.each([
    ['Avro', TYPED_AVRO, randomTypedAvro],
    ['Protobuf', TYPED_PROTOBUF, randomTypedProtobuf],
  ] as const)('in %s: `string` gives what is printed, and every printed value is found', (_, source, randomPayload) => {
    const random = new Seeded(fuzzSeed(27));
    const world = { folder: new Map([[1, source]]) };
    const filterOf = (text: string) =>
      loweredIn('cel', text, {
        codec: source.kind === 'avro' ? 'avro' : 'protobuf',
        schemaRefs: [1],
      });
    for (let round = 0; round < fuzzScale(100, 5000); round++) {
      const record = {
        payload: randomPayload(random).toString('hex'),
        headers: [['agdx.sid', 1] as const],
      };
      const decoded = readingIn(world, filterOf('has(a)'), record).decoded!;
      if (!decoded.ok) continue;
      const json = readableJson(decoded.value);
      // In bytes that are UTF-8, `search` reads the text and not the numbers that are printed.
      const searched = json.replace(/"(?:blob|value)":(\[[\d,]*\])/g, (member, list) =>
        isUtf8(Uint8Array.from(JSON.parse(list))) ? '"blob":[]' : member,
      );
      const values = searched.match(/"[^"]+"(?=[,\]}])|(?<=[:,[])-?\d[\d.e+-]*(?=[,\]}])/g)!;
      const sought = Array.from({ length: 8 }, () => random.pick(values).replaceAll('"', ''));
      const texts = [`string(payload) == ${JSON.stringify(json)}`, ...sought.map((one) => `search("${one}")`)];
      expect(agreedIn(world, texts.map(filterOf), [record]).verdicts, json).toEqual([texts.map(() => 'selected')]);
    }
  });
});

it('ignoring case finds each letter in both its cases', () => {
  const missed: string[] = [];
  for (let point = 0; point < 0x2_0000; point++) {
    const letter = String.fromCodePoint(point);
    for (const other of [letter.toUpperCase(), letter.toLowerCase()]) {
      if (other === letter || other.length !== letter.length) continue;
      if (!SoughtText.of({ texts: [letter], ignoresCase: true }).isIn(Buffer.from(other))) missed.push(letter);
    }
  }
  expect(missed).toEqual([]);
});

describe('work', () => {
  // Each of these dates takes one byte, and 276 units of work to print.
  const dates = avroSource({ type: 'array', items: { type: 'int', logicalType: 'date' } });
  const payload = `c03e ${'02'.repeat(4000)} 00`;
  const among = (text: string): string => [text, ...Array.from({ length: 130 }, () => 'false')].join(' || ');

  it.each([
    ['search("1970-01-02")', 'selected'],
    [among('search("1970-01-02")'), 'fault too_large'],
    [among('search("text")'), 'rejected'],
    ['string(payload).contains("1970-01-02")', 'selected'],
    [among('string(payload).contains("1970-01-02")'), 'fault too_large'],
  ])('is shared by the conditions, and more is a fault (%#)', (text, wanted) => {
    expect(verdictWith(dates, text, payload)).toBe(wanted);
  });

  it('counts the headers too', () => {
    const record = {
      payload: '`{}`',
      headers: Array.from({ length: 4100 }, () => ['n', 1] as const),
    };
    const filters = ['search("x")', among('search("x")')].map((text) => loweredIn('cel', text));
    expect(agreedIn({}, filters, [record]).verdicts).toEqual([['rejected', 'fault too_large']]);
  });
});

describe('compiling', () => {
  it('gives one canonical text, and another digest without case', () => {
    expect(compiled("search( 'a' ,'i')").canonical).toBe('search("a", "i")');
    expect(compiled('search("a")').digest).not.toBe(compiled('search("a", "i")').digest);
  });

  it('says that payload and headers are read, and warns of nothing', () => {
    const { summary, warnings } = compiled('!search("a") && b > 1');
    expect(summary).toMatchObject({
      readsPayload: true,
      readsHeaders: true,
      paths: ['payload', 'b'],
      cost: { class: 'heavy' },
    });
    expect(warnings).toEqual([]);
  });

  it.each([
    ['search(42)', 7, 'a string in quotes'],
    ['search(name, "a")', 7, 'name.contains("a")'],
    ['search("a", "g")', 12, '"i" to ignore case'],
    ['name.search("a")', 5, 'search("cust-42")'],
  ])('refuses %s', (text, position, advice) => {
    expect(problemFrom(() => compiled(text))).toMatchObject({
      position,
      detail: expect.stringContaining(advice),
    });
  });

  it('refuses a codec that reads no payload', () => {
    expect(problemFrom(() => loweredIn('cel', 'search("a")', { codec: 'headers_only' })).detail).toContain(
      'no payload',
    );
  });

  it.each(['laser', 'iii', 'net'])('has no form in %s', (dialect) => {
    const convert = () =>
      conversionBetween('cel', dialect)('search("a")', {
        netCompat: false,
        document: 'input',
        regex,
      });
    expect(problemFrom(convert).detail).toContain('no exact form');
  });
});
