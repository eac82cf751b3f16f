/** Random definitions of views, small edits of them, and records whose fields they meet often. */
import type { Wanted } from '../compare.js';
import { avroSource } from '../filter/schema-verdicts.js';
import type { KafkaRecordInput } from '../kafka/kafka-writer.js';
import { double, join, long, sized } from './random-typed.js';
import type { Seeded } from './seeded.js';

type Value = number | string | boolean | null;

type Test = { readonly field: string; readonly op: string; readonly values: readonly Value[] };

type Condition = Test | { readonly op: 'all' | 'any' | 'not'; readonly parts: readonly Condition[] };

export interface RandomView {
  readonly dialect: 'cel' | 'laser';
  /** Undefined for every record. */
  readonly condition: Condition | undefined;
  readonly options: Wanted;
}

const LISTS = ['keep', 'hide', 'hash'] as const;
const VALUES: readonly Value[] = [0, 1, 2, 3, 1.5, -1, 'x', 'y', 'xy', '1', true, null];
/** Records have these too, and no filter names them. */
const UNNAMED_VALUES: readonly unknown[] = [0.5, 2.5, 4, -2, '', 'xyz', false, [1], {}];
const FIELDS = ['n', 'n', 's', 's', 'e', 'size(s)', 'headers.h', 'record.key'];
const RELATIONS: Readonly<Record<string, string>> = { eq: '==', ne: '!=', lt: '<', lte: '<=', gt: '>', gte: '>=' };
const OPS = [...Object.keys(RELATIONS), 'eq', 'in', 'in', 'has', 'prefix'];
const STEPS = ['.a', '.a', '.b', '.b', '.c', '.A', '.*', '["a.b"]', '.**.b'];
const NAMES = ['a', 'a', 'b', 'b', 'c', 'A', 'd', 'a.b', 'b.c', 'A.b.c', 'a.0.b', 'd.a'];

const INNER = { type: 'record', name: 'Inner', fields: [text('a', 'c'), text('b'), text('d', 'a')] };

/** It has the id 1. Some fields have aliases, and `e` equals both a number and a name. */
export const VIEW_SCHEMA = avroSource({
  type: 'record',
  name: 'Outer',
  fields: [
    { name: 'n', type: 'double' },
    { name: 'e', type: { type: 'enum', name: 'Letter', symbols: ['x', 'y', 'xy'] } },
    { name: 'a', type: INNER, aliases: ['b'] },
    { name: 'b', type: 'Inner' },
    text('c', 'a'),
  ],
});

function text(name: string, ...aliases: string[]): object {
  return { name, type: 'string', aliases };
}

export function randomView(random: Seeded): RandomView {
  const lists = LISTS.filter(() => random.chance(0.4)).map((list) => [list, some(random, () => randomPath(random))]);
  return {
    dialect: random.chance(0.8) ? 'cel' : 'laser',
    condition: random.chance(0.3) ? undefined : randomCondition(random, 2),
    options: Object.fromEntries(lists),
  };
}

export function editedView(random: Seeded, view: RandomView): RandomView {
  const { condition, options } = view;
  const roll = random.next();
  if (roll < 0.38) return { ...view, condition: condition ? edited(random, condition) : randomCondition(random, 1) };
  if (roll < 0.41) return { ...view, dialect: view.dialect === 'cel' ? 'laser' : 'cel' };
  if (roll < 0.43) return { ...view, options: { ...options, codec: random.pick(['json', 'auto'] as const) } };
  if (roll < 0.45) return { ...view, options: { ...options, hash_context: random.pick(['', 'team']) } };
  if (roll < 0.47) return { ...view, options: { ...options, mismatch_policy: 'pass' } };
  const used = LISTS.filter((one) => options[one]?.length);
  const list = random.pick(used.length > 0 && random.chance(0.8) ? used : LISTS);
  const other = random.pick(LISTS.filter((one) => one !== list));
  const paths = options[list] ?? [];
  const [path = randomPath(random), ...rest] = random.shuffled(paths);
  const changes = random.pick([
    { [list]: [...paths, randomPath(random)] },
    { [list]: rest },
    { [list]: [...rest, path + random.pick(STEPS)] },
    { [list]: [...rest, path.replace(/(?<=.)\.[abcA*]$/, '')] },
    { [list]: [...rest, path.replace(/\b[abc]\b(?![."]*\w?")/, random.pick(['*', 'A', '**.$&']))] },
    { [list]: rest, [other]: [...(options[other] ?? []), path] },
    { hash: [...(options.hash ?? []), path] },
    { [list]: rest, keep: options.keep?.length ? options.keep : [`payload${random.pick(STEPS)}`] },
  ]);
  return { ...view, options: { ...options, ...changes } };
}

/** Returns the members of a request, which may be refused. It drops each fault, as a skip would. */
export function requestOfView({ dialect, condition, options }: RandomView): Wanted {
  const { codec, mismatch_policy, hash_context, ...lists } = options;
  const hiding = { ...lists, ...(hash_context && lists.hash?.length && { hash_context }) };
  const policies = { fault_policy: 'drop', ...(mismatch_policy && { mismatch_policy }) } as const;
  if (dialect === 'cel' || condition === undefined)
    return { filter_text: condition ? celOf(condition) : 'true', ...(codec && { codec }), ...policies, ...hiding };
  const filter = { v: 1, evaluator_version: 1, expr: laserOf(condition), codec: 'json', ...policies };
  return { dialect, filter_text: JSON.stringify(filter), ...hiding };
}

function some<T>(random: Seeded, make: () => T): T[] {
  return Array.from({ length: 1 + random.below(3) }, make);
}

function randomPath(random: Seeded): string {
  if (random.chance(0.08)) return random.pick(['record.key', 'headers.a', 'headers.*', 'headers', 'payload']);
  const root = random.pick(['payload', 'payload', 'payload', 'payload', 'record.key', 'headers']);
  return root + Array.from({ length: random.pick([1, 1, 1, 2, 2, 3]) }, () => random.pick(STEPS)).join('');
}

function randomCondition(random: Seeded, depth: number): Condition {
  if (depth === 0 || random.chance(0.35)) return randomTest(random, random.pick(FIELDS));
  const op = random.pick(['all', 'any', 'any', 'not'] as const);
  return { op, parts: Array.from({ length: op === 'not' ? 1 : 2 }, () => randomCondition(random, depth - 1)) };
}

function randomTest(random: Seeded, field: string): Test {
  const op = random.pick(field === 'size(s)' ? ['in', ...Object.keys(RELATIONS)] : OPS);
  return { field, op, values: some(random, () => randomValue(random, field, op)) };
}

/** CEL refuses a comparison whose types can't fit. */
function randomValue(random: Seeded, field: string, op: string): Value {
  if (field === 'size(s)') return random.below(4);
  if (op === 'prefix' || field.includes('.')) return random.pick(['x', 'y', 'xy']);
  return random.pick(['eq', 'ne', 'in'].includes(op) ? VALUES : VALUES.slice(0, -2));
}

function edited(random: Seeded, condition: Condition): Condition {
  const roll = random.next();
  if (roll < 0.2) {
    const parts = random.shuffled([condition, randomCondition(random, 1)]);
    return { op: random.pick(['all', 'all', 'any']), parts };
  }
  if ('parts' in condition) {
    const { op, parts } = condition;
    if (roll < 0.45) return random.pick(parts);
    if (roll < 0.55) return { op, parts: random.shuffled(parts) };
    const at = random.below(parts.length);
    return { op, parts: parts.with(at, edited(random, parts[at]!)) };
  }
  const { field, op, values } = condition;
  if (roll < 0.3) return { op: 'not', parts: [{ ...condition, op: randomTest(random, field).op }] };
  if (roll < 0.4) return { op: 'any', parts: values.map((value) => ({ field, op: 'eq', values: [value] })) };
  if (roll < 0.6) return { ...condition, values: [...values.slice(1), randomValue(random, field, op)].slice(0, 2) };
  return roll < 0.8 ? { ...condition, op: randomTest(random, field).op } : randomTest(random, field);
}

function celOf(condition: Condition): string {
  if ('parts' in condition) {
    const parts = condition.parts.map((part) => `(${celOf(part)})`);
    return condition.op === 'not' ? `!${parts[0]}` : parts.join(condition.op === 'all' ? ' && ' : ' || ');
  }
  const { field, op, values } = condition;
  if (op === 'has') return field === 'record.key' ? 'search("x")' : `has(${field})`;
  if (op === 'prefix') return `${field}.startsWith(${JSON.stringify(String(values[0]))})`;
  return op === 'in'
    ? `${field} in ${JSON.stringify(values)}`
    : `${field} ${RELATIONS[op]} ${JSON.stringify(values[0])}`;
}

function laserOf(condition: Condition): object {
  if ('parts' in condition) {
    const parts = condition.parts.map(laserOf);
    return { [condition.op]: condition.op === 'not' ? parts[0] : parts };
  }
  const { op, values } = condition;
  const field = /^\w$/.test(condition.field) ? condition.field : 's';
  if (op === 'has') return { present: field };
  const literals = values.map(laserLiteral);
  return { pred: { field, op, value: op === 'in' ? { kind: 'list', value: literals } : literals[0] } };
}

function laserLiteral(value: Value): object {
  if (value === null) return { kind: 'null' };
  if (typeof value !== 'number') return { kind: typeof value, value };
  return { kind: Number.isInteger(value) ? 'int' : 'double', value };
}

/** Finds the values that records hold beside the fields that filters read. No two of them are equal. */
export const PLANTED = /77\d{5}77/g;

export interface PlantedRecord extends KafkaRecordInput {
  /** Every text that could be hashed. */
  readonly texts: readonly string[];
}

export function plantedRecord(random: Seeded, hasAvro: boolean): PlantedRecord {
  const texts = [...VALUES, ...UNNAMED_VALUES].filter((value) => typeof value === 'string');
  let count = 10_000;
  const planted = (): number => Number(`77${(count += 1)}77`);
  const noted = (value: string): string => texts[texts.push(value) - 1]!;
  const word = (): string => noted(`v${planted()}`);
  const object = (depth: number): object =>
    Object.fromEntries(NAMES.filter(() => random.chance(0.3)).map((name) => [name, member(depth - 1)]));
  const member = (depth: number): unknown => {
    const roll = random.next();
    if (depth === 0 || roll < 0.3) return random.chance(0.1) ? planted() : word();
    return roll < 0.85 ? object(depth) : roll < 0.93 ? [member(depth)] : noted(JSON.stringify(object(depth)));
  };
  const tested = ['n', 's', 'e'].filter(() => random.chance(0.85)).map((name) => [name, testedValue(random)]);
  const json = JSON.stringify({ ...Object.fromEntries(tested), ...object(3) });
  const avro = (): Buffer =>
    join(
      0,
      0,
      0,
      0,
      1,
      double(random.below(8) / 2),
      long(random.below(3)),
      ...Array.from({ length: 7 }, () => sized(Buffer.from(word()))),
    );
  const roll = random.next();
  const headers = ['a', 'A', 'b', 'a.b'].filter(() => random.chance(0.3)).map((name) => [name, word()] as const);
  return {
    value: roll < 0.04 ? null : roll < 0.1 ? json.slice(0, -1) : hasAvro && roll < 0.5 ? avro() : json,
    key: random.pick([null, 'x', word(), noted(JSON.stringify(object(2)))]),
    headers: random.chance(0.8) ? [...headers, ['h', random.pick(['x', 'y', 'xy'])]] : headers,
    texts,
  };
}

function testedValue(random: Seeded): unknown {
  return random.chance(0.8) ? random.pick(VALUES) : random.pick(UNNAMED_VALUES);
}
