/** A payload that isn't JSON is described by what is wrong and at which byte. */
import { expect, it } from 'vitest';
import { decodeJson } from '../../../../src/engine/codec/json/decode.js';

it.each<[string | number[], string]>([
  ['{"é":1 "b":2}', 'byte 9: expected , or }'],
  ['[1', 'byte 3: expected , or ], but the JSON is cut off'],
  ['{"a":"b', 'byte 8: expected a closing quote, but the JSON is cut off'],
  ['{"a":tru', 'byte 6: expected a value, but the JSON is cut off'],
  ['{"a":1.', 'byte 7: expected , or }, but the JSON is cut off'],
  ['["\\u00', 'byte 5: expected four hex digits, but the JSON is cut off'],
  [[0x5b, 0x22, 0xe2, 0x82], 'byte 3: invalid UTF-8, because the JSON is cut off'],
  [[0x5b, 0x22, 0xe2, 0x22], 'byte 3: invalid UTF-8'],
  ['{"a":trx', 'byte 6: expected a value'],
  ['', 'byte 1: expected a value, but the payload ends'],
  ['"ab', 'byte 4: expected a closing quote, but the payload ends'],
  ['{"a":1,}', 'byte 8: expected a key'],
  ["{'a':1}", 'byte 2: expected a key, but JSON needs double quotes'],
  ['[NaN]', 'byte 2: expected a value, but JSON has no NaN or Infinity'],
  ['\uFEFF{}', 'byte 1: expected a value, but found a byte order mark'],
  ['"a\\ud83d"', 'byte 3: half of a surrogate pair, as when text is cut inside an emoji'],
  ['"C:\\dir"', 'byte 4: unknown escape; a backslash is written twice'],
  ['"\t"', 'byte 2: a control character in a string must be escaped'],
  ['{}{}', 'byte 3: expected nothing after the value'],
  ['[1e999]', 'byte 2: the number is too large for a double'],
  [[0x22, 0xef, 0xbf, 0xbd, 0xef, 0xbf], 'byte 5: invalid UTF-8'],
  [[0x1f, 0x8b, 8], 'byte 1: the payload is compressed with gzip'],
])('describes %j', (payload, detail) => {
  expect(decodeJson(Buffer.from(payload), { maxPayloadBytes: 99, maxDepth: 9 })).toMatchObject({ detail });
});
