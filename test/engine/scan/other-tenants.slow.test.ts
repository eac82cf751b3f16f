/** A record that can't be a tenant's doesn't stop that tenant's view (docs/contract/scan-protocol.md "Validation"). */
import { expect, it } from 'vitest';
import { recordOf, type TestView, viewOutput } from '../../support/rewrite/view-outputs.js';

const ofTenant = (where: string, more: Partial<TestView> = {}) => viewOutput({ where, isOfTenant: true, ...more });
const text = (value: string) => recordOf(Buffer.from(value));

it.each(['', ' \n', 'hello', 'C:\\temp'])('counts the payload %j, and goes on', (value) => {
  for (const view of [
    ofTenant('org == "acme"'),
    ofTenant('org == 7'),
    ofTenant('after.org == "acme"', { as_table: 'debezium' }),
  ])
    expect(view(text(value))).toBe('left out: malformed');
});

it.each(['{"org":"acme"', '{"org":"\\u0061cme"', '\0\0\0\0\u0001\u0002'])(
  "stops at %j, which may be the tenant's",
  (value) => {
    expect(ofTenant('org == "acme"')(text(value))).toMatch(/^stop/);
  },
);

it("stops a view that is no tenant's, or that validates all records", () => {
  expect(viewOutput({ where: 'org == "acme"' })(text(''))).toBe('stop: malformed');
  expect(ofTenant('org == "acme"', { validate: 'all' })(text(''))).toBe('stop: malformed');
});

it("counts a fault of the filter on a record without the tenant's field", () => {
  const view = ofTenant('org == "acme" && (record.key.id == 1 || payload == null) && record.key.id == total');
  const key = `${'{"a":'.repeat(200)}1${'}'.repeat(200)}`;
  for (const value of [null, { note: 'acme', org2: 'org' }])
    expect(view(recordOf(value, { key }))).toBe('left out: too_deep');
  expect(view(recordOf({ org: 'acme' }, { key }))).toBe('stop: too_deep');
});

it("counts a broken payload without the tenant's header or key, unless the key only lacks its schema", () => {
  const broken = text('{"total":9,');
  const byKey = ofTenant('record.key.org == "acme" && total > 1');
  expect(ofTenant('headers.org == "acme" && total > 1')(broken)).toBe('left out: malformed');
  for (const key of [null, '{}']) expect(byKey({ ...broken, key })).toBe('left out: malformed');
  expect(byKey({ ...broken, key: '{"org":"acme"}' })).toBe('stop: malformed');
  expect(byKey({ ...broken, key: '\0\0\0\0\u0001\bacme' })).toBe('stop: unknown_schema');
});

it("counts what is no change event, unless it has the tenant's value", () => {
  const view = ofTenant('after.org == "acme"', { as_table: 'debezium' });
  for (const value of ['{}', 'null', '{"org":"birch"}']) expect(view(text(value))).toBe('left out: not_change_event');
  expect(view(text('{"org":"acme"}'))).toBe('stop: not_change_event');
});

it('goes past a text that is labelled with a format that Winnow lacks, unless the text has the tenant', () => {
  const reference = (value: string) => ({ ...text(value), headers: { 'agdx.ct': '8' } });
  expect(ofTenant('org == "acme"')(reference('s3://bucket/birch/17'))).toBe('left out: malformed');
  expect(ofTenant('org == "acme"')(reference('s3://bucket/acme/17'))).toBe('stop: malformed');
});

it('a view that hides a field stops at a match that is labelled as CBOR', () => {
  const cbor = { ...recordOf(Buffer.from('a2616101616202', 'hex')), headers: { 'agdx.ct': '3' } };
  expect(viewOutput({ where: 'a == 1', hide: ['b'] })(cbor)).toBe('stop: not_rewritable');
});
