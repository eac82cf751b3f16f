/** Turns a record's payload, key and headers into the tree of `field-tree.ts`, on which a view's checks run. */
import { decodeJson } from '../../../engine/codec/json/decode.js';
import { plainOf, Typed, unwrapped, type Value } from '../../../engine/codec/value.js';
import { EMBEDDED_JSON_DEPTH_MAX } from '../../../core/limits/expression-limits.js';
import { PAYLOAD_BYTES_MAX } from '../../../core/limits/limits.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import type { Datum } from '../../../engine/filter/reference/decode-by-schema.js';
import { meantOf } from '../../../engine/filter/typed-values.js';
import { CONNECT_TYPES } from '../../../engine/rewrite/json/connect-schema.js';
import { headersOf, type RecordParts } from '../../../engine/segment/record-parts.js';
import { feedIn, withImages } from './change-events.js';
import type { Content, FieldTree, Member } from './field-tree.js';
import { formOfBytes } from './hash-traps.js';

const IN_TEXT = { maxPayloadBytes: PAYLOAD_BYTES_MAX, maxDepth: EMBEDDED_JSON_DEPTH_MAX };

/**
 * The smallest integer that is searched for as a leak: it may identify a person. Smaller ones are often equal by
 * chance.
 */
const TELLING_INTEGER_MIN = 100_000n;

const EMPTY: Content = { isEmpty: true };

/** The fewest objects of one shape that suggest a map. Two, such as `billing` and `shipping`, are usually fields. */
const ALIKE_VALUES_MIN = 3;

/** A name with a mail address, an IPv4 address, a UUID or a long number in it is a map's key, wherever it stands. */
const DATA_IN_NAME = /\w@\w|\d\.\d{1,3}\.\d{1,3}\.\d|[\da-f]{8}-[\da-f]{4}-|\d{6}/i;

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
  if (!isEnvelope(value)) return contentsOf(value);
  const row = memberOf('payload', value.get('payload')!, value.get('schema'));
  return [{ members: () => [row] }];
}

/** True for Connect's JSON envelope. Its `schema` is always delivered, and has no fields of the row. */
function isEnvelope(value: Value): value is Map<string, Value> {
  const schema = value instanceof Map && value.size === 2 && value.has('payload') && value.get('schema');
  if (!(schema instanceof Map)) return schema === null;
  return schema.has('optional') ? schema.has('type') : CONNECT_TYPES.has(schema.get('type'));
}

function memberOf(name: string, value: Value | Uint8Array, schema?: Value): Member {
  return { name, contents: contentsOf(value, schema), isFilled: plainOf(unwrapped(value)) !== null };
}

/** `schema` is the Connect schema of this value. It supplies the fields of a struct that is null. */
function contentsOf(whole: Value | Uint8Array, schema?: Value): Content[] {
  const typed = unwrapped(whole);
  const meant = meantOf(typed);
  if (typed instanceof Typed && typed.meaning.kind === 'uuid') return [{ binary: 'fixedUuid' }];
  if (meant instanceof Uint8Array)
    return contentsOf(meant).map((content) => ({ ...content, binary: formOfBytes(meant.length) }));
  const value = plainOf(typed);
  if (value instanceof Uint8Array) return textContents(bufferOf(value).toString());
  if (typeof value === 'string') return textContents(value);
  if (value === null || (Array.isArray(value) && value.length === 0)) return declaredContents(schema);
  if (Array.isArray(value)) return value.flatMap((item) => contentsOf(item, partOf(schema, 'items')));
  if (typeof value === 'bigint' && value >= TELLING_INTEGER_MIN) return [{ text: String(value) }];
  if (!(value instanceof Map)) return [];
  let members: readonly Member[] | undefined;
  const find = (): readonly Member[] => {
    const declared = schema === undefined ? undefined : declaredIn(schema);
    const own = Array.from(value, ([name, inner]) => memberOf(String(name), inner, declared?.get(String(name))));
    const isMap = isMapByIds(own);
    const marked = own.map((member) => (isMap || DATA_IN_NAME.test(member.name) ? { ...member, isKey: true } : member));
    return isMap ? marked : withImages(marked, feedIn(marked));
  };
  return [
    { members: () => (members ??= find()), isEmpty: value.size === 0, isOpaque: partOf(schema, 'type') === 'map' },
  ];
}

/** Returns the fields that the Connect schema declares for a null or an empty list. */
function declaredContents(schema: Value | undefined): Content[] {
  const items = partOf(schema, 'items');
  if (items !== undefined) return declaredContents(items);
  if (partOf(schema, 'type') !== 'struct') return [EMPTY];
  const members = (): Member[] => Array.from(declaredIn(schema), ([name, own]) => memberOf(name, null, own));
  return [{ members, isImplied: true }];
}

/** Returns the schemas of a struct's fields, by their names. */
function declaredIn(schema: Value | undefined): Map<string, Value> {
  const fields = partOf(schema, 'fields');
  return new Map(Array.isArray(fields) ? fields.map((field) => [String(partOf(field, 'field')), field]) : []);
}

function partOf(schema: Value | undefined, name: string): Value | undefined {
  return schema instanceof Map ? schema.get(name) : undefined;
}

/** Guesses that a JSON object is a map: its values are all objects, and have ids as keys or all have one shape. */
function isMapByIds(members: readonly Member[]): boolean {
  if (!members.every(({ contents }) => contents.some((content) => content.members !== undefined))) return false;
  if (members.every(({ name }) => /[^A-Za-z_-]/.test(name))) return true;
  const shapeOf = ({ contents: [first] }: Member): string => JSON.stringify(first!.members?.().map(({ name }) => name));
  return members.length >= ALIKE_VALUES_MIN && new Set(members.map(shapeOf)).size === 1;
}

function textContents(text: string): Content[] {
  const inner = /^\s*[{[]/.test(text) ? decodeJson(Buffer.from(text), IN_TEXT) : undefined;
  return inner?.ok ? contentsOf(inner.value).map((content) => ({ ...content, isOpaque: true })) : [{ text }];
}
