/**
 * The syntax tree of a `laser` filter, with the source location of every part for refusals to point at.
 *
 * It keeps the details that the canonical text needs: `int` versus `long`, the order of children, and the text of
 * paths. `parse.ts` builds it, `validate.ts` checks it, and `canonical.ts` and `lower.ts` read it.
 */
import type { CodecName } from '../../../../core/codecs.js';
import type { Path } from '../../../../core/record/path.js';
import type { JsonLocation } from '../filter-reader.js';
import type { Coercion, CompareOp, FaultPolicy, RecordPolicy, TextKind } from '../../ir.js';

/** The versions of the document and of the evaluator that this dialect reads. */
export const LASER_VERSION = 1;
export const LASER_EVALUATOR_VERSION = 1;

/** A checked scalar literal: `int` fits 32 bits, `long` fits 64, a double is finite, and a string is valid Unicode. */
export type ScalarLiteral = { readonly spot: JsonLocation } & (
  | { readonly kind: 'null' }
  | { readonly kind: 'boolean'; readonly value: boolean }
  | { readonly kind: 'int' | 'long'; readonly value: bigint }
  | { readonly kind: 'double'; readonly value: number }
  | { readonly kind: 'string'; readonly value: string }
);

export interface ListLiteral {
  readonly kind: 'list';
  readonly spot: JsonLocation;
  readonly items: readonly ScalarLiteral[];
}

export type LaserLiteral = ScalarLiteral | ListLiteral;

/** A parsed path and its text, which is also its canonical form. */
export interface PathRef {
  readonly text: string;
  readonly path: Path;
}

/** An operator and its literal, as `pred`, `pred_as` and `header` hold them. */
export interface Comparison {
  readonly op: CompareOp;
  readonly opSpot: JsonLocation;
  readonly value: LaserLiteral;
}

/** A text match, as `text` and `header_text` hold it. */
export interface TextMatch {
  readonly kind: TextKind;
  readonly pattern: string;
  readonly patternSpot: JsonLocation;
  readonly caseInsensitive: boolean;
}

export type ParsedLaserNode = { readonly spot: JsonLocation } & (
  | { readonly node: 'all' | 'any'; readonly children: readonly ParsedLaserNode[] }
  | { readonly node: 'not'; readonly child: ParsedLaserNode }
  | { readonly node: 'pred'; readonly field: PathRef; readonly comparison: Comparison }
  | {
      readonly node: 'pred_as';
      readonly field: PathRef;
      readonly comparison: Comparison;
      readonly coercion: Coercion;
    }
  | { readonly node: 'present' | 'absent'; readonly field: PathRef }
  | { readonly node: 'header'; readonly key: string; readonly comparison: Comparison }
  | { readonly node: 'text'; readonly field: PathRef; readonly match: TextMatch }
  | { readonly node: 'header_text'; readonly key: string; readonly match: TextMatch }
);

export type LeafNode = Exclude<ParsedLaserNode, { readonly node: 'all' | 'any' | 'not' }>;

/** A whole document. `v` and `evaluator_version` are both 1, or it would have been refused. */
export interface LaserFilter {
  readonly expr: ParsedLaserNode;
  readonly codec: CodecName;
  readonly codecSpot: JsonLocation;
  readonly faultPolicy: FaultPolicy;
  readonly foreignPolicy: RecordPolicy;
  readonly mismatchPolicy: RecordPolicy;
  /** Strictly ascending u32. */
  readonly schemaRefs: readonly number[];
  /** The location of `schema_refs`, or of the document if that member is omitted. */
  readonly schemaRefsSpot: JsonLocation;
  /** The stream whose schema registry has the ids. */
  readonly schemaStream?: string;
}

export function isLeaf(node: ParsedLaserNode): node is LeafNode {
  return node.node !== 'all' && node.node !== 'any' && node.node !== 'not';
}
