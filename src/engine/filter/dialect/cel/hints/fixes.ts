/**
 * Suggests replacements for a field or conversion that doesn't work on a sample record. The likeliest fix comes first.
 */
import { decodeJson } from '../../../../codec/json/decode.js';
import { plainOf, Typed, unwrapped } from '../../../../codec/value.js';
import { EMBEDDED_JSON_DEPTH_MAX } from '../../../../../core/limits/expression-limits.js';
import { type Compression, compressionOf, isCompressedField } from '../../../../../core/record/compression.js';
import type { Path } from '../../../../../core/record/path.js';
import { uuidBytes } from '../../../../../core/record/uuid.js';
import type { Fix, SampledRecord } from '../../../advice/hints.js';
import { createCall, parametersAt, applyCall } from '../../../functions/call.js';
import { TIME } from '../../../functions/parameters.js';
import { calleeNamed, textTestOf } from '../../../functions/table.js';
import { isScaled } from '../../../term-decimals.js';
import { parseDuration, parseTime, secondsOf, timeOfCount } from '../../../term-times.js';
import { isNanos, isNumber } from '../../../term-values.js';
import { meantOf, type TermValue, textInBytes } from '../../../typed-values.js';
import { nearestWord } from '../../nearest-word.js';
import { canonicalText, fieldText, literalText } from '../canonical.js';
import {
  type CelNode,
  childrenOf,
  isRecordKey,
  isRoot,
  type NodeOf,
  pathOf,
  type TextSpan,
  RELATIONS,
  textOf,
} from '../tree.js';
import { FIX_LENGTH_MAX } from './habits.js';
import { PART_NAMES, PAYLOAD_NAMES } from './other-names.js';

/** A node in the `text` of one condition of the filter. */
export interface Site {
  readonly text: string;
  readonly node: CelNode;
  readonly parent: CelNode | undefined;
  /** The nodes around it, the outermost first. */
  readonly above: readonly CelNode[];
  /** False if the filter's other conditions already decide this record. */
  readonly decides: (record: SampledRecord) => boolean;
  /** False if a condition that a match needs is unknown, as for a record of another kind, or if `decides` is false. */
  readonly isOfWantedKind: (record: SampledRecord) => boolean;
  /** True if another branch of `||` can select a record in place of this condition. */
  readonly hasAlternative: boolean;
  /** The innermost condition around the node, and the variables of the loops around it. */
  readonly condition: CelNode;
  readonly variables: readonly string[];
  /** Those loops, the outermost first. */
  readonly loops: readonly NodeOf<'loop'>[];
  /** True if the filter asks anywhere whether this field, or one inside it, is there or null. */
  readonly isGuarded: (owner: CelNode, path: Path) => boolean;
  /** True if the filter reads this field anywhere, or one inside it. With `literal`: if it compares the field with that. */
  readonly isRead: (owner: CelNode, path: Path, literal?: string) => boolean;
  /** Evaluates a node inside the same loops, or a text that needs no loop, such as `payload`. One value per element. */
  readonly valuesOf: (record: SampledRecord, node: CelNode | string) => TermValue[];
}

/**
 * A step in the search for a missing field: a value, the CEL text that names it (`field`), and the path that is left to
 * find in it. `loops` are the openings of the loops around it, such as `items.exists(x, `.
 */
interface SearchState {
  readonly value: TermValue | undefined;
  readonly field: string;
  readonly rest: Path;
  readonly loops?: readonly string[];
  /** True below a key that the user didn't write. Assuming a misspelling as well would be a wild guess. */
  readonly isDeeper?: boolean;
}

/** Decoding this many characters of JSON in a text costs as much as looking at one key. */
const JSON_PER_KEY = 64;

/** A count of days below this is a date from 1740 to 2200. */
const DAYS_MAX = 84_006n;

/** The key of a map that is more likely a value than a field's name: an id, or an e-mail address. */
const SEEMS_VALUE = /(?:\d\D*){4}|.@/;

/** MongoDB's JSON wraps a value in an object, as in `{"$oid": "65f0…"}`. */
const MONGO_WRAPPER = /^\$(?:oid|date|number(?:Int|Long|Double|Decimal))$/;

/** Looks for a missing field: under a similar name, deeper, in lists, in JSON strings, and in headers or the key. */
export function* nameFixes(record: SampledRecord, site: Site, owner: CelNode, path: Path): Generator<Fix> {
  const { text, node, parent, valuesOf, variables } = site;
  const top = canonicalText(owner, variables);
  const written = text.slice(node.start, node.end);
  const own = (field: string, rest: Path, from = field): SearchState[] =>
    (field === 'headers' ? [record.headers] : valuesOf(record, from)).map((value) => ({ value, field, rest }));
  const [first, ...others] = path;
  const constant = /^(?:(nil|none|null|undefined)|true|false)$/i.exec(written);
  if (constant !== null && top === 'payload' && parent?.kind === 'call' && /^[=!]=$/.test(parent.name))
    yield* constantFixes(site, parent, constant[1] === undefined ? written.toLowerCase() : 'null');
  const queue =
    owner.kind === 'root'
      ? []
      : valuesOf(record, owner).map((value): SearchState => ({ value, field: top, rest: path }));
  // A field that a built-in name shadows comes first: `headers.host` may be `payload.headers.host`.
  if (owner.kind === 'root' && text.slice(owner.start, owner.end) === top)
    queue.push(...own('payload', [top, ...path]));
  if (top === 'payload' || top === 'headers')
    queue.push(...own(top, path), ...own(top === 'payload' ? 'headers' : 'payload', path));
  if (top === 'payload' && PAYLOAD_NAMES.has(first) && others.length > 0) queue.push(...own('payload', others));
  // Someone who writes `payload.size` means a payload field, not `record.size`.
  if (top === 'payload' && PART_NAMES.has(first) && !written.startsWith('payload'))
    queue.push(...own(PART_NAMES.get(first)!, others).filter(({ value }) => value !== null));
  if ((top === 'payload' || top === 'record') && first === 'key') {
    const keys = own('record.key', others, others.length > 0 ? 'decoded(record.key)' : 'record.key');
    queue.push(...keys.filter(({ value }) => value !== null), ...(top === 'record' ? own('payload', path) : []));
  }
  for (const candidate of queue) {
    const { value, field, rest, loops = [] } = candidate;
    if (rest.length > 0) queue.push(...expandSearch(candidate, site, record));
    else if (value !== undefined && loops.length > 0) yield* inList(site, field, loops);
    else if (value !== undefined) {
      const isOfHiddenField = field.startsWith(`payload.${top}`);
      const meant = /[.[]\?/.test(written) && !written.endsWith(')') ? asOptional(field) : field;
      yield* fix(meant, `did you mean \`${meant}\`?`, edited(site, [node, meant]), { isOfHiddenField });
    }
  }
  // In `mode == safe`, the missing field is likely text that has lost its quotes, often to the shell.
  const [other] = parent?.kind === 'call' && parent.name in RELATIONS ? parent.args.filter((one) => one !== node) : [];
  if (top !== 'payload' || other === undefined || other.kind === 'literal' || site.isGuarded(owner, path)) return;
  if (valuesOf(record, other).some((one) => typeof one === 'string')) {
    const quoted = JSON.stringify(written);
    yield* fix(quoted, `if it is a string, write ${quoted}`, edited(site, [node, quoted]));
  }
}

/** Puts a `?` in the last step, so that `orValue` and the like can follow: `a.?b`, `a[?0]` or `payload.?a`. */
function asOptional(field: string): string {
  const marked = field.replace(/\.(?=\w+$)|\[(?=(?:\d+|"(?:[^"\\]|\\.)*")\]$)/, '$&?');
  return marked === field ? `payload.?${field}` : marked;
}

/** Fixes a constant of another language, such as `nil` or `True`. There, a missing field equals `nil` too. */
function constantFixes(site: Site, test: NodeOf<'call'>, constant: string): Fix[] {
  const other = test.args.find((one) => one !== site.node)!;
  const { owner, path } = partsOf(other);
  if (constant !== 'null' || test.name !== '==' || path.length === 0 || path.some((step) => typeof step === 'number'))
    return wholeConditionFix(edited(site, [site.node, constant]));
  const top = canonicalText(owner, site.variables);
  const fields = path.map((_, at) => fieldText(path.slice(0, at + 1), top, site.variables));
  const tests = [...fields.map((field) => `!has(${field})`), `${fields.at(-1)} == null`];
  return wholeConditionFix(edited(site, [test, `(${tests.join(' || ')})`]));
}

/**
 * Fixes a `payload` that was meant as the field of that name, as in `kcat -J` output. If that field is an object,
 * as in Kafka Connect's envelope, the whole payload may be meant, so the hint shows only if the search finds nothing.
 */
export function innerPayloadFixes(site: Site, inner: TermValue): Fix[] {
  const field = fieldText(['payload']);
  const isOfHiddenField = !(inner instanceof Map);
  return fix(field, `did you mean \`${field}\`?`, edited(site, [site.node, field]), { isOfHiddenField });
}

/** Fixes a member of `record` that a line has in its payload, such as `time` for `record.time`. */
export function* lineFixes(record: SampledRecord, site: Site): Generator<Fix> {
  const { owner, path } = partsOf(site.node);
  const field = path[0] === 'time' ? `timestamp(${fieldText(path)})` : fieldText(path);
  if (isRoot(owner, 'record') && site.valuesOf(record, field).length > 0)
    yield* fix(field, `did you mean \`${field}\`?`, edited(site, [site.node, field]));
}

/** Fixes a `size(payload)` that is meant as bytes. */
export function sizeFixes(site: Site, call: CelNode): Fix[] {
  return fix('record.size', 'for its bytes, write `record.size`', edited(site, [call, 'record.size']));
}

/** Fixes a loop over a map whose variable is read as an entry, as in `headers.exists(h, h.key == "a")`. */
export function entryFixes(site: Site, { variable, level, of, where }: NodeOf<'loop'>): Fix[] {
  const parts = new Map([
    ['key', variable],
    ['value', `${site.text.slice(of.start, of.end)}[${variable}]`],
  ]);
  const editsIn = (node: CelNode): Edit[] => {
    const isOfVariable = node.kind === 'member' && node.of.kind === 'variable' && node.of.level === level;
    const part = isOfVariable ? parts.get(textOf(node.key) ?? '') : undefined;
    return part === undefined ? childrenOf(node).flatMap(editsIn) : [[node, part]];
  };
  const edits = editsIn(where);
  return edits.length === 0 ? [] : wholeConditionFix(edited(site, ...edits));
}

/** Any letter is one edit away from any other, so a name of one letter has no misspelling. */
export function nearName(name: string, keys: readonly string[]): string | undefined {
  return nearestWord(name, name.length === 1 ? keys.filter((key) => key.length > 1) : keys);
}

function expandSearch(candidate: SearchState, site: Site, record: SampledRecord): SearchState[] {
  const { field, rest, loops = [] } = candidate;
  const typed = unwrapped(candidate.value);
  const value = plainOf(typed);
  const [step] = rest;
  const spend = (keys: number): boolean => record.keysLeft >= keys && (record.keysLeft -= keys) >= 0;
  const mayBeJson = (one: unknown): one is string => typeof one === 'string' && /^\s*[{[]/.test(one);
  const text = typed instanceof Typed && typeof step === 'string' ? (textInBytes(typed) ?? value) : value;
  if (mayBeJson(text) && spend(text.length / JSON_PER_KEY))
    return [{ ...candidate, value: jsonIn(text), field: `json(${field})` }];
  if (Array.isArray(value) && typeof step === 'number')
    return [{ ...candidate, value: value[step], field: fieldText([step], field), rest: rest.slice(1) }];
  if (Array.isArray(value) && site.text.length <= FIX_LENGTH_MAX && spend(value.length)) {
    const variable = freeName(site, loops.length);
    const inner = [...loops, `${field}.exists(${variable}, `];
    return value.map((element) => ({ ...candidate, value: element, field: variable, loops: inner }));
  }
  if (!(value instanceof Map) || !spend(value.size)) return [];
  const members = [...value].filter(([key]) => record.mayQuote || key === step || !SEEMS_VALUE.test(key));
  // `amount` is no fix for `amount-1`.
  const keys = members.map(([key]) => key).filter((key) => key.includes('-') || !String(step).includes('-'));
  const near = candidate.isDeeper === true ? undefined : nearName(String(step), keys);
  // One key may hold several steps, as "log.level" does.
  const names = rest.map((_, at) => normalizeName(rest.slice(0, at + 1).join('')));
  // Below the top level and its envelope, an object may be a map whose keys are values, such as customers' names.
  const mayNameKeys = record.mayQuote || field === 'payload' || field === 'payload.payload';
  const alike: SearchState[] = [];
  const deeper: SearchState[] = [];
  for (const [key, child] of members) {
    const taken = names.indexOf(normalizeName(key)) + 1 || Number(key === near);
    const inner = (): SearchState => ({ ...candidate, value: child, field: fieldText([key], field, site.variables) });
    if (taken > 0) alike.push({ ...inner(), rest: rest.slice(taken) });
    if (mayNameKeys && (typeof child === 'object' || mayBeJson(child))) deeper.push({ ...inner(), isDeeper: true });
  }
  return [...alike.toSorted((a, b) => a.rest.length - b.rest.length), ...deeper];
}

/** The kinds of value that a field must have where it stands, and the literals that it is compared with. */
export function useOf({ node, parent, condition }: Site): { kinds: string[]; literals: readonly CelNode[] } {
  if (node === condition) return { kinds: ['a boolean'], literals: [] };
  const { name = '', args = [] } = parent?.kind === 'call' ? parent : {};
  // A key is decoded where a list is needed.
  if ((parent?.kind === 'loop' && parent.of === node) || (name === 'in' && args[1] === node))
    return { kinds: isRecordKey(node) ? [] : ['a list', 'an object'], literals: [] };
  const other = args.find((arg) => arg !== node);
  if (/^[*/%]$/.test(name)) return { kinds: ['a number'], literals: [] };
  if (other === undefined || !(textTestOf(name) !== undefined || /^(?:[<>]=?|[=!]=|in|matches)$/.test(name)))
    return { kinds: [], literals: [] };
  if (other.kind === 'call' && other.name === 'timestamp') return { kinds: ['a time'], literals: [other] };
  const literals = name === 'in' && other.kind === 'list' ? other.items : [other];
  const kinds = literals.map((one) => (one.kind === 'literal' ? kindOf(one.value) : ''));
  return { kinds: kinds.every((kind) => /text|number|boolean/.test(kind)) ? kinds : [], literals };
}

export function kindOf(value: TermValue): string {
  if (value === null) return 'null';
  if (value instanceof Uint8Array) return 'binary';
  if (isNanos(value)) return `a ${value.kind}`;
  if (isScaled(value)) return 'a number';
  if (typeof value === 'object') return Array.isArray(value) ? 'a list' : 'an object';
  if (typeof value === 'string') return 'text';
  return typeof value === 'boolean' ? 'a boolean' : 'a number';
}

/** Picks `int` for a number of 16 or more digits, such as a long id, which a double would round. */
export function numberConversion({ text }: Site, value: string, literals: readonly CelNode[]): 'int' | 'double' {
  const ids = [value, ...literals.map(({ start, end }) => text.slice(start, end))];
  return ids.some((one) => /^[+-]?\d{16,}$/.test(one)) ? 'int' : 'double';
}

/** Fixes a field whose value is of another kind than the `wanted` one. `field` is how that value is written. */
export function* kindFixes(
  record: SampledRecord,
  site: Site,
  typed: TermValue,
  wanted: string,
  literals: readonly CelNode[],
  field = site.text.slice(site.node.start, site.node.end),
): Generator<Fix> {
  const { node, parent } = site;
  const [literal = node] = literals;
  const quoted = (parent?.kind === 'call' && parent.name in RELATIONS && textOf(literal)) || '';
  const write = (...edits: Edit[]): Fix[] => wholeConditionFix(edited(site, ...edits));
  const value = meantOf(typed) ?? typed;
  const [key, member] = value instanceof Map && value.size === 1 ? [...value][0]! : [];
  const isCompared = comparedWith(node, parent).length > 0;
  if (key !== undefined && (MONGO_WRAPPER.test(key) || (isCompared && record.mayQuote && !quoted.startsWith('{')))) {
    const inner = fieldText([key], field, site.variables);
    if (inner.length > FIX_LENGTH_MAX) return;
    const isDate = field.endsWith('["$date"]') || key === '$date';
    if (isDate && !(member instanceof Map) && areTimes(site, literals)) yield* timeFixes(site, inner, member, literals);
    else if (kindOf(member!) === wanted) yield* write([node, inner]);
    else if (!Array.isArray(member)) yield* kindFixes(record, site, member!, wanted, literals, inner);
  } else if (value instanceof Uint8Array && wanted === 'text') {
    const uuid = uuidBytes(quoted);
    if (uuid !== undefined) yield* write([node, `hex(${field})`], [literal, `"${Buffer.from(uuid).toString('hex')}"`]);
    if (textInBytes(value) !== undefined) yield* write([node, `string(${field})`]);
  } else if (isNanos(value)) {
    const meant = quoted && typedLiteral(site, literal, value.kind === 'time' ? 'timestamp' : 'duration');
    if (meant) yield* write([literal, meant]);
  } else if (Array.isArray(plainOf(typed)) && (value === typed || value instanceof Uint8Array)) {
    const variable = freeName(site, 0);
    yield* inList(site, variable, [`${field}.exists(${variable}, `]);
  } else if (wanted === 'a time') {
    for (const form of timeForms(field, value)) yield* wholeConditionFix(edited(site, [node, form]), verbFor(form));
  } else if (typeof value === 'string') {
    const to = numberConversion(site, value, literals);
    if (wanted === 'a number' && convert(to, value) !== undefined) yield* write([node, `${to}(${field})`]);
    else if (jsonIn(value) !== undefined) yield* write([node, `json(${field})`]);
  } else if (wanted === 'text' && areTimes(site, literals)) {
    yield* timeFixes(site, field, value, literals);
  } else if (wanted === 'text' && value !== null) {
    // As a text, a number would have another order, and would never be "2026-01-31" or "yes".
    const isAtom = typeof value !== 'object' || isScaled(value);
    const spelling = typeof value === 'boolean' ? /^(?:true|false)$/ : /^-?\d+(?:\.\d+)?$/;
    const bare = literals.map((one): Edit => [one, textOf(one) ?? '']);
    if (isAtom && isCompared) {
      if (bare.every(([, one]) => spelling.test(one))) yield* write([node, field], ...bare);
    } else if (value instanceof Map && isCompared && !quoted.startsWith('{')) {
      // The JSON of an object equals no other text.
      return;
    } else if (!/^[<>]/.test((parent as NodeOf<'call'>).name) && !(isAtom && /^\d{4}-/.test(bare[0]![1])))
      yield* write([node, `string(${field})`]);
  }
}

function timeFixes(site: Site, field: string, value: TermValue | undefined, literals: readonly CelNode[]): Fix[] {
  const times = literals.map((one): Edit => [one, typedLiteral(site, one, 'timestamp')!]);
  return timeForms(field, value).flatMap((form) =>
    wholeConditionFix(edited(site, [site.node, form], ...times), verbFor(form)),
  );
}

/** Returns what a relation, or `in` with a list, compares the operand with. */
export function comparedWith(operand: CelNode, test: CelNode | undefined): readonly CelNode[] {
  if (test?.kind !== 'call') return [];
  const other = test.args.find((arg) => arg !== operand);
  if (test.name === 'in') return other?.kind === 'list' ? other.items : [];
  return test.name in RELATIONS ? [other!] : [];
}

/** Writes a text such as "2026-01-31" or "08:30" as a time in UTC or as a duration. Such a call stays as it is. */
export function typedLiteral({ text }: Site, node: CelNode, kind: 'timestamp' | 'duration'): string | undefined {
  if (node.kind === 'call' && node.name === kind) return text.slice(node.start, node.end);
  const given = textOf(node) ?? '';
  const clock = /^(\d+):(\d\d)(?::([\d.]+))?$/.exec(given);
  const meant =
    kind === 'timestamp'
      ? ['', 'Z', ':00', ':00Z', 'T00:00:00Z'].map((end) => given + end).find(parseTime)
      : [clock === null ? given : `${clock[1]}h${clock[2]}m${clock[3] ?? 0}s`].find(parseDuration);
  return meant && `${kind}("${meant}")`;
}

export function areTimes(site: Site, nodes: readonly CelNode[]): boolean {
  const isCompared = comparedWith(site.node, site.parent).length > 0;
  return isCompared && nodes.every((one) => typedLiteral(site, one, 'timestamp') !== undefined);
}

/**
 * Fixes a text that differs from the literal only in letter case, or by the spaces that fill SQL's `CHAR(n)`. With
 * `isPart`, it has to contain the literal.
 */
export function* caseFixes(
  record: SampledRecord,
  site: Site,
  values: string[],
  literal: CelNode,
  isPart: boolean,
): Generator<Fix> {
  const lower = textOf(literal)!.toLowerCase();
  const lowerAscii = (text: string): string => text.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
  const asked = lowerAscii(textOf(literal)!);
  const calling = (method: string): Edit => [site.node, `${canonicalText(site.node, site.variables)}.${method}()`];
  const { owner, path } = partsOf(site.node);
  for (const value of values) {
    const isPadded = !isPart && value.trimEnd() === textOf(literal);
    if (!isPadded && (isPart ? !value.toLowerCase().includes(lower) : value.toLowerCase() !== lower)) continue;
    if (site.isRead(owner, path, literalText(value))) continue;
    if (!isPart && record.mayQuote) yield* wholeConditionFix(edited(site, [literal, JSON.stringify(value)]));
    else if (isPadded) yield* wholeConditionFix(edited(site, calling('trim')));
    else if (lowerAscii(value).includes(asked))
      yield* wholeConditionFix(edited(site, calling('lowerAscii'), [literal, JSON.stringify(asked)]));
  }
}

/** Fixes a conversion that fails for this operand, or that reads it in the wrong unit. */
export function* conversionFixes(site: Site, value: TermValue): Generator<Fix> {
  const { name, args, isMethod } = site.node as NodeOf<'call'>;
  const operand = canonicalText(args[0]!, site.variables);
  const factor = args[0]!.kind === 'call' && !/^\w/.test(args[0]!.name) ? `(${operand})` : operand;
  const forms = name === 'timestamp' ? timeForms(operand, value, factor) : [];
  if (name === 'json' && typeof value !== 'string') forms.push(operand);
  if (isMethod === true && !Array.isArray(value)) {
    const call = `.${name}(${args
      .slice(1)
      .map((arg) => canonicalText(arg))
      .join(', ')})`;
    const takesTime = parametersAt(calleeNamed(name)!.overloads, 0).includes(TIME);
    const asText = typeof value === 'string' ? [] : [`string(${operand})`];
    forms.push(...(takesTime ? timeForms(operand, value, factor) : asText).map((target) => target + call));
  }
  const isNumeric = isNumber(value) || (typeof value === 'string' && convert('double', value) !== undefined);
  if (/^(?:u?int|bigEndian)$/.test(name) && isNumeric) forms.push(`double(${operand})`);
  for (const form of forms) yield* fix(form, `${verbFor(form)} \`${form}\``, edited(site, [site.node, form]));
  if (!Array.isArray(value)) return;
  const variable = freeName(site, 0);
  yield* inList({ ...site, node: args[0]! }, variable, [`${operand}.exists(${variable}, `]);
}

/** Returns the format of bytes that are compressed. */
export function compressionIn(value: TermValue): Compression | undefined {
  const bytes = meantOf(value) ?? value;
  const isCompressed = bytes instanceof Uint8Array && isCompressedField(bytes, 0, bytes.length);
  return isCompressed ? compressionOf(bytes, 0, bytes.length) : undefined;
}

/** Fixes a test for a text in a compressed field, which only `search` unpacks. */
export function searchFixes(site: Site): Fix[] {
  const { condition } = site;
  if (condition.kind !== 'call' || (condition.name !== '==' && textTestOf(condition.name) === undefined)) return [];
  const text = condition.args.map(textOf).find(Boolean);
  if (text === undefined) return [];
  const search = `search(${literalText(text)})`;
  const advice = `to find the text there, or anywhere else in the record, write \`${search}\``;
  return fix(search, advice, edited(site, [condition, search]));
}

/** Returns the calls that would turn this value into a plausible time. `factor` is `field`, in brackets if needed. */
export function timeForms(field: string, value: TermValue | undefined, factor = field): string[] {
  if (isNumber(value)) {
    const unit = likelyUnitOf(value);
    if (unit !== undefined) return [`timestamp(${field}, "${unit}")`];
    const mayBeDays = typeof value === 'bigint' && value > -DAYS_MAX && value < DAYS_MAX && !isNoTime(value);
    return mayBeDays ? [`timestamp(${factor} * 86400)`] : [];
  }
  if (typeof value !== 'string') return [];
  if (parseTime(value) !== undefined) return [`timestamp(${field})`];
  if (parseTime(`${value}Z`) !== undefined) return [`timestamp(${field}, "UTC")`];
  if (parseTime(`${value}T00:00:00Z`) !== undefined) return [`timestamp(${field} + "T00:00:00Z")`];
  const to = value.includes('.') ? 'double' : 'int';
  return timeForms(`${to}(${field})`, convert(to, value));
}

/** Words the advice with caution if it treats the value as days since 1970, because most small numbers aren't. */
function verbFor(form: string): string {
  return form.includes(' * 86400)') ? 'if it counts days, write' : 'write';
}

export function likelyUnitOf(count: bigint | number): string | undefined {
  return ['s', 'ms', 'us', 'ns'].find((unit) => isLikelyTime(timeOfCount(count, unit)));
}

/** Producers write 0 or -1 where they have no time, in any unit. */
export function isNoTime(value: TermValue): boolean {
  return value === 0n || value === -1n;
}

export function convert(to: 'int' | 'double', text: string): TermValue | undefined {
  return applyCall(createCall(calleeNamed(to)!, 1), [text], () => {});
}

/** True from 1980 to 2200. The units are a thousand apart, so a count is such a time in at most one of them. */
export function isLikelyTime(value: TermValue | undefined): boolean {
  return isNanos(value) && secondsOf(value.nanos) >= 315_532_800n && secondsOf(value.nanos) < 7_258_118_400n;
}

/** Puts the node's condition into loops, in which the node is `field`. `a != 1` means that no element is 1. */
function inList(site: Site, field: string, loops: readonly string[]): Fix[] {
  const { start, end } = site.condition;
  const isNotEqual = site.condition.kind === 'call' && site.condition.name === '!=';
  const openings = isNotEqual ? loops.map((one) => one.replace(/exists(?=\(\w+, $)/, 'all')) : loops;
  const opening: Edit = [{ start, end: start }, openings.join('')];
  const condition = edited(site, opening, [site.node, field], [{ start: end, end }, ')'.repeat(loops.length)]);
  return wholeConditionFix(
    condition,
    'to look into the list (a match delivers the whole record, with its other elements), write',
  );
}

export type Edit = readonly [Pick<TextSpan, 'start' | 'end'>, string];

export function edited({ text }: Site, ...edits: Edit[]): string {
  const inOrder = edits.toSorted(([a], [b]) => a.start - b.start);
  return inOrder.reduceRight((rest, [{ start, end }, part]) => rest.slice(0, start) + part + rest.slice(end), text);
}

export function wholeConditionFix(condition: string, verb = 'write'): Fix[] {
  return fix(condition, `${verb} \`${condition}\``, condition);
}

export function fix(text: string, advice: string, condition: string, more: Partial<Fix> = {}): Fix[] {
  if (text.length > FIX_LENGTH_MAX) return [];
  return [{ text, advice, condition: condition.length > FIX_LENGTH_MAX ? undefined : condition, ...more }];
}

/** True for `a.b` and `a[0]`, but not for `a[b]`. */
export function isStep(node: CelNode): node is NodeOf<'member'> {
  return node.kind === 'member' && pathOf(node, (one) => one === node.of) !== undefined;
}

export function partsOf(field: CelNode): { owner: CelNode; path: Path } {
  let owner = field;
  while (isStep(owner)) owner = owner.of;
  return { owner, path: pathOf(field, (one) => one === owner)! };
}

/** A name for the element of a new loop, which hides nothing in the condition. */
export function freeName({ text }: Site, depth: number): string {
  const words: readonly string[] = text.match(/\w+/g) ?? [];
  return ['x', 'y', 'z'].filter((name) => !words.includes(name))[depth] ?? `element${depth}`;
}

/** A name without letter case and punctuation, so that `userId` is like `user_id`. */
export function normalizeName(name: string): string {
  return name.replaceAll(/[\s._@$-]/g, '').toLowerCase();
}

export function jsonIn(text: string): TermValue | undefined {
  const bytes = Buffer.from(text);
  const decoded = decodeJson(bytes, { maxPayloadBytes: bytes.length, maxDepth: EMBEDDED_JSON_DEPTH_MAX });
  return decoded.ok ? decoded.value : undefined;
}
