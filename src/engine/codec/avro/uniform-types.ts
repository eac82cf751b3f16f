/**
 * Copies a writer schema's types into objects that all have the same members, for JavaScript code that walks every
 * value of a file. PERF: the types of `type-tree.ts` have so many shapes that V8 looks each member up in a table.
 */
import type { Meaning } from '../../../core/record/meaning.js';
import { type AvroType, meaningOf } from './type-tree.js';

export interface UniformType {
  readonly kind: AvroType['kind'];
  readonly meaning: Meaning | undefined;
  /** The bytes that each value takes, or −1 if that varies. */
  readonly size: number;
  /** A record's fields, a union's branches, or the one type of an array's items or a map's values. */
  readonly children: UniformType[];
  /** The JSON before each field of a record, such as `,"id":`, or for each symbol of an enum. */
  readonly texts: readonly Uint8Array[];
}

const SIZES: Partial<Record<AvroType['kind'], number>> = { null: 0, boolean: 1, float: 4, double: 8 };

const known = new WeakMap<AvroType, UniformType>();

export function uniformTypeOf(root: AvroType): UniformType {
  const cached = known.get(root);
  if (cached !== undefined) return cached;
  const unfilled: [AvroType, UniformType][] = [];
  const copyOf = (type: AvroType): UniformType =>
    known.getOrInsertComputed(type, () => {
      const size = type.kind === 'fixed' ? type.size : (SIZES[type.kind] ?? -1);
      const copy = { kind: type.kind, meaning: meaningOf(type), size, children: [], texts: textsOf(type) };
      unfilled.push([type, copy]);
      return copy;
    });
  const uniform = copyOf(root);
  // No recursion, because named types can form a cycle or a very long chain.
  for (const [type, { children }] of unfilled) for (const child of childrenOf(type)) children.push(copyOf(child));
  return uniform;
}

function childrenOf(type: AvroType): readonly AvroType[] {
  if (type.kind === 'record') return type.fields.map((field) => field.type);
  if (type.kind === 'union') return type.branches;
  return type.kind === 'array' ? [type.items] : type.kind === 'map' ? [type.values] : [];
}

function textsOf(type: AvroType): Uint8Array[] {
  if (type.kind === 'enum') return type.symbols.map((symbol) => Buffer.from(JSON.stringify(symbol)));
  if (type.kind !== 'record') return [];
  return type.fields.map(({ name }, at) => Buffer.from(`${at === 0 ? '' : ','}${JSON.stringify(name)}:`));
}
