/**
 * The records that a search of the bytes would lose if it were simpler, and those that it must still rule out. Each is
 * scanned after enough dull records to turn the prefilter on.
 */
import { brotliCompressSync } from 'node:zlib';
import type { PayloadCodec } from '../../../src/core/codecs.js';
import { COMPRESSORS, XZ } from '../compressors.js';
import { bytesOf } from '../filter/mixed-topic.js';
import { avroSource } from '../filter/schema-verdicts.js';
import { newKernel } from '../kernel.js';
import { UUID_ITEM, UUID_TEXT } from './documents.js';
import {
  type FilterEntry,
  type LogRecord,
  PAYLOAD_BYTES_MAX,
  type SegmentFormat,
  segmentOf,
  TrialWorker,
} from './passes.js';

const record = (...fields: object[]) => avroSource({ type: 'record', name: 'R', fields });
const CODE = { type: 'enum', name: 'Code', symbols: ['zq', 'safe'] };
const PROTO = `syntax = "proto3"; import "google/protobuf/any.proto"; enum Code { zq = 0; safe = 1; }
  message Plain { string a = 1; map<int32, int32> m = 2; } message Coded { Code a = 1; }
  message Envelope { google.protobuf.Any event = 1; } message Batch { repeated Item items = 1; }
  message Item { string a = 1; google.protobuf.Any event = 2; }`;

const FOLDER = new Map([
  [1, record({ name: 'a', type: 'string' })],
  [2, record({ name: 'a', type: CODE })],
  [3, record({ name: 'a', type: 'string' }, { name: 'c', type: 'string', default: 'north' })],
  [4, { kind: 'proto_text', text: PROTO, messageType: '' } as const],
  [8, { kind: 'proto_text', text: PROTO, messageType: 'Plain' } as const],
  [5, record({ name: 'a', type: { type: 'fixed', name: 'Id', size: 16, logicalType: 'uuid' } })],
  [6, record({ name: 'a', type: 'bytes' })],
  [7, record({ name: 'a', type: 'string' }, { name: 'c', type: 'bytes', default: 'north' })],
]);

/** Payloads are text in JSON, and otherwise as for `bytesOf`. */
const DULL: Readonly<Record<PayloadCodec, string>> = {
  json: '{"a":"zq","n":0}',
  auto: '{"a":"zq","n":0}',
  text: '`zq`',
  cbor: 'a1 61 `a` 62 `zq`',
  msgpack: '81 a1 `a` a2 `zq`',
  avro: '00 00000001 04 `zq`',
  protobuf: '00 00000004 00 0a02 `zq`',
};

export interface Trap {
  readonly name: string;
  readonly codec: PayloadCodec;
  /** A text is in `cel`. */
  readonly filter: string | FilterEntry;
  readonly payload: string;
  /** `selected`, `ruled out`, or the reason for which it is left out or stops the filter. */
  readonly verdict: string;
  /** Without `isFirst`, one dull record leads the scan, because the first line of a file never meets the prefilter. */
  readonly more?: Omit<LogRecord, 'payload'> & {
    readonly dull?: string;
    readonly dullHeaders?: LogRecord['headers'];
    readonly isFirst?: boolean;
  };
}

function trapsIn(
  codec: PayloadCodec,
  rows: readonly (readonly [string, Trap['filter'], string, string, Trap['more']?])[],
) {
  return rows.map(([name, filter, payload, verdict, more]): Trap => ({
    name,
    codec,
    filter,
    payload,
    verdict,
    ...(more && { more }),
  }));
}

const SAFE = 'a == "safe"';
const UUID = UUID_ITEM.toString('hex');
const UUID_SEARCH = `search("${UUID_TEXT}")`;
const AFTER_UUIDS = { dull: `00 00000005 ${'00'.repeat(16)}` };
const AFTER_BYTES = { dull: '00 00000006 04 `zq`' };
const LONG = 'x'.repeat(200);
const [SELECTED, RULED_OUT] = ['selected', 'ruled out'];
const exact = (text: string): FilterEntry => ({ filter_text: text, validate: 'all' });
const IN_HEADER = [['__value_schema_id', bytesOf('00 00000001')]] as const;
const GZIP = COMPRESSORS.gzip(Buffer.from('safe')).toString('hex');
const BROTLI = brotliCompressSync(`${'fesa'.repeat(50)}`).toString('hex');
/** `{"a": "fesafesazqzq"}` in the LZ4 extension of MessagePack-CSharp. The block lacks the bytes `safe`. */
const MSGPACK_LZ4 = 'c7 15 63 d2 00000010 80 81a161ac `fesa` 0400 40 `zqzq`';
const BARE = { filter_text: SAFE, schema_refs: [1] };
const GZIP_BYTES = GZIP.length / 2;
const hexByte = (value: number): string => value.toString(16).padStart(2, '0');
const envelope = (type: string, code: string): string => `00 00000004 0204 0a0b 0a05 \`${type}\` 1202 08${code}`;
const IN_ENVELOPES = { dull: envelope('Coded', '00') };
const batch = (text: string): string => `00 00000004 0206 0a0f 0a02 \`${text}\` 1209 0a07 \`Unknown\``;
const IN_BATCHES = { dull: '00 00000004 0206 0a04 0a02 `zq`' };
const laser = (expr: object): FilterEntry => ({
  dialect: 'laser',
  filter_text: JSON.stringify({ v: 1, evaluator_version: 1, codec: 'json', expr }),
});

export const TRAPS: readonly Trap[] = [
  ...trapsIn('json', [
    ['an escape in the value', SAFE, '{"a":"\\u0073afe"}', SELECTED],
    ['an escape in the key', SAFE, '{"\\u0061":"safe"}', SELECTED],
    ['an escape for a letter that only the key has', 'w == "safe"', '{"\\u0077":"safe"}', SELECTED],
    ['an escape in the key of a number', 'n > 5', '{"\\u006E":6}', SELECTED],
    ['an escaped pair', 'a == "🚢"', '{"a":"\\ud83d\\uDEA2"}', SELECTED],
    ['an escape for another letter', SAFE, '{"a":"\\u007aq"}', RULED_OUT],
    ['a short escape', 'a == "text/plain"', '{"a":"text\\/plain"}', SELECTED],
    ['a short escape before the longest piece', 'a == "\\nsafe"', '{"a":"\\nsafe"}', SELECTED],
    ['a short escape in the key', 'b["k/y"] == "safe"', '{"b":{"k\\/y":"safe"}}', SELECTED],
    ['white space around the colon', SAFE, '{"a" \t:\r\n "safe"}', SELECTED],
    ['a match right after a scan that ruled records out', SAFE, '{"a":"safe"}', SELECTED, { isFirst: true }],
    ['a repeated key', SAFE, '{"a":"zq","a":"safe"}', SELECTED],
    ['the value under another key', SAFE, '{"b":"safe"}', RULED_OUT],
    ['the text inside a longer one', SAFE, '{"a":"safer"}', RULED_OUT],
    ['the text of the second branch', `${SAFE} || b == "lock"`, '{"b":"lock"}', SELECTED],
    ['a branch that needs no text', `${SAFE} || size(a) > 2`, '{"a":"zqz"}', SELECTED],
    ['a text that must be missing', `n > 5 && !(${SAFE})`, '{"a":"zq","n":6}', SELECTED],
    ['a text inside a text', 'json(a) == "safe"', '{"a":"\\"\\\\u0073afe\\""}', SELECTED],
    ...['5.0', '0.5e1', '50E-1', '4.99999999999999999999'].map(
      (five) => [`5 written as ${five}`, 'n == 5', `{"n":${five}}`, SELECTED] as const,
    ),
    ['a fraction above the bound', 'n > 5', '{"n":5.5}', SELECTED],
    ['a fraction below the bound', 'n < -5', '{"n":-5.5}', SELECTED],
    ['a number of more than 64 bits', 'n > 5', '{"n":18446744073709551617}', SELECTED],
    ['the bound of >=', 'n >= 5', '{"n":5}', SELECTED],
    ['the bound of >', 'n > 5', '{"n":5}', RULED_OUT],
    ['the bound of <=', 'n <= -5', '{"n":-5}', SELECTED],
    ['the bound of <', 'n < -5', '{"n":-5}', RULED_OUT],
    ['a text in place of a number', 'n > 5', '{"n":"6"}', 'type_mismatch'],
    [
      'a mismatch that is delivered',
      { filter_text: 'a.startsWith("safe")', mismatch_policy: 'pass' },
      '{"a":1}',
      SELECTED,
    ],
    [
      'a missing field that matches',
      { dialect: 'iii', filter_text: '{"input.n":{"$ne":0}}', document: 'input' },
      '{}',
      SELECTED,
    ],
    [
      'another case',
      laser({ text: { field: 'a', kind: 'equals', pattern: 'safe', case_insensitive: true } }),
      '{"a":"SAFE"}',
      SELECTED,
    ],
    ['another case in a search', 'search("order", "i")', '{"a":"ORDER"}', SELECTED],
    ['an escape in another case', 'search("order", "i")', '{"a":"\\u004frder"}', SELECTED],
    ['the Kelvin sign', 'search("lock", "i")', '{"a":"loc\u212A"}', SELECTED],
    ['a text in a header', 'search("safe")', '{}', SELECTED, { headers: [['h', Buffer.from('safe')]] }],
    ['a text in the key', 'search("safe")', '{}', SELECTED, { key: Buffer.from('{"k":"\\u0073afe"}') }],
    ['a key that is a UUID in 16 bytes', UUID_SEARCH, '{}', SELECTED, { key: UUID_ITEM }],
    ['a header that is a UUID in 16 bytes', UUID_SEARCH, '{}', SELECTED, { headers: [['h', UUID_ITEM]] }],
    ['a number in a header', 'search("117")', '{}', SELECTED, { headers: [['h', 117]] }],
    ['a broken payload without the text', SAFE, '{"a":"zq"', RULED_OUT],
    ['a broken object in arrays, after white space', SAFE, ' [ [{ "a":"zq"', RULED_OUT],
    ['a match in base64', SAFE, btoa('{"a":"safe"}'), 'stops malformed'],
    ['a line of text that begins with a bracket', SAFE, '[info] started', 'stops malformed'],
    ['a line of text that begins with a brace', SAFE, '{a=zq}', 'stops malformed'],
    ['a broken payload with the text', SAFE, '{"a":"safe"', 'stops malformed'],
    ['a payload over the size limit', SAFE, `{}${' '.repeat(PAYLOAD_BYTES_MAX)}`, 'stops too_large'],
    ['a broken header block', SAFE, '{}', 'stops malformed', { hasBrokenHeaders: true }],
    ['another content type', SAFE, '{}', 'foreign_codec', { headers: [['agdx.ct', 3]] }],
  ]),
  ...trapsIn('json', [
    ['an escape in the value, under `all`', exact(SAFE), '{"a":"\\u0073afe"}', SELECTED],
    ['a broken payload, under `all`', exact(SAFE), '{"a":"zq"', 'stops malformed'],
    ['a deep payload, under `all`', exact(SAFE), `${'['.repeat(200)}${']'.repeat(200)}`, 'stops too_deep'],
    ['a mismatch in one branch, under `all`', exact('a.endsWith("safe") || n > 5'), '{"a":1,"n":0}', 'type_mismatch'],
    ['a mismatch beside a missing number, under `all`', exact('n > 5 && a > "a"'), '{"a":1}', 'type_mismatch'],
  ]),
  ...trapsIn('auto', [
    ['an unpaired surrogate', 'a == "safe\uFFFD"', '{"a":"safe\\ud83d"}', SELECTED],
    ['an unpaired surrogate, under `all`', exact('a == "\uFFFDsafe"'), '{"a":"\\udc4dsafe"}', SELECTED],
    ['an unpaired surrogate in a key', 'payload["a\uFFFD"] == "safe"', '{"a\\ud83d":"safe"}', SELECTED],
    ['an unpaired surrogate in a search', 'search("safe\uFFFD")', '{"a":"safe\\ud83d"}', SELECTED],
    ['an escape after an unpaired surrogate', 'a.endsWith("safe")', '{"a":"\\ud83d\\u0073afe"}', SELECTED],
    ['a byte order mark', SAFE, '\uFEFF{"a":"safe"}', SELECTED],
    [
      'a byte order mark under a header that names Avro',
      SAFE,
      '\uFEFF{"a":"safe"}',
      SELECTED,
      { headers: IN_HEADER, dullHeaders: IN_HEADER, dull: '\x04zq' },
    ],
    [
      'a byte order mark among bare Avro',
      { filter_text: SAFE, schema_refs: [1] },
      '\uFEFF{"a":"safe"}',
      SELECTED,
      { dull: '\x04zq' },
    ],
    ['an infinite number', 'n > 5', '{"n":Infinity}', SELECTED],
    ['Avro that begins with 0', SAFE, '\0', RULED_OUT, { headers: IN_HEADER, dullHeaders: IN_HEADER, dull: '\x04zq' }],
    [
      'JSON under a header that names Avro',
      SAFE,
      ' {"a":"safe"}',
      SELECTED,
      { headers: IN_HEADER, dullHeaders: IN_HEADER, dull: '\x04zq' },
    ],
    ['an enum among JSON', SAFE, '\0\0\0\0\x02\x02', SELECTED],
    ['an enum in the key', 'search("safe")', '{}', SELECTED, { key: bytesOf('00 00000002 02') }],
    ['JSON among bare Avro', { filter_text: SAFE, schema_refs: [1] }, '{"a":"safe"}', SELECTED, { dull: '\x04zq' }],
  ]),
  ...trapsIn('avro', [
    ['a padded length', SAFE, '00 00000001 8800 `safe`', SELECTED],
    ['a length of two bytes', `a == "${LONG}"`, `00 00000001 9003 \`${LONG}\``, SELECTED],
    ['the text inside a longer one', SAFE, '00 00000001 0c `unsafe`', RULED_OUT],
    ['an enum', SAFE, '00 00000002 02', SELECTED, { dull: '00 00000002 00' }],
    ['an enum in a search', 'search("AF", "i")', '00 00000002 02', SELECTED, { dull: '00 00000002 00' }],
    ['an enum in a later schema', SAFE, '00 00000002 02', SELECTED],
    ['an enum in a schema that a header names', SAFE, '02', SELECTED, { headers: [['agdx.sid', 2]] }],
    [
      "a reader's default",
      { filter_text: 'c == "north" && size(a) < 2', reader_schema: 3 },
      '00 00000001 00',
      SELECTED,
    ],
    ['a UUID', `a == "${UUID_TEXT}"`, `00 00000005 ${UUID}`, SELECTED, AFTER_UUIDS],
    ['a part of a UUID', 'search("d9cb-469f")', `00 00000005 ${UUID}`, SELECTED, AFTER_UUIDS],
    ['a UUID in plain bytes', UUID_SEARCH, `00 00000006 20 ${UUID}`, SELECTED, AFTER_BYTES],
    ['other bytes than a UUID', UUID_SEARCH, '00 00000006 08 `safe`', RULED_OUT, AFTER_BYTES],
    ['a text in bytes', 'search("safe")', '00 00000006 08 `safe`', SELECTED, AFTER_BYTES],
    [
      'a text in a default of bytes',
      { filter_text: 'search("north") && size(a) < 2', reader_schema: 7 },
      '00 00000001 00',
      SELECTED,
    ],
    ["a field's name", '"a" in payload && size(a) < 2', '00 00000001 00', SELECTED],
    ['an unknown schema', SAFE, '00 00000009 04 `zq`', 'stops unknown_schema'],
  ]),
  ...trapsIn('protobuf', [
    ['a padded length', SAFE, '00 00000004 00 0a 8400 `safe`', SELECTED],
    ['the text inside a longer one', SAFE, '00 00000004 00 0a06 `unsafe`', RULED_OUT],
    ['an unset text', 'a == ""', '00 00000004 00 1200', SELECTED],
    ['an enum in another message', SAFE, '00 00000004 0202 0801', SELECTED],
    ['an unset enum', 'a == "zq"', '00 00000004 0202 1200', SELECTED, { dull: '00 00000004 0202 0801' }],
    ['an integer key', '"17" in m', '00 00000004 00 1202 0811', SELECTED],
    ['a number in a search', 'search("17")', '00 00000004 00 1202 1011', SELECTED],
  ]),
  ...trapsIn('cbor', [
    ['a padded length', SAFE, 'a1 61 `a` 79 0004 `safe`', SELECTED],
    ['a text in chunks', SAFE, 'a1 61 `a` 7f 62 `sa` 62 `fe` ff', SELECTED],
    ['bytes in chunks', 'search("sort")', 'a1 61 `a` 5f 42 `so` 42 `rt` ff', SELECTED],
    ['a UUID', `a == "${UUID_TEXT}"`, `a1 61 \`a\` d90025 50 ${UUID}`, SELECTED],
    ['a part of a UUID', 'search("d9cb-469f")', `a1 61 \`a\` d825 50 ${UUID}`, SELECTED],
    ['an integer key', '"17" in payload', 'a1 11 00', SELECTED],
    ['invalid UTF-8', 'a == "safe\uFFFD"', 'a1 61 `a` 65 `safe` ff', SELECTED],
    ['the text inside a longer one', SAFE, 'a1 61 `a` 66 `unsafe`', RULED_OUT],
  ]),
  ...trapsIn('msgpack', [
    ['a padded length', SAFE, '81 a1 `a` da 0004 `safe`', SELECTED],
    ['an integer key', '"17" in payload', '81 11 00', SELECTED],
    ['invalid UTF-8', 'a == "safe\uFFFD"', '81 a1 `a` a5 `safe` ff', SELECTED],
    ['a text that only LZ4 holds', 'a.contains("safe")', MSGPACK_LZ4, SELECTED],
    ['a time', 'a.startsWith("1970-01-01T")', '81 a1 `a` d6ff 00000001', SELECTED],
    ['an extension', '"data" in a', '81 a1 `a` d4 09 09', SELECTED],
    ['the text inside a longer one', SAFE, '81 a1 `a` a6 `unsafe`', RULED_OUT],
  ]),
  ...trapsIn('protobuf', [
    ['invalid UTF-8', 'a == "safe\uFFFD"', '00 00000004 00 0a05 `safe` ff', SELECTED],
    ['a text in an unknown field', 'search("lock")', '00 00000004 00 7a04 `lock`', SELECTED],
    ['no indexes', SAFE, '00 00000008 0a04 `safe`', SELECTED, { dull: '00 00000008 00 0a02 `zq`' }],
    [
      'an enum among records without indexes',
      SAFE,
      '00 00000008 0202 0801',
      SELECTED,
      { dull: '00 00000008 0a02 `zq`' },
    ],
    ['an enum in an Any', 'event.a == "safe"', envelope('Coded', '01'), SELECTED, IN_ENVELOPES],
    ['an Any of an unknown type', 'event.a == "safe"', envelope('Other', '01'), 'stops packed', IN_ENVELOPES],
    ['an Any of an unknown type in a search', 'search("safe")', envelope('Other', '01'), 'stops packed', IN_ENVELOPES],
    ['another type of Any', 'event.type_url == "Plain"', envelope('Other', '01'), RULED_OUT, IN_ENVELOPES],
    ['another text beside an Any', 'items.exists(i, i.a == "ok")', batch('no'), RULED_OUT, IN_BATCHES],
    ['the text beside an Any', 'items.exists(i, i.a == "ok")', batch('ok'), SELECTED, IN_BATCHES],
    [
      'another type of Any in a list',
      'items.exists(i, i.event.type_url == "Plain")',
      batch('no'),
      RULED_OUT,
      IN_BATCHES,
    ],
    [
      'an Any of an unknown type in a list',
      'items.exists(i, i.event.a == "safe")',
      batch('no'),
      'stops packed',
      IN_BATCHES,
    ],
    ['damage, and no text for an Any', 'event.a == "safe"', `${envelope('Coded', '00')} ff`, 'malformed', IN_ENVELOPES],
    [
      'damage, and no text for a search',
      'has(event) && search("safe")',
      `${envelope('Coded', '00')} ff`,
      'malformed',
      IN_ENVELOPES,
    ],
    [
      'damage, and the text for an Any',
      'event.a == "safe"',
      `${envelope('Coded', '00')} 0f 04 \`safe\``,
      'stops malformed',
      IN_ENVELOPES,
    ],
    [
      'gzip behind the prefix',
      SAFE,
      `00 00000004 00 ${COMPRESSORS.gzip(bytesOf('0a04 `safe`')).toString('hex')}`,
      SELECTED,
    ],
  ]),
  ...trapsIn('avro', [
    [
      'gzip in bytes',
      'search("safe")',
      `00 00000006 ${hexByte(2 * GZIP_BYTES)} ${GZIP}`,
      SELECTED,
      { dull: '00 00000006 00' },
    ],
    ['invalid UTF-8', 'a == "\uFFFDsafe"', '00 00000001 0a ff `safe`', SELECTED],
    ['invalid UTF-8, under `all`', exact('a == "\uFFFDsafe"'), '00 00000001 0a ff `safe`', SELECTED],
    ['zero bytes after the datum', exact(SAFE), '00 00000001 08 `safe` 0000', SELECTED],
    ['xz behind the prefix', SAFE, `00 00000001 ${XZ.toString('hex')}`, 'stops malformed'],
  ]),
  ...trapsIn('cbor', [['gzip in bytes', 'search("safe")', `81 58 ${hexByte(GZIP_BYTES)} ${GZIP}`, SELECTED]]),
  ...(['cbor', 'msgpack'] as const).flatMap((codec) =>
    trapsIn(codec, [
      ['a map that is cut off', SAFE, DULL[codec].slice(0, -5), RULED_OUT],
      ['a match in base64', SAFE, `\`${bytesOf(DULL[codec]).toString('base64')}\``, 'stops malformed'],
      ['a match in Brotli', SAFE, BROTLI, 'stops malformed'],
      ['a text in Brotli', 'search("safe")', BROTLI, 'stops malformed'],
    ]),
  ),
  ...trapsIn('avro', [
    ['a match in Brotli', SAFE, BROTLI, 'stops missing_schema'],
    ['Brotli among data without a prefix', BARE, BROTLI, 'stops malformed', { dull: '04 `zq`' }],
    ['another text without a prefix', BARE, '08 `lock`', RULED_OUT, { dull: '04 `zq`' }],
  ]),
  ...trapsIn('text', [
    ...Object.entries(COMPRESSORS).map(
      ([name, compress]) =>
        [name, 'payload.contains("safe")', compress(Buffer.from('fesa'.repeat(20))).toString('hex'), SELECTED] as const,
    ),
    ["MessagePack's LZ4", 'payload.contains("safe")', MSGPACK_LZ4, SELECTED],
    ['bytes that are not UTF-8', 'payload == "ab\uFFFDc"', '`ab` ff `c`', SELECTED],
    ['another text', 'payload == "safe"', '`lock`', RULED_OUT],
  ]),
];

const DULL_RECORDS = 128;
/** One record in a thousand is let through as a sample, so a single copy would prove little. */
const COPIES = 8;
const worker = new TrialWorker({ folder: FOLDER }, newKernel());

/** Returns the formats that can hold the trap's record. */
export function formatsOf({ codec, payload, more = {} }: Trap): SegmentFormat[] {
  if (more.key !== undefined) return ['kafka'];
  if (more.hasBrokenHeaders === true) return ['iggy'];
  const isLine = codec === 'json' && more.headers === undefined && !payload.includes('\n');
  return isLine ? ['ndjson', 'kafka', 'iggy'] : ['kafka', 'iggy'];
}

/** Returns what the filter makes of the trap's record, with `candidates` unless it says otherwise. */
export function verdictOn({ codec, filter, payload, more = {} }: Trap, format: SegmentFormat): string {
  const encode = (text: string): Uint8Array =>
    codec === 'json' || codec === 'auto' ? Buffer.from(text) : bytesOf(text);
  const given: FilterEntry = typeof filter === 'string' ? { filter_text: filter } : filter;
  const entry = { ...(given['dialect'] !== 'laser' && { dialect: 'cel', codec }), validate: 'candidates', ...given };
  const usual = { payload: encode(more.dull ?? DULL[codec]), headers: more.dullHeaders ?? [] };
  const dull = Array.from({ length: DULL_RECORDS }, () => usual);
  const traps = Array.from({ length: COPIES }, () => ({ ...more, payload: encode(payload) }));
  // The first scan wakes the prefilter, which the worker keeps for the second.
  worker.scan([entry], segmentOf(format, dull));
  const before = more.isFirst === true ? [] : dull.slice(0, 1);
  const result = worker.scan([entry], segmentOf(format, [...before, ...traps]))[0]!;
  const { delivered, leftOut, fault, unvalidated } = result;
  if (fault?.offset === before.length) return `stops ${fault.reason}`;
  if (delivered.length === COPIES) return SELECTED;
  if (unvalidated >= COPIES - 1) return RULED_OUT;
  return Object.keys(leftOut).find((reason) => leftOut[reason] === COPIES) ?? JSON.stringify(result);
}
