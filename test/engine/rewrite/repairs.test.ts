/** Hiding fields in records that `cel` reads only with repairs, or without message indexes (docs/contract/hidden-fields.md). */
import { describe, expect, it } from 'vitest';
import { compileAvro } from '../../../src/engine/codec/avro/schema.js';
import type { WriterSchema } from '../../../src/engine/codec/codecs.js';
import { compileProtoText } from '../../../src/engine/codec/protobuf/proto-text.js';
import { loweredIn } from '../../support/filter/languages.js';
import { agreedIn, avroRecord, bytesOf } from '../../support/filter/mixed-topic.js';
import { dotted, type DottedLists } from '../../support/rewrite/binary-rewriting.js';
import { hashOfBytes } from '../../support/rewrite/obvious-rewriter.js';
import { PREFIX, rewritingWith } from '../../support/rewrite/record-rewriting.js';

const avro = (fields: Record<string, unknown>): WriterSchema => compileAvro(JSON.stringify(avroRecord('R', fields)));
const CHAT = avro({ note: 'string', secret: 'string', tags: { type: 'map', values: 'string' } });
const PROTO = `syntax = "proto2";
  message Chat { optional string note = 1; optional string secret = 2; map<string, string> tags = 3; optional Chat reply = 4; }`;
const PROTO_CHAT = compileProtoText(PROTO, '');

/** Takes and returns what follows the schema id, in hex. A fault gives its reason. */
function rewritten(schema: WriterSchema, stored: string, lists: DottedLists): string {
  const payload = Buffer.concat([PREFIX, bytesOf(stored)]);
  const result = rewritingWith('confluent', { schema }, dotted(lists))({ payload, headers: [], key: null });
  return typeof result === 'string' ? result : result.payload.toString('hex', PREFIX.length);
}

const hex = (written: string): string => bytesOf(written).toString('hex');

describe('a record with invalid UTF-8', () => {
  it('keeps the bytes of a kept string, and loses those of a hidden one', () => {
    expect(rewritten(CHAT, '04 `a` ff 04 `s` fe 00', { hide: 'payload.secret' })).toBe(hex('04 `a` ff 00 00'));
    expect(rewritten(PROTO_CHAT, '00 0a 02 `a` ff 12 02 `s` fe', { hide: 'payload.secret' })).toBe(
      hex('00 0a 02 `a` ff'),
    );
  });

  it('has the hash of the stored bytes, in Avro as in Protobuf', () => {
    const uuid = hashOfBytes(bytesOf('`s` fe'))
      .toString('hex')
      .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    expect(rewritten(CHAT, '00 04 `s` fe 00', { hash: 'payload.secret' })).toBe(hex(`00 48 \`${uuid}\` 00`));
    expect(rewritten(PROTO_CHAT, '00 12 02 `s` fe', { hash: 'payload.secret' })).toBe(hex(`00 12 24 \`${uuid}\``));
  });

  it('loses the map entry whose key a path names as the filter sees it', () => {
    const lists = { hide: 'payload.tags.k\uFFFD' };
    expect(rewritten(CHAT, '00 00 02 04 `k` ff 02 `s` 00', lists)).toBe(hex('00 00 00'));
    expect(rewritten(PROTO_CHAT, '00 1a 07 0a 02 `k` ff 12 01 `s`', lists)).toBe('00');
  });

  it.each(['payload.note.pin', 'payload.**.pin'])('loses the field %s of the JSON in such a string', (hide) => {
    const [stored, wanted] = ['`{"pin":1,"a":"` ff `"}`', '`{"a":"\uFFFD"}`'];
    expect(rewritten(CHAT, `22 ${stored} 00 00`, { hide })).toBe(hex(`16 ${wanted} 00 00`));
    expect(rewritten(PROTO_CHAT, `00 0a 11 ${stored}`, { hide })).toBe(hex(`00 0a 0b ${wanted}`));
  });

  it.each([
    ['keeps a plain text as it is stored', '0a `hi` eda0bd 00 00', hex('0a `hi` eda0bd 00 00')],
    ['empties a text that mentions the name', '10 `{pin=1` ff `}` 00 00', hex('00 00 00')],
    ['refuses binary data', '06 01 ff 02 00 00', 'not_rewritable'],
    ['refuses compressed data', '08 1f8b08 ff 00 00', 'not_rewritable'],
  ])('under **, %s', (_what, stored, wanted) => {
    expect(rewritten(CHAT, stored, { hide: 'payload.**.pin' })).toBe(wanted);
  });
});

describe('an Avro record with zero bytes after it', () => {
  it("loses them, because their number would tell a hidden field's length", () => {
    for (const stored of ['02 `a` 02 `s` 00 000000', '02 `a` 06 `sss` 00 00'])
      expect(rewritten(CHAT, stored, { hide: 'payload.secret' })).toBe(hex('02 `a` 00 00'));
  });

  it('is malformed if another byte is among them', () => {
    expect(rewritten(CHAT, '02 `a` 02 `s` 00 00 `s` 00', { hide: 'payload.secret' })).toBe('malformed');
  });
});

describe('compressed Avro that is also a datum with invalid UTF-8', () => {
  it('is not delivered, because it may hold the hidden field', () => {
    const likeZlib = `78 9c ${'ff'.repeat(59)} 00 00`;
    expect(rewritten(CHAT, likeZlib, { hide: 'payload.secret' })).toBe('not_rewritable');
  });
});

describe('a Protobuf record', () => {
  it('without message indexes is rewritten, and stays without them', () => {
    expect(rewritten(PROTO_CHAT, '12 01 `s` 0a 01 `a`', { hide: 'payload.secret' })).toBe(hex('0a 01 `a`'));
  });

  it.each<DottedLists>([{ keep: 'payload.note,payload.reply.note' }, { hide: 'payload.secret,payload.reply.secret' }])(
    'has no hidden text left for a search of the view to find, under %j',
    (lists) => {
      const fields = '12 03 `pin` 7a 03 `pin`';
      const stored = `00 0a 01 \`a\` ${fields} 22 0a ${fields}`;
      const world = { registry: new Map([[7, { kind: 'proto_text', text: PROTO, messageType: '' } as const]]) };
      const records = [stored, rewritten(PROTO_CHAT, stored, lists)].map((rest) => ({
        payload: PREFIX.toString('hex') + rest,
      }));
      expect(agreedIn(world, [loweredIn('cel', 'search("pin")')], records).verdicts).toEqual([
        ['selected'],
        ['rejected'],
      ]);
    },
  );
});
