/** Lists the fields that a filter tests or hides. It reads the IR, so it serves every language. */
import { forEachLeaf, type Leaf, type Literal, type ValueSource } from '../../../engine/filter/ir.js';
import { type ExpressionLeaf, operandsOf, type Term, type TermInput } from '../../../engine/filter/term.js';
import type { ScanCompiler } from '../../../engine/scan/compile/compile.js';
import { formatFieldPath } from './decoded-record.js';
import type { FilterFields, FilterFieldsTask, RecordFieldPath, TestedField, ValueType } from './drift-task.js';

/**
 * One mention of a field in a filter: its path, and the types that the test expects. `has` means a test for presence,
 * and `type` a test of its type. For `isKind`, see {@link TestedField}.
 */
type Use = readonly [
  place: RecordFieldPath | undefined,
  types: readonly ValueType[] | 'has' | 'type' | undefined,
  isKind?: boolean,
];

const LITERAL_TYPES: Readonly<Record<Literal['kind'], readonly ValueType[]>> = {
  null: [],
  boolean: ['a boolean'],
  integer: ['a number'],
  double: ['a number'],
  string: ['text'],
  array: ['a list'],
  object: ['an object'],
};

const EQUALITIES: readonly string[] = ['eq', 'ne', 'in'];
const CONVERSIONS: readonly string[] = ['int', 'uint', 'double', 'decimal', 'string'];
const CONVERTED: readonly ValueType[] = ['a number', 'text'];

export function filterFields(compiler: ScanCompiler, task: FilterFieldsTask): FilterFields {
  const { filter, schemas, tenantCondition } = task;
  const { root, codec, schemaRefs, readerSchema } = compiler.compileText(
    filter,
    compiler.schemaCache.seenBy(schemas),
  ).lowered;
  const uses: Use[] = [];
  forEachLeaf(root, (leaf) => uses.push(...usesIn(leaf)));
  const byPath = new Map<string, { place: RecordFieldPath; all: Use[1][]; isKind: boolean }>();
  for (const [place = [], use, isKind = false] of uses) {
    const key = JSON.stringify(place);
    if (!byPath.has(key)) byPath.set(key, { place, all: [], isKind });
    byPath.get(key)!.isKind ||= isKind;
    byPath.get(key)!.all.push(use);
  }
  const tested = [...byPath.values()].map(({ place, all, isKind }): TestedField => {
    const named = [...new Set(all.flatMap((use) => (typeof use === 'object' ? use : [])))].sort();
    const types = all.includes('type') ? [] : all.includes(undefined) ? undefined : named;
    return { place, types, isOptional: all.includes('has'), isKind };
  });
  const hidden = [...(filter.hide ?? []), ...(filter.hash ?? [])].map((path) => ({ hidden: path }));
  const tenantAt = tested.find(({ place }) => tenantCondition?.startsWith(`${formatFieldPath(place)} ==`))?.place;
  return {
    reading: JSON.stringify([filter.dialect, codec, schemaRefs, readerSchema]),
    fields: [...tested.filter(({ place }) => place.length > 1), ...hidden].map((field) => ({ ...field, tenantAt })),
  };
}

function usesIn(leaf: Leaf): Use[] {
  if (leaf.node === 'expression') return usesInTerm(leaf, leaf.term, []);
  const place = fieldPathOf(leaf.source);
  if (leaf.node === 'presence') return [[place, 'has']];
  if (leaf.node === 'text') return [[place, ['text'], leaf.kind === 'equals']];
  if (leaf.node === 'coerce' && leaf.coercion.kind === 'number') return [[place, CONVERTED]];
  if (leaf.node !== 'compare' || leaf.op === 'contains') return [[place, undefined]];
  return [[place, leaf.literals.flatMap(({ kind }) => LITERAL_TYPES[kind]), EQUALITIES.includes(leaf.op)]];
}

/** `elements` has the field path that each loop's variable stands for, by the loop's nesting level. */
function usesInTerm(leaf: ExpressionLeaf, term: Term, elements: readonly (RecordFieldPath | undefined)[]): Use[] {
  const below = (outer: Term, step: RecordFieldPath[number]): RecordFieldPath | undefined => {
    const place = pathOfTerm(outer);
    return place && [...place, step];
  };
  const pathOfTerm = (one: Term): RecordFieldPath | undefined => {
    if (one.term === 'input') return fieldPathOf(leaf.inputs[one.index]!);
    if (one.term === 'variable') return elements[one.level];
    if (one.term === 'call') return one.callee.name === 'json' ? below(one.args[0]!, null) : undefined;
    const key = one.term === 'member' && one.key.term === 'constant' && one.key.value;
    return one.term === 'member' && typeof key === 'string' ? below(one.of, key) : undefined;
  };
  if (term.term === 'present') return [[fieldPathOf(leaf.inputs[term.index]!), 'has']];
  if (term.term === 'has') return [[below(term.of, term.key), 'has']];
  if (term.term === 'in' && term.item.term === 'constant' && typeof term.item.value === 'string')
    return [...usesInTerm(leaf, term.of, elements), [below(term.of, term.item.value), 'has']];
  const own = pathOfTerm(term);
  if (own !== undefined) return [[own, undefined]];
  const argument = term.term === 'call' && term.args[0] && pathOfTerm(term.args[0]);
  if (argument && term.callee.name === 'type') return [[argument, 'type']];
  if (argument && CONVERSIONS.includes(term.callee.name)) return [[argument, CONVERTED]];
  const operands = operandsOf(term);
  const isEquality = term.term === 'among' || (term.term === 'relation' && EQUALITIES.includes(term.op));
  const variables = operands.filter((operand) => operand.term !== 'constant');
  const compared = isEquality && variables.length === 1 && pathOfTerm(variables[0]!);
  if (compared) return [[compared, undefined, true]];
  const inner = [...elements];
  if (term.term === 'quantify' || term.term === 'collect') inner[term.level] = below(term.of, 0);
  return operands.flatMap((operand) => usesInTerm(leaf, operand, inner));
}

function fieldPathOf(source: ValueSource | TermInput): RecordFieldPath | undefined {
  if (source.from === 'payload' || source.from === 'within') return ['payload', ...source.path];
  if (source.from === 'header') return ['headers', source.key];
  return source.from === 'key' ? ['key', ...source.keyPath] : undefined;
}
