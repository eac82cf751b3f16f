/**
 * Chooses the branch that is written in place of a hidden Avro union: null, or else the first branch that isn't
 * recursive. If all are recursive, it is the one whose empty value needs the fewest levels.
 *
 * An array, a map or a union with null doesn't make a type recursive here, because its empty value contains nothing.
 */
import type { AvroType, AvroUnion } from '../../codec/avro/schema.js';
import { DEPTH_CEILING } from '../../../core/limits/limits.js';
import { onceForEach } from '../../../core/once-for-each.js';

/** Returns the branch's index, or −1 if no branch has a value that any depth limit allows. */
export function chooseEmptyBranch({ branches }: AvroUnion): number {
  let index = branches.findIndex(isNull);
  if (index < 0) index = branches.findIndex((branch) => endsWithin(branch, DEPTH_CEILING) && !containsItself(branch));
  for (let levels = 0; index < 0 && levels <= DEPTH_CEILING; levels++)
    index = branches.findIndex((branch) => endsWithin(branch, levels));
  return index;
}

interface CachedResults {
  containsItself?: boolean;
  /** The cached results of `endsWithin`, indexed by `levels`. */
  readonly endsWithin: (boolean | undefined)[];
}

/** Caches the results per type. A named type can be used many times, so the work could otherwise double per level. */
const cachedResultsOf = onceForEach<AvroType, CachedResults>(() => ({ endsWithin: [] }));

function containsItself(type: AvroType): boolean {
  return (cachedResultsOf(type).containsItself ??= leadsTo(type, type));
}

function leadsTo(from: AvroType, to: AvroType): boolean {
  const reached = new Set(contentsOf(from));
  for (const type of reached) {
    if (type === to) return true;
    for (const inner of contentsOf(type)) reached.add(inner);
  }
  return false;
}

const contentsOf = onceForEach((type: AvroType): readonly AvroType[] => {
  if (type.kind === 'record') return type.fields.map((field) => field.type);
  return type.kind === 'union' && !type.branches.some(isNull) ? type.branches : [];
});

/** True if the type has a value that nests at most `levels` deep. */
function endsWithin(type: AvroType, levels: number): boolean {
  if (levels < 0) return false;
  if (type.kind === 'enum') return type.symbols.length > 0;
  const ends = (inner: AvroType): boolean => endsWithin(inner, levels - 1);
  const known = cachedResultsOf(type).endsWithin;
  return (known[levels] ??= type.kind === 'union' ? type.branches.some(ends) : contentsOf(type).every(ends));
}

function isNull({ kind }: AvroType): boolean {
  return kind === 'null';
}
