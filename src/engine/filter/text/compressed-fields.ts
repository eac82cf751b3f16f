/**
 * Lets `search` look into fields of bytes that are compressed (docs/contract/typed-values.md "Compressed payloads").
 */
import type { RecordDecoders } from '../../codec/schema-decoders.js';
import { compressionOf } from '../../../core/record/compression.js';
import type { SoughtText } from './sought-text.js';

/** Decompressing even a few bytes takes some 20 µs, and one payload can hold 50,000 such fields. */
const FIELDS_MAX = 64;

/**
 * Takes all of a record's fields for which `isCompressedField` is true. They share `bytesMax` equally, so their order
 * doesn't matter. Returns whether one has the text, or a message that says why that is unknown.
 */
export function isInCompressed(
  sought: SoughtText,
  fields: readonly Uint8Array[],
  unpack: RecordDecoders['unpack'],
  bytesMax: number,
): boolean | string {
  if (fields.length > FIELDS_MAX) return `more than ${FIELDS_MAX} fields of bytes are compressed`;
  const share = Math.ceil(bytesMax / fields.length);
  let failed: string | undefined;
  for (const field of fields) {
    const content = unpack?.(field, share);
    if (content instanceof Uint8Array) {
      if (sought.isInBytes(content)) return true;
      continue;
    }
    const name = compressionOf(field, 0, field.length)!;
    // One in 16,384 hashes begins like zlib. So a zlib failure only counts if the output exceeded the size limit.
    if (name !== 'zlib' || content?.cause === 'compressed') failed ??= name;
  }
  return failed !== undefined && `a field of bytes has ${failed} that can't be decompressed`;
}
