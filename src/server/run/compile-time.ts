/** The extra time that a task gets for compiling, on top of `slice.kill_after`, before its worker is killed. */
import { CEL_COMPILE_MS_PER_KIB } from '../../core/limits/expression-limits.js';
import { FILTER_COMPILE_MS_MAX, SCHEMA_COMPILE_MS_PER_MIB } from '../../core/limits/limits.js';
import type { SchemaAnswers, ValidateTask, WorkerTask } from '../../engine/scan/task.js';

const MIB = 1024 * 1024;

/** The time allowed to parse a request body. The slowest kind, all tiny values, takes about a quarter of this. */
const BODY_MS_PER_MIB = 1000;

/** The worker tasks that run in one step: those about one filter, listings of a store, and the parsing of a body. */
export type OneTask = Extract<WorkerTask, { schemas: unknown } | { kind: 'list' | 'topic' | 'body' }>;

/** Returns the time allowed for what such a task compiles or parses, in ms. */
export function oneTaskCompileMs(task: OneTask): number {
  if (task.kind === 'body') return Math.ceil((task.bytes.length * BODY_MS_PER_MIB) / MIB);
  return 'store' in task ? 0 : taskCompileMs(task);
}

/** Returns the time allowed for compiling these schemas, in ms. */
export function schemaCompileMs(schemas: readonly { readonly bytes: number }[]): number {
  const bytes = schemas.reduce((sum, schema) => sum + schema.bytes, 0);
  return Math.ceil((bytes * SCHEMA_COMPILE_MS_PER_MIB) / MIB);
}

/** Returns the time allowed for compiling the schemas that the registry has answered with, in ms. */
export function answersCompileMs(told: SchemaAnswers | undefined): number {
  return told === undefined ? 0 : schemaCompileMs(told.answers.flatMap(({ schema }) => schema ?? []));
}

/** Returns the time allowed for compiling all schemas of a task about one filter, in ms. */
function taskCompileMs({
  schemas,
  latest,
  answers,
}: Pick<WorkerTask, 'answers'> & Pick<ValidateTask, 'schemas' | 'latest'>): number {
  return schemaCompileMs(latest === undefined ? schemas : [...schemas, latest]) + answersCompileMs(answers);
}

/**
 * Returns the time allowed for compiling a scan's filters and schemas, in ms. The first filter needs no extra time, but
 * thousands of them take longer than a slice. A filter that is no JSON object is an expression, which is much slower
 * to parse, so its length counts too.
 */
export function compileMsOf(spec: {
  readonly filters: readonly { readonly text: string }[];
  readonly schemas: readonly { readonly bytes: number }[];
}): number {
  const celLength = spec.filters.reduce((sum, { text }) => sum + (/^\s*\{/.test(text) ? 0 : text.length), 0);
  const celMs = Math.ceil((celLength * CEL_COMPILE_MS_PER_KIB) / 1024);
  return (spec.filters.length - 1) * FILTER_COMPILE_MS_MAX + celMs + schemaCompileMs(spec.schemas);
}
