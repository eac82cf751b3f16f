/** The service must read a request in MessagePack as it reads the same request in JSON. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Winnow } from '../../src/client/client.js';
import { encodeMsgpack } from '../../src/client/msgpack-encode.js';
import { wireText } from '../../src/client/wire-text.js';
import { readMsgpackBody } from '../../src/engine/body/msgpack-body.js';

it('gives the service the same filter text as JSON does', async () => {
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { depthSize: 'small' },
      fc.constantFrom(null, true, false, -0, 1.0, 2 ** 32, -(2 ** 32), 2 ** 53 - 1, 2n ** 53n, -(2n ** 70n)),
      fc.maxSafeInteger(),
      fc.integer(),
      fc.double({ min: -1e15, max: 1e15, noNaN: true }),
      fc.string({ unit: 'binary', maxLength: 40 }),
      fc.string({ maxLength: 40, size: 'max' }),
      fc.uint8Array(),
      fc.array(tie('value')),
      fc.dictionary(fc.string({ unit: 'binary' }), fc.option(tie('value'), { nil: undefined })),
    ),
  }));
  await fc.assert(
    fc.property(value, (filter) => {
      expect(readMsgpackBody(encodeMsgpack({ filter })!)).toEqual({ filter: wireText(filter) });
    }),
    { seed: 1, numRuns: 500 },
  );
});

it('keeps every digit of a bigint', () => {
  const read = readMsgpackBody(encodeMsgpack({ list: [5n, 2n ** 53n - 1n, 2n ** 64n - 1n] })!);
  expect(read).toEqual({ list: [5, 2 ** 53 - 1, '18446744073709551615'] });
});

it('leaves to JSON what MessagePack would write differently', () => {
  const circle: unknown[] = [];
  circle.push(circle, circle);
  const values = ['a\ud800', { '\udc00': 1 }, 2 ** 60, NaN, new Date(), new Map(), [undefined], Object('a'), circle];
  expect(values.map((value) => encodeMsgpack({ value }))).toEqual(values.map(() => undefined));
});

it.each([
  ['é', 'application/msgpack'],
  ['\ud800', 'application/json'],
])('sends a scan with the text %j as %s', async (text, type) => {
  let headers: unknown;
  const fetch = async (_url: unknown, init?: RequestInit) => {
    headers = init!.headers;
    return new Response('{"frame":"end","filters":[]}\n');
  };
  const scan = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, filters: [] } as const;
  const segments = [{ records: [{ offset: 0, payload_text: text }] }];
  await new Winnow({ address: 'http://127.0.0.1', fetch }).scan({ ...scan, segments }).next();
  expect(headers).toMatchObject({ 'content-type': type });
});
