/** Expressions over text, MessagePack and JSON with NaN: the oracle and every engine give the same verdicts. */
import { describe, expect, it } from 'vitest';
import type { CodecName } from '../../../src/core/codecs.js';
import { loweredIn } from '../../support/filter/languages.js';
import { agreedVerdicts } from '../../support/filter/schema-verdicts.js';

/** Judges the payload, whose characters are its bytes, with all filters in one pass. */
function verdicts(payload: string, ...filters: (readonly [CodecName, string])[]): string[] {
  const lowered = filters.map(([codec, text]) => loweredIn('cel', text, { codec }));
  return agreedVerdicts(lowered, new Map(), [[Buffer.from(payload, 'latin1').toString('hex')]]);
}

describe('an expression', () => {
  it.each([
    ['GET /pay 503', 'payload.contains("503") && payload.matches("^GET") && size(payload) == 12'],
    ['a\\n"b"', String.raw`payload == "a\\n\"b\""`],
    ['caf\xe9 503', 'payload == "caf\uFFFD 503" && payload.endsWith("503") && size(payload) == 8'],
    ['{"a":1}', '!has(payload.a) && json(payload).a == 1'],
  ])('selects the text %j by %s', (payload, text) => {
    expect(verdicts(payload, ['text', text])).toEqual(['selected']);
  });

  it.each([
    ['\xcf\xff\xff\xff\xff\xff\xff\xff\xff', 'a == 18446744073709551615u && a != 18446744073709551614u'],
    ['\xca\x7f\xc0\x00\x00', 'a != 1'],
    ['\xc4\x02\x00\xc8', 'hex(a) == "00c8"'],
    ['\xd6\xff\x00\x00\x00\x3c', 'timestamp(a) == timestamp("1970-01-01T00:01:00Z")'],
    ['\x92\x01\x81\x07\xa1x', 'a[1]["7"] == "x" && a.exists(item, item == 1)'],
  ])('selects the MessagePack value %j by %s', (value, text) => {
    expect(verdicts(`\x81\xa1a${value}`, ['msgpack', text])).toEqual(['selected']);
  });

  it('reads NaN and the infinities in JSON under auto, while json in the same pass calls them malformed', () => {
    const found = verdicts(
      '{"a": NaN, "b": [-Infinity], "qty": 7}',
      ['auto', 'qty > 5'],
      ['json', 'qty > 5'],
      ['auto', 'a != 0 && b.all(n, n < -1e308)'],
      ['auto', 'a == 0 || a >= 0 || a < 0'],
    );
    expect(found).toEqual(['selected', 'fault malformed', 'selected', 'rejected']);
  });
});
