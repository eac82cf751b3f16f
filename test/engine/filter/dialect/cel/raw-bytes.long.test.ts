/** Binary payloads under the codec `text`, an index into bytes and the bit functions, in every evaluator. */
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { agreedVerdict } from '../../../../support/filter/function-examples.js';
import { loweredIn } from '../../../../support/filter/languages.js';
import { agreedVerdicts } from '../../../../support/filter/schema-verdicts.js';
import { NO_SOURCES } from '../../../../support/filter/schemas.js';
import { compiled } from './judge.js';

/** `hex` is the payload. */
function verdictOfFrame(text: string, hex: string): string {
  return agreedVerdicts([loweredIn('cel', text, { codec: 'text' })], NO_SOURCES, [[hex]])[0]!;
}

describe('under the codec text', () => {
  it.each([
    'hex(payload) == "81030014fc"',
    'hex(dyn(payload)) == "81030014fc"',
    'hex(has(headers.frame) ? headers.frame : payload) == "81030014fc"',
    'hex(!has(headers.frame) ? "a" : payload) == "61"',
    'base64.encode(payload) == "gQMAFPw="',
    'bigEndian(payload) == -545410509572',
    String.raw`bytes(payload) == b"\x81\x03\x00\x14\xfc" && size(bytes(payload)) == 5`,
    String.raw`payload == b"\x81\x03\x00\x14\xfc" && payload in [b"", b"\x81\x03\x00\x14\xfc"]`,
    'bytes(payload)[0] == 0x81 && bytes(payload)[size(bytes(payload)) - 1] == 252',
    String.raw`payload.startsWith("\ufffd") ? hex(string(payload)) + hex(payload) == "efbfbd030014efbfbd81030014fc" : false`,
  ])('`%s` selects a frame that is not UTF-8', (text) => {
    expect(verdictOfFrame(text, '81 03 00 14 fc')).toBe('selected');
  });

  it.each(['78 01 ff 03', '1f 8b 08 ff', gzipSync('a').toString('hex')])('the frame %s is not decompressed', (hex) => {
    const isStored = `hex(payload) == "${hex.replaceAll(' ', '')}"`;
    const filters = [isStored, `!(${isStored})`].map((text) => loweredIn('cel', text, { codec: 'text' }));
    const beside = loweredIn('cel', 'payload == "a"', { codec: 'text' });
    expect(agreedVerdicts([...filters, beside], NO_SOURCES, [[hex]])).toEqual([
      'selected',
      'rejected',
      hex.includes(' ') ? 'fault packed' : 'selected',
    ]);
  });

  it('each first byte is selected by its own test only', () => {
    const frames = Array.from({ length: 256 }, (_, byte) => [Buffer.of(byte, 7, 255).toString('hex')] as const);
    const filter = loweredIn('cel', 'bytes(payload)[0] == 0x81', { codec: 'text' });
    const verdicts = agreedVerdicts([filter], NO_SOURCES, frames);
    expect(verdicts).toEqual(frames.map((_, byte) => (byte === 0x81 ? 'selected' : 'rejected')));
  });

  it.each(['bytes(payload)[2] >= 0', 'bytes(payload)[-1] >= 0'])('`%s` is a mismatch for two bytes', (text) => {
    expect([text, `!(${text})`].map((one) => verdictOfFrame(one, '8103'))).toEqual(
      Array(2).fill('rejected type_mismatch'),
    );
  });
});

describe('in JSON', () => {
  const record = { payload: '{"data":"gQMA\\r\\nFPw=\\n","flags":6,"top":9223372036854775808,"math":{"bitAnd":1}}' };

  it.each([
    'base64.decode(data)[4] == 252 && (b"a" + base64.decode(data))[1] == 129',
    'math.bitAnd(flags, 4) == 4 && math.bitAnd == 1 && math.bitAnd(math.bitAnd, 3) == 1',
    'math.bitAnd(-flags, 255) == 250 && math.bitOr(flags, -8) == -2 && math.bitXor(flags, 4294967296) == 4294967302',
    'math.bitNot(uint(flags)) == 18446744073709551609u && math.bitNot(top) == 9223372036854775807',
    'math.bitShiftLeft(flags, 61) == -4611686018427387904 && math.bitShiftLeft(uint(flags), 62) == top',
    'math.bitShiftLeft(flags, 64) == 0 && math.bitShiftLeft(flags, 9223372036854775807) == 0',
    'math.bitShiftRight(-flags, 1) == 9223372036854775805 && math.bitShiftRight(-flags, 0) == -6',
    'math.bitShiftRight(flags, 33) == 0 && math.bitShiftRight(-flags, 9223372036854775807) == 0',
    'data.indexOf("g", 99) == -1 && data.indexOf("", 99) == size(data)',
  ])('`%s` holds', (text) => {
    expect(agreedVerdict(text, record)).toBe('selected');
  });

  it.each(['math.bitShiftLeft(1, -flags) != 0', 'math.bitShiftRight(1, -flags) != 1', 'math.bitAnd(data, 1) != 2'])(
    '`%s` is a mismatch',
    (text) => {
      expect(agreedVerdict(text, record)).toBe('type_mismatch');
    },
  );
});

it.each([
  ['flags & 4', 'Test bits with `math.bitAnd(flags, 4) != 0`'],
  ['(flags & mask) != 0', '`math.bitAnd(a, b)`'],
  ['a == 1 & b == 2', 'Write `&&`'],
  ['flags >> 4 == 1', '`math.bitShiftRight`'],
  ['bytes(payload)[0.5] == 1', 'An index into bytes needs an integer'],
])('`%s` is refused with %s', (text, advice) => {
  expect(() => compiled(text)).toThrow(advice);
});
