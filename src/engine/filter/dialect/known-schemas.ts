/** The interface through which filter compilers query writer schemas. This folder knows no schema format itself. */
import type { PathShape } from '../../codec/schema-shape.js';
import type { SchemaCodec } from '../../../core/codecs.js';
import type { Path } from '../../../core/record/path.js';

/** A schema, as filters see it. */
export interface KnownSchema {
  /** The codec that the schema belongs to. */
  readonly family: SchemaCodec;
  /** True if it has an `ENCRYPT` rule. */
  readonly isEncrypted?: boolean;
  /** Returns what a payload of this schema can contain at a path. `isTyped`: see `DecoderLimits` (logical types). */
  describe(path: Path, isTyped?: boolean): PathShape;
  /** Protobuf only: true if the path exists in any message type that a payload's message indexes can select. */
  hasInSomeMessage?(path: Path, isTyped?: boolean): boolean;
}

/** The schemas that a filter may refer to. */
export interface KnownSchemas {
  /** Returns the schema with this id, or undefined. Throws a `Refusal` if the schema doesn't compile. */
  find(id: number): KnownSchema | undefined;
  /** True if an unknown id only causes a warning, because no records will be read with the filter. */
  readonly mayLack: boolean;
  /** The latest schema of the topic. A filter that lists no schemas gets warnings from it, but is never refused. */
  readonly latest?: { readonly id: number; readonly schema: KnownSchema } | undefined;
}
