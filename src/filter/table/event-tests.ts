/** What Debezium writes, as predicates. So they are read with a filter's own codec and schemas, in the same walk. */
import { EXPRESSION_WORK_MAX } from '../../core/limits/expression-limits.js';
import { type Path, pathKey } from '../../core/record/path.js';
import { PLACEHOLDER, PLACEHOLDER_FORMS } from '../../core/record/placeholder.js';
import { MATCH, NO_MATCH } from '../../core/record/truth.js';
import type { CompareLeaf, Predicate, Undecided } from '../ir.js';
import { readsBelow } from '../term-reads.js';

/** A `message` is from `pg_logical_emit_message`, and changes no row. The most frequent kinds come first. */
export const EVENT_KINDS = ['update', 'create', 'delete', 'truncate', 'withoutOldRow', 'message'] as const;

export type EventKind = (typeof EVENT_KINDS)[number];

const NEVER: Undecided = { missing: NO_MATCH, nullValue: NO_MATCH, incomparable: NO_MATCH, flagsMismatch: false };

/** No payload is of two kinds. MongoDB's rows are texts, so its events are of none. */
export function kindTest(kind: EventKind, event: Path): Predicate {
  const op = (...letters: string[]): Predicate => isAmong([...event, 'op'], letters);
  // No text is less than the empty one, so only `undecided` can give a match.
  const row = (name: string, undecided: Partial<Undecided>): Predicate => ({
    ...isAmong([...event, name], ['']),
    op: 'lt',
    undecided: { ...NEVER, ...undecided },
  });
  const has = (name: string): Predicate => row(name, { incomparable: MATCH });
  const lacks = (name: string): Predicate => row(name, { missing: MATCH, nullValue: MATCH });
  const conditions: Record<EventKind, Predicate[]> = {
    update: [op('u'), has('before'), has('after')],
    create: [op('c', 'r'), lacks('before'), has('after')],
    delete: [op('d'), has('before'), lacks('after')],
    truncate: [op('t'), lacks('before'), lacks('after')],
    withoutOldRow: [op('u', 'd'), lacks('before'), { node: 'any', children: [has('after'), lacks('after')] }],
    message: [op('m'), lacks('before'), lacks('after')],
  };
  return { node: 'all', children: conditions[kind] };
}

/** Returns the values that the filter tests, and those around them. Any of them may be a column. */
export function testedPaths(root: Predicate): Path[] {
  const paths = readsBelow(root).flatMap(({ part, path }) =>
    part === 'payload' ? path.map((_, at) => path.slice(0, at + 1)) : [],
  );
  const named = paths.filter((path) => path.every((step) => typeof step === 'string'));
  return [...new Map(named.map((path) => [pathKey(path), path])).values()];
}

/** Matches if the value is a placeholder: as a text, in a list of texts, in a map, or as bytes or a list of numbers. */
export function placeholderTest(path: Path): Predicate {
  const bytes = new TextEncoder().encode(PLACEHOLDER);
  const first = isAmong([...path, 0], PLACEHOLDER_FORMS);
  const beginsAlike: Predicate = { ...first, literals: [{ kind: 'integer', value: BigInt(bytes[0]!) }] };
  const hasBytes: Predicate = {
    node: 'expression',
    inputs: [{ from: 'payload', path }],
    term: {
      term: 'relation',
      op: 'eq',
      left: { term: 'bytes', of: { term: 'input', index: 0 } },
      right: { term: 'constant', value: bytes },
    },
    workMax: EXPRESSION_WORK_MAX,
    text: `placeholder ${pathKey(path)}`,
  };
  const inMap = isAmong([...path, PLACEHOLDER], [PLACEHOLDER]);
  return {
    node: 'any',
    children: [isAmong(path, PLACEHOLDER_FORMS), first, inMap, { node: 'all', children: [beginsAlike, hasBytes] }],
  };
}

function isAmong(path: Path, texts: readonly string[]): CompareLeaf {
  const literals = texts.map((value) => ({ kind: 'string' as const, value }));
  return { node: 'compare', source: { from: 'payload', path }, op: 'in', literals, numbers: 'exact', undecided: NEVER };
}
