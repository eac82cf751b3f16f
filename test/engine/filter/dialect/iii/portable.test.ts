/** The limits of the language itself: nothing is said at a limit, and one past it gets a warning or a refusal. */
import { describe, expect, it } from 'vitest';
import { compileIii } from '../../../../../src/engine/filter/dialect/iii/compile.js';
import { iiiFilterOptions } from '../../../../support/filter/iii-options.js';
import { problemFrom } from '../../../../support/refused.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';

const options = { strict: true, regex: cachedRegexEngine };
const portable = { ...options, filterOptions: iiiFilterOptions({ portable: true }) };

const warned = (text: string): string[] =>
  compileIii(text, { ...options, seeksMistakes: true })
    .warnings.filter(({ reason }) => reason === 'beyond_language')
    .map(({ pointer }) => pointer);

const nest = (count: number, open: string, inner: string, close: string): string =>
  open.repeat(count) + inner + close.repeat(count);
const arrays = (count: number): string => nest(count, '[', '', ']');
const ofBytes = (count: number): string => `{"input": {"$eq": "é${'x'.repeat(count - 22)}"}}`;
const FIVE_OPERATORS = '{"$or":[{"$not":{"input":{"$any":{"$gt":1,"$lt":3}}}}]}';

describe.each<[string, number, (count: number) => string, string]>([
  ['bytes', 8192, ofBytes, ''],
  ['depth of $not', 8, (n) => nest(n - 1, '{"$not":', '{"$and":[{}]}', '}'), '/$not'.repeat(8)],
  ['depth of $or', 8, (n) => nest(n - 1, '{"$or":[', '{}', ']}'), '/$or/0'.repeat(8)],
  [
    'depth of $any with operators',
    8,
    (n) => `{"input":${nest(n - 1, '{"$any":', '{"$eq":1}', '}')}}`,
    `/input${'/$any'.repeat(8)}`,
  ],
  [
    'depth of $any with paths',
    8,
    (n) => `{"input":${nest(n - 1, '{"$any":{"@":', '{"$eq":1}', '}}')}}`,
    `/input/$any${'/@/$any'.repeat(7)}`,
  ],
  [
    'operators',
    64,
    (n) => `{"$and":[${FIVE_OPERATORS}${',{"input":{"$exists":true}}'.repeat(n - 5)}]}`,
    '/$and/60/input/$exists',
  ],
  ['path segments', 16, (n) => `{"input${'.a'.repeat(n)}":{"$eq":1}}`, `/input${'.a'.repeat(17)}`],
  ['depth of a literal', 32, (n) => `{"input":{"$eq":${arrays(n)}}}`, '/input/$eq'],
  ['depth of a list item', 32, (n) => `{"input":{"$nin":[1,${arrays(n)}]}}`, '/input/$nin'],
  ['depth of the JSON', 120, (n) => nest(58, '{"$and":[', `{"input":{"$eq":${arrays(n - 118)}}}`, ']}'), ''],
])('%s', (_name, limit, filterOf, field) => {
  it('at the limit, the filter and its normal form are portable', () => {
    const { canonical, digest } = compileIii(filterOf(limit), options);
    for (const text of [filterOf(limit), canonical]) {
      expect(warned(text)).toEqual([]);
      expect(compileIii(text, portable).digest).toBe(digest);
    }
  });

  it('past the limit, `strict` only warns and `portable` refuses', () => {
    const given = limit + 1;
    expect(warned(filterOf(given))).toEqual([field]);
    expect(problemFrom(() => compileIii(filterOf(given), portable))).toMatchObject({
      filter_code: 'INVALID_FILTER',
      field,
      limit,
      given,
    });
  });
});

it('each exceeded limit gets one warning', () => {
  expect(warned(nest(12, '{"$not":', ofBytes(9000), '}'))).toEqual(['', '/$not'.repeat(8)]);
});
