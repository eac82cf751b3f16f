/** Splits and rewrites the filter of an `as_table` view by what each condition reads: the key, the row or the table. */
import type { Path } from '../../../core/record/path.js';
import { EVERYTHING, forEachLeaf, type Leaf, type Predicate, sourcesOf } from '../ir.js';

export type Input = ReturnType<typeof sourcesOf>[number];

/** A change event is the whole payload, or is in the envelope of Connect's `JsonConverter`. */
const EVENT_PATHS: readonly (readonly string[])[] = [[], ['payload']];

/** The members of `source` that are the same in all events of a row. */
const TABLE_NAMES: readonly string[] = ['db', 'schema', 'table'];

export function inputsOf(predicate: Predicate): Input[] {
  const inputs: Input[] = [];
  forEachLeaf(predicate, (leaf) => inputs.push(...sourcesOf(leaf)));
  return inputs;
}

function isOfKey(input: Input): boolean {
  return input.from === 'key' || (input.from === 'record' && (input.field === 'key' || input.field === 'stored_key'));
}

/** Returns the filter's *scope*: its top-level `&&` conditions that read only the key. The list may be empty. */
export function scopeOf(root: Predicate): Predicate[] {
  if (root.node === 'all') return root.children.flatMap(scopeOf);
  const inputs = inputsOf(root);
  return inputs.length > 0 && inputs.every(isOfKey) ? [root] : [];
}

/** True if the filter reads the payload as a whole, and so names no column in which to look for a placeholder. */
export function readsWholePayload(root: Predicate): boolean {
  const inputs = inputsOf(mapLeaves(root, (leaf) => (isTombstoneTest(leaf) ? EVERYTHING.root : leaf)));
  return inputs.some((input) => input.from === 'search' || (input.from === 'payload' && input.path.length === 0));
}

/** True if the filter reads a field of the key, but `scopeOf` doesn't, so a key that can't be decoded is in scope. */
export function decodesKeyOutOfScope(root: Predicate): boolean {
  const decodesKey = (predicate: Predicate): boolean => inputsOf(predicate).some(({ from }) => from === 'key');
  return decodesKey(root) && !scopeOf(root).some(decodesKey);
}

/** Returns the path of the change event: the root or `payload`. Returns both if the filter reads no payload field. */
export function eventPathsOf(root: Predicate): readonly (readonly string[])[] {
  const first = inputsOf(root).find((input) => input.from === 'payload' && input.path.length > 0);
  return first === undefined ? EVENT_PATHS : [EVENT_PATHS.findLast((event) => isBelow(first, event))!];
}

/** Returns the first input whose old value an update event lacks: anything but the key, `after` and table names. */
export function inputWithoutOldValue(root: Predicate, event: Path): Input | undefined {
  const inputs = inputsOf(mapLeaves(root, (leaf) => (isTombstoneTest(leaf) ? EVERYTHING.root : leaf)));
  return inputs.find((input) => !isOfKey(input) && !isBelow(input, [...event, 'after']) && !namesTable(input, event));
}

/** Returns the same test of `before` in place of `after`. */
export function onOldRow(root: Predicate, event: Path): Predicate {
  const moved = <One extends Input>(input: One): One =>
    isBelow(input, [...event, 'after']) ? { ...input, path: input.path.with(event.length, 'before') } : input;
  return mapLeaves(root, (leaf) => {
    if (leaf.node !== 'expression') return { ...leaf, source: moved(leaf.source) };
    // The filter index merges leaves with the same `text`, so the rewritten leaf needs another.
    return leaf.inputs.every(isOfKey) ? leaf : { ...leaf, inputs: leaf.inputs.map(moved), text: `old ${leaf.text}` };
  });
}

/** Builds the test whether any row of an event's table could match. Conditions on a row or key are taken as met. */
export function onTable(root: Predicate, event: Path): Predicate {
  return mapLeaves(root, (leaf, isNegated) => {
    if (isTombstoneTest(leaf) || sourcesOf(leaf).every((input) => namesTable(input, event))) return leaf;
    return isNegated ? { node: 'not', child: EVERYTHING.root } : EVERYTHING.root;
  });
}

/** `payload == null` is false for every event. A tenant's filter may have it (`../dialect/cel/tenancy.ts`). */
function isTombstoneTest(leaf: Leaf): boolean {
  if (leaf.node !== 'compare' || leaf.source.from !== 'payload') return false;
  return leaf.source.path.length === 0 && leaf.literals.every(({ kind }) => kind === 'null');
}

function namesTable(input: Input, event: Path): boolean {
  return TABLE_NAMES.some((name) => isBelow(input, [...event, 'source', name]));
}

function isBelow(input: Input, path: Path): input is Input & { from: 'payload' } {
  return input.from === 'payload' && path.every((step, at) => input.path[at] === step);
}

export function mapLeaves(
  node: Predicate,
  map: (leaf: Leaf, isNegated: boolean) => Predicate,
  isNegated = false,
): Predicate {
  if (node.node === 'not') return { ...node, child: mapLeaves(node.child, map, !isNegated) };
  if (node.node !== 'all' && node.node !== 'any') return map(node, isNegated);
  return { ...node, children: node.children.map((child) => mapLeaves(child, map, isNegated)) };
}
