/**
 * Describes which values a writer schema allows at a path, if any. Filters are checked against this before any payload
 * is read (docs/contract/codecs.md §2, and `validate` in docs/contract/scan-protocol.md §2).
 */
import type { Meaning } from '../../core/record/meaning.js';
import type { Path } from '../../core/record/path.js';

/** Returns what one schema allows at a path, as `cel` reads it. */
export type DescribePath = (path: Path) => PathShape;

/** A type in the common value model (docs/contract/codecs.md §2). `bytes` and `fixed` are arrays. */
export type ShapeType = 'null' | 'bool' | 'integer' | 'double' | 'string' | 'array' | 'object';

/**
 * The values that a schema allows at a path. `isNeverMissing` is set only for `cel`, and means that every record has a
 * value there, possibly null. If the path includes an array index, it means that every element has the value.
 */
export type PathShape =
  /**
   * The path can never exist, because the schema has no `path[step]` at that point. `candidates` lists the keys that do
   * exist there. It is empty for a scalar or an array.
   */
  | { readonly kind: 'closed-missing'; readonly step: number; readonly candidates: readonly string[] }
  /** The schema doesn't restrict the value. */
  | { readonly kind: 'open'; readonly isNeverMissing?: true }
  /**
   * The value has one of these types (never an empty set). It may be missing if it is optional or an array is too
   * short.
   */
  | {
      readonly kind: 'value';
      readonly types: ReadonlySet<ShapeType>;
      /** The logical types, such as decimal, that the value may have in `cel` (docs/contract/typed-values.md). */
      readonly meanings?: readonly Meaning[];
      /** Set only for `cel`: every text that the value can be, if Avro enums are its only texts. */
      readonly symbols?: readonly string[];
      /** Set only for `cel`: the value may be a floating-point number with 32 bits. */
      readonly isFloat32?: true;
      /** Set only for `cel`: the integer or string that an unset Protobuf field reads as. */
      readonly defaultValue?: bigint | string;
      readonly isNeverMissing?: true;
    };
