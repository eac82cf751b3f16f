/**
 * Tells from the text alone where an expression has bytes, lists and maps of its own.
 *
 * Two operators depend on that. Beside bytes, a text or a list of bytes is compared as bytes. And `+` joins lists or
 * bytes only where the text shows them: on two fields, `a + b` adds numbers or joins texts, and nothing else. So it
 * keeps its verdicts, needs no room for a copy, and lets the prefilter work.
 */
import { givesOnly } from '../../functions/table.js';
import { type CelNode, isRoot } from './tree.js';

export type Shape = 'bytes' | 'list' | 'map';

/** Returns what a node gives, if that is certain and one of these three. */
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

/** True for a value that the expression makes, and for a part of one. Such a part can have any type. */
export function isMade(node: CelNode): boolean {
  if (node.kind === 'variable') return node.isMade === true;
  if (node.kind === 'member') return isMade(node.of);
  if (node.kind === 'call' && sourcesOf(node).length > 0) return sourcesOf(node).some(isMade);
  return node.kind !== 'root' && shapeOf(node) !== undefined;
}

/** Lets a sum join lists and bytes, and so the sums in it. Any other node stays as it is. */
export function joining(node: CelNode): CelNode {
  if (node.kind !== 'call' || node.name !== '+' || node.joins === true) return node;
  return { ...node, joins: true, args: node.args.map(joining) };
}

/** The arguments that a call passes on, alone or joined. */
function sourcesOf({ name, args }: CelNode & { kind: 'call' }): readonly CelNode[] {
  return name === '?:' ? args.slice(1) : name === '+' || name === 'dyn' ? args : [];
}
