/**
 * Reads the record of `POST /v1/filters/test` from its JSON text, keeping 64-bit numbers exact.
 *
 * The record has `payload` or `payload_text`, and `headers` or `header_block`; all are optional. A null payload is a
 * tombstone. `headers` is a list of `{key, value: {kind, value} | null}` and is used as given. A `header_block` is
 * decoded like a stored one, as far as the filter needs it. It may also have `key` or `key_text`, `topic`, `partition`,
 * `offset` and `timestamp`. Every refusal points below `/record`.
 */
import { readJson } from '../../../core/json/exact-json.js';
import { refuse } from '../../../core/error-codes.js';
import {
  bytesOf,
  contentOf,
  headerOf,
  headersIn,
  integerOf,
  type Members,
  members,
  U64_MAX,
} from '../../../core/record/given-record.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import { NumberedMembers } from '../../../core/json/numbered-members.js';
import { plainJson } from '../../../core/json/plain-json.js';
import type { EvaluatedRecord } from '../../filter/reference/record-values.js';
import { RECORD_KEY_HEADER } from '../../../core/record/record-marks.js';
import { type SuspectMember, UnencodedText } from '../../../core/record/unencoded-text.js';
import { storedHeaders } from '../preview/explained-record.js';

const ROOT = '/record';

/** The record to evaluate. Throws `invalid_request` with `field`. */
export function readTestRecord(text: string): EvaluatedRecord & { readonly doubted: readonly SuspectMember[] } {
  const document = readJson(text);
  const numbered = new NumberedMembers();
  const plain = plainJson(document, document.root, (_, node) => void numbered.countIn(node), ROOT);
  const record = members(plain, ROOT, [
    'payload',
    'payload_text',
    'headers',
    'header_block',
    'key',
    'key_text',
    'topic',
    'partition',
    'offset',
    'timestamp',
  ]);
  const payload = bytesIn(record, 'payload');
  const { headers, headerValues } = headersOf(record);
  const key = bytesIn(record, 'key');
  const micros = countOf(record, 'timestamp', U64_MAX) ?? 0n;
  const partition = countOf(record, 'partition', 2n ** 32n - 1n);
  const { topic } = record;
  if (topic !== undefined && typeof topic !== 'string')
    refuse('invalid_request', '`topic` must be a string.', { field: `${ROOT}/topic` });
  const unencoded = new UnencodedText();
  unencoded.note(record);
  return {
    doubted: unencoded.doubted,
    payload: payload === undefined ? new Uint8Array(0) : payload,
    headers(need) {
      const found = headers(need);
      // As in a Kafka log, filters see the key as a header too.
      return found && key ? new Map(found).set(RECORD_KEY_HEADER, { kind: 'raw', value: key }) : found;
    },
    headerValues,
    key,
    topic,
    ...(partition === undefined ? {} : { partition: Number(partition) }),
    offset: countOf(record, 'offset', BigInt(OFFSET_MAX)),
    timeNanos: micros === 0n ? undefined : micros * 1000n,
  };
}

function bytesIn(record: Members, name: 'payload' | 'key'): Uint8Array | null | undefined {
  const content = contentOf(record, ROOT, name, `${name}_text`);
  return typeof content === 'string' ? Buffer.from(content) : content;
}

function countOf(record: Members, name: 'partition' | 'offset' | 'timestamp', max: bigint): bigint | undefined {
  return record[name] === undefined ? undefined : integerOf(record[name], 0n, max, `${ROOT}/${name}`, name);
}

function headersOf({
  headers,
  header_block: block,
}: Members): Required<Pick<EvaluatedRecord, 'headers' | 'headerValues'>> {
  if (headers !== undefined && block !== undefined) {
    refuse('invalid_request', 'The record has both `headers` and `header_block`. Remove one of them.', {
      field: `${ROOT}/header_block`,
    });
  }
  if (block !== undefined) {
    const bytes = bytesOf(block, `${ROOT}/header_block`);
    return storedHeaders(bytes, 0, bytes.length);
  }
  const given = headersIn({ headers }, ROOT).map((entry, i) => {
    const field = `${ROOT}/headers/${i}`;
    return headerOf(members(entry, field, ['key', 'value']), field);
  });
  // The last entry of a repeated key counts.
  return { headers: () => new Map(given), headerValues: () => given.map(([, value]) => value) };
}
