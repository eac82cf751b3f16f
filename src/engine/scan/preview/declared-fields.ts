/**
 * Adds what the sampled records' schemas declare to a `fields` reply (docs/contract/logs.md §7 "Fields"): types, enum
 * values, and fields that no record had. It looks paths up with `DescribePath`, as filter validation does.
 */
import type { DescribePath, PathShape, ShapeType } from '../../codec/schema-shape.js';
import type { Meaning } from '../../../core/record/meaning.js';
import type { Path } from '../../../core/record/path.js';
import { EXPRESSIONS } from '../../filter/dialect/dialects.js';
import type { DeclaredField, FieldsReply } from '../../../api/browse/fields.js';
import { type Counts, type FieldNode, KEYS_MAX, listFields, nameOf, pathText, PATHS_MAX } from './field-counts.js';

const { literalText } = EXPRESSIONS.writing!;

/** Enough for all countries or currencies. */
const ENUM_VALUES_MAX = 512;
/** Limits the characters of all enum values and schema-only paths, which are copied between threads in every slice. */
const TEXT_MAX = 256 * 1024;
/** How many levels to list below the deepest field that a record had. A recursive type would otherwise never end. */
const UNSEEN_DEPTH_MAX = 3;

const TYPE_NAMES: Partial<Record<ShapeType, string>> = { integer: 'int', array: 'list', object: 'map' };

/** For each logical type (`Meaning`): the plain type that stores it, and the type name to report instead. */
const LOGICAL_TYPES: Partial<Record<Meaning['kind'], readonly [ShapeType, string]>> = {
  decimal: ['array', 'decimal'],
  time: ['integer', 'timestamp'],
  span: ['integer', 'duration'],
  clock: ['integer', 'duration'],
  enum: ['integer', 'enum'],
  uuid: ['array', 'uuid'],
  Decimal: ['object', 'decimal'],
  Timestamp: ['object', 'timestamp'],
  Duration: ['object', 'duration'],
};

export interface Declarations {
  /** By {@link nameOf}. */
  readonly fields: Map<string, DeclaredField>;
  textLength: number;
}

/** Records what one schema declares for the counted paths under the root `owner` (such as `payload`), and near them. */
export function declare(counts: Counts, declared: Declarations, owner: string, describe: DescribePath): void {
  const queue: { path: Path; node: FieldNode | undefined; unseenDepth: number }[] = [
    { path: [], node: counts.roots.get(owner), unseenDepth: 0 },
  ];
  // Breadth first, so that one deeply nested type can't use up the limit on paths before its siblings are listed.
  for (const { path, node, unseenDepth } of queue) {
    const shape = describe(path);
    if (shape.kind !== 'value') continue;
    const name = nameOf(owner, path);
    if (!declared.fields.has(name)) {
      if (node === undefined && (declared.fields.size >= counts.paths + PATHS_MAX || declared.textLength >= TEXT_MAX))
        continue;
      declared.fields.set(name, { path: pathText(owner, path), schema_types: [] });
      declared.textLength += node ? 0 : name.length;
    }
    const types = merge(declared, declared.fields.get(name)!, shape);
    const steps = new Set(node?.children.keys());
    if (unseenDepth < UNSEEN_DEPTH_MAX && types.includes('list')) steps.add(0);
    if (unseenDepth < UNSEEN_DEPTH_MAX && types.includes('map')) {
      // No field has an empty name, so this lookup fails, and its result lists the field names that do exist.
      const inner = describe([...path, '']);
      if (inner.kind === 'closed-missing') for (const key of inner.candidates.slice(0, KEYS_MAX)) steps.add(key);
    }
    for (const step of steps) {
      const child = node?.children.get(step);
      if (child === undefined && queue.length >= counts.paths + PATHS_MAX) continue;
      queue.push({ path: [...path, step], node: child, unseenDepth: child ? 0 : unseenDepth + 1 });
    }
  }
}

/** Adds one schema's types and enum values to those of the others. Returns its types. */
function merge(declared: Declarations, field: DeclaredField, shape: PathShape & { kind: 'value' }): string[] {
  const { meanings = [], symbols, defaultValue } = shape;
  const meant = new Map(meanings.map(({ kind }) => LOGICAL_TYPES[kind]).filter((one) => one !== undefined));
  if (symbols !== undefined) meant.set('string', 'enum');
  const types = Array.from(shape.types, (type) => meant.get(type) ?? TYPE_NAMES[type] ?? type);
  field.schema_types = [...new Set([...field.schema_types, ...types])];
  if (shape.isFloat32) field.is_float32 = true;
  if (defaultValue !== undefined) {
    const names = meanings.flatMap((meaning) => meaning.symbols?.get(Number(defaultValue))?.names ?? []);
    const added = [defaultValue, ...names].map(literalText).filter((text) => !field.default_values?.includes(text));
    (field.default_values ??= []).push(...added);
    declared.textLength += added.join('').length;
  }
  const ofProtobuf = meanings.flatMap((meaning) =>
    [...(meaning.symbols?.values() ?? [])].map(({ names }) => names[0]!),
  );
  for (const name of [...(symbols ?? []), ...ofProtobuf]) {
    const value = literalText(name);
    const values = (field.enum_values ??= []);
    if (values.includes(value)) continue;
    if (values.length === ENUM_VALUES_MAX || declared.textLength + value.length > TEXT_MAX) {
      field.has_more_enum_values = true;
      break;
    }
    values.push(value);
    declared.textLength += value.length;
  }
  return types;
}

export function withDeclarations(
  counts: Counts,
  declared: Declarations,
): Pick<FieldsReply, 'fields' | 'declared_fields'> {
  const counted = listFields(counts);
  const others = [...declared.fields].filter(([name]) => !counted.has(name) && !counts.roots.has(name));
  return {
    fields: Array.from(counted, ([name, field]) => ({ ...field, ...declared.fields.get(name), path: field.path })),
    ...(others.length > 0 && { declared_fields: others.map(([, field]) => field) }),
  };
}
