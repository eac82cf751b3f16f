/**
 * The worker's side of `validate` and `test` (docs/contract/scan-protocol.md §2), and of saving a filter. These run in
 * a worker because user input is compiled only there.
 *
 * A filter that doesn't compile is a refusal. A `fault` verdict is a normal answer.
 */
import { Refusal, refuse } from '../../../core/error-codes.js';
import { DEPTH_CEILING } from '../../../core/limits/limits.js';
import { mayHaveOptionals } from '../../../core/options/cel-version.js';
import { schemaMembers } from '../../../core/record/fault-advice.js';
import { TRUTH_NAMES } from '../../../core/record/truth.js';
import {
  NO_REASON,
  type Outcome,
  REASON_NAMES,
  reasonOf,
  VERDICT_NAMES,
  verdictOf,
} from '../../../core/record/verdict.js';
import { Evaluator } from '../../filter/reference/evaluate.js';
import { findFaultCause } from '../../filter/reference/fault-cause.js';
import type { EvaluatedRecord, RecordValues } from '../../filter/reference/record-values.js';
import { explain, type ExplainedNode } from '../../filter/advice/explain.js';
import type { FilterWarning } from '../../filter/dialect/compiled-filter.js';
import { type EvaluationLimits, type LoweredFilter, readsPayload } from '../../filter/ir.js';
import { scopeOf } from '../../filter/table/conditions.js';
import type { ExplainNode, ExplanationReply, TestReply, ValidateReply } from '../../../api/filter-request.js';
import { base64Warnings } from './base64-warnings.js';
import type { ScanCompiler } from './compile.js';
import { sharedDecoders } from './payload-decoders.js';
import type { DefinedFilter, DefineTask, TestTask, ValidateTask } from '../task.js';
import { readTestRecord } from './test-record.js';

/** Describes a filter and its cost. Throws a `Refusal` if it doesn't compile. */
export function validateFilter(compiler: ScanCompiler, task: Omit<ValidateTask, 'kind'>): ValidateReply {
  const { digest, canonical, warnings, summary, lowered } = compiler.compileText(
    task.filter,
    compiler.schemaCache.seenBy(task.schemas),
    true,
    task.latest,
  );
  const { class: costClass, score, indexable } = summary.cost;
  return {
    digest,
    canonical,
    reads_payload: summary.readsPayload,
    reads_headers: summary.readsHeaders,
    paths: [...summary.paths],
    ...(summary.optionalPaths.length > 0 && { optional_paths: [...summary.optionalPaths] }),
    header_keys: [...summary.headerKeys],
    cost: { class: costClass, score, indexable },
    warnings: [...warnings, ...stricterRules(lowered)],
  };
}

/** Warns if the filter's dialect decodes so strictly that it can't read what common producers write. */
export function stricterRules({ isLenient, codec, root }: LoweredFilter): FilterWarning[] {
  if (isLenient === true || !readsPayload(root) || codec === 'json') return [];
  const rule =
    codec === 'cbor'
      ? 'CBOR with indefinite lengths (as Jackson writes objects), tags or integer keys is malformed'
      : "a record that names its schema only in a prefix (as Kafka's serializers write it) is foreign";
  const hint = `Under the stricter rules of laser, ${rule}. Use cel or iii to read such records.`;
  return [{ pointer: '/codec', reason: 'stricter_rules', hint }];
}

/** Returns the form in which a filter is saved. Throws a `Refusal` if it doesn't compile or a schema is missing. */
export function defineFilter(compiler: ScanCompiler, { filter, schemas, isPrivate }: DefineTask): DefinedFilter {
  const seen = compiler.schemaCache.seenBy(schemas);
  const { canonical, digest, options, lowered } = compiler.compileRunnable(filter, seen);
  if (isPrivate && filter.asTable === 'upsert' && scopeOf(lowered.root).length === 0) refuseUnscoped();
  if (lowered.followsCelGo !== true || !mayHaveOptionals(canonical)) return { canonical, digest, options };
  try {
    const other = compiler.compileRunnable(
      { ...filter, filterOptions: { ...filter.filterOptions!, celVersion: 1 } },
      seen,
    );
    const in_version_1 = { filter_text: other.canonical, digest: other.digest };
    return { canonical, digest, options, ...(other.digest !== digest && { in_version_1 }) };
  } catch (thrown) {
    // The longer expansion of version 1 may exceed a limit.
    if (thrown instanceof Refusal) return { canonical, digest, options };
    throw thrown;
  }
}

function refuseUnscoped(): never {
  const detail =
    'With as_table = "upsert", each record that doesn\'t match becomes a tombstone, so the readers of this private view ' +
    'would learn every key. Join a condition on the key to the filter with &&, such as `record.key.org == "acme"`, or ' +
    '`record.key != null` if they may see all keys. With tenants, tenant_field must be in the key.';
  refuse('invalid_request', detail, { field: '/as_table' });
}

/** Evaluates a filter on one record and explains the verdict. Throws a `Refusal` for a bad schema, filter or record. */
export function testFilter(compiler: ScanCompiler, task: TestTask): TestReply {
  const schemas = compiler.schemaCache.seenBy(task.schemas);
  const { lowered, digest } = compiler.compileText(task.filter, schemas);
  const { doubted, ...record } = readTestRecord(task.record);
  const warnings = base64Warnings(lowered, doubted);
  const { max_payload_bytes: maxPayloadBytes = Infinity, max_depth: maxDepth } = task.limits ?? {};
  const limits = {
    maxPayloadBytes: Math.min(maxPayloadBytes, compiler.limits.maxPayloadBytes),
    ...(maxDepth === undefined ? {} : { maxDepth: Math.min(maxDepth, DEPTH_CEILING) }),
  };
  const evaluator = new Evaluator(lowered, sharedDecoders(schemas)(lowered), compiler.regex);
  return {
    policy: { dialect: task.filter.dialect, digest },
    explanation: explanationOf(evaluator, record, limits),
    ...(warnings.length > 0 && { warnings }),
  };
}

/** The explanation of a record, as replies carry it. */
export function explanationOf(
  evaluator: Evaluator,
  record: EvaluatedRecord,
  limits: EvaluationLimits,
): ExplanationReply {
  const { outcome, root } = explain(evaluator, record, limits);
  return { ...verdictMembers(outcome, () => evaluator.read(record, limits)), root: wireNode(root) };
}

/** Verdict, reason, detail and schema, as replies carry them. `read` is called only after a fault. */
export function verdictMembers(outcome: Outcome, read: () => RecordValues | undefined): Omit<ExplanationReply, 'root'> {
  const reason = reasonOf(outcome);
  const reading = reason === NO_REASON ? undefined : read();
  const { detail, cause, schema } = findFaultCause(reading);
  return {
    verdict: VERDICT_NAMES[verdictOf(outcome)],
    ...(reason === NO_REASON ? {} : { fault: REASON_NAMES[reason] }),
    ...(detail === undefined ? {} : { fault_detail: detail }),
    ...(cause === undefined ? {} : { fault_cause: cause }),
    ...schemaMembers(schema),
  };
}

function wireNode({ truth, children, ...caption }: ExplainedNode): ExplainNode {
  return {
    ...caption,
    ...(truth === undefined ? {} : { truth: TRUTH_NAMES[truth] }),
    ...(children === undefined ? {} : { children: children.map(wireNode) }),
  };
}
