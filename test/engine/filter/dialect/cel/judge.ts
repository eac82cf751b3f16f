/** Compiles an expression, and names what the reference evaluator makes of a record. */
import { decodeJson } from '../../../../../src/engine/codec/json/decode.js';
import { MATCH, UNKNOWN } from '../../../../../src/core/record/truth.js';
import { REASON_NAMES } from '../../../../../src/core/record/verdict.js';
import { compileCel } from '../../../../../src/engine/filter/dialect/cel/compile.js';
import type { CompiledFilter } from '../../../../../src/engine/filter/dialect/compiled-filter.js';
import { Evaluator, isUnjudged } from '../../../../../src/engine/filter/reference/evaluate.js';
import type { EvaluatedRecord } from '../../../../../src/engine/filter/reference/record-values.js';
import { givenRecord } from '../../../../support/filter/oracle.js';
import { DEFAULT_LIMITS } from '../../../../support/filter/program.js';
import { cachedRegexEngine } from '../../../../support/filter/regex-engine.js';

export function compiled(text: string): CompiledFilter {
  return compileCel(text, { strict: true, regex: cachedRegexEngine });
}

/** Returns true, false, `absent`, `mismatch` or the name of a fault. A record given as text is its JSON payload. */
export function answerOf(filter: string | CompiledFilter, record: string | EvaluatedRecord): boolean | string {
  const { lowered } = typeof filter === 'string' ? compiled(filter) : filter;
  const given = typeof record === 'string' ? givenRecord([], Buffer.from(record)) : record;
  let answer: boolean | string = 'malformed';
  // The root is visited last.
  new Evaluator(lowered, decodeJson, cachedRegexEngine).evaluate(given, DEFAULT_LIMITS, (_, result, isMismatched) => {
    if (isUnjudged(result)) answer = REASON_NAMES[result.unjudged];
    else answer = result === UNKNOWN ? (isMismatched ? 'mismatch' : 'absent') : result === MATCH;
  });
  return answer;
}

/** CEL has one kind of error where we have two. */
export function celAnswerOf(filter: string | CompiledFilter, record: string | EvaluatedRecord): boolean | string {
  const answer = answerOf(filter, record);
  return answer === 'absent' || answer === 'mismatch' ? 'error' : answer;
}
