/**
 * Explains a filter's verdict on a record by giving the truth of every node (docs/contract/laser-filter.md §5).
 *
 * The verdict comes from a normal evaluation. The tree is then evaluated again without short-circuiting, so that it
 * also shows the nodes that were skipped. The root's truth can therefore differ from the verdict.
 *
 * The tree mirrors the filter in written order. If a node has no truth, neither do its ancestors.
 */
import { MATCH, negate, NO_MATCH, UNKNOWN } from '../../../core/record/truth.js';
import type { Truth } from '../../../core/record/truth.js';
import type { Outcome } from '../../../core/record/verdict.js';
import type { EvaluationLimits, Predicate } from '../ir.js';
import { isUnjudged, type Evaluator } from '../reference/evaluate.js';
import type { EvaluatedRecord, RecordValues } from '../reference/record-values.js';
import { type Caption, captionOf } from './labels.js';

export interface ExplainedNode extends Caption {
  /**
   * Undefined if the node or one below it couldn't be evaluated: the payload didn't decode, a text was too long for a
   * regex, or the header block is malformed.
   */
  readonly truth: Truth | undefined;
  /** The children of `all`, `any` or `not` in written order. Undefined for a leaf. */
  readonly children: readonly ExplainedNode[] | undefined;
}

export interface Explanation {
  /** The verdict and reason that a scan would give. */
  readonly outcome: Outcome;
  readonly root: ExplainedNode;
}

export function explain(evaluator: Evaluator, record: EvaluatedRecord, limits: EvaluationLimits): Explanation {
  return {
    outcome: evaluator.evaluate(record, limits),
    root: explainNode(evaluator, evaluator.filter.root, evaluator.read(record, limits)),
  };
}

function explainNode(evaluator: Evaluator, predicate: Predicate, reading: RecordValues | undefined): ExplainedNode {
  const caption = captionOf(evaluator.filter, predicate);
  switch (predicate.node) {
    case 'all':
    case 'any': {
      const children = predicate.children.map((child) => explainNode(evaluator, child, reading));
      const decisive = predicate.node === 'all' ? NO_MATCH : MATCH;
      return { ...caption, truth: groupTruth(children, decisive), children };
    }
    case 'not': {
      const child = explainNode(evaluator, predicate.child, reading);
      return { ...caption, truth: child.truth === undefined ? undefined : negate(child.truth), children: [child] };
    }
    default: {
      const truth = reading && evaluator.truthOfLeaf(predicate, reading);
      return { ...caption, truth: truth === undefined || isUnjudged(truth) ? undefined : truth, children: undefined };
    }
  }
}

function groupTruth(children: readonly ExplainedNode[], decisive: Truth): Truth | undefined {
  const truths = children.map((child) => child.truth);
  if (truths.includes(undefined)) return undefined;
  if (truths.includes(decisive)) return decisive;
  return truths.includes(UNKNOWN) ? UNKNOWN : negate(decisive);
}
