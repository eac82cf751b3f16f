/**
 * Compares an `iii` filter with the limits of the language itself, which are lower than ours
 * (docs/contract/iii-filter.md §6). The filter is already within our limits, and those bound the recursion.
 */
import type { JsonNode } from '../../../../core/json/json-node.js';
import type { FilterWarning } from '../compiled-filter.js';
import type { FilterReader, JsonLocation } from '../filter-reader.js';
import type { ParsedIiiFilter, IiiOperator } from './tree.js';

/** The limits that the language sets for every engine. Only those that are lower than `III_LIMITS` are here. */
const III_LANGUAGE_LIMITS = {
  /** The size of the filter without white space, in UTF-8. A filter in normal form (canonical text) is exempt. */
  sourceBytes: 8192,
  /** The outer filter is 1. Each `$or` member, `$not` and `$any` operand adds one. */
  depth: 8,
  /** `$eq` … `$any`, `$or` and `$not`. Paths and `$and` are free. */
  operators: 64,
  /** Segments of a path after its root. */
  pathSteps: 16,
  /** Levels of arrays and objects in one literal. */
  literalDepth: 32,
  /** Levels of arrays and objects in the whole text. This is what bounds nested `$and`s. */
  jsonDepth: 120,
} as const;

type LimitName = keyof typeof III_LANGUAGE_LIMITS;

const UNITS: Readonly<Record<LimitName, string>> = {
  sourceBytes: 'bytes without white space',
  depth: 'levels of filters',
  operators: 'operators',
  pathSteps: 'path segments after the root',
  literalDepth: 'levels in a literal',
  jsonDepth: 'levels of JSON',
};

/** An exceeded limit. `spot` locates the first part of the filter that exceeds it; `given` is the highest value. */
export interface Excess {
  readonly name: LimitName;
  readonly spot: JsonLocation;
  readonly given: number;
}

/** Returns one entry for each exceeded limit. `sourceBytes` is null for a normal form, which may have any size. */
export function findExceededLimits(filter: ParsedIiiFilter, sourceBytes: number | null): Excess[] {
  const check = new PortabilityCheck();
  if (sourceBytes !== null) check.measure('sourceBytes', filter.spot, sourceBytes);
  check.filter(filter, 1);
  check.measure('jsonDepth', filter.spot, nesting(filter.spot.json));
  return [...check.found.values()];
}

export function warnOfExcess(excess: Excess): FilterWarning {
  const hint = `${describe(excess)} Winnow runs it, but other engines refuse it.`;
  return { pointer: excess.spot.pointer, reason: 'beyond_language', hint };
}

export function refuseExcess(reader: FilterReader, excess: Excess): never {
  const detail = `${describe(excess)} Simplify it, or leave out \`portable\` if only Winnow has to run it.`;
  return reader.refuse(excess.spot, detail, { limit: III_LANGUAGE_LIMITS[excess.name], given: excess.given });
}

function describe({ name, given }: Excess): string {
  return `The language iii allows at most ${III_LANGUAGE_LIMITS[name]} ${UNITS[name]}; this filter has ${given}.`;
}

class PortabilityCheck {
  readonly found = new Map<LimitName, Excess>();
  private operatorCount = 0;

  measure(name: LimitName, spot: JsonLocation, given: number): void {
    const before = this.found.get(name);
    if (given <= (before?.given ?? III_LANGUAGE_LIMITS[name])) return;
    this.found.set(name, { name, spot: before?.spot ?? spot, given });
  }

  filter({ spot, clauses }: ParsedIiiFilter, depth: number): void {
    this.measure('depth', spot, depth);
    for (const clause of clauses) {
      if (clause.node === 'path') {
        this.measure('pathSteps', clause.key, clause.path.steps.length);
        for (const operator of clause.operators) this.operator(operator, depth);
      } else {
        this.measure('operators', clause.key, ++this.operatorCount);
        for (const inner of clause.node === 'or' ? clause.filters : [clause.filter]) this.filter(inner, depth + 1);
      }
    }
  }

  private operator(operator: IiiOperator, depth: number): void {
    const { spot } = operator;
    this.measure('operators', spot, ++this.operatorCount);
    if (operator.name !== '$any') {
      // The list of `$in` holds literals, but isn't one.
      const isList = operator.name === '$in' || operator.name === '$nin';
      this.measure('literalDepth', spot, nesting(spot.json) - (isList ? 1 : 0));
    } else if (operator.where.form === 'filter') {
      this.filter(operator.where.filter, depth + 1);
    } else {
      this.measure('depth', spot, depth + 1);
      for (const inner of operator.where.operators) this.operator(inner, depth + 1);
    }
  }
}

/** Counts the levels of arrays and objects: 0 for `1`, and 2 for `[{}]`. */
function nesting(json: JsonNode): number {
  if (json.kind !== 'array' && json.kind !== 'object') return 0;
  const children = json.kind === 'array' ? json.items : json.members.map(({ value }) => value);
  return 1 + children.reduce((deepest, child) => Math.max(deepest, nesting(child)), 0);
}
