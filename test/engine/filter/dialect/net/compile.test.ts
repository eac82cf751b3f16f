/** What the bus language refuses and warns of, each with its place, and what its filters are lowered to. */
import { describe, expect, it } from 'vitest';
import { MATCH, NO_MATCH } from '../../../../../src/core/record/truth.js';
import { compileNet } from '../../../../../src/engine/filter/dialect/net/compile.js';
import { net } from '../../../../../src/engine/filter/dialect/net/dialect.js';
import { netOptions } from '../../../../support/filter/net-options.js';
import { problemFrom } from '../../../../support/refused.js';

const strict = netOptions();
const compat = netOptions({ netCompat: true });

/** Where a refusal points: the pointer, and the text from the refused character on. */
function placeOf(text: string, options = strict): { field: string | undefined; at: string; detail: string } {
  const { field, position, detail, code } = problemFrom(() => compileNet(text, options));
  expect(code).toBe('invalid_request');
  return { field, at: Buffer.from(text).subarray(position).toString(), detail: detail.split('\n')[0]! };
}

describe('strict mode', () => {
  it.each([
    [
      'an ignored key',
      '{"path":"a","value":1,"é":2,"op":"gt"}',
      '/é',
      '"é":2,"op":"gt"}',
      /^Unknown member\. A filter/,
    ],
    ['an ignored key of an equality', '{"$eq":{"x":1,"path":"a","value":1}}', '/$eq/x', '"x":1', /only has `path` and/],
    [
      'a second operator',
      '{"$and":[],"$not":{"path":"a","value":1}}',
      '/$not',
      '"$not"',
      /because `\$and` in the same/,
    ],
    [
      'an equality beside an operator',
      '{"value":1,"path":"a","$or":[]}',
      '/value',
      '"value"',
      /because `\$or` in the same/,
    ],
    ['a form that falls through', '{"$and":[{}],"$or":[]}', '/$and/0', '{}],', /this one is empty\.$/],
    ['a repeated operator', '{"$or":[],"$or":[]}', '/$or', '"$or":[]}', /given twice\. Keep/],
    [
      'a repeated operator beside a lower form',
      '{"$or":[],"$or":[],"path":"","value":1}',
      '/$or',
      '"$or":[],"path',
      /twice/,
    ],
    [
      'a repeated key in a value',
      '{"path":"a","value":[{"k~/":1,"k~/":2}]}',
      '/value/0/k~0~1',
      '"k~/":2',
      /last value/,
    ],
    ['a list for an equality', '{"$not":{"$eq":["a",1]}}', '/$not/$eq', '["a",1]', /written as a list/],
    [
      'the same deep inside',
      '{"$or":[{"$and":[]},{"$not":{"path":"a","value":1,"v":2}}]}',
      '/$or/1/$not/v',
      '"v"',
      /^Unknown member\. A filter/,
    ],
  ])('refuses %s', (_, text, field, at, detail) => {
    const place = placeOf(text);
    expect(place.field).toBe(field);
    expect(place.at.slice(0, at.length)).toBe(at);
    expect(place.detail).toMatch(detail);
  });

  it('is what `strict` asks for under compatibility too', () => {
    const text = '{"path":"a","value":1,"op":"gt"}';
    expect(compileNet(text, compat).warnings).toHaveLength(1);
    expect(placeOf(text, netOptions({ netCompat: true }, { strict: true })).field).toBe('/op');
  });

  it('is the default where nothing is said beside the filter', () => {
    const { filterOptions: _, ...options } = strict;
    expect(placeOf('{"$eq":["a",1]}', options).field).toBe('/$eq');
    expect(compileNet('{"path":"a","value":1}', options).lowered.faultPolicy).toBe('drop');
  });
});

describe('compatibility', () => {
  it.each([
    ['{"path":"a","value":1,"extra":2}', 'unknown_member', '/extra'],
    ['{"$eq":{"path":"a","value":1,"extra":2}}', 'unknown_member', '/$eq/extra'],
    ['{"$or":[],"$not":{}}', 'ignored_form', '/$not'],
    ['{"$and":[{}],"$or":[]}', 'malformed_form', '/$and'],
    ['{"$and":[],"$and":[],"$or":[]}', 'repeated_key', '/$and'],
    ['{"path":"a","value":{"k":1,"k":2}}', 'repeated_key', '/value/k'],
    ['{"$eq":["a",{"k":1,"k":2}]}', 'equality_as_list', '/$eq'],
  ])('reads %s and warns: %s', (text, reason, pointer) => {
    const [first] = compileNet(text, compat).warnings;
    expect(first).toMatchObject({ reason, pointer });
    expect(first!.hint).toMatch(/^\S.*\.$/);
  });

  it('says what is wrong with the highest form that was begun', () => {
    const text = '{"value":1,"$not":{"$eq":{"path":7,"value":1}},"$or":[{"path":"a","value":1},{"path":"b"}]}';
    expect(placeOf(text, compat)).toMatchObject({ field: '/$or/1/value', at: '{"path":"b"}]}' });
    expect(placeOf('{"$eq":{"path":"a"},"path":"b"}', compat).field).toBe('/$eq/value');
    expect(placeOf('{"value":1}', compat).field).toBe('/path');
  });

  it('lists a hundred warnings and counts the rest', () => {
    const extras = Array.from({ length: 130 }, (_, at) => `"x${at}":0`).join();
    const { warnings } = compileNet(`{"path":"a","value":1,${extras}}`, compat);
    expect(warnings).toHaveLength(101);
    expect(warnings.at(-1)).toMatchObject({ reason: 'more_unknown_members', hint: expect.stringMatching(/^30 more/) });
  });
});

describe('both modes', () => {
  it.each([
    ['no filter at all', '[{"path":"a","value":1}]', '', /to be an object, not a list\.$/],
    ['a filter in another language', '{"level":"error"}', '/level', /^Unknown member `level`\. A filter must have/],
    ['a misspelled operator', '{"$not":{"and":[]}}', '/$not/and', /Did you mean `\$and`\?/],
    ['a missing value', '{"$and":[{"path":"a"}]}', '/$and/0/value', /`value` .* missing/],
    ['a path that is no text', '{"path":null,"value":1}', '/path', /to be text, not null/],
    ['a group that is no list', '{"$or":{"path":"a","value":1}}', '/$or', /to be a list, not an object/],
    ['an equality of three', '{"$eq":["a",1,2]}', '/$eq', /to be an object with `path` and `value`, not a list/],
    ['a number that overflows', '{"path":"a","value":[0,-1e400]}', '/value/1', /range of a double/],
    ['one in a key that would be ignored', '{"path":"a","value":1,"x":{"y":1e309}}', '/x/y', /range of a double/],
    ['half a surrogate pair', '{"path":"\\udc00","value":1}', '/path', /unpaired surrogate/],
    ['one in a key', '{"path":"a","value":{"b":{"\\ud800":1}}}', '/value/b', /unpaired surrogate/],
  ])('refuse %s', (_, text, field, detail) => {
    for (const options of [strict, compat]) {
      const place = placeOf(text, options);
      expect(place.field).toBe(field);
      expect(place.detail).toMatch(detail);
    }
  });

  it.each(['', ' ', '{"path":"a","value":1}x', '\ufeff{"path":"a","value":1}', '{"path":"a","value":01}', '{/**/}'])(
    'refuse %j as no JSON, with the place',
    (text) => {
      for (const options of [strict, compat]) expect(placeOf(text, options).detail).toMatch(/^Invalid JSON\./);
    },
  );
});

describe('the bounds', () => {
  const nested = (count: number) => `${'{"$not":'.repeat(count - 1)}{"path":"a","value":1}${'}'.repeat(count - 1)}`;

  it('127 nested containers in the text, of any kind', () => {
    expect(compileNet(nested(127), strict).canonical).toBe(nested(127));
    const value = (count: number) => `{"path":"a","value":${'['.repeat(count)}${']'.repeat(count)}}`;
    expect(compileNet(value(126), strict).canonical).toBe(value(126));
    for (const text of [nested(128), value(127), '['.repeat(100_000)]) {
      for (const options of [strict, compat]) {
        expect(problemFrom(() => compileNet(text, options))).toMatchObject({ limit: 127, given: 128 });
      }
    }
  });

  it('1,024 filter objects, those that are ignored left out', () => {
    const group = (count: number) => `{"$or":[${Array(count).fill('{"$or":[]}').join()}]}`;
    const problem = problemFrom(() => compileNet(group(1024), strict));
    expect(problem).toMatchObject({ field: '/$or/1023', limit: 1024, given: 1025 });
    // With one less it is the text form that is too long: 1,024 objects take more than 8 KiB however they are written.
    expect(problemFrom(() => compileNet(group(1023), strict))).toMatchObject({ field: '', limit: 8192 });
    expect(compileNet(`{"$and":[],"$or":${group(2000).slice(7, -1)}}`, compat).canonical).toBe('{"$and":[]}');
  });

  it('8 KiB of text form, whatever the text itself takes', () => {
    const filter = (bytes: number) => `{"path":"é","value":"${'x'.repeat(bytes - 24)}"}`;
    expect(Buffer.byteLength(compileNet(filter(8192), strict).canonical)).toBe(8192);
    expect(compileNet(filter(8192).replace('{', `{${' '.repeat(10_000)}`), strict).canonical).toBe(filter(8192));
    expect(problemFrom(() => compileNet(filter(8193), strict))).toMatchObject({ field: '', limit: 8192, given: 8193 });
  });
});

describe('lowering', () => {
  const rootOf = (text: string) => compileNet(text, strict).lowered.root;

  it('makes a constant of an empty group, the child of a group of one, and a group of the rest', () => {
    const none = { node: 'constant', source: { from: 'payload', path: [] }, truth: NO_MATCH };
    expect(rootOf('{"$and":[]}')).toEqual(none);
    expect(rootOf('{"$not":{"$or":[{"$and":[]}]}}')).toEqual({ node: 'not', child: none });
    expect(rootOf('{"$and":[{"$and":[]},{"$or":[]}]}')).toEqual({ node: 'all', children: [none, none] });
    expect(rootOf('{"$or":[{"$and":[]},{"$or":[]}]}')).toEqual({ node: 'any', children: [none, none] });
  });

  it('decides an equality for every value, and null only where it stands', () => {
    const rules = { missing: NO_MATCH, nullValue: NO_MATCH, incomparable: NO_MATCH, flagsMismatch: false };
    expect(rootOf('{"path":"a","value":-0}')).toEqual({
      node: 'compare',
      source: { from: 'payload', path: ['a'], written: 'a' },
      op: 'eq',
      literals: [{ kind: 'double', value: -0 }],
      numbers: 'spelled',
      undecided: rules,
    });
    expect(rootOf('{"path":"a","value":null}')).toMatchObject({ undecided: { ...rules, nullValue: MATCH } });
  });

  it('keeps 64-bit integers exact, and makes doubles of those beyond', () => {
    const literalOf = (number: string) => rootOf(`{"path":"a","value":${number}}`);
    for (const integer of [0n, 2n ** 53n + 1n, 2n ** 64n - 1n, -(2n ** 63n)]) {
      expect(literalOf(String(integer))).toMatchObject({ literals: [{ kind: 'integer', value: integer }] });
    }
    for (const beyond of [2n ** 64n, -(2n ** 63n) - 1n, 10n ** 300n]) {
      expect(literalOf(String(beyond))).toMatchObject({ literals: [{ kind: 'double', value: Number(beyond) }] });
    }
  });

  it('reads payloads to the ceiling of nesting and no headers', () => {
    const filterOptions = { foreignPolicy: 'pass', mismatchPolicy: 'pass', faultPolicy: 'stop' } as const;
    const { lowered } = compileNet('{"path":"a","value":1}', netOptions(filterOptions));
    expect(lowered).toMatchObject({
      codec: 'json',
      depthMax: 127,
      heedsHeaders: false,
      schemaRefs: [],
      ...filterOptions,
    });
  });
});

describe('looking for mistakes', () => {
  const warningsOf = (text: string, filterOptions = {}) =>
    compileNet(text, netOptions(filterOptions, { seeksMistakes: true })).warnings.map(({ pointer, reason }) => [
      pointer,
      reason,
    ]);

  it('warns of policies that nothing asks for', () => {
    const text = '{"path":"a","value":1}';
    expect(warningsOf(text)).toEqual([]);
    expect(warningsOf(text, { foreignPolicy: 'pass' })).toEqual([['', 'idle_policy']]);
    expect(warningsOf(text, { foreignPolicy: 'pass', mismatchPolicy: 'pass' })).toHaveLength(2);
    expect(compileNet(text, netOptions({ foreignPolicy: 'pass' })).warnings).toEqual([]);
  });

  it('warns of an empty group, but not of the filter for every record', () => {
    expect(warningsOf('{"$and":[]}')).toEqual([['', 'empty_group']]);
    expect(warningsOf('{"$or":[{"path":"a","value":1},{"$or":[]}]}')).toEqual([['/$or/1', 'empty_group']]);
    expect(warningsOf('{"$not":{"$and":[]}}')).toEqual([]);
  });
});

describe('the dialect', () => {
  it('says its name, its bounds and what stands beside its filters', () => {
    expect(net).toMatchObject({
      name: 'net',
      code: 2,
      versions: [1],
      limits: { canonical_bytes_max: 8192, filter_objects_max: 1024, text_depth_max: 127 },
      filterOptions: { codecs: ['json'], faultPolicy: 'drop', members: ['net_compat'] },
    });
    expect(net.compile('{"$or":[]}', strict).digest).toBe(compileNet('{"$or":[]}', strict).digest);
  });

  it('has digests of its own domain over the text form', () => {
    // SHA-256 of `winnow.net-filter.v1`, a zero byte and `{"$and":[]}`, by another program.
    expect(compileNet(' {"$and" : []}', strict).digest).toBe(
      '93839ece07ac817ed92abf88a208df2e67140a8078364190077aca0bb3189fef',
    );
  });
});
