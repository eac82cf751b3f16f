/** Guesses the codec of a payload that a filter can't read, so that the error message can suggest that codec. */
import { type CodecName, type PlainCodec, takesSchemas } from '../../core/codecs.js';
import { DEPTH_MAX } from '../../core/limits/limits.js';
import { pastByteOrderMark } from '../../core/record/byte-order-mark.js';
import type { Diagnosis } from '../../core/record/diagnosis.js';
import { isGlueFrame } from '../../core/record/glue-frame.js';
import { isUtf8 } from '../../core/utf8.js';
import { plainDecoder } from './codecs.js';

/**
 * The codecs to try. Only an object counts as a fit, because many short byte strings are valid numbers or strings in
 * all of them.
 */
const OBJECT_CODECS: readonly (readonly [PlainCodec, string])[] = [
  ['json', 'JSON'],
  ['msgpack', 'MessagePack'],
  ['cbor', 'CBOR'],
];

/** The high bits of a map's first byte. */
const CBOR_MAP = 0b101;
const MSGPACK_FIXMAP = 0b1000;
const MSGPACK_LONGER_MAPS: readonly number[] = [0xde, 0xdf];

const JSON_LINES_ADVICE = String.raw`the payload has several lines of JSON: use the codec text (--codec text), as in payload.trim().split("\n").exists(row, json(row).id == 7)`;

const AUTO_ADVICE = 'only strict JSON forbids this: use the codec auto, in a cel filter';

const ZERO_BYTES_ADVICE = String.raw`the payload is JSON that ends like a C string: use the codec text (--codec text), as in json(payload.replace("\x00", "")).id == 7`;

/** How base64 writes `{"` and a letter. */
const JSON_IN_BASE64 = /^eyJ[\dA-Za-z+/]*={0,2}$/;

const BASE64_ADVICE =
  'the payload looks like JSON in base64: if it is a whole segment of a request, send that without base64; if not, ' +
  'use the codec text, as in json(payload.startsWith("eyJ") ? string(base64.decode(payload)) : payload).id == 7';

const CONTAINER_MAGIC = Buffer.from('Obj\x01');

const CONTAINER_ADVICE =
  'the payload is a whole Avro container file, and a record must hold one datum: have the producer write that, ' +
  'or save the payload as a file, which winnow grep reads';

/** Returns the advice for a filter that has `codec`, or undefined if the payload looks like nothing else. */
export function fittingCodec(payload: Uint8Array, codec: CodecName): Diagnosis | undefined {
  if (isGlueFrame(payload, 0, payload.length)) {
    const detail = `the payload begins like a frame of AWS Glue's schema registry; for Avro or Protobuf, give glue://REGION as the schema registry, and use cel with the codec auto and no schema_refs`;
    return { detail, cause: 'glue' };
  }
  if (CONTAINER_MAGIC.equals(payload.subarray(0, 4))) return { detail: CONTAINER_ADVICE, cause: 'other_format' };
  const own = codec === 'auto' ? 'json' : codec;
  for (const [other, title] of OBJECT_CODECS) {
    if (other === own) continue;
    // With `json`, a topic's Avro or Protobuf records would fail instead.
    const fitting = other === 'json' && takesSchemas(codec) ? 'auto' : other;
    const cause = other === 'json' ? 'auto_codec' : 'other_codec';
    if (isObject(payload, other, fitting === 'auto'))
      return { detail: `the payload is ${title}: use the codec ${fitting}`, cause };
  }
  if (codec === 'json' && needsAuto(payload)) return { detail: AUTO_ADVICE, cause: 'auto_codec' };
  if (endsInZeroBytes(payload)) return { detail: ZERO_BYTES_ADVICE, cause: 'other_codec' };
  if (hasJsonLines(payload)) return { detail: JSON_LINES_ADVICE, cause: 'other_codec' };
  const start = Buffer.from(payload.subarray(pastByteOrderMark(payload), 64)).toString('latin1');
  if (payload.length === 0 || /^\s*[{[]/.test(start)) return undefined;
  const hasControls = payload.some((byte) => byte < 0x09 || (byte > 0x0d && byte < 0x1b));
  // A leading quote (0x22) suggests a JSON string. But 0x22 also starts an Avro string of 17 bytes and Protobuf's field
  // 4, hence the test for control characters.
  if (!hasControls && /^\s*"/.test(start)) return undefined;
  if (JSON_IN_BASE64.test(start)) return { detail: BASE64_ADVICE, cause: 'plain_text' };
  if (!hasControls && isUtf8(payload, 0, payload.length))
    return { detail: 'if all payloads are plain text, use the codec text', cause: 'plain_text' };
  const detail = 'if the payload is Avro or Protobuf, use that codec and list its one schema in schema_refs';
  return own === 'json' ? { detail, cause: 'other_format' } : undefined;
}

/**
 * True if a payload doesn't even look like a single object in `codec`. Nothing is decoded, so any size is cheap. A
 * broken array or number also gives true. That is the safe mistake, because the user is then not advised to skip the
 * record.
 */
export function hasOtherShape(payload: Uint8Array, codec: CodecName): boolean {
  const [first] = payload;
  if (first === undefined) return false;
  if (codec === 'cbor') return first >> 5 !== CBOR_MAP;
  if (codec === 'msgpack') return first >> 4 !== MSGPACK_FIXMAP && !MSGPACK_LONGER_MAPS.includes(first);
  const text = Buffer.from(payload.buffer, payload.byteOffset, payload.length);
  return first === 0x7b && (text.includes('}\n{') || text.includes('}\r\n{'));
}

/** True if the first line is a whole object, and the next begins another. */
function hasJsonLines(payload: Uint8Array): boolean {
  const end = payload.indexOf(0x0a);
  if (end < 0 || payload[0] !== 0x7b || payload[end + 1] !== 0x7b) return false;
  return isObject(payload.subarray(0, end), 'json');
}

/**
 * True for an object that is invalid JSON only because of a byte order mark or an unpaired surrogate. `NaN` isn't
 * looked for: it is not JSON at all, and gets different advice.
 */
function needsAuto(payload: Uint8Array): boolean {
  const isSuspect = /^\uFEFF|\\ud[89a-f]/i.test(Buffer.from(payload).toString());
  return isSuspect && isObject(payload, 'json', true) && !isObject(payload, 'json');
}

function endsInZeroBytes(payload: Uint8Array): boolean {
  const end = payload.findLastIndex((byte) => byte !== 0) + 1;
  return end < payload.length && isObject(payload.subarray(0, end), 'json');
}

function isObject(payload: Uint8Array, codec: PlainCodec, isLenientJson = false): boolean {
  const decoded = plainDecoder(codec)(payload, { maxPayloadBytes: payload.length, maxDepth: DEPTH_MAX, isLenientJson });
  return decoded.ok && decoded.value instanceof Map;
}
