/**
 * Adds what the schemas of a sample declare to its fields (docs/contract/logs.md §7 "Fields"): types, the values of
 * enums, and the fields that no record had. It asks a schema the same questions as the check of a filter does.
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
/** The characters of all enum values and unseen paths. Like the counts, they travel with every slice. */
const TEXT_MAX = 256 * 1024;
/** The levels below the last field that a record had. A recursive type has no end. */
const UNSEEN_DEPTH_MAX = 3;

const TYPE_NAMES: Partial<Record<ShapeType, string>> = { integer: 'int', array: 'list', object: 'map' };

/** For a kind of meaning: the plain type that it stands in for, and its name. */
const MEANT_TYPES: Partial<Record<Meaning['kind'], readonly [ShapeType, string]>> = {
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

/** Notes what one schema says about the counted paths of `owner`, and about their neighbours. */
export function declare(counts: Counts, declared: Declarations, owner: string, describe: DescribePath): void {
  const queue: { path: Path; node: FieldNode | undefined; unseenDepth: number }[] = [
    { path: [], node: counts.roots.get(owner), unseenDepth: 0 },
  ];
  // Level by level, so that a deep type can't use up the room of its neighbours.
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
      // No field has an empty name, so the schema answers with the names that there are.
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
  const { meanings = [], symbols } = shape;
  const meant = new Map(meanings.map(({ kind }) => MEANT_TYPES[kind]).filter((one) => one !== undefined));
  if (symbols !== undefined) meant.set('string', 'enum');
  const types = Array.from(shape.types, (type) => meant.get(type) ?? TYPE_NAMES[type] ?? type);
  field.schema_types = [...new Set([...field.schema_types, ...types])];
  if (shape.isFloat32) field.is_float32 = true;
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
