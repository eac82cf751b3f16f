/** The quick check passes ordinary bodies, and nothing that the library refuses. */
import Type from 'typebox';
import { Value } from 'typebox/value';
import { expect, it } from 'vitest';
import { SCAN_EXAMPLE } from '../../src/server/http/routes/openapi-examples.js';
import { RESOURCES } from '../../src/app/resources.js';
import { readJsonBody } from '../../src/engine/body/body.js';
import { DiffRequestSchema, PreviewRequestSchema } from '../../src/api/preview.js';
import { quickCheckOf } from '../../src/api/quick-check.js';
import { ScanRequestSchema } from '../../src/api/scan-request.js';

const NUMBERS = [-1, 0, 1, 1.5, 2 ** 32, 2 ** 53, NaN, Infinity];
const TEXTS = ['', '0', '01', '7\n', 'first', 'x'.repeat(129), 'x'.repeat(256)];
const ODD = [...NUMBERS, ...TEXTS, null, true, [], [{}], {}, { offset: -1 }, new Uint8Array(0)];

/** Yields every value that differs from `value` in one place. */
function* changed(value: unknown): Generator<unknown> {
  yield* ODD;
  if (Array.isArray(value)) {
    for (const item of changed(value[0])) yield [...value, item];
  } else if (typeof value === 'object' && value !== null) {
    for (const name of ['unknown', '__proto__', 'constructor']) yield { ...value, [name]: 1 };
    for (const [name, member] of Object.entries(value)) {
      yield Object.fromEntries(Object.entries(value).filter(([other]) => other !== name));
      for (const other of changed(member)) yield { ...value, [name]: other };
    }
  }
}

const examplesOf = (id: string) => RESOURCES.flatMap(({ routes }) => routes).find((one) => one.id === id)!.examples!;

const CONTINUED = { ...SCAN_EXAMPLE, start: { continue: 'abc' }, count: '5', filters: [{ id: 'a', group: 'g' }] };

it.each([
  ['scan', ScanRequestSchema, [...examplesOf('scan'), CONTINUED]],
  ['preview', PreviewRequestSchema, examplesOf('previewFilter')],
  ['diff', DiffRequestSchema, examplesOf('diffFilters')],
])('agrees with the library on %s bodies with one change', (_, schema, examples) => {
  const check = quickCheckOf(schema);
  for (const example of examples) {
    const body = readJsonBody(Buffer.from(JSON.stringify(example)));
    expect(check(body)).toBe(true);
    expect([...changed(body)].filter((one) => check(one) && !Value.Check(schema, one))).toEqual([]);
  }
});

it.each([
  [Type.Integer({ multipleOf: 2 }), 3],
  [Type.Array(Type.Integer(), { uniqueItems: true }), [1, 1]],
  [Type.Array(Type.Integer(), { maxItems: 1 }), [1, 2]],
  [Type.String({ minLength: 2 }), '😀'],
  [Type.Refine(Type.String(), () => false), 'a'],
  [Type.Record(Type.String(), Type.Integer()), { a: 'b' }],
  [Type.Tuple([Type.Integer()]), ['a']],
  [Type.Literal(1), 2],
])('does not pass what %j refuses', (schema, value) => {
  expect([Value.Check(schema, value), quickCheckOf(schema)(value)]).toEqual([false, false]);
});
