/**
 * Translates a query of Kibana (KQL) or Lucene into CEL, for the advice of a refusal.
 *
 *     query = all {OR all}      all = one {AND one}      one = NOT one | "(" query ")" | term
 *     term  = value | field ":" (value | "(" query ")" | range) | field [":"] relation value
 *     range = ("[" | "{") value TO value ("]" | "}")
 *
 * What has no single meaning is not translated, such as two terms without an operator: that is "or" in Lucene, and
 * "and" in most search boxes.
 */
import { parseTime } from '../../../term-times.js';
import { fieldText, literalText } from '../canonical.js';
import { ROOTS } from '../tree.js';

/** What an index's mapping decides, and a query doesn't say. */
export interface Mapping {
  /** A value is sought within the text of every field. By default that holds for `message` and `msg`. */
  readonly seeksWords?: boolean;
  /** Numbers are texts in the records, which an index converts. */
  readonly quotesNumbers?: boolean;
  /** `log.level` is one key. */
  readonly isFlat?: boolean;
}

const FIELD = String.raw`(?:[\p{L}_@][\p{L}\w@.-]*|"[^"\\]+")`;
const FIELD_AND_MARK = new RegExp(String.raw`(${FIELD})\s*(:\s*[<>]=?|:|[<>]=?)`, 'uy');
const BEGINS_TERM = new RegExp(String.raw`(?:^|[\s(!+-])${FIELD}\s*:(?!//|:)`, 'u');
const VALUE = /"(?:[^"\\]|\\.)*"|'[^'\\]*'|(?:[^\s"'\\()[\]{}<>=&|~^]|\\.)+/y;
const NUMBER = /^-?(?:0|[1-9]\d{0,17})(?:\.\d+)?$/;
/** A range of IPv4 or IPv6 addresses. */
const CIDR = /^(?:\d+(?:\.\d+){3}|[\da-f]*:[\da-f]*:[\da-f:.]*)\/\d+$/i;
/** Lucene's patterns, date math, an operator where a value should be, and `?`, which is a wildcard only in Lucene. */
const OTHER_SYNTAX = /^(?:\/.*\/|now(?:[-+/].*)?|and|or|not|(?!["'])(?:[^\\?]|\\.)*\?.*)$/i;

/** True if the text has a term such as `level:ERROR`. After a `?`, the colon belongs to CEL's `a ? b : c` instead. */
export function looksLikeKibana(text: string): boolean {
  const bare = withoutTexts(text);
  return BEGINS_TERM.test(bare) && !/==|\s\?|[{,]\s*"_"\s*:/.test(bare);
}

/** True for `timeout OR "no route"`. */
export function joinsWords(text: string): boolean {
  return /^(?=.*\s(?:and|or)\s)[\w\s"()]+$/i.test(withoutTexts(text));
}

function withoutTexts(text: string): string {
  return text.replaceAll(/"(?:[^"\\]|\\.)*"|'[^']*'/g, '"_"');
}

/** Returns undefined if the text is no such query. The result has redundant brackets, and may be invalid CEL. */
export function fromKibana(text: string, mapping: Mapping = {}): string | undefined {
  return new Translation(text, mapping).whole();
}

class Translation {
  private readonly text: string;
  private readonly mapping: Mapping;
  private at = 0;
  private hasFailed = false;
  private isNegated = false;

  constructor(text: string, mapping: Mapping) {
    this.text = text;
    this.mapping = mapping;
  }

  whole(): string | undefined {
    const query = this.query(undefined);
    this.expect(/$/y);
    return this.hasFailed ? undefined : query;
  }

  /** Within the brackets of `level:(a OR b)`, `field` is `level`. */
  private query(field: string | undefined): string {
    const all = (): string => this.joined(/and\b|&&/iy, ' && ', () => this.one(field));
    return this.joined(/or\b|\|\|/iy, ' || ', all);
  }

  private joined(operator: RegExp, joint: string, part: () => string): string {
    const parts = [part()];
    while (this.take(operator)) parts.push(part());
    return parts.join(joint);
  }

  private one(field: string | undefined): string {
    if (this.take(/not(?=[\s(])|!|-(?!\d)/iy)) {
      this.isNegated = !this.isNegated;
      const inner = this.one(field);
      this.isNegated = !this.isNegated;
      return `!(${inner})`;
    }
    if (this.take(/\(/y)) {
      const inner = this.query(field);
      this.expect(/\)/y);
      return `(${inner})`;
    }
    return field === undefined ? this.term() : this.valueTest(field);
  }

  private term(): string {
    const [, name, mark = ''] = this.take(FIELD_AND_MARK) ?? [];
    if (name === undefined) {
      const pieces = piecesOf(this.value()).filter(Boolean);
      this.hasFailed ||= pieces.length !== 1;
      return `search(${literalText(pieces.join(''))}, "i")`;
    }
    if (name === '_exists_') return this.presence(this.value());
    const relation = mark.replace(/:\s*/, '');
    if (relation !== '') return this.guarded(name, this.bound(name, relation));
    const [opening] = this.take(/[[{]/y) ?? [];
    return opening === undefined ? this.one(name) : this.range(name, opening);
  }

  private range(name: string, opening: string): string {
    const from = this.bound(name, opening === '[' ? '>=' : '>');
    this.expect(/to\b/iy);
    const to = this.bound(name, /^[^\]]*\}/.test(this.text.slice(this.at)) ? '<' : '<=');
    this.expect(/[\]}]/y);
    return this.guarded(name, [from, to].filter(Boolean).join(' && '));
  }

  /** Returns an empty text for `*`, which is no bound. */
  private bound(name: string, relation: string): string {
    const written = this.value();
    if (written === '*') return '';
    const field = this.stepsTo(name).at(-1)!;
    const text = piecesOf(written).join('*');
    if (NUMBER.test(text))
      return `${this.mapping.quotesNumbers === true ? `double(${field})` : field} ${relation} ${text}`;
    // A date stands for its whole day.
    const clock = relation === '>' || relation === '<=' ? '23:59:59.999999999' : '00:00:00';
    const time = [text, `${text}Z`, `${text}T${clock}Z`].find((one) => parseTime(one) !== undefined);
    return time === undefined
      ? `${field} ${relation} ${literalText(text)}`
      : `timestamp(${field}) ${relation} timestamp("${time}")`;
  }

  private valueTest(name: string): string {
    const written = this.value();
    if (written === '*') return this.presence(name);
    const field = this.stepsTo(name).at(-1)!;
    const pieces = piecesOf(written);
    const isConstant = NUMBER.test(written) || written === 'true' || written === 'false';
    const isBare = isConstant && !(this.mapping.quotesNumbers === true && NUMBER.test(written));
    const isProse = /(?:^|\.)(?:message|msg)$/.test(name);
    const seeksWords = isProse || (this.mapping.seeksWords === true && !isConstant && !name.endsWith('.keyword'));
    if (!seeksWords && pieces.length === 1 && CIDR.test(pieces[0]!))
      return this.guarded(name, `cidr(${literalText(pieces[0]!)}).containsIP(${field})`);
    const test = isBare ? `${field} == ${written}` : wildcardTest(field, pieces);
    if (!seeksWords) return this.guarded(name, test, pieces.length === 1);
    const lower = pieces.filter(Boolean).map((piece) => piece.replaceAll(/[A-Z]/g, (one) => one.toLowerCase()));
    return this.guarded(name, wildcardTest(`${field}.lowerAscii()`, ['', ...lower, '']));
  }

  /** For Kibana, a field that is null doesn't exist. */
  private presence(name: string): string {
    return this.guarded(name, `${this.stepsTo(name).at(-1)!} != null`, true);
  }

  /**
   * `NOT level:INFO` also finds the records without `level`, which `!(level == "INFO")` doesn't. Only `==` and `!=` take
   * null, so other tests get a guard against that too.
   */
  private guarded(name: string, test: string, takesNull: boolean = false): string {
    if (!this.isNegated) return test;
    const steps = this.stepsTo(name);
    const notNull = takesNull ? [] : [`${steps.at(-1)!} != null`];
    return [...steps.map((field) => `has(${field})`), ...notNull, test].join(' && ');
  }

  /** Returns `a` and `a.b` for `a.b`, as CEL writes them. */
  private stepsTo(written: string): string[] {
    const name = written.replaceAll('"', '').replace(/\.keyword$/, '');
    const [first = '', ...rest] = name.split('.');
    const owner = ROOTS.has(first) && first !== 'payload' && rest.length > 0 ? first : 'payload';
    const steps = owner === 'payload' ? [first, ...rest] : rest;
    const path = this.mapping.isFlat === true || owner === 'headers' ? [steps.join('.')] : steps;
    return path.map((_, at) => fieldText(path.slice(0, at + 1), owner));
  }

  private value(): string {
    const written = this.expect(VALUE);
    this.hasFailed ||= OTHER_SYNTAX.test(written);
    return written;
  }

  private expect(pattern: RegExp): string {
    const found = this.take(pattern);
    this.hasFailed ||= found === undefined;
    return found?.[0] ?? '';
  }

  /** Takes nothing after a failure, so every loop ends. */
  private take(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.text.length - this.text.slice(this.at).trimStart().length;
    const found = this.hasFailed ? null : pattern.exec(this.text);
    if (found !== null) this.at = pattern.lastIndex;
    return found ?? undefined;
  }
}

/** The texts around a value's wildcards, without escapes. A value in quotes has no wildcards. */
function piecesOf(written: string): string[] {
  const pieces = /^["']/.test(written) ? [written.slice(1, -1)] : written.split(/(?<=(?:^|[^\\])(?:\\\\)*)\*+/);
  return pieces.map((piece) => piece.replaceAll(/\\(.)/g, '$1'));
}

function wildcardTest(field: string, pieces: readonly string[]): string {
  const texts = pieces.filter(Boolean);
  const text = literalText(texts.join(''));
  if (pieces.length === 1) return `${field} == ${text}`;
  if (texts.length === 1)
    return `${field}.${pieces[0] ? 'startsWith' : pieces.at(-1) ? 'endsWith' : 'contains'}(${text})`;
  const pattern = pieces.map((piece) => piece.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')).join('.*');
  return `${field}.matches(${literalText(`(?s)^${pattern}$`)})`;
}
