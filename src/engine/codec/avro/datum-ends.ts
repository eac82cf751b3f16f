/**
 * Finds where each datum ends in a block of an Avro container file. It reads only what determines a length. The
 * decoders validate each datum afterwards.
 */
import type { AvroType } from './schema.js';

/** Bounds the recursion. The decoders later reject single datums at a far lower depth. */
const DEPTH_MAX = 1000;
/** Values can take no bytes, so the block's length doesn't bound the work. This many take a few seconds. */
const VALUES_MAX = 2 ** 28;

/**
 * End positions cached from the first pass. Later ones are computed again, since a block can hold 64 million datums.
 */
const ENDS_KEPT = 2 ** 16;

const FIXED_BYTES: Partial<Record<AvroType['kind'], number>> = { null: 0, boolean: 1, float: 4, double: 8 };

/** Returns undefined unless exactly `count` datums of `root` fill `bytes`. */
export function datumEnds(root: AvroType, bytes: Uint8Array, count: number): Iterable<number> | undefined {
  let at = 0;
  let values = 0;
  /** Inexact beyond 2^53, where no length is valid. */
  const long = (): number => {
    let zigzag = 0;
    for (let scale = 1; scale < 2 ** 70; scale *= 128) {
      const byte = bytes[at++] ?? 0;
      zigzag += (byte & 0x7f) * scale;
      if (byte < 0x80) break;
    }
    return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
  };
  const pass = (length: number): boolean => length >= 0 && (at += length) <= bytes.length;
  const skip = (type: AvroType | undefined, depth: number): boolean => {
    if (type === undefined || depth > DEPTH_MAX || ++values > VALUES_MAX) return false;
    switch (type.kind) {
      case 'int':
      case 'long':
      case 'enum':
        long();
        return at <= bytes.length;
      case 'bytes':
      case 'string':
        return pass(long());
      case 'union':
        return skip(type.branches[long()], depth + 1);
      case 'record':
        for (const field of type.fields) if (!skip(field.type, depth + 1)) return false;
        return true;
      case 'array':
      case 'map':
        for (let items = long(); items !== 0; items = long()) {
          // A negative count is followed by the length of its items.
          if (items < 0 && !pass(long())) return false;
          for (; items > 0; items--) {
            if (type.kind === 'map' && !pass(long())) return false;
            if (!skip(type.kind === 'map' ? type.values : type.items, depth + 1)) return false;
          }
        }
        return at <= bytes.length;
      default:
        return pass(type.kind === 'fixed' ? type.size : FIXED_BYTES[type.kind]!);
    }
  };
  if (count < 0 || count > VALUES_MAX) return undefined;
  const kept: number[] = [];
  for (let index = 0; index < count; index++) {
    if (!skip(root, 0)) return undefined;
    if (index < ENDS_KEPT) kept.push(at);
  }
  function* all(): Generator<number> {
    yield* kept;
    [at, values] = [kept.at(-1)!, 0];
    for (let index = kept.length; index < count && skip(root, 0); index++) yield at;
  }
  return at === bytes.length ? all() : undefined;
}
