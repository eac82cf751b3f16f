/** A hash table that looks up a field name by its UTF-8 bytes in a record, without allocating a string. */

export interface TableName {
  readonly name: string;
  /** If true, `name` is in lower case, and matches in any ASCII letter case. */
  readonly ignoresCase: boolean;
}

interface Link {
  readonly utf8: Uint8Array;
  readonly entry: TableName;
  readonly next: Link | null;
}

export class NameTable {
  private readonly buckets: (Link | null)[];
  /** `hash >>> shift` is the bucket index. At most half of the buckets are in use. */
  private readonly shift: number;
  /** Has a bit set for each name's byte length, modulo 32, so most misses are rejected without hashing. */
  private lengthBits = 0;

  constructor(entries: readonly TableName[]) {
    this.shift = Math.clz32(entries.length) - 1;
    this.buckets = Array.from({ length: 2 ** (32 - this.shift) }, () => null);
    for (const entry of entries.toReversed()) {
      const utf8 = new TextEncoder().encode(entry.name);
      const bucket = hashOf(utf8, 0, utf8.length) >>> this.shift;
      this.buckets[bucket] = { utf8, entry, next: this.buckets[bucket] ?? null };
      this.lengthBits |= 1 << utf8.length;
    }
  }

  /** Returns the first entry with the name at `start`…`end`. */
  find(bytes: Uint8Array, start: number, end: number): TableName | undefined {
    if (((this.lengthBits >> (end - start)) & 1) === 0) return undefined;
    for (let link = this.buckets[hashOf(bytes, start, end) >>> this.shift]; link; link = link.next)
      if (link.utf8.length === end - start && isAt(link.utf8, link.entry.ignoresCase, bytes, start)) return link.entry;
    return undefined;
  }
}

/** A case-insensitive hash. Its high bits are the best mixed. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ (bytes[at]! | 0x20), 0x9e37_79b1);
  return hash;
}

function isAt(name: Uint8Array, ignoresCase: boolean, bytes: Uint8Array, start: number): boolean {
  for (let at = 0; at < name.length; at++) {
    const byte = bytes[start + at]!;
    const isUpperCase = byte >= 0x41 && byte <= 0x5a;
    if ((ignoresCase && isUpperCase ? byte | 0x20 : byte) !== name[at]) return false;
  }
  return true;
}
