/** Columns hold what `cel` reads in a payload that it repairs or decompresses, and not the stored bytes. */
import { afterAll, expect, it } from 'vitest';
import { bytesOf } from '../../../support/filter/mixed-topic.js';
import { ColumnStage } from '../../../support/scan/column-stage.js';
import { newFolder, removeFolders, writeUnder } from '../../../support/scan/column-store.js';
import { requestOf, segmentOf } from '../../../support/scan/scan-requests.js';

const folder = newFolder();
afterAll(removeFolders);

const OTHERS = { cbor: 'a1 61 `a` 61 `x`', msgpack: '81 a1 `a` a1 `x`' };

it('a test of raw bytes selects the same frames with and without columns', () => {
  const frames = Array.from({ length: 300 }, (_, offset) => Buffer.of(offset % 100 === 99 ? 0x81 : 0x82, 7));
  writeUnder(folder, 'frames.log', segmentOf(frames));
  const stage = new ColumnStage(folder, 100_000);
  const filters = [{ id: 'f', dialect: 'cel', filter_text: 'hex(payload) == "8107"', codec: 'text' }];
  const segment = { store: 'data', path: 'frames.log', format: 'iggy', sealed: true };
  for (let round = 0; round < 2; round++) {
    const found = stage.with(requestOf([segment], { reply: 'offsets', filters }), {
      framed: true,
      wantsWholePages: true,
    });
    expect(found).toMatchObject({ pages: [{ offsets: [99, 199, 299] }] });
    stage.build();
  }
});

it.each([
  ['invalid UTF-8 in CBOR', 'cbor', 'a1 61 `a` 62 `x` ff', 'a == "x\uFFFD"'],
  ['an infinity in CBOR', 'cbor', 'a1 61 `a` f9 7c00', 'a > 100'],
  ['invalid UTF-8 in MessagePack', 'msgpack', '81 a1 `a` a2 `x` ff', 'a == "x\uFFFD"'],
  ["MessagePack in .NET's LZ4", 'msgpack', 'c7 0b 63 d2 00000005 50 81 a1 `a` a1 `y`', 'a == "y"'],
] as const)('%s is selected with and without columns', (what, codec, payload, text) => {
  const path = `${what.replaceAll(/\W/g, '')}.log`;
  const payloads = Array.from({ length: 300 }, (_, offset) => bytesOf(offset % 100 === 99 ? payload : OTHERS[codec]));
  writeUnder(folder, path, segmentOf(payloads));
  const stage = new ColumnStage(folder, 100_000);
  const filters = [{ id: 'f', dialect: 'cel', filter_text: text, codec }];
  const request = requestOf([{ store: 'data', path, format: 'iggy', sealed: true }], { reply: 'offsets', filters });
  const scan = () => stage.with(request, { framed: true, wantsWholePages: true });
  const wanted = { pages: [{ offsets: [99, 199, 299] }] };
  expect(scan()).toMatchObject(wanted);
  stage.build();
  expect(stage.blocks.size).toBeGreaterThan(0);
  expect(scan()).toMatchObject(wanted);
});
