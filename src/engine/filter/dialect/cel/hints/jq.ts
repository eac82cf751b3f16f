/**
 * Translates a condition of jq into CEL, for the advice of a refusal. For records that are JSON objects, the result
 * selects exactly what `select(…)` does: a missing field is null, and an error, as for `.a.b` on a string, selects nothing.
 *
 *     program = [path "[]" "|"] pipe          pipe = either {"|" either}
 *     either  = both {"or" both}              both = compare {"and" compare}
 *     compare = term [relation term]          term = path | literal | function | "(" pipe ["//" literal] ")"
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
import { unlessThrown } from '../../../../../core/unless-thrown.js';

type Steps = readonly (string | number)[];

/** `errors` names each way in which jq may fail. `firstErrors` are those that no `and` or `or` can skip. */
interface JqCondition extends Condition {
  readonly kind: 'condition';
  readonly errors: readonly string[];
  readonly firstErrors: readonly string[];
}

type Value =
  | JqCondition
  | { readonly kind: 'literal'; readonly literal: Literal }
  | { readonly kind: 'field' | 'length'; readonly path: Steps }
  | { readonly kind: 'default'; readonly path: Steps; readonly literal: Literal };

/** Matches the `.Records[] |` before `select(…)`. A plain `.[]` needs no option: files are split at an outer list. */
export const JQ_LIST = /^\s*(\.\S*\[\])\s*\|(?=\s*select\b)/;

const STRING = /"(?:[^"\\\p{Cc}]|\\["\\/bfnrt]|\\u(?![dD][89a-fA-F]|0000)[\da-fA-F]{4})*"/uy;
const TEXT_TESTS: Readonly<Record<string, string>> = {
  startswith: 'startsWith',
  endswith: 'endsWith',
  test: 'matches',
};

/** The patterns that mean the same in jq and in RE2, once `\d` and a last `$` are rewritten. */
const PLAIN_PATTERN =
  /^(?:[|^(]|(?:[^\\[\]{}()|*+?^$]|\)(?!\{)|\\[d!-/:?@[-^{-}]|\[\^?[\w .-]+\])(?:[*+?]|\{\d\d?(?:,\d?\d?)?\})?)*\$?$/;

/** `bare` is the text with empty strings. True if it has `select(`, or a path that begins with a dot, unlike JavaScript's `a?.b`. */
export function looksLikeJq(bare: string): boolean {
  return /^\s*select\s*\(|(?:(?<![\w\])}".]\s*|[\w\])]\?)|\b(?:and|or)\s+)\.[A-Za-z_["]/.test(bare);
}

/** Throws `NoTranslation`. With `hasOneType`, `<` and `>` leave out values of another type than their literal. */
export function fromJq(text: string, hasOneType: boolean): string {
  return new JqTranslation(text.replace(JQ_LIST, ''), hasOneType).whole();
}

class JqTranslation extends Reader {
  private readonly hasOneType: boolean;

  constructor(text: string, hasOneType: boolean) {
    super(text);
    this.hasOneType = hasOneType;
  }

  whole(): string {
    const root: Value = { kind: 'field', path: [] };
    const selects: Test[] = [];
    while (this.take(/select\b/y) !== undefined) {
      selects.push(this.truth(this.inBrackets(() => this.pipe(root))).ifTrue);
      this.expect(/\|(?=\s*select\b)|$/y);
    }
    if (selects.length === 0) selects.push(this.truth(this.pipe(root)).ifTrue);
    this.expect(/$/y);
    return testText(allOf(...selects));
  }

  private pipe(input: Value): Value {
    const value = this.either(input);
    if (this.take(/\|/y) !== undefined) return this.pipe(value);
    if (this.take(/\/\//y) === undefined) return value;
    const fallback = this.term(input);
    if (value.kind === 'field' && fallback.kind === 'literal' && this.take(/(?=\))/y) !== undefined)
      return { kind: 'default', path: value.path, literal: fallback.literal };
    throw new NoTranslation(
      'In CEL, `//` begins a comment. In jq, it binds less than a comparison, so a default needs brackets, as in `(.a // 0) == 0`.',
    );
  }

  private either(input: Value): Value {
    const both = (): Value =>
      this.list(/and\b|&&/y, () => this.comparison(input)).reduceRight((right, left) =>
        negate(either(negate(this.truth(left)), negate(this.truth(right)))),
      );
    return this.list(/or\b|\|\|/y, both).reduceRight((right, left) => either(this.truth(left), this.truth(right)));
  }

  private comparison(input: Value): Value {
    const left = this.term(input);
    const relation = this.take(/[=!]=|[<>]=?/y) as Relation | undefined;
    if (relation === undefined) return left;
    const right = this.term(input);
    if (right.kind === 'literal') return this.compare(left, relation, right.literal);
    const mirrored = relation.replace(/[<>]/, (sign) => (sign === '<' ? '>' : '<')) as Relation;
    if (left.kind === 'literal') return this.compare(right, mirrored, left.literal);
    throw new NoTranslation();
  }

  private term(input: Value): Value {
    if (this.take(/(?=\()/y) !== undefined) return this.inBrackets(() => this.pipe(input));
    if (this.take(/not\b/y) !== undefined) return negate(this.truth(input));
    const literal = this.literal();
    if (literal !== undefined) return { kind: 'literal', literal };
    if (input.kind !== 'field') throw new NoTranslation();
    const name = this.take(/(?:length|has|IN|startswith|endswith|contains|test)\b/y);
    if (name === undefined) return { kind: 'field', path: [...input.path, ...this.steps()] };
    if (name === 'length') return { kind: 'length', path: input.path };
    const values = this.inBrackets(() => this.list(name === 'IN' ? /,/y : /;/y, () => this.literal()));
    if (values.includes(undefined)) throw new NoTranslation();
    return call(name, input.path, values as Literal[]);
  }

  private steps(): Steps {
    const steps: (string | number)[] = [];
    this.expect(/(?=\.)/y);
    for (;;) {
      const name = this.take(/\.[A-Za-z_]\w*(?:-[A-Za-z]\w*)*/y)?.slice(1);
      if (name !== undefined) steps.push(name);
      else if (this.take(/\.(?=")/y) !== undefined) steps.push(JSON.parse(this.expect(STRING)) as string);
      else if (this.take(/\.?\[/y) === undefined) break;
      else {
        steps.push(JSON.parse(this.take(/0|[1-9]\d{0,5}/y) ?? this.expect(STRING)) as string | number);
        this.expect(/\]/y);
      }
    }
    if (steps.length === 0) this.expect(/\./y);
    return steps;
  }

  private literal(): Literal | undefined {
    const quoted = this.take(STRING);
    return quoted === undefined ? this.constant() : (JSON.parse(quoted) as string);
  }

  /** Only null and false count as false. */
  private truth(value: Value): JqCondition {
    if (value.kind === 'condition') return value;
    if (value.kind === 'default' && (value.literal ?? false) === false) return this.truth({ ...value, kind: 'field' });
    if (value.kind !== 'field') throw new NoTranslation();
    return negate(testField(value.path, isAmong(fieldText(value.path), [null, false]), true));
  }

  private compare(value: Value, relation: Relation, literal: Literal): JqCondition {
    if (value.kind === 'condition' && typeof literal === 'boolean' && (relation === '==' || relation === '!='))
      return literal === (relation === '==') ? value : negate(value);
    if (value.kind === 'condition' || value.kind === 'literal') throw new NoTranslation();
    const field = fieldText(value.path);
    const write = (wanted: Relation): Test =>
      value.kind === 'length' ? this.lengthTest(field, wanted, literal) : this.valueTest(field, wanted, literal);
    const present = { ifTrue: write(relation), ifFalse: write(OPPOSITE[relation]) };
    const forNull = value.kind === 'default' ? value.literal : value.kind === 'length' ? 0 : null;
    const holdsForNull = holds(relation, order(forNull, literal));
    if (value.kind === 'field') return testField(value.path, present, holdsForNull);
    if (value.kind === 'length') return testField(value.path, present, holdsForNull, `${field} has no length`);
    const replaced = isAmong(field, [null, false]);
    const { ifTrue, ifFalse } = holdsForNull ? present : negate(present);
    const withDefault = { ifTrue: anyOf(replaced.ifTrue, ifTrue), ifFalse: allOf(replaced.ifFalse, ifFalse) };
    return testField(value.path, holdsForNull ? withDefault : negate(withDefault), holdsForNull);
  }

  private valueTest(field: string, relation: Relation, literal: Literal): Test {
    if (relation === '==' || relation === '!=')
      return isAmong(field, [literal])[relation === '==' ? 'ifTrue' : 'ifFalse'];
    if (literal === null || typeof literal === 'boolean') throw new NoTranslation();
    const isSelected = (sample: unknown): boolean => holds(relation, order(sample, literal));
    return anyOf(
      isSelected(null) ? `${field} == null` : 'false',
      `${field} ${relation} ${JSON.stringify(literal)}`,
      this.hasOneType ? 'false' : hasOtherType(field, literal, isSelected),
    );
  }

  /** The length of null is 0, and that of a number is its absolute value. */
  private lengthTest(field: string, relation: Relation, length: Literal): Test {
    if (typeof length !== 'number' || length < 0) throw new NoTranslation();
    const numbers = anyOf(
      holds(relation, -1) && length > 0 ? allOf(`${field} > ${-length}`, `${field} < ${length}`) : 'false',
      holds(relation, 0) ? isAmong(field, [length, -length]).ifTrue : 'false',
      holds(relation, 1) ? anyOf(`${field} > ${length}`, `${field} < ${-length}`) : 'false',
    );
    const ofNull = holds(relation, -length) ? `${field} == null` : 'false';
    return anyOf(ofNull, `size(${field}) ${relation} ${length}`, this.hasOneType ? 'false' : numbers);
  }
}

/** jq's order: null, booleans, numbers, strings, lists, objects. `literal` is no list or object. */
function order(value: unknown, literal: Literal): number {
  const rank = (one: unknown): number =>
    one === null ? 0 : ['boolean', 'number', 'string', 'object'].indexOf(typeof one) + 1;
  if (typeof value === 'string' && typeof literal === 'string') return Buffer.from(value).compare(Buffer.from(literal));
  return rank(value) - rank(literal) || Number(value) - Number(literal);
}

function call(name: string, path: Steps, values: readonly Literal[]): JqCondition {
  const field = fieldText(path);
  if (name === 'IN') return testField(path, isAmong(field, values), values.includes(null));
  const [text, ...flags] = values;
  if (typeof text !== 'string' || (flags.length > 0 && (name !== 'test' || flags.join() !== 'i')))
    throw new NoTranslation();
  if (name === 'has') {
    const ifFalse = anyOf(path.length > 0 ? `${field} == null` : 'false', lacksLastStep([...path, text]));
    const present = { ifTrue: `has(${fieldText([...path, text])})`, ifFalse };
    return testField(path, present, false, path.length > 0 ? `${field} is no object` : undefined);
  }
  const argument = literalText(name === 'test' ? toRe2(text, flags.length > 0) : text);
  const test = `${field}.${TEXT_TESTS[name] ?? name}(${argument})`;
  return testField(path, { ifTrue: test, ifFalse: `!${test}` }, undefined, `${field} is no string`);
}

function toRe2(pattern: string, ignoresCase: boolean): string {
  // When jq ignores case, one letter can match two, as ß matches "ss".
  const foldsLetters = ignoresCase && /[^ -~]|\[|s[st]|f[fil]/i.test(pattern);
  if (!PLAIN_PATTERN.test(pattern) || !unlessThrown(() => new RegExp(pattern)) || foldsLetters)
    throw new NoTranslation(
      "`text.matches(pattern)` takes RE2's patterns, which differ from jq's: `\\w`, `\\s` and `\\b` are ASCII, and `(?i)` ignores case letter by letter.",
    );
  // In jq, `\d` has the digits of all scripts, and `$` also matches before a last line break.
  const rewritten = pattern.replaceAll(/\\.|\$/g, (one) => (one === '$' ? '\\n?$' : one === '\\d' ? '\\p{Nd}' : one));
  return (ignoresCase ? '(?i)' : '') + rewritten;
}

/** `present` decides for a field that is there. `forNull` is the outcome for a missing one, or undefined for an error. */
function testField(path: Steps, present: Condition, forNull: boolean | undefined, error?: string): JqCondition {
  const prefixes = path.map((_, at) => path.slice(0, at + 1));
  const missing = prefixes.flatMap((steps, at) => [
    at > 0 ? `${fieldText(steps.slice(0, -1))} == null` : 'false',
    lacksLastStep(steps),
  ]);
  const errors = prefixes.slice(1).map((steps) => `${fieldText(steps.slice(0, -1))} takes no ${typeof steps.at(-1)}`);
  if (error !== undefined) errors.push(error);
  const ifTrue = forNull === true ? anyOf(...missing, present.ifTrue) : present.ifTrue;
  const ifFalse = forNull === false ? anyOf(...missing, present.ifFalse) : present.ifFalse;
  return { kind: 'condition', ifTrue, ifFalse, errors, firstErrors: errors };
}

function lacksLastStep(path: Steps): Test {
  const [owner, step] = [fieldText(path.slice(0, -1)), path.at(-1)];
  if (typeof step === 'number') return allOf(`type(${owner}) == list`, `size(${owner}) <= ${step}`);
  return allOf(path.length > 1 ? `type(${owner}) == map` : 'true', `!has(${fieldText(path)})`);
}

/** An error in `left` ends jq's `or`, but not CEL's `||`. So `right` needs a guard, unless it has the same errors. */
function either(left: JqCondition, right: JqCondition): JqCondition {
  const guard = left.errors.every((error) => right.firstErrors.includes(error)) ? 'true' : left.ifFalse;
  return {
    ...left,
    ifTrue: anyOf(left.ifTrue, allOf(guard, right.ifTrue)),
    ifFalse: allOf(left.ifFalse, right.ifFalse),
    errors: [...left.errors, ...right.errors],
  };
}
