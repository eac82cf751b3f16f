/**
 * The reference evaluator: slow, but easy to check against docs/contract/laser-filter.md §3 and docs/contract/codecs.md
 * §1. Explanations use it, and tests check the fast program against it.
 *
 * It follows the contract step by step:
 *
 * 1. Decode the headers that the filter needs.
 * 2. Evaluate the tree, header tests first. A leaf gets its values from `record-values.ts`, which decodes the payload
 *    only when a leaf needs it.
 * 3. Apply the policies if the record couldn't be evaluated.
 *
 * Apart from putting header tests first, children are never reordered, and evaluation stops at the first decisive
 * child. This matters because a mismatch, once flagged, stays flagged. A record that can't be evaluated gives a result,
 * never an exception. The caller supplies decoders and headers, so this folder knows no segment format.
 */
import type { PayloadDecoders, RecordDecoders } from '../../codec/schema-decoders.js';
import { withExtraTime } from '../../../core/extra-time.js';
import { MATCH, negate, NO_MATCH, type Truth, UNKNOWN } from '../../../core/record/truth.js';
import {
  FAULT,
  FOREIGN_CODEC,
  isDataFault,
  MALFORMED,
  MISSING_SCHEMA,
  MISSING_SCHEMA_FAULT,
  NO_REASON,
  type Outcome,
  outcome,
  PACKED,
  type Reason,
  reasonOf,
  REJECTED,
  SCHEMA_PENDING,
  SELECTED,
  TOO_LARGE,
  TYPE_MISMATCH,
  UNKNOWN_SCHEMA,
} from '../../../core/record/verdict.js';
import {
  type EvaluationLimits,
  forEachLeaf,
  headerFirst,
  type Leaf,
  type LoweredFilter,
  type Predicate,
  readsPayload,
  unpacks,
  type ValueSource,
} from '../ir.js';
import { presenceAt } from '../../codec/value.js';
import { deriveRequirement } from '../requirement.js';
import { packedCause } from '../term-packed.js';
import { readsOf } from '../term-reads.js';
import { type ExpressionLeaf, loneSearchOf, needsValidPayload, type TermInput } from '../term.js';
import type { RegexEngine } from '../text/regex.js';
import type { TermValue } from '../typed-values.js';
import { WorkBudget } from '../work-budget.js';
import { type LeafJudge, leafJudge, SUBJECT_TOO_LARGE } from './evaluate-leaf.js';
import { type ExpressionJudge, expressionJudge } from './evaluate-term.js';
import {
  type EvaluatedRecord,
  readRecord,
  recordDecodersOf,
  type RecordValues,
  type Unjudged,
} from './record-values.js';

export function isUnjudged(result: Truth | Unjudged): result is Unjudged {
  return typeof result === 'object';
}

/**
 * Receives the result of each node in evaluation order, children before parents. It is not called for nodes that
 * short-circuiting skipped. `isMismatched` is true if a leaf at or below the node saw a type it can't compare.
 */
export type EvaluationVisitor = (predicate: Predicate, result: Truth | Unjudged, isMismatched: boolean) => void;

/** One filter, ready to judge records. */
export class Evaluator {
  readonly filter: LoweredFilter;
  readonly #decoders: RecordDecoders;
  readonly #requirement: Predicate;
  readonly #judges = new Map<Leaf, LeafJudge>();
  readonly #expressions = new Map<Leaf, ExpressionJudge>();

  /**
   * `decoders` must be for the filter's codec, keyed by schema id if the codec has schemas. A `headers_only` filter
   * never uses them. Throws an `invalid_request` refusal if a pattern doesn't compile.
   */
  constructor(filter: LoweredFilter, decoders: PayloadDecoders, regex: RegexEngine) {
    this.filter = filter;
    this.#decoders = recordDecodersOf(decoders);
    this.#requirement = deriveRequirement(filter.root);
    // Each leaf gets its judge now, so that a bad pattern is refused before any record is read.
    forEachLeaf({ node: 'all', children: [filter.root, this.#requirement] }, (leaf) => {
      if (leaf.node === 'expression') this.#expressions.set(leaf, expressionJudge(leaf, regex));
      else this.#judges.set(leaf, leafJudge(leaf, regex));
    });
  }

  /**
   * Returns the verdict after the filter's policies are applied, with a reason if the contract reports one. `visit` is
   * called for every evaluated node, so not at all if the header block is malformed.
   */
  evaluate(record: EvaluatedRecord, limits: EvaluationLimits, visit?: EvaluationVisitor): Outcome {
    const values = this.read(record, limits);
    return values === undefined ? this.#outcomeOf(MALFORMED) : this.#judge(values, visit);
  }

  #judge(values: RecordValues, visit?: EvaluationVisitor): Outcome {
    values.mismatched = false;
    values.packedCause = undefined;
    const truth = this.#truthOf(this.filter.root, values, visit);
    const passesMismatch = values.mismatched && this.filter.mismatchPolicy === 'pass';
    const isUndecided = isUnjudged(truth) ? truth.unjudged === MALFORMED : truth === UNKNOWN && !passesMismatch;
    if (isUndecided && values.packedCause !== undefined) return this.#outcomeOf(PACKED);
    if (isUnjudged(truth)) return this.#outcomeOf(truth.unjudged);
    if (truth === UNKNOWN && values.mismatched) return this.#outcomeOf(TYPE_MISMATCH);
    return outcome(truth === MATCH ? SELECTED : REJECTED, NO_REASON);
  }

  /**
   * Adjusts a `result` of `evaluate` to how scans count it. A type mismatch counts in `left_out` only if the record has
   * the texts and fields that a match requires (`../requirement.ts`). Otherwise it is a plain rejection.
   */
  counted(result: Outcome, record: EvaluatedRecord, limits: EvaluationLimits): Outcome {
    if (result !== outcome(REJECTED, TYPE_MISMATCH)) return result;
    const isMet = this.#truthOf(this.#requirement, this.read(record, limits)!, undefined) === MATCH;
    return isMet ? result : outcome(REJECTED, NO_REASON);
  }

  /**
   * Decodes the headers that the filter needs. Returns undefined if the header block is malformed. A compressed payload
   * is decompressed, but the stored payload is kept if the filter can't decode the decompressed one.
   */
  read(record: EvaluatedRecord, limits: EvaluationLimits): RecordValues | undefined {
    const stored = readRecord(this.filter, this.#decoders, record, limits);
    if (stored !== undefined) stored.budget = new WorkBudget(limits.workMax);
    if (stored === undefined || !readsPayload(this.filter.root) || stored.shown === stored) return stored;
    stored.shown.budget = stored.budget;
    const reason = reasonOf(this.#judge(stored.shown));
    stored.budget.refill();
    return isDataFault(reason) && reason !== SCHEMA_PENDING && reason !== TOO_LARGE ? stored : stored.shown;
  }

  /** Evaluates one leaf, and flags any mismatch in `values`. */
  truthOfLeaf(leaf: Leaf, values: RecordValues): Truth | Unjudged {
    // The work budget is sized for the fast program, and this evaluator takes several times as long to use it up.
    const truth = withExtraTime(() =>
      leaf.node === 'expression' ? this.#truthOfExpression(leaf, values) : this.#truthOfTest(leaf, values),
    );
    if (isUnjudged(truth)) return truth;
    // A leaf that reads an encrypted field can't be evaluated. The exception is a `search()` that found its text
    // elsewhere in the record (docs/contract/schema-payloads.md §6).
    const hasFoundText = truth === MATCH && leaf.node === 'expression' && loneSearchOf(leaf) !== undefined;
    if (hasFoundText) return truth;
    if (values.ciphertextIn(readsOf(leaf)) !== undefined) return { unjudged: UNKNOWN_SCHEMA };
    const cause = unpacks(this.filter) ? packedCause(leaf, truth, (part) => values.packedOf(part)) : undefined;
    values.packedCause ??= cause;
    return cause === undefined ? truth : UNKNOWN;
  }

  /** Evaluates a leaf that tests one value. */
  #truthOfTest(leaf: Exclude<Leaf, ExpressionLeaf>, values: RecordValues): Truth | Unjudged {
    const found = values.find(leaf.source);
    if ('unjudged' in found) return found;
    const isUnset = leaf.node === 'presence' && leaf.countsZero !== true && !isSet(leaf.source, values);
    const judgement = this.#judges.get(leaf)!(isUnset ? undefined : found.subject, values.budget);
    if (judgement === SUBJECT_TOO_LARGE) return { unjudged: TOO_LARGE };
    if (judgement.mismatch) values.mismatched = true;
    return judgement.truth;
  }

  #truthOfExpression(leaf: ExpressionLeaf, values: RecordValues): Truth | Unjudged {
    const inputs = inputsOf(leaf, values);
    if ('unjudged' in inputs) return inputs.unjudged === PACKED ? UNKNOWN : inputs;
    const judgement = this.#expressions.get(leaf)!(
      inputs,
      (index) => isSet(leaf.inputs[index]!, values),
      values.budget,
    );
    if (typeof judgement === 'number') return { unjudged: judgement };
    // A field lookup in a plain-text key, such as `user-7`, counts as a type mismatch rather than a missing field.
    const readsPlainKey = leaf.inputs.some(({ from }) => from === 'key') && values.keyDatum?.decoded.ok === false;
    if (judgement.mismatch || (judgement.truth === UNKNOWN && readsPlainKey)) values.mismatched = true;
    return judgement.truth;
  }

  /** Evaluates a node, and tells `visit` of its result and of the mismatches at or below it. */
  #truthOf(predicate: Predicate, values: RecordValues, visit: EvaluationVisitor | undefined): Truth | Unjudged {
    const wasMismatched = values.mismatched;
    values.mismatched = false;
    const result = this.#truthOfNode(predicate, values, visit);
    visit?.(predicate, result, values.mismatched);
    values.mismatched ||= wasMismatched;
    return result;
  }

  #truthOfNode(predicate: Predicate, values: RecordValues, visit: EvaluationVisitor | undefined): Truth | Unjudged {
    switch (predicate.node) {
      case 'all':
        return this.#group(predicate.children, values, NO_MATCH, MATCH, visit);
      case 'any':
        return this.#group(predicate.children, values, MATCH, NO_MATCH, visit);
      case 'not': {
        const truth = this.#truthOf(predicate.child, values, visit);
        return isUnjudged(truth) ? truth : negate(truth);
      }
      default:
        return this.truthOfLeaf(predicate, values);
    }
  }

  /**
   * Evaluates children, header tests first, until one is `decisive`. If none is, returns unknown if any child was
   * unknown, and `otherwise` if not.
   */
  #group(
    children: readonly Predicate[],
    values: RecordValues,
    decisive: Truth,
    otherwise: Truth,
    visit: EvaluationVisitor | undefined,
  ): Truth | Unjudged {
    let result = otherwise;
    for (const child of headerFirst(children)) {
      const truth = this.#truthOf(child, values, visit);
      if (isUnjudged(truth) || truth === decisive) return truth;
      if (truth === UNKNOWN) result = UNKNOWN;
    }
    return result;
  }

  /** Applies the policies to a record that can't be evaluated (see the table in docs/contract/codecs.md §1). */
  #outcomeOf(reason: Reason): Outcome {
    // For `cel`, a record that names no schema is a fault of the data, unless `foreign_policy` passes it.
    if (reason === MISSING_SCHEMA_FAULT && this.filter.foreignPolicy === 'pass') return outcome(FAULT, MISSING_SCHEMA);
    if (isDataFault(reason)) return outcome(FAULT, reason);
    // `auto` is meant for every format, so a payload in a format that Winnow lacks is a fault of the data too.
    if (reason === FOREIGN_CODEC && this.filter.codec === 'auto' && this.filter.foreignPolicy !== 'pass')
      return outcome(FAULT, MALFORMED);
    const policy = reason === TYPE_MISMATCH ? this.filter.mismatchPolicy : this.filter.foreignPolicy;
    return outcome(policy === 'pass' ? FAULT : REJECTED, reason);
  }
}

/** False for an unset Protobuf field, which has a value although `has` is false for it. */
function isSet(source: ValueSource | TermInput, values: RecordValues): boolean {
  if (source.from !== 'payload' && source.from !== 'key') return true;
  const [decoded, path] =
    source.from === 'key' ? [values.keyDatum?.decoded, source.keyPath] : [values.decoded, source.path];
  return decoded?.ok !== true || presenceAt(decoded.value, path) === 'set';
}

/** Returns the value of each input of an expression, or the first reason why one can't be read. */
function inputsOf(leaf: ExpressionLeaf, values: RecordValues): (TermValue | undefined)[] | Unjudged {
  const payload = needsValidPayload(leaf) ? values.decoded : null;
  if (payload?.ok === false) return { unjudged: payload.reason };
  // `search()` inputs are read last, so that a fault in any other input is the one that is reported.
  const searches = leaf.inputs.filter(({ from }) => from === 'search');
  const others = leaf.inputs.filter(({ from }) => from !== 'search');
  const inputs: (TermValue | undefined)[] = [];
  for (const input of [...others, ...searches]) {
    const found = values.findInput(input);
    if ('unjudged' in found) return found;
    inputs[leaf.inputs.indexOf(input)] = found.subject;
  }
  return inputs;
}
