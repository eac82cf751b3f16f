/** No shortcut changes what a page counts as left out. */
import { afterAll, describe, expect, it } from 'vitest';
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
