/**
 * The paths of one list as a tree, in which paths that begin alike share their first nodes. A name leads from some nodes
 * to others, so its cost doesn't grow with the number of paths.
 */
import { EVERY_KEY, inLowerCase, type ListedPath, type ListName, type Step } from './listed-path.js';

export class PathNode {
  readonly list: ListName;
  /** Tells it from the other nodes of all three lists. */
  readonly id: string;
  /** The first path that leads to it or through it. */
  readonly path: ListedPath;
  /** True if its own step is `*`. */
  readonly isWildcard: boolean;
  /** True if its own step or an earlier one is `*`. */
  readonly followsWildcard: boolean;
  readonly ending: ListedPath[] = [];
  /** For `hide` and `hash`, the names are in lower case. */
  readonly next = new Map<Step, PathNode>();

  /** `path` has this `index` in its list, and gets here after `depth` steps. */
  constructor(list: ListName, path: ListedPath, index: number, depth: number) {
    const steps = path.steps.slice(0, depth);
    this.list = list;
    this.id = `${list}${index}.${depth}`;
    this.path = path;
    this.isWildcard = steps.at(-1) === EVERY_KEY;
    this.followsWildcard = steps.includes(EVERY_KEY);
  }
}

/** Returns the root, or nothing for an empty list. */
export function treeOf(list: ListName, paths: readonly ListedPath[]): PathNode[] {
  if (paths.length === 0) return [];
  const root = new PathNode(list, paths[0]!, 0, 0);
  for (const [index, path] of paths.entries()) {
    let node = root;
    for (const [at, written] of path.steps.entries()) {
      const step = written === EVERY_KEY || list === 'keep' ? written : inLowerCase(written);
      if (!node.next.has(step)) node.next.set(step, new PathNode(list, path, index, at + 1));
      node = node.next.get(step)!;
    }
    node.ending.push(path);
  }
  return [root];
}

export function endsHere({ ending }: PathNode): boolean {
  return ending.length > 0;
}

/** Takes one step, which is `*` or one of the `names`. */
export function afterName(nodes: readonly PathNode[], names: readonly string[]): PathNode[] {
  const reached: PathNode[] = [];
  for (const { next } of nodes) {
    for (const step of [...names, EVERY_KEY]) {
      const node = next.get(step);
      if (node !== undefined) reached.push(node);
    }
  }
  return reached;
}

const INDEX = /^\d+$/;

/**
 * Takes a step for each part of a name such as "user.email", which is in lower case. After the first part, a path may
 * also stay where it is:
 *
 *   items.note         "items.0.note"            a number may be the index of a list
 *   users.*.password   "users.a@b.org.password"  the key may have dots of its own
 *   user               "user.email"              the rest is inside what the path names
 */
export function afterFlattenedName(nodes: readonly PathNode[], name: string): PathNode[] {
  const [first, ...rest] = name.split('.');
  if (rest.length === 0) return [];
  let reached = afterName(nodes, [first!]);
  for (const part of rest) {
    if (reached.length === 0) break;
    const staying = INDEX.test(part) ? reached : reached.filter((node) => node.isWildcard || endsHere(node));
    reached = [...new Set([...staying, ...afterName(reached, [part])])];
  }
  return reached;
}
