/**
 * Computes the normal form of an `iii` filter, as a tree and as the text that its digest covers
 * (docs/contract/iii-filter.md §5).
 *
 * The text is compact JSON. Numbers use the shortest digits of their double (`1`, never `1.0` or `-0`), and strings are
 * written as in `laser` (docs/contract/laser-filter.md §1). Operands stay as written, including the order of their
 * members.
 *
 * Normalising twice changes nothing. The normal form matches the same records as its source: every clause is true or
 * false, so their order and repeats don't matter.
 */
import { domainDigest } from '../../../../core/digest.js';
import type { JsonDocument } from '../../../../core/json/exact-json.js';
import type { JsonNode } from '../../../../core/json/json-node.js';
import { filterText, type NormalMember, objectText, orderClauses, orderOperators } from './normal-form.js';
import type { IiiClause, ParsedIiiFilter, IiiOperator } from './tree.js';

/** Hashed with the text, so that the same text in another language gets another digest. */
const DIGEST_DOMAIN = 'winnow.iii-filter.v1';

/** A part of the tree in normal form and its text. */
interface Normal<Part> {
  readonly part: Part;
  readonly text: string;
}

/** Sorts the clauses and operators of a filter, and returns it with its canonical text. */
export function normalForm(document: JsonDocument, filter: ParsedIiiFilter): Normal<ParsedIiiFilter> {
  if (filter.clauses.length === 0) return { part: filter, text: filterText([]) };
  const clauses = orderClauses(filter.clauses.map((clause) => normalClause(document, clause)));
  return { part: { ...filter, clauses: clauses.map(({ part }) => part) }, text: filterText(clauses) };
}

/** SHA-256 of a normal form under this dialect's domain, lower-case hex. */
export function iiiDigest(canonical: string): string {
  return domainDigest(DIGEST_DOMAIN, canonical);
}

/** Writes a value without white space, with members in written order and canonical numbers and strings. */
export function compactText(document: JsonDocument, node: JsonNode): string {
  switch (node.kind) {
    case 'object':
      return objectText(node.members.map(({ key, value }) => ({ key: key.value, text: compactText(document, value) })));
    case 'array':
      return `[${node.items.map((item) => compactText(document, item)).join(',')}]`;
    case 'string':
      return JSON.stringify(node.value);
    case 'number':
      return JSON.stringify(document.doubleOf(node));
    default:
      return document.sourceOf(node);
  }
}

/** Returns the canonical text of a clause. Clauses with the same text are equivalent. */
export function clauseText(document: JsonDocument, clause: IiiClause): string {
  return objectText([normalClause(document, clause)]);
}

function normalClause(document: JsonDocument, clause: IiiClause): Normal<IiiClause> & NormalMember {
  switch (clause.node) {
    case 'path': {
      const { part: operators, text } = normalOperators(document, clause.operators);
      return { key: clause.path.text, text, part: { ...clause, operators } };
    }
    case 'or': {
      const filters = clause.filters.map((filter) => normalForm(document, filter));
      const text = `[${filters.map((filter) => filter.text).join(',')}]`;
      return { key: '$or', text, part: { ...clause, filters: filters.map(({ part }) => part) } };
    }
    case 'not': {
      const { part: filter, text } = normalForm(document, clause.filter);
      return { key: '$not', text, part: { ...clause, filter } };
    }
  }
}

function normalOperators(document: JsonDocument, operators: readonly IiiOperator[]): Normal<readonly IiiOperator[]> {
  const ordered = orderOperators(operators.map((operator) => normalOperator(document, operator)));
  return { part: ordered.map(({ part }) => part), text: objectText(ordered) };
}

function normalOperator(document: JsonDocument, operator: IiiOperator): Normal<IiiOperator> & NormalMember {
  const key = operator.name;
  if (operator.name !== '$any') return { key, text: compactText(document, operator.spot.json), part: operator };
  const { where } = operator;
  if (where.form === 'filter') {
    const { part: filter, text } = normalForm(document, where.filter);
    return { key, text, part: { ...operator, where: { form: 'filter', filter } } };
  }
  const { part: operators, text } = normalOperators(document, where.operators);
  return { key, text, part: { ...operator, where: { form: 'operators', operators } } };
}
