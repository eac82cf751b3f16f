/** Which JSON counts as Kafka Connect's envelope, and what is left of it when its schema is folded. */
import { expect, test } from 'vitest';
import { withFoldedSchema, withoutSchemaFields } from '../../src/core/record/connect-envelope.js';

const SCHEMA = '{"type":"struct","fields":[],"optional":false}';

test.each([
  [`{"schema":${SCHEMA},"payload":{"id":9007199254740993,"a":1.50}}`, '{"id":9007199254740993,"a":1.50}}'],
  [`{ "payload": null, "schema": ${SCHEMA} }`, 'null}'],
  [`{"schema":${SCHEMA},"payload":{"cut":"of`, '{"cut":"of'],
])('the data of %s keeps its text', (text, rest) => {
  expect(withFoldedSchema(text)).toBe(`{"schema":…,"payload":${rest}`);
});

test.each([
  `{"schema":${SCHEMA},"payload":1,"more":2}`,
  `{"schema":${SCHEMA},"data":1}`,
  '{"schema":{"type":"order"},"payload":1}',
  '{"schema":"v2","payload":1}',
  '{"schema":null,"payload":1}',
  '{"schema":{"type":"struct","optional":false,"fie',
  '["schema","payload"]',
])("%s may be a user's own data, and stays whole", (text) => {
  expect(withFoldedSchema(text)).toBe(text);
});

test('the fields of a schema are listed if some records have another kind of schema', () => {
  const left = (optional: number): string[] => {
    const counts = { schema: 2, 'schema.type': 2, 'schema.optional': optional, 'payload.payload': 2 };
    return withoutSchemaFields(Object.entries(counts).map(([path, records]) => ({ path, records }))).map(
      ({ path }) => path,
    );
  };
  expect(left(2)).toEqual(['schema', 'payload.payload']);
  expect(left(1)).toHaveLength(4);
});
