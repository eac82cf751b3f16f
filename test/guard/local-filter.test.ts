/** `compileFilter`, on records as a unit test writes them. */
import { expect, it } from 'vitest';
import { cel } from '../../src/client/client.js';
import { compileFilter, type SampleRecord } from '../../src/guard/guard.js';
import { problemFrom } from '../support/refused.js';

const rawJSON = Reflect.get(JSON, 'rawJSON');
const ORDER = {
  kind: 'avro',
  schema: '{"type":"record","name":"Order","fields":[{"name":"qty","type":"int"}]}',
} as const;
const orderOfSeven = (id: number): SampleRecord => ({ payload: Uint8Array.of(0, 0, 0, 0, id, 14) });

it.each<[string, SampleRecord]>([
  ['id == 9007199254740993 && !has(gone)', { payload: { id: 2n ** 53n + 1n, gone: undefined } }],
  ['at == "1970-01-01T00:00:01.000Z"', { payload: { at: new Date(1000) } }],
  ['id == 9007199254740993', { payload: { id: rawJSON('9007199254740993') } }],
  ['name == "é"', { payload: '{"name":"é"}' }],
  ['name == "é"', { payload: Buffer.from('{"name":"é"}') }],
  ['payload == null && record.key == "k"', { payload: null, key: 'k' }],
  ['headers.a == "x" && headers.b == "y" && headers.c', { headers: { a: 'x', b: Buffer.from('y'), c: true } }],
  [
    'headers.a == -1 && headers.b == 0.5 && headers.c == 9007199254740993',
    { headers: { a: -1, b: 0.5, c: 2n ** 53n + 1n } },
  ],
  ['record.topic == "t" && record.partition == 2 && record.offset == 3', { topic: 't', partition: 2, offset: 3 }],
  ['record.time == timestamp("1970-01-01T00:00:01Z")', { timestamp: new Date(1000) }],
])('delivers for %s', async (filter, record) => {
  const { evaluate } = await compileFilter({ dialect: 'cel', filter });
  expect(evaluate(record)).toMatchObject({ action: 'deliver', verdict: 'selected' });
});

it.each([
  [{}, '{"qty":1}', 'reject', undefined],
  [{}, '{"qty":"7"}', 'leave_out', 'type_mismatch'],
  [{ mismatch_policy: 'pass' }, '{"qty":"7"}', 'deliver', 'type_mismatch'],
  [{}, '{', 'stop', 'malformed'],
  [{ fault_policy: 'drop' }, '{', 'leave_out', 'malformed'],
  [{ fault_policy: 'pass' }, '{', 'deliver', 'malformed'],
] as const)('applies the policies %o to %s', async (options, payload, ...wanted) => {
  const { action, fault } = (await compileFilter({ ...cel`qty > 5`, ...options })).evaluate({ payload });
  expect([action, fault]).toEqual(wanted);
});

it("reads with a registry's schemas, and stops at one that it lacks although faults are dropped", async () => {
  const { evaluate } = await compileFilter(
    { ...cel`qty == 7`, fault_policy: 'drop' },
    { registry: [{ id: 1, source: ORDER }] },
  );
  expect(evaluate(orderOfSeven(1)).action).toBe('deliver');
  expect(evaluate(orderOfSeven(2))).toMatchObject({ action: 'stop', fault: 'unknown_schema' });
});

it('reads schema ids of eight bytes', async () => {
  const { evaluate } = await compileFilter({ ...cel`qty == 7`, schemas: [{ id: 1, source: ORDER }] }, { idBytes: 8 });
  expect(evaluate({ payload: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 1, 14) }).action).toBe('deliver');
});

it.each([
  ['qty > 5', {}, 'with its language'],
  [{ ...cel`qty > 5`, faultPolicy: 'drop' }, {}, '/faultPolicy is not a known member'],
  [{ ...cel`qty > 5`, fault_policy: 'skip' }, {}, 'must be one of'],
  [{ dialect: 'iii', filter: { 'input.qty': undefined } }, {}, '"input.qty" is undefined'],
  [cel`qty > 5`, { codec: 'cbor' }, 'beside `filter`'],
])('refuses to compile %o for %o', async (definition, service, advice) => {
  const refusal = { code: 'invalid_request', message: expect.stringContaining(advice) };
  await expect(compileFilter(definition as never, service)).rejects.toMatchObject(refusal);
});

it.each([
  ['{"qty":7}', 'Write the record as'],
  [{ qty: 7 }, 'Unknown member "qty"'],
  [{ payload: { qty: 7 } }, 'encoded bytes'],
  [{ key: { id: NaN } }, 'NaN cannot be written'],
  [{ headers: new Map([['a', 'x']]) }, 'Map cannot be written'],
  [{ timestamp: 1_700_000_000_000 }, 'as a Date'],
  [{ headers: { a: ['x'] } }, 'Header "a"'],
  [{ headers: { a: 2 ** 53 } }, 'bigint'],
])('throws for the record %o instead of rejecting it', async (record, advice) => {
  const { evaluate } = await compileFilter({ ...cel`qty > 5`, codec: 'cbor' });
  expect(problemFrom(() => evaluate(record as never)).detail).toContain(advice);
});
