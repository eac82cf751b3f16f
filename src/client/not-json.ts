/**
 * Says what a payload looks like if it isn't JSON, and what to do (docs/contract/clients.md). The other clients have
 * the same rule, and all are tested against test/fixtures/not-json.json. No message quotes the payload.
 */
import { GLUE_HEAD_BYTES, GLUE_UUID_AT, isGlueFrame } from '../core/record/glue-frame.js';

export type PayloadLook = 'empty' | 'broken_json' | 'text' | 'confluent' | 'glue' | 'compressed' | 'bytes';

/** What `record.json()` throws: a `TypeError` if the payload isn't UTF-8, and otherwise a `SyntaxError`. */
export interface NotJsonError extends Error {
  readonly partitionId: number;
  readonly offset: number;
  readonly looksLike: PayloadLook;
}

const CONFLUENT_PREFIX_BYTES = 5;

/** How each format begins, in hexadecimal. */
const COMPRESSIONS = Object.entries({
  gzip: /^1f8b08/,
  zlib: /^78(01|5e|9c|da)/,
  zstd: /^28b52ffd/,
  lz4: /^04224d18/,
  snappy: /^82534e4150505900/,
});

/** An object, or a list with the start of a value. So `[INFO] started` is text. */
const JSON_START = /^[ \t\r\n]*(\{|\[[ \t\r\n]*[[{"\d-])/;

const DESERIALIZE =
  "Decode record.payload with that registry's deserializer. A search decodes it for you, if the service has the registry.";

/** Keeps the class and `code` of `cause`, by which programs tell invalid UTF-8 from invalid JSON syntax. */
export function notJsonError(
  { partitionId, offset, payload }: { partitionId: number; offset: number; payload: Uint8Array },
  cause: Error,
): NotJsonError {
  const isUtf8 = cause.name === 'SyntaxError';
  const [looksLike, says, advice] = classifyPayload(payload, isUtf8);
  const message = `Record ${offset} of partition ${partitionId} is not JSON. It ${says}. ${advice}`;
  const error = isUtf8 ? new SyntaxError(message, { cause }) : new TypeError(message, { cause });
  return Object.assign(error, 'code' in cause && { code: cause.code }, { partitionId, offset, looksLike });
}

function classifyPayload(payload: Uint8Array, isUtf8: boolean): [PayloadLook, says: string, advice: string] {
  if (payload.length === 0) return ['empty', 'is empty', 'Check record.payload.length before you parse it.'];
  if (isUtf8 && !payload.some(isControl)) {
    return JSON_START.test(new TextDecoder().decode(payload))
      ? ['broken_json', 'begins like JSON, but is malformed or cut off', 'Look at record.text(), and fix its producer.']
      : ['text', 'is text', 'Read it with record.text().'];
  }

  const head = Array.from(payload.subarray(0, GLUE_HEAD_BYTES), (byte) => byte.toString(16).padStart(2, '0')).join('');
  // Require an id above 0: no registry assigns 0, and a small big-endian 64-bit number also starts with zeros.
  const schemaId = Number.parseInt(head.slice(2, 2 * CONFLUENT_PREFIX_BYTES), 16);
  if (payload[0] === 0 && payload.length >= CONFLUENT_PREFIX_BYTES && schemaId > 0) {
    const says = `looks like Avro, Protobuf or JSON behind Confluent's prefix, with schema id ${schemaId}`;
    return ['confluent', says, DESERIALIZE];
  }
  if (isGlueFrame(payload, 0, payload.length)) {
    const version = head.slice(2 * GLUE_UUID_AT).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    const says = `looks like Avro, Protobuf or JSON in AWS Glue's frame, with schema version ${version}`;
    return ['glue', says, DESERIALIZE];
  }
  const [format] = COMPRESSIONS.find(([, start]) => start.test(head)) ?? [];
  if (format !== undefined)
    return ['compressed', `looks compressed with ${format}`, 'Decompress record.payload before you parse it.'];
  return ['bytes', 'is bytes that are not text', 'Decode record.payload in the format that its producer writes.'];
}

/** Of the control characters, text has only white space and the escape that begins a colour. */
function isControl(byte: number): boolean {
  return byte < 0x09 || (byte > 0x0d && byte < 0x1b);
}
