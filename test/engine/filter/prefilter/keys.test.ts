/** A search keeps its prefilter where keys have a schema, unless that could hide the text. */
import { describe, expect, it } from 'vitest';
import { bytesOf } from '../../../support/filter/mixed-topic.js';
import { avroSource } from '../../../support/filter/schema-verdicts.js';
import { newKernel } from '../../../support/kernel.js';
import { segmentOf, TrialWorker } from '../../../support/prefilter/passes.js';

const kernel = newKernel();
const avro = (type: unknown) => avroSource({ type: 'record', name: 'K', fields: [{ name: 'a', type }] });
const SCHEMAS = new Map([
  [1, avro('string')],
  [2, avro({ type: 'enum', name: 'E', symbols: ['zq', 'needle'] })],
  [
    3,
    {
      kind: 'proto_text',
      text: 'syntax = "proto3"; message M { string a = 1; } message N { E a = 1; } enum E { zq = 0; needle = 1; }',
      messageType: '',
    } as const,
  ],
  [4, null],
  [5, avro('long')],
  [6, avro(['string', 'null'])],
]);

/** Returns the offsets that are delivered after a thousand dull keys, and whether most were ruled out. */
function search(text: string, dull: string[], last: string[], validate = 'candidates') {
  const worker = new TrialWorker({ registry: SCHEMAS }, kernel);
  const keys = [...Array.from({ length: 1000 }, (_, at) => dull[at % dull.length]!), ...last];
  const records = keys.map((key) => ({ payload: bytesOf('`{"b":"zq"}`'), key: bytesOf(key) }));
  const filter = { dialect: 'cel', filter_text: `search("${text}")`, codec: 'auto', validate };
  const { delivered } = worker.scan([filter], segmentOf('kafka', records))[0]!;
  return { found: delivered.map(([offset]) => offset - 1000), isSifted: worker.ruledOut > 500 };
}

describe('a text in a key', () => {
  it.each([
    ['Avro', ['00 00000001 04 `zq`'], '00 00000001 0c `needle`'],
    [
      'two versions of Avro',
      ['00 00000001 04 `zq`', '00 00000001 04 `zq`', '00 00000006 02'],
      '00 00000006 00 0c `needle`',
    ],
    ['Protobuf', ['00 00000003 00 0a02 `zq`'], '00 00000003 00 0a06 `needle`'],
    ['JSON with an escape', ['00 00000004 `{"a":"zq"}`'], '00 00000004 `{"a":"n\\u0065edle"}`'],
    ['an enum, among keys with another schema', ['00 00000001 04 `zq`'], '00 00000002 02'],
    ["an enum in another message of the keys' schema", ['00 00000003 00 0a02 `zq`'], '00 00000003 0202 0801'],
  ])('is found in %s, and the other records are ruled out', (_, dull, match) => {
    expect(search('needle', dull, [dull[0]!, match])).toEqual({ found: [1], isSifted: true });
  });

  it.each([
    ['an enum', 'needle', '00 00000002 00', '00 00000002 02'],
    ['a long', '61', '00 00000005 02', '00 00000005 7a'],
  ])('is found in %s, for which every key is decoded', (_, text, dull, match) => {
    expect(search(text, [dull], [match])).toEqual({ found: [0], isSifted: false });
  });
});
