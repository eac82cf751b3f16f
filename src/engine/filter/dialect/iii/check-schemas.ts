/**
 * Checks the paths of an `iii` filter against the JSON Schemas of `input` and `output`
 * (docs/contract/iii-filter.md §7).
 *
 * A path that a schema rules out is refused, with a suggestion for the key. If the schema leaves the path open or uses
 * a construct that we don't follow, the result is a warning, and nothing below that path is checked. Roots without a
 * schema are not checked. Warnings never change what the filter selects.
 */
import { refuse, Refusal } from '../../../../core/error-codes.js';
import { readJson } from '../../../../core/json/exact-json.js';
import type { JsonNode } from '../../../../core/json/json-node.js';
import { SCHEMA_BYTES_MAX } from '../../../../core/limits/limits.js';
import { OPTION_FIELD, type FilterOptions, type FilterWarning } from '../compiled-filter.js';
import { type FilterReader, nameOfKind, shown, type JsonLocation } from '../filter-reader.js';
import { nearKey } from '../nearest-word.js';
import { ANY_ELEMENT, JsonSchema, type SchemaLookup } from './json-schema.js';
import { segmentRange } from './parse-path.js';
import type { ParsedIiiFilter, IiiOperator, IiiPath, IiiRoot } from './tree.js';

/** A schema document, and the part of it that describes a root or an element. */
interface Described {
  readonly schema: JsonSchema;
  readonly schemaNode: JsonNode;
}

/** The roots that a schema describes. */
export type RootSchemas = ReadonlyMap<IiiRoot, Described>;

/**
 * Reads the schemas in the filter options. Refuses one that is invalid JSON, is not an object or a boolean, or exceeds
 * a limit. The refusal's `field` names the schema.
 */
export function readRootSchemas({ inputSchema, outputSchema }: FilterOptions): RootSchemas {
  const schemas = new Map<IiiRoot, Described>();
  if (inputSchema !== undefined) schemas.set('input', readSchema('input_schema', inputSchema));
  if (outputSchema !== undefined) schemas.set('output', readSchema('output_schema', outputSchema));
  return schemas;
}

function readSchema(name: string, text: string): Described {
  const field = OPTION_FIELD + name;
  const given = Buffer.byteLength(text);
  if (given > SCHEMA_BYTES_MAX) {
    const detail = `\`${name}\` may have at most ${SCHEMA_BYTES_MAX} bytes; this one has ${given}.`;
    refuse('invalid_request', detail, { field, limit: SCHEMA_BYTES_MAX, given });
  }
  let schema: JsonSchema;
  try {
    schema = new JsonSchema(readJson(text));
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    // Drop the position: it points into the schema, but clients would apply it to the filter's text.
    const { position: _, detail, ...problem } = thrown.problem;
    throw new Refusal({ ...problem, detail: `\`${name}\`: ${detail}`, field });
  }
  const { root } = schema;
  if (root.kind !== 'object' && root.kind !== 'boolean') {
    refuse('invalid_request', `\`${name}\` must be an object or a boolean, not ${nameOfKind(root)}.`, { field });
  }
  return { schema, schemaNode: root };
}

/** Refuses paths that a schema rules out (`INVALID_FILTER_PATH`). Returns warnings about others in written order. */
export function checkSchemas(
  reader: FilterReader,
  filter: ParsedIiiFilter,
  schemas: RootSchemas,
): readonly FilterWarning[] {
  const check = new SchemaCheck(reader);
  check.filter(filter, schemas);
  return check.warnings;
}

class SchemaCheck {
  readonly warnings: FilterWarning[] = [];
  private readonly reader: FilterReader;

  constructor(reader: FilterReader) {
    this.reader = reader;
  }

  /** `schemas` describes the roots, or the element inside `$any`. The filter's depth limit bounds the recursion. */
  filter({ clauses }: ParsedIiiFilter, schemas: RootSchemas): void {
    for (const clause of clauses) {
      if (clause.node === 'not') this.filter(clause.filter, schemas);
      else if (clause.node === 'or') for (const member of clause.filters) this.filter(member, schemas);
      else {
        const root = schemas.get(clause.path.root);
        this.operators(clause.operators, root && this.path(clause.key, clause.path, root));
      }
    }
  }

  /** `subject` is the schema of the value that the operators test, or undefined if it is unknown. */
  private operators(operators: readonly IiiOperator[], subject: Described | undefined): void {
    if (subject === undefined) return;
    for (const operator of operators) {
      if (operator.name !== '$any') continue;
      const { where } = operator;
      const element = this.element(operator.spot, subject);
      if (where.form === 'operators') this.operators(where.operators, element);
      else if (element !== undefined) this.filter(where.filter, new Map([['@', element]]));
    }
  }

  /** The schema at the end of a path. */
  private path(key: JsonLocation, path: IiiPath, { schema, schemaNode }: Described): Described | undefined {
    const found = schema.follow(schemaNode, path.steps);
    if (found.kind === 'declared') return { schema, schemaNode: found.schema };
    // The root is the first segment.
    const { start, end } = segmentRange(path.text, found.step + 1);
    const holder = `\`${shown(path.text.slice(0, Math.max(0, start - 1)))}\``;
    const wanted = `\`${shown(path.text.slice(start, end))}\``;
    if (found.kind === 'impossible') {
      const { step, keys } = found;
      const detail =
        keys.length === 0
          ? `The schema allows no value at \`${shown(path.text.slice(0, end))}\`. Correct the path or the schema.`
          : `According to the schema, ${holder} has no ${wanted}; ${nearKey(path.steps[step]!.key, keys)}`;
      this.reader.refuseInside(key, start, detail, { filter_code: 'INVALID_FILTER_PATH' });
    }
    this.warn(key, found, `has no ${wanted}`, `does not declare ${wanted} in ${holder}, and does not rule it out`);
    return undefined;
  }

  /** The schema of the elements that an `$any` looks at. */
  private element(any: JsonLocation, { schema, schemaNode }: Described): Described | undefined {
    const found = schema.follow(schemaNode, [ANY_ELEMENT]);
    if (found.kind === 'declared') return { schema, schemaNode: found.schema };
    if (found.kind === 'impossible') {
      const detail = 'According to the schema, this array has no elements, so `$any` can never match.';
      this.reader.refuse(any, detail, { filter_code: 'INVALID_FILTER_PATH' });
    }
    this.warn(any, found, 'has no elements', 'does not say what the elements are');
    return undefined;
  }

  private warn(
    { pointer }: JsonLocation,
    found: Exclude<SchemaLookup, { readonly kind: 'declared' | 'impossible' }>,
    lacking: string,
    undeclared: string,
  ): void {
    switch (found.kind) {
      case 'unfit': {
        const any = found.types.includes('array') ? '; use `$any` to test its elements' : '';
        const hint = `According to the schema, the value is of type ${found.types}, which ${lacking}${any}.`;
        this.warnings.push({ pointer, reason: 'path_not_in_schema', hint });
        return;
      }
      case 'open':
        this.warnings.push({ pointer, reason: 'path_not_declared', hint: `The schema ${undeclared}.` });
        return;
      case 'not followed': {
        const hint = `The path is not checked, because the check cannot follow ${found.construct}.`;
        this.warnings.push({ pointer, reason: 'schema_not_followed', hint });
      }
    }
  }
}
