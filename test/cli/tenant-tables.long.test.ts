/** How a table with `tenants` becomes views, and that no value or filter lets two of them share a record. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { entriesIn } from '../../src/cli/apply/catalog-file.js';
import type { ApplyEntry } from '../../src/cli/apply/entry.js';
import { tomlValue } from '../../src/config/toml.js';
import { asRefusal } from '../../src/core/error-codes.js';
import { MARK_KEY_LAST, RECORD_KEY_HEADER } from '../../src/core/record/record-marks.js';
import { SELECTED, verdictOf } from '../../src/core/record/verdict.js';
import { compileFilter } from '../../src/engine/filter/dialect/dialects.js';
import { compileProgram, type Program } from '../../src/engine/filter/compiled/program.js';
import { encodeHeaders } from '../../src/engine/segment/header-encode.js';
import { WALKER_ENGINES } from '../support/codec/walker-engines.js';
import { loweredIn } from '../support/filter/languages.js';
import { DEFAULT_LIMITS } from '../support/filter/program.js';
import { cachedRegexEngine } from '../support/filter/regex-engine.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../support/fuzz-mode.js';

function tableText(keys: object, name = 'orders-{tenant}'): string {
  const all = Object.entries({ topic: 'orders', tenant_field: 'org.id', tenants: ['acme', 'birch'], ...keys });
  const lines = all.flatMap(([key, value]) => (value === undefined ? [] : `${key} = ${tomlValue(value)}\n`));
  return `[views."${name}"]\n${lines.join('')}`;
}

const viewsOf = (keys: object): ApplyEntry[] => [...entriesIn(tableText(keys)).values()];
const filtersOf = (keys: object): string[] => viewsOf(keys).map(({ definition }) => definition!.filter);

describe('a table with tenants', () => {
  it.each([
    [{}, 'org.id == "acme"'],
    [{ filter: 'total > 5 || op == "d" // deletes too' }, 'org.id == "acme" && (total > 5 || op == "d")'],
    [{ filter: 'a ? b : c' }, 'org.id == "acme" && (a ? b : c)'],
    [{ tenant_field: "headers['x-org'] //" }, 'headers["x-org"] == "acme"'],
    [{ filter: 'record.key.id > 5 && a' }, 'org.id == "acme" && (record.key.id > 5 || payload == null) && a'],
    [{ filter: 'record.key.id > 5', tenant_field: 'headers.org' }, 'headers.org == "acme" && record.key.id > 5'],
    [{ filter: 'headers.op in ["c", "u"]' }, 'org.id == "acme" && headers.op in ["c", "u"]'],
    [{ tenants: ['7'] }, 'org.id == "7"'],
    [{ tenants: [-7] }, 'org.id == -7'],
    [{ tenants: [2n ** 53n + 1n] }, 'org.id == 9007199254740993'],
    [{ tenants: [2n ** 64n - 1n] }, 'org.id == 18446744073709551615u'],
  ])('with %o has the filter %s', (keys, filter) => {
    expect(filtersOf(keys)[0]).toBe(filter);
  });

  it.each([
    [{}, ['acme', 'birch']],
    [{ hash_context: 'shop/{tenant}' }, ['shop/acme', 'shop/birch']],
    [{ hash_context: 'shop' }, ['shop', 'shop']],
    [{ hash_context: '' }, [undefined, undefined]],
    [{ hash: [], hide: ['email'] }, [undefined, undefined]],
  ])('with %o has the hash contexts %o', (keys, contexts) => {
    expect(viewsOf({ hash: ['email'], ...keys }).map(({ definition }) => definition!.hash_context)).toEqual(contexts);
  });

  it.each([
    [{ filter: 'true) || (true' }, /^\[views."orders-\{tenant\}"\]: /],
    [{ filter: '// nothing' }, /^\[views/],
    [{ filter: '' }, /^\[views/],
    [{ filter: 'owner != "{tenant}"' }, /filter can't have \{tenant\}/],
    ...['true || org', 'org-id', '"acme"', 'size(org)', 'orgs[at]', 'payload', 'record.topic', 'org)', ''].map(
      (tenant_field): [object, RegExp] => [{ tenant_field }, /must name one field/],
    ),
    [{ hash: ['email'], hash_context: 'shop/{Tenant}' }, /all tenants would get the same hashes/],
    [{ tenant_field: undefined }, /needs both/],
    [{ tenants: undefined }, /needs both/],
    [{ tenants: [] }, /is empty/],
    [{ tenants: 2n ** 60n }, /tenants must be/],
    [{ tenants: Array.from({ length: 16_385 }, (_, at) => at) }, /may have 16,384 tenants/],
    ...['', 1.5, 1e30, true, ['a'], 2n ** 64n].map((one): [object, RegExp] => [{ tenants: [1, one] }, /Item 2 of/]),
    [{ tenants: ['a', 'x'.repeat(1e6)] }, /^.{0,200}Item 2 of tenants has 1,000,000 characters.{0,100}$/],
    [{ tenants: ['7', 7] }, /mixes strings and integers, such as "7" and 7/],
    [{ tenants: ['a', 'b', 'a'] }, /orders-a is in the file twice/],
    [{ tenants: ['a.b', 'a_b'] }, /orders-a_b collides with orders-a\.b/],
    [{ tenants: ['a\u001b b'] }, /for "a\\u001b b": The name must be a Kafka topic name/],
    [{ tenants: ['a'.repeat(243)] }, /must be a Kafka topic name/],
    [{ dialect: 'iii', filter: '{}' }, /must be in cel/],
    [{ saved: 'large' }, /lacks the tenant's condition/],
    [{ faults_of: 'all' }, /malformed records of any tenant/],
    [{ fault_policy: 'pass' }, /would give every tenant/],
    [{ foreign_policy: 'pass' }, /would give every tenant/],
    [{ mismatch_policy: 'pass' }, /would give every tenant/],
  ])('is refused, case %#', (keys, words) => {
    expect(() => viewsOf(keys)).toThrow(words);
  });

  it('needs names that no other tenant or table has', () => {
    expect(() => entriesIn(tableText({}, 'orders-eu'))).toThrow(/name of its own/);
    const twice = tableText({ tenants: ['eu-acme'] }) + tableText({}, 'orders-eu-{tenant}');
    expect(() => entriesIn(twice)).toThrow(/orders-eu-acme is in the file twice/);
    const byHand = `${tableText({})}[views.orders-acme]\ntopic = "orders"\nfilter = "true"`;
    expect(() => entriesIn(byHand)).toThrow(/twice, also as \[views."orders-\{tenant\}"\] for "acme"/);
  });
});

type Owner = string | bigint;

interface Parts {
  readonly org?: string;
  readonly header?: string;
  readonly key?: string | Buffer;
}

const jsonOf = (owner: Owner): string => (typeof owner === 'string' ? JSON.stringify(owner) : String(owner));

/** By field: where a record has its owner. Undefined if the field can't hold that value. */
const PLACES: Readonly<Record<string, (owner: Owner) => Parts | undefined>> = {
  'org.id': (owner) => ({ org: jsonOf(owner) }),
  'headers.org': (owner) => (typeof owner === 'string' ? { header: owner } : undefined),
  'record.key': (owner) => (typeof owner === 'string' ? { key: owner } : undefined),
  'record.key.org': (owner) => ({ key: `{"org":${jsonOf(owner)}}` }),
  'decoded(record.key)': (owner) => ({ key: jsonOf(owner) }),
  'bigEndian(record.key)': (owner) =>
    typeof owner === 'bigint' && owner < 2n ** 63n
      ? { key: Buffer.from(BigInt.asUintN(64, owner).toString(16).padStart(16, '0'), 'hex') }
      : undefined,
};

/** Each has neighbours that a loose comparison would take for it. */
const TEXTS = ['acme', 'Acme', 'acme-east', '7', '07', '7.0', '-7', 'true', 'null'];
const INTEGERS = [0n, 7n, -7n, 2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 1n, 2n ** 63n, -(2n ** 63n), 2n ** 64n - 1n, -1n];
const OWNERS = [...TEXTS, ...INTEGERS];

const ESCAPES = [')', '(', ') || (', ' || true', ' || ', '//', '\n', '\r', '"', "'", '"""', '\\', ' ? true : ', '!'];
const CONDITIONS = [
  'true',
  'total > 5',
  'org.id != "acme"',
  'payload == null',
  'op == ") || ("',
  'op > 1',
  'gone == 1',
  'record.key != "7"',
  'size(headers) > 0',
];

const ATTACK = fc.string({ unit: fc.constantFrom(...ESCAPES, ...CONDITIONS), minLength: 1, maxLength: 5 });
const CONDITION = fc.constantFrom(...CONDITIONS);
const OPERATOR = fc.constantFrom(' || ', ' && ', ' // ) \n || ', ' ? true : ', ') || (');
const FILTER = fc
  .tuple(fc.array(fc.tuple(CONDITION, OPERATOR), { maxLength: 3 }), CONDITION, fc.constantFrom('', ' //'))
  .map((parts) => parts.flat(2).join(''));

function mostly<Value>(usual: fc.Arbitrary<Value>, rare: fc.Arbitrary<Value>): fc.Arbitrary<Value> {
  return fc.oneof({ arbitrary: usual, weight: 5 }, rare);
}

const TABLES = fc.record({
  field: fc.constantFrom(...Object.keys(PLACES)),
  afterField: mostly(fc.constant(''), ATTACK),
  filter: mostly(FILTER, ATTACK),
  tenants: mostly<Owner[]>(
    fc.oneof(fc.shuffledSubarray(TEXTS, { minLength: 2 }), fc.shuffledSubarray(INTEGERS, { minLength: 2 })),
    fc.array(fc.oneof(fc.constantFrom(...OWNERS), ATTACK), { maxLength: 3 }),
  ),
});

/** Returns the filters that select the record, and how many the index left to evaluate. */
function run(program: Program, { org = 'null', header, key }: Parts): { selecting: number[]; evaluated: number } {
  const payload = Buffer.from(`{"org":{"id":${org}},"total":9,"op":"d"}`);
  const headers = encodeHeaders([
    ...(header === undefined ? [] : [{ key: 'org', value: { kind: 'string', value: header } } as const]),
    ...(key === undefined ? [] : [{ key: RECORD_KEY_HEADER, value: keyValueOf(key) }]),
  ]);
  const bytes = Buffer.concat([payload, headers]);
  program.begin(bytes, 0, payload.length, payload.length, bytes.length, key === undefined ? 0 : MARK_KEY_LAST);
  const candidates = Array.from(program.candidates.subarray(0, program.select()));
  const selecting = candidates.filter((filter) => verdictOf(program.evaluate(filter)) === SELECTED);
  return { selecting, evaluated: candidates.length };
}

function keyValueOf(value: string | Buffer): { kind: 'string'; value: string } | { kind: 'raw'; value: Buffer } {
  return typeof value === 'string' ? { kind: 'string', value } : { kind: 'raw', value };
}

describe.each(WALKER_ENGINES)('the views of tenants, with $name', FUZZ_SUITE, (engine) => {
  const programOf = (filters: readonly string[]): Program => {
    const lowered = filters.map((filter) => loweredIn('cel', filter));
    const program = compileProgram(lowered, engine.programInputs(DEFAULT_LIMITS));
    for (const filter of filters.keys()) program.setActive(filter, true);
    return program;
  };

  it("give a record to its own tenant if the table's filter selects it, and never to another", async () => {
    const numRuns = fuzzScale(2000, 20_000);
    let delivered = 0;
    const property = fc.property(TABLES, ({ field, afterField, filter, tenants }) => {
      let filters: string[];
      let views: Program;
      try {
        filters = filtersOf({ tenant_field: field + afterField, filter, tenants });
        views = programOf(filters);
      } catch (thrown) {
        return void expect(asRefusal(thrown).code).toBe('invalid_request');
      }
      // Otherwise each run of `apply` would ask the service about each tenant.
      expect(compileFilter('cel', filters[0]!, { strict: true, regex: cachedRegexEngine }).canonical).toBe(filters[0]);
      const alone = programOf([filter]);
      // Letters after the field make it another one, which no record has.
      const hasField = !/^\w/.test(afterField);
      for (const owner of OWNERS) {
        const parts = PLACES[field]!(owner);
        const isOwed = hasField && parts && tenants.includes(owner) && run(alone, parts).selecting.length > 0;
        expect(run(views, parts ?? {}).selecting).toEqual(isOwed ? [tenants.indexOf(owner)] : []);
        if (isOwed) delivered += 1;
      }
    });
    await fc.assert(property, { numRuns, seed: fuzzSeed(1) });
    expect(delivered).toBeGreaterThan(numRuns / 2);
  });

  it.each([
    ['org.id', TEXTS],
    ['org.id', INTEGERS],
    ['headers.org', TEXTS],
    ['record.key', TEXTS],
    ['record.key.org', TEXTS],
    ['decoded(record.key)', TEXTS],
    ['bigEndian(record.key)', INTEGERS],
  ])('cost a record one evaluation if they are told apart by %s in %o', (tenant_field, tenants) => {
    const views = programOf(filtersOf({ tenant_field, tenants, filter: 'total > 5 || op.matches("^d")' }));
    expect(run(views, PLACES[tenant_field]!(tenants[1]!)!)).toEqual({ selecting: [1], evaluated: 1 });
  });
});
