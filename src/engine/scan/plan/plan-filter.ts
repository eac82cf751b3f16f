/**
 * Plans one filter entry for `scan`, `preview`, `diff`, `validate` and `test`
 * (docs/contract/scan-protocol.md §1 "A filter entry", docs/contract/scan-protocol.md §2).
 *
 * It checks the dialect, the options next to the filter, and that the filter is given exactly once. The filter stays
 * text until a worker compiles it.
 */
import { takesSchemas } from '../../../core/codecs.js';
import { refuse } from '../../../core/error-codes.js';
import { SCHEMA_ID_MAX } from '../../../core/record/header-value.js';
import { FILTER_TEXT_BYTES_MAX } from '../../../core/limits/limits.js';
import { isSchemaStream } from '../../../core/schema-stream.js';
import type { GivenOptions, ReadingOptions } from '../../../core/options/filter-options.js';
import { takesOption } from '../../../core/options/option-scopes.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import { DEFAULT_DIALECT, dialectNamed, EXPRESSIONS } from '../../filter/dialect/dialects.js';
import {
  LANGUAGE_OPTIONS,
  OUTSIDE_OPTIONS,
  outsideOptionsOf,
  savedValues,
} from '../../filter/dialect/filter-options.js';
import { schemaIdsOf } from '../../filter/ir.js';
import type { TestRequest, ValidateRequest } from '../../../api/filter-request.js';
import type { FilterEntryInput } from '../../../api/scan-request.js';
import { planOptions } from './plan-options.js';
import { planSchemas } from './plan-schemas.js';
import type { FilterTextSpec } from './spec.js';
import type { DefineTask, TestTask, ValidateTask } from '../task.js';

/** A filter with the schemas that it refers to. */
export type DefineRequest = FilterMembers & Pick<ValidateRequest, 'schemas'>;

type FilterMembers = Omit<FilterEntryInput, 'id' | 'start' | 'revision' | 'group'> &
  GivenOptions &
  Pick<FilterTextSpec, 'passesToReport' | 'takesTextList' | 'deliversFaults'>;

/** Plans the filter of the entry at `field`, which is empty for `validate` and `test`. Throws a `Refusal`. */
export function planFilterText(entry: FilterMembers, field: string): FilterTextSpec {
  const dialect = dialectNamed(entry.dialect ?? DEFAULT_DIALECT, `${field}/dialect`);
  const filterOptions = planOptions(dialect, entry, field);
  if ((entry.filter === undefined) === (entry.filter_text === undefined)) {
    refuse(
      'invalid_request',
      'Give exactly one of `filter` (a JSON object) and `filter_text` (the same as a string).',
      { field },
    );
  }
  const asText = entry.filter_text !== undefined;
  if (!asText && dialect.isPlainText === true)
    refuse('invalid_request', 'An expression is not JSON. Send it as `filter_text`.', { field: `${field}/filter` });
  const text = entry.filter_text ?? entry.filter!;
  const pointer = `${field}/${asText ? 'filter_text' : 'filter'}`;
  const given = Buffer.byteLength(text);
  if (given > FILTER_TEXT_BYTES_MAX) {
    refuse('invalid_request', `The filter has ${given} bytes, but the limit is ${FILTER_TEXT_BYTES_MAX}. Shorten it.`, {
      field: pointer,
      limit: FILTER_TEXT_BYTES_MAX,
      given,
    });
  }
  return {
    dialect: dialect.name,
    text,
    ...(filterOptions === undefined ? {} : { filterOptions }),
    ...outsideOptionsOf(entry),
    ...(entry.passesToReport && { passesToReport: true }),
    ...(entry.takesTextList && { takesTextList: true }),
    ...(entry.deliversFaults && { deliversFaults: true }),
    pointer,
    asText,
    ...(entry.expect_digest === undefined ? {} : { expectDigest: entry.expect_digest.toLowerCase() }),
    strict: entry.strict ?? false,
  };
}

/** The task of `POST /v1/filters/validate`. */
export function planValidate(request: ValidateRequest): ValidateTask {
  return { kind: 'validate', filter: planFilterText(request, ''), schemas: planSchemas(request.schemas) };
}

/** The task that compiles a filter before it is saved (docs/contract/catalog.md §2). */
export function planDefine(request: DefineRequest): DefineTask {
  return { kind: 'define', filter: planFilterText(request, ''), schemas: planSchemas(request.schemas) };
}

/** Returns the options that are saved with a planned filter, as a request would write them. */
export function writtenOptions(filter: FilterTextSpec): Readonly<Record<string, unknown>> {
  const rules = dialectNamed(filter.dialect).filterOptions;
  const taken = [...LANGUAGE_OPTIONS, ...OUTSIDE_OPTIONS].filter((option) => takesOption(rules, option));
  return Object.fromEntries(savedValues(filter, taken));
}

/** The task of `POST /v1/filters/test`. */
export function planTest(request: TestRequest): TestTask {
  return {
    kind: 'test',
    filter: planFilterText(request, ''),
    schemas: planSchemas(request.schemas),
    record: request.record,
    ...(request.limits === undefined ? {} : { limits: request.limits }),
  };
}

/** True if a filter may read records with any schema of the registry, as they are written. */
export function followsRegistry({ filterOptions: options }: FilterTextSpec): boolean {
  return options !== undefined && takesSchemas(options.codec) && schemaIdsOf(options).length === 0;
}

/** Returns the schema ids that a filter names, without compiling it. A mistake in it is left for the worker to find. */
export function namedSchemaIds({ filterOptions, text }: FilterTextSpec): readonly number[] {
  if (filterOptions !== undefined) return schemaIdsOf(filterOptions);
  if (!text.includes('"schema_refs"')) return [];
  const ids: unknown = unlessThrown(() => JSON.parse(text).schema_refs);
  return Array.isArray(ids) ? ids.filter((id) => Number.isInteger(id) && id >= 0 && id <= SCHEMA_ID_MAX) : [];
}

/** Like `namedSchemaIds`, for `schema_stream`. Also parses a text with `\u00` escapes, which could spell that key. */
export function namedSchemaStream({ filterOptions, text }: FilterTextSpec): string | undefined {
  if (filterOptions !== undefined || !/"schema_stream"|\\u00/.test(text)) return undefined;
  const { schema_stream: name, schema_refs: ids } = unlessThrown(() => JSON.parse(text)) ?? {};
  return isSchemaStream(name) && ids?.length > 0 ? name : undefined;
}

/** Plans a trivial filter that only decodes payloads: with these options, or else by detecting each one's format. */
export function planReading(options: ReadingOptions): FilterTextSpec {
  return planFilterText({ ...options, dialect: EXPRESSIONS.name, filter_text: 'payload != null' }, '');
}
