/**
 * Evaluates a filter without a service (docs/reference/client.md "Test a filter without a service"). It checks, compiles
 * and evaluates with the code of `POST /v1/filters/test`, so refusals and verdicts are the service's.
 */
import { documentText } from '../client/document-text.js';
import { NO_REGISTRY } from '../engine/codec/schema-source.js';
import { PROCESS_CLOCK } from '../core/clock.js';
import { refuse } from '../core/error-codes.js';
import { exactText } from '../core/json/exact-text.js';
import { DEPTH_CEILING, PAYLOAD_BYTES_CEILING, PAYLOAD_BYTES_MAX } from '../core/limits/limits.js';
import {
  FAULT,
  NO_REASON,
  type Outcome,
  reasonOf,
  SCHEMA_PENDING,
  SELECTED,
  UNKNOWN_SCHEMA,
  verdictOf,
} from '../core/record/verdict.js';
import type { EvaluationLimits, LoweredFilter } from '../engine/filter/ir.js';
import { Evaluator } from '../engine/filter/reference/evaluate.js';
import type { RegexEngine } from '../engine/filter/text/regex.js';
import { ScanCompiler } from '../engine/scan/compile/compile.js';
import { explanationOf, validateFilter } from '../engine/scan/compile/filter-tasks.js';
import { sharedDecoders } from '../engine/scan/compile/payload-decoders.js';
import type { SeenSchemas } from '../engine/scan/compile/schema-cache.js';
import { policyFor } from '../engine/scan/fault-policy.js';
import { planValidate } from '../engine/scan/plan/plan-filter.js';
import type { SchemaSpec } from '../engine/scan/plan/spec.js';
import { checked } from '../api/check.js';
import {
  type ExplanationReply,
  type TestRequest,
  TestRequestSchema,
  type ValidateReply,
  ValidateRequestSchema,
} from '../api/filter-request.js';
import type { SchemaInput } from '../api/scan-request.js';
import { type GuardedFilter, type GuardedSchema, sourceOf } from './filter-guard.js';
import { readSampleRecord, type SampleRecord } from './sample-record.js';

/** A filter with its options, as `winnow/client` takes it. */
export interface LocalDefinition extends GuardedFilter {
  /** Writer schemas, as in a request or in the service's schema folder. */
  readonly schemas?: readonly SchemaInput[];
  readonly input_schema?: object | boolean;
  readonly output_schema?: object | boolean;
}

/** Describes the service whose verdicts you want. The default is one with no settings. */
export interface ServiceSetup {
  /** What its schema registry holds. Leave it out if it has none. */
  readonly registry?: readonly GuardedSchema[];
  /** Its `schemas.id_bytes`. */
  readonly idBytes?: 4 | 8;
  /** Its `limits.max_payload_bytes`, and a `max_depth` that overrides the filter language's limit on nesting. */
  readonly limits?: TestRequest['limits'];
}

export interface Evaluation extends ExplanationReply {
  /**
   * What a scan does with the record under the filter's policies. With `leave_out`, it counts the record in `left_out`
   * under `fault`. With `deliver` and a `fault`, it lists the record as unevaluated.
   */
  readonly action: 'deliver' | 'reject' | 'leave_out' | 'stop';
}

/** A compiled filter, with what `POST /v1/filters/validate` says about it. */
export interface LocalFilter extends ValidateReply {
  /** A broken payload gets a verdict. Only a record of the wrong shape throws (`invalid_request`). */
  readonly evaluate: (record: SampleRecord) => Evaluation;
}

const FAULT_ACTIONS = { pass: 'deliver', drop: 'leave_out', stop: 'stop' } as const;

export function localFilterOf(regex: RegexEngine, definition: LocalDefinition, setup: ServiceSetup): LocalFilter {
  const { registry, idBytes = 4, limits: wanted = {}, ...others } = setup;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    refuse(
      'invalid_request',
      `"${unknown}" is none of registry, idBytes and limits. A filter's options go beside \`filter\`.`,
    );
  const limits = limitsOf(wanted);

  const { filter, schemas: own } = planValidate(checked(ValidateRequestSchema, requestOf(definition)));
  const fetched = (registry ?? []).filter(({ id }) => !own.some((one) => one.id === id));
  const specs = [...own, ...fetched.map(specOf)];
  const compiler = new ScanCompiler(regex, PROCESS_CLOCK);
  compiler.schemaCache.use({ ...NO_REGISTRY, hasRegistry: registry !== undefined, idBytes });
  const schemas = withNoneToFetch(compiler.schemaCache.seenBy(specs));
  const { lowered } = compiler.compileText(filter, schemas);
  const evaluator = new Evaluator(lowered, sharedDecoders(schemas)(lowered), compiler.regex);
  return {
    ...validateFilter(compiler, { filter, schemas: specs }),
    evaluate(sample) {
      const record = readSampleRecord(sample, lowered.codec);
      const outcome = evaluator.counted(evaluator.evaluate(record, limits), record, limits);
      return { action: actionOf(lowered, outcome), ...explanationOf(evaluator, record, limits) };
    },
  };
}

/** Returns the request as the service has it after reading the body, where JSON documents stay text. */
function requestOf({ filter, input_schema: input, output_schema: output, ...options }: LocalDefinition): object {
  if (filter === undefined)
    refuse('invalid_request', 'Give the filter with its language, as { dialect, filter } or with the cel template.');
  return {
    ...options,
    filter_text: documentText(filter, options.dialect),
    ...(input !== undefined && { input_schema: exactText(input) }),
    ...(output !== undefined && { output_schema: exactText(output) }),
  };
}

function limitsOf(wanted: object): EvaluationLimits {
  const { max_payload_bytes: bytes = PAYLOAD_BYTES_MAX, max_depth: depth } = checked(
    TestRequestSchema.properties.limits,
    wanted,
  );
  return {
    maxPayloadBytes: Math.min(bytes, PAYLOAD_BYTES_CEILING),
    ...(depth !== undefined && { maxDepth: Math.min(depth, DEPTH_CEILING) }),
  };
}

function specOf({ id, source, guid }: GuardedSchema): SchemaSpec {
  return {
    id,
    source: source && sourceOf(source),
    ...(guid && { guid: guid.toLowerCase() }),
    bytes: 0,
    isFetched: true,
  };
}

/** The registry's schemas are all given up front, so a schema that would be fetched is reported as unknown instead. */
function withNoneToFetch(schemas: SeenSchemas): SeenSchemas {
  return {
    ...schemas,
    named(name, kind) {
      const found = schemas.named(name, kind);
      return found === SCHEMA_PENDING ? UNKNOWN_SCHEMA : found;
    },
  };
}

function actionOf(filter: LoweredFilter, outcome: Outcome): Evaluation['action'] {
  if (verdictOf(outcome) === SELECTED) return 'deliver';
  if (verdictOf(outcome) === FAULT) return FAULT_ACTIONS[policyFor(filter, reasonOf(outcome))];
  return reasonOf(outcome) === NO_REASON ? 'reject' : 'leave_out';
}
