/** Odd records within the limits are rewritten or are a fault, and the next record is rewritten as usual. */
import { expect, it } from 'vitest';
import { pathsOf, rulesOf } from '../../../src/engine/scan/plan/field-lists.js';
import { fieldsOf } from '../../../src/views/tasks/trial/field-tree.js';
import { Seeded } from '../../support/random/seeded.js';
import { dotted } from '../../support/rewrite/binary-rewriting.js';
import { recordRewriting } from '../../support/rewrite/record-rewriting.js';

const random = new Seeded(1);
const times = (count: number, make: (at: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => make(at));

const EACH_DEPTH = times(61, (depth) => `${'*.'.repeat(depth)}pin`);

/** Each set of these names in a flattened name leaves other paths under way. */
const COMBINING = times(60, (at) => `**.n${at}.*.pin`);
const COMBINED = times(10_000, () => times(20, () => `n${random.below(60)}`).join('.'));

function inTexts(levels: number, inner: string): string {
  const escaped = inner.replaceAll('\\', String.raw`\u005c`).replaceAll('"', String.raw`\u0022`);
  return levels === 0 ? inner : inTexts(levels - 1, `["${escaped}"]`);
}

it.each([
  ['a name with 500,000 dots', EACH_DEPTH, `{"${'a.'.repeat(500_000)}pin":1}`, '{}'],
  ['50,000 different names with dots', EACH_DEPTH, `{${times(50_000, (at) => `"a${at}.${at}.pin":1`)}}`, '{}'],
  [
    'names that combine the paths in ever new ways',
    COMBINING,
    `{${COMBINED.map((name) => `"${name}":1`)}}`,
    'too_large',
  ],
  ['a long text inside 60 others', ['**.pin'], inTexts(60, 'x'.repeat(900_000)), 'too_large'],
])('hiding gets past %s', (_, paths, stored, delivered) => {
  const rewrite = recordRewriting(dotted({ hide: ['pin', ...paths].map((path) => `payload.${path}`).join() }));
  const rewritten = (text: string): string => {
    const result = rewrite({ payload: Buffer.from(text), headers: [], key: null });
    return typeof result === 'string' ? result : String(result.payload);
  };
  expect(stored.length).toBeLessThan(2 ** 20);
  expect(rewritten(stored)).toBe(delivered);
  expect(rewritten('{"id":1,"pin":2}')).toBe('{"id":1}');
});

it('a check gives up on such names too', () => {
  const members = COMBINED.map((name) => ({ name, contents: [], isFilled: true }));
  const { fields, isCut } = fieldsOf({ payload: [{ members: () => members }] }, rulesOf(pathsOf({ hide: COMBINING })));
  expect(fields.length).toBeLessThan(members.length / 2);
  expect(isCut).toBe(true);
});
