/** The interface that the JSON, Avro and Protobuf rewriters implement, and the tools that they are given. */
import type { FieldRule } from './field-rule.js';
import type { Hasher } from './hash.js';
import type { Splice } from './splice.js';

export interface RewriteTools {
  readonly out: Splice;
  readonly hasher: Hasher;
  /** How deep values may be nested, as the codec's decoder counts. */
  readonly maxDepth: number;
  /** True if a string may have invalid UTF-8, and zero bytes may follow an Avro datum (`codec/repairs.ts`). */
  readonly repairs?: boolean;
  /**
   * Rewrites JSON that is embedded in a string, for a path that continues inside the string. Takes and appends UTF-8.
   * An empty string stays empty. Any other string must be a whole JSON object or array, or `not_rewritable` is thrown.
   */
  enterText(rule: FieldRule, bytes: Uint8Array, start: number, end: number): void;
}

/** Applies one rule to the payloads or keys of one schema. The rule's action is `enter`, or for a key also `hash`. */
export interface ValueRewriter {
  /** True if the last value was valid only with repairs (`codec/repairs.ts`). */
  readonly isRepaired?: boolean;
  /** Appends the rewritten form of the value at `start`…`end` to `out`, or throws a `RewriteFault`. */
  rewrite(bytes: Uint8Array, start: number, end: number): void;
}
