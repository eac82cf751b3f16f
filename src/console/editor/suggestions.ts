/** Says what could be typed next in a filter: a field, an operator, a value or a function. */
import { type KnownField, typesOf } from '../cel/fields.js';
import { OFFERED_FUNCTIONS } from '../cel/functions.js';
import {
  awaitsOperand,
  begunPathFrom,
  calledNames,
  comparedField,
  lastSubject,
  loopsIn,
  mayEndCondition,
  mayGrow,
  type TextRange,
} from '../cel/half-typed.js';
import { type EditorToken, tokensOf } from '../cel/tokens.js';
import { countText } from '../parts/format.js';

export interface Suggestion {
  readonly label: string;
  readonly detail: string;
  /** `from` and `to` are the range of the text that the suggestion replaces. */
  readonly from: number;
  readonly to?: number;
  /** What goes before the caret, if that isn't the label, and what goes after it. */
  readonly before?: string;
  readonly after?: string;
}

const EQUALITIES = { '==': 'is', '!=': 'is not', in: 'is one of' };
const ORDERS = { '>': 'is more than', '>=': 'is at least', '<': 'is less than', '<=': 'is at most' };
const JOINS = { '&&': 'and', '||': 'or' };

const ORDERED_TYPES: ReadonlySet<string> = new Set(['int', 'double', 'decimal', 'timestamp', 'duration']);

const RECORD_FIELDS: readonly KnownField[] = Object.entries({
  key: 'string',
  time: 'timestamp',
  topic: 'string',
  partition: 'int',
  offset: 'int',
  size: 'int',
  schema: 'string',
  schema_id: 'int',
}).map(([name, type]) => ({ path: `record.${name}`, schema_types: [type] }));

/** Only this many tokens before the caret are read. Earlier ones hardly matter, and each loop in them adds fields. */
const TOKENS_MAX = 200;

/** The text before the caret, tokenized. */
interface Typed {
  readonly text: string;
  readonly tokens: readonly EditorToken[];
  /** The last token, if no space follows it. */
  readonly touched: EditorToken | undefined;
  /** `touched`, if it is a word, a number or an unclosed string. */
  readonly word: EditorToken | undefined;
  /** The known fields, by path. */
  readonly fields: ReadonlyMap<string, KnownField>;
}

/** `text` is all that is before the caret. The best suggestion comes first. */
export function suggestionsAfter(text: string, sampled: readonly KnownField[]): Suggestion[] {
  const tokens = tokensOf(text).slice(-TOKENS_MAX);
  const last = tokens.at(-1);
  if (last?.kind === 'comment') return [];
  const touched = last?.to === text.length ? last : undefined;
  const word = touched !== undefined && mayGrow(touched) ? touched : undefined;
  const typed: Typed = { text, tokens, touched, word, fields: fieldsIn(text, tokens, sampled) };
  return inOptionalPath(typed) ?? [...valuesToCompare(typed), ...suggestNextToken(typed)];
}

/** The sample's fields, the record's own, and those of each loop's variable: `i.sku` for `items[0].sku`. */
function fieldsIn(
  text: string,
  tokens: readonly EditorToken[],
  sampled: readonly KnownField[],
): Map<string, KnownField> {
  const fields = new Map(sampled.map((field) => [field.path, field]));
  for (const field of RECORD_FIELDS) if (!fields.has(field.path)) fields.set(field.path, field);
  for (const { list, variable } of loopsIn(tokens)) {
    const opening = `${text.slice(list.from, list.to)}[`;
    for (const [path, field] of Array.from(fields)) {
      if (!path.startsWith(opening)) continue;
      const afterIndex = path.slice(path.indexOf(']', opening.length) + 1);
      fields.set(variable + afterIndex, field);
    }
  }
  return fields;
}

function fieldAt({ text, fields }: Typed, place: TextRange | undefined): KnownField | undefined {
  return place && fields.get(text.slice(place.from, place.to));
}

/** After `status ==` or `status in [`, the values that the field is known to have. */
function valuesToCompare(typed: Typed): Suggestion[] {
  const { text, tokens, touched, word } = typed;
  const compared = comparedField(word === undefined ? tokens : tokens.slice(0, -1));
  // Without a space, `in` may be the start of a name.
  if (compared === undefined || touched?.text === 'in') return [];
  const values = valuesOf(fieldAt(typed, compared), word?.from ?? text.length);
  const inList = (one: Suggestion): Suggestion => ({ ...one, before: `[${one.label}`, after: ']' });
  return matching(compared.needsList ? values.map(inList) : values, text);
}

/** In a path with a `?`, such as `user.?na`, the rest of the path. After a later dot, also `orValue` and the like. */
function inOptionalPath({ text, tokens, touched, word, fields }: Typed): Suggestion[] | undefined {
  const marks = tokens.filter((token, at) => token.text === '?' && ['.', '['].includes(tokens[at - 1]?.text ?? ''));
  const pathTokens = tokens.filter((token) => !marks.includes(token));
  const from = touched && begunPathFrom(pathTokens);
  if (from === undefined || !marks.some((mark) => mark.from > from)) return undefined;
  const plain = pathTokens
    .flatMap((token) => (token.from >= from ? token.text : []))
    .join('')
    .replace(/^payload\.(?!(?:payload|headers|record)\b)/, '');
  const paths = Array.from(fields)
    .filter(([path]) => path.startsWith(plain))
    .map(([path, field]) => ({
      label: text.slice(from) + path.slice(plain.length),
      detail: typesOf(field).join(', '),
      from,
    }));
  const methodFrom = word?.from ?? text.length;
  return [...paths, ...matching(text[methodFrom - 1] === '.' ? callsOf(methodFrom, ['optional']) : [], text)];
}

/** Suggests the rest of a path, or a new operand, or else an operator. */
function suggestNextToken(typed: Typed): Suggestion[] {
  const { text, tokens, touched } = typed;
  const isAfterString = touched?.kind === 'string' && !touched.isOpen;
  const pathFrom = touched === undefined || isAfterString ? undefined : begunPathFrom(tokens);
  if (pathFrom !== undefined)
    return matching(operandsAt(pathFrom, typed), text).concat(methodsAfterDot(pathFrom, typed));
  if (awaitsOperand(tokens)) return operandsAt(text.length, typed);
  if (touched !== undefined) return methodsAfterCall(typed);
  const from = tokens.at(-1)!.to;
  const subject = fieldAt(typed, lastSubject(tokens));
  if (subject !== undefined) return operatorsOf(subject, from);
  return mayEndCondition(tokens) ? marksOf(JOINS, from) : [];
}

function operandsAt(from: number, { fields }: Typed): Suggestion[] {
  const paths = Array.from(fields, ([label, field]) => ({ label, detail: typesOf(field).join(', '), from }));
  return [...paths, ...callsOf(from)];
}

/** For `name.` or `name.sta`, the methods of `name`. */
function methodsAfterDot(pathFrom: number, typed: Typed): Suggestion[] {
  const { text, word } = typed;
  const from = word?.from ?? text.length;
  const owner = text[from - 1] === '.' ? fieldAt(typed, { from: pathFrom, to: from - 1 }) : undefined;
  return owner === undefined ? [] : matching(callsOf(from, typesOf(owner)), text);
}

/** For `cidr("::/0").` or `name.trim().sta`, the methods of what the call gives. */
function methodsAfterCall({ text, tokens, word }: Typed): Suggestion[] {
  const [called] = calledNames(word === undefined ? tokens : tokens.slice(0, -1)).flatMap((name) =>
    OFFERED_FUNCTIONS.filter((one) => one.name === name),
  );
  return matching(callsOf(word?.from ?? text.length, called?.gives ?? []), text);
}

/** Keeps the suggestions that contain the typed text, ignoring case. Those that begin with it come first. */
function matching(suggestions: readonly Suggestion[], text: string): Suggestion[] {
  const bare = (part: string): string => part.replace(/^["']/, '').toLowerCase();
  const matchIndex = ({ label, from }: Suggestion): number => bare(label).indexOf(bare(text.slice(from)));
  return [...suggestions.filter((one) => matchIndex(one) === 0), ...suggestions.filter((one) => matchIndex(one) > 0)];
}

/** The methods of a value that has one of `types`, or else the functions. */
function callsOf(from: number, types?: readonly string[]): Suggestion[] {
  const offered = OFFERED_FUNCTIONS.filter(({ of }) =>
    types === undefined ? of === undefined : types.some((type) => of?.includes(type)),
  );
  return offered.map(({ name, description, call }) => {
    const [before = '', after = ''] = call.split('|');
    return { label: `${name}()`, detail: description, from, before, after };
  });
}

function marksOf(marks: Readonly<Record<string, string>>, from: number): Suggestion[] {
  return Object.entries(marks).map(([label, detail]) => ({ label, detail, from, before: ` ${label} ` }));
}

function operatorsOf(field: KnownField, from: number): Suggestion[] {
  const types = typesOf(field);
  const isOrdered = types.some((type) => ORDERED_TYPES.has(type));
  const marks = { ...EQUALITIES, ...(isOrdered && ORDERS), ...(types.includes('bool') && JOINS) };
  const methods = callsOf(from, types).map((one) => ({ ...one, label: `.${one.label}`, before: `.${one.before}` }));
  return types[0] === 'list' || types[0] === 'map' ? methods : [...marksOf(marks, from), ...methods];
}

function valuesOf(field: KnownField | undefined, from: number): Suggestion[] {
  const details = new Map<string, string>();
  // Suggest only the frequent values that a plain `field == value` finds.
  for (const { value, filter, records } of field?.top_values ?? [])
    if (filter === `${field?.path} == ${value}`)
      details.set(value, `${field?.is_approximate ? '≥' : ''}${countText(records)} in the sample`);
  for (const value of field?.enum_values ?? []) if (!details.has(value)) details.set(value, 'in the schema');
  return Array.from(details, ([label, detail]) => ({ label, detail, from }));
}
