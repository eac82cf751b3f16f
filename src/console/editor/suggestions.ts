/** Says what could be typed next in a filter: a field, an operator, a value or a function. */
import { type KnownField, typesOf } from '../cel/fields.js';
import { type Token, tokensOf } from '../cel/tokens.js';
import { countText } from '../parts/format.js';

export interface Suggestion {
  readonly label: string;
  readonly detail: string;
  /** The text that it replaces. */
  readonly from: number;
  readonly to?: number;
  /** What goes before the caret, if that isn't the label, and what goes after it. */
  readonly before?: string;
  readonly after?: string;
}

/** `|` is where the caret goes. A method names the types that it is offered for. */
export const CALLS: readonly (readonly [call: string, hint: string, types?: string])[] = [
  ['has(|)', 'the field is there'],
  ['search("|")', 'a text anywhere in the record'],
  ['size(|)', 'the length of a text or list'],
  ['int(|)', 'a text as an integer'],
  ['uint(|)', 'a text as an unsigned integer'],
  ['double(|)', 'a text as a number'],
  ['string(|)', 'a value as text'],
  ['timestamp(|)', 'a time, such as "2026-01-31T08:00:00Z"'],
  ['duration("|")', 'such as "1h30m"'],
  ['json(|)', 'the JSON in a text'],
  ['hex(|)', 'bytes as hex digits'],
  ['bigEndian(|)', 'bytes as an integer'],
  ['decoded(record.key)|', 'a key in Avro or Protobuf'],
  ['dyn(|)', 'a value whose type is not checked'],
  ['contains("|")', 'has this text', 'string'],
  ['startsWith("|")', 'begins with this text', 'string'],
  ['endsWith("|")', 'ends with this text', 'string'],
  ['matches(r"|")', 'a regular expression', 'string'],
  ['lowerAscii()|', 'in lower case', 'string'],
  ['exists(x, |)', 'true for some element', 'list map'],
  ['all(x, |)', 'true for each element', 'list map'],
  ['exists_one(x, |)', 'true for exactly one element', 'list map'],
];

const EQUALITIES = { '==': 'is', '!=': 'is not', in: 'is one of' };
const ORDERS = { '>': 'is more than', '>=': 'is at least', '<': 'is less than', '<=': 'is at most' };
const JOINS = { '&&': 'and', '||': 'or' };

const RECORD_FIELDS: readonly KnownField[] = Object.entries({
  key: 'string',
  time: 'timestamp',
  partition: 'int',
  offset: 'int',
  schema: 'string',
  schema_id: 'int',
}).map(([name, type]) => ({ path: `record.${name}`, schema_types: [type] }));

/** The patterns below read one character for each token. Any other operator is its own first character. */
const SHAPES: Readonly<Record<string, string>> = { name: 'n', string: 's', number: '1', keyword: 'k', other: '?' };
const OPERATOR_SHAPES: Readonly<Record<string, string>> = { '!=': '=', in: 'i' };
const PATH = String.raw`n(?:\(n\.n\))?(?:\.n|\[[s1]\])*`;
const LOOP = new RegExp(String.raw`(${PATH})\.n\(n,`, 'g');
const BEFORE_VALUE = new RegExp(String.raw`(${PATH})(=|i|i\[(?:-?[s1k],)*)$`);
const WHOLE_PATH = new RegExp(`${PATH}$`);
const BEGUN_PATH = new RegExp(String.raw`(?<![n.s1k)\]])${PATH}(?:\.|\[s?)?$`);

/** The patterns take quadratic time, and what is further back hardly tells what comes next. */
const TOKENS_MAX = 200;

/** `text` is all that is before the caret. The best suggestion comes first. */
export function suggestionsAfter(text: string, sampled: readonly KnownField[]): Suggestion[] {
  const tokens = tokensOf(text).slice(-TOKENS_MAX);
  const last = tokens.at(-1);
  if (last?.kind === 'comment') return [];
  const shape = tokens.map(shapeOf).join('');
  const written = (at: number, part: string): string => text.slice(tokens[at]!.from, tokens[at + part.length - 1]!.to);
  const fields = new Map([...sampled, ...RECORD_FIELDS, ...sampled].map((field) => [field.path, field]));
  for (const { 0: loop, 1: list, index } of shape.matchAll(LOOP)) {
    const [owner, variable] = [`${written(index, list!)}[`, tokens[index + loop.length - 2]!.text];
    for (const [path, field] of Array.from(fields))
      if (path.startsWith(owner)) fields.set(variable + path.slice(path.indexOf(']', owner.length) + 1), field);
  }
  const operands = (from: number): Suggestion[] => [
    ...Array.from(fields, ([label, field]) => ({ label, detail: typesOf(field).join(', '), from })),
    ...callsOf(from),
  ];

  const isTouched = last?.to === text.length;
  const isInWord = isTouched && (last.isOpen || /[n1k]$/.test(shape));
  const from = isInWord ? last.from : text.length;
  const found: Suggestion[][] = [];
  const compared = BEFORE_VALUE.exec(isInWord ? shape.slice(0, -1) : shape);
  if (compared !== null && !(isTouched && last.text === 'in')) {
    const values = valuesOf(fields.get(written(compared.index, compared[1]!)), from);
    const inList = (one: Suggestion): Suggestion => ({ ...one, before: `[${one.label}`, after: ']' });
    found.push(matching(compared[2] === 'i' ? values.map(inList) : values, text));
  }
  const begun = isTouched && (last.kind !== 'string' || last.isOpen) ? BEGUN_PATH.exec(shape) : null;
  if (begun !== null) {
    found.push(matching(operands(tokens[begun.index]!.from), text));
    const owner = text[from - 1] === '.' ? fields.get(text.slice(tokens[begun.index]!.from, from - 1)) : undefined;
    if (owner !== undefined) found.push(matching(callsOf(from, owner), text));
  } else if (/(?:^|[&|!(]|\(n,)$/.test(shape)) found.push(operands(from));
  else if (last !== undefined && !isTouched) {
    const path = WHOLE_PATH.exec(shape);
    const field = path === null ? undefined : fields.get(written(path.index, path[0]));
    if (field !== undefined && shape[path!.index - 1] !== '=') found.push(operatorsOf(field, last.to));
    else if (/[=<>(i].*[ns1k)\]]$/.test(shape)) found.push(marksOf(JOINS, last.to));
  }
  return found.flat();
}

function shapeOf({ kind, text }: Token): string {
  return (kind === 'name' ? undefined : OPERATOR_SHAPES[text]) ?? SHAPES[kind] ?? text[0]!;
}

/** Keeps those that have what is typed, in any case. Those that begin with it come first. */
function matching(suggestions: readonly Suggestion[], text: string): Suggestion[] {
  const bare = (part: string): string => part.replace(/^["']/, '').toLowerCase();
  const placeIn = ({ label, from }: Suggestion): number => bare(label).indexOf(bare(text.slice(from)));
  return [...suggestions.filter((one) => placeIn(one) === 0), ...suggestions.filter((one) => placeIn(one) > 0)];
}

/** The methods of `owner`, or else the functions. */
function callsOf(from: number, owner?: KnownField): Suggestion[] {
  const fits = (types?: string): boolean =>
    owner === undefined ? types === undefined : typesOf(owner).some((type) => types?.includes(type));
  return CALLS.filter(([, , types]) => fits(types)).map(([call, detail]) => {
    const [before = '', after = ''] = call.split('|');
    return { label: call.replace(/\(.*/, '()'), detail, from, before, after };
  });
}

function marksOf(marks: Readonly<Record<string, string>>, from: number): Suggestion[] {
  return Object.entries(marks).map(([label, detail]) => ({ label, detail, from, before: ` ${label} ` }));
}

function operatorsOf(field: KnownField, from: number): Suggestion[] {
  const types = typesOf(field).join();
  const isOrdered = /int|double|decimal|timestamp|duration/.test(types);
  const marks = { ...EQUALITIES, ...(isOrdered && ORDERS), ...(types.includes('bool') && JOINS) };
  const methods = callsOf(from, field).map((one) => ({ ...one, label: `.${one.label}`, before: `.${one.before}` }));
  return /^(?:list|map)/.test(types) ? methods : [...marksOf(marks, from), ...methods];
}

function valuesOf(field: KnownField | undefined, from: number): Suggestion[] {
  const details = new Map<string, string>();
  // The others need more than `==` to be found.
  for (const { value, filter, records } of field?.top_values ?? [])
    if (filter === `${field?.path} == ${value}`)
      details.set(value, `${field?.is_approximate ? '≥' : ''}${countText(records)} in the sample`);
  for (const value of field?.enum_values ?? []) if (!details.has(value)) details.set(value, 'in the schema');
  return Array.from(details, ([label, detail]) => ({ label, detail, from }));
}
