/**
 * Builds the oracle (the slow, obvious evaluator) from a filter's text, and records for it with headers in either form.
 */
import type { HeaderValue } from '../../../src/core/record/header-value.js';
import { MARK_NULL_PAYLOAD, MARK_ODD_HEADERS } from '../../../src/core/record/record-marks.js';
import { compileLaser } from '../../../src/engine/filter/dialect/laser/compile.js';
import { Evaluator } from '../../../src/engine/filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../../src/engine/filter/reference/record-values.js';
import { rustRegexEngine } from '../../../src/engine/filter/text/rust-regex.js';
import { decodeContentType, decodeHeaderBlock, textHeaders } from '../../../src/engine/segment/header-block.js';
import { loadRegexModule } from '../../../workers/regex-module.js';
import type { HeaderEntry } from './cases.js';
import { decodersOf, NO_SOURCES } from './schemas.js';

export const regexEngine = rustRegexEngine(loadRegexModule());

/** The evaluator of a `laser` filter document. */
export function oracleOf(filterText: string, sources = NO_SOURCES): Evaluator {
  const { lowered } = compileLaser(filterText, { strict: false, regex: regexEngine });
  return new Evaluator(lowered, decodersOf(lowered, sources), regexEngine);
}

/**
 * A record as a segment holds it: the header block is decoded as far as the filter needs it. `marks` say what the bytes
 * can't (`src/core/record/record-marks.ts`).
 */
export function storedRecord(headerBlock: Uint8Array, payload: Uint8Array, marks = 0): EvaluatedRecord {
  const isOdd = (marks & MARK_ODD_HEADERS) !== 0;
  return {
    headers(need): ReadonlyMap<string, HeaderValue> | undefined {
      if (need === 'content_type') return decodeContentType(headerBlock, 0, headerBlock.length, isOdd);
      const entries = decodeHeaderBlock(headerBlock, 0, headerBlock.length, isOdd);
      return entries && textHeaders(entries);
    },
    payload: (marks & MARK_NULL_PAYLOAD) === 0 ? payload : null,
  };
}

/** A record whose headers were given as values. */
export function givenRecord(headers: readonly HeaderEntry[], payload: Uint8Array): EvaluatedRecord {
  const last = new Map(headers.map(({ key, value }) => [key, value]));
  return { headers: () => last, payload };
}
