/**
 * Lists the values of a payload and a key that a leaf depends on, so that a leaf that reads an encrypted field can be
 * made a fault (docs/contract/schema-payloads.md §6).
 *
 * `items.exists(i, i.sku == "A")` *reads* the list `items` and every `items[].sku`, but no other field of an item. A
 * test for presence or null is only a *lookup*, because encryption changes neither. Lookups still matter if their path
 * leads into a value that couldn't be decoded (`term-packed.ts`).
 */
import type { ValueRead } from '../codec/schema-source.js';
import { parametersAt } from './functions/call.js';
import { forEachLeaf, type Leaf, type Predicate, sourcesOf, type ValueLeaf } from './ir.js';
import { type ExpressionLeaf, operandsOf, type Term } from './term.js';

export interface LeafRead extends ValueRead {
  readonly part: 'payload' | 'key';
}

type ValueLocation = Pick<LeafRead, 'part' | 'path'>;

const KNOWN = new WeakMap<Leaf, { readonly reads: readonly LeafRead[]; readonly lookups: readonly LeafRead[] }>();

/** Returns the leaf's reads. They are cached, so callers may compare them by identity. */
export function readsOf(leaf: Leaf): readonly LeafRead[] {
  return analyzeLeaf(leaf).reads;
}

/** Returns the leaf's lookups: the paths of its inputs, and the paths inside those that it tests for null. */
export function lookupsOf(leaf: Leaf): readonly LeafRead[] {
  return analyzeLeaf(leaf).lookups;
}

/** Returns the reads and the lookups in the payload. */
export function payloadReadsOf(predicate: Predicate): LeafRead[] {
  const reads: LeafRead[] = [];
  forEachLeaf(predicate, (leaf) => reads.push(...readsOf(leaf), ...lookupsOf(leaf)));
  return reads.filter(({ part }) => part === 'payload');
}

function analyzeLeaf(leaf: Leaf) {
  if (!KNOWN.has(leaf)) {
    const inputs = sourcesOf(leaf).flatMap((source): LeafRead[] => {
      if (source.from === 'key') return [lookupAt({ part: 'key', path: source.keyPath })];
      return source.from === 'payload' ? [lookupAt({ part: 'payload', path: source.path })] : [];
    });
    const all = [...inputs, ...(leaf.node === 'expression' ? readsOfExpression(leaf) : readsOfValue(leaf))];
    KNOWN.set(leaf, {
      reads: all.filter(({ isLookup }) => !isLookup),
      lookups: all.filter(({ isLookup }) => isLookup),
    });
  }
  return KNOWN.get(leaf)!;
}

function lookupAt(location: ValueLocation): LeafRead {
  return { ...location, isDeep: false, isLookup: true };
}

export function readsBelow(predicate: Predicate): LeafRead[] {
  const reads: LeafRead[] = [];
  forEachLeaf(predicate, (leaf) => reads.push(...readsOf(leaf)));
  return reads;
}

/** `element` is the path of the elements of the innermost `some`. */
function readsOfValue(leaf: ValueLeaf, element: ValueRead['path'] = []): LeafRead[] {
  const { source } = leaf;
  if (leaf.node === 'presence' || leaf.node === 'constant') return [];
  if (leaf.node === 'compare' && leaf.literals.every(({ kind }) => kind === 'null')) return [];
  if (source.from === 'header' || source.from === 'metadata') return [];
  const steps = 'steps' in source ? source.steps.map(({ key, index }) => (index < 0 ? key : null)) : [];
  const path = [...(source.from === 'element' ? element : source.path), ...steps];
  const reads: LeafRead[] = [{ part: 'payload', path, isDeep: leaf.node !== 'some' }];
  if (leaf.node === 'some' && leaf.where !== null)
    forEachLeaf(leaf.where, (inner) => reads.push(...readsOfValue(inner as ValueLeaf, [...path, null])));
  return reads;
}

function readsOfExpression({ inputs, term: whole }: ExpressionLeaf): LeafRead[] {
  const reads: LeafRead[] = [];
  /** The path of the elements of each enclosing loop. */
  const variables: (ValueLocation | undefined)[] = [];

  function read(term: Term, isDeep: boolean): ValueLocation | undefined {
    const location = locateTerm(term);
    if (location !== undefined) reads.push({ ...location, isDeep });
    return location;
  }

  /** Returns the path of a term that only selects a value from the record. For a computed term, records its reads. */
  function locateTerm(term: Term): ValueLocation | undefined {
    switch (term.term) {
      case 'input': {
        const input = inputs[term.index]!;
        if (input.from === 'key') return { part: 'key', path: input.keyPath };
        if (input.from === 'search') reads.push({ part: 'key', path: [], isDeep: true });
        return 'path' in input ? { part: 'payload', path: input.path } : undefined;
      }
      case 'variable':
        return variables[term.level];
      case 'member': {
        const { key } = term;
        read(key, true);
        return inside(locateTerm(term.of), key.term === 'constant' && typeof key.value === 'string' ? key.value : null);
      }
      case 'quantify':
        variables[term.level] = inside(read(term.of, false), null);
        return void read(term.where, true);
      case 'collect': {
        const location = read(term.of, false);
        variables[term.level] = inside(location, null);
        read(term.where, true);
        // The elements that `filter` keeps have the same path as those of the original list.
        return term.collector === 'filter' ? location : undefined;
      }
      case 'has': {
        const location = locateTerm(term.of);
        if (location !== undefined) reads.push({ ...location, isDeep: false, member: term.key });
        return undefined;
      }
      case 'in': {
        const { item } = term;
        read(item, true);
        const location = locateTerm(term.of);
        const testedMember = item.term === 'constant' && typeof item.value === 'string' && { member: item.value };
        if (location !== undefined) reads.push({ ...location, isDeep: true, ...testedMember });
        return undefined;
      }
      case 'call':
        for (const [at, arg] of term.args.entries())
          read(arg, !parametersAt(term.overloads, at).some(({ onlyCounts }) => onlyCounts));
        return undefined;
      default: {
        const operands = operandsOf(term);
        const testsNull =
          term.term === 'relation' && operands.some((one) => one.term === 'constant' && one.value === null);
        for (const operand of operands) {
          const location = locateTerm(operand);
          if (location !== undefined) reads.push(testsNull ? lookupAt(location) : { ...location, isDeep: true });
        }
        return undefined;
      }
    }
  }

  read(whole, true);
  return reads;
}

function inside(location: ValueLocation | undefined, step: string | null): ValueLocation | undefined {
  return location && { part: location.part, path: [...location.path, step] };
}
