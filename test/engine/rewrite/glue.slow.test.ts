/** Hiding fields in what AWS's serializer for Glue has written (docs/contract/hidden-fields.md "Glue's frames"). */
import { gzipSync, inflateSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { compileSchema } from '../../../src/engine/codec/codecs.js';
import { PAYLOAD_BYTES_MAX } from '../../../src/core/limits/limits.js';
import { GLUE_RECORDED, type GlueFormat } from '../../support/mock-glue.js';
import { GLUE_HEAD_BYTES, glueFrame } from '../../support/rewrite/glue-frames.js';
import { hashOfText, type Lists } from '../../support/rewrite/obvious-rewriter.js';
import { type AnySchema, GLUE_ID, type KafkaRecord, rewritingWith } from '../../support/rewrite/record-rewriting.js';

const KEY = 'record.key';
const COMPRESSIONS = ['NONE', 'ZLIB'] as const;
const PARTS = [
  ['payload', 'payload'],
  ['key', KEY],
] as const;

const jsonSchema = (schema: object): AnySchema => ({ schema: null, jsonSchema: { text: JSON.stringify(schema) } });

function recordedSchema(format: GlueFormat): AnySchema {
  const text = Object.values(GLUE_RECORDED.schemas).find(({ DataFormat }) => DataFormat === format)!.SchemaDefinition;
  if (format === 'JSON') return jsonSchema(JSON.parse(text));
  return {
    schema: compileSchema(
      format === 'AVRO' ? { kind: 'avro', schema: text } : { kind: 'proto_text', text, messageType: '' },
    ),
  };
}

/** The recorded frames, under the one id that the tests' registry knows. */
const RECORDED = GLUE_RECORDED.records.map(({ hex, ...about }) => {
  const frame = Buffer.from(hex, 'hex');
  frame.write(GLUE_ID.replaceAll('-', ''), 2, 'hex');
  const stored = frame.subarray(GLUE_HEAD_BYTES);
  return { message: '', ...about, frame, body: about.compression === 'ZLIB' ? inflateSync(stored) : stored };
});
const ORDERS = RECORDED.filter(({ body }) => body.includes('@example.com'));

function rewritten(
  schema: AnySchema,
  lists: Lists,
  parts: Partial<KafkaRecord>,
  registry: 'glue' | 'confluent' = 'glue',
) {
  return rewritingWith(registry, schema, lists)({ payload: Buffer.from('{}'), headers: [], key: null, ...parts });
}

/** Returns the body of a recorded order without its last field, the address. */
function withoutEmail(format: GlueFormat, body: Buffer): Buffer {
  if (format === 'JSON') return Buffer.from(String(body).replace(/,"email":"[^"]*"/, ''));
  // A tag or a branch, and a length, stand before the text. Avro gets the branch of null.
  const before = body.subarray(0, body.lastIndexOf('order-') - 2);
  return format === 'AVRO' ? Buffer.concat([before, Buffer.of(0)]) : before;
}

describe.each(PARTS)('a recorded frame in the %s', (part, step) => {
  it.each(ORDERS)('loses only the hidden field, and comes plain: $format, $compression, $status', (one) => {
    expect(rewritten(recordedSchema(one.format), { hide: [[step, 'email']] }, { [part]: one.frame })).toMatchObject({
      [part]: glueFrame(GLUE_ID, withoutEmail(one.format, one.body)),
    });
  });

  it.each(ORDERS)('gets the hash that the text has anywhere: $format, $compression, $status', (one) => {
    const [email] = /order-\d@example\.com/.exec(String(one.body))!;
    const result = rewritten(recordedSchema(one.format), { hash: [[step, 'email']] }, { [part]: one.frame });
    expect(String((result as KafkaRecord)[part])).toContain(hashOfText(email));
    expect(String((result as KafkaRecord)[part])).not.toContain(email);
  });

  it.each(RECORDED.filter(({ format }) => format === 'PROTOBUF'))(
    'keeps the index of $message, $compression',
    (one) => {
      const status = Buffer.concat([Buffer.of(one.body[0]!, 0x12, 4), Buffer.from(one.status)]);
      expect(rewritten(recordedSchema(one.format), { keep: [[step, 'status']] }, { [part]: one.frame })).toMatchObject({
        [part]: glueFrame(GLUE_ID, status),
      });
    },
  );

  it('stays packed if it is kept whole', () => {
    const { frame, format } = ORDERS.find(({ compression }) => compression === 'ZLIB')!;
    expect(rewritten(recordedSchema(format), { keep: [[step]] }, { [part]: frame })).toMatchObject({ [part]: frame });
  });
});

describe.each(PARTS)('a frame of JSON in the %s', (part, step) => {
  const body = Buffer.from('{"id":1,"email":"ann@example.org"}');
  const schema = jsonSchema({ properties: { email: { type: 'string', format: 'email' } }, required: ['email'] });
  const hiding = (stored: Buffer, registry?: 'confluent') =>
    rewritten(schema, { hide: [[step, 'email']] }, { [part]: stored }, registry);
  const packed = glueFrame(GLUE_ID, body, 'ZLIB');

  it.each(COMPRESSIONS)('gets the empty value of a required member: %s', (compression) => {
    expect(hiding(glueFrame(GLUE_ID, body, compression))).toMatchObject({
      [part]: glueFrame(GLUE_ID, Buffer.from('{"id":1,"email":"hidden@hidden.invalid"}')),
    });
  });

  it.each(COMPRESSIONS)("loses the member if the registry isn't Glue: %s", (compression) => {
    expect(hiding(glueFrame(GLUE_ID, body, compression), 'confluent')).toMatchObject({
      [part]: glueFrame(GLUE_ID, Buffer.from('{"id":1}')),
    });
  });

  it.each(COMPRESSIONS)('waits for a schema that Glue lacks: %s', (compression) => {
    expect(hiding(glueFrame(GLUE_ID.replace('a', 'b'), body, compression))).toBe('unknown_schema');
  });

  it.each([
    ['more JSON', body],
    ['a second stream', packed.subarray(GLUE_HEAD_BYTES)],
    ['a window', Buffer.from('0000019b76daa800', 'hex')],
  ])('never delivers what follows its zlib: %s', (_, rest) => {
    expect(hiding(Buffer.concat([packed, rest]))).toEqual(part === 'key' ? 'malformed' : hiding(packed));
  });

  it('is too large if it unpacks beyond the bound', () => {
    const spaced = Buffer.from(`{}${' '.repeat(PAYLOAD_BYTES_MAX)}`);
    expect(hiding(glueFrame(GLUE_ID, spaced, 'ZLIB'))).toBe('too_large');
  });

  it.each([
    ['no checksum', packed.subarray(0, -4)],
    ['a wrong checksum', Buffer.concat([packed.subarray(0, -4), Buffer.alloc(4)])],
    ['no body', packed.subarray(0, GLUE_HEAD_BYTES)],
    ['a plain body under the mark of zlib', Buffer.concat([packed.subarray(0, GLUE_HEAD_BYTES), body])],
    ['gzip under the mark of zlib', Buffer.concat([packed.subarray(0, GLUE_HEAD_BYTES), gzipSync(body)])],
  ])('is malformed with %s', (_, stored) => {
    expect(hiding(stored)).toBe('malformed');
  });

  it.each([
    ['bytes after the value', Buffer.concat([body, body])],
    ['zlib in its zlib', packed.subarray(GLUE_HEAD_BYTES)],
    ['another frame in its zlib', packed],
  ])('is malformed with %s', (_, inside) => {
    expect(hiding(glueFrame(GLUE_ID, inside, 'ZLIB'))).toBe('malformed');
  });
});

describe('a hashed key', () => {
  const text = 'ann@example.org';
  const hash = hashOfText(text);
  const avroText = (own: string): Buffer => Buffer.concat([Buffer.of(2 * own.length), Buffer.from(own)]);
  const ofAvro = { schema: compileSchema({ kind: 'avro', schema: '"string"' }) };

  it.each(COMPRESSIONS)('is the same frame around the hash of its text: %s', (compression) => {
    const hashed = (schema: AnySchema, body: Buffer) =>
      rewritten(schema, { hash: [[KEY]] }, { key: glueFrame(GLUE_ID, body, compression) });
    expect(hashed(ofAvro, avroText(text))).toMatchObject({ key: glueFrame(GLUE_ID, avroText(hash)) });
    expect(hashed(jsonSchema({}), Buffer.from(`"${text}"`))).toMatchObject({
      key: glueFrame(GLUE_ID, Buffer.from(`"${hash}"`)),
    });
  });

  it('is a text without Glue, also if it begins like a frame', () => {
    const key = `\u0003\0\0\0${text}`;
    expect(rewritten(ofAvro, { hash: [[KEY]] }, { key: Buffer.from(key) }, 'confluent')).toMatchObject({
      key: Buffer.from(hashOfText(key)),
    });
  });
});

it('the headers and the key of a packed payload are rewritten too', () => {
  const frameOf = (json: string, compression?: 'ZLIB'): Buffer => glueFrame(GLUE_ID, Buffer.from(json), compression);
  const headers: KafkaRecord['headers'] = ['token', 'trace'].map((name) => [name, Buffer.from(name)]);
  const stored = { payload: frameOf('{"a":1,"b":2}', 'ZLIB'), headers, key: frameOf('{"a":3,"b":4}', 'ZLIB') };
  const hide = [
    ['payload', 'a'],
    ['headers', 'token'],
    [KEY, 'b'],
  ];
  expect(rewritten(jsonSchema({}), { hide }, stored)).toEqual({
    payload: frameOf('{"b":2}'),
    headers: headers.slice(1),
    key: frameOf('{"a":3}'),
  });
});
