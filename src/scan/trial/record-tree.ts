/** The fields of a record (`field-tree.ts`). */
import { decodeJson } from '../../codec/json/decode.js';
import { plainOf, Typed, unwrapped, type Value } from '../../codec/value.js';
import { EMBEDDED_JSON_DEPTH_MAX } from '../../core/limits/expression-limits.js';
import { PAYLOAD_BYTES_MAX } from '../../core/limits/limits.js';
import { bufferOf } from '../../core/record/buffer-of.js';
import type { Datum } from '../../filter/oracle/decode-by-schema.js';
import { meantOf } from '../../filter/typed-values.js';
import { CONNECT_TYPES } from '../../rewrite/json/connect-schema.js';
import { headersOf, type RecordParts } from '../../segment/record-parts.js';
import type { Content, FieldTree, Member } from './field-tree.js';
import { formOfBytes } from './hash-traps.js';

const IN_TEXT = { maxPayloadBytes: PAYLOAD_BYTES_MAX, maxDepth: EMBEDDED_JSON_DEPTH_MAX };

/** Smaller numbers are amounts and counts, which are often equal by chance. Larger ones can name a person. */
const TELLING_INTEGER_MIN = 100_000n;

export function recordTree(record: RecordParts, payload: Datum | null, key: Datum | null): FieldTree {
  const headers = headersOf(record).map(({ key: name, value: header }) =>
    memberOf(typeof name === 'string' ? name : bufferOf(name).toString(), header.kind === 'null' ? null : header.value),
  );
  return {
    payload: decodedContents(payload),
    key: decodedContents(key) ?? contentsOf(record.key ?? null),
    headers: [{ members: () => headers }],
    encrypted: { payload: payload?.encrypted, key: key?.encrypted },
  };
}

function decodedContents(datum: Datum | null): Content[] | undefined {
  if (datum?.decoded.ok !== true) return undefined;
  const { value } = datum.decoded;
  return contentsOf(isEnvelope(value) ? new Map([['payload', value.get('payload')!]]) : value);
}

/** The `schema` of Connect's envelope always stays, and its members such as `name` are no fields of the row. */
function isEnvelope(value: Value): value is Map<string, Value> {
  const schema = value instanceof Map && value.size === 2 && value.has('payload') && value.get('schema');
  if (!(schema instanceof Map)) return schema === null;
  return schema.has('optional') ? schema.has('type') : CONNECT_TYPES.has(schema.get('type'));
}

function memberOf(name: string, value: Value | Uint8Array): Member {
  return { name, contents: contentsOf(value), isFilled: plainOf(unwrapped(value)) !== null };
}

function contentsOf(whole: Value | Uint8Array): Content[] {
  const typed = unwrapped(whole);
  const meant = meantOf(typed);
  if (typed instanceof Typed && typed.meaning.kind === 'uuid') return [{ binary: 'fixedUuid' }];
  if (meant instanceof Uint8Array)
    return contentsOf(meant).map((content) => ({ ...content, binary: formOfBytes(meant.length) }));
  const value = plainOf(typed);
  if (value instanceof Uint8Array) return textContents(bufferOf(value).toString());
  if (typeof value === 'string') return textContents(value);
  if (Array.isArray(value)) return value.flatMap(contentsOf);
  if (typeof value === 'bigint' && value >= TELLING_INTEGER_MIN) return [{ text: String(value) }];
  if (!(value instanceof Map)) return [];
  let members: Member[] | undefined;
  return [{ members: () => (members ??= Array.from(value, ([name, inner]) => memberOf(String(name), inner))) }];
}

function textContents(text: string): Content[] {
  const inner = /^\s*[{[]/.test(text) ? decodeJson(Buffer.from(text), IN_TEXT) : undefined;
  return inner?.ok ? contentsOf(inner.value) : [{ text }];
}
