/**
 * Finds the schema of a payload and decodes it, following docs/contract/schema-payloads.md step by step. It shares no
 * code with the program's reader of prefixes, so that tests can compare the two.
 */
import type { Decoded, SchemaDecoder } from '../../codec/value.js';
import type { DecoderLimits } from '../../codec/walker.js';
import { type HeaderValue, SCHEMA_ID_MAX } from '../../core/record/header-value.js';
import { SCHEMA_DEPTH_MAX } from '../../core/limits/limits.js';
import {
  MALFORMED,
  MISSING_SCHEMA,
  type Reason,
  SCHEMA_MISMATCH,
  SCHEMA_NOT_ALLOWED,
  TOO_DEEP,
  TOO_LARGE,
  UNKNOWN_SCHEMA,
} from '../../core/record/verdict.js';
import type { LoweredFilter } from '../ir.js';

/** `decoders` has one for each of the filter's schema ids. */
interface SchemaReading {
  readonly filter: LoweredFilter;
  readonly decoders: ReadonlyMap<number, SchemaDecoder>;
  readonly limits: DecoderLimits;
}

const STRICT_RULE =
  'the payload has a schema prefix, which the stricter rules of laser do not allow; cel and iii read it';

/** `header` is the record's `agdx.sid`. */
export function decodeBySchema(payload: Uint8Array, header: HeaderValue | undefined, reading: SchemaReading): Decoded {
  if (payload.length > reading.limits.maxPayloadBytes) return failure(TOO_LARGE);
  const bare = byHeader(payload, header, reading);
  if (bare.ok || bare.reason === SCHEMA_NOT_ALLOWED || bare.reason === SCHEMA_MISMATCH) return bare;
  const framed = byPrefix(payload, reading);
  if (reading.filter.isLenient !== true) return framed.ok ? failure(bare.reason, STRICT_RULE) : bare;
  if (framed.ok || bare.reason === MISSING_SCHEMA) return framed;
  return framed.reason === TOO_LARGE || framed.reason === TOO_DEEP ? framed : bare;
}

function byHeader(payload: Uint8Array, header: HeaderValue | undefined, reading: SchemaReading): Decoded {
  const { filter, decoders, limits } = reading;
  if (header?.kind !== 'uint' || header.value > SCHEMA_ID_MAX) return failure(MISSING_SCHEMA);
  const id = Number(header.value);
  if (!filter.schemaRefs.includes(id)) return failure(SCHEMA_NOT_ALLOWED);
  const { family, decode } = decoders.get(id)!;
  return family === filter.codec ? decode(payload, limits) : failure(SCHEMA_MISMATCH);
}

function byPrefix(payload: Uint8Array, { filter, decoders, limits }: SchemaReading): Decoded {
  if (filter.codec === 'avro' && payload.length >= 10 && payload[0] === 0xc3 && payload[1] === 1) {
    const named = filter.schemaRefs
      .map((id) => decoders.get(id)!)
      .find(({ fingerprint }) => fingerprint?.().every((byte, at) => byte === payload[2 + at]));
    if (named === undefined)
      return failure(UNKNOWN_SCHEMA, 'no schema in schema_refs has the fingerprint in the prefix');
    return named.decode(payload.subarray(10), limits);
  }
  if (payload.length < 5 || payload[0] !== 0) return failure(MISSING_SCHEMA);
  const id = new DataView(payload.buffer, payload.byteOffset).getUint32(1);
  if (!filter.schemaRefs.includes(id))
    return failure(UNKNOWN_SCHEMA, `the prefix names schema ${id}, which is not in schema_refs`);
  const { family, decode, messageAt } = decoders.get(id)!;
  if (family !== filter.codec) return failure(SCHEMA_MISMATCH);
  if (family === 'avro') return decode(payload.subarray(5), limits);
  const read = readIndexes(payload.subarray(5));
  if (read === undefined) return failure(MALFORMED, 'byte 6: expected the message indexes of the prefix');
  return (
    messageAt?.(read.indexes)?.(read.rest, limits) ??
    failure(UNKNOWN_SCHEMA, `schema ${id} has no readable message at the indexes [${read.indexes.join(', ')}]`)
  );
}

/** Reads a count and that many indexes. Each is a zigzag varint of up to five bytes, and not negative. */
function readIndexes(bytes: Uint8Array): { indexes: number[]; rest: Uint8Array } | undefined {
  const numbers: number[] = [];
  let rest = bytes;
  do {
    const length = rest.subarray(0, 5).findIndex((byte) => byte < 0x80) + 1;
    const zigzag = rest.subarray(0, length).reduceRight((sum, byte) => sum * 128 + (byte % 128), 0);
    numbers.push(zigzag / 2);
    if (length === 0 || zigzag % 2 === 1 || numbers[0]! > SCHEMA_DEPTH_MAX) return undefined;
    rest = rest.subarray(length);
  } while (numbers.length <= numbers[0]!);
  return { indexes: numbers.length === 1 ? [0] : numbers.slice(1), rest };
}

function failure(reason: Reason, detail?: string): Decoded {
  return { ok: false, reason, ...(detail === undefined ? {} : { detail }) };
}
