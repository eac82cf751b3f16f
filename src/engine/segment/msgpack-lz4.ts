/**
 * Unpacks what MessagePack-CSharp, the usual library for .NET, writes with its LZ4 option. Both forms are MessagePack
 * themselves. A size is a MessagePack integer, and says how many bytes its LZ4 block unpacks to.
 *
 *     Lz4Block        ext(99: size block)
 *     Lz4BlockArray   [ext(98: size…), bin(block)…]      the blocks are independent, and their contents are joined
 *
 * Invariant: no more than `bytesMax` bytes are reserved or written, whatever the sizes say.
 */
import { type Head, MsgpackReader } from '../../core/msgpack-reader.js';
import type { FrameFault } from './frame.js';
import { unpackBlock } from './kafka/lz4.js';
import type { UnpackedBytes } from './unpacked-bytes.js';

const DAMAGED = new Error('damaged LZ4 in MessagePack');

/** Takes a payload for which `isMsgpackLz4` is true. */
export function unpackMsgpackLz4(payload: Uint8Array, bytesMax: number, into: UnpackedBytes): FrameFault {
  try {
    return new WrapperReader(payload).unpack(bytesMax, into);
  } catch (thrown) {
    if (thrown === DAMAGED) return 'compressed';
    throw thrown;
  }
}

class WrapperReader extends MsgpackReader {
  unpack(bytesMax: number, into: UnpackedBytes): FrameFault {
    const first = this.head();
    const isList = first.is === 'list';
    if (isList) this.head();
    const sizes = new Uint32Array(isList ? Math.max(first.length - 1, 0) : 1).map(() => this.size(this.head()));
    const total = sizes.reduce((sum, size) => sum + size, 0);
    if (total > bytesMax) return 'unpacked_size';
    const output = into.reserve(total);
    let to = 0;
    for (const size of sizes) {
      const block = this.take(isList ? this.blockLength(this.head()) : this.bytes.length - this.at);
      if (unpackBlock(block, 0, block.length, output, to, to + size, to) !== to + size) this.reject();
      to += size;
    }
    if (this.at < this.bytes.length) this.reject();
    into.fill(output, total);
    return '';
  }

  protected reject(): never {
    throw DAMAGED;
  }

  private size(head: Head): number {
    const size = head.is === 'scalar' && typeof head.value === 'bigint' ? Number(head.value) : -1;
    return size >= 0 && size < 2 ** 31 ? size : this.reject();
  }

  private blockLength(head: Head): number {
    return head.is === 'bytes' ? head.length : this.reject();
  }
}
