/**
 * Converts `net` filters to `laser` documents.
 *
 * `laser` has a third truth, unknown, for a field that is missing or has another type, and it selects only on a match.
 * So the result must match exactly when the `net` filter is true; otherwise it may be either no match or unknown. `all`
 * and `any` preserve this property but `not` doesn't, so negations are pushed down to the equalities:
 *
 * | `net` | equivalent in `laser` |
 * |---|---|
 * | equals a text, boolean or fraction | `eq` |
 * | equals null | `present` and `eq null`, since `eq null` also matches a missing field |
 * | equals the integer 5 | `eq 5`, plus the same test as a timestamp to rule out 5.0 |
 * | equals a whole float 5.0 | none: every test that matches 5.0 also matches 5 |
 * | equals a list | each element is equal, and there is none after the last |
 * | equals an object | none: `laser` can't test that there are no other keys |
 * | does not equal null | the negation of "equals null", whose tests are never unknown |
 * | does not equal anything else | none: comparing an object gives unknown, and so does the negation |
 *
 * A segment of digits may be a key or an index. Both paths are written, and a record has at most one of them.
 */
import { Refusal } from '../../../../core/error-codes.js';
import { DEPTH_CEILING, DEPTH_MAX, FILTER_NODES_MAX, PATH_SEGMENTS_MAX } from '../../../../core/limits/limits.js';
import type { Path } from '../../../../core/record/path.js';
import type { FilterOptions, ConvertedFilter } from '../compiled-filter.js';
import * as laser from '../laser/build.js';
import type { LaserNode, ValueLiteral } from '../laser/build.js';
import { compileLaser } from '../laser/compile.js';
import { readNet } from './compile.js';
import { stepsOf } from './lower.js';
import type { NetNode } from './tree.js';
import { warnOfIgnored } from './warn.js';
import type { FilterReader, JsonLocation } from '../filter-reader.js';
import type { Literal } from '../../ir.js';
import { pathText } from '../../paths.js';
import type { RegexEngine } from '../../text/regex.js';

/** For the constant filters below. Any name works. They test a field so that a malformed payload is still a fault. */
const SOME_FIELD = 'a';
export const EVERY_RECORD = laser.any(laser.present(SOME_FIELD), laser.absent(SOME_FIELD));
export const NO_RECORD = laser.all(laser.present(SOME_FIELD), laser.absent(SOME_FIELD));

const NOTES = [
  `A payload that nests deeper than ${DEPTH_MAX} containers is a fault in \`laser\`; \`net\` allows ${DEPTH_CEILING}.`,
  '`laser` checks headers, which `net` ignores: a record whose `agdx.ct` names another codec is rejected, ' +
    'and one with malformed headers is a fault.',
];
const INTEGER_NOTE =
  'Each integer is compared twice, because 5.0 equals 5 in `laser`. ' +
  'If your records have no such floats, you can remove the `pred_as`.';

const NO_PATTERNS: RegexEngine = { compile: refusePattern, compileBriefly: refusePattern };

function refusePattern(): never {
  throw new Error('a converted filter has no patterns');
}

/** Converts the text of a `net` filter; the fault policy is the default of `net`, `drop`. */
export function netToLaser(text: string, { netCompat }: Pick<FilterOptions, 'netCompat'>): ConvertedFilter {
  const { reader, filter } = readNet(text, false, netCompat);
  const conversion = new Conversion(reader);
  const expr = conversion.matching(filter, true);
  const document = laser.laserText({ expr, codec: 'json', faultPolicy: 'drop' });
  conversion.checkLaserLimits(document, expr);
  const ignored = warnOfIgnored(filter).map(({ pointer, hint }) => `Ignored ${pointer}: ${hint}`);
  return { text: document, notes: [...ignored, ...NOTES, ...(conversion.hasIntegers ? [INTEGER_NOTE] : [])] };
}

/** The parts of the `net` filter that a `laser` node came from: the filter object, its path and its value. */
interface Origin {
  readonly filter: JsonLocation;
  readonly path: JsonLocation;
  readonly value: JsonLocation;
}

type Equality = NetNode & { readonly node: 'eq' };

function originOf({ spot, pathSpot, valueSpot }: Equality): Origin {
  return { filter: spot, path: pathSpot, value: valueSpot };
}

/**
 * The state of one conversion. It counts leaves as it creates them, because lists and numeric path segments multiply
 * them far beyond the `laser` limit.
 */
class Conversion {
  hasIntegers = false;
  private leaves = 0;
  private readonly reader: FilterReader;
  private readonly origins = new Map<LaserNode, Origin>();

  constructor(reader: FilterReader) {
    this.reader = reader;
  }

  /** Returns an expression that matches exactly when the truth of `node` is `wanted`. */
  matching(node: NetNode, wanted: boolean): LaserNode {
    switch (node.node) {
      case 'not':
        return this.matching(node.child, !wanted);
      case 'and':
      case 'or': {
        if (node.children.length === 0) return wanted ? NO_RECORD : EVERY_RECORD;
        const children = node.children.map((child) => this.matching(child, wanted));
        const group = groupOf((node.node === 'and') === wanted ? 'all' : 'any', children);
        return this.recordOrigin({ filter: node.spot, path: node.spot, value: node.spot }, group);
      }
      case 'eq':
        return wanted ? this.equality(node) : this.negation(node);
    }
  }

  /** Refuses a result that exceeds a `laser` limit, pointing at the part of the `net` filter that caused it. */
  checkLaserLimits(document: string, expr: LaserNode): void {
    try {
      compileLaser(document, { strict: true, regex: NO_PATTERNS });
    } catch (thrown) {
      if (!(thrown instanceof Refusal) || thrown.problem.limit === undefined) throw thrown;
      const { detail, field = '', limit, given = 'more' } = thrown.problem;
      this.refuseOverLimit(this.spotOf(expr, field.split('/').slice(2)), detail.split('\n')[0]!, limit, given);
    }
  }

  private refuseOverLimit(spot: JsonLocation, detail: string, limit: string | number, given: string | number): never {
    return this.reader.refuse(spot, `The converted filter exceeds a limit of \`laser\`. ${detail}`, { limit, given });
  }

  private equality(node: Equality): LaserNode {
    const origin = originOf(node);
    const equalities = this.fieldsOf(node).map((field) => this.equals(field, node.value, origin));
    return groupOf('any', equalities);
  }

  private negation(node: Equality): LaserNode {
    if (node.value.kind !== 'null') {
      const detail =
        'A negated equality cannot be converted exactly: `net` selects a record whose field is missing or has ' +
        'another type, and `laser` does not. If that never happens in your records, write the filter with `ne`.';
      this.reader.refuse(node.spot, detail);
    }
    const origin = originOf(node);
    const negations = this.fieldsOf(node).map((path) => {
      const field = this.textOf(path, origin);
      return groupOf('any', this.leavesOf(origin, laser.absent(field), laser.pred(field, 'ne', laser.NULL)));
    });
    return groupOf('all', negations);
  }

  /** Returns the `laser` paths that a `net` path may mean. A record has at most one of them. */
  private fieldsOf({ path, pathSpot }: Equality): readonly Path[] {
    const steps = stepsOf(path);
    if (steps.length > PATH_SEGMENTS_MAX) {
      const detail = `A path may have at most ${PATH_SEGMENTS_MAX} segments; this one has ${steps.length}.`;
      this.refuseOverLimit(pathSpot, detail, PATH_SEGMENTS_MAX, steps.length);
    }
    let fields: readonly Path[] = [[]];
    for (const { key, index } of steps) {
      if (key === '') this.reader.refuse(pathSpot, 'This path has an empty key, which `laser` cannot express.');
      const segments = index < 0 ? [key] : [key, index];
      fields = segments.flatMap((segment) => fields.map((field) => [...field, segment]));
      if (fields.length > FILTER_NODES_MAX) {
        const detail =
          `Each segment of digits may be a key or an index, which gives ${fields.length} paths; ` +
          `the limit is ${FILTER_NODES_MAX}.`;
        this.refuseOverLimit(pathSpot, detail, FILTER_NODES_MAX, fields.length);
      }
    }
    return fields;
  }

  /** Returns an expression that matches exactly when the value at `path` equals the literal. */
  private equals(path: Path, literal: Literal, origin: Origin): LaserNode {
    if (literal.kind === 'array' && literal.items.length > 0) return this.equalsItems(path, literal.items, origin);
    const field = this.textOf(path, origin);
    const is = (value: ValueLiteral): LaserNode => this.allOf(origin, laser.pred(field, 'eq', value));
    switch (literal.kind) {
      case 'null':
        return this.allOf(origin, laser.present(field), laser.pred(field, 'eq', laser.NULL));
      case 'boolean':
        return is(laser.boolean(literal.value));
      case 'string':
        return is(laser.string(literal.value));
      case 'integer':
        return this.equalsInteger(field, literal.value, origin);
      case 'double':
        if (Number.isInteger(literal.value) && isInteger64(BigInt(literal.value))) {
          const detail = 'A whole float cannot be converted, because `laser` has no test that matches 5.0 but not 5.';
          this.reader.refuse(origin.value, detail);
        }
        return is(laser.double(literal.value));
      case 'array': {
        // `contains true` is always decided on an array, and unknown on anything else.
        const isArray = laser.not(laser.pred(field, 'contains', laser.boolean(true)));
        return this.allOf(origin, isArray, laser.absent(pathText([...path, 0])));
      }
      case 'object': {
        const detail =
          'An object cannot be converted, because `laser` cannot test that there are no other keys. ' +
          'Compare its members one by one.';
        return this.reader.refuse(origin.value, detail);
      }
    }
  }

  private equalsItems(path: Path, items: readonly Literal[], origin: Origin): LaserNode {
    const { json, pointer } = origin.value;
    const equalities = items.map((item, at) => {
      const value = json.kind === 'array' ? { json: json.items[at]!, pointer: `${pointer}/${at}` } : origin.value;
      return this.equals([...path, at], item, { ...origin, value });
    });
    const end = this.allOf(origin, laser.absent(pathText([...path, items.length])));
    return groupOf('all', [...equalities, end]);
  }

  private equalsInteger(field: string, value: bigint, origin: Origin): LaserNode {
    this.hasIntegers = true;
    if (value <= LONG_MOST) {
      const integer = laser.long(value);
      const isInteger = laser.predAs(field, 'eq', integer, { kind: 'timestamp', format: 'epoch_micros' });
      return this.allOf(origin, laser.pred(field, 'eq', integer), isInteger);
    }
    // Too large for a `long` or an instant, so compare it as a decimal. That fails if a float has the same digits.
    if (String(Number(value)) === String(value)) {
      const detail =
        'This integer cannot be converted: beyond 63 bits `laser` compares by digits, and a float has the same digits.';
      this.reader.refuse(origin.value, detail);
    }
    const isNumber = laser.pred(field, 'gt', laser.long(0));
    return this.allOf(origin, isNumber, laser.predAs(field, 'eq', laser.string(String(value)), { kind: 'number' }));
  }

  private textOf(path: Path, origin: Origin): string {
    if (path.length > 0) return pathText(path);
    return this.reader.refuse(
      origin.path,
      'The empty path means the whole event, which `laser` cannot compare. Name a field instead.',
    );
  }

  private allOf(origin: Origin, ...leaves: readonly LaserNode[]): LaserNode {
    return groupOf('all', this.leavesOf(origin, ...leaves));
  }

  private leavesOf(origin: Origin, ...leaves: readonly LaserNode[]): readonly LaserNode[] {
    this.leaves += leaves.length;
    if (this.leaves > FILTER_NODES_MAX) {
      const detail = `A filter may have at most ${FILTER_NODES_MAX} nodes; here it reaches ${this.leaves}.`;
      this.refuseOverLimit(origin.filter, detail, FILTER_NODES_MAX, this.leaves);
    }
    return leaves.map((leaf) => this.recordOrigin(origin, leaf));
  }

  private recordOrigin(origin: Origin, node: LaserNode): LaserNode {
    if (!this.origins.has(node)) this.origins.set(node, origin);
    return node;
  }

  /** Maps the `tokens` of a pointer into the `laser` expression back to a part of the `net` filter. */
  private spotOf(root: LaserNode, tokens: readonly string[]): JsonLocation {
    let node = root;
    let at = 0;
    while (at < tokens.length && (node.node === 'all' || node.node === 'any')) {
      node = node.children[Number(tokens[at + 1])]!;
      at += 2;
    }
    const origin = this.origins.get(node);
    if (origin === undefined) return { json: this.reader.document.root, pointer: '' };
    const member = tokens.slice(at);
    return member.includes('value') ? origin.value : member.length > 0 ? origin.path : origin.filter;
  }
}

const LONG_MOST = 2n ** 63n - 1n;

/** Returns true if a payload can have this value as an integer. Both languages read larger numbers as doubles. */
function isInteger64(value: bigint): boolean {
  return value >= -(2n ** 63n) && value < 2n ** 64n;
}

/** Builds a group, or returns its only child. Flattens groups of the same kind, since `laser` allows only 8 levels. */
function groupOf(kind: 'all' | 'any', nodes: readonly LaserNode[]): LaserNode {
  const [deciding, neutral] = kind === 'all' ? [NO_RECORD, EVERY_RECORD] : [EVERY_RECORD, NO_RECORD];
  if (nodes.includes(deciding)) return deciding;
  const children = nodes
    .filter((node) => node !== neutral)
    .flatMap((node) => (node.node === kind ? node.children : [node]));
  const [only] = children;
  if (only === undefined) return neutral;
  return children.length === 1 ? only : { node: kind, children };
}
