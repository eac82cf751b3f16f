/**
 * Compiles a `laser` filter: parses and checks the text, then builds the canonical text, the digest and the IR
 * (docs/contract/laser-filter.md §1).
 *
 * The order matters. Cheap checks of shape and limits come before any work that grows with the filter, and patterns
 * only reach the regex engine once the rest of the filter is valid.
 */
import { domainDigest } from '../../../../core/digest.js';
import { withoutSchemaStream } from '../../../../core/schema-stream.js';
import { Refusal, refuse } from '../../../../core/error-codes.js';
import { readJson } from '../../../../core/json/exact-json.js';
import { FILTER_CANONICAL_BYTES_MAX } from '../../../../core/limits/limits.js';
import type { CompiledFilter, CompileOptions } from '../compiled-filter.js';
import type { RegexEngine } from '../../text/regex.js';
import { summarize } from '../../advice/summary.js';
import { canonicalText } from './canonical.js';
import { lowerLaser } from './lower.js';
import { checkSchemas } from './check-schemas.js';
import { FilterReader } from '../filter-reader.js';
import { parseLaser } from './parse.js';
import type { ParsedLaserNode, TextMatch } from './tree.js';
import { validateLaser } from './validate.js';
import { warnLaser } from './warn.js';

/** Hashed with the text, so that the same text in another language gets another digest. */
const DIGEST_DOMAIN = 'agdx.consumer-filter.v1';

/** Recognizes the start of a CEL expression, which arrives here if a request names no dialect. JSON never matches. */
const EXPRESSION_START = /^\s*(?:[!(]|[A-Za-z_]\w*\s*(?:[.[(=!<>&|]|\sin\b))/;

/**
 * Compiles the JSON text of a `laser` filter document.
 *
 * Throws a `Refusal`: `version_skew` if `v` or `evaluator_version` is an integer other than 1, and otherwise
 * `invalid_request`. It has `field` (a pointer into the document) and `position` (UTF-8 bytes into `text`), plus
 * `limit` and `given` if a limit was exceeded. With `options.schemas`, it also refuses unknown schema ids, and paths
 * that none of the filter's schemas has.
 */
export function compileLaser(text: string, options: CompileOptions): CompiledFilter {
  if (EXPRESSION_START.test(text)) {
    const detail = 'A `laser` filter is JSON. If this is an expression, set the dialect to cel.';
    refuse('invalid_request', detail, { position: 0 });
  }
  const reader = new FilterReader(readJson(text), options.strict);
  const filter = parseLaser(reader);
  validateLaser(reader, filter);
  const canonical = canonicalText(filter);
  const canonicalBytes = Buffer.byteLength(canonical);
  if (canonicalBytes > FILTER_CANONICAL_BYTES_MAX) {
    reader.refuse(
      { json: reader.document.root, pointer: '' },
      `The canonical text of a filter may have at most ${FILTER_CANONICAL_BYTES_MAX} bytes; this one has ${canonicalBytes}.`,
      { limit: FILTER_CANONICAL_BYTES_MAX, given: canonicalBytes },
    );
  }
  const warns = options.seeksMistakes === true;
  const schemaWarnings = options.schemas === undefined ? [] : checkSchemas(reader, filter, options.schemas, warns);
  checkRegexes(reader, filter.expr, options.regex);
  const digest = domainDigest(DIGEST_DOMAIN, canonical);
  const lowered = lowerLaser(filter, digest);
  const mistakes = warns ? warnLaser(filter, options.regex) : [];
  const warnings = [...reader.finishedWarnings(), ...mistakes, ...schemaWarnings];
  const former = filter.schemaStream !== undefined && {
    formerDigest: domainDigest(DIGEST_DOMAIN, withoutSchemaStream(canonical)),
  };
  return { lowered, canonical, digest, ...former, warnings, summary: summarize(lowered.root) };
}

function checkRegexes(reader: FilterReader, node: ParsedLaserNode, engine: RegexEngine): void {
  switch (node.node) {
    case 'all':
    case 'any':
      for (const child of node.children) checkRegexes(reader, child, engine);
      return;
    case 'not':
      checkRegexes(reader, node.child, engine);
      return;
    case 'text':
    case 'header_text':
      if (node.match.kind === 'regex') checkRegex(reader, node.match, engine);
      return;
    default:
  }
}

function checkRegex(
  reader: FilterReader,
  { pattern, patternSpot, caseInsensitive }: TextMatch,
  engine: RegexEngine,
): void {
  try {
    engine.compile(pattern, caseInsensitive);
  } catch (thrown) {
    if (!(thrown instanceof Refusal) || thrown.code !== 'invalid_request' || patternSpot.json.kind !== 'string') {
      throw thrown;
    }
    const index = faultIndex(thrown.problem.detail, pattern);
    const position = reader.document.positionOf(reader.document.indexInString(patternSpot.json, index));
    refuse('invalid_request', thrown.problem.detail, { field: patternSpot.pointer, position });
  }
}

/** Returns the UTF-16 index in the pattern that the first caret of the engine's message points to, or 0. */
function faultIndex(detail: string, pattern: string): number {
  const lines = detail.split('\n');
  const quoted = lines.findIndex((line) => line === `    ${pattern}`);
  const caret = /^ {4}( *)\^/.exec(lines[quoted + 1] ?? '');
  if (quoted === -1 || caret === null) return 0;
  return Array.from(pattern).slice(0, caret[1]!.length).join('').length;
}
