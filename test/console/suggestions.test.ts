/** What the console's editor offers to type next. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { KnownField } from '../../src/console/cel/fields.js';
import { suggestionsAfter } from '../../src/console/editor/suggestions.js';

function field(path: string, type: string, ...values: string[]): KnownField {
  const top_values = values.map((value) => ({ value, records: 1, filter: `${path} == ${value}` }));
  return { path, records: 9, types: { [type]: 9 }, top_values };
}

const FIELDS: readonly KnownField[] = [
  { ...field('status', 'string', '"PAID"'), enum_values: ['"OPEN"', '"PAID"'] },
  field('id', 'int', '2252587866922698251'),
  field('customer.name', 'string', '"Zoé"'),
  field('items', 'list'),
  field('items[0].sku', 'string', '"A-1"'),
  field('headers["ce-type"]', 'string', '"order"'),
  field('bigEndian(record.key)', 'int', '7'),
  { path: 'refund', schema_types: ['null', 'decimal'] },
];

/** The text after each suggestion is taken. */
function outcomes(text: string): string[] {
  return suggestionsAfter(text, FIELDS).map(
    ({ label, from, before = label, after = '' }) => text.slice(0, from) + before + after,
  );
}

test.each([
  ['sta', 'status'],
  ['NAME', 'customer.name'],
  ['ref', 'refund'],
  ['customer.?', 'customer.?name'],
  ['id == 1 && payload.?sta', 'id == 1 && payload.?status'],
  ['items[?0].s', 'items[?0].sku'],
  ['headers[?"c', 'headers[?"ce-type"]'],
  ['customer.?name.', 'customer.?name.orValue()'],
  ['items[?0].has', 'items[?0].hasValue()'],
  ['customer.?name.or(a.?b).', 'customer.?name.or(a.?b).orValue()'],
  ['customer.?name.orValue("").sta', 'customer.?name.orValue("").startsWith("")'],
  ['cid', 'cidr("")'],
  ['cidr("10.0.0.0/8").', 'cidr("10.0.0.0/8").containsIP()'],
  ['id == 1 && cidr(")").masked().pre', 'id == 1 && cidr(")").masked().prefixLength()'],
  ['ip(customer.name.trim()).isL', 'ip(customer.name.trim()).isLoopback()'],
  ['timestamp(id).getH', 'timestamp(id).getHours()'],
  ['base64.encode(id).', 'base64.encode(id).contains("")'],
  ['customer.name.split(" ").', 'customer.name.split(" ").exists(x, )'],
  ['record.t', 'record.time'],
  ['headers["c', 'headers["ce-type"]'],
  ['status ', 'status == '],
  ['status == ', 'status == "PAID"'],
  ['status!=op', 'status!="OPEN"'],
  ['status == "O', 'status == "OPEN"'],
  ['status in ', 'status in ["PAID"]'],
  ['status in ["PAID", "O', 'status in ["PAID", "OPEN"'],
  ['id == 22', 'id == 2252587866922698251'],
  ['headers["ce-type"] == ', 'headers["ce-type"] == "order"'],
  ['bigEndian(record.key) == ', 'bigEndian(record.key) == 7'],
  ['id == 1 ', 'id == 1 && '],
  ['id == 1 && ', 'id == 1 && status'],
  ['!has(cus', '!has(customer.name'],
  ['customer.name.st', 'customer.name.startsWith("")'],
  ['items ', 'items.exists(x, )'],
  ['items.exists(i, i.s', 'items.exists(i, i.sku'],
  ['items.exists(i, i.sku == ', 'items.exists(i, i.sku == "A-1"'],
  ['sear', 'search("")'],
])('the first suggestion makes `%s` into `%s`', (text, outcome) => {
  expect(outcomes(text)[0]).toBe(outcome);
});

test.each(['// sta', 'search("sta', 'status == "PAID"', 'wrong sta', 'error 42 ', 'size(items).', '(id).', 'id).'])(
  '`%s` gets none',
  (text) => {
    expect(outcomes(text)).toEqual([]);
  },
);

test('only a range is offered the methods of a range, and no others', () => {
  expect(outcomes('customer.name.').join()).not.toMatch(/containsIP|isLoopback/);
  const labels = suggestionsAfter('cidr("::/0").', FIELDS).map(({ label }) => label);
  expect(labels).toEqual(['containsIP()', 'containsCIDR()', 'prefixLength()', 'masked()']);
});

test('only numbers and times are offered an order', () => {
  expect(outcomes('refund ')).toContain('refund > ');
  expect(outcomes('customer.name ')).not.toContain('customer.name > ');
});

test('a suggestion begins inside the text, whatever is typed', async () => {
  const parts = ['items', 'status', 'in', 'exists', ' ', '==', '&&', '1', ...'.,()[]"!é'];
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom(...parts) }), (text) =>
      suggestionsAfter(text, FIELDS).every(({ from }) => from >= 0 && from <= text.length),
    ),
  );
});
