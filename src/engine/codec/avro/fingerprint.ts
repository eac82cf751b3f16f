/**
 * Computes the fingerprint by which a single-object prefix names its schema: CRC-64-AVRO of the Parsing Canonical Form
 * (Avro specification, "Schema Fingerprints").
 */
import type { AvroSchema, AvroType } from './schema.js';

/** The two halves of the polynomial, which is also the starting value. */
const HIGH = 0xc15d213a;
const LOW = 0xa4d7a795;

const known = new WeakMap<AvroSchema, Uint8Array>();

/** Returns the eight bytes in the order of a prefix, lowest first. */
export function fingerprintOf(schema: AvroSchema): Uint8Array {
  return known.getOrInsertComputed(schema, () => new Fingerprint().of(schema.root));
}

/** Hashes the canonical form piece by piece. With its full names, it can be much longer than the schema's text. */
class Fingerprint {
  private readonly defined = new Set<AvroType>();
  private high = HIGH | 0;
  private low = LOW | 0;

  of(root: AvroType): Uint8Array {
    this.type(root);
    const bytes = Buffer.alloc(8);
    bytes.writeInt32LE(this.low, 0);
    bytes.writeInt32LE(this.high, 4);
    return bytes;
  }

  private type(type: AvroType): void {
    if ('name' in type) {
      if (this.defined.has(type)) return this.add(`"${type.name}"`);
      this.defined.add(type);
      this.add(`{"name":"${type.name}","type":"${type.kind}",`);
    }
    switch (type.kind) {
      case 'record':
        this.add('"fields":');
        this.list(type.fields, (field) => this.lastMember(`{"name":"${field.name}","type":`, field.type));
        return this.add('}');
      case 'enum':
        return this.add(`"symbols":${JSON.stringify(type.symbols)}}`);
      case 'fixed':
        return this.add(`"size":${type.size}}`);
      case 'array':
        return this.lastMember('{"type":"array","items":', type.items);
      case 'map':
        return this.lastMember('{"type":"map","values":', type.values);
      case 'union':
        return this.list(type.branches, (branch) => this.type(branch));
      default:
        return this.add(`"${type.kind}"`);
    }
  }

  private lastMember(before: string, type: AvroType): void {
    this.add(before);
    this.type(type);
    this.add('}');
  }

  private list<Item>(items: readonly Item[], addItem: (item: Item) => void): void {
    this.add('[');
    for (const [index, item] of items.entries()) {
      if (index > 0) this.add(',');
      addItem(item);
    }
    this.add(']');
  }

  /** Names are ASCII, so each character is one byte. */
  private add(text: string): void {
    let { high, low } = this;
    for (let at = 0; at < text.length; at++) {
      low ^= text.charCodeAt(at);
      for (let bit = 0; bit < 8; bit++) {
        const mask = -(low & 1);
        low = ((low >>> 1) | (high << 31)) ^ (LOW & mask);
        high = (high >>> 1) ^ (HIGH & mask);
      }
    }
    this.high = high;
    this.low = low;
  }
}
