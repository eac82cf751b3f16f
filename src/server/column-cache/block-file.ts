/**
 * The file of one block, named `SEGMENT_KEY-INDEX.block`. Numbers are little-endian.
 *
 *     0   "WNCOL", a zero byte, u16 version of this layout
 *     8   u32 CRC-32 of the release's version, a space, the file's name, and all bytes from 12 on
 *     12  u32 length of the origin
 *     16  the origin as JSON, then the block (`src/engine/scan/columns/block.ts`)
 *
 * So a file that is cut, changed, renamed or from another release is no block. That is why files need no `fsync`.
 */
import { constants, fstatSync, readSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { BlockName } from '../../engine/scan/columns/exchange.js';
import { BLOCK_BYTES_MAX } from './limits.js';
import { VERSION } from '../../core/version.js';
import { openDescriptor } from '../../core/open-descriptor.js';
import type { SegmentOrigin } from './origin.js';

const MAGIC = Buffer.from('WNCOL\0\x01\0', 'latin1');
const CHECKSUM_AT = 8;
const ORIGIN_LENGTH_AT = 12;
const ORIGIN_AT = 16;

export interface BlockFile {
  readonly origin: SegmentOrigin;
  readonly bytes: Uint8Array;
}

export function blockFileName({ segmentKey, index }: BlockName): string {
  return `${segmentKey}-${index}.block`;
}

/** The reverse of {@link blockFileName}. Returns undefined for any other name. */
export function blockNamed(fileName: string): BlockName | undefined {
  const parts = /^([0-9a-f]{32})-(0|[1-9]\d{0,9})\.block$/.exec(fileName);
  return parts === null ? undefined : { segmentKey: parts[1]!, index: Number(parts[2]) };
}

export function blockFileLength(blockLength: number, origin: SegmentOrigin): number {
  return ORIGIN_AT + Buffer.byteLength(JSON.stringify(origin)) + blockLength;
}

export function encodeBlockFile(name: BlockName, { origin, bytes }: BlockFile): Buffer {
  const file = Buffer.alloc(blockFileLength(bytes.length, origin));
  const originLength = file.write(JSON.stringify(origin), ORIGIN_AT);
  file.set(MAGIC);
  file.set(bytes, ORIGIN_AT + originLength);
  file.writeUInt32LE(originLength, ORIGIN_LENGTH_AT);
  file.writeUInt32LE(checksumOf(name, file), CHECKSUM_AT);
  return file;
}

/** Returns undefined if the file is missing, can't be read, or is odd in any way. */
export function readBlockFile(folder: string, name: BlockName): BlockFile | undefined {
  try {
    const file = readBounded(join(folder, blockFileName(name)));
    if (file === undefined || !MAGIC.equals(file.subarray(0, CHECKSUM_AT))) return undefined;
    if (file.readUInt32LE(CHECKSUM_AT) !== checksumOf(name, file)) return undefined;
    const blockAt = ORIGIN_AT + file.readUInt32LE(ORIGIN_LENGTH_AT);
    const origin = JSON.parse(file.toString('utf8', ORIGIN_AT, blockAt)) as SegmentOrigin;
    return { origin, bytes: new Uint8Array(file.buffer, file.byteOffset + blockAt, file.length - blockAt) };
  } catch {
    return undefined;
  }
}

function readBounded(path: string): Buffer | undefined {
  // Every slice of a first scan comes here, and an exception costs far more than this call.
  if (!existsSync(path)) return undefined;
  // Don't follow a link, and don't block on a pipe.
  using opened = openDescriptor(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  const { size } = fstatSync(opened.fd);
  if (size < ORIGIN_AT || size > BLOCK_BYTES_MAX) return undefined;
  const file = Buffer.allocUnsafeSlow(size);
  return readSync(opened.fd, file) === size ? file : undefined;
}

function checksumOf(name: BlockName, file: Buffer): number {
  return crc32(file.subarray(ORIGIN_LENGTH_AT), crc32(`${VERSION} ${blockFileName(name)}`));
}
