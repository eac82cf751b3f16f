/**
 * Compiles an `iii` filter: parses and checks the text, then builds the normal form, the digest and the IR
 * (docs/contract/iii-filter.md).
 */
import { COMMON_CODECS } from '../../../../core/codecs.js';
import { Refusal } from '../../../../core/error-codes.js';
import { readJson } from '../../../../core/json/exact-json.js';
import { III_LIMITS } from '../../../../core/limits/limits.js';
import { optionDefaults } from '../filter-options.js';
import type { FilterOptions, OptionRules, CompiledFilter, CompileOptions } from '../compiled-filter.js';
import { FilterReader } from '../filter-reader.js';
import { summarize } from '../../advice/summary.js';
import { compactText, iiiDigest, normalForm } from './canonical.js';
import { checkSchemas, readRootSchemas, type RootSchemas } from './check-schemas.js';
import { lowerIii } from './lower.js';
import { parseIii } from './parse.js';
import { findExceededLimits, refuseExcess, warnOfExcess } from './portable.js';
import { validateIii } from './validate.js';
import { warnIii, warnOfSmallerPayloads } from './warn.js';

/** The filter options of `iii` (docs/reference/filters.md "Options"). */
export const III_OPTIONS: OptionRules = {
  codecs: COMMON_CODECS,
  faultPolicy: 'stop',
  members: ['document', 'input_schema', 'output_schema', 'portable'],
};

/**
 * Compiles the JSON text of an `iii` filter.
 *
 * Throws an `invalid_request` refusal with `filter_code`, `field` (a pointer into the filter) and `position` (UTF-8
 * bytes into `text`), plus `limit` and `given` if a limit was exceeded.
 */
export function compileIii(text: string, options: CompileOptions): CompiledFilter {
  const filterOptions = options.filterOptions ?? optionDefaults(III_OPTIONS);
  const schemas = readRootSchemas(filterOptions);
  try {
    return compileText(text, options, filterOptions, schemas);
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || thrown.code !== 'invalid_request') throw thrown;
    throw new Refusal({ filter_code: 'INVALID_FILTER', field: '', ...thrown.problem });
  }
}

function compileText(
  text: string,
  { strict, seeksMistakes = false, regex }: CompileOptions,
  filterOptions: FilterOptions,
  schemas: RootSchemas,
): CompiledFilter {
  const reader = new FilterReader(readJson(text), strict);
  const source = compactText(reader.document, reader.document.root);
  const sourceBytes = Buffer.byteLength(source);
  // No filter this long can be valid. Refuse it now, so that later steps never have to process it.
  if (sourceBytes > III_LIMITS.canonical_bytes_max) refuseLongSource(reader, sourceBytes);
  const filter = parseIii(reader);
  validateIii(reader, filter);
  const normal = normalForm(reader.document, filter);
  const isNormal = source === normal.text;
  if (sourceBytes > III_LIMITS.source_bytes_max && !isNormal) refuseLongSource(reader, sourceBytes);
  const { portable = false } = filterOptions;
  const excesses = portable || seeksMistakes ? findExceededLimits(filter, isNormal ? null : sourceBytes) : [];
  if (portable && excesses[0] !== undefined) refuseExcess(reader, excesses[0]);
  const ofSchemas = checkSchemas(reader, filter, schemas);
  const digest = iiiDigest(normal.text);
  const lowered = lowerIii(normal.part, digest, filterOptions);
  const warnings = seeksMistakes
    ? [
        ...warnOfSmallerPayloads(lowered),
        ...warnIii(reader.document, filter, filterOptions, regex),
        ...ofSchemas,
        ...excesses.map(warnOfExcess),
      ]
    : [];
  return { lowered, canonical: normal.text, digest, warnings, summary: summarize(lowered.root) };
}

/** The size is that of the compact text, so reformatting a filter doesn't change it. */
function refuseLongSource(reader: FilterReader, given: number): never {
  const { source_bytes_max: limit, canonical_bytes_max: normalLimit } = III_LIMITS;
  const detail =
    `A filter may have at most ${limit} bytes without white space, or ${normalLimit} if it is in normal form; ` +
    `this one has ${given}.`;
  return reader.refuse({ json: reader.document.root, pointer: '' }, detail, { limit, given });
}
