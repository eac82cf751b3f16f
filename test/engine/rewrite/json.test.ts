/** The rules of docs/contract/hidden-fields.md for JSON, keys and headers, one by one. */
import { createHmac } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { LIMITS } from '../../support/rewrite/binary-rewriting.js';
import { DEEP, HASH_SECRET } from '../../support/rewrite/obvious-rewriter.js';
import { type KafkaRecord, PREFIX, recordRewriting } from '../../support/rewrite/record-rewriting.js';

type Lists = Partial<Record<'keep' | 'hide' | 'hash', string>>;

function rewritten(lists: Lists, record: Partial<KafkaRecord>, schema?: string) {
  const stepsOf = (path: string) => {
    const [first, ...rest] = path.split('.').map((step) => (step === '**' ? DEEP : step));
    return first === 'key'
      ? ['record.key', ...rest]
      : first === 'headers'
        ? [first, ...rest]
        : ['payload', first, ...rest];
  };
  const paths = Object.entries(lists).map(([name, list]) => [name, list.split(',').map(stepsOf)]);
  return recordRewriting(
    Object.fromEntries(paths),
    schema,
  )({ payload: Buffer.from('{}'), headers: [], key: null, ...record });
}

/** Returns the new payload, or the reason of the fault. */
function payloadOf(lists: Lists, payload: string | Buffer, schema?: object | string): string {
  const prefix = schema === undefined ? Buffer.of() : PREFIX;
  const text = typeof schema === 'string' ? schema : JSON.stringify(schema);
  const result = rewritten(lists, { payload: Buffer.concat([prefix, Buffer.from(payload)]) }, text);
  return typeof result === 'string' ? result : String(result.payload.subarray(prefix.length));
}

function hashOf(text: string): string {
  const hex = createHmac('sha256', HASH_SECRET).update(text).digest('hex');
  const variant = '89ab'[Number.parseInt(hex[16], 16) % 4];
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-8${hex.slice(13, 16)}-${variant}${hex.slice(17, 20)}-${hex.slice(20, 32)}`;
}

describe('JSON', () => {
  test.each([
    ['a', '{ "b": 1.50, "c": "\\u00e9" }'],
    ['b', '{ "a": 1e2, "c": "\\u00e9" }'],
    ['c', '{ "a": 1e2, "b": 1.50 }'],
    ['a,b', '{ "c": "\\u00e9" }'],
    ['a,c', '{ "b": 1.50 }'],
    ['a,b,c', '{  }'],
  ])('without %s keeps all other bytes', (hide, wanted) => {
    expect(payloadOf({ hide }, '{ "a": 1e2, "b": 1.50, "c": "\\u00e9" }')).toBe(wanted);
  });

  test('hides a name that is written with an escape', () => {
    expect(payloadOf({ hide: 'email' }, '{"a":1,"e\\u006dail":"x"}')).toBe('{"a":1}');
  });

  test('hide wins over hash, and hash over keep', () => {
    const lists = { keep: 'u', hash: 'u.a,u.b,v', hide: 'u.b' };
    expect(payloadOf(lists, '{"u":{"a":"x","b":"y","new":1},"v":"x","w":2}')).toBe(
      `{"u":{"a":"${hashOf('x')}","new":1},"v":"${hashOf('x')}"}`,
    );
  });

  test('a value that keep does not list is hidden, although a path of hide does not fit it', () => {
    expect(payloadOf({ keep: 'a', hide: 'b.c' }, '{"a":1,"b":2}')).toBe('{"a":1}');
  });

  test('is an empty object if keep lists only the key', () => {
    expect(payloadOf({ keep: 'key' }, '{"a":1}')).toBe('{}');
    expect(payloadOf({ keep: 'key' }, '4111')).toBe('not_rewritable');
  });

  test.each(['1', 'true', '"text"', '"1"', '" "', '"{\\"b\\":1"', '"{} {}"', '[{},1]'])(
    'has no path below %s',
    (value) => {
      expect(payloadOf({ hide: 'a.b' }, `{"a":${value}}`)).toBe('not_rewritable');
    },
  );

  test.each(['', '{"a":1,', '{"a":1}x', '{"z":01}', '{"z":"\\ud80"}', '\uFEFF'])('is malformed as %j', (text) => {
    expect(payloadOf({ hash: 'a' }, text)).toBe('malformed');
  });

  test('keeps a byte order mark and unpaired surrogates, and hides what is beside them', () => {
    expect(payloadOf({ hide: 'a' }, '\uFEFF{"a":"\\ud83d","b":"\\udc4d"}')).toBe('\uFEFF{"b":"\\udc4d"}');
    const inText = (json: string): string => JSON.stringify({ a: `\uFEFF${json}` });
    for (const hide of ['a.b', '**.b'])
      expect(payloadOf({ hide }, inText('{"b":1,"c":"\\ud83d"}'))).toBe(inText('{"c":"\\ud83d"}'));
    expect(payloadOf({ hide: 'a' }, '\uFEFF{"schema":null,"payload":1,"a":2}')).toBe(
      '\uFEFF{"schema":null,"payload":1}',
    );
  });

  test('hides and hashes all members whose names read as the same', () => {
    const payload = '{"\\ud83d":"x\\ud83d","\\udc4d":"x\uFFFD","b":1}';
    const hash = hashOf('x\uFFFD');
    expect(payloadOf({ hide: '\uFFFD' }, payload)).toBe('{"b":1}');
    expect(payloadOf({ hash: '\uFFFD' }, payload)).toBe(`{"\\ud83d":"${hash}","\\udc4d":"${hash}","b":1}`);
  });

  test('is too deep also inside a hidden value, and inside texts', () => {
    const deep = '['.repeat(200) + ']'.repeat(200);
    expect(payloadOf({ hide: 'a' }, `{"a":${deep}}`)).toBe('too_deep');
    expect(payloadOf({ hide: 'a.b' }, `{"a":"${deep}"}`)).toBe('too_deep');
  });

  test('is too large if its hashes take it over the limit', () => {
    const list = JSON.stringify(Array.from({ length: LIMITS.maxPayloadBytes / 32 }, () => 'x'));
    expect(payloadOf({ hash: 'a' }, `{"a":${list}}`)).toBe('too_large');
  });

  test.each([63, 64, 65, 128, 70_000])('is rewritten alike with %d bytes', (length) => {
    const kept = `"b":["${'x'.repeat(length - 16)}"]`;
    expect(payloadOf({ hide: 'a' }, `{${kept},"a":1}`)).toBe(`{${kept}}`);
  });

  test('may end in more white space than one block of the kernel has', () => {
    expect(payloadOf({ hide: 'a' }, `{"a":"x","b":[]}${' '.repeat(500)}`).trim()).toBe('{"b":[]}');
  });

  test('is not rewritable if it is compressed', () => {
    expect(payloadOf({ hide: 'a' }, gzipSync('{"a":1}'))).toBe('not_rewritable');
  });
});

describe('a member that a JSON Schema requires', () => {
  test.each([
    [{}, 'null'],
    [{ enum: ['A', null] }, 'null'],
    [{ type: ['string', 'null'], enum: ['A', 'B'] }, '"A"'],
    [{ const: 7 }, '7'],
    [{ type: ['number', 'string'] }, '0'],
    [{ oneOf: [{ type: 'string' }, { type: 'null' }] }, 'null'],
    [{ anyOf: [{ type: 'boolean' }, { enum: ['A'] }] }, 'false'],
    [{ allOf: [{ type: ['null', 'array'] }, { type: 'array' }] }, '[]'],
    [{ $ref: '#/$defs/a~1b%20c' }, '""'],
    [{ type: 'object', required: ['n', 'x'], properties: { n: { type: 'integer' }, o: {} } }, '{"n":0,"x":null}'],
  ])('as %j becomes %s', (a, empty) => {
    const schema = { required: ['a'], properties: { a }, $defs: { 'a/b c': { type: 'string' } } };
    expect(payloadOf({ hide: 'a,b' }, '{"a":"secret","b":1}', schema)).toBe(`{"a":${empty}}`);
  });

  test.each([
    ['#user', { $anchor: 'user' }],
    ['#user', { $id: '#user' }],
    ['urn:shop:user', { $id: 'urn:shop:user' }],
    ['user.json', { $id: 'https://example.org/user.json' }],
    ['order.json#/$defs/user', {}],
  ])('is found through the reference %s to %j', ($ref, name) => {
    const user = { ...name, required: ['a'], properties: { a: { type: 'string' } } };
    const schema = { $id: 'https://example.org/order.json', properties: { u: { $ref } }, $defs: { user } };
    expect(payloadOf({ hide: 'u.a' }, '{"u":{"a":"secret"}}', schema)).toBe('{"u":{"a":""}}');
  });

  test('gets a constant with all its digits', () => {
    const schema = '{"required":["a"],"properties":{"a":{"enum":[9007199254740993,1]}}}';
    expect(payloadOf({ hide: 'a' }, '{"a":1}', schema)).toBe('{"a":9007199254740993}');
  });

  test('is not rewritable if its empty value has no end', () => {
    const schema = { type: 'object', required: ['a', 'b'], properties: { a: { $ref: '#' }, b: { $ref: '#' } } };
    expect(payloadOf({ hide: 'a' }, '{"a":{}}', schema)).toBe('not_rewritable');
  });

  test('stays if the schema is named in a header, and so does that header', () => {
    const headers = [['__value_schema_id', PREFIX]] as KafkaRecord['headers'];
    const result = rewritten({ keep: 'b' }, { payload: Buffer.from('{"a":1}'), headers }, '{"required":["a"]}');
    expect(result).toEqual({ payload: Buffer.from('{"a":null}'), headers, key: null });
  });
});

describe("Connect's envelope", () => {
  const envelope = (fields: object[], payload: object) =>
    JSON.stringify({ payload, schema: { type: 'struct', optional: false, fields } });

  test('loses the default of a hashed field', () => {
    const stored = envelope([{ field: 'a', type: 'string', default: 'x' }], { a: 'x' });
    expect(payloadOf({ hash: 'payload.a' }, stored)).toBe(
      envelope([{ field: 'a', type: 'string' }], { a: hashOf('x') }),
    );
  });

  test('stays one if keep lists none of its fields', () => {
    expect(payloadOf({ keep: 'a' }, envelope([{ field: 'a', type: 'int32' }], { a: 1 }))).toBe(envelope([], {}));
  });

  test('takes no path into a map, and no hash of bytes', () => {
    const fields = [
      { field: 'm', type: 'map' },
      { field: 'b', type: 'bytes' },
    ];
    const stored = envelope(fields, { m: { k: 'v' }, b: 'AAAA' });
    expect(payloadOf({ hide: 'payload.m.k' }, stored)).toBe('not_rewritable');
    expect(payloadOf({ hash: 'payload.b' }, stored)).toBe('not_rewritable');
  });

  test('is plain JSON with a third member, or a schema of another kind', () => {
    expect(payloadOf({ keep: 'a' }, '{"schema":{"type":1,"optional":1},"payload":{},"a":1}')).toBe('{"a":1}');
    expect(payloadOf({ keep: 'a' }, '{"schema":{"type":1},"payload":{}}')).toBe('{}');
  });
});

describe('a key', () => {
  const keyOf = (lists: Lists, key: string | number[]) => {
    const result = rewritten(lists, { key: Buffer.from(key) });
    return typeof result === 'string' ? result : result.key && String(result.key);
  };

  test.each([
    ['id-1', hashOf('id-1')],
    ['42', hashOf('42')],
    ['"id-1"', `"${hashOf('id-1')}"`],
    ['', ''],
    ['{"a":"b"}', 'not_rewritable'],
    ['{id}', hashOf('{id}')],
    [[0, 0, 0, 0, 0, 0, 0, 42], 'not_rewritable'],
    [[0, 0, 1, 31, 113, 251, 4, 203], 'not_rewritable'],
    [[0, 0, 0, 42], 'not_rewritable'],
    [[0x80, 0x61], 'not_rewritable'],
    [[0, 0, 0, 0, 9, 2, 0x61], 'unknown_schema'],
  ])('%j is hashed to %j', (key, wanted) => {
    expect(keyOf({ hash: 'key' }, key)).toBe(wanted);
  });

  test('is null if it is hidden, and has no path below a text', () => {
    expect(keyOf({ hide: 'key' }, 'id-1')).toBeNull();
    expect(keyOf({ hide: 'key.a' }, 'id-1')).toBe('not_rewritable');
  });
});

describe('headers', () => {
  const headersOf = (lists: Lists, headers: Record<string, string | number[]>) => {
    const stored = Object.entries(headers).map(([name, value]): [string, Buffer] => [name, Buffer.from(value)]);
    const result = rewritten(lists, { headers: stored, key: Buffer.from('k') });
    if (typeof result === 'string') return result;
    expect(String(result.key)).toBe('k');
    return Object.fromEntries(result.headers.map(([name, value]) => [name, String(value)]));
  };

  test('that name a codec stay if all are hidden', () => {
    expect(headersOf({ hide: 'headers' }, { a: 'x', 'agdx.ct': '1' })).toEqual({ 'agdx.ct': '1' });
  });

  test('with JSON in them are entered', () => {
    expect(headersOf({ hide: 'headers.u.mail' }, { U: '{"mail":"x","id":1}' })).toEqual({ U: '{"id":1}' });
  });

  test('that are no text are not hashed', () => {
    expect(headersOf({ hash: 'headers.a' }, { a: [0xff] })).toBe('not_rewritable');
  });
});
