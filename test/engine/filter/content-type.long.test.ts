/** The codec `auto` follows the header `agdx.ct` (docs/contract/codecs.md §1), in every engine. */
import { describe, expect, it } from 'vitest';
import { findFaultCause } from '../../../src/engine/filter/reference/fault-cause.js';
import { COMPRESSORS } from '../../support/compressors.js';
import { loweredIn } from '../../support/filter/languages.js';
import { agreedIn, bytesOf, hexId, readingIn, SHOP } from '../../support/filter/mixed-topic.js';

const WORLD = { registry: SHOP };
const CODES = { raw: 0, json: 1, msgpack: 2, cbor: 3, bson: 4, avro: 5, protobuf: 6, arrow: 7, ref: 8 };
const JSON_ORDER = '`{"qty":7,"tags":["a"]}`';
const PAYLOADS = {
  raw: JSON_ORDER,
  json: JSON_ORDER,
  msgpack: '82 a3 `qty` 07 a4 `tags` 91 a1 `a`',
  cbor: 'a2 63 `qty` 07 64 `tags` 81 61 `a`',
  avro: `00 ${hexId(1)} 0e 02 61`,
  protobuf: `00 ${hexId(3)} 00 0807`,
};

const labelled = (name, payload = PAYLOADS[name]) => ({ payload, headers: [['agdx.ct', CODES[name]]] as const });
const verdictsOn = (record, texts, options = {}, world = WORLD) =>
  agreedIn(
    world,
    texts.map((text) => loweredIn('cel', text, options)),
    [record],
  ).verdicts[0];

describe('under auto', () => {
  it.each(Object.keys(PAYLOADS))('a payload that is labelled %s is judged, also if it is compressed', (name) => {
    const gzip = COMPRESSORS.gzip(bytesOf(PAYLOADS[name])).toString('hex');
    for (const record of [labelled(name), labelled(name, gzip)])
      expect(verdictsOn(record, ['qty == 7', 'qty == 8', 'qty != 8'])).toEqual(['selected', 'rejected', 'selected']);
  });

  it.each(['cbor', 'msgpack'])('%s gives what its own codec gives, with or without a registry', (codec) => {
    const texts = ['"a" in tags', 'search("qty")', 'search("a")', 'size(payload) == 2', 'has(record.schema)'];
    for (const payload of [PAYLOADS[codec], PAYLOADS.avro, JSON_ORDER]) {
      const own = verdictsOn(labelled(codec, payload), texts.slice(0, -1), { codec });
      for (const world of [WORLD, {}])
        expect(verdictsOn(labelled(codec, payload), texts.slice(0, -1), {}, world)).toEqual(own);
    }
    expect(verdictsOn(labelled(codec), ['record.schema_id == 1', 'record.schema == "Order"'])).toEqual([
      'rejected',
      'rejected',
    ]);
  });

  it('a topic may change its codec with every record, beside a filter that reads only CBOR', () => {
    const filters = [
      loweredIn('cel', 'tags[0] == "a"', { codec: 'cbor' }),
      loweredIn('cel', 'qty == 7'),
      loweredIn('cel', 'qty == 7 && "a" in tags', { codec: 'cbor' }),
    ];
    const names = ['cbor', 'avro', 'json', 'msgpack', 'cbor', 'protobuf', 'cbor', 'json'];
    const ofCbor = (name) => (name === 'cbor' ? 'selected' : 'rejected foreign_codec');
    const { verdicts } = agreedIn(
      WORLD,
      filters,
      names.map((name) => labelled(name)),
    );
    expect(verdicts).toEqual(names.map((name) => [ofCbor(name), 'selected', ofCbor(name)]));
  });

  it.each(['bson', 'arrow', 'ref'])('%s is a fault that names the header, even if the payload is JSON', (name) => {
    const record = labelled(name, JSON_ORDER);
    expect(verdictsOn(record, ['qty == 7', '!has(secret)'])).toEqual(['fault malformed', 'fault malformed']);
    expect(verdictsOn(record, ['qty == 7'], { foreignPolicy: 'pass' })).toEqual(['fault foreign_codec']);
    expect(findFaultCause(readingIn(WORLD, loweredIn('cel', 'qty == 7'), record)).detail).toContain(`says ${name}`);
  });
});

it('a filter that names its codec leaves the other formats out', () => {
  expect(verdictsOn(labelled('cbor'), ['qty == 7'], { codec: 'json' })).toEqual(['rejected foreign_codec']);
});
