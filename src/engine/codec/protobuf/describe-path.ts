/**
 * Finds the types that a Protobuf schema allows at a path (see `schema-shape.ts`). A message has only its declared
 * fields, while anything under a map key is `open`. A number indexes a repeated field or bytes. For `cel`, a number
 * is also a key of a map with integer keys.
 */
import type { Path } from '../../../core/record/path.js';
import type { PathShape, ShapeType } from '../schema-shape.js';
import { defaultOf } from './defaults.js';
import { isNullable, meaningOfField, meaningOfMessage, storedPathOf } from './meanings.js';
import type { ProtobufField, ProtobufMessage } from './message.js';
import type { ProtobufSchema } from './schema.js';
import { withMaps } from './written-maps.js';

/** The value type of each field type. */
const SHAPE_TYPES: Readonly<Record<ProtobufField['type'], ShapeType>> = {
  double: 'double',
  float: 'double',
  int64: 'integer',
  uint64: 'integer',
  int32: 'integer',
  fixed64: 'integer',
  fixed32: 'integer',
  bool: 'bool',
  string: 'string',
  message: 'object',
  bytes: 'array',
  uint32: 'integer',
  enum: 'integer',
  sfixed32: 'integer',
  sfixed64: 'integer',
  sint32: 'integer',
  sint64: 'integer',
};

/** Returns the types allowed at `path`. With `isTyped`, a wrapper has the type of what it stands for. */
export function describePath(schema: ProtobufSchema, path: Path, isTyped: boolean = false): PathShape {
  if (!isTyped) return describeFrom(schema.root, path, false);
  const indexed = path.filter(
    (step, at): step is string => typeof step === 'string' && typeof path[at + 1] === 'number',
  );
  const { root } = withMaps(schema, indexed);
  const steps = storedPathOf(root, path);
  const shape = describeFrom(root, steps, true);
  // `storedPathOf` inserts steps only before the missing one, so subtract them all to get its index in `path`.
  return shape.kind === 'closed-missing' ? { ...shape, step: shape.step - (steps.length - path.length) } : shape;
}

function describeFrom(root: ProtobufMessage, path: Path, isTyped: boolean): PathShape {
  let message: ProtobufMessage | null = root;
  /** The field that the path has reached, or null at the root. */
  let field: ProtobufField | null = null;
  /** True if the path has reached a single element of a repeated field. */
  let isElement = false;
  let isNeverMissing = true;
  for (const [step, key] of path.entries()) {
    if (field?.shape === 'map')
      return typeof key === 'string' || (isTyped && hasIntegerKeys(field)) ? { kind: 'open' } : missing(step);
    if (field?.shape === 'repeated' && !isElement) {
      if (typeof key !== 'number') return missing(step);
      isElement = true;
      isNeverMissing = true;
      message = field.message;
      continue;
    }
    // An `Any` may hold any message.
    if (isTyped && message?.anyTypes !== undefined && key !== 'type_url') return { kind: 'open' };
    if (message !== null) {
      const found: ProtobufField | undefined = message.fields.find(({ name }) => name === key);
      if (found === undefined) return { kind: 'closed-missing', step, candidates: message.fields.map(nameOf) };
      field = found;
      isNeverMissing &&= found.presence !== 'explicit' || (step === path.length - 1 && isNullable(found));
      isElement = false;
      message = found.shape === 'singular' ? found.message : null;
      continue;
    }
    if (field?.type !== 'bytes' || typeof key !== 'number') return missing(step);
    return step === path.length - 1 ? oneType('integer') : missing(step + 1);
  }
  const presence = isNeverMissing && { isNeverMissing };
  if (isTyped && message?.anyTypes !== undefined) return { kind: 'open' };
  if (isTyped && message !== null && meaningOfMessage(message)?.kind === 'wrapper') {
    if (message.fields.length > 1) return { kind: 'open', ...presence };
    const inner = message.fields[0]!;
    return { ...oneType(typeOf(inner, false)), ...presence, ...(inner.type === 'float' && { isFloat32: true }) };
  }
  if (field === null) return oneType('object');
  const types = new Set([typeOf(field, isElement)]);
  if (!isTyped) return { kind: 'value', types };
  const meaning = field.shape === 'singular' || isElement ? meaningOfField(field) : undefined;
  const defaultValue = field.type === 'message' ? undefined : defaultOf(field);
  return {
    kind: 'value',
    types,
    ...presence,
    ...((typeof defaultValue === 'bigint' || typeof defaultValue === 'string') && { defaultValue }),
    meanings: meaning ? [meaning] : [],
    ...(field.type === 'float' && { isFloat32: true }),
  };
}

function hasIntegerKeys(map: ProtobufField): boolean {
  return SHAPE_TYPES[map.message!.byNumber.get(1)!.type] === 'integer';
}

function typeOf({ shape, type }: ProtobufField, isElement: boolean): ShapeType {
  return shape === 'map' ? 'object' : shape === 'repeated' && !isElement ? 'array' : SHAPE_TYPES[type];
}

function nameOf({ name }: ProtobufField): string {
  return name;
}

/** The result for a step into a value that has no keys to suggest. */
function missing(step: number): PathShape {
  return { kind: 'closed-missing', step, candidates: [] };
}

function oneType(type: ShapeType): PathShape & { readonly kind: 'value' } {
  return { kind: 'value', types: new Set([type]) };
}
