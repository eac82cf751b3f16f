/**
 * Stores the field paths of one of a view's lists (`keep`, `hide` or `hash`) as a trie: `user.name` and `user.email`
 * share the node for `user`. Matching a field name moves from one set of nodes to the next, so its cost doesn't grow
 * with the number of paths.
 *
 * A step of a path is a name, `*` (any one name) or `**` (any number of names). Since `**` also matches zero names,
 * reaching a node reaches its `**` child too. A `**` node then stays in the set for every further name.
 */
import { ANY_DEPTH, EVERY_KEY, inLowerCase, isName, type ListedPath, type ListName, type Step } from './listed-path.js';
import { spend } from './work.js';

export class PathNode {
  readonly list: ListName;
  /** Unique across the tries of `keep`, `hide` and `hash`. */
  readonly id: number;
  /** The first listed path that ends at this node or passes through it. */
  readonly path: ListedPath;
  /** True if the step into this node is `*`. */
  readonly isWildcard: boolean;
  /** True if the step into this node is `**`. */
  readonly isAnyDepth: boolean;
  /** True if any step from the root to this node is `*` or `**`. */
  readonly followsWildcard: boolean;
  /** True if any step from the root to this node is `**`. */
  readonly followsAnyDepth: boolean;
  /** True if this node is on a `hash` path without `**`. Such a path counts as if `keep` listed it too. */
  countsAsKept = false;
  readonly ending: ListedPath[] = [];
  /** The child nodes by step. `hide` and `hash` ignore case, so their names are in lower case. */
  readonly next = new Map<Step, PathNode>();

  /** Creates the node for the first `depth` steps of `path`. */
  constructor(list: ListName, path: ListedPath, id: number, depth: number) {
    const steps = path.steps.slice(0, depth);
    this.list = list;
    this.id = id;
    this.path = path;
    this.isWildcard = steps.at(-1) === EVERY_KEY;
    this.isAnyDepth = steps.at(-1) === ANY_DEPTH;
    this.followsWildcard = !steps.every(isName);
    this.followsAnyDepth = steps.includes(ANY_DEPTH);
  }
}

/**
 * Builds the trie and returns its start nodes: the root, and the root's `**` child if there is one. Appends each new
 * node to `all`, and uses the index there as the node's id.
 */
export function treeOf(list: ListName, paths: readonly ListedPath[], all: PathNode[]): PathNode[] {
  if (paths.length === 0) return [];
  const newNode = (path: ListedPath, depth: number): PathNode => {
    all.push(new PathNode(list, path, all.length, depth));
    return all.at(-1)!;
  };
  const root = newNode(paths[0]!, 0);
  for (const path of paths) {
    const countsAsKept = list === 'hash' && !path.steps.includes(ANY_DEPTH);
    let node = root;
    node.countsAsKept ||= countsAsKept;
    for (const [at, written] of path.steps.entries()) {
      const step = isName(written) && list !== 'keep' ? inLowerCase(written) : written;
      node = node.next.getOrInsertComputed(step, () => newNode(path, at + 1));
      node.countsAsKept ||= countsAsKept;
    }
    node.ending.push(path);
  }
  return [...reach(root, new Set())];
}

export function endsHere({ ending }: PathNode): boolean {
  return ending.length > 0;
}

/**
 * Advances `nodes` by one field, following wildcards and any of `names` (the field's name and its aliases). Returns the
 * nodes reached together with `others`, sorted by id.
 */
export function afterName(
  nodes: readonly PathNode[],
  names: readonly string[],
  others: readonly PathNode[] = [],
): PathNode[] {
  const reached = new Set(others);
  for (const node of nodes) {
    if (node.isAnyDepth) reached.add(node);
    for (const name of names) reach(node.next.get(name), reached);
    reach(node.next.get(EVERY_KEY), reached);
  }
  // This charge to the record's work limit also covers the rule or state that the caller builds from the nodes.
  spend(2 + nodes.length + reached.size);
  return [...reached].toSorted((a, b) => a.id - b.id);
}

function reach(node: PathNode | undefined, reached: Set<PathNode>): Set<PathNode> {
  return node === undefined ? reached : reach(node.next.get(ANY_DEPTH), reached.add(node));
}

/** Returns the names that some path has as its next step. */
export function namesAfter(nodes: readonly PathNode[]): string[] {
  return [...new Set(nodes.flatMap(({ next }) => [...next.keys()]))].filter(isName);
}

export function keyOf(nodes: readonly PathNode[]): string {
  return nodes.map(({ id }) => id).join();
}
