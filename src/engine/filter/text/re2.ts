/**
 * Rewrites a pattern from RE2's syntax, which CEL uses, to that of our regex engine. The two mostly agree, but in RE2
 * `\d`, `\w`, `\s` and `\b` are ASCII, classes neither nest nor have `&&`, and a `{` that starts no count is a literal.
 */
import type { RefuseAt } from '../../../core/text-place.js';
import { matchAt } from './pattern-classes.js';

/** RE2's own bound on the counts in `x{n,m}`. */
const RE2_REPEAT_MAX = 1000;

const ASCII_CLASSES: Readonly<Record<string, string>> = { d: '0-9', w: '0-9A-Za-z_', s: '\\t\\n\\f\\r ' };
const CONTROLS: Readonly<Record<string, number>> = { a: 7, t: 9, n: 10, v: 11, f: 12, r: 13 };
const POSIX_CLASS = /\[:\^?(?:alnum|alpha|ascii|blank|cntrl|digit|graph|lower|print|punct|space|upper|word|xdigit):\]/y;
const REPETITION = /(?:[*+?]|\{(0|[1-9]\d*)(?:,(0|[1-9]\d*)?)?\})\??/y;
const FLAGS_BEFORE_REPETITION = new RegExp(String.raw`(?:\(\?[imsU]*(?:-[imsU]+)?\))+(?=${REPETITION.source})`, 'y');

/** Calls `refuseAt` with an index into the pattern if it is not RE2. */
export function fromRe2(pattern: string, refuseAt: RefuseAt): string {
  return new Rewriter(pattern, refuseAt).whole();
}

class Rewriter {
  private readonly pattern: string;
  private readonly refuseAt: RefuseAt;
  private readonly openGroups: number[] = [];
  private at = 0;

  constructor(pattern: string, refuseAt: RefuseAt) {
    this.pattern = pattern;
    this.refuseAt = refuseAt;
  }

  whole(): string {
    let written = '';
    let canRepeat = false;
    while (this.at < this.pattern.length) {
      // In RE2, `a(?i)*` repeats the `a`. Our engine wants the flags behind the repetition.
      const flags = this.take(FLAGS_BEFORE_REPETITION)?.[0] ?? '';
      const repetition = this.take(REPETITION);
      if (repetition !== null) this.checkRepetition(repetition, canRepeat);
      const assertion = repetition === null ? this.take(/\\[bB]/y) : null;
      const token = repetition?.[0] ?? (assertion === null ? this.token() : `(?-u:${assertion[0]})`);
      canRepeat = assertion !== null || (repetition === null && /^[^(|]/.test(token));
      written += token + flags;
    }
    const open = this.openGroups.pop();
    return open === undefined ? written : this.refuseAt(open, 'This `(` of the pattern is not closed.');
  }

  private checkRepetition(found: RegExpExecArray, canRepeat: boolean): void {
    const [text, least = '0', most = least] = found;
    if (!canRepeat)
      this.refuseAt(found.index, `\`${text}\` has nothing to repeat in the pattern. Write \`.*\` for any text.`);
    if (Number(least) > Number(most) || Number(most) > RE2_REPEAT_MAX) {
      this.refuseAt(found.index, `The counts in a pattern must be in order, and at most ${RE2_REPEAT_MAX}.`);
    }
  }

  private token(): string {
    const next = this.pattern[this.at];
    if (next === '(') return this.group();
    if (next === '[') return this.bracket();
    if (next === ')' && this.openGroups.pop() === undefined)
      this.refuseAt(this.at, 'This `)` of the pattern closes no group.');
    const quoted = this.take(/\\Q(.*?)(?:\\E|$)/sy);
    if (quoted !== null) return Array.from(quoted[1]!, (one) => escaped(one.codePointAt(0)!, false)).join('');
    return this.take(/[.^$|)]|\\[Az]/y)?.[0] ?? this.namedClass() ?? escaped(this.character(), false);
  }

  private group(): string {
    const start = this.at;
    const opening =
      this.take(/\((?!\?)|\(\?P?<\w+>|\(\?[imsU]*(?:-[imsU]+)?[:)]/y)?.[0] ??
      this.refuseAt(
        start,
        'RE2 has no lookaround, and its flags are i, m, s and U. Combine several `matches` with `&&` and `!`.',
      );
    if (!opening.endsWith(')')) this.openGroups.push(start);
    return opening.endsWith('>') ? '(' : opening;
  }

  private bracket(): string {
    const start = this.at;
    let written = this.take(/\[\^?/y)![0];
    do {
      if (this.at === this.pattern.length) this.refuseAt(start, 'This `[` of the pattern is not closed.');
      written += this.take(POSIX_CLASS)?.[0] ?? this.namedClass() ?? this.range();
    } while (this.take(/\]/y) === null);
    return `${written}]`;
  }

  private range(): string {
    const start = this.at;
    if (this.take(/\[:.*?:\]/y) !== null)
      this.refuseAt(start, 'RE2 has no class of this name. One that it has is `[:alpha:]`.');
    const first = this.character();
    if (this.take(/-(?=[^\]])/y) === null) return escaped(first, true);
    const last = this.character();
    if (last < first) this.refuseAt(start, 'This range of the pattern ends before it starts.');
    return `${escaped(first, true)}-${escaped(last, true)}`;
  }

  private namedClass(): string | undefined {
    const letter = this.take(/\\([dws])/iy)?.[1];
    if (letter !== undefined) return `[${letter in ASCII_CLASSES ? '' : '^'}${ASCII_CLASSES[letter.toLowerCase()]}]`;
    const property = this.take(/\\([pP])(?:([A-Z])|\{(\^?)(\w+)\})/y);
    if (property === null) return undefined;
    const [, sign, short, caret, name = short] = property;
    return `\\${(sign === 'P') === (caret === '^') ? 'p' : 'P'}{${name}}`;
  }

  /** Reads one character, plain or escaped, and returns its code point. */
  private character(): number {
    const plain = this.take(/([^\\])|\\((?![A-Za-z\d])\p{ASCII})/uy);
    if (plain !== null) return (plain[1] ?? plain[2]!).codePointAt(0)!;
    const [, control, octal, byte, hex = byte] =
      this.take(/\\(?:([atnvfr])|(0[0-7]{0,2}|[1-7][0-7]{1,2})|x(\p{AHex}{2})|x\{(\p{AHex}{1,8})\})/uy) ??
      this.refuseAt(
        this.at,
        'A pattern has no such escape, and no backreferences. Write a code point as in `\\x{20AC}`.',
      );
    if (control !== undefined) return CONTROLS[control]!;
    return octal === undefined ? Number.parseInt(hex!, 16) : Number.parseInt(octal, 8);
  }

  private take(sticky: RegExp): RegExpExecArray | null {
    const found = matchAt(sticky, this.pattern, this.at);
    this.at += found?.[0].length ?? 0;
    return found;
  }
}

function escaped(point: number, isInClass: boolean): string {
  if (point < 0x20 || point >= 0xd800) return `\\x{${point.toString(16)}}`;
  const character = String.fromCodePoint(point);
  return (isInClass ? '\\[]^&~-' : '\\[]^$.|?*+(){}').includes(character) ? `\\${character}` : character;
}
