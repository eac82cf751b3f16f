/**
 * Finds where each datum ends in a block of an Avro container file. It reads only what determines a length. The
 * decoders validate each datum afterwards.
 */
import type { AvroType } from './schema.js';
import { type UniformType, uniformTypeOf } from './uniform-types.js';

/** Bounds the recursion. The decoders later reject single datums at a far lower depth. */
const DEPTH_MAX = 1000;
/** Values can take no bytes, so the block's length doesn't bound the work. This many take a few seconds. */
const VALUES_MAX = 2 ** 28;

/**
 * End positions cached from the first pass. Later ones are computed again, since a block can hold 64 million datums.
 */
const ENDS_KEPT = 2 ** 16;

/** Returns undefined unless exactly `count` datums of `root` fill `bytes`. */
export function datumEnds(root: AvroType, bytes: Uint8Array, count: number): Iterable<number> | undefined {
  if (count < 0 || count > VALUES_MAX) return undefined;
  const type = uniformTypeOf(root);
  const cursor = new SkippingCursor(bytes, 0);
  const kept: number[] = [];
  for (let index = 0; index < count; index++) {
    if (!cursor.skip(type, 0)) return undefined;
    if (index < ENDS_KEPT) kept.push(cursor.at);
  }
  function* all(): Generator<number> {
    yield* kept;
    const rest = new SkippingCursor(bytes, kept.at(-1)!);
    for (let index = kept.length; index < count && rest.skip(type, 0); index++) yield rest.at;
  }
  if (cursor.at !== bytes.length) return undefined;
  return count === kept.length ? kept : all();
}

class SkippingCursor {
  at: number;
  private readonly bytes: Uint8Array;
  private values = 0;

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes;
    this.at = at;
  }

  /** Returns false if the bytes don't fit the type. */
  skip(type: UniformType | undefined, depth: number): boolean {
    if (type === undefined || depth > DEPTH_MAX || ++this.values > VALUES_MAX) return false;
    if (type.size >= 0) return this.pass(type.size);
    const { kind, children } = type;
    switch (kind) {
      case 'string':
      case 'bytes':
        return this.pass(this.long());
      case 'union':
        return this.skip(children[this.long()], depth + 1);
      case 'record':
        for (let field = 0; field < children.length; field++) if (!this.skip(children[field], depth + 1)) return false;
        return true;
      case 'array':
      case 'map':
        for (let items = this.long(); items !== 0; items = this.long()) {
          // A negative count is followed by the length of its items.
          if (items < 0 && !this.pass(this.long())) return false;
          for (; items > 0; items--)
            if ((kind === 'map' && !this.pass(this.long())) || !this.skip(children[0], depth + 1)) return false;
        }
        return this.pass(0);
      default:
        this.long();
        return this.pass(0);
    }
  }

  private pass(length: number): boolean {
    return length >= 0 && (this.at += length) <= this.bytes.length;
  }

  /** Inexact beyond 2^53, where no length is valid. PERF: V8 computes the first three bytes without doubles. */
  private long(): number {
    let zigzag = 0;
    for (let shift = 0; shift < 21; shift += 7) {
      const byte = this.bytes[this.at++] ?? 0;
      zigzag |= (byte & 0x7f) << shift;
      if (byte < 0x80) return (zigzag >> 1) ^ -(zigzag & 1);
    }
    return this.wideLong(zigzag);
  }

  private wideLong(zigzag: number): number {
    for (let scale = 2 ** 21; scale < 2 ** 70; scale *= 128) {
      const byte = this.bytes[this.at++] ?? 0;
      zigzag += (byte & 0x7f) * scale;
      if (byte < 0x80) break;
    }
    return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
  }
}
