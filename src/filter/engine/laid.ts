/**
 * Decides which payload values are laid (copied) on the tape, and how each leaf finds its value there.
 *
 * Only the outermost values are laid. If filters need both `a` and `a.b`, then `a` is laid and `b` is found inside it,
 * so no part of a payload is laid twice.
 */
import { type Path, pathKey } from '../../core/path.js';
import { forEachLeaf, type Leaf, type LoweredFilter, type Step, type ValueSource } from '../ir.js';

type PayloadSource = ValueSource & { readonly from: 'payload' | 'within' };

/** Returns true if the leaf may need the tape, and false if its slot is enough. */
export function needsTape(leaf: Leaf): boolean {
  const { node, source } = leaf;
  if (source.from !== 'payload' && source.from !== 'header') return true;
  if (node === 'compare' && leaf.op === 'contains') return source.from === 'payload';
  return (
    node === 'some' || (node === 'compare' && leaf.literals.some(({ kind }) => kind === 'array' || kind === 'object'))
  );
}

/** The paths whose values the filters of one codec need on the tape. */
export class LaidPaths {
  private readonly keys = new Set<string>();

  constructor(filters: readonly LoweredFilter[]) {
    for (const { root } of filters) {
      forEachLeaf(root, (leaf) => {
        const { source } = leaf;
        if ((source.from === 'payload' || source.from === 'within') && needsTape(leaf)) {
          this.keys.add(pathKey(source.path));
        }
      });
    }
  }

  /** Returns the path of the outermost laid value that contains the source, and the steps from there. */
  placeOf(source: PayloadSource): readonly [outermost: Path, steps: readonly Step[]] {
    const { path } = source;
    let length = 0;
    while (length < path.length && !this.keys.has(pathKey(path.slice(0, length)))) length += 1;
    // A step with an index would also take a key. Only `contains` has indexes in its path, and it checks its slot first.
    const keys = path.slice(length).map((key) => ({ key: String(key), index: typeof key === 'number' ? key : -1 }));
    return [path.slice(0, length), source.from === 'within' ? [...keys, ...source.steps] : keys];
  }
}
