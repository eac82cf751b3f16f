/** Finds the value that a record has at a path. Paths are CEL, as `POST /v1/fields` writes them. */
import type { SearchRecord } from '../../client/client.js';
import { childOf, type Json, jsonOf, type JsonStep, typeOf } from '../../core/json/json-levels.js';
import { envelopeData } from '../../core/record/connect-envelope.js';
import { unlessThrown } from '../../core/unless-thrown.js';

/** Bytes that no codec could decode. `text` is set if they are UTF-8 without a zero byte. */
export interface BytesValue {
  readonly kind: 'bytes';
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly text: string | undefined;
  readonly isCut: boolean;
}

/** Why there is no value. Only `absent` and `tombstone` say that the record has none. */
interface NoValue {
  readonly kind: 'absent' | 'tombstone' | 'cut off' | 'not decoded' | 'not a path';
}

export type ShownValue = Json | BytesValue | NoValue;

/** `owner` is what the steps start at, such as `payload`, `headers` or `record.key`. */
export interface ValuePath {
  readonly owner: string;
  readonly steps: readonly JsonStep[];
}

const OWNER = /^(?:(?:decoded|bigEndian)\(record\.key\)|(?:record\.\w+|headers|payload)\b)/;
const STEP = /(?:^|\.)([A-Za-z_]\w*)|\[(0|[1-9]\d*|"(?:\\["\\bfnrt]|\\u[\da-f]{4}|(?!["\\])[ -\uffff])*")\]/gy;

export function pathOf(text: string): ValuePath | undefined {
  const owner = OWNER.exec(text)?.[0];
  const rest = text.slice(owner?.length);
  const found = [...rest.matchAll(STEP)];
  if (found.map(([whole]) => whole).join('') !== rest) return undefined;
  return { owner: owner ?? 'payload', steps: found.map(([, name, index]) => name ?? (JSON.parse(index!) as JsonStep)) };
}

export function valueAt(record: SearchRecord, path: ValuePath | undefined): ShownValue {
  if (path === undefined) return { kind: 'not a path' };
  const [name, ...inside] = path.steps;
  if (path.owner === 'headers' && name !== undefined && record.cut?.['headers'] === undefined) {
    const header = record.headers?.findLast(({ key }) => key === name);
    return header === undefined || inside.length > 0 ? { kind: 'absent' } : headerValue(header);
  }
  let value = rootOf(record, path);
  for (const step of path.steps) {
    if (value.kind === 'bytes') return { kind: path.owner === 'payload' ? 'not decoded' : 'absent' };
    if (value.kind !== 'json') return value;
    value = childOf(value, step) ?? { kind: value.isCut ? 'cut off' : 'absent' };
  }
  return value;
}

function rootOf(record: SearchRecord, { owner, steps }: ValuePath): ShownValue {
  const json = (text: string | undefined, member: string): Json | undefined => {
    const start = text ?? record.cut?.[member];
    return start === undefined ? undefined : jsonOf(start, text === undefined);
  };
  const plain = (value: unknown): ShownValue =>
    value === undefined ? { kind: 'absent' } : jsonOf(JSON.stringify(value));
  switch (owner) {
    case 'payload':
      if (record.payload_bytes === undefined) return { kind: 'tombstone' };
      return json(record.payload_json, 'payload') ?? storedBytes(record, 'payload_base64') ?? { kind: 'absent' };
    case 'headers':
      return steps.length > 0
        ? { kind: 'cut off' }
        : (json(JSON.stringify(record.headers_text), 'headers_text') ?? plain({}));
    case 'record.key':
    case 'decoded(record.key)': {
      const key = json(record.key_json, 'key_value') ?? json(JSON.stringify(record.key_text), 'key_text');
      return key ?? storedBytes(record, 'key') ?? plain(null);
    }
    case 'record.size':
      return plain(record.payload_bytes ?? 0);
    case 'bigEndian(record.key)': {
      const bytes = keyBytes(record);
      if (bytes.length === 0 || bytes.length > 8) return { kind: 'absent' };
      return jsonOf(String(BigInt.asIntN(8 * bytes.length, BigInt(`0x${hexOf(bytes, '')}`))));
    }
    default: {
      const name = owner.slice('record.'.length);
      const known = (['time', 'topic', 'partition', 'offset', 'schema', 'schema_id'] as const).find(
        (one) => one === name,
      );
      return known === undefined ? { kind: 'not a path' } : plain(record[known]);
    }
  }
}

export function headerValue({ value }: NonNullable<SearchRecord['headers']>[number]): Json | BytesValue {
  if (value === null) return jsonOf('null');
  if (value.kind !== 'raw')
    return jsonOf(value.kind.endsWith('int') ? String(value.value) : JSON.stringify(value.value));
  const stored = bytesOf(String(value.value), false);
  return stored.text === undefined ? stored : jsonOf(JSON.stringify(stored.text));
}

/** Returns the stored payload or key, or its start, if the record came with it. */
export function storedBytes(record: SearchRecord, member: 'payload_base64' | 'key'): BytesValue | undefined {
  const [whole, start] = [record[member], record.cut?.[member]?.slice(1)];
  if (typeof whole === 'string') return bytesOf(whole, false);
  return start === undefined ? undefined : bytesOf(start.slice(0, start.length - (start.length % 4)), true);
}

function bytesOf(base64: string, isCut: boolean): BytesValue {
  const bytes = Uint8Array.fromBase64(base64);
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  const text = unlessThrown(() => decoder.decode(bytes, { stream: isCut }));
  return { kind: 'bytes', bytes, text: text?.includes('\0') ? undefined : text, isCut };
}

export function hexOf(bytes: Uint8Array, gap: string = ' '): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(gap);
}

/** A value for a spreadsheet: a string without its quotes, other JSON as it is, and bytes as text or else as `0x…`. */
export function plainText(value: ShownValue): string | undefined {
  if (value.kind === 'bytes') return value.text ?? `0x${hexOf(value.bytes, '')}`;
  if (value.kind !== 'json') return undefined;
  return typeOf(value) === 'string' && !value.isCut ? (JSON.parse(value.text) as string) : value.text;
}

/** Returns the most readable way to test a record's key, as `POST /v1/fields` chooses it. */
export function keyPath(record: SearchRecord): ValuePath {
  const { key_json: json } = record;
  const bytes = keyBytes(record);
  // A Kafka Streams windowed key is the text followed by the window's time, whose first byte is 0.
  const isWindowedText = json?.[0] === '"' && new TextDecoder().decode(bytes).startsWith(`${JSON.parse(json)}\0`);
  if (json !== undefined && !isWindowedText)
    return { owner: /^ *\{/.test(json) ? 'record.key' : 'decoded(record.key)', steps: [] };
  const isInteger = bytes[0] === 0 && (bytes.length === 4 || bytes.length === 8);
  return { owner: isInteger ? 'bigEndian(record.key)' : 'record.key', steps: [] };
}

/** Returns no bytes if the key is truncated or missing. */
function keyBytes({ key, key_text: text }: SearchRecord): Uint8Array {
  return typeof key === 'string' ? bytesOf(key, false).bytes : new TextEncoder().encode(text);
}

/** Returns the path of the data if the value at `path` is Kafka Connect's envelope. */
export function dataPath(record: SearchRecord, path: ValuePath): ValuePath | undefined {
  const value = valueAt(record, path);
  return value.kind === 'json' && envelopeData(value) ? { ...path, steps: ['payload'] } : undefined;
}
