/**
 * Builds the labels of the nodes in an explanation (docs/contract/laser-filter.md §5). For example:
 * `after.mode eq "safe"`, `number(amount) gte 12.5`, `header priority gte 2`, `fields.mode is present`,
 * `name glob "a*" ignoring case`.
 *
 * Labels are meant for people. No program parses them.
 */
import { MATCH } from '../../../core/record/truth.js';
import type { CoerceLeaf, CompareLeaf, Literal, LoweredFilter, Predicate, ValueSource } from '../ir.js';
import { pathText } from '../paths.js';

/** What a reply shows of a node. `span` counts UTF-8 bytes of the filter's text, and only expressions have it. */
export interface Caption {
  readonly label: string;
  readonly span?: { readonly start: number; readonly end: number };
}

const OPERATORS: Partial<Record<Predicate['node'], string>> = { all: '&&', any: '||', not: '!' };

/** A part of an expression is shown as it was written, on one line. */
export function captionOf({ spans }: LoweredFilter, predicate: Predicate): Caption {
  const written = spans?.get(predicate);
  if (written === undefined) return { label: labelOf(predicate) };
  const { text, ...span } = written;
  return { label: OPERATORS[predicate.node] ?? onOneLine(text), span };
}

/** Unlike a label, this has the node's children too. */
export function conditionText({ spans }: LoweredFilter, predicate: Predicate): string {
  return onOneLine(spans?.get(predicate)?.text ?? whereText(predicate));
}

function onOneLine(text: string): string {
  return text.replaceAll(/\r?\n\s*/g, ' ');
}

export function labelOf(predicate: Predicate): string {
  switch (predicate.node) {
    case 'all':
    case 'any':
    case 'not':
      return predicate.node;
    case 'presence':
      return `${subjectText(predicate.source)} is ${predicate.wanted ? 'present' : 'absent'}`;
    case 'compare':
      return `${subjectText(predicate.source)} ${predicate.op} ${literalsText(predicate, literalText)}`;
    case 'coerce':
      return coerceLabel(predicate);
    case 'text': {
      const ignoring = predicate.caseInsensitive ? ' ignoring case' : '';
      return `${subjectText(predicate.source)} ${predicate.kind} ${JSON.stringify(predicate.pattern)}${ignoring}`;
    }
    case 'some':
      return `${subjectText(predicate.source)} has an element${predicate.where === null ? '' : ` where ${whereText(predicate.where)}`}`;
    case 'constant':
      return predicate.truth === MATCH ? 'every record' : 'no record';
    case 'expression':
      return predicate.text;
  }
}

function coerceLabel(leaf: CoerceLeaf): string {
  const { coercion } = leaf;
  const name = coercion.kind === 'number' ? 'number' : coercion.format;
  // A coerced literal is a number or an instant even if it was written as text, so it gets no quotes.
  return `${name}(${subjectText(leaf.source)}) ${leaf.op} ${literalsText(leaf, bareText)}`;
}

/** Names a source for the user: the path as written, or the header key. */
export function sourceText(source: ValueSource): string {
  if (source.from === 'header') return `header ${source.key}`;
  return source.from === 'payload' ? (source.written ?? pathText(source.path)) : source.written;
}

/** Like `sourceText`, but also has a name for the empty path. */
function subjectText(source: ValueSource): string {
  return sourceText(source) || 'the payload';
}

/** A condition in one line: `(@.sku eq "a" and not @.qty lt 2)`. */
function whereText(node: Predicate): string {
  if (node.node === 'not') return `not ${whereText(node.child)}`;
  if (node.node !== 'all' && node.node !== 'any') return labelOf(node);
  return `(${node.children.map(whereText).join(node.node === 'all' ? ' and ' : ' or ')})`;
}

function literalsText(leaf: CompareLeaf | CoerceLeaf, text: (literal: Literal) => string): string {
  return leaf.op === 'in' ? `[${leaf.literals.map(text).join(', ')}]` : text(leaf.literals[0]!);
}

function bareText(literal: Literal): string {
  return literal.kind === 'string' ? literal.value : literalText(literal);
}

/** Writes a literal as JSON. */
export function literalText(literal: Literal): string {
  switch (literal.kind) {
    case 'null':
      return 'null';
    case 'string':
      return JSON.stringify(literal.value);
    case 'double':
      return doubleText(literal.value);
    case 'array':
      return `[${literal.items.map(literalText).join(', ')}]`;
    case 'object':
      return `{${[...literal.members].map(([key, value]) => `${JSON.stringify(key)}: ${literalText(value)}`).join(', ')}}`;
    default:
      return String(literal.value);
  }
}

/** A double never looks like an integer: `1.0`, `-0.0`. */
function doubleText(value: number): string {
  const text = Object.is(value, -0) ? '-0' : String(value);
  return /[.e]/.test(text) ? text : `${text}.0`;
}
