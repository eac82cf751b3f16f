/**
 * Checks the depth and the node count of an `iii` filter (docs/contract/iii-filter.md §6). A refusal points to the
 * first part, in written order, that exceeds the limit.
 *
 * `parse.ts` checks the limits on single parts, and `compile.ts` the limit on the text.
 */
import { III_LIMITS } from '../../../../core/limits/limits.js';
import type { FilterReader, JsonLocation } from '../filter-reader.js';
import type { ParsedIiiFilter, IiiOperator } from './tree.js';

/** Refuses the filter if it nests too deeply or has too many nodes. */
export function validateIii(reader: FilterReader, filter: ParsedIiiFilter): void {
  new Validation(reader).filter(filter, 1);
}

class Validation {
  private readonly reader: FilterReader;
  private nodes = 0;

  constructor(reader: FilterReader) {
    this.reader = reader;
  }

  filter(filter: ParsedIiiFilter, depth: number): void {
    this.enter(filter.spot, depth);
    for (const clause of filter.clauses) {
      this.count(clause.key);
      if (clause.node === 'path') this.operators(clause.operators, depth);
      else if (clause.node === 'not') this.filter(clause.filter, depth + 1);
      else for (const member of clause.filters) this.filter(member, depth + 1);
    }
  }

  private operators(operators: readonly IiiOperator[], depth: number): void {
    for (const operator of operators) {
      if (operator.name !== '$any') continue;
      const { spot, where } = operator;
      this.count(spot);
      if (where.form === 'filter') {
        this.filter(where.filter, depth + 1);
      } else {
        this.enter(spot, depth + 1);
        this.operators(where.operators, depth + 1);
      }
    }
  }

  private enter(spot: JsonLocation, given: number): void {
    const limit = III_LIMITS.depth_max;
    if (given <= limit) return;
    this.reader.refuse(spot, `A filter may nest at most ${limit} levels; here it reaches ${given}.`, { limit, given });
  }

  private count(spot: JsonLocation): void {
    this.nodes += 1;
    const limit = III_LIMITS.nodes_max;
    if (this.nodes <= limit) return;
    const detail =
      `A filter may have at most ${limit} path clauses, \`$or\`, \`$not\` and \`$any\` together; ` +
      `this is number ${this.nodes}.`;
    this.reader.refuse(spot, detail, { limit, given: this.nodes });
  }
}
