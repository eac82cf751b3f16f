/**
 * Finds the types that an Avro schema allows at a path (see `schema-shape.ts`). A record has only its declared fields.
 * A map accepts any key, but its values have a known type, so the result is never `open`.
 *
 * A path through a union exists if it exists in at least one branch.
 */
import type { Path } from '../../../core/record/path.js';
import type { PathShape, ShapeType } from '../schema-shape.js';
import type { AvroSchema, AvroType } from './schema.js';
import { meaningOf } from './type-tree.js';

const SHAPES = {
  null: 'null',
  boolean: 'bool',
  int: 'integer',
  long: 'integer',
  float: 'double',
  double: 'double',
  string: 'string',
  enum: 'string',
  bytes: 'array',
  fixed: 'array',
  array: 'array',
  map: 'object',
  record: 'object',
} as const satisfies Record<string, ShapeType>;

const BYTE: AvroType = { kind: 'int' };

/** Returns the types allowed at `path`. Takes time linear in the number of branches visited. */
export function describePath(schema: AvroSchema, path: Path, isTyped: boolean = false): PathShape {
  let types = branchesOf([schema.root]);
  let isNeverMissing = true;
  for (const [step, key] of path.entries()) {
    const inner = branchesOf(types.flatMap((type) => at(type, key)));
    if (inner.length === 0)
      return { kind: 'closed-missing', step, candidates: typeof key === 'string' ? keysOf(types) : [] };
    if (typeof key === 'number') isNeverMissing = true;
    else isNeverMissing &&= types.every((type) => type.kind === 'record' && at(type, key).length > 0);
    types = inner;
  }
  const meanings = types.flatMap((type) => meaningOf(type) ?? []);
  const symbols = types.flatMap((type) => (type.kind === 'enum' ? type.symbols : []));
  const isEnum = symbols.length > 0 && !types.some(({ kind }) => kind === 'string');
  return {
    kind: 'value',
    types: new Set(types.map((type) => SHAPES[type.kind as keyof typeof SHAPES])),
    ...(meanings.length > 0 && { meanings }),
    ...(isTyped && isNeverMissing && { isNeverMissing }),
    ...(isTyped && isEnum && { symbols }),
    ...(isTyped && types.some(({ kind }) => kind === 'float') && { isFloat32: true }),
  };
}

/** Replaces each union with its branches, if any, and removes duplicates. */
function branchesOf(types: readonly AvroType[]): AvroType[] {
  return [...new Set(types.flatMap((type) => (type.kind === 'union' ? type.branches : [type])))];
}

/** Returns the type one step inside `type`, as a list of zero or one. */
function at(type: AvroType, step: string | number): AvroType[] {
  if (typeof step === 'string') {
    if (type.kind === 'map') return [type.values];
    if (type.kind !== 'record') return [];
    return type.fields.filter(({ name }) => name === step).map((field) => field.type);
  }
  if (type.kind === 'array') return [type.items];
  return type.kind === 'bytes' || (type.kind === 'fixed' && step < type.size) ? [BYTE] : [];
}

function keysOf(types: readonly AvroType[]): string[] {
  return [...new Set(types.flatMap((type) => (type.kind === 'record' ? type.fields.map(({ name }) => name) : [])))];
}
