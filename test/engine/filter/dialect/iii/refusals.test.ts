/** What is refused, and where each refusal points: member, byte, and the word that was probably meant. */
import { describe, expect, it } from 'vitest';
import type { Problem } from '../../../../../src/core/error-codes.js';
import { compileIii } from '../../../../../src/engine/filter/dialect/iii/compile.js';
import { problemFrom } from '../../../../support/refused.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';

const options = { strict: false, regex: cachedRegexEngine };

function refused(text: string): Problem {
  return problemFrom(() => compileIii(text, options));
}

/** Compiles the text without its `^`, which stands where the refusal has to point. */
function expectRefusedAt(marked: string, field: string, detail: RegExp): void {
  const [before, after] = marked.split('^');
  const problem = refused(before! + after!);
  expect(problem).toMatchObject({
    code: 'invalid_request',
    filter_code: 'INVALID_FILTER',
    field,
    position: Buffer.byteLength(before!),
  });
  expect(problem.detail).toMatch(detail);
}

describe('a refusal points at', () => {
  it.each([
    ['^[]', '', /filter to be an object, not a list/],
    ['^null', '', /not null/],
    ['{"input.a":{"$eq":1}^', '', /^Invalid JSON/],
    ['{"input.a":{"$eq":^tru}}', '', /^Invalid JSON/],
    ['{"$and":^[]}', '/$and', /at least one filter/],
    ['{"$or":^{}}', '/$or', /takes a list of filters, not an object/],
    ['{"$or":[{},^1]}', '/$or/1', /filter to be an object, not a number/],
    ['{"$not":^[]}', '/$not', /not a list/],
    ['{^"$nor":[{}]}', '/$nor', /Did you mean `\$\w+`/],
    ['{^"$eq":1}', '/$eq', /A filter may only contain \$and, \$or, \$not and paths, not `\$eq`\./],
    ['{"$and":[{"$or":[{^"$xyz":1}]}]}', '/$and/0/$or/0/$xyz', /not `\$xyz`/],
  ])('a part of the logic: %s', expectRefusedAt);

  it.each([
    ['{"input.a":^"x"}', '/input.a', /object of operators, not text\. To test equality, write `{"\$eq": …}`/],
    ['{"input.a":^null}', '/input.a', /not null/],
    ['{"input.a":^{}}', '/input.a', /at least one operator/],
    ['{"input.a":{^"eq":1}}', '/input.a/eq', /Did you mean `\$eq`/],
    ['{"input.a":{"$gt":1,^"$not":{"$eq":1}}}', '/input.a/$not', /no paths or logic\), not `\$not`\./],
    ['{"input.a":{"$gt":^true}}', '/input.a/$gt', /number or a string, not a boolean/],
    ['{"input.a":{"$lte":^[1]}}', '/input.a/$lte', /number or a string, not a list/],
    ['{"input.a":{"$in":^1}}', '/input.a/$in', /`\$in` takes a list of values, not a number/],
    ['{"input.a":{"$nin":^{}}}', '/input.a/$nin', /`\$nin` takes a list/],
    ['{"input.a":{"$exists":^0}}', '/input.a/$exists', /true or false, not a number/],
    ['{"input.a":{"$prefix":^1}}', '/input.a/$prefix', /to be text, not a number/],
    ['{"input.a":{"$any":^[]}}', '/input.a/$any', /not a list/],
    ['{"input.a":{"$any":{"$eq":1,^"@.b":{"$eq":1}}}}', '/input.a/$any/@.b', /no paths or logic/],
    ['{"input.a":{"$any":{"@.b":{"$eq":1},^"$eq":1}}}', '/input.a/$any/$eq', /A filter may only contain/],
    ['{"input.a":{"$any":{"$any":{"$or":^[]}}}}', '/input.a/$any/$any/$or', /at least one/],
  ])('an operator or its operand: %s', expectRefusedAt);

  it.each([
    ['{"^":{"$eq":1}}', '/', /must not have empty segments/],
    ['{"input.^":{"$eq":1}}', '/input.', /must not have empty segments/],
    ['{"input.é.^.a":{"$eq":1}}', '/input.é..a', /must not have empty segments/],
    ['{"input.a^\\\\n":{"$eq":1}}', '/input.a\\n', /backslash in a path must be followed by/],
    ['{"input.a\\\\.b^\\\\":{"$eq":1}}', '/input.a\\.b\\', /backslash in a path must be followed by/],
    ['{^"inptu.a":{"$eq":1}}', '/inptu.a', /Did you mean `input`/],
    ['{^"Input":{"$eq":1}}', '/Input', /not `Input`\. Did you mean `input`/],
    [
      '{"$not":{^"a~/b":{"$eq":1}}}',
      '/$not/a~0~1b',
      /A path must start with one of input, output, error, caller, metadata/,
    ],
    ['{^"@.a":{"$eq":1}}', '/@.a', /only allowed inside `\$any`/],
    [
      '{"input":{"$any":{^"input.a":{"$eq":1}}}}',
      '/input/$any/input.a',
      /must start with `@` \(the element\), not `input`/,
    ],
  ])('a path: %s', expectRefusedAt);

  it.each([
    ['{"input.a":{"$eq":1},^"input.a":{"$eq":2}}', '/input.a', /given twice/],
    ['{"input.a":{"$eq":1},^"\\u0069nput.a":{"$eq":1}}', '/input.a', /given twice/],
    ['{"input.a":{"$gt":1,^"$gt":2}}', '/input.a/$gt', /given twice/],
    ['{"$not":{},^"$not":{}}', '/$not', /given twice/],
    ['{"input.a":{"$eq":{"b":[{"c":1,^"c":1}]}}}', '/input.a/$eq/b/0/c', /given twice/],
  ])('the second of two equal keys: %s', expectRefusedAt);

  it.each([
    ['{"input.a":{"$eq":^"\\ud800"}}', '/input.a/$eq', /unpaired surrogate/],
    ['{"input.a":{"$in":["a",^"\\udc00b"]}}', '/input.a/$in/1', /unpaired surrogate/],
    ['{"input.a":{"$prefix":^"\\ud83d"}}', '/input.a/$prefix', /unpaired surrogate/],
    ['{"input.a":{"$eq":{^"\\ud800":1}}}', '/input.a/$eq', /unpaired surrogate/],
    ['{^"input.\\ud800":{"$eq":1}}', '', /unpaired surrogate/],
  ])('text without a UTF-8 form: %s', expectRefusedAt);
});

describe('what looks odd and is legal', () => {
  it.each([
    '{"input.$eq.@.$and":{"$eq":1}}',
    '{"input.a":{"$eq":{"$eq":1,"$and":[],"":{}}}}',
    '{"input.a":{"$any":{}}}',
    '{"input.a":{"$any":{"$and":[{"@":{"$exists":false}}]}}}',
    '{"input.__proto__":{"$ne":{"__proto__":null}}}',
    ' { "input.a" : { "$prefix" : "" } } ',
  ])('%s', (text) => {
    expect(compileIii(text, options).digest).toHaveLength(64);
  });
});
