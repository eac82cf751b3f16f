/** The interface through which filter compilers query writer schemas. This folder knows no schema format itself. */
import type { PathShape } from '../../codec/schema-shape.js';
import type { SchemaCodec } from '../../core/codecs.js';
import type { Path } from '../../core/record/path.js';

/** A schema, as filters see it. */
export interface KnownSchema {
  /** The codec that the schema belongs to. */
  readonly family: SchemaCodec;
  /** Returns what a payload of this schema can contain at a path. */
  describe(path: Path): PathShape;
  /** True if a payload's prefix can name a Protobuf message of the schema's file that has the path. */
  hasInSomeMessage?(path: Path): boolean;
}

/** The schemas that a filter may refer to. */
export interface KnownSchemas {
  /** Returns the schema with this id, or undefined. Throws a `Refusal` if the schema doesn't compile. */
  find(id: number): KnownSchema | undefined;
  /** True if an unknown id only causes a warning, because no records will be read with the filter. */
  readonly mayLack: boolean;
}
