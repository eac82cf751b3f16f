/**
 * One walk over a JSON value, which cuts out or replaces what a rule hides. The bytes between two cuts are copied as
 * they are, so numbers, escapes and white space stay.
 */
import type { Kernel } from '../../../core/kernel.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { MALFORMED } from '../../../core/record/verdict.js';
import { cannotEnter, cannotHash, RewriteFault } from '../fault.js';
import type { FieldRule } from '../field-rule.js';
import type { Hasher } from '../hash.js';
import { isPlaceholder } from '../placeholder.js';
import type { Splice } from '../splice.js';
import { spend } from '../work.js';
import { fittedToText, fittedToValue } from './fit.js';
import type { Shape } from './json-schema.js';
import {
  CLOSE_LIST,
  CLOSE_OBJECT,
  FALSE_START,
  type JsonLimits,
  JsonTokens,
  NULL_START,
  OPEN_LIST,
  OPEN_OBJECT,
  QUOTE,
  TRUE_START,
} from './tokens.js';

export interface JsonTools extends JsonLimits {
  readonly out: Splice;
  readonly hasher: Hasher;
  readonly kernel: Kernel | undefined;
}

export class JsonEdit {
  readonly tokens: JsonTokens;
  private readonly tools: JsonTools;
  /** All input before this position has been copied or cut. */
  private doneTo: number;

  constructor(tools: JsonTools, bytes: Uint8Array, start: number, end: number) {
    this.tools = tools;
    this.tokens = new JsonTokens(bytes, start, end, tools);
    this.doneTo = start;
  }

  /** Rewrites the next value, which is nested `depth` levels deep. With the rule `HIDDEN`, an object is emptied. */
  value(rule: FieldRule, shape: Shape | undefined, depth: number): void {
    const { tokens } = this;
    if (rule.action === 'keep') return tokens.skipValue(depth);
    const first = tokens.peek();
    if (first === NULL_START) return tokens.skipValue(depth);
    if (first === QUOTE) return this.text(rule, depth);
    if (first === OPEN_LIST) return this.list(rule, shape?.items, depth);
    if (rule.action === 'hash') cannotHash(rule, kindOf(first));
    if (first !== OPEN_OBJECT) cannotEnter(rule, kindOf(first));
    this.parts(CLOSE_OBJECT, rule, shape, depth);
  }

  /** Leaves these bytes out. What is written to `out` next takes their place. */
  cut(start: number, end: number): void {
    this.tools.out.copy(this.tokens.bytes, this.doneTo, start);
    this.doneTo = end;
  }

  /** Call it after the outermost value. */
  finish(): void {
    this.tokens.expectEnd();
    this.cut(this.tokens.end, this.tokens.end);
  }

  /** Rewrites the content of a string that holds JSON, because a path continues in it. See `RewriteTools.enterText`. */
  wholeText(rule: FieldRule, depth: number): void {
    const { tokens, doneTo: start } = this;
    const { action } = fittedToText(rule, tokens.bytes, start, tokens.end, this.tools, true);
    if (action === 'keep') return this.cut(tokens.end, tokens.end);
    if (action === 'hide' || start === tokens.end) return;
    const found = 'a string that is no JSON object or list';
    try {
      if (tokens.peek() !== OPEN_OBJECT && tokens.peek() !== OPEN_LIST) cannotEnter(rule, found);
      this.value(rule, undefined, depth);
      this.finish();
    } catch (thrown) {
      // Only the embedded JSON is malformed, not the record, so report that the path can't be followed.
      if (thrown instanceof RewriteFault && thrown.reason === MALFORMED) cannotEnter(rule, found);
      throw thrown;
    }
  }

  private list(rule: FieldRule, items: Shape | undefined, depth: number): void {
    const { tokens } = this;
    if (rule.isLenient) return this.parts(CLOSE_LIST, rule, items, depth);
    for (let has = tokens.open(CLOSE_LIST, depth); has; has = tokens.hasMore(CLOSE_LIST))
      this.value(rule, items, depth + 1);
  }

  /** Rewrites an object's members or a list's elements. A removed one also loses the comma before or after it. */
  private parts(closer: number, rule: FieldRule, shape: Shape | undefined, depth: number): void {
    const { tokens } = this;
    const { keepsUnlisted, nameBits } = rule;
    // Members that no path names are all kept or all removed, so they can be skipped, unless a schema requires some.
    const maySkip = closer === CLOSE_OBJECT && (keepsUnlisted || shape === undefined);
    let hasMore = tokens.open(closer, depth);
    let start = tokens.at;
    let isFirstToStay = true;
    while (hasMore) {
      const isSkipped = maySkip && tokens.skipMembers(nameBits);
      let stays = keepsUnlisted;
      if (closer === CLOSE_LIST) stays = this.element(rule, shape, depth + 1);
      else if (!isSkipped) stays = this.member(rule, shape, depth + 1);
      let end = tokens.at;
      hasMore = tokens.hasMore(closer);
      if (stays) {
        isFirstToStay = false;
      } else {
        if (isFirstToStay && hasMore) {
          tokens.peek();
          end = tokens.at;
        }
        this.cut(start, end);
      }
      start = end;
    }
  }

  /** Rewrites a list element. Returns false if the element is to be removed. */
  private element(ofList: FieldRule, shape: Shape | undefined, depth: number): boolean {
    const rule = fittedToValue(ofList, this.tokens, this.tools);
    if (rule.action === 'hide') this.tokens.skipValue(depth);
    else this.value(rule, shape, depth);
    return rule.action !== 'hide';
  }

  /** Rewrites an object member. Returns false if its name and value are to be removed. */
  private member(ofObject: FieldRule, shape: Shape | undefined, depth: number): boolean {
    const { tokens } = this;
    tokens.name();
    const name = tokens.hasEscapes ? Buffer.from(tokens.text) : undefined;
    const listed = name
      ? ofObject.memberAt(name, 0, name.length)
      : ofObject.memberAt(tokens.bytes, tokens.textStart, tokens.textEnd);
    const rule = listed.isLenient ? fittedToValue(listed, tokens, this.tools) : listed;
    if (rule.action !== 'hide') {
      this.value(rule, rule.action === 'enter' ? shape?.member(tokens.text) : undefined, depth);
      return true;
    }
    const empty = shape?.fillingOf(tokens.text)?.json;
    const start = tokens.at;
    tokens.skipValue(depth);
    if (empty === undefined) return false;
    this.cut(start, tokens.at);
    this.tools.out.copy(empty);
    return true;
  }

  private text(rule: FieldRule, depth: number): void {
    const { tokens, tools } = this;
    const { out, hasher } = tools;
    tokens.skipText();
    const { bytes, textStart, textEnd } = tokens;
    if (textStart === textEnd) return;
    const text = tokens.hasEscapes ? Buffer.from(tokens.text) : bytes.subarray(textStart, textEnd);
    if (isPlaceholder(text, 0, text.length)) return;
    this.cut(textStart, textEnd);
    if (rule.action === 'hash') return hasher.writeText(out, text, 0, text.length);
    // JSON embedded in a string is parsed and copied again at each level of embedding, so charge for that.
    spend(3 + (text.length >> 3));
    const start = out.length;
    new JsonEdit(tools, text, 0, text.length).wholeText(rule, depth);
    const quoted = Buffer.from(JSON.stringify(bufferOf(out.bytes).toString('utf8', start, out.length)));
    out.length = start;
    out.copy(quoted, 1, quoted.length - 1);
  }
}

function kindOf(first: number): string {
  if (first === OPEN_OBJECT) return 'an object';
  return first === TRUE_START || first === FALSE_START ? 'a boolean' : 'a number';
}
