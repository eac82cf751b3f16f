/**
 * Guesses what a file is if it isn't a log, to make the error message useful. Users often pick the wrong file in a
 * folder, or one that was compressed or encrypted.
 */
import type { SegmentHead } from './head.js';
import { laterKafkaMagic } from './kafka/recognise.js';

/** Files that begin with certain bytes, given in hexadecimal. */
const BEGINNINGS: readonly (readonly [hex: string, what: string])[] = [
  ['1f8b', 'it is compressed with gzip; decompress it first.'],
  ['28b52ffd', 'it is compressed with zstd; decompress it first.'],
  ['04224d18', 'it is compressed with lz4; decompress it first.'],
  ['82534e41505059', "it is compressed with Snappy, in xerial's framing; decompress it first."],
  ['ff060000734e61507059', 'it is compressed with Snappy; decompress it first.'],
  ['425a68', 'it is compressed with bzip2; decompress it first.'],
  ['fd377a585a00', 'it is compressed with xz; decompress it first.'],
  ['504b0304', 'it is a zip archive; extract it first.'],
  ['50415231', 'it is a Parquet file, which DuckDB can search.'],
  ['4f626a01', 'it is an Avro container file, which winnow grep reads.'],
  ['1e7b', 'it is a JSON sequence (RFC 7464), which winnow grep reads.'],
  ['4f5243', 'it is an ORC file.'],
  ['53514c69746520666f726d6174203300', 'it is an SQLite database.'],
  ['53616c7465645f5f', 'it is encrypted with OpenSSL.'],
  ['6167652d656e6372797074696f6e2e6f7267', 'it is encrypted with age.'],
  ['fffe0000', 'it is text in UTF-32; save it as UTF-8.'],
  ['fffe', 'it is text in UTF-16; save it as UTF-8.'],
  ['feff', 'it is text in UTF-16; save it as UTF-8.'],
];

/**
 * A file looks random if its first 1,024 bytes have at least 235 distinct values. Random bytes have 251 on average, and
 * hardly ever fewer than 235. Text and numbers have far fewer.
 */
const RANDOM_SAMPLE_BYTES = 1024;
const RANDOM_VALUES_MIN = 235;

const TAR_MAGIC_AT = 257;

const AFTER_ZEROS = 'Zeros are skipped only before lines of text, and only by commands such as winnow grep.';

/**
 * True if the file starts with the magic number of another format. Magic numbers of two bytes don't count, because they
 * could match by chance.
 */
export function isOfOtherKind({ bytes }: SegmentHead): boolean {
  const hex = Buffer.from(bytes.subarray(0, 32)).toString('hex');
  return BEGINNINGS.some(([beginning]) => beginning.length > 4 && hex.startsWith(beginning));
}

/** What a file seems to be, as the end of a sentence. */
export function describeUnknown(head: SegmentHead): string {
  const { bytes } = head;
  const hex = Buffer.from(bytes.subarray(0, 32)).toString('hex');
  const known = BEGINNINGS.find(([beginning]) => hex.startsWith(beginning));
  if (known !== undefined) return known[1];
  if (Buffer.from(bytes.subarray(TAR_MAGIC_AT, TAR_MAGIC_AT + 5)).toString() === 'ustar')
    return 'it is a tar archive; extract it first.';
  if (bytes.every((byte) => byte === 0))
    return `it begins with nothing but zeros, like a preallocated file that is still empty. ${AFTER_ZEROS}`;
  // Every other byte of ASCII text is zero.
  if (/^(00)?((0[9ad]|[2-7].)00){5}/.test(hex)) {
    const encoding = hex.startsWith('00') ? 'UTF-16BE' : 'UTF-16LE';
    return `it seems to be UTF-16 without a byte order mark; convert it with iconv -f ${encoding} -t UTF-8.`;
  }
  if (/^0+$/.test(hex)) return `it begins with zeros. ${AFTER_ZEROS}`;
  const magic = laterKafkaMagic(head);
  if (magic !== undefined) return `it looks like Kafka's batches of magic ${magic}, which a newer version writes.`;
  if (new Set(bytes.subarray(0, RANDOM_SAMPLE_BYTES)).size >= RANDOM_VALUES_MIN) {
    return 'its bytes look random, as those of encrypted files do.';
  }
  return 'its first bytes fit none of the known formats.';
}
