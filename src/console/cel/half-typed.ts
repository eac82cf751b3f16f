/**
 * Recognises what a half-typed CEL filter ends with, for autocompletion. Such a text can't be parsed, so each function
 * reads its tokens backwards.
 *
 *     path = start, { ".", name | "[", string or number, "]" }
 *     start = name | name, "(", name, ".", name, ")"             the second as in `bigEndian(record.key)`
 */
import type { EditorToken } from './tokens.js';

/** The range of some tokens in the text. */
export interface TextRange {
  readonly from: number;
  readonly to: number;
}

/** What a token must be: of a kind, or the operator or keyword that is written here, or any of several. */
type Wanted = EditorToken['kind'] | '.' | ',' | '(' | ')' | '[' | ']' | '-' | '!' | '&&' | '||' | Comparison;
type Comparison = '==' | '!=' | '<' | '<=' | '>' | '>=' | 'in';
type Pattern = readonly (Wanted | readonly Wanted[])[];

const EQUALITY: readonly Wanted[] = ['==', '!='];
const COMPARISON: readonly Wanted[] = [...EQUALITY, '<', '<=', '>', '>=', 'in'];
const LITERAL: readonly Wanted[] = ['string', 'number', 'keyword'];
const END_OF_VALUE: readonly Wanted[] = [...LITERAL, 'name', ')', ']'];

const KEY_CALL: Pattern = ['name', '(', 'name', '.', 'name', ')'];
const INDEX: Pattern = ['[', ['string', 'number'], ']'];
const LOOP_HEAD: Pattern = ['.', 'name', '(', 'name', ','];

/** `in` is an operator here, so the only keywords are `true`, `false` and `null`. */
function is(token: EditorToken | undefined, wanted: Wanted | readonly Wanted[]): boolean {
  if (token === undefined) return false;
  const isOperator = token.kind === 'operator' || token.text === 'in';
  return [wanted].flat().includes((isOperator ? token.text : token.kind) as Wanted);
}

/** True if the tokens before `end` fit the pattern. */
function endsWith(tokens: readonly EditorToken[], end: number, pattern: Pattern): boolean {
  return pattern.every((wanted, at) => is(tokens[end - pattern.length + at], wanted));
}

/** Returns the index of the first token of the longest path that ends before `end`. */
function pathStart(tokens: readonly EditorToken[], end: number): number | undefined {
  if (endsWith(tokens, end, KEY_CALL)) return end - KEY_CALL.length;
  if (endsWith(tokens, end, INDEX)) return pathStart(tokens, end - INDEX.length);
  if (endsWith(tokens, end, ['.', 'name'])) return pathStart(tokens, end - 2) ?? end - 1;
  return endsWith(tokens, end, ['name']) ? end - 1 : undefined;
}

function pathBefore(tokens: readonly EditorToken[], end: number): TextRange | undefined {
  const start = pathStart(tokens, end);
  return start === undefined ? undefined : { from: tokens[start]!.from, to: tokens[end - 1]!.to };
}

/** True for a token that further typing could extend. */
export function mayGrow(token: EditorToken): boolean {
  return token.isOpen || is(token, ['name', 'number', 'keyword']);
}

/** Returns each macro that has been opened with its variable, as in `items.exists(i,`, from first to last. */
export function loopsIn(tokens: readonly EditorToken[]): { readonly list: TextRange; readonly variable: string }[] {
  return tokens.flatMap((_, dot) => {
    const end = dot + LOOP_HEAD.length;
    const list = endsWith(tokens, end, LOOP_HEAD) ? pathBefore(tokens, dot) : undefined;
    return list === undefined ? [] : [{ list, variable: tokens[end - 2]!.text }];
  });
}

/**
 * The field that waits for a value, as in `a ==`, `a in` or `a in [1, 2,`. With `needsList`, the value's list hasn't
 * been opened yet.
 */
export function comparedField(
  tokens: readonly EditorToken[],
): (TextRange & { readonly needsList: boolean }) | undefined {
  const needsList = is(tokens.at(-1), 'in');
  const operator = needsList || is(tokens.at(-1), EQUALITY) ? tokens.length - 1 : inOfOpenList(tokens);
  const field = operator === undefined ? undefined : pathBefore(tokens, operator);
  return field && { ...field, needsList };
}

/** Returns the index of the `in`, if the tokens end with `in [` and any number of items with their commas. */
function inOfOpenList(tokens: readonly EditorToken[]): number | undefined {
  let end = tokens.length;
  while (endsWith(tokens, end, [LITERAL, ','])) end -= is(tokens[end - 3], '-') ? 3 : 2;
  return endsWith(tokens, end, ['in', '[']) ? end - 2 : undefined;
}

/** Where the path begins that is being typed. Its last step may be unfinished, as in `a.`, `a[` or `a["b`. */
export function begunPathFrom(tokens: readonly EditorToken[]): number | undefined {
  let end = tokens.length;
  if (endsWith(tokens, end, ['[', 'string'])) end -= 2;
  else if (endsWith(tokens, end, [['.', '[']])) end -= 1;
  const start = pathStart(tokens, end);
  // No path begins right after a value, as in `wrong sta`, or inside something else, as in `json(a).b`.
  if (start === undefined || is(tokens[start - 1], [...END_OF_VALUE, '.'])) return undefined;
  return tokens[start]!.from;
}

/**
 * If the tokens end with a call and a dot, as in `cidr("::/0").`, returns what its function may be called: first with
 * the name before it as a namespace, as in `base64.encode`, and then without.
 */
export function calledNames(tokens: readonly EditorToken[]): string[] {
  if (!endsWith(tokens, tokens.length, [')', '.'])) return [];
  let depth = 0;
  const open = tokens
    .slice(0, -1)
    .findLastIndex((token) => (depth += Number(is(token, ')')) - Number(is(token, '('))) === 0);
  if (!endsWith(tokens, open, ['name'])) return [];
  const name = tokens[open - 1]!.text;
  return endsWith(tokens, open, ['name', '.', 'name']) ? [`${tokens[open - 3]!.text}.${name}`, name] : [name];
}

/** True where a condition or a first argument begins: at the start, or after `&&`, `||`, `!`, `(` or `exists(i,`. */
export function awaitsOperand(tokens: readonly EditorToken[]): boolean {
  const end = tokens.length;
  return end === 0 || is(tokens.at(-1), ['&&', '||', '!', '(']) || endsWith(tokens, end, ['(', 'name', ',']);
}

/** The path that the tokens end with, unless it is the right side of `==` or `!=`. */
export function lastSubject(tokens: readonly EditorToken[]): TextRange | undefined {
  const start = pathStart(tokens, tokens.length);
  return start === undefined || is(tokens[start - 1], EQUALITY) ? undefined : pathBefore(tokens, tokens.length);
}

/** True if the tokens end with a value, and have a comparison or a call before it. */
export function mayEndCondition(tokens: readonly EditorToken[]): boolean {
  return is(tokens.at(-1), END_OF_VALUE) && tokens.some((token) => is(token, [...COMPARISON, '(']));
}
