/** No shortcut changes what a page counts as left out, or keeps a schema unknown. */
import { afterAll, describe, expect, it } from 'vitest';
import { type RegistrySchema, schemaHash } from '../../../../src/engine/codec/schema-source.js';
import { encodeHeaders } from '../../../../src/engine/segment/header-encode.js';
import { ColumnStage } from '../../../support/scan/column-stage.js';
import { newFolder, removeFolders, writeUnder } from '../../../support/scan/column-store.js';
import { requestOf, segmentOf } from '../../../support/scan/scan-requests.js';

const folder = newFolder();
afterAll(removeFolders);

function requestFor(path: string, texts: readonly string[], more: object = {}) {
  const filters = texts.map((text, at) => ({ id: `f${at}`, dialect: 'cel', filter_text: text, ...more }));
  return requestOf([{ store: 'data', path, format: 'iggy', sealed: true }], { reply: 'offsets', count: 1000, filters });
}

function firstPage(result: ReturnType<ColumnStage['with']>) {
  if ('problem' in result) throw new Error(result.problem.detail);
  return result.pages.find(({ id }) => id === 'f0')!;
}

describe('what is left out', () => {
  const CBOR = encodeHeaders([{ key: 'agdx.ct', value: { kind: 'u8', value: 3 } }]);
  /** Each comes 10 times, among 290 records that turn the prefilter on. The last is marked as CBOR. */
  const ODD = [
    '{"table":"orders","id":1,"paid":true,"qty":"7"}',
    '{"table":"orders","id":1,"paid":"yes","qty":true}',
    '{"table":"users","id":2,"paid":false,"qty":"7"}',
    '{"qty":"7"}',
    '{"table":5,"id":null,"paid":null,"qty":"7"}',
    '{"items":[{"sku":"A-1","qty":"7"}]}',
    '{"table":"orders","id":1,"paid":true,"qty":7}',
  ];
  const payloads = [
    ...Array<string>(290).fill('{"table":"x","qty":1}'),
    ...Array.from({ length: 10 }, () => ODD).flat(),
  ];
  const segment = segmentOf(payloads, (offset) => (payloads[offset] === ODD.at(-1) ? { headers: CBOR } : {}));
  writeUnder(folder, 'odd.log', segment);
  const stage = new ColumnStage(folder, 100_000);

  const JSON_ONLY = { codec: 'json' };
  const COMPANY = {
    alone: [],
    'judged in batches': ['qty < 0', 'qty < -1'],
    'in the index': Array.from({ length: 20 }, (_, at) => `table == "t${at}" && qty > 5`),
  };

  it.each([
    ['qty > 5', 50],
    ['!(qty <= 5)', 50],
    ['absent > 1 && qty > 5', 50],
    ['table == "orders" || qty > 5', 30],
    ['table == "orders" && qty > 5', 20],
    ['qty > 5 && table.startsWith("ord")', 20],
    ['id == 1 && qty > 5', 20],
    ['paid', 10],
    ['items.exists(i, i.sku == "A-1" && i.qty > 5)', 10],
    ['table == "orders"', 0],
  ])('by %s is every foreign record and %i mismatches, with every shortcut', (text, mismatches) => {
    const expected = { foreign_codec: 10, ...(mismatches > 0 && { type_mismatch: mismatches }) };
    expect(firstPage(stage.byOracle(requestFor('odd.log', [text], JSON_ONLY))).left_out).toEqual(expected);
    for (const [company, others] of Object.entries(COMPANY)) {
      const scan = () =>
        stage.with(requestFor('odd.log', [text, ...others], JSON_ONLY), { framed: true, wantsWholePages: true });
      stage.forget();
      expect(firstPage(scan()).left_out, company).toEqual(expected);
      stage.build();
      expect(firstPage(scan()).left_out, `${company}, from columns`).toEqual(expected);
    }
  });
});

describe('columns of a filter that follows schemas', () => {
  /** Two writers that give the payload `02 04` opposite meanings. */
  const [AB, BA] = ['ab', 'ba'].map((names): RegistrySchema => {
    const fields = [...names].map((name) => ({ name, type: 'int' }));
    return {
      id: 7,
      source: { kind: 'avro', schema: JSON.stringify({ type: 'record', name: 'R', fields }) },
      bytes: 99,
    };
  }) as [RegistrySchema, RegistrySchema];
  writeUnder(folder, 'avro.log', segmentOf(Array<string>(50).fill('\0\0\0\0\x07\x02\x04')));
  const request = requestFor('avro.log', ['a == 2'], { fault_policy: 'pass' });

  /** Scans with the blocks that `earlier` has made. */
  function scanAfter(earlier: ColumnStage, later: ColumnStage) {
    earlier.with(request);
    earlier.build();
    for (const [key, block] of earlier.blocks) later.blocks.set(key, block);
    return { ...firstPage(later.with(request)), skipped: later.totals.skipped };
  }

  const following = (schema: RegistrySchema | null, origin = 'one') =>
    new ColumnStage(folder, 100_000, { registry: () => schema, origin });
  const withFolder = ({ source }: RegistrySchema) =>
    new ColumnStage(folder, 100_000, { schemas: [{ id: 7, source: source!, hash: schemaHash(source!) }] });

  it('serve another service with the same registry or folder', () => {
    expect(scanAfter(following(AB), following(AB))).toMatchObject({ matched: 0, skipped: 49 });
    expect(scanAfter(withFolder(AB), withFolder(AB))).toMatchObject({ matched: 0, skipped: 49 });
  });

  it.each([{}, { codec: 'avro', schema_refs: [7] }])('serve a filter with a reader schema and %j', (options) => {
    const stage = withFolder(AB);
    const resolved = requestFor('avro.log', ['a == 2'], { ...options, reader_schema: 7 });
    stage.with(resolved);
    stage.build();
    expect(firstPage(stage.with(resolved))).toMatchObject({ matched: 0, examined: 50 });
    expect(stage.totals.skipped).toBeGreaterThan(0);
  });

  it('are not used with another registry or folder', () => {
    expect(scanAfter(following(AB), following(BA, 'other'))).toMatchObject({ matched: 50 });
    expect(scanAfter(withFolder(AB), withFolder(BA))).toMatchObject({ matched: 50 });
  });

  it('hide no record whose schema was registered after they were built', () => {
    expect(scanAfter(following(null), following(BA))).toMatchObject({ matched: 50, unevaluated: [] });
  });
});
