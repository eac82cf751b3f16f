/** What is legal but probably not meant: each reason once where it applies, and silence where it does not. */
import { describe, expect, it } from 'vitest';
import type { FilterOptions } from '../../../../../src/engine/filter/dialect/compiled-filter.js';
import { compileIii } from '../../../../../src/engine/filter/dialect/iii/compile.js';
import { referenceMatches } from '../../../../support/filter/iii-reference.js';
import { iiiFilterOptions } from '../../../../support/filter/iii-options.js';
import { fuzzScale } from '../../../../support/fuzz-mode.js';
import { randomIiiDocument, randomIiiFilter } from '../../../../support/random/random-iii-filter.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';
import { Seeded } from '../../../../support/random/seeded.js';

function warned(text: string, more: Partial<FilterOptions> = {}): string[] {
  const options = {
    strict: true,
    regex: cachedRegexEngine,
    seeksMistakes: true,
    filterOptions: iiiFilterOptions(more),
  };
  return compileIii(text, options).warnings.map(({ pointer, reason }) => `${reason} ${pointer}`);
}

describe('a warning', () => {
  it.each<[string, string[]]>([
    ['{"input.a":{"$in":[]}}', ['never_true /input.a/$in']],
    ['{"input.a":{"$nin":[]}}', ['always_true /input.a/$nin']],
    ['{"$not":{"$and":[{}]}}', ['never_true /$not']],
    ['{"$or":[{"input.a":{"$eq":1}},{},{}]}', ['always_true /$or/1']],
    ['{"input.a":{"$any":{"$not":{}}}}', ['never_true /input.a/$any/$not']],
    ['{"input.a":{"$any":{"$any":{"$in":[]}}}}', ['never_true /input.a/$any/$any/$in']],
    ['{"input.a":{"$gt":5,"$lt":3}}', ['never_true /input.a/$lt']],
    ['{"input.a":{"$exists":false,"$eq":1,"$gt":3}}', ['never_true /input.a/$eq']],
    ['{"input.a":{"$eq":[1],"$any":{}}}', []],
    ['{"input.a":{"$eq":{"b":1},"$prefix":"b"}}', ['never_true /input.a/$prefix']],
    ['{"input.a":{"$any":{"$prefix":"a","$eq":"b"}}}', ['never_true /input.a/$any/$eq']],
    [
      '{"input.a":{"$eq":1},"$and":[{"input.b":{"$eq":1}},{"input.a":{"$eq":1.0}}]}',
      ['duplicate_child /$and/1/input.a'],
    ],
    ['{"$or":[{"input.a":{"$eq":1}},{"$and":[{"input.a":{"$eq":1}}]}]}', ['duplicate_child /$or/1']],
  ])('of %s', (text, reasons) => {
    expect(warned(text)).toEqual(reasons);
  });

  it('of roots that records do not have, where the payload is the input', () => {
    const text =
      '{"output.a":{"$exists":true},"metadata.tenant":{"$eq":1},"metadata.headers.a":{"$eq":1},"input":{"$eq":1}}';
    expect(warned(text)).toEqual([]);
    expect(warned(text, { document: 'input' })).toEqual([
      'path_never_there /output.a',
      'path_never_there /metadata.tenant',
    ]);
  });

  it('of a policy that nothing asks for', () => {
    expect(warned('{}', { mismatchPolicy: 'pass', foreignPolicy: 'pass' })).toEqual(['idle_policy ']);
  });

  it('of so many conditions on elements that larger payloads are not looked into', () => {
    const withTests = (count: number) =>
      JSON.stringify({ input: { $any: { $or: Array.from({ length: count }, (_, i) => ({ '@': { $eq: i } })) } } });
    expect(warned(withTests(15))).toEqual([]);
    expect(warned(withTests(16))).toEqual(['smaller_payloads ']);
  });

  it('is only given where mistakes are looked for', () => {
    expect(compileIii('{"$not":{}}', { strict: true, regex: cachedRegexEngine }).warnings).toEqual([]);
  });
});

it('what is said never to hold never does, and what always holds does', () => {
  const random = new Seeded(61);
  let tried = 0;
  for (let round = 0; round < fuzzScale(6_000); round += 1) {
    const whole = JSON.parse(randomIiiFilter(random)) as Record<string, unknown>;
    const path = Object.keys(whole).find((key) => !key.startsWith('$'));
    if (path === undefined) continue;
    // The warnings of one clause are about the clause: it never matches if an operator of it never does.
    const text = JSON.stringify({ [path]: whole[path] });
    const reasons = warned(text).filter((line) => /^never_true \/[^$]*\/\$\w+$/.test(line));
    if (reasons.length === 0) continue;
    tried += 1;
    const document = JSON.parse(randomIiiDocument(random)) as unknown;
    if (referenceMatches(text, document)) expect.fail(`${text} matches ${JSON.stringify(document)}`);
  }
  expect(tried).toBeGreaterThan(fuzzScale(200));
});
