/** A whole scan sees Protobuf's presence, defaults and integer keys, with columns as without. */
import { afterAll, expect, it } from 'vitest';
import { bytesOf } from '../../../support/filter/mixed-topic.js';
import { ColumnStage } from '../../../support/scan/column-stage.js';
import { newFolder, removeFolders, writeUnder } from '../../../support/scan/column-store.js';
import { requestOf, segmentOf } from '../../../support/scan/scan-requests.js';

const folder = newFolder();
afterAll(removeFolders);

const text = `syntax = "proto3";
  message M { string coupon = 1; optional int32 discount = 2; M inner = 3; map<int32, int32> stock = 4; }`;
const schemas = [
  { id: 1, source: { kind: 'proto_text', text, messageType: 'M' } },
  {
    id: 5,
    source: { kind: 'avro', schema: '{"type": "record", "name": "R", "fields": [{"name": "a", "type": "int"}]}' },
  },
] as const;
const PREFIX = '00 00000001 00';
const USUAL = `${PREFIX} 0a 01 \`x\` 10 09 1a 05 0a 01 \`x\` 10 09 22 04 08 08 10 01`;

function offsetsOf(name: string, usual: string, rare: string, filter: object): unknown[] {
  const path = `${name.replaceAll(/\W/g, (letter) => String(letter.charCodeAt(0)))}.log`;
  writeUnder(folder, path, segmentOf(Array.from({ length: 300 }, (_, at) => bytesOf(at % 100 === 99 ? rare : usual))));
  const stage = new ColumnStage(folder, 100_000, { schemas });
  const filters = [{ id: 'f', dialect: 'cel', ...filter }];
  const request = requestOf([{ store: 'data', path, format: 'iggy', sealed: true }], { reply: 'offsets', filters });
  const scan = () => stage.with(request, { framed: true, wantsWholePages: true }).pages[0]!.offsets;
  const before = scan();
  stage.build();
  return [before, scan()];
}

it.each([
  '!has(coupon)',
  '!has(discount)',
  'discount < 5',
  'payload.?coupon.orValue("none") == "none"',
  'payload.?discount.orValue(1) == 1',
  '!has(inner.coupon)',
  'inner.discount == 0',
  '7 in stock',
  'stock[7] == 1',
  'stock.exists(k, k < 8)',
])('%s selects only the records with nothing but the key 7', (filter_text) => {
  const offsets = offsetsOf(filter_text, USUAL, `${PREFIX} 22 04 08 07 10 01`, { filter_text });
  expect(offsets).toEqual([0, 1].map(() => [99, 199, 299]));
});

it("doesn't read a prefix as a datum with zero bytes after it", () => {
  const filter = { filter_text: 'a == 0', schema_refs: [5], fault_policy: 'drop' };
  expect(offsetsOf('padded', '00 00000000 00', '00', filter)).toEqual([0, 1].map(() => [99, 199, 299]));
});
