/**
 * Writes the canonical text of a `laser` filter, from which its digest is computed (docs/contract/laser-filter.md §1).
 *
 * The text is compact, with members in the contract's order. `fault_policy` is always written, the other policies only
 * if `pass`, `schema_refs` only if not empty, and `case_insensitive` only if true. Nothing is simplified, so equivalent
 * filters with different structure keep different texts. The builder also uses this file in browsers.
 */
import type { CodecName } from '../../../../core/codecs.js';
import type { Coercion, CompareOp, FaultPolicy, RecordPolicy, TextKind } from '../../ir.js';
import { LASER_EVALUATOR_VERSION, LASER_VERSION } from './tree.js';

// The `Written…` types have just enough to write a filter's text. Both the parser and the builder produce them.

export type WrittenScalar =
  | { readonly kind: 'null' }
  | { readonly kind: 'boolean'; readonly value: boolean }
  | { readonly kind: 'int' | 'long'; readonly value: bigint }
  | { readonly kind: 'double'; readonly value: number }
  | { readonly kind: 'string'; readonly value: string };

export interface WrittenList {
  readonly kind: 'list';
  readonly items: readonly WrittenScalar[];
}

export interface WrittenComparison {
  readonly op: CompareOp;
  readonly value: WrittenScalar | WrittenList;
}

export interface WrittenMatch {
  readonly kind: TextKind;
  readonly pattern: string;
  readonly caseInsensitive: boolean;
}

/** A path in its text form. */
export interface WrittenPath {
  readonly text: string;
}

export type WrittenNode =
  | { readonly node: 'all' | 'any'; readonly children: readonly WrittenNode[] }
  | { readonly node: 'not'; readonly child: WrittenNode }
  | { readonly node: 'pred'; readonly field: WrittenPath; readonly comparison: WrittenComparison }
  | {
      readonly node: 'pred_as';
      readonly field: WrittenPath;
      readonly comparison: WrittenComparison;
      readonly coercion: Coercion;
    }
  | { readonly node: 'present' | 'absent'; readonly field: WrittenPath }
  | { readonly node: 'header'; readonly key: string; readonly comparison: WrittenComparison }
  | { readonly node: 'text'; readonly field: WrittenPath; readonly match: WrittenMatch }
  | { readonly node: 'header_text'; readonly key: string; readonly match: WrittenMatch };

export interface WrittenFilter {
  readonly expr: WrittenNode;
  readonly codec: CodecName;
  readonly faultPolicy: FaultPolicy;
  readonly foreignPolicy: RecordPolicy;
  readonly mismatchPolicy: RecordPolicy;
  readonly schemaRefs: readonly number[];
  readonly schemaStream?: string | undefined;
}

/** Returns the canonical text. Parsing and writing it again gives the same text. */
export function canonicalText(filter: WrittenFilter): string {
  const members = [
    `"v":${LASER_VERSION}`,
    `"evaluator_version":${LASER_EVALUATOR_VERSION}`,
    `"expr":${nodeText(filter.expr)}`,
    `"codec":${quoted(filter.codec)}`,
    `"fault_policy":${quoted(filter.faultPolicy)}`,
  ];
  if (filter.foreignPolicy === 'pass') members.push('"foreign_policy":"pass"');
  if (filter.mismatchPolicy === 'pass') members.push('"mismatch_policy":"pass"');
  if (filter.schemaRefs.length > 0) members.push(`"schema_refs":[${filter.schemaRefs.join(',')}]`);
  if (filter.schemaStream !== undefined) members.push(`"schema_stream":${quoted(filter.schemaStream)}`);
  return `{${members.join(',')}}`;
}

/**
 * A finite double as the canonical text writes it: the shortest digits that read back, always with a decimal point or
 * an exponent (`1.0`, `-0.0`), and an exponent from 1e16 up and below 1e-5 (`1e+16`, `1e-6`, `0.00001`).
 */
export function doubleText(value: number): string {
  if (Object.is(value, -0)) return '-0.0';
  const magnitude = Math.abs(value);
  if (magnitude !== 0 && (magnitude >= 1e16 || magnitude < 1e-5)) return value.toExponential();
  const text = String(value);
  return text.includes('.') ? text : `${text}.0`;
}

/** Returns the canonical text of a node. Nodes with the same text are equivalent. */
export function nodeText(node: WrittenNode): string {
  switch (node.node) {
    case 'all':
    case 'any':
      return `{"${node.node}":[${node.children.map(nodeText).join(',')}]}`;
    case 'not':
      return `{"not":${nodeText(node.child)}}`;
    case 'pred':
      return `{"pred":${predicateText(node.field.text, node.comparison)}}`;
    case 'pred_as': {
      const { coercion } = node;
      const format = coercion.kind === 'timestamp' ? `,"format":${quoted(coercion.format)}` : '';
      const coerce = `{"kind":${quoted(coercion.kind)}${format}}`;
      return `{"pred_as":{"pred":${predicateText(node.field.text, node.comparison)},"coerce":${coerce}}}`;
    }
    case 'present':
    case 'absent':
      return `{"${node.node}":${quoted(node.field.text)}}`;
    case 'header':
      return `{"header":{"key":${quoted(node.key)},${comparisonText(node.comparison)}}}`;
    case 'text':
      return `{"text":${matchText(node.field.text, node.match)}}`;
    case 'header_text':
      return `{"header_text":${matchText(node.key, node.match)}}`;
  }
}

function predicateText(field: string, comparison: WrittenComparison): string {
  return `{"field":${quoted(field)},${comparisonText(comparison)}}`;
}

function comparisonText({ op, value }: WrittenComparison): string {
  return `"op":${quoted(op)},"value":${literalText(value)}`;
}

function matchText(field: string, { kind, pattern, caseInsensitive }: WrittenMatch): string {
  const flag = caseInsensitive ? ',"case_insensitive":true' : '';
  return `{"field":${quoted(field)},"kind":${quoted(kind)},"pattern":${quoted(pattern)}${flag}}`;
}

function literalText(literal: WrittenScalar | WrittenList): string {
  switch (literal.kind) {
    case 'null':
      return '{"kind":"null"}';
    case 'list':
      return `{"kind":"list","value":[${literal.items.map(literalText).join(',')}]}`;
    case 'double':
      return `{"kind":"double","value":${doubleText(literal.value)}}`;
    case 'string':
      return `{"kind":"string","value":${quoted(literal.value)}}`;
    default:
      return `{"kind":"${literal.kind}","value":${literal.value}}`;
  }
}

/**
 * Quotes a string. For text without unpaired surrogates, `JSON.stringify` escapes exactly as
 * docs/contract/laser-filter.md §1 requires.
 */
export function quoted(text: string): string {
  return JSON.stringify(text);
}
