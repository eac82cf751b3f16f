/**
 * Compiles a CEL expression: parses and checks the text, then builds the canonical text, the digest and the IR
 * (docs/contract/expressions.md).
 */
import { CODEC_NAMES, takesSchemas } from '../../../../core/codecs.js';
import { domainDigest } from '../../../../core/digest.js';
import { CEL_LIMITS } from '../../../../core/limits/expression-limits.js';
import { DEPTH_MAX, PAYLOAD_BYTES_CEILING } from '../../../../core/limits/limits.js';
import { ANY_BYTES } from '../../../../core/record/any.js';
import { type RefuseAt, refuseIn } from '../../../../core/text-place.js';
import { summarize } from '../../advice/summary.js';
import type { LoweredFilter, Predicate } from '../../ir.js';
import { optionDefaults } from '../filter-options.js';
import type { OptionRules, CompiledFilter, CompileOptions } from '../compiled-filter.js';
import { readsValueAsBytes } from './bytes-reads.js';
import { canonicalText } from './canonical.js';
import { checkCel } from './check.js';
import { checkSchemas, schemasOf } from './check-schemas.js';
import { entryListsOf } from './entry-lists.js';
import { withHabitsAdvice } from './hints/habits.js';
import { makeJsonCallsLenient } from './lenient-json.js';
import { lowerCel } from './lower.js';
import { parseCel } from './parse.js';
import { Patterns } from './patterns.js';
import { CelSpans } from './spans.js';
import { parseTextList } from './text-list.js';
import { refuseOver } from './tree.js';
import { findMistakes, warningsOf } from './warn.js';
import { findOtherMeanings } from './warn-meaning.js';

/** Hashed with the text, so that the same text in another language gets another digest. */
const DIGEST_DOMAIN = 'winnow.cel-filter.v1';

/** The filter options of an expression (docs/reference/filters.md "Options"). */
export const CEL_OPTIONS: OptionRules = {
  codecs: ['auto', ...CODEC_NAMES.filter((codec) => codec !== 'auto')],
  faultPolicy: 'stop',
  members: ['cel_version'],
  findsSchemas: true,
};

/**
 * Throws an `invalid_request` refusal with `position` (UTF-8 bytes into `text`), plus `limit` and `given` if a limit
 * was exceeded.
 */
export function compileCel(text: string, options: CompileOptions): CompiledFilter {
  const { codec, schemaRefs, faultPolicy, foreignPolicy, mismatchPolicy, celVersion } =
    options.filterOptions ?? optionDefaults(CEL_OPTIONS);
  const refuseAt: RefuseAt = (index, detail, more) => refuseIn(text)(index, detail, { field: '', ...more });
  const refuseWithAdvice: RefuseAt = (index, detail, more) =>
    refuseAt(index, withHabitsAdvice(detail, text, index, codec), more);
  const list = options.takesTextList === true && codec !== 'headers_only' ? parseTextList(text, refuseAt) : undefined;
  const tree = list ?? parseCel(text, refuseWithAdvice, celVersion === 1);
  if (list === undefined) checkCel(tree, codec, refuseWithAdvice);
  const canonical = canonicalText(tree);
  if (list === undefined)
    refuseOver(
      refuseAt,
      0,
      Buffer.byteLength(canonical),
      CEL_LIMITS.canonical_bytes_max,
      'bytes in its canonical text',
    );
  const digest = domainDigest(DIGEST_DOMAIN, canonical);
  const { root, origins } = lowerCel(tree, new Patterns(text, options.regex, refuseAt), celVersion === 1);
  if (codec === 'auto') makeJsonCallsLenient(root);
  const entryLists = takesSchemas(codec) ? entryListsOf(tree, celVersion !== 1) : [];
  if (takesSchemas(codec) && readsValueAsBytes(tree)) entryLists.push(ANY_BYTES);
  const lowered: LoweredFilter = {
    digest,
    codec,
    faultPolicy,
    foreignPolicy,
    mismatchPolicy,
    schemaRefs,
    ...(options.filterOptions?.readerSchema === undefined ? {} : { readerSchema: options.filterOptions.readerSchema }),
    payloadBytesMax: PAYLOAD_BYTES_CEILING,
    depthMax: DEPTH_MAX,
    heedsHeaders: true,
    isLenient: true,
    findsSchemas: true,
    followsCelGo: celVersion !== 1,
    ...(codec === 'text' && [...origins.keys()].some(readsPayloadAsBytes) && { readsRawBytes: true }),
    ...(entryLists.length > 0 && { entryLists }),
    root,
    spans: new CelSpans(text, origins),
  };
  const ofSchemas = options.schemas === undefined ? [] : checkSchemas(text, tree, lowered, options.schemas, refuseAt);
  const findings =
    options.seeksMistakes === true ? [...findMistakes(tree, { root, origins }, options.regex), ...ofSchemas] : [];
  if (options.seeksMistakes === true && list === undefined)
    findings.push(...findOtherMeanings(text, tree, (options.schemas && schemasOf(lowered, options.schemas)) ?? []));
  return {
    lowered,
    canonical,
    digest,
    warnings: warningsOf(text, findings),
    // PERF: a scan never asks for it.
    get summary() {
      return summarize(root);
    },
  };
}

function readsPayloadAsBytes(predicate: Predicate): boolean {
  return predicate.node === 'expression' && predicate.inputs.some((input) => input.from === 'payload' && input.isBytes);
}
