/**
 * Collects what the planner needs to know about a schema: how deep its data can nest, and which records it uses more
 * than once.
 *
 * Invariant: types are visited once, in source order. Names are defined before use, so recursion goes no deeper than
 * the schema text nests, however long a chain of references is.
 */
import type { AvroRecord, AvroType } from './schema.js';

export class SchemaFacts {
  /** How many levels a datum can have below its root. Infinite for a recursive schema. */
  readonly height: number;
  /** Undefined while the record is being visited. A reference to it during that time is recursive. */
  private readonly heights = new Map<AvroRecord, number | undefined>();
  private readonly sizes = new Map<AvroRecord, number>();
  private readonly mentions = new Map<AvroRecord, number>();

  constructor(root: AvroType) {
    this.height = this.heightOf(root);
  }

  /** Returns the number of types in `record`, including those of nested records. Infinite if it is recursive. */
  sizeOf(record: AvroRecord): number {
    return this.sizes.get(record) ?? Infinity;
  }

  /** True if the record is used exactly once, which also means that it isn't recursive. */
  isMentionedOnce(record: AvroRecord): boolean {
    return this.mentions.get(record) === 1;
  }

  private heightOf(type: AvroType): number {
    switch (type.kind) {
      case 'record':
        return this.recordHeight(type);
      case 'array':
        return 1 + this.heightOf(type.items);
      case 'map':
        return 1 + this.heightOf(type.values);
      case 'union':
        return this.heightAbove(type.branches);
      case 'tuple':
        return this.heightAbove(type.items);
      case 'hidden':
        return this.heightOf(type.type);
      default:
        return 0;
    }
  }

  private recordHeight(record: AvroRecord): number {
    this.mentions.set(record, (this.mentions.get(record) ?? 0) + 1);
    if (this.heights.has(record)) return this.heights.get(record) ?? Infinity;
    this.heights.set(record, undefined);
    const height = this.heightAbove(record.fields.map(({ type }) => type));
    this.heights.set(record, height);
    if (height !== Infinity)
      this.sizes.set(
        record,
        record.fields.reduce((size, { type }) => size + this.typesIn(type), 1),
      );
    return height;
  }

  private typesIn(type: AvroType): number {
    switch (type.kind) {
      case 'record':
        return this.sizeOf(type);
      case 'array':
        return 1 + this.typesIn(type.items);
      case 'map':
        return 1 + this.typesIn(type.values);
      case 'union':
        return type.branches.reduce((size, branch) => size + this.typesIn(branch), 1);
      case 'tuple':
        return type.items.reduce((size, item) => size + this.typesIn(item), 1);
      case 'hidden':
        return this.typesIn(type.type);
      default:
        return 1;
    }
  }

  private heightAbove(parts: readonly AvroType[]): number {
    // Visit every part, because each one counts as a mention.
    return parts.reduce((height, part) => Math.max(height, 1 + this.heightOf(part)), 0);
  }
}
