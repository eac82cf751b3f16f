/** The client's MessagePack decoder reads what the service writes, however it is split, and nothing incomplete. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { encodeMsgpack } from '../../src/api/msgpack.js';
import { ReplyError } from '../../src/client/errors.js';
import { decodeMsgpack, MsgpackDecoder } from '../../src/client/msgpack-decode.js';

const text = fc.string({ unit: 'binary' });
const { members } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(null, true, false, '\ufeffx', 'x'.repeat(300), 2n ** 53n, 2n ** 64n - 1n, -(2n ** 63n), 0.1),
    fc
      .tuple(fc.integer({ min: 1, max: 52 }), fc.constantFrom(-1, 0, 1), fc.constantFrom(-1, 1))
      .map(([bits, step, sign]) => sign * (2 ** bits + step)),
    text,
    fc.uint8Array(),
    fc.array(tie('value'), { maxLength: 17 }),
    tie('members'),
  ),
  members: fc.dictionary(
    text.filter((key) => key !== '__proto__'),
    tie('value'),
    { maxKeys: 17, noNullPrototype: true },
  ),
}));

test('maps are decoded as soon as their last byte arrives, in chunks of any length', async () => {
  const property = fc.property(fc.array(members, { maxLength: 3 }), fc.integer({ min: 1, max: 40 }), (maps, step) => {
    const encoded = maps.map(encodeMsgpack);
    const bytes = Buffer.concat(encoded);
    const [decoder, found] = [new MsgpackDecoder(), [] as unknown[]];
    for (let at = 0; at < bytes.length; at += step) {
      decoder.add(bytes.subarray(at, at + step));
      decoder.add(new Uint8Array(0));
      for (let map; (map = decoder.next());) found.push(map);
    }
    expect(found).toEqual(maps);
    expect(decoder.hasRest).toBe(false);
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});

test('a reply that is cut at any byte is an error', () => {
  const bytes = encodeMsgpack({ a: [1, 2 ** 40, 'é', { b: new Uint8Array(300) }], c: 'last' });
  for (let length = 0; length < bytes.length; length++)
    expect(() => decodeMsgpack(bytes.subarray(0, length))).toThrow(ReplyError);
});

test.each([
  ['a list', '90'],
  ['nil', 'c0'],
  ['two maps', '8080'],
  ['an unused code', '81a161c1'],
  ['an extension', '81a161d40000'],
  ['invalid UTF-8', '81a161a1ff'],
  ['a number as a key', '810101'],
  ['the key __proto__', '81a95f5f70726f746f5f5f80'],
  ['a length of 4 GiB', '81a161c6ffffffff'],
  ['a list of 4 billion items', '81a161ddffffffff'],
])('%s is refused', (_, hex) => {
  expect(() => decodeMsgpack(Buffer.from(hex, 'hex'))).toThrow(ReplyError);
});

test('bytes get a buffer of their own', () => {
  const { a } = decodeMsgpack(Buffer.from(encodeMsgpack({ a: new Uint8Array(100) })));
  expect((a as Uint8Array).buffer.byteLength).toBe(100);
});

test("half a surrogate pair in the service's text arrives as U+FFFD", () => {
  expect(decodeMsgpack(encodeMsgpack({ hint: 'a\ud83d' }))).toEqual({ hint: 'a\ufffd' });
});
