/**
 * Estimates a filter's cost per record from its shape alone (`cost` in the reply of `validate`).
 *
 * The score follows short-circuit evaluation: header tests first, then payload tests in written order, each weighted by
 * the chance that evaluation reaches it. It ranks filters that each run alone over similar records. It can't predict a
 * rate, because the length and content of the values are unknown. Scores don't add up either: a scan with several
 * filters validates each payload only once.
 */
import { ELEMENT_WORK_MAX, PAYLOAD_BYTES_CEILING, ORDINARY_PAYLOAD_BYTES } from '../../../core/limits/limits.js';
import { MATCH } from '../../../core/record/truth.js';
import { hasCover } from '../compiled/filter-covers.js';
import {
  forEachLeaf,
  headerFirst,
  readsHeaders,
  readsPayload,
  type CompareLeaf,
  type Leaf,
  sourcesOf,
  type Predicate,
  type Literal,
  type TextLeaf,
} from '../ir.js';
import { pathText } from '../paths.js';
import { operandsOf, type Term } from '../term.js';

/**
 * The rough cost of a filter.
 *
 * - `headers`: never reads the payload.
 * - `indexed`: reads the payload, but a required value, prefix or range rules out most records through an index that filters share.
 * - `decode`: runs its own tests on every payload.
 * - `heavy`: reads the payload, and also runs a regex or a `search`, lowercases text or tests array elements one by
 *   one. The cost grows with the length of the text or array.
 */
export type CostClass = 'headers' | 'indexed' | 'decode' | 'heavy';

export interface FilterCost {
  readonly class: CostClass;
  /**
   * Expected work per record, as an integer of at least 1. Validating a 600-byte JSON payload counts as 1,000. A header
   * filter scores about 150, and one payload comparison about 1,100.
   */
  readonly score: number;
  /** True if the filter requires some key by which the index can find it, such as a text, a prefix or a range. */
  readonly indexable: boolean;
}

/**
 * The costs below are in score units. They were measured with `bench/engine/micro/cost-rank.ts` on the `orbit` data set (Node
 * 20, one thread, fastest of 21 rounds; a walk that extracts nothing took 1,340 ns). Each is the rounded difference
 * between two filters of `COST_FILTERS` that differ only in that feature, in thousandths of that walk. Only the ratios
 * carry over to other machines. The benchmark prints how well the ranking still fits.
 */
const VALIDATE_UNITS = 1000;
/** Reading the whole header block; the content type alone is part of VALIDATE_UNITS. */
const HEADERS_UNITS = 120;
/** Each path segment: `after.mode` has two. A prefix that several paths share counts once. */
const PATH_STEP_UNITS = 60;
const PRESENCE_UNITS = 8;
const TEXT_LITERAL_UNITS = 15;
const INTEGER_LITERAL_UNITS = 25;
/** A literal beyond ±(2^53−1): values like it are compared as two words. */
const WIDE_LITERAL_UNITS = 80;
const DOUBLE_LITERAL_UNITS = 60;
const DECIMAL_UNITS = 60;
const INSTANT_UNITS = 90;
/** Writing an array or object to the tape, its parsed form. This happens once for all filters that need it. */
const TAPE_UNITS = 300;
/** The assumed length of an array. A condition on elements is paid for once per element. */
const ELEMENTS_EXPECTED = 4;
/** Each path segment inside a value on the tape. */
const STEP_UNITS = 15;
/** Searching a text or an array of about 150 bytes, the length of a free-text field in the `orbit` data set. */
const SEARCH_UNITS = 250;
/** `search` on a payload that the prefilter doesn't rule out. */
const RECORD_SEARCH_UNITS = 1500;
/** Searching a header value, which is short. */
const HEADER_SEARCH_UNITS = 50;
/** A glob that begins at the start of the text. */
const GLOB_UNITS = 40;
/** Calling the regex engine, and the extra cost of an unanchored search. */
const REGEX_UNITS = 180;
const REGEX_SEARCH_UNITS = 350;
/** The extra cost of ignoring case, for an anchored match and for a search. */
const LOWER_UNITS = 30;
const LOWER_SEARCH_UNITS = 400;

/**
 * The assumed share of records that a leaf matches. These are guesses: an equality usually selects few records, and a
 * range about half. Changing them by a tenth changes no rank in the benchmark.
 */
const MATCHES = { eq: 0.2, in: 0.4, ne: 0.8, range: 0.5, text: 0.3, present: 0.8 } as const;

/** A floor on the chance of reaching a node, because earlier tests may decide fewer records than assumed. */
const REACH_MIN = 1 / 8;

/** The cost of a predicate tree. */
export function filterCost(root: Predicate): FilterCost {
  const estimate = new Estimate();
  estimate.visit(root, 1);
  const indexable = hasCover(root);
  return { class: filterClass(root, indexable), score: Math.ceil(estimate.total(root)), indexable };
}

/** Returns the cost class without computing the score. */
export function filterClass(root: Predicate, isIndexable?: boolean): CostClass {
  if (!readsPayload(root)) return 'headers';
  let isHeavy = false;
  forEachLeaf(root, (leaf) => {
    isHeavy ||= isHeavyLeaf(leaf) || searchesOf(leaf) > 0;
  });
  return isHeavy ? 'heavy' : (isIndexable ?? hasCover(root)) ? 'indexed' : 'decode';
}

/** Returns true if the leaf costs far more than a comparison on a long text or array. */
export function isHeavyLeaf(leaf: Leaf): boolean {
  if (leaf.node === 'expression') return isHeavyTerm(leaf.term);
  return leaf.node === 'some' || (leaf.node === 'text' && (leaf.kind === 'regex' || leaf.caseInsensitive));
}

function searchesOf(leaf: Leaf): number {
  return sourcesOf(leaf).filter(({ from }) => from === 'search').length;
}

function isHeavyTerm(term: Term): boolean {
  if (['quantify', 'collect', 'matches', 'matches_computed'].includes(term.term)) return true;
  return (term.term === 'call' && term.callee.cost.isHeavy === true) || operandsOf(term).some(isHeavyTerm);
}

/** Adds up the expected cost of the nodes in one evaluation. */
class Estimate {
  private leafUnits = 0;
  /** The chance that evaluation needs the payload, which is then validated once. */
  private payloadReach = 0;

  /** Adds a node that is reached with chance `reach`. Returns the assumed chance that it matches. */
  visit(node: Predicate, reach: number): number {
    switch (node.node) {
      case 'all':
      case 'any': {
        // `all` continues after a match, and `any` after anything else.
        let goesOn = 1;
        for (const child of headerFirst(node.children)) {
          const matches = this.visit(child, Math.max(reach * goesOn, REACH_MIN));
          goesOn *= node.node === 'all' ? matches : 1 - matches;
        }
        return node.node === 'all' ? goesOn : 1 - goesOn;
      }
      case 'not':
        return 1 - this.visit(node.child, reach);
      default:
        this.leafUnits += reach * leafUnits(node);
        if (sourcesOf(node).some(({ from }) => from === 'payload' || from === 'search'))
          this.payloadReach = Math.max(this.payloadReach, reach);
        return assumedMatchRate(node);
    }
  }

  total(root: Predicate): number {
    const steps = new Set<string>();
    forEachLeaf(root, (leaf) => {
      for (const source of sourcesOf(leaf)) {
        if ('path' in source) {
          for (let length = 1; length <= source.path.length; length++)
            steps.add(pathText(source.path.slice(0, length)));
        }
      }
    });
    const payload = this.payloadReach * (VALIDATE_UNITS + PATH_STEP_UNITS * steps.size);
    return this.leafUnits + payload + (readsHeaders(root) ? HEADERS_UNITS : 0);
  }
}

function leafUnits(leaf: Leaf): number {
  switch (leaf.node) {
    case 'presence':
      return PRESENCE_UNITS;
    case 'coerce': {
      const orders = TEXT_LITERAL_UNITS * (leaf.literals.length - 1);
      return orders + (leaf.coercion.kind === 'number' ? DECIMAL_UNITS : INSTANT_UNITS);
    }
    case 'compare':
      return comparisonUnits(leaf);
    case 'text':
      return textUnits(leaf);
    case 'some':
      return TAPE_UNITS + ELEMENTS_EXPECTED * (leaf.where === null ? 0 : elementUnits(leaf.where));
    case 'constant':
      return 0;
    case 'expression':
      return termUnits(leaf.term) + RECORD_SEARCH_UNITS * searchesOf(leaf);
  }
}

/** A term is priced like the leaf that does similar work. */
function termUnits(term: Term): number {
  if (term.term === 'quantify' || term.term === 'collect')
    return termUnits(term.of) + TAPE_UNITS + ELEMENTS_EXPECTED * termUnits(term.where);
  return operandsOf(term).reduce((units, operand) => units + termUnits(operand), ownUnits(term));
}

function ownUnits(term: Term): number {
  switch (term.term) {
    case 'call':
      return term.callee.cost.score;
    case 'matches':
    case 'matches_computed':
      return REGEX_UNITS;
    case 'in':
    case 'list':
    case 'map':
    case 'join':
      return TAPE_UNITS;
    default:
      return INTEGER_LITERAL_UNITS;
  }
}

/**
 * Returns the size in bytes of the largest payload that the filter may read. This is the ceiling, unless the
 * filter's conditions on array elements could exceed `ELEMENT_WORK_MAX`. It depends only on the filter, so both
 * evaluators agree on it in any evaluation order.
 */
export function payloadBytesMaxOf(root: Predicate): number {
  let tests = 0;
  forEachLeaf(root, (leaf) => (tests += elementTests(leaf)));
  const bytes = ELEMENT_WORK_MAX / Math.max(tests, 1);
  if (bytes >= ORDINARY_PAYLOAD_BYTES) return PAYLOAD_BYTES_CEILING;
  // Round down to a power of two, because filters with the same limit can share one decoding.
  return 2 ** Math.floor(Math.log2(bytes));
}

/** Counts the tests per element: one for each leaf below a `some`, and one for each array or object in an `in`. */
function elementTests(leaf: Leaf): number {
  if (leaf.node !== 'some') return 0;
  let tests = 1;
  if (leaf.where !== null) {
    forEachLeaf(leaf.where, (inner) => {
      tests += Math.max(elementTests(inner), 1);
      if (inner.node === 'compare') tests += inner.literals.filter(isContainer).length;
    });
  }
  return tests;
}

function isContainer({ kind }: Literal): boolean {
  return kind === 'array' || kind === 'object';
}

/** Returns the cost of testing one element. All leaves count, because most elements fail and pay the full cost. */
function elementUnits(where: Predicate): number {
  let units = 0;
  forEachLeaf(where, (leaf) => (units += STEP_UNITS * stepsOf(leaf) + leafUnits(leaf)));
  return units;
}

function stepsOf(leaf: Leaf): number {
  return leaf.node !== 'expression' && 'steps' in leaf.source ? leaf.source.steps.length : 0;
}

function textUnits({ kind, pattern, caseInsensitive, source }: TextLeaf): number {
  const isShort = source.from === 'header';
  const isSearched = kind === 'contains' || (kind === 'glob' && pattern.startsWith('*'));
  if (kind === 'regex') return REGEX_UNITS + (isShort || pattern.startsWith('^') ? 0 : REGEX_SEARCH_UNITS);
  if (isSearched && !isShort) return SEARCH_UNITS + (caseInsensitive ? LOWER_SEARCH_UNITS : 0);
  const units = isSearched ? HEADER_SEARCH_UNITS : kind === 'glob' ? GLOB_UNITS : TEXT_LITERAL_UNITS;
  return units + (caseInsensitive ? LOWER_UNITS : 0);
}

function comparisonUnits({ op, literals, source }: CompareLeaf): number {
  if (op === 'contains') return source.from === 'header' ? HEADER_SEARCH_UNITS : SEARCH_UNITS;
  return literals.reduce((units, literal) => units + literalUnits(literal), 0);
}

function literalUnits(literal: Literal): number {
  switch (literal.kind) {
    case 'null':
      return PRESENCE_UNITS;
    case 'integer':
      return Number.isSafeInteger(Number(literal.value)) ? INTEGER_LITERAL_UNITS : WIDE_LITERAL_UNITS;
    case 'double':
      return DOUBLE_LITERAL_UNITS;
    case 'array':
    case 'object':
      return TAPE_UNITS;
    default:
      return TEXT_LITERAL_UNITS;
  }
}

function assumedMatchRate(leaf: Leaf): number {
  if (leaf.node === 'presence') return leaf.wanted ? MATCHES.present : 1 - MATCHES.present;
  if (leaf.node === 'text' || leaf.node === 'some') return MATCHES.text;
  if (leaf.node === 'constant') return leaf.truth === MATCH ? 1 : 0;
  if (leaf.node === 'expression') return MATCHES.range;
  switch (leaf.op) {
    case 'eq':
    case 'in':
    case 'ne':
      return MATCHES[leaf.op];
    case 'contains':
    case 'prefix':
      return MATCHES.text;
    default:
      return MATCHES.range;
  }
}
