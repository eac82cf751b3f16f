/** Reads a path that is written by itself, outside of an expression. */
import { Refusal } from '../../../../core/error-codes.js';
import type { InnerPath, NestedField, Path } from '../../../../core/record/path.js';
import { unlessThrown } from '../../../../core/unless-thrown.js';
import { parseCel } from './parse.js';
import { type CelNode, pathOf } from './tree.js';

const QUOTED_OR_BRACKETS = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\[\]/g;

export function fieldOf(text: string): { root: string; path: Path } | undefined {
  const field = nestedFieldOf(text);
  return field?.inner === undefined ? field : undefined;
}

export function nestedFieldOf(text: string): NestedField | undefined {
  // CEL has no `a[]`. An empty list stands in for the index, because no path has such a key.
  return parsed(text) ?? parsed(text.replaceAll(QUOTED_OR_BRACKETS, (found) => (found === '[]' ? '[[]]' : found)));
}

function parsed(text: string): NestedField | undefined {
  return unlessThrown(() => fieldIn(parseCel(text)), Refusal);
}

function fieldIn(node: CelNode): NestedField | undefined {
  let top = node;
  while (top.kind === 'member' && !(top.key.kind === 'list' && top.key.items.length === 0)) top = top.of;
  const path = pathOf(node, (one) => one === top);
  if (path === undefined) return undefined;
  if (top.kind === 'root') return { root: top.name, path };
  if (top.kind === 'member') return inside(top.of, { of: 'elements', path });
  if (top.kind !== 'call' || top.name !== 'json' || top.args.length !== 1) return undefined;
  return inside(top.args[0]!, { of: 'json', path });
}

function inside(node: CelNode, last: InnerPath): NestedField | undefined {
  const outer = fieldIn(node);
  return outer && { ...outer, inner: [...(outer.inner ?? []), last] };
}
