/**
 * Splits an expression into tokens and checks their order, in one pass without recursion.
 *
 * This runs before the library's parser, which recurses without a bound and reports a mistake where its last whole
 * condition ended: for `a == 1 && (b > )` it blames the `&&`. Here a refusal points at the first character that can't
 * be meant.
 */
import { findInvisible } from '../../../../core/invisible-characters.js';
import { CEL_LIMITS } from '../../../../core/limits/expression-limits.js';
import type { RefuseAt } from '../../../../core/text-place.js';
import { matchAt } from '../../text/pattern-classes.js';
import { shown } from '../filter-reader.js';
import { KEYWORDS, refuseOver, RESERVED } from './tree.js';

export interface Token {
  /** `true`, `false` and `null` are constants, like numbers. A `mark` is an operator, such as `in`, or punctuation. */
  readonly kind: 'name' | 'constant' | 'text' | 'mark' | 'end';
  readonly text: string;
  readonly start: number;
  /** For a bracket, the index of the token that opens or closes it. */
  partner?: number;
  /** True for the `.` of `a.?b` and the `[` of `a[?0]`. The library can't parse that `?`, so it is no token. */
  isOptional?: boolean;
}

const SPACE = /(?:[\t\n\f\r ]+|\/\/[^\r\n]*)*/y;
const QUOTE = /([bB]?)([rR]?)("""|'''|"|')/y;
const ESCAPE = /\\(?:[abfnrtv"'`\\?]|[0-3][0-7]{2}|[xX]\p{AHex}{2}|u(\p{AHex}{4})|U(\p{AHex}{8}))/uy;
const NUMBER = /0x\p{AHex}+[uU]?|\d*\.\d+(?:[eE][+-]?\d+)?|\d+(?:[eE][+-]?\d+|[uU])?/uy;
const WORD = /[A-Za-z_]\w*/y;
const MARK = /[=!<>]=|&&|\|\||./suy;
const INFIX: ReadonlySet<string> = new Set('== != < <= > >= in && || + - * / %'.split(' '));
const CLOSERS: Readonly<Record<string, string>> = { '(': ')', '[': ']', '{': '}', '?': ':' };

/** What to write instead of the tokens that people bring from other languages. The first that fits is used. */
const HINTS: readonly (readonly [RegExp, string])[] = [
  [/^(?:=?~|like\b)/i, 'Match a pattern with `name.matches("^a")`.'],
  [/^(?:=(?!=)|is\b)/i, 'Compare with `==` or `!=`.'],
  [/^&\s*\d/, 'Test bits with `math.bitAnd(flags, 4) != 0`.'],
  [/^&(?!&)/, 'Write `&&` for "and", or `math.bitAnd(a, b)` for bits.'],
  [/^(?:\|\s*\d|\^|<<|>>)/, 'For bits, call `math.bitOr`, `math.bitXor`, `math.bitShiftLeft` or `math.bitShiftRight`.'],
  [/^and\b/i, 'Write `&&` for "and".'],
  [/^(?:\|(?!\|)|or\b)/i, 'Write `||` for "or".'],
  [/^not\b/i, 'Write `!(…)` for "not".'],
  [/^\?\s*\./, 'Write an optional field with the dot first, as in `user.?name.orValue("")`.'],
  [/^\.\d/, 'Write an index in brackets, as in `items[0]`.'],
  [/^\.[a-z_]/i, 'Write a field without a dot in front.'],
  [/^[“”‘’]/, 'Write a string in straight quotes.'],
  [/^(?:[@$`]|(?!\w)\p{L})/u, 'Write such a name in brackets, as in `payload["@timestamp"]`.'],
];

/** Returns the tokens of a well-formed expression, without white space and comments. */
export function tokensOf(text: string, refuseAt: RefuseAt): readonly Token[] {
  const order = new TokenOrder(text, refuseAt);
  for (let at = 0; ;) {
    const token = tokenAt(text, at + matchAt(SPACE, text, at)![0].length, refuseAt);
    order.add(token);
    if (token.kind === 'end') return order.tokens;
    at = token.start + token.text.length;
  }
}

function tokenAt(text: string, start: number, refuseAt: RefuseAt): Token {
  if (start === text.length) return { kind: 'end', text: '', start };
  if (matchAt(QUOTE, text, start) !== null)
    return { kind: 'text', text: text.slice(start, readText(text, start, refuseAt).end), start };
  const number = matchAt(NUMBER, text, start);
  if (number !== null) return { kind: 'constant', text: number[0], start };
  const word = matchAt(WORD, text, start)?.[0];
  if (word === undefined) {
    const mark = matchAt(MARK, text, start)![0];
    const invisible = findInvisible(mark);
    if (invisible !== undefined) refuseAt(start, `This is ${invisible}. Delete it, or type an ordinary space instead.`);
    return { kind: 'mark', text: mark, start };
  }
  return { kind: word === 'in' ? 'mark' : KEYWORDS.has(word) ? 'constant' : 'name', text: word, start };
}

/** Checks the text literal at `start`. `positions` says where each UTF-16 unit of its value is written. */
export function readText(text: string, start: number, refuseAt: RefuseAt): { end: number; positions: number[] } {
  const [opening, bytes, raw, quote = ''] = matchAt(QUOTE, text, start)!;
  const positions: number[] = [];
  let at = start + opening.length;
  while (!text.startsWith(quote, at)) {
    if (at === text.length || (quote.length === 1 && '\r\n'.includes(text[at]!))) {
      refuseAt(start, `This string is not closed. End it with \`${quote}\`.`);
    }
    let point = text.codePointAt(at)!;
    let length = point > 0xffff ? 2 : 1;
    if (raw === '' && text[at] === '\\') {
      const escape =
        matchAt(ESCAPE, text, at) ??
        refuseAt(at, 'CEL has no such escape. Write `\\\\` for a backslash, or use a raw string such as `r"\\d+"`.');
      if (bytes !== '' && /^\\u/i.test(escape[0])) refuseAt(at, 'Bytes have no `\\u`. Write each byte as in `\\xc8`.');
      point = Number.parseInt(escape[1] ?? escape[2] ?? '0', 16);
      length = escape[0].length;
    }
    if (point > 0x10ffff || (point >= 0xd800 && point <= 0xdfff)) {
      refuseAt(at, 'This is not a Unicode character. Write one above U+FFFF as in `\\U0001F600`.');
    }
    positions.push(at);
    if (point > 0xffff) positions.push(at);
    at += length;
  }
  return { end: at + quote.length, positions };
}

interface Opened {
  readonly mark: string;
  readonly index: number;
  readonly hasItems: boolean;
  /** In a map: true from a `:` to the next comma. */
  hasKey?: boolean;
}

/** Values and operators must take turns, and brackets must pair up. */
class TokenOrder {
  readonly tokens: Token[] = [];
  private readonly text: string;
  private readonly refuseAt: RefuseAt;
  /** The open brackets and `?`. A `:` stays too, because the parser recurses into what follows it. */
  private readonly open: Opened[] = [];
  private wants: 'value' | 'operator' | 'field' = 'value';

  constructor(text: string, refuseAt: RefuseAt) {
    this.text = text;
    this.refuseAt = refuseAt;
  }

  add(token: Token): void {
    if (token.text === '{' && this.wants === 'operator' && this.tokens.at(-1)!.kind === 'name') {
      this.refuseAt(token.start, 'A filter cannot build a message with `Name{…}`. Compare the fields one by one.');
    }
    if (token.text === '?' && this.markOptional(token)) return;
    if (this.wants === 'value') this.addValue(token);
    else if (this.wants === 'operator') this.addOperator(token);
    else if (token.kind === 'name') this.wants = 'operator';
    else if (KEYWORDS.has(token.text)) this.refuseReserved(token, '');
    else this.refuse(token, 'the name of a field');
    this.tokens.push(token);
  }

  /** Returns true if this `?` makes the field or the index after it optional. */
  private markOptional({ start }: Token): boolean {
    const [before, inner] = [this.tokens.at(-1), this.open.at(-1)];
    if (before === undefined || before.isOptional === true) return false;
    const startsEntry = inner?.hasItems === true && inner.mark !== '(' && [inner.mark, ','].includes(before.text);
    if (startsEntry)
      this.refuseAt(start, 'A list or a map has no optional entries. Write `a.?b.orValue(…)` for a default.');
    if (before.text !== '.' && before.text !== '[') return false;
    before.isOptional = true;
    return true;
  }

  private addValue(token: Token): void {
    const { kind, text, start } = token;
    const before = this.tokens.at(-1)?.text;
    const inner = this.open.at(-1);
    const isEnd = inner?.hasItems === true && text === CLOSERS[inner.mark];
    const isEmptyEnd = isEnd && (before === inner.mark || (before === ',' && text !== ')'));
    if (RESERVED.has(text) || text === 'in') this.refuseReserved(token, 'payload');
    else if (kind !== 'mark' && kind !== 'end') this.wants = 'operator';
    else if (text === '(' || text === '[' || text === '{') this.enter(token, text !== '(');
    else if (isEmptyEnd) this.close(token);
    else if (text !== '!' && text !== '-') this.refuse(token, 'a field or a value');
    else if (before === (text === '!' ? '-' : '!')) {
      this.refuseAt(start, `\`${text}\` cannot follow \`${before}\`: one is for conditions and one for numbers.`);
    }
  }

  private addOperator(token: Token): void {
    const { text } = token;
    this.wants = text === '.' ? 'field' : 'value';
    if (text === '.' || INFIX.has(text)) return;
    const opens =
      text === '(' ? this.tokens.at(-1)!.kind === 'name' : text === '?' ? this.open.at(-1)?.mark !== '?' : text === '[';
    if (opens) this.enter(token, text === '(');
    else this.endPart(token);
  }

  /** Takes what ends an inner expression: a comma, a colon, a closing bracket or the end of the text. */
  private endPart(token: Token): void {
    while (this.open.at(-1)?.mark === ':') this.open.pop();
    const inner = this.open.at(-1);
    if (inner === undefined) {
      if (token.kind !== 'end') this.refuse(token, 'an operator');
      return;
    }
    if (inner.mark === '{') inner.hasKey = inner.hasKey !== true;
    const closer = inner.hasKey === true ? ':' : CLOSERS[inner.mark];
    if (token.text === ',' && inner.hasItems && closer !== ':') return;
    if (token.text !== closer) this.refuse(token, `an operator or \`${closer}\``);
    if (closer !== ':') this.close(token);
    else if (inner.mark === '?') {
      this.open.pop();
      this.enter(token, false);
    }
  }

  private close(token: Token): void {
    const { index } = this.open.pop()!;
    token.partner = index;
    this.tokens[index]!.partner = this.tokens.length;
    this.wants = 'operator';
  }

  private enter({ text, start }: Token, hasItems: boolean): void {
    this.open.push({ mark: text, index: this.tokens.length, hasItems });
    refuseOver(this.refuseAt, start, this.open.length, CEL_LIMITS.depth_max, 'levels of nesting');
  }

  private refuseReserved({ text, start }: Token, owner: string): never {
    return this.refuseAt(
      start,
      `CEL reserves the word \`${text}\`. Write \`${owner}["${text}"]\` for a field of this name.`,
    );
  }

  private refuse({ kind, text, start }: Token, expected: string): never {
    if (kind === 'end') this.refuseAt(start, `Expected ${expected}, but the expression ends here.`);
    const before = this.tokens.at(-1);
    const isPair =
      before !== undefined && (before.text.toLowerCase() === 'not' || ['?.', '<<', '>>'].includes(before.text + text));
    const rest = this.text.slice(isPair ? before.start : start);
    const hint = HINTS.find(([pattern]) => pattern.test(rest))?.[1] ?? '';
    return this.refuseAt(start, `Expected ${expected}, not \`${shown(text)}\`. ${hint}`.trimEnd());
  }
}
