/** What the rewriter of each codec is given, and what it does. */
import type { FieldRule } from './field-rule.js';
import type { Hasher } from './hash.js';
import type { Splice } from './splice.js';

export interface RewriteTools {
  readonly out: Splice;
  readonly hasher: Hasher;
  /** How deep values may be nested, as the codec's decoder counts. */
  readonly maxDepth: number;
  /**
   * For a path that goes on below a text: takes its UTF-8, and appends that of the rewritten text. An empty text stays
   * empty. Any other that is no whole JSON object or list is the fault `not_rewritable`.
   */
  enterText(rule: FieldRule, bytes: Uint8Array, start: number, end: number): void;
}

/** Rewrites the payloads or keys of one schema by one rule. Its action is `enter`, or for a key also `hash`. */
export interface ValueRewriter {
  /** Appends to `out` what becomes of the value that fills `start`…`end`, or throws a `RewriteFault`. */
  rewrite(bytes: Uint8Array, start: number, end: number): void;
}
