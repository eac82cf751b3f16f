/**
 * A record's *payload format* is what decides how its payload is read: the headers that name a codec or a schema, a prefix
 * such as Confluent's, and the byte after that. Records with the same payload format have the same probes, which are
 * the byte patterns that the prefilter searches for.
 */
import type { EncryptedFields } from '../../../codec/schema-source.js';
import { GLUE_MARK, isLikelyGlueFrame } from '../../../../core/record/glue-frame.js';
import type { FamilySchema } from '../deps.js';
import type { Encoding } from './probes.js';

export interface PayloadFormat {
  readonly encoding: Encoding;
  /** The writer's schema and the reader's, for Avro and Protobuf. */
  readonly schema?: FamilySchema;
  readonly reader?: FamilySchema | undefined;
  readonly encrypted?: EncryptedFields | null;
  /** Where the prefix ends in the record's bytes. */
  readonly datumStart: number;
  /** Indexed by byte value: true if a payload with that byte after the prefix has this format. */
  readonly allows: readonly boolean[];
}

function bytesWhere(pattern: RegExp): boolean[] {
  return Array.from({ length: 256 }, (_, byte) => pattern.test(String.fromCharCode(byte)));
}

/* oxlint-disable no-control-regex */
export const ANY_BYTE = bytesWhere(/./s);
export const CONTAINER_START = bytesWhere(/[[{]/);
/** JSON may begin with a byte order mark, whose first byte is 0xef. */
export const NO_JSON_OBJECT = bytesWhere(/[^{ \t\r\n\xef]/);
export const NO_PREFIX = bytesWhere(/[^\0\x01\x03\xc3]/);
/** For `auto`, which also tries JSON. Numbers, `true`, `false` and `null` are allowed, as they hold no string. */
export const NEITHER_PREFIX_NOR_JSON = bytesWhere(/[^\0\x01\x03\xc3[{" \t\r\n\xef]/);

/**
 * True if the payload that ends at `end` has this format. The kernel checks only `allows`, so it never skips a payload
 * that starts with AWS Glue's marker byte. Here such a payload has the format unless it looks like a Glue frame.
 */
export function hasFormat({ allows, datumStart }: PayloadFormat, bytes: Uint8Array, end: number): boolean {
  if (datumStart >= end) return false;
  const first = bytes[datumStart]!;
  if (first !== GLUE_MARK || (allows !== NO_PREFIX && allows !== NEITHER_PREFIX_NOR_JSON)) return allows[first]!;
  return !isLikelyGlueFrame(bytes, datumStart, end);
}
