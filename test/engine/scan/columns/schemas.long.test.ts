/** A column is used only while the schemas that decoded its values have the same content. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { type RegistrySchema, schemaHash } from '../../../../src/engine/codec/schema-source.js';
import { RowSchemas, UsedSchema } from '../../../../src/engine/scan/columns/column-schemas.js';
import { COLUMN_SCHEMAS_MAX } from '../../../../src/engine/scan/columns/limits.js';
import { encodeHeaders } from '../../../../src/engine/segment/header-encode.js';
import { ColumnStage, replyOf, type StageSchemas } from '../../../support/scan/column-stage.js';
import { newFolder, removeFolders, writeUnder } from '../../../support/scan/column-store.js';
import { requestOf, segmentOf } from '../../../support/scan/scan-requests.js';

const folder = newFolder();
afterAll(removeFolders);

/** Two writers that give the datum `02 04` opposite meanings. */
const [AB, BA] = ['ab', 'ba'].map((names): RegistrySchema => {
  const fields = [...names].map((name) => ({ name, type: 'int' }));
  return { id: 7, source: { kind: 'avro', schema: JSON.stringify({ type: 'record', name: 'R', fields }) }, bytes: 99 };
}) as [RegistrySchema, RegistrySchema];

const withId = (id: number) => String.fromCharCode(0, 0, 0, 0, id, 2, 4);
writeUnder(folder, 'one.log', segmentOf(Array<string>(50).fill(withId(7))));
writeUnder(folder, 'two.log', segmentOf(Array.from({ length: 50 }, (_, at) => withId(at === 30 ? 8 : 7))));

function requestFor(path: string, texts = ['a == 2'], more: object = {}) {
  const filters = texts.map((filter_text, at) => ({
    id: `f${at}`,
    dialect: 'cel',
    filter_text,
    fault_policy: 'pass',
    ...more,
  }));
  return requestOf([{ store: 'data', path, format: 'iggy', sealed: true }], { reply: 'offsets', count: 1000, filters });
}

const stageWith = (schemas: StageSchemas) => new ColumnStage(folder, 100_000, { origin: 'one', ...schemas });
const withRegistry = (schema: RegistrySchema | null, origin = 'one') => stageWith({ registry: () => schema, origin });
const withFolder = ({ source }: RegistrySchema) =>
  stageWith({ schemas: [{ id: 7, source: source!, hash: schemaHash(source!) }] });

/** Scans with the stage's blocks, and checks that a scan without blocks gives the same reply. */
function scanOn(stage: ColumnStage, request: object = requestFor('one.log')) {
  const skippedBefore = stage.totals.skipped;
  const result = stage.with(request);
  if ('problem' in result) throw new Error(result.problem.detail);
  expect(replyOf(result)).toEqual(replyOf(stage.without(request)));
  return { delivered: result.pages[0]!.offsets!.length, skipped: stage.totals.skipped - skippedBefore };
}

/** Returns `later` with the blocks that `earlier` has made, as after a restart. */
function restarted(earlier: ColumnStage, later: ColumnStage, request: object = requestFor('one.log')) {
  earlier.with(request);
  earlier.build();
  for (const [key, block] of earlier.blocks) later.blocks.set(key, block);
  return later;
}

it('uses columns with the same schemas, even from a registry at another URL', () => {
  expect(scanOn(restarted(withRegistry(AB), withRegistry(AB)))).toEqual({ delivered: 0, skipped: 49 });
  expect(scanOn(restarted(withRegistry(AB), withRegistry(AB, 'other')))).toEqual({ delivered: 0, skipped: 49 });
  expect(scanOn(restarted(withFolder(AB), withFolder(AB)))).toEqual({ delivered: 0, skipped: 49 });
});

it.each([{}, { schema_refs: [7] }, { reader_schema: 7 }, { codec: 'avro', schema_refs: [7], reader_schema: 7 }])(
  'uses the columns of a filter with %j until the schema folder changes',
  (options) => {
    const request = requestFor('one.log', ['a == 2'], options);
    const earlier = withFolder(AB);
    expect(scanOn(restarted(earlier, withFolder(BA), request), request)).toEqual({ delivered: 50, skipped: 0 });
    expect(scanOn(earlier, request)).toEqual({ delivered: 0, skipped: 49 });
  },
);

it('builds columns again after the registry was replaced, and then uses them', () => {
  const request = requestFor('one.log', ['a == 1']);
  const stage = restarted(withRegistry(AB), withRegistry(BA), request);
  expect(scanOn(stage)).toEqual({ delivered: 50, skipped: 0 });
  expect(scanOn(stage, request)).toEqual({ delivered: 0, skipped: 0 });
  stage.build();
  expect(scanOn(stage, request)).toEqual({ delivered: 0, skipped: 49 });
});

it('forgets what a running worker has pruned with a schema that was replaced', () => {
  let schema = AB;
  const stage = stageWith({ registry: () => schema });
  restarted(stage, stage);
  for (let scan = 0; scan < 2; scan++) expect(scanOn(stage)).toEqual({ delivered: 0, skipped: 49 });
  schema = BA;
  stage.fetchAgain();
  expect(scanOn(stage)).toEqual({ delivered: 50, skipped: 0 });
});

it('hides no record whose schema was registered or deleted after the build', () => {
  expect(scanOn(restarted(withRegistry(null), withRegistry(BA)))).toMatchObject({ delivered: 50 });
  expect(scanOn(restarted(withRegistry(AB), withRegistry(null)))).toEqual({ delivered: 50, skipped: 0 });
});

it('hides no JSON record whose schema, with an encryption rule, was registered after the build', () => {
  const headers = encodeHeaders([
    { key: '__value_schema_id', value: { kind: 'raw', value: Buffer.of(0, 0, 0, 0, 7) } },
  ]);
  writeUnder(
    folder,
    'json.log',
    segmentOf(Array<string>(50).fill('{"a":1}'), () => ({ headers })),
  );
  const request = requestFor('json.log');
  const jsonSchema = [{ name: '', text: '{"properties":{"a":{"confluent:tags":["PII"]}}}' }];
  const encrypted = {
    id: 7,
    source: null,
    bytes: 99,
    encryption: { isWhole: false, tags: ['PII'], names: [], jsonSchema },
  };
  expect(scanOn(restarted(withRegistry(null), withRegistry(null), request), request)).toMatchObject({ delivered: 0 });
  expect(scanOn(restarted(withRegistry(null), withRegistry(encrypted), request), request)).toEqual({
    delivered: 50,
    skipped: 0,
  });
});

it.each([[['a == 2']], [['a == 2', 'b == 1', 'a == 1']]])(
  'finds the one record of a replaced schema with %j',
  (texts) => {
    const request = requestFor('two.log', texts);
    const later = stageWith({ registry: (name) => (name === 8 ? BA : AB) });
    expect(scanOn(restarted(withRegistry(AB), later, request), request)).toMatchObject({ delivered: 1 });
  },
);

it('asks the registry only for the schemas of the records that a scan reaches', () => {
  const asked = new Set();
  const later = stageWith({ registry: (name) => asked.add(name) && AB });
  const request = requestFor('two.log');
  const { skipped } = scanOn(restarted(withRegistry(AB), later, request), { ...request, max_examined: 20 });
  expect(skipped).toBeGreaterThan(15);
  expect([...asked]).toEqual([7]);
});

it('keeps no value that it cannot tie to one listed schema', () => {
  const schemas = new RowSchemas({ hashOf: (name) => (name === 0 ? undefined : `hash of ${name}`) });
  const codeAfter = (...names: number[]) => {
    const lookup = new UsedSchema();
    for (const name of names) lookup.note(name, undefined);
    return schemas.codeOf(lookup);
  };
  expect([codeAfter(), codeAfter(1, 1), codeAfter(1, 2), codeAfter(0)]).toEqual([0, 1, undefined, undefined]);
  for (let id = 1; id <= COLUMN_SCHEMAS_MAX; id++) expect(codeAfter(id)).toBe(id);
  expect([codeAfter(COLUMN_SCHEMAS_MAX + 1), codeAfter(2)]).toEqual([undefined, 2]);
});

it('ignores a block of 0.9.0, which lists no schemas, even under the name of a current block', () => {
  const blocks = join(import.meta.dirname, '../../../fixtures/release-0.9.0/columns/winnow-blocks');
  const file = readFileSync(join(blocks, readdirSync(blocks)[0]!));
  const stage = restarted(withRegistry(AB), withRegistry(AB));
  for (const key of stage.blocks.keys()) stage.blocks.set(key, file.subarray(16 + file.readUInt32LE(12)));
  expect(scanOn(stage)).toEqual({ delivered: 0, skipped: 0 });
  stage.build();
  expect(scanOn(stage)).toEqual({ delivered: 0, skipped: 49 });
});
