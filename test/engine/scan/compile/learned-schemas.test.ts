/** What a worker keeps of a registry's answers, and what it asks for. */
import { expect, it } from 'vitest';
import type { SchemaAnswers } from '../../../../src/engine/codec/schema-source.js';
import { SCHEMAS_PER_SCAN_MAX } from '../../../../src/core/limits/limits.js';
import { SCHEMAS_WANTED_MAX } from '../../../../src/core/limits/schema-limits.js';
import { SCHEMA_PENDING, UNKNOWN_SCHEMA } from '../../../../src/core/record/verdict.js';
import { SchemaCache } from '../../../../src/engine/scan/compile/schema-cache.js';

function worker() {
  const cache = new SchemaCache([], { hasRegistry: true, idBytes: 4, origin: '' });
  return { cache, schemas: cache.seenBy([]) };
}

function found(ids: readonly number[]): SchemaAnswers {
  const source = { kind: 'avro', schema: '"int"' } as const;
  return { answers: ids.map((id) => ({ name: id, schema: { id, source, bytes: 5 } })), isFlooded: false };
}

it('keeps a schema for later tasks, but a miss, a problem and a flood only for one', () => {
  const { cache, schemas } = worker();
  const others = [
    { name: 2, schema: null },
    { name: 3, schema: null, problem: 'It is too large.' },
  ];
  cache.learn({ answers: [...found([1]).answers, ...others], isFlooded: true });
  const first = schemas.named(1);
  expect([2, 3, 4].map((id) => schemas.named(id))).toEqual([
    UNKNOWN_SCHEMA,
    { id: undefined, schema: null, mistake: 'It is too large.' },
    UNKNOWN_SCHEMA,
  ]);
  expect(cache.takeWanted()).toEqual([]);
  cache.learn(undefined);
  expect(schemas.named(1)).toBe(first);
  expect([2, 3, 4].map((id) => schemas.named(id))).toEqual(Array(3).fill(SCHEMA_PENDING));
  expect(cache.takeWanted()).toEqual([2, 3, 4]);
});

it('still wants cached names and likely ids in a flood, and tells the rest from those that the registry lacks', () => {
  const { cache, schemas } = worker();
  const stillAnswered = { cached: ['5000', 'a-guid'], idMax: 10 };
  cache.learn({ answers: [{ name: 99, schema: null }], isFlooded: true, stillAnswered });
  for (const name of [10, 11, 99, 5000, 'a-guid', 'other-guid']) schemas.named(name);
  expect(cache.takeWanted()).toEqual([10, 5000, 'a-guid']);
  expect([11, 'other-guid', 99].map((name) => schemas.isUnasked!(name))).toEqual([true, true, false]);
});

it('knows all that a task was told, and then forgets what is beyond its bound', () => {
  const { cache, schemas } = worker();
  cache.learn(found([...Array(SCHEMAS_PER_SCAN_MAX + 1).keys()]));
  expect(schemas.named(0)).toMatchObject({ id: 0 });
  cache.learn(undefined);
  expect(schemas.named(0)).toBe(SCHEMA_PENDING);
  expect(schemas.named(1)).toMatchObject({ id: 1 });
});

it('wants a bounded number of schemas, however many the records name', () => {
  const { cache, schemas } = worker();
  for (let id = 0; id < 100_000; id++) schemas.named(id);
  expect(cache.takeWanted()).toHaveLength(SCHEMAS_WANTED_MAX);
});
