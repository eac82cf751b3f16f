/**
 * Translates a WHERE clause into CEL, for the advice of a refusal. The result selects what SQLite selects if each column
 * is `payload ->> 'name'`: a missing field is NULL, true is 1, and a list or an object is its compact JSON.
 *
 *     clause = [[SELECT "*" FROM table] WHERE] either [";"]
 *     either = both {OR both}      both = one {AND one}
 *     one    = NOT one | "(" either ")" | column [test]
 *     test   = relation value | IS [NOT] NULL | [NOT] (IN "(" value {"," value} ")" | BETWEEN value AND value | LIKE string)
 */
import { fieldText, literalText } from '../canonical.js';
import {
  allOf,
  anyOf,
  type Condition,
  hasOtherType,
  holds,
  isAmong,
  type Literal,
  negate,
  NoTranslation,
  OPPOSITE,
  Reader,
  type Relation,
  type Test,
  testText,
} from './translation.js';

interface Column {
  /** `a` and `a.b` for `a.b`, as CEL writes them. */
  readonly steps: readonly string[];
  readonly field: string;
  /** False for a header or a part of the record, such as its offset. */
  readonly hasAnyType: boolean;
  readonly isNullable: boolean;
}

type Bound = readonly [Relation, Literal];

const NAME = /(?!(?:and|or|not|in|is|like|between|null|true|false|current_\w+)\b)[A-Za-z_]\w*|"[^"]+"|`[^`]+`/iy;
const UNKNOWN: Condition = { ifTrue: 'false', ifFalse: 'false' };

/** Any part of a number as SQLite prints it, such as `.5e+`. */
const PART_OF_NUMBER = /^(?:-?\d*\.?\d*(?:e[+-]?\d*)?|\+\d*)$/;

/** `bare` is the text with empty strings. `a = 1` and `a > 1 and b > 1` are more likely slips in CEL than SQL. */
export function looksLikeSql(bare: string): boolean {
  if (/^\s*(?:select\s.*\s)?where\s|<>|\sin\s*\(|\s(?:between|like)\s|\sis\s+(?:not\s+)?null\b/is.test(bare))
    return true;
  const joinsTests = /(?<![=!<>])=/.test(bare) ? /\b(?:and|or|not)[\s(]/i : /\b(?:AND|OR|NOT)[\s(]/;
  return joinsTests.test(bare) && /[<>=]/.test(bare) && !bare.includes('==');
}

/** Throws `NoTranslation`. With `hasOneType`, the result is exact only for fields that have the type of their literals. */
export function fromSql(text: string, hasOneType: boolean): string {
  return new SqlTranslation(text, hasOneType).whole();
}

class SqlTranslation extends Reader {
  private readonly hasOneType: boolean;

  constructor(text: string, hasOneType: boolean) {
    super(text);
    this.hasOneType = hasOneType;
  }

  whole(): string {
    this.take(/(?:select\s+\*\s+from\s+[\w."`-]+\s+)?where\b/iy);
    const { ifTrue } = this.either();
    this.expect(/;?\s*$/y);
    if (ifTrue === 'false')
      throw new NoTranslation(
        'In SQL this selects nothing, because a comparison with NULL is never true. Use IS NULL.',
      );
    return testText(ifTrue);
  }

  private either(): Condition {
    return negate(both(this.list(/or\b/iy, () => negate(both(this.list(/and\b/iy, () => this.one()))))));
  }

  private one(): Condition {
    if (this.take(/not\b/iy) !== undefined) return negate(this.one());
    if (this.take(/(?=\()/y) !== undefined) return this.inBrackets(() => this.either());
    const column = this.column();
    const sign = this.take(/<>|[!<>=]=|[<>=]/y);
    if (sign !== undefined) {
      const relation = (sign === '=' ? '==' : sign === '<>' ? '!=' : sign) as Relation;
      if (relation !== '==' && relation !== '!=') return this.within(column, [[relation, this.value()]]);
      const isEqual = this.among(column, [this.value()]);
      return relation === '==' ? isEqual : negate(isEqual);
    }
    const words = this.take(/is\s+(?:not\s+)?null\b|(?:not\s+)?(?:in|between|like)\b/iy)?.toLowerCase() ?? '';
    const test = this.test(column, words.split(/\s/).at(-1)!);
    return words.includes('not') ? negate(test) : test;
  }

  private test(column: Column, keyword: string): Condition {
    const { field, steps, isNullable } = column;
    if (keyword === 'like') return this.like(column, this.value());
    if (keyword === 'in')
      return this.among(
        column,
        this.inBrackets(() => this.list(/,/y, () => this.value())),
      );
    if (keyword === 'null') {
      const ifTrue = anyOf(...steps.map((step) => `!has(${step})`), isNullable ? `${field} == null` : 'false');
      return { ifTrue, ifFalse: isNullable ? `${field} != null` : `has(${field})` };
    }
    if (keyword === 'between') {
      const from: Bound = ['>=', this.value()];
      this.expect(/and\b/iy);
      const to: Bound = ['<=', this.value()];
      if (typeof from[1] === typeof to[1]) return this.within(column, [from, to]);
      return both([this.within(column, [from]), this.within(column, [to])]);
    }
    this.requireOneType(column, 'SQLite converts a string to a number to use it as a condition.');
    return { ifTrue: field, ifFalse: `!${field}` };
  }

  private among(column: Column, values: readonly Literal[]): Condition {
    const { field, isNullable } = column;
    const known = values.filter((value) => value !== null);
    if (known.length === 0) return UNKNOWN;
    const twins = known.flatMap((value): Literal[] => {
      this.requireNoJson(column, value);
      if (this.hasOneType || !column.hasAnyType) return [];
      return typeof value === 'boolean' ? [Number(value)] : value === 0 || value === 1 ? [value === 1] : [];
    });
    const { ifTrue, ifFalse } = isAmong(field, [...known, ...twins]);
    // `a NOT IN (1, NULL)` is never true.
    if (known.length < values.length) return { ifTrue, ifFalse: 'false' };
    return { ifTrue, ifFalse: allOf(isNullable ? `${field} != null` : 'true', ifFalse) };
  }

  /** The literals of `bounds` have one type. */
  private within(column: Column, bounds: readonly Bound[]): Condition {
    const { field } = column;
    const literal = bounds[0]![1];
    if (literal === null) return UNKNOWN;
    if (typeof literal === 'boolean') throw new NoTranslation();
    for (const [, value] of bounds) this.requireNoJson(column, value);
    const isInside = (sample: unknown): boolean => bounds.every(([sign, value]) => holds(sign, order(sample, value)));
    const others = (wanted: boolean): Test =>
      this.hasOneType || !column.hasAnyType ? 'false' : hasOtherType(field, literal, (one) => isInside(one) === wanted);
    const write = (sign: Relation, value: Literal): string => `${field} ${sign} ${JSON.stringify(value)}`;
    return {
      ifTrue: anyOf(allOf(...bounds.map(([sign, value]) => write(sign, value))), others(true)),
      ifFalse: anyOf(...bounds.map(([sign, value]) => write(OPPOSITE[sign], value)), others(false)),
    };
  }

  /** As in SQLite, LIKE ignores the case of A to Z. */
  private like(column: Column, written: Literal): Condition {
    if (typeof written !== 'string') throw new NoTranslation();
    const pattern = written.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase()).replaceAll(/%+/g, '%');
    const escaped = pattern.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
    const regex = `^${escaped.replaceAll('%', '.*').replaceAll('_', '.')}$`;
    const matchesNumber = pattern !== '' && pattern.split(/[%_]/).every((piece) => PART_OF_NUMBER.test(piece));
    if (matchesNumber || ['true', 'false'].some((word) => new RegExp(regex).test(word)))
      this.requireOneType(
        column,
        'SQLite and CEL write numbers and booleans differently, which matters for this LIKE.',
      );
    const text = this.hasOneType || !column.hasAnyType ? column.field : `string(${column.field})`;
    const subject = /[a-z]/.test(pattern) ? `${text}.lowerAscii()` : text;
    const [, before, plain, after] = /^(%?)([^%_]+)(%?)$/.exec(pattern) ?? [];
    const method = before ? (after ? 'contains' : 'endsWith') : after ? 'startsWith' : undefined;
    const test = `${subject}.${method ?? 'matches'}(${literalText(method === undefined ? `(?s)${regex}` : plain!)})`;
    return { ifTrue: test, ifFalse: `!${test}` };
  }

  private requireNoJson(column: Column, value: Literal): void {
    if (typeof value === 'string' && /^[[{]/.test(value))
      this.requireOneType(column, 'SQLite compares a list or an object as JSON text, and CEL does not.');
  }

  private requireOneType(column: Column, why: string): void {
    if (column.hasAnyType && !this.hasOneType) throw new NoTranslation(why);
  }

  /** Conduktor's SQL has the names `record.value.a` and `record.header.a`. */
  private column(): Column {
    const names = this.list(/\./y, () => this.expect(NAME).replace(/^["`](.*).$/s, '$1'));
    const whole = names.join('.');
    const header = /^(?:record\.headers?|headers)\.(.+)/s.exec(whole)?.[1];
    if (header !== undefined || /^record\.(?!value\.)/.test(whole)) {
      if (header === undefined && !/^record\.(?:key|offset|partition|topic|size)$/.test(whole))
        throw new NoTranslation();
      const field = header === undefined ? whole : fieldText([header], 'headers');
      return { steps: [field], field, hasAnyType: false, isNullable: whole === 'record.key' };
    }
    const path = names.slice(
      whole.startsWith('record.value.') ? 2 : names[0] === 'payload' && names.length > 1 ? 1 : 0,
    );
    const steps = path.map((_, at) => fieldText(path.slice(0, at + 1)));
    return { steps, field: steps.at(-1)!, hasAnyType: true, isNullable: true };
  }

  /** As in SQLite and MySQL, a value in double quotes is a string too. */
  private value(): Literal {
    const quoted = this.take(/'(?:[^']|'')*'|"(?:[^"]|"")*"/y);
    const value = quoted?.slice(1, -1).replaceAll(quoted[0]!.repeat(2), quoted[0]!) ?? this.constant();
    if (value === undefined) throw new NoTranslation();
    return value;
  }
}

function both(conditions: readonly Condition[]): Condition {
  return {
    ifTrue: allOf(...conditions.map(({ ifTrue }) => ifTrue)),
    ifFalse: anyOf(...conditions.map(({ ifFalse }) => ifFalse)),
  };
}

/** SQLite's order of a sample and a literal of another type: numbers, which include booleans, come before strings. */
function order(sample: unknown, literal: Literal): number {
  const isNumber = typeof sample === 'number' || typeof sample === 'boolean';
  if (typeof literal === 'number') return isNumber ? Number(sample) - literal : 1;
  return isNumber || JSON.stringify(sample) < String(literal) ? -1 : 1;
}
