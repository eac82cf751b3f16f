/** Runs the record rewriter on Kafka's records, with the kernel and without. The registry has one schema. */
import type { WriterSchema } from '../../../src/engine/codec/codecs.js';
import { decodeJson } from '../../../src/engine/codec/json/decode.js';
import type { FoundSchema, SchemaReference } from '../../../src/engine/codec/schema-source.js';
import { deepStrictEqual } from 'node:assert';
import { MARK_KEY_LAST, MARK_ODD_HEADERS, RECORD_KEY_HEADER } from '../../../src/core/record/record-marks.js';
import { NO_REASON, REASON_NAMES, UNKNOWN_SCHEMA } from '../../../src/core/record/verdict.js';
import { Hasher } from '../../../src/engine/rewrite/hash.js';
import { RecordRewriter } from '../../../src/engine/rewrite/record-rewriter.js';
import { pathsOf, rulesOf } from '../../../src/engine/scan/plan/field-lists.js';
import { Frame } from '../../../src/engine/segment/frame.js';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { PLAIN_HEADER_BYTES, PLAIN_MARKS_AT, PlainFrameReader } from '../../../src/engine/segment/plain-frame.js';
import { loweredIn } from '../filter/languages.js';
import { newKernel } from '../kernel.js';
import { beginWatched, endWatched } from '../watchdog.js';
import { LIMITS } from './binary-rewriting.js';
import { DEEP, EVERY, HASH_SECRET, type Lists, type Steps } from './obvious-rewriter.js';

const SCHEMA_ID = 7;

const kernel = newKernel();

/** Names the JSON Schema. */
export const PREFIX = Buffer.of(0, 0, 0, 0, SCHEMA_ID);

/** Names the schema in Glue. */
export const GLUE_ID = 'ad5dc227-49be-4dbe-acc8-eadc2fffae27';

export interface KafkaRecord {
  readonly payload: Buffer;
  readonly headers: readonly [string, Buffer][];
  readonly key: Buffer | null;
}

export type Rewrite = (stored: KafkaRecord) => KafkaRecord | string;

export type AnySchema = Pick<FoundSchema<WriterSchema>, 'schema' | 'jsonSchema'>;

/** Each path's first step is `payload`, `headers` or `record.key`. The function returns a record or a fault's reason. */
export function recordRewriting(lists: Lists, jsonSchema = '{}', references: readonly SchemaReference[] = []): Rewrite {
  return rewritingWith('confluent', { schema: null, jsonSchema: { text: jsonSchema, references } }, lists);
}

/** The same with any schema, in either kind of registry. */
export function rewritingWith(
  registry: 'confluent' | 'glue',
  schema: AnySchema,
  { keep = [], hide = [], hash = [] }: Lists,
  codec: 'auto' | 'json' = 'auto',
): Rewrite {
  const textOf = ([part, ...steps]: Steps): string =>
    part + steps.map((step) => (step === EVERY ? '.*' : step === DEEP ? '.**' : `[${JSON.stringify(step)}]`)).join('');
  const isGlue = registry === 'glue';
  const found = { id: isGlue ? undefined : SCHEMA_ID, ...schema };
  const rewriter = new RecordRewriter({
    rules: rulesOf(pathsOf({ keep: keep.map(textOf), hide: hide.map(textOf), hash: hash.map(textOf) })),
    filter: loweredIn('cel', 'true', { codec }),
    finder: {
      options: { hasRegistry: true, isGlue, idBytes: 4, origin: '' },
      named: (name) => (name === (isGlue ? `glue:${GLUE_ID}` : SCHEMA_ID) ? found : UNKNOWN_SCHEMA),
      localIds: () => [],
    },
    limits: LIMITS,
    hasher: new Hasher(Buffer.from(HASH_SECRET)),
    kernel,
  });
  const resultOf = (bytes: Uint8Array, frame: Frame): Buffer | string => {
    const reason = rewriter.rewrite(bytes, frame);
    return reason === NO_REASON
      ? Buffer.from(rewriter.bytes.subarray(0, rewriter.frame.frameEnd))
      : REASON_NAMES[reason]!;
  };
  return (stored) => {
    const bytes = encoded(stored);
    beginWatched('the record rewriter', bytes);
    try {
      const result = resultOf(bytes, frameOf(bytes));
      kernel.readBuffer.set(bytes);
      deepStrictEqual(resultOf(kernel.readBuffer, frameOf(bytes)), result, `the kernel changes ${stored.payload}`);
      return typeof result === 'string' ? result : decoded(result);
    } finally {
      endWatched();
    }
  };
}

/** As the decoder says, but a number may be too large for a double. It is sound JSON, and the rewriter only copies it. */
export function isJson(bytes: Uint8Array): boolean {
  const text = Buffer.from(bytes).toString('latin1');
  const smaller = text.replaceAll(/(?<=\de\+?)\d{3,}/gi, (digits) => '0'.repeat(digits.length));
  return decodeJson(Buffer.from(smaller, 'latin1'), { ...LIMITS, isLenientJson: true }).ok;
}

export function encoded({ payload, headers, key }: KafkaRecord): Buffer {
  const entries = key === null ? headers : [...headers, [RECORD_KEY_HEADER, key] as const];
  const block = encodeHeaders(
    // The reader of Kafka's batches turns the content type into a number.
    entries.map(([name, value]) => ({
      key: name,
      value: name === 'agdx.ct' ? { kind: 'u8', value: Number(value) } : { kind: 'raw', value },
    })),
    true,
  );
  const head = Buffer.alloc(PLAIN_HEADER_BYTES);
  head.writeUInt32LE(block.length, 48);
  head.writeUInt32LE(payload.length, 52);
  head.writeUInt32LE(MARK_ODD_HEADERS | (key === null ? 0 : MARK_KEY_LAST), PLAIN_MARKS_AT);
  return Buffer.concat([head, payload, block]);
}

export function decoded(bytes: Buffer): KafkaRecord {
  const { payloadStart, payloadEnd, headersEnd, marks } = frameOf(bytes);
  let at = payloadEnd;
  const field = (): Buffer => bytes.subarray(at + 5, (at += 5 + bytes.readUInt32LE(at + 1)));
  const headers: [string, Buffer][] = [];
  for (let left = headersEnd - at; left > 0; left = headersEnd - at) headers.push([String(field()), field()]);
  for (const header of headers) if (header[0] === 'agdx.ct') header[1] = Buffer.from(String(header[1][0]));
  const key = (marks & MARK_KEY_LAST) === 0 ? null : headers.pop()![1];
  return { payload: bytes.subarray(payloadStart, payloadEnd), headers, key };
}

export function frameOf(bytes: Buffer): Frame {
  const frame = new Frame();
  new PlainFrameReader().read(bytes, 0, bytes.length, bytes.length, frame);
  return frame;
}
