/**
 * Parses the text of an `iii` filter into the dialect's tree (docs/contract/iii-filter.md §2,
 * docs/contract/iii-filter.md §3).
 *
 * This file checks each part on its own, including the limits on lists, numbers and paths. `validate.ts` checks
 * the limits on the whole filter.
 *
 * Ambiguous input is refused: unknown keys, and repeated keys even inside a literal. We could apply both clauses of a
 * repeated path, but most JSON parsers keep only the last, so the filter would mean something else in other tools.
 *
 * The JSON reader's depth limit bounds the recursion.
 */
import { III_LIMITS } from '../../../../core/limits/limits.js';
import { type ObjectEntry, type FilterReader, nameOfKind, shown, type JsonLocation, textAt } from '../filter-reader.js';
import type { Literal } from '../../ir.js';
import { nearestWord } from '../nearest-word.js';
import { readLiteral } from './parse-literal.js';
import { readPath } from './parse-path.js';
import {
  type ElementCondition,
  type IiiClause,
  type ParsedIiiFilter,
  type IiiOperator,
  LOGIC,
  OPERATORS,
} from './tree.js';

/** Reads the whole text. */
export function parseIii(reader: FilterReader): ParsedIiiFilter {
  return new Parser(reader).filter({ json: reader.document.root, pointer: '' }, false);
}

class Parser {
  private readonly reader: FilterReader;

  constructor(reader: FilterReader) {
    this.reader = reader;
  }

  /** `inElement` is true inside `$any`, where paths start at the element. */
  filter(spot: JsonLocation, inElement: boolean): ParsedIiiFilter {
    const clauses: IiiClause[] = [];
    this.collect(spot, inElement, clauses);
    return { spot, clauses };
  }

  /** Appends the clauses of a filter, flattening `$and`. */
  private collect(filter: JsonLocation, inElement: boolean, clauses: IiiClause[]): void {
    for (const entry of this.reader.entries(filter, 'a filter')) {
      const { spot } = entry;
      const key = { json: entry.key, pointer: spot.pointer };
      switch (entry.key.value) {
        case '$and':
          for (const member of this.filters(entry)) this.collect(member, inElement, clauses);
          break;
        case '$or': {
          const filters = this.filters(entry).map((member) => this.filter(member, inElement));
          clauses.push({ node: 'or', key, spot, filters });
          break;
        }
        case '$not':
          clauses.push({ node: 'not', key, spot, filter: this.filter(spot, inElement) });
          break;
        default: {
          if (entry.key.value.startsWith('$')) this.refuseName(entry, 'A filter', LOGIC, 'and paths');
          const path = readPath(this.reader, key, inElement);
          clauses.push({ node: 'path', key, spot, path, operators: this.operators(spot) });
        }
      }
    }
  }

  /** The members of `$and` or `$or`. */
  private filters({ key, spot }: ObjectEntry): JsonLocation[] {
    const members = this.list(spot, key.value, 'filters');
    if (members.length === 0) {
      this.reader.refuse(spot, `\`${key.value}\` needs at least one filter.`, { limit: 1, given: 0 });
    }
    return members;
  }

  /** The operators of a path, or of an element; at least one. */
  private operators(spot: JsonLocation): IiiOperator[] {
    if (spot.json.kind !== 'object') {
      const detail = `Expected an object of operators, not ${nameOfKind(spot.json)}. To test equality, write \`{"$eq": …}\`.`;
      this.reader.refuse(spot, detail);
    }
    const operators = Array.from(this.reader.entries(spot, 'operators'), (entry) => this.operator(entry));
    if (operators.length === 0)
      this.reader.refuse(spot, 'A path needs at least one operator, such as `$eq`.', { limit: 1, given: 0 });
    return operators;
  }

  private operator(entry: ObjectEntry): IiiOperator {
    const { spot } = entry;
    const name = OPERATORS.find((known) => known === entry.key.value);
    switch (name) {
      case undefined:
        return this.refuseName(entry, 'An object of operators', OPERATORS, '(no paths or logic)');
      case '$eq':
      case '$ne':
        return { name, spot, literals: [readLiteral(this.reader, spot)] };
      case '$in':
      case '$nin':
        return { name, spot, literals: this.items(spot, name) };
      case '$prefix':
        textAt(this.reader, spot, 'the operand of `$prefix`');
        return { name, spot, literals: [readLiteral(this.reader, spot)] };
      case '$exists':
        if (spot.json.kind !== 'boolean') {
          return this.reader.refuse(spot, `\`$exists\` takes true or false, not ${nameOfKind(spot.json)}.`);
        }
        return { name, spot, wanted: spot.json.value };
      case '$any':
        return { name, spot, where: this.elementCondition(spot) };
      default:
        if (spot.json.kind !== 'number' && spot.json.kind !== 'string') {
          const detail = `\`${name}\` takes a number or a string, not ${nameOfKind(spot.json)}. Other types have no order.`;
          this.reader.refuse(spot, detail);
        }
        return { name, spot, literals: [readLiteral(this.reader, spot)] };
    }
  }

  private items(spot: JsonLocation, name: string): Literal[] {
    const items = this.list(spot, name, 'values');
    const limit = III_LIMITS.in_items_max;
    if (items.length > limit) {
      const detail = `The list of \`${name}\` may have at most ${limit} items; this one has ${items.length}.`;
      this.reader.refuse(spot, detail, { limit, given: items.length });
    }
    return items.map((item) => readLiteral(this.reader, item));
  }

  private list(spot: JsonLocation, name: string, what: string): JsonLocation[] {
    const { json, pointer } = spot;
    if (json.kind !== 'array') {
      return this.reader.refuse(spot, `\`${name}\` takes a list of ${what}, not ${nameOfKind(json)}.`);
    }
    return json.items.map((item, index) => ({ json: item, pointer: `${pointer}/${index}` }));
  }

  /** Reads the operand of `$any`. The first key decides its form, and keys of the other form are refused. */
  private elementCondition(spot: JsonLocation): ElementCondition {
    const first = spot.json.kind === 'object' ? spot.json.members[0]?.key.value : undefined;
    return OPERATORS.some((name) => name === first)
      ? { form: 'operators', operators: this.operators(spot) }
      : { form: 'filter', filter: this.filter(spot, true) };
  }

  private refuseName({ key, spot }: ObjectEntry, holder: string, known: readonly string[], alsoAllowed: string): never {
    const name = key.value;
    const nearest = nearestWord(name, [...LOGIC, ...OPERATORS]);
    const isKnown = nearest === name;
    const meant = nearest === undefined || isKnown ? '' : ` Did you mean \`${nearest}\`?`;
    const detail = `${holder} may only contain ${known.join(', ')} ${alsoAllowed}, not \`${shown(name)}\`.${meant}`;
    return this.reader.refuse({ json: key, pointer: spot.pointer }, detail);
  }
}
