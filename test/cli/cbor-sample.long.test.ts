/** `winnow test` converts a JSON sample for a CBOR filter, and leaves real CBOR as it is. */
import { afterAll, expect, it } from 'vitest';
import { cborSample } from '../../src/cli/explain/cbor-sample.js';
import { decodeCbor } from '../../src/engine/codec/cbor/decode.js';
import { winnow } from '../support/command.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);

const LIMITS = { maxPayloadBytes: 1024, maxDepth: 8 };
const hex = (digits: string): Buffer => Buffer.from(digits, 'hex');

it('keeps every digit of integers, after a byte order mark and with CRLF', () => {
  const sample =
    '\ufeff\r\n[18446744073709551615, -9223372036854775808,\r\n1767225600000001, 0.1, {"__proto__": "é"}]\r\n';
  expect(decodeCbor(cborSample(Buffer.from(sample)).converted!, LIMITS)).toEqual({
    ok: true,
    value: [2n ** 64n - 1n, -(2n ** 63n), 1767225600000001n, 0.1, new Map([['__proto__', 'é']])],
  });
});

it.each([
  ['a map', hex('a1616101')],
  ['-22, which reads as the JSON 5', Buffer.from('5')],
  ['a text that reads as the JSON false', Buffer.from('false\r\n')],
  ['a text that begins with {', hex('7b00000000000000017d')],
  ['bytes that begin with [', hex('5b00000000000000015d')],
])('leaves CBOR alone: %s', (_, payload) => {
  expect(decodeCbor(payload, LIMITS).ok).toBe(true);
  expect(cborSample(payload)).toEqual({});
});

it.each(['{"a":1,}', '{"a":1,"a":2}', '[1e999]', '["\\ud800"]', '{}\n{}'])(
  'says why it does not convert %j',
  (text) => {
    expect(cborSample(Buffer.from(text))).toEqual({ note: expect.stringContaining("can't be converted") });
  },
);

it('gives a sample the result of its CBOR, and says that it converted it', async () => {
  const words = ['test', '--where', 'a == 1', '--codec', 'cbor', '--payload', '-', '--json'];
  const real = await winnow(words, hex('a1616101'));
  const sample = await winnow(words, '{"a":1}');
  expect(real).toMatchObject({ code: 0, error: '' });
  expect(sample).toMatchObject({ code: 0, error: 'note: The JSON sample was converted to 4 bytes of CBOR.\n' });
  expect(JSON.parse(sample.out)).toEqual({ ...JSON.parse(real.out), payload_converted_from: 'json' });
});

it('converts for a filter that names the codec itself', async () => {
  const folder = newFolder();
  writeUnder(folder, 'filter', '{"v":1,"evaluator_version":1,"expr":{"present":"a"},"codec":"cbor"}');
  const { code, out } = await winnow(['test', 'filter', '--payload', '-'], '{"b":1}', folder);
  expect({ code, out }).toEqual({ code: 1, out: expect.stringMatching(/^rejected {2}digest/) });
});
