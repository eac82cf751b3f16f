/**
 * Checks whether a *lenient* hiding rule, such as one from a path with `*`, can be applied to a string or JSON value.
 * Each function returns the rule if the value can be hashed or entered, and otherwise the result of `ifUnfit`.
 */
import { countEmptied } from '../emptied-strings.js';
import { bufferOf } from '../../../core/record/buffer-of.js';
import { MALFORMED, TOO_DEEP } from '../../../core/record/verdict.js';
import { isUtf8 } from '../../../core/utf8.js';
import { RewriteFault } from '../fault.js';
import { type FieldRule, HIDDEN } from '../field-rule.js';
import { spend } from '../work.js';
import { spaceEnd } from './grammar.js';
import { type JsonLimits, jsonStart, JsonTokens, NULL_START, OPEN_LIST, OPEN_OBJECT, QUOTE } from './tokens.js';

const COLON = 0x3a;
const EQUALS = 0x3d;

/** Checks the next value without consuming it. A list always fits, because its elements are checked one by one. */
export function fittedToValue(rule: FieldRule, tokens: JsonTokens, limits: JsonLimits): FieldRule {
  if (!rule.isLenient) return rule;
  const first = tokens.peek();
  if (first === NULL_START || first === OPEN_LIST) return rule;
  if (first === OPEN_OBJECT) return rule.action === 'enter' ? rule : rule.ifUnfit(true);
  if (first !== QUOTE) return rule.ifUnfit(false);
  const text = new JsonTokens(tokens.bytes, tokens.at, tokens.end, limits);
  text.skipText();
  if (!text.hasEscapes) return fittedToText(rule, text.bytes, text.textStart, text.textEnd, limits);
  spend(1);
  const unescaped = Buffer.from(text.text);
  return fittedToText(rule, unescaped, 0, unescaped.length, limits);
}

/**
 * Checks the bytes of a string, or of a header, which may not be UTF-8. `isWritten` means that the field is kept and
 * its content is being written now, so the result HIDDEN means an empty string.
 */
export function fittedToText(
  rule: FieldRule,
  bytes: Uint8Array,
  start: number,
  end: number,
  limits: JsonLimits,
  isWritten: boolean = false,
): FieldRule {
  if (!rule.isLenient || start === end) return rule;
  if (!isUtf8(bytes, start, end)) return rule.ifUnfit(true);
  if (rule.action === 'hash' || isObjectOrList(rule, bytes, start, end, limits)) return rule;
  const fitted = rule.ifUnfit(
    mayHoldFields(bytes, start, end) && (!rule.onlySeeksNames || mayMention(rule, bytes, start, end)),
  );
  if (!isWritten || fitted !== rule || !rule.onlySeeksNames) return fitted;
  // Empty the string. `**` reaches every comment and log message, so a fault would let their authors stop the view.
  // Removing the field instead would force every string field of a Connect schema to be optional.
  countEmptied();
  return HIDDEN;
}

function isObjectOrList(rule: FieldRule, bytes: Uint8Array, start: number, end: number, limits: JsonLimits): boolean {
  const at = spaceEnd(bytes, jsonStart(bytes, start, end, limits), end);
  if (at === end || (bytes[at] !== OPEN_OBJECT && bytes[at] !== OPEN_LIST)) return false;
  const tokens = new JsonTokens(bytes, at, end, limits);
  try {
    tokens.skipValue(0);
    return spaceEnd(bytes, tokens.at, end) === end;
  } catch (thrown) {
    if (!(thrown instanceof RewriteFault)) throw thrown;
    if (thrown.reason !== MALFORMED && !(thrown.reason === TOO_DEEP && rule.onlySeeksNames)) throw thrown;
    spend(2);
    return false;
  }
}

/** True for JSON that is cut off or has words around it, and for `User{pin=1}`. False for `[INFO] GET /users/{id}`. */
function mayHoldFields(bytes: Uint8Array, start: number, end: number): boolean {
  let at = start;
  while (at < end && bytes[at] !== OPEN_OBJECT) at++;
  while (at < end && bytes[at] !== COLON && bytes[at] !== EQUALS) at++;
  return at < end;
}

/** True if the text may contain a field name of the rule, in any case. Escapes or UTF-16's zeros could disguise one. */
function mayMention({ names }: FieldRule, bytes: Uint8Array, start: number, end: number): boolean {
  spend(1 + (names.length * (end - start + 8)) / 128);
  // Unlike lower case, the upper case of a letter never depends on its neighbours.
  const text = bufferOf(bytes).toString('utf8', start, end).toUpperCase();
  return text.includes('\\') || text.includes('\0') || names.some((name) => text.includes(name.toUpperCase()));
}
