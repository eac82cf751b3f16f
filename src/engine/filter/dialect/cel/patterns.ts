/** Checks the patterns of `matches` against the limits that all languages share, and rewrites them for the engine. */
import { Refusal } from '../../../../core/error-codes.js';
import { COMPILED_PATTERNS_MAX, PATTERN_BYTES_MAX, REGEX_PROGRAM_BYTES_MAX } from '../../../../core/limits/limits.js';
import type { RefuseAt } from '../../../../core/text-place.js';
import { flaggedProgramBytes } from '../../text/pattern-size.js';
import { fromRe2 } from '../../text/re2.js';
import type { RegexEngine } from '../../text/regex.js';
import { readText } from './tokens.js';
import { type CelNode, refuseOver, textOf } from './tree.js';

const IGNORE_CASE = '(?i)';

/** The literal patterns of one expression. */
export class Patterns {
  private readonly text: string;
  private readonly engine: RegexEngine;
  private readonly refuseAt: RefuseAt;
  private count = 0;

  constructor(text: string, engine: RegexEngine, refuseAt: RefuseAt) {
    this.text = text;
    this.engine = engine;
    this.refuseAt = refuseAt;
  }

  /** Returns the pattern for a `text` leaf, which stores a leading `(?i)` as a separate flag. */
  forLeaf(node: CelNode): { readonly pattern: string; readonly caseInsensitive: boolean } {
    const whole = this.rewritten(node);
    const caseInsensitive = whole.startsWith(IGNORE_CASE);
    const pattern = caseInsensitive ? whole.slice(IGNORE_CASE.length) : whole;
    this.compile(node, pattern, caseInsensitive);
    return { pattern, caseInsensitive };
  }

  forTerm(node: CelNode): string {
    const pattern = this.rewritten(node);
    this.compile(node, pattern, false);
    return pattern;
  }

  private rewritten(node: CelNode): string {
    const { refuseAt } = this;
    const { start } = node;
    const written = textOf(node)!;
    this.count += 1;
    if (this.count > COMPILED_PATTERNS_MAX) {
      // Later patterns haven't been counted yet, so the message can't give the total.
      const detail = `An expression may have at most ${COMPILED_PATTERNS_MAX} patterns; this is pattern ${this.count}.`;
      refuseAt(start, detail, { limit: COMPILED_PATTERNS_MAX, given: this.count });
    }
    refuseOver(refuseAt, start, Buffer.byteLength(written), PATTERN_BYTES_MAX, 'bytes in a pattern');
    const pattern = fromRe2(written, (index, detail) =>
      refuseAt(readText(this.text, start, refuseAt).positions[index]!, detail),
    );
    const bytes = flaggedProgramBytes(pattern, (_, detail, more) => refuseAt(start, detail, more));
    refuseOver(refuseAt, start, bytes, REGEX_PROGRAM_BYTES_MAX, 'bytes in the compiled program of a pattern');
    return pattern;
  }

  private compile(node: CelNode, pattern: string, caseInsensitive: boolean): void {
    try {
      this.engine.compile(pattern, caseInsensitive);
    } catch (thrown) {
      if (!(thrown instanceof Refusal) || thrown.code !== 'invalid_request') throw thrown;
      // The lines between the first and the last quote the rewritten pattern, which the user has never seen.
      this.refuseAt(node.start, thrown.problem.detail.replace(/regex parse error:.*\nerror: /s, ''));
    }
  }
}
