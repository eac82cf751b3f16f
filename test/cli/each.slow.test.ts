/** `--each` finds the records inside documents however their bytes arrive, and tells wherever its path ends early. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ByteChunks } from '../../src/cli/input/bytes.js';
import { eachPathOf, type EachStep, eachText } from '../../src/cli/input/each-path.js';
import { documentAdvice } from '../../src/cli/input/inner-list.js';
import { chunksOf } from '../../src/cli/input/open.js';
import { troubleText } from '../../src/cli/input/trouble.js';
import { FUZZ_SUITE, fuzzScale } from '../support/fuzz-mode.js';
import { recordsIn } from '../support/read-chunks.js';

async function read(path: string, input: string | Buffer, size = 1): Promise<string[]> {
  const options = { each: eachPathOf(path)! };
  const whole = await recordsIn(input, { options });
  expect(await recordsIn(input, { options, size })).toEqual(whole);
  return whole;
}

const [A, B, C] = ['{"a":1}', '{"a":2}', '{"a":3}'];

describe('a path', () => {
  it.each([
    ['Records', '.Records[]'],
    ['.Records[]', '.Records[]'],
    ['items[]', '.items[]'],
    ['$.items[*]', '.items[]'],
    ['.', '.[]'],
    ['.items | .[] | ."a | .b"', '.items[]."a | .b"'],
    ['.[].items[]', '.[].items[]'],
    ['hits.hits[]._source', '.hits.hits[]._source'],
    ['.data[0].log-events', '.data[0]."log-events"[]'],
    [String.raw`.["a.b"]."c \u0064"['e]'].[]`, '."a.b"."c d"."e]"[]'],
  ])('%s is %s', (written, meant) => {
    expect(eachText(eachPathOf(written)!.steps)).toBe(meant);
    expect(eachPathOf(meant)!.steps).toEqual(eachPathOf(written)!.steps);
  });

  it.each(['', '..', 'a.', 'a[', 'a[-1]', 'a[1:2]', '.a[] | b', '.a[]?', 'a,b', 'a[]b', '."\\x"'])(
    'is not %j',
    (text) => expect(eachPathOf(text)).toBeUndefined(),
  );
});

describe('the records', () => {
  it.each([
    ['on one line', 'r', `{"n":"r","r":[${A},${B}],"z":{"r":[${C}]}}`, [`1:${A}`, `1:${B}`]],
    [
      'indented',
      'r',
      '\uFEFF{\r\n "r": [\r\n  {\r\n   "a": 1\r\n  },\r\n  7, "x"\r\n ]\r\n}',
      [`3:${A}`, '6:7', '6:"x"'],
    ],
    ['of several documents', 'r', `{"r":[${A}]}{"r":[]}\n\uFEFF{"r":[${B}]}\n`, [`1:${A}`, `2:${B}`]],
    ['of a sequence', 'r', `\x1e{"r":[${A}]}\n\x1e{"r":[${B}]}\n`, [`1:${A}`, `2:${B}`]],
    ['of an outer list', '.[]', `[${A},[${B}]]`, [`1:${A}`, `1:[${B}]`]],
    ['of a list of documents', 'r', `[{"r":[${A}]},{"r":[${B}]}]`, [`1:${A}`, `1:${B}`]],
    ['of lists in a list', '.r[].i[]', `{"r":[{"i":[${A},${B}]},{"i":[${C}]}]}`, [`1:${A}`, `1:${B}`, `1:${C}`]],
    ['below the elements', '.r[].s', `{"r":[{"id":0,"s":${A}},{"s":null}]}`, [`1:${A}`, '1:null']],
    ['of an object', '.r[]', `{"r":{"x":${A},"y":2}}`, [`1:${A}`, '1:2']],
    ['under an escaped or repeated key', 'é', `{"\\u00e9":[${A}],"é":[${B}]}`, [`1:${A}`, `1:${B}`]],
    ['beside texts like JSON', 'r', `{"t":"\\"r\\":[1]\\\\","r":[9007199254740993]}`, ['1:9007199254740993']],
    ['in UTF-16', 'r', Buffer.from(`\uFEFF{"r":[${A}]}`, 'utf16le'), [`1:${A}`]],
    ['of an empty list', 'r', '{"r":[]}', []],
  ])('%s are read', async (_, path, text, records) => {
    expect(await read(path, text)).toEqual(records);
  });

  it.each([
    ['records', '{"Records":[]}', 'the document has no `records`; did you mean `Records`?'],
    ['.a.items[]', '{"a":{"kind":1}}', '`.a` has no `items`; it has `kind`.'],
    ['items', '{"items":null}', '`.items` is null, not a list.'],
    ['items', '"items"', 'the document is a string, not an object.'],
    ['items', '{"items":{"a":1}}', '`.items` is an object, not a list. For its values, write `.items[]`.'],
    ['a.b', '{"a":[{"b":[]}]}', '`.a` is a list, not an object. For its elements, write `.a[].b[]`.'],
    ['a[1]', '{"a":[[1]]}', '`.a` has no `[1]`.'],
  ])('at %s are missed in %s', async (path, text, why) => {
    expect(await read(path, text)).toEqual([`!--each finds no record in line 1: ${why}`]);
  });

  it('of later documents are read, and all misses are counted', async () => {
    expect(await read('r', `{}\n{"r":[${A}]}\n7\n{"r":[${B}`)).toEqual([
      `2:${A}`,
      `4:${B}`,
      '!--each finds no record in line 1: the document has no `r`. The path of --each is missing in 2 places. The JSON is cut off in line 4.',
    ]);
  });

  it('of a document that is cut anywhere end with a failure, and none is invented', async () => {
    const text = `{"k":["x",{}],"r":[${A},12,"s"],"z":"y"}`;
    for (let end = 1; end < text.length; end++) {
      const records = await read('r', text.slice(0, end), 5);
      expect(records.pop()).toBe('!The JSON is cut off in line 1.');
      expect(records).toEqual([`1:${A}`, '1:12', '1:"s"'].slice(0, records.length));
    }
  });

  it('of an endless stream come at once, and so does the first miss', async () => {
    async function* endless(): ByteChunks {
      yield Buffer.from('{"q":1}\n');
      yield Buffer.from(`{"r":[${A},`);
      await new Promise(() => undefined);
    }
    const told: string[] = [];
    const passOver = async (thrown: unknown): Promise<void> => void told.push(troubleText(thrown));
    const { value } = await chunksOf(endless(), { each: eachPathOf('r')! }, { onRecoverableError: passOver }).next();
    expect([String(value?.text(0)), told]).toEqual([A, [expect.stringContaining('line 1: the document has no `r`')]]);
  });
});

it('takes from random documents what the path means', FUZZ_SUITE, async () => {
  const key = fc.constantFrom('a', 'b', 'é"');
  const { value } = fc.letrec<{ value: unknown }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.constantFrom(null, 1.5, '', 'a', '"]}'),
      fc.array(tie('value'), { maxLength: 3 }),
      fc.dictionary(key, tie('value'), { minKeys: 1, maxKeys: 3, noNullPrototype: true }),
    ),
  }));
  const step = fc.oneof(key, fc.constantFrom(null, null, 0, 1));
  const missing = Symbol('missing');
  function taken(from: unknown, [first, ...rest]: EachStep[]): unknown[] {
    if (first === undefined) return [from];
    if (typeof from !== 'object' || from === null) return [missing];
    if (first === null) return Object.values(from).flatMap((one) => taken(one, rest));
    const isThere = Array.isArray(from) === (typeof first === 'number') && first in from;
    return isThere ? taken(Reflect.get(from, first), rest) : [missing];
  }
  const property = fc.property(
    fc.array(value, { maxLength: 3 }),
    fc.array(step, { maxLength: 2 }),
    fc.array(step, { maxLength: 1 }),
    fc.constantFrom(0, 1),
    async (documents, before, after, indent) => {
      const steps = [...before, null, ...after];
      const all = documents.flatMap((one) =>
        taken(one, Array.isArray(one) && typeof steps[0] === 'string' ? [null, ...steps] : steps),
      );
      const text = documents.map((one) => JSON.stringify(one, null, indent)).join('\n');
      const records = await read(eachText(steps), text, 7);
      const misses = all.filter((one) => one === missing).length;
      if (misses > 0) expect(records.pop()).toMatch(misses === 1 ? /^!--each(?!.*places)/ : `in ${misses} places`);
      const wanted = all.filter((one) => one !== missing).map((one) => JSON.stringify(one));
      expect(records.map((record) => record.replace(/^\d+:/, ''))).toEqual(wanted);
    },
  );
  await fc.assert(property, { numRuns: fuzzScale(3000) });
});

describe('the advice for a document', () => {
  const many = Array.from({ length: 9 }, () => A).join();

  it.each([
    [`{"Records":[${many}]}`, "'.Records[]'"],
    [`{"kind":"[{","tags":[${A}],"hits":{"total":9,"hits":[${many},{"a":[${A}`, "'.hits.hits[]'"],
    [`{"log events": [ ${many}]}\n${many}${many}`, `'."log events"[]'`],
  ])('%s names %s', (text, path) => {
    expect(documentAdvice(Buffer.from(text))).toContain(`--each ${path}`);
  });

  it.each([`{"note":"${'x'.repeat(99)}","items":[${A}]}`, '{"bytes":[1,2,3,4,5,6,7,8,9]}', `[{"r":[${many}]}]`, ''])(
    'is not given for %s',
    (text) => expect(documentAdvice(Buffer.from(text))).toBeUndefined(),
  );
});
