/**
 * Finds, from the syntax alone, where an expression itself builds ("makes") bytes, lists or maps, such as `[a, b]`.
 *
 * Two rules depend on that. A text or a list of bytes that is compared with bytes is converted to bytes. And `+` joins
 * lists or bytes only if the syntax shows them. On two fields, `a + b` only adds numbers or joins texts, so existing
 * filters keep their results, no list is copied, and the prefilter still works.
 */
import { givesOnly } from '../../functions/table.js';
import { type CelNode, isRoot, type NodeOf, textOf } from './tree.js';

export type Shape = 'bytes' | 'list' | 'map';

/** Returns the node's result type, if that is certainly bytes, a list or a map. */
export function shapeOf(node: CelNode): Shape | undefined {
  switch (node.kind) {
    case 'literal':
      return node.value instanceof Uint8Array ? 'bytes' : undefined;
    case 'list':
    case 'map':
      return node.kind;
    case 'loop':
      return node.quantifier === 'filter' || node.quantifier === 'map' ? 'list' : undefined;
    case 'call':
      if (givesOnly(node.name, ['bytes'])) return 'bytes';
      if (givesOnly(node.name, ['a list or an object'])) return 'list';
      return sourcesOf(node).map(shapeOf).find(Boolean);
    default:
      return isRoot(node, 'headers') ? 'map' : undefined;
  }
}

export function isBytes(node: CelNode): boolean {
  return shapeOf(node) === 'bytes';
}

/** True for an index into bytes, as in `bytes(payload)[4]`. `? :` and `dyn` may give a list too, so they don't count. */
export function isByteIndex({ of, key }: NodeOf<'member'>): boolean {
  return isBytes(of) && textOf(key) === undefined && !(of.kind === 'call' && ['?:', 'dyn'].includes(of.name));
}

/** True for a value that the expression makes, and for a part of one. Such a part can have any type. */
export function isMade(node: CelNode): boolean {
  if (node.kind === 'variable') return node.isMade === true;
  if (node.kind === 'member') return isMade(node.of);
  if (node.kind === 'call' && sourcesOf(node).length > 0) return sourcesOf(node).some(isMade);
  return node.kind !== 'root' && shapeOf(node) !== undefined;
}

/** Marks a `+`, and each `+` nested in it, as allowed to join lists and bytes. Any other node stays as it is. */
export function markAsJoin(node: CelNode): CelNode {
  if (node.kind !== 'call' || node.name !== '+' || node.joins === true) return node;
  return { ...node, joins: true, args: node.args.map(markAsJoin) };
}

/** The arguments that a call passes on, alone or joined. */
function sourcesOf({ name, args }: CelNode & { kind: 'call' }): readonly CelNode[] {
  return name === '?:' ? args.slice(1) : name === '+' || name === 'dyn' ? args : [];
}
