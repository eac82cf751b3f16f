/**
 * Finds the types that a Protobuf schema allows at a path (see `schema-shape.ts`). A message has only its declared
 * fields, while anything under a map key is `open`. Only repeated fields and bytes can be indexed.
 */
import type { Path } from '../../core/record/path.js';
import type { PathShape, ShapeType } from '../schema-shape.js';
import type { ProtobufField, ProtobufMessage } from './message.js';
import type { ProtobufSchema } from './schema.js';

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

/** Returns the types allowed at `path`. */
export function describePath(schema: ProtobufSchema, path: Path): PathShape {
  let message: ProtobufMessage | null = schema.root;
  /** The field that the path has reached, or null at the root. */
  let field: ProtobufField | null = null;
  /** True if the path has reached a single element of a repeated field. */
  let isElement = false;
  for (const [step, key] of path.entries()) {
    if (field?.shape === 'map') return typeof key === 'string' ? { kind: 'open' } : missing(step);
    if (field?.shape === 'repeated' && !isElement) {
      if (typeof key !== 'number') return missing(step);
      isElement = true;
      message = field.message;
      continue;
    }
    if (message !== null) {
      const found: ProtobufField | undefined = message.fields.find(({ name }) => name === key);
      if (found === undefined) return { kind: 'closed-missing', step, candidates: message.fields.map(nameOf) };
      field = found;
      isElement = false;
      message = found.shape === 'singular' ? found.message : null;
      continue;
    }
    if (field?.type !== 'bytes' || typeof key !== 'number') return missing(step);
    return step === path.length - 1 ? oneType('integer') : missing(step + 1);
  }
  if (field === null || field.shape === 'map') return oneType('object');
  return oneType(field.shape === 'repeated' && !isElement ? 'array' : SHAPE_TYPES[field.type]);
}

function nameOf({ name }: ProtobufField): string {
  return name;
}

/** The result for a step into a value that has no keys to suggest. */
function missing(step: number): PathShape {
  return { kind: 'closed-missing', step, candidates: [] };
}

function oneType(type: ShapeType): PathShape {
  return { kind: 'value', types: new Set([type]) };
}
