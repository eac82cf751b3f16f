/**
 * Checks the limits on a whole `laser` filter and the rules between its parts
 * (docs/contract/laser-filter.md §1 "Validation beyond limits"). A refusal names the node, the limit and the measured
 * value.
 *
 * `compile.ts` checks the size of the canonical text, and asks the engine whether each regex compiles.
 */
import { needsSchema } from '../../../../core/codecs.js';
import {
  COMPILED_PATTERNS_MAX,
  FILTER_DEPTH_MAX,
  FILTER_NODES_MAX,
  IN_ITEMS_MAX,
  PATTERN_BYTES_MAX,
  REGEX_PROGRAM_BYTES_MAX,
} from '../../../../core/limits/limits.js';
import { literalCoerces } from '../../coerce.js';
import { GLOB_BACKSLASH } from '../../text/text-glob.js';
import { regexProgramBytes } from '../../text/pattern-size.js';
import { scalarOf } from './lower.js';
import type { FilterReader } from '../filter-reader.js';
import type {
  Comparison,
  LaserFilter,
  ParsedLaserNode,
  ListLiteral,
  LaserLiteral,
  ScalarLiteral,
  TextMatch,
} from './tree.js';

/** Refuses the filter at the first broken rule, in written order. */
export function validateLaser(reader: FilterReader, filter: LaserFilter): void {
  new Validation(reader, filter.codec === 'headers_only').visit(filter.expr, 1);
  validateSchemaRefs(reader, filter);
}

function validateSchemaRefs(reader: FilterReader, filter: LaserFilter): void {
  const needsRefs = needsSchema(filter.codec);
  if (needsRefs && filter.schemaRefs.length === 0) {
    reader.refuse(filter.schemaRefsSpot, `Codec \`${filter.codec}\` needs at least one schema id in \`schema_refs\`.`);
  }
  if (!needsRefs && filter.schemaRefs.length > 0) {
    reader.refuse(filter.schemaRefsSpot, `Codec \`${filter.codec}\` takes no \`schema_refs\`. Remove them.`);
  }
}

class Validation {
  private readonly reader: FilterReader;
  private readonly headersOnly: boolean;
  private nodes = 0;
  private compiledPatterns = 0;

  constructor(reader: FilterReader, headersOnly: boolean) {
    this.reader = reader;
    this.headersOnly = headersOnly;
  }

  /** The root has depth 1. The depth is checked before descending, which bounds the recursion. */
  visit(node: ParsedLaserNode, depth: number): void {
    if (depth > FILTER_DEPTH_MAX) {
      const detail = `A filter may nest at most ${FILTER_DEPTH_MAX} levels; this node is on level ${depth}.`;
      this.reader.refuse(node.spot, detail, { limit: FILTER_DEPTH_MAX, given: depth });
    }
    this.countNodes(1, node);
    switch (node.node) {
      case 'all':
      case 'any':
        for (const child of node.children) this.visit(child, depth + 1);
        return;
      case 'not':
        this.visit(node.child, depth + 1);
        return;
      case 'header':
        if (node.comparison.value.kind === 'null') {
          this.reader.refuse(
            node.comparison.value.spot,
            'A header cannot be compared with a null literal. Use a boolean, a number or a string.',
          );
        }
        this.visitComparison(node, node.comparison);
        return;
      case 'header_text':
        this.visitText(node.match);
        return;
      default:
        if (this.headersOnly) {
          this.reader.refuse(
            node.spot,
            `Codec \`headers_only\` reads no payload, but \`${node.node}\` tests a payload field. ` +
              'Set `codec` to the format of the payload, or use `header` or `header_text`.',
          );
        }
        if (node.node === 'text') this.visitText(node.match);
        else if (node.node === 'pred') this.visitComparison(node, node.comparison);
        else if (node.node === 'pred_as') this.visitCoerced(node);
    }
  }

  private visitComparison(node: ParsedLaserNode, { op, value }: Comparison): void {
    if (value.kind === 'null') {
      if (op !== 'eq' && op !== 'ne')
        this.refuseLiteral(value, `\`${op}\` takes no null literal. Use \`eq\` or \`ne\`.`);
      return;
    }
    const items = this.listFor(op, value);
    if (items !== undefined) {
      this.visitItems(node, items);
      return;
    }
    if (op === 'prefix' && value.kind !== 'string')
      this.refuseLiteral(value, `\`prefix\` needs a string literal, not \`${value.kind}\`.`);
    if ((op === 'lt' || op === 'lte' || op === 'gt' || op === 'gte') && value.kind === 'boolean') {
      this.refuseLiteral(value, `\`${op}\` takes no boolean literal: booleans have no order. Use \`eq\` or \`ne\`.`);
    }
  }

  private visitCoerced(node: ParsedLaserNode & { readonly node: 'pred_as' }): void {
    const { coercion, comparison } = node;
    const { op, opSpot, value } = comparison;
    if (op === 'contains' || op === 'prefix') {
      this.reader.refuse(opSpot, `\`pred_as\` supports eq, ne, lt, lte, gt, gte and in, not \`${op}\`.`, { given: op });
    }
    const list = this.listFor(op, value);
    if (list !== undefined) this.visitItems(node, list);
    for (const literal of list?.items ?? [value]) {
      if (literal.kind === 'list' || !literalCoerces(scalarOf(literal), coercion)) {
        const wanted =
          coercion.kind === 'number'
            ? 'a decimal (an integer, or a string such as "12.5")'
            : `a timestamp in the format ${coercion.format}`;
        this.refuseLiteral(literal, `This literal does not fit the coercion. It must be ${wanted}.`);
      }
    }
  }

  /** The list of an `in`; undefined for every other operator. A list with another operator is refused. */
  private listFor(op: Comparison['op'], value: LaserLiteral): ListLiteral | undefined {
    if (value.kind === 'list') {
      if (op !== 'in')
        this.refuseLiteral(value, `\`${op}\` takes no list literal. Use \`in\`, or give a single value.`);
      return value;
    }
    if (op === 'in')
      this.refuseLiteral(value, `\`in\` needs a list literal, not \`${value.kind}\`. Use \`eq\` for a single value.`);
    return undefined;
  }

  private visitItems(node: ParsedLaserNode, list: ListLiteral): void {
    const given = list.items.length;
    if (given === 0) this.refuseLiteral(list, 'The list of `in` needs at least one item.', { limit: 1, given });
    if (given > IN_ITEMS_MAX) {
      const detail = `The list of \`in\` may have at most ${IN_ITEMS_MAX} items; this one has ${given}.`;
      this.refuseLiteral(list, detail, { limit: IN_ITEMS_MAX, given });
    }
    for (const item of list.items) {
      if (item.kind === 'null')
        this.refuseLiteral(item, 'The list of `in` must not contain null. Test for null with a separate `eq`.');
    }
    this.countNodes(given, node);
  }

  private visitText({ kind, pattern, patternSpot, caseInsensitive }: TextMatch): void {
    const given = Buffer.byteLength(pattern);
    if (given > PATTERN_BYTES_MAX) {
      const detail = `A pattern may have at most ${PATTERN_BYTES_MAX} bytes; this one has ${given}.`;
      this.reader.refuse(patternSpot, detail, { limit: PATTERN_BYTES_MAX, given });
    }
    if (kind !== 'glob' && kind !== 'regex') return;
    this.compiledPatterns += 1;
    if (this.compiledPatterns > COMPILED_PATTERNS_MAX) {
      const detail =
        `A filter may have at most ${COMPILED_PATTERNS_MAX} \`glob\` and \`regex\` patterns together; ` +
        `this is number ${this.compiledPatterns}.`;
      this.reader.refuse(patternSpot, detail, { limit: COMPILED_PATTERNS_MAX, given: this.compiledPatterns });
    }
    if (kind === 'glob') {
      if (endsInLoneBackslash(pattern)) {
        this.reader.refuseInside(
          patternSpot,
          pattern.length - 1,
          `A glob must not end in a lone backslash. ${GLOB_BACKSLASH}`,
        );
      }
      return;
    }
    const programBytes = regexProgramBytes(pattern, caseInsensitive, (index, detail, more) =>
      this.reader.refuseInside(patternSpot, index, detail, more),
    );
    if (programBytes > REGEX_PROGRAM_BYTES_MAX) {
      const detail =
        `The compiled program of a regex may have at most ${REGEX_PROGRAM_BYTES_MAX} bytes; this one has ${programBytes}. ` +
        'Use fewer repetitions or smaller classes, such as `[0-9]` instead of `\\d`.';
      this.reader.refuse(patternSpot, detail, { limit: REGEX_PROGRAM_BYTES_MAX, given: programBytes });
    }
  }

  private countNodes(count: number, node: ParsedLaserNode): void {
    this.nodes += count;
    if (this.nodes > FILTER_NODES_MAX) {
      const detail =
        `A filter may have at most ${FILTER_NODES_MAX} nodes, counting each item of \`in\`; ` +
        `here it reaches ${this.nodes}.`;
      this.reader.refuse(node.spot, detail, { limit: FILTER_NODES_MAX, given: this.nodes });
    }
  }

  private refuseLiteral(
    literal: LaserLiteral | ScalarLiteral,
    detail: string,
    more: { limit?: number; given?: number } = {},
  ): never {
    return this.reader.refuse(literal.spot, detail, more);
  }
}

function endsInLoneBackslash(pattern: string): boolean {
  const trailing = pattern.length - pattern.replace(/\\+$/, '').length;
  return trailing % 2 === 1;
}
