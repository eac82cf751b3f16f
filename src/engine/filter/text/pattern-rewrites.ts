/** Rewrites a pattern so that the engine compiles it faster, or into a smaller program. No rewrite changes a match. */
import { refuseIn } from '../../../core/text-place.js';
import { FLAGGED_GROUP, mayIgnoreCase, type PartSize, PatternWalk } from './pattern-size.js';

/**
 * A bracket that holds both cases of each of its letters: it has only Perl's classes, and single ASCII characters that
 * are no letters. A hyphen is allowed only where it can't make a range.
 */
const CASELESS_BRACKET = /^\[\^?-?(?:\\[dDsSwWfnrtv]|\\[ -\/:-@\[-`\{-~]|[[ -~]--[A-Za-z\[\]\\\-]])+-?\]$/v;

/** Every escape, so that an escaped backslash is skipped as a whole. */
const ESCAPE = /\\(?:[pP](?:\{[^}]*\}|.)|.)/gs;

const ASCII_CLASSES: Readonly<Record<string, string>> = {
  '\\d': '[0-9]',
  '\\D': '[^0-9]',
  '\\w': '[0-9A-Z_a-z]',
  '\\W': '[^0-9A-Z_a-z]',
};

/**
 * Turns off case folding for brackets that it can't change, such as `[\s\S]` or `[^\W_]`. The engine folds a bracket
 * one code point at a time, which takes 15 ms for all of Unicode.
 */
export function withoutIdleFolding(pattern: string): string {
  return mayIgnoreCase(pattern) ? new FoldingWalk(pattern).rewrite() : pattern;
}

/**
 * Cuts the large Unicode classes of a valid pattern down to ASCII. The result matches the same ASCII texts. Each
 * replacement is a bracket, which may also stand inside another bracket.
 */
export function forAsciiTexts(pattern: string): string {
  return pattern.replaceAll(ESCAPE, (escape) =>
    /^\\p/i.test(escape) ? `[${escape}&&[:ascii:]]` : (ASCII_CLASSES[escape] ?? escape),
  );
}

class FoldingWalk extends PatternWalk {
  #rewritten = '';
  #copiedTo = 0;

  constructor(pattern: string) {
    super(pattern, false, refuseIn(pattern), FLAGGED_GROUP);
  }

  rewrite(): string {
    this.whole();
    return this.#rewritten + this.pattern.slice(this.#copiedTo);
  }

  protected override atom(): PartSize {
    const start = this.at;
    const size = super.atom();
    const part = this.pattern.slice(start, this.at);
    if (CASELESS_BRACKET.test(part)) {
      this.#rewritten += `${this.pattern.slice(this.#copiedTo, start)}(?-i:${part})`;
      this.#copiedTo = this.at;
    }
    return size;
  }
}
