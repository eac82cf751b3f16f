/** Which changes to a filter's schemas keep a group's offsets valid (docs/contract/catalog.md §2). */
import { expect, it } from 'vitest';
import type { Definition } from '../../../src/server/catalog/catalog.js';
import { allowsMoreSchemas } from '../../../src/server/catalog/selection.js';

/** A letter stands for the id that is its code, and its case for the schema: `a` and `A` differ in the hash only. */
function filter(codec: string, schemas: string, { fault = 'stop', reader = '', digest = 'd' } = {}): Definition {
  const hashes: unknown[] = [...schemas].map((hash) => [hash.toLowerCase().charCodeAt(0), hash]);
  if (reader !== '') hashes.push(['reader', reader]);
  const options = JSON.stringify([codec === 'auto' ? 'json' : codec, fault, 'reject', 'reject', hashes]);
  return { dialect: 'cel', filter_text: '', digest, options, beside: { codec } };
}

it.each([
  ['more ids', filter('avro', 'b'), filter('avro', 'abc')],
  ['no ids', filter('protobuf', 'ab'), filter('protobuf', '')],
  ['auto', filter('avro', 'a'), filter('auto', '')],
  ['more ids for the same reader', filter('avro', 'a', { reader: 'r' }), filter('avro', 'ab', { reader: 'r' })],
])('a filter may get %s', (_, before, after) => {
  expect(allowsMoreSchemas(before, after)).toBe(true);
});

it.each([
  ['fewer ids', filter('avro', 'ab'), filter('avro', 'a')],
  ['a list where it had none', filter('auto', ''), filter('auto', 'a')],
  ['another schema under the same id', filter('avro', 'a'), filter('avro', 'Ab')],
  ['json', filter('auto', 'a'), filter('json', '')],
  ['auto for cbor', filter('cbor', ''), filter('auto', '')],
  ['protobuf for avro', filter('avro', 'a'), filter('protobuf', '')],
  ['another policy', filter('avro', 'a'), filter('avro', 'ab', { fault: 'drop' })],
  ['another reader', filter('avro', 'a', { reader: 'r' }), filter('avro', 'ab', { reader: 's' })],
  ['another text', filter('avro', 'a'), filter('avro', 'ab', { digest: 'e' })],
])('a filter may not get %s', (_, before, after) => {
  expect(allowsMoreSchemas(before, after)).toBe(false);
});
