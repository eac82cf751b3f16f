/**
 * Warns about probable mistakes in a valid `iii` filter: conditions that never or always match, repeated clauses, and
 * paths that no record has (`warnings` in docs/contract/scan-protocol.md §2).
 *
 * The checks are local: an operator is only compared with the others in the same object. The filter's node count bounds
 * the number of warnings, and they never change what it selects.
 */
import type { JsonDocument } from '../../../../core/json/exact-json.js';
import { PAYLOAD_BYTES_CEILING } from '../../../../core/limits/limits.js';
import type { FilterOptions, FilterWarning } from '../compiled-filter.js';
import type { ValueLeaf, LoweredFilter } from '../../ir.js';
import { exclusionOf } from '../../advice/leaf-overlap.js';
import type { RegexEngine } from '../../text/regex.js';
import { clauseText, normalForm } from './canonical.js';
import { operatorLeaf } from './lower.js';
import type { IiiClause, ParsedIiiFilter, IiiOperator, IiiPath } from './tree.js';

/** Returns the warnings for a validated filter and its settings, in written order. */
export function warnIii(
  json: JsonDocument,
  filter: ParsedIiiFilter,
  { document, mismatchPolicy }: FilterOptions,
  regex: RegexEngine,
): readonly FilterWarning[] {
  const walk = new WarningWalk(json, document, regex);
  if (mismatchPolicy === 'pass') {
    const hint = '`mismatch_policy` has no effect, because an `iii` filter never reports a mismatch. Remove it.';
    walk.warnings.push({ pointer: '', reason: 'idle_policy', hint });
  }
  walk.filter(filter);
  return walk.warnings;
}

/** Warns if the filter has so many `$any` conditions that `ELEMENT_WORK_MAX` lowers its payload size limit. */
export function warnOfSmallerPayloads({ payloadBytesMax }: LoweredFilter): readonly FilterWarning[] {
  if (payloadBytesMax >= PAYLOAD_BYTES_CEILING) return [];
  const hint =
    `The \`$any\` conditions test so much per element that payloads of more than ${payloadBytesMax} bytes ` +
    'become `too_large` faults. Use fewer conditions to raise the limit.';
  return [{ pointer: '', reason: 'smaller_payloads', hint }];
}

class WarningWalk {
  readonly warnings: FilterWarning[] = [];
  private readonly json: JsonDocument;
  private readonly document: FilterOptions['document'];
  private readonly regex: RegexEngine;

  constructor(json: JsonDocument, document: FilterOptions['document'], regex: RegexEngine) {
    this.json = json;
    this.document = document;
    this.regex = regex;
  }

  filter({ clauses }: ParsedIiiFilter): void {
    this.warnOfRepeats(clauses.map((clause) => [clause.key.pointer, clauseText(this.json, clause)]));
    for (const clause of clauses) this.clause(clause);
  }

  private clause(clause: IiiClause): void {
    const { pointer } = clause.spot;
    switch (clause.node) {
      case 'path':
        this.path(pointer, clause.path);
        this.operators(clause.operators);
        return;
      case 'not':
        if (clause.filter.clauses.length === 0) {
          this.warn(
            pointer,
            'never_true',
            'An empty filter matches everything, so this `$not` never matches. Add a condition.',
          );
        }
        this.filter(clause.filter);
        return;
      case 'or':
        this.filters(clause.filters);
    }
  }

  /** The members of an `$or`. */
  private filters(filters: readonly ParsedIiiFilter[]): void {
    const empty = filters.find(({ clauses }) => clauses.length === 0);
    if (empty !== undefined) {
      const hint = 'An empty filter matches everything, so the whole `$or` does too. Remove it or add a condition.';
      this.warn(empty.spot.pointer, 'always_true', hint);
    }
    const others = filters.filter(({ clauses }) => clauses.length > 0);
    this.warnOfRepeats(others.map((filter) => [filter.spot.pointer, normalForm(this.json, filter).text]));
    for (const filter of others) this.filter(filter);
  }

  /** With `document: input`, a record only has `input` (its payload) and `metadata.headers`. */
  private path(pointer: string, { root, steps: [first] }: IiiPath): void {
    if (this.document !== 'input' || root === 'input' || root === '@') return;
    if (root !== 'metadata') {
      this.warn(
        pointer,
        'path_never_there',
        `With \`document: input\` a record has no \`${root}\`. Start the path with \`input\` to test the payload.`,
      );
    } else if (first !== undefined && first.key !== 'headers') {
      const hint = 'With `document: input`, `metadata` only contains `headers`. Write `metadata.headers.<key>`.';
      this.warn(pointer, 'path_never_there', hint);
    }
  }

  private operators(operators: readonly IiiOperator[]): void {
    const before: { readonly name: string; readonly leaf: ValueLeaf }[] = [];
    let isPossible = true;
    for (const operator of operators) {
      const { name, spot } = operator;
      if (name === '$in' && operator.literals.length === 0) {
        this.warn(spot.pointer, 'never_true', '`$in` with an empty list never matches. Add a value.');
      } else if (name === '$nin' && operator.literals.length === 0) {
        this.warn(
          spot.pointer,
          'always_true',
          '`$nin` with an empty list always matches, even an absent value. Add a value or remove it.',
        );
      }
      const leaf = operatorLeaf(operator);
      if (leaf !== undefined) {
        const other = isPossible && before.find((one) => exclusionOf(one.leaf, leaf, this.regex) !== undefined);
        if (other) {
          this.warn(
            spot.pointer,
            'never_true',
            `No value satisfies both \`${name}\` and \`${other.name}\`. Use \`$or\` if either is enough.`,
          );
          isPossible = false;
        }
        before.push({ name, leaf });
      }
      if (name !== '$any') continue;
      if (operator.where.form === 'filter') this.filter(operator.where.filter);
      else this.operators(operator.where.operators);
    }
  }

  /** Warns about each clause or filter whose canonical text equals that of an earlier one in `parts`. */
  private warnOfRepeats(parts: readonly (readonly [pointer: string, text: string])[]): void {
    const seen = new Map<string, string>();
    for (const [pointer, text] of parts) {
      const earlier = seen.get(text);
      if (earlier === undefined) seen.set(text, pointer);
      else this.warn(pointer, 'duplicate_child', `This repeats ${earlier}. Remove one of them.`);
    }
  }

  private warn(pointer: string, reason: FilterWarning['reason'], hint: string): void {
    this.warnings.push({ pointer, reason, hint });
  }
}
