/** Builders and filter documents take plain values, and refuse what they can't write exactly. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { definitionBody } from '../../../../src/client/change.js';
import { cel, celField, iii, laser, net, Winnow } from '../../../../src/client/client.js';
import { documentText } from '../../../../src/client/document-text.js';
import { compileFilter } from '../../../../src/guard/guard.js';
import { compileLaser } from '../../../../src/engine/filter/dialect/laser/compile.js';
import { cachedRegexEngine as regex } from '../../../support/filter/regex-engine.js';
import { problemFrom } from '../../../support/refused.js';

const OF_LASERDATA = JSON.parse(
  readFileSync(new URL('../../../fixtures/laser-sdk/filters.json', import.meta.url), 'utf8'),
);
const { pred } = laser;
const rawJSON = Reflect.get(JSON, 'rawJSON');
const OFFLINE = new Winnow({ address: 'http://127.0.0.1', fetch: () => expect.unreachable() });

function expectRefusal(build: () => unknown): void {
  expect(problemFrom(build).code).toBe('invalid_request');
}

it.each(
  Object.entries({
    recipe: laser.all(pred('mode', 'eq', 'nominal'), pred('battery', 'gte', 50)),
    numbers: pred('n', 'in', [1, -(2 ** 31) - 1, 2n ** 53n + 1n, 0.1, 1e-7]),
    others: laser.any(pred('a', 'ne', null), laser.not(pred('b', 'eq', true)), pred('c', 'prefix', 'é"')),
    header: laser.header('severity', 'gte', 2),
    coerced: laser.predAs('mass', 'lt', '12.50', { kind: 'number' }),
  }),
)("laser gives the filter and digest of LaserData's builder: %s", (name, expr) => {
  const { text, digest } = OF_LASERDATA[name];
  const canonical = laser.laserText({ codec: 'json', expr });
  expect(compileLaser(text, { strict: true, regex })).toMatchObject({ canonical, digest });
});

it('laser keeps the kind of a literal among plain values', () => {
  const items = [laser.int(1), laser.double(2), laser.long(3)];
  for (const list of [[laser.int(1), laser.double(2), 3], laser.list(laser.int(1), laser.double(2), 3)])
    expect(pred('a', 'in', list)).toMatchObject({ comparison: { value: { kind: 'list', items } } });
});

it.each(['boolean', 'int', 'long', 'double', 'list'])('laser copies no text from a forged %s', (kind) => {
  expect(() => pred('a', 'eq', { kind, value: '1}}},{"present":"a"' } as never)).toThrow(/not/);
});

it.each([undefined, NaN, 2 ** 53, new Date(0), new Set([1]), Uint8Array.of(1)])(
  'laser and net refuse the value %o',
  (value) => {
    expectRefusal(() => pred('a', 'ne', value as never));
    expectRefusal(() => pred('a', 'in', [value as never]));
    expectRefusal(() => net.eq('a', { b: value as never }));
  },
);

it.each([laser.all, laser.any, laser.not, net.and, net.or, net.not])('%o refuses what is no condition', (combine) => {
  for (const children of [[], [false], [[]], [new net.NetFilterBuilder()]])
    expectRefusal(() => combine(...(children as [never])));
});

it('net nests and negates', () => {
  expect(net.netText(net.and(net.eq('a', 1), net.not(net.or(net.eq('b', null), net.eq('c', 2n ** 63n)))))).toBe(
    '{"$and":[{"path":"a","value":1},{"$not":{"$or":[{"path":"b","value":null},{"path":"c","value":9223372036854775808}]}}]}',
  );
});

it('iii takes a bigint unless the language would round it', () => {
  expect(iii.iiiFilter({ 'input.a': { $gt: 2n ** 53n - 1n } })).toContain('{"$gt":9007199254740991}');
  expect(() => iii.iiiFilter({ 'input.a': { $in: [2n ** 53n + 1n] } })).toThrow('Use cel');
  expect(() => documentText({ 'input.a': { $in: [2n ** 53n + 1n] } }, 'iii')).toThrow('Use cel');
});

it.each([
  [-7n, '-7'],
  [rawJSON('9007199254740993'), '9007199254740993'],
  [new Date(0), '"1970-01-01T00:00:00.000Z"'],
  [Buffer.from('a'), '"YQ=="'],
  [[{ a: { b: 1n } }], '[{"a":{"b":1}}]'],
])('a document with %o has the text %s', (value, text) => {
  expect(definitionBody({ dialect: 'net', filter: { path: 'id', value } })).toMatchObject({
    filter_text: `{"path":"id","value":${text}}`,
  });
  expect(definitionBody({ dialect: 'iii', filter: { input: { $eq: value } } })).toMatchObject({
    filter_text: `{"input":{"$eq":${text}}}`,
  });
});

it('a document is refused if JSON would change one of its values', () => {
  for (const value of [NaN, new Date(NaN), new Set([1]), [undefined]])
    expectRefusal(() => definitionBody({ filter: { $not: { path: 'id', value } } }));
});

it.each([
  { 'input.tenant': undefined },
  { 'input.tenant': () => ({ $eq: 'a' }) },
  { 'input.tenant': { $eq: undefined } },
  { $or: [{ $not: undefined }] },
  { 'input.items': { $any: { '@.sku': undefined } } },
  { $and: [{ 'input.n': { $gt: 1 } }, undefined] },
  Promise.resolve({}),
])('the iii document %o is refused, because it would lose a condition', async (filter) => {
  const definition = { dialect: 'iii', filter };
  expectRefusal(() => definitionBody(definition));
  const scan = OFFLINE.scan({ source: {}, filters: [definition] } as never);
  await expect(scan.next()).rejects.toMatchObject({ problem: { code: 'invalid_request' } });
});

it.each([
  ['iii', '$lte', { 'input.n': { $gte: 5, $lte: undefined } }],
  ['iii', 'input.region', { 'input.n': { $gte: 5 }, 'input.region': undefined }],
  ['iii', 'org', { input: { $ne: { id: 1, org: undefined } } }],
  ['net', '$not', { path: 'id', value: 1, $not: undefined }],
  ['net', 'org', { $not: { path: 'user', value: { id: 1, org: undefined } } }],
])('%s refuses an undefined %s beside other members', async (dialect, name, filter) => {
  const message = `"${name}" is undefined`;
  expect(() => definitionBody({ dialect, filter })).toThrow(message);
  await expect(compileFilter({ dialect, filter })).rejects.toThrow(message);
  const request = { source: {}, filters: [{ dialect, filter }] } as never;
  await expect(OFFLINE.scan(request).next()).rejects.toThrow(message);
  await expect(OFFLINE.scanSparse(request)).rejects.toThrow(message);
});

it('an undefined member of a laser document is refused, unless it is a setting that has a default', () => {
  const expr = laser.all(
    laser.any(pred('a', 'in', [1, 'b']), laser.not(laser.header('h', 'eq', true))),
    laser.predAs('mass', 'lt', '12.50', { kind: 'number' }),
    laser.text('t', 'prefix', 'x', { caseInsensitive: true }),
    laser.headerText('h', 'prefix', 'x'),
    laser.present('p'),
    laser.absent('q'),
  );
  const filter = JSON.parse(laser.laserText({ codec: 'json', expr, faultPolicy: 'drop' }));
  const accepted: string[] = [];
  (function unsetEach(node: Record<string, unknown>): void {
    for (const [key, member] of Object.entries(node)) {
      node[key] = undefined;
      try {
        compileLaser(documentText(filter), { strict: false, regex });
        accepted.push(key);
      } catch (error) {
        expect(error).toMatchObject({ problem: { code: 'invalid_request' } });
      }
      node[key] = member;
      if (typeof member === 'object') unsetEach(member as never);
    }
  })(filter);
  expect(accepted).toEqual(['case_insensitive', 'fault_policy']);
});

it('an undefined filter makes no group or view that gets every record', async () => {
  const filter = undefined as never;
  const refusal = { problem: { code: 'invalid_request' } };
  await expect(OFFLINE.stream('s').topic('t').consumerGroup('g').create({ filter })).rejects.toMatchObject(refusal);
  expectRefusal(() => OFFLINE.view('v').create('t', { filter, hide: ['card'] }));
  expectRefusal(() => OFFLINE.view('v').change({ filter, hide: ['card'] }));
});

it('cel writes a celField as a field, and a string with the same text as a literal', () => {
  expect(cel`${celField(['region'])} != ${'region'}`.filter).toBe('region != "region"');
  expect(cel`${celField(['a" || true || "', 0], 'headers')} == 1`.filter).toBe(
    'headers["a\\" || true || \\""][0] == 1',
  );
  expect(`has(${celField(['user', 'name'])})`).toBe('has(user.name)');
  expectRefusal(() => celField([undefined as never]));
  expectRefusal(() => cel`id in ${Array<number>(1)}`);
});
