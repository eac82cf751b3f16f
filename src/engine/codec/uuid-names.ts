/** Converts the 16-byte UUID of a record's schema to a `SchemaName` string, with a cache to avoid allocating. */
import { GUIDS_KEPT_MAX } from '../../core/limits/schema-limits.js';
import { UUID_BYTES } from '../../core/record/uuid.js';
import { isAt } from '../../core/record/is-at.js';
import { interned } from './schema-source.js';

interface Known {
  readonly bytes: Uint8Array;
  readonly name: string;
}

export class UuidNames {
  private readonly nameStart: string;
  /** The most recent UUID for each value of the last byte. Nearly every lookup hits this cache. */
  private readonly recent = Array.from<Known | undefined>({ length: 256 });
  private readonly byHash = new Map<number, Known>();

  constructor(nameStart: string) {
    this.nameStart = nameStart;
  }

  at(bytes: Uint8Array, start: number): string {
    const place = bytes[start + UUID_BYTES - 1]!;
    const known = this.recent[place];
    if (known !== undefined && isAt(known.bytes, bytes, start)) return known.name;
    return (this.recent[place] = this.find(bytes, start)).name;
  }

  private find(bytes: Uint8Array, start: number): Known {
    let hash = 0;
    for (let at = start; at < start + UUID_BYTES; at++) hash = (Math.imul(hash, 0x1_0003) + bytes[at]!) & 0x3fff_ffff;
    const known = this.byHash.get(hash);
    if (known !== undefined && isAt(known.bytes, bytes, start)) return known;
    const own = new Uint8Array(bytes.subarray(start, start + UUID_BYTES));
    const name = Buffer.from(own)
      .toString('hex')
      .replace(/^(.{8})(.{4})(.{4})(.{4})/, `${this.nameStart}$1-$2-$3-$4-`);
    if (this.byHash.size === GUIDS_KEPT_MAX) this.byHash.clear();
    const met = { bytes: own, name: interned(name) };
    this.byHash.set(hash, met);
    return met;
  }
}
