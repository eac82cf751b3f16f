/**
 * Finds the fields that an expression reads as lists of map entries, as in `tags.exists(t, t.key == "region")` or
 * `tags[0]`.
 *
 * A registry may serve a Protobuf map as such a list, and expressions see it as the map that it stands for. But no number
 * indexes a map whose keys are strings, and the variable of a loop over a map has no members.
 * Fields that are read in those ways stay lists, or the expression would silently select nothing.
 */
import type { Path } from '../../../../core/record/path.js';
import { givesOnly } from '../../functions/table.js';
import { shown } from '../filter-reader.js';
import type { NamedSchema } from '../schema-ids.js';
import { canonicalText } from './canonical.js';
import { type CelNode, childrenOf, isRecordKey, isRoot, pathOf, textOf, unfiltered } from './tree.js';
import type { CelWarning } from './warn.js';

/** The operators that give a number, a time or a duration, whatever they are given. */
const NUMERIC: ReadonlySet<string> = new Set(['negate', '-', '*', '/', '%']);

/** The name of the field that each enclosing loop runs over. */
type Loops = readonly (string | undefined)[];

/**
 * Returns the names of those fields, sorted. `tags[n].value` reads an entry only if the map's values have no field
 * `value`. The schema decides that, so the result has `tags.value` for it. Likewise, it has `stock[]`
 * beside `stock` if the only sign is an index such as `stock[7]`, which may be an integer key.
 */
export function entryListsOf(tree: CelNode, findsIntegerKeys: boolean): string[] {
  const lists = listsIn(tree, true);
  const anyway = findsIntegerKeys ? listsIn(tree, false) : lists;
  const onlyIndexed = lists.filter((name) => !anyway.includes(name)).map((name) => `${name}[]`);
  return [...new Set([...lists, ...anyway, ...onlyIndexed])].sort();
}

/** Without `countsIndexes`, a number in brackets counts only before `.key` or `.value`. */
function listsIn(tree: CelNode, countsIndexes: boolean): string[] {
  const names = new Set<string | undefined>();
  /** Fields that are compared, as wholes or by their elements. If one stays a list, the other must too. */
  const pairs: (string | undefined)[][] = [];
  const visit = (node: CelNode, loops: Loops): void => {
    if (node.kind === 'loop') {
      if (node.of.kind === 'variable') names.add(loops[node.of.level]);
      visit(node.of, loops);
      return visit(node.where, [...loops, nameOf(unfiltered(node.of))]);
    }
    for (const child of childrenOf(node)) visit(child, loops);
    if (node.kind === 'member') names.add(listReadBy(node.of, node.key, loops, !countsIndexes));
    if (node.kind === 'member' && !countsIndexes && isEntryPart(node.key) && ownerOf(node.of, loops) !== undefined)
      names.add(`${ownerOf(node.of, loops)}.${textOf(node.key)}`);
    if (node.kind !== 'call') return;
    const [left, right] = node.args as [CelNode, CelNode];
    if (node.name === 'in') {
      names.add(listReadBy(right, left, loops, true));
      pairs.push([ownerOf(left, loops), nameOf(right)]);
    }
    if (node.name === '==' || node.name === '!=')
      pairs.push([nameOf(left), nameOf(right)], [ownerOf(left, loops), ownerOf(right, loops)]);
  };
  visit(withoutDyn(tree), []);
  names.delete(undefined);
  // The loop also visits the names that it adds.
  for (const name of names)
    for (const pair of pairs) if (pair.includes(name) && !pair.includes(undefined)) names.add(pair[0]).add(pair[1]);
  return [...(names as Set<string>)];
}

/**
 * Warns where a field that stays a list is read as a map too, and where entries are read in a record's key. All filters
 * share one reading of the key, so its maps are always maps.
 */
export function entryMistakes(tree: CelNode, lists: readonly string[], schemas: readonly NamedSchema[]): CelWarning[] {
  const uses: Uses = { asEntries: [], asMap: [] };
  findUses(withoutDyn(tree), [], uses);
  const staysList = (field: CelNode): boolean => {
    const name = nameOf(field);
    const path = pathOf(field);
    const parts = ['key', 'value'].filter((part) => lists.includes(`${name}.${part}`));
    if (isInKey(field) || (!lists.includes(name!) && parts.length === 0)) return false;
    if (path === undefined || schemas.length === 0)
      return lists.includes(name!) && uses.asEntries.some((other) => nameOf(other) === name);
    return schemas.some(({ schema }) => {
      const has = (...steps: Path): boolean => schema.describe([...path, ...steps], true).kind !== 'closed-missing';
      // Only a map that the schema declares as a list of entries can be indexed by both a number and a text.
      return (
        has(0) &&
        has('') &&
        has(0, 'key') &&
        !has(0, '') &&
        (lists.includes(name!) || parts.some((part) => !has(0, 'value', part)))
      );
    });
  };
  const finding = (field: CelNode, hint: (text: string) => string): CelWarning => ({
    at: field.start,
    reason: 'type_never_compares',
    hint: hint(shown(canonicalText(field))),
  });
  return [
    ...uses.asMap
      .filter(staysList)
      .map((field) =>
        finding(
          field,
          (text) =>
            `This filter also reads \`${shown(nameOf(field)!)}\` as a list of entries, so this test finds no key in it. Use one form throughout: \`"a" in ${text}\` for a map, or \`${text}.exists(e, e.key == "a")\`.`,
        ),
      ),
    ...uses.asEntries
      .filter(isInKey)
      .map((field) =>
        finding(
          field,
          (text) =>
            `In a record's key, a Protobuf map is never a list of entries. If this is one, write \`"a" in ${text}\` or \`${text}["a"]\`.`,
        ),
      ),
  ];
}

/** The fields used as lists of entries (`tags[0].key`), and those used as maps (`"a" in tags`). */
interface Uses {
  readonly asEntries: CelNode[];
  readonly asMap: CelNode[];
}

function findUses(node: CelNode, loops: readonly CelNode[], uses: Uses): void {
  if (node.kind === 'loop') {
    findUses(node.of, loops, uses);
    return findUses(node.where, [...loops, unfiltered(node.of)], uses);
  }
  for (const child of childrenOf(node)) findUses(child, loops, uses);
  const isIn = node.kind === 'call' && node.name === 'in' && node.args[1]!.kind !== 'list';
  if (node.kind === 'member' || isIn) {
    const [of, key] = (isIn ? childrenOf(node).toReversed() : childrenOf(node)) as [CelNode, CelNode];
    const list =
      of.kind === 'variable' ? loops[of.level] : of.kind === 'member' && isNumeric(of.key) ? of.of : undefined;
    if (list !== undefined && isEntryPart(key)) uses.asEntries.push(list);
    if (isText(key) || (isIn && nameOf(key) !== undefined)) uses.asMap.push(of);
  } else if (node.kind === 'call' && node.args.some((arg) => isText(arg) || arg.kind === 'list')) {
    for (const arg of node.args) if (arg.kind === 'variable') uses.asMap.push(loops[arg.level]!);
  }
}

function isInKey(node: CelNode): boolean {
  return isRecordKey(node) || (node.kind === 'member' && isInKey(node.of));
}

function isEntryPart(key: CelNode): boolean {
  return textOf(key) === 'key' || textOf(key) === 'value';
}

function isText(node: CelNode): boolean {
  return textOf(node) !== undefined || (node.kind === 'call' && node.name === 'string');
}

/** Returns the field that `of[key]`, or `key in of`, reads as a list. */
function listReadBy(of: CelNode, key: CelNode, loops: Loops, isKey: boolean): string | undefined {
  if (of.kind === 'variable') return loops[of.level];
  if (!isKey && isNumeric(key)) return nameOf(of);
  if (of.kind !== 'member' || !isEntryPart(key)) return undefined;
  const name = nameOf(of.of);
  const isOwnKey = of.key.kind === 'variable' && loops[of.key.level] === name;
  return name === undefined || of.key.kind === 'literal' || isOwnKey || isText(of.key)
    ? undefined
    : `${name}.${textOf(key)}`;
}

/** Returns the field of which the node is an element. */
function ownerOf(node: CelNode, loops: Loops): string | undefined {
  if (node.kind === 'variable') return loops[node.level];
  return node.kind === 'member' && isNumeric(node.key) ? nameOf(node.of) : undefined;
}

function nameOf(node: CelNode): string | undefined {
  return node.kind === 'member' ? textOf(node.key) : undefined;
}

function isNumeric(node: CelNode): boolean {
  if (node.kind === 'literal') return typeof node.value === 'bigint' || typeof node.value === 'number';
  if (node.kind === 'member')
    return isRoot(node.of, 'record') && ['offset', 'partition', 'size'].includes(nameOf(node)!);
  if (node.kind !== 'call') return false;
  if (NUMERIC.has(node.name) || givesOnly(node.name, ['an integer', 'a double'])) return true;
  return (node.name === '+' || node.name === '?:') && node.args.some(isNumeric);
}

function withoutDyn(node: CelNode): CelNode {
  if (node.kind === 'member') return { ...node, of: withoutDyn(node.of), key: withoutDyn(node.key) };
  if (node.kind === 'loop') return { ...node, of: withoutDyn(node.of), where: withoutDyn(node.where) };
  if (node.kind === 'list') return { ...node, items: node.items.map(withoutDyn) };
  if (node.kind !== 'call') return node;
  return node.name === 'dyn' ? withoutDyn(node.args[0]!) : { ...node, args: node.args.map(withoutDyn) };
}
