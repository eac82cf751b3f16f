/** Codecs that an application has to bring, because kafkajs has only gzip. */
import { decompress, init } from '@bokuweb/zstd-wasm';
import { uncompressSync } from 'snappy';

export { decompressFrameSync as fromLz4 } from 'lz4-napi';

await init();

export function fromZstd(bytes: Buffer): Buffer {
  return Buffer.from(decompress(bytes));
}

/** Reads a raw block, or Java's framing: a header of 16 bytes, then blocks that each follow their length. */
export function fromSnappy(bytes: Buffer): Buffer {
  if (bytes.toString('latin1', 0, 7) !== '\x82SNAPPY') return uncompressSync(bytes) as Buffer;
  const blocks: Buffer[] = [];
  for (let at = 16; at < bytes.length; at += 4 + bytes.readInt32BE(at)) {
    blocks.push(uncompressSync(bytes.subarray(at + 4, at + 4 + bytes.readInt32BE(at))) as Buffer);
  }
  return Buffer.concat(blocks);
}
