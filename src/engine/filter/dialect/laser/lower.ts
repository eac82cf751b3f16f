/**
 * Converts a `laser` syntax tree to the intermediate representation (IR) that all dialects share.
 *
 * Each leaf also gets its results for a missing, null or incomparable value. In `laser` these results are unknown, and
 * an incomparable type flags a mismatch. The exception is a comparison with null, which is never unknown
 * (docs/contract/laser-filter.md §3 "Comparison of a payload field").
 *
 * | literal | missing | explicit null | any other value |
 * |---|---|---|---|
 * | null, `eq` | match | match | no match |
 * | null, `ne` | no match | no match | match |
 * | any other | unknown | unknown | by type; not comparable: unknown, flagged |
 */
import { DEPTH_MAX, PAYLOAD_BYTES_CEILING } from '../../../../core/limits/limits.js';
import { MATCH, NO_MATCH, UNKNOWN, negate } from '../../../../core/record/truth.js';
import type { ValueLeaf, LoweredFilter, Predicate, Scalar, Undecided, ValueSource } from '../../ir.js';
import { priceTextTests } from '../../text/text-work.js';
import type { Comparison, LaserFilter, ParsedLaserNode, LeafNode, PathRef, ScalarLiteral, TextMatch } from './tree.js';

const UNDECIDED: Undecided = { missing: UNKNOWN, nullValue: UNKNOWN, incomparable: UNKNOWN, flagsMismatch: true };
const EQUALS_NULL: Undecided = { missing: MATCH, nullValue: MATCH, incomparable: NO_MATCH, flagsMismatch: false };
const DIFFERS_FROM_NULL: Undecided = {
  missing: negate(MATCH),
  nullValue: negate(MATCH),
  incomparable: negate(NO_MATCH),
  flagsMismatch: false,
};

/** The runnable form of a validated filter. */
export function lowerLaser(filter: LaserFilter, digest: string): LoweredFilter {
  const root = lowerNode(filter.expr);
  priceTextTests(root);
  return {
    digest,
    codec: filter.codec,
    faultPolicy: filter.faultPolicy,
    foreignPolicy: filter.foreignPolicy,
    mismatchPolicy: filter.mismatchPolicy,
    schemaRefs: filter.schemaRefs,
    payloadBytesMax: PAYLOAD_BYTES_CEILING,
    depthMax: DEPTH_MAX,
    heedsHeaders: true,
    root,
  };
}

/** Converts a literal to the IR, which has one integer kind for both `int` and `long`. */
export function scalarOf(literal: ScalarLiteral): Scalar {
  switch (literal.kind) {
    case 'int':
    case 'long':
      return { kind: 'integer', value: literal.value };
    case 'null':
      return { kind: 'null' };
    case 'boolean':
      return { kind: 'boolean', value: literal.value };
    case 'double':
      return { kind: 'double', value: literal.value };
    case 'string':
      return { kind: 'string', value: literal.value };
  }
}

/** Lowers a validated node and everything below it. */
export function lowerNode(node: ParsedLaserNode): Predicate {
  switch (node.node) {
    case 'all':
    case 'any':
      return { node: node.node, children: node.children.map(lowerNode) };
    case 'not':
      return { node: 'not', child: lowerNode(node.child) };
    default:
      return lowerLeaf(node);
  }
}

/** Lowers a validated leaf. */
export function lowerLeaf(node: LeafNode): ValueLeaf {
  switch (node.node) {
    case 'pred':
      return lowerComparison(payload(node.field), node.comparison);
    case 'pred_as': {
      const { op } = node.comparison;
      // `validate.ts` has already refused these two operators in `pred_as`; this check only narrows the type.
      if (op === 'contains' || op === 'prefix') throw new Error(`not a coerced operator: ${op}`);
      const literals = literalsOf(node.comparison);
      return {
        node: 'coerce',
        source: payload(node.field),
        op,
        coercion: node.coercion,
        literals,
        undecided: UNDECIDED,
      };
    }
    case 'present':
    case 'absent':
      return { node: 'presence', source: payload(node.field), wanted: node.node === 'present' };
    case 'header':
      return lowerComparison(header(node.key), node.comparison);
    case 'text':
      return lowerText(payload(node.field), node.match);
    case 'header_text':
      return lowerText(header(node.key), node.match);
  }
}

function lowerComparison(source: ValueSource, comparison: Comparison): ValueLeaf {
  const { op, value } = comparison;
  const undecided = value.kind !== 'null' ? UNDECIDED : op === 'eq' ? EQUALS_NULL : DIFFERS_FROM_NULL;
  return { node: 'compare', source, op, literals: literalsOf(comparison), numbers: 'exact', undecided };
}

function lowerText(source: ValueSource, { kind, pattern, caseInsensitive }: TextMatch): ValueLeaf {
  return { node: 'text', source, kind, pattern, caseInsensitive, undecided: UNDECIDED };
}

function literalsOf({ value }: Comparison): readonly Scalar[] {
  return value.kind === 'list' ? value.items.map(scalarOf) : [scalarOf(value)];
}

function payload({ path }: PathRef): ValueSource {
  return { from: 'payload', path };
}

function header(key: string): ValueSource {
  return { from: 'header', key };
}
