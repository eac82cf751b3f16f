/**
 * The paths of one list as a tree, in which paths that begin alike share their first nodes. A name leads from some nodes
 * to others, so its cost doesn't grow with the number of paths.
 *
 * `**` may stand for no name, so its node is reached together with the one before it. Every name then leads back to it.
 */
import { ANY_DEPTH, EVERY_KEY, inLowerCase, isName, type ListedPath, type ListName, type Step } from './listed-path.js';
import { spend } from './work.js';

export class PathNode {
  readonly list: ListName;
  /** Tells it from the other nodes of all three lists. */
  readonly id: number;
  /** The first path that leads to it or through it. */
  readonly path: ListedPath;
  /** True if its own step is `*`. */
  readonly isWildcard: boolean;
  /** True if its own step is `**`. */
  readonly isAnyDepth: boolean;
  /** True if its own step or an earlier one is `*` or `**`. */
  readonly followsWildcard: boolean;
  /** True if its own step or an earlier one is `**`. */
  readonly followsAnyDepth: boolean;
  /** True if a path of `hash` without `**` leads to it or through it. Such a path counts as listed in `keep`. */
  countsAsKept = false;
  readonly ending: ListedPath[] = [];
  /** For `hide` and `hash`, the names are in lower case. */
  readonly next = new Map<Step, PathNode>();

  /** `path` gets here after `depth` steps. */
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

/** Returns the nodes at which the paths begin. It adds each new node to `all`, in which its id is its index. */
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
      if (!node.next.has(step)) node.next.set(step, newNode(path, at + 1));
      node = node.next.get(step)!;
      node.countsAsKept ||= countsAsKept;
    }
    node.ending.push(path);
  }
  return [...reach(root, new Set())];
}

export function endsHere({ ending }: PathNode): boolean {
  return ending.length > 0;
}

/** Takes one step, which is a wildcard or one of the `names`. Returns those nodes and the `others`, in order of id. */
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
  // This also pays for the rule or state that is made of them.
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
