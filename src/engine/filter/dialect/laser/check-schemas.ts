/**
 * Checks a `laser` filter against its writer schemas (docs/contract/codecs.md §2). It finds unknown ids, paths that
 * can't exist, and literals whose type never occurs at their path.
 *
 * A path that none of the schemas allows is refused, with a suggestion for the key. It is only a warning if the leaf
 * tests for absence (`absent`, `eq` null), or if some of the schemas have the path. Warnings never change what the
 * filter selects.
 */
import type { PathShape, ShapeType } from '../../../codec/schema-shape.js';
import { NO_ID } from '../../../codec/walker.js';
import type { Path } from '../../../../core/record/path.js';
import type { FilterWarning } from '../compiled-filter.js';
import type { KnownSchemas } from '../known-schemas.js';
import { kindsCompared, kindsMatched, matchesMissing, VALUE_KINDS } from '../../advice/leaf-overlap.js';
import { nearKey } from '../nearest-word.js';
import { pathText } from '../../paths.js';
import { type NamedSchema, resolveSchemaIds } from '../schema-ids.js';
import { lowerLeaf, scalarOf } from './lower.js';
import { type FilterReader, shown, type JsonLocation } from '../filter-reader.js';
import type { LaserFilter, ParsedLaserNode, PathRef, ScalarLiteral } from './tree.js';

/** The most ids that a warning lists. */
const IDS_SHOWN = 8;

/**
 * Refuses unknown ids and impossible paths. Also returns warnings if `warns` is true; otherwise the check of a path
 * stops at the first schema that has it.
 */
export function checkSchemas(
  reader: FilterReader,
  filter: LaserFilter,
  known: KnownSchemas,
  warns: boolean,
): readonly FilterWarning[] {
  const { schemas, warnings: idWarnings } = resolveSchemaIds(filter.schemaRefs, filter.codec, known, {
    refuse: (index, detail, more) => reader.refuse(itemOf(filter.schemaRefsSpot, index), detail, more),
    pointerOf: (index) => itemOf(filter.schemaRefsSpot, index).pointer,
  });
  const warnings = [...idWarnings];
  // An unknown schema might have any path, so paths can only be ruled out if all schemas are known.
  const areAllSchemasKnown = filter.schemaRefs.every((id) => known.find(id) !== undefined);
  if (schemas.length > 0)
    new SchemaCheck(reader, schemas, areAllSchemasKnown, warns ? warnings : undefined).visit(filter.expr);
  return warns ? warnings : [];
}

interface Missing {
  readonly id: number;
  readonly shape: PathShape & { readonly kind: 'closed-missing' };
}

type PayloadNode = ParsedLaserNode & { readonly node: 'pred' | 'pred_as' | 'present' | 'absent' | 'text' };

class SchemaCheck {
  private readonly reader: FilterReader;
  private readonly schemas: readonly NamedSchema[];
  private readonly areAllSchemasKnown: boolean;
  private readonly warnings: FilterWarning[] | undefined;

  constructor(
    reader: FilterReader,
    schemas: readonly NamedSchema[],
    areAllSchemasKnown: boolean,
    warnings: FilterWarning[] | undefined,
  ) {
    this.reader = reader;
    this.schemas = schemas;
    this.areAllSchemasKnown = areAllSchemasKnown;
    this.warnings = warnings;
  }

  /** The filter's depth limit bounds this recursion. */
  visit(node: ParsedLaserNode): void {
    switch (node.node) {
      case 'all':
      case 'any':
        for (const child of node.children) this.visit(child);
        return;
      case 'not':
        this.visit(node.child);
        return;
      case 'header':
      case 'header_text':
        return;
      default:
        this.visitLeaf(node);
    }
  }

  private visitLeaf(node: PayloadNode): void {
    const { field } = node;
    const missing: Missing[] = [];
    let kinds = 0;
    for (const { id, schema } of this.schemas) {
      const shape = schema.describe(field.path);
      if (shape.kind === 'closed-missing') missing.push({ id, shape });
      else {
        if (this.warnings === undefined) return;
        kinds |= shape.kind === 'open' ? VALUE_KINDS.all : kindsOf(shape.types);
      }
    }
    if (missing.length > 0) this.reportMissingPath(node, missing);
    if (kinds !== 0 && this.areAllSchemasKnown) this.warnOfTypes(node, kinds);
  }

  private reportMissingPath(node: PayloadNode, missing: readonly Missing[]): void {
    const { field } = node;
    const spot = pathSpotOf(node);
    const isImpossible = this.areAllSchemasKnown && missing.length === this.schemas.length;
    // The schema that matches the longest prefix of the path gives the best suggestion.
    const best = missing.reduce((one, other) => (other.shape.step > one.shape.step ? other : one));
    const detail = missingDetail(field.path, best);
    if (isImpossible && !matchesMissing(lowerLeaf(node))) {
      this.reader.refuseInside(spot, stepStart(field, best.shape.step), detail);
    }
    const rest = isImpossible
      ? 'It is missing in every record.'
      : `It is missing in records of ${idsText(missing.map(({ id }) => id))}.`;
    this.warnings?.push({ pointer: spot.pointer, reason: 'path_not_in_schema', hint: `${detail} ${rest}` });
  }

  private warnOfTypes(node: PayloadNode, kinds: number): void {
    if (node.node === 'present' || node.node === 'absent') return;
    const leaf = lowerLeaf(node);
    const actual = `The value at \`${shown(node.field.text)}\` is ${kindsText(kinds)}`;
    if (node.node !== 'pred' || leaf.node !== 'compare') {
      if ((kindsMatched(leaf) & kinds) === 0) {
        this.warn(node.spot, `${actual}, which this test never matches.`);
      }
      return;
    }
    for (const literal of literalsOf(node.comparison.value)) {
      if (literal.kind === 'null' || (kindsCompared(leaf, scalarOf(literal)) & kinds) !== 0) continue;
      this.warn(literal.spot, `${actual}, which cannot be compared with a literal of kind \`${literal.kind}\`.`);
    }
  }

  private warn({ pointer }: JsonLocation, hint: string): void {
    this.warnings?.push({ pointer, reason: 'type_never_compares', hint });
  }
}

function literalsOf(
  value: (ParsedLaserNode & { readonly node: 'pred' })['comparison']['value'],
): readonly ScalarLiteral[] {
  return value.kind === 'list' ? value.items : [value];
}

/** Says which step of a path a schema lacks, and suggests a key. */
export function missingDetail(
  path: Path,
  { id, shape: { step, candidates } }: Missing,
  written?: (key: string) => string,
): string {
  const wanted = path[step]!;
  const before = step === 0 ? 'the payload' : `\`${shown(pathText(path.slice(0, step)))}\``;
  // Glue's schemas have no ids.
  const schema = id === NO_ID ? "the topic's latest schema" : `schema ${id}`;
  if (typeof wanted === 'number') return `In ${schema}, ${before} is not an array, so it has no element [${wanted}].`;
  if (candidates.length === 0) return `In ${schema}, ${before} has no keys, so it has no \`${shown(wanted)}\`.`;
  return `In ${schema}, ${before} has no \`${shown(wanted)}\`; ${nearKey(wanted, candidates, written)}`;
}

/** Where a step begins in the text of a path, as a UTF-16 index. */
function stepStart({ path }: PathRef, step: number): number {
  const before = pathText(path.slice(0, step)).length;
  return typeof path[step] === 'string' && before > 0 ? before + 1 : before;
}

/** Locates a leaf's path in the filter's JSON. */
function pathSpotOf(node: PayloadNode): JsonLocation {
  const steps = {
    present: ['present'],
    absent: ['absent'],
    pred: ['pred', 'field'],
    pred_as: ['pred_as', 'pred', 'field'],
    text: ['text', 'field'],
  }[node.node];
  return steps.reduce(memberOf, node.spot);
}

function memberOf({ json, pointer }: JsonLocation, name: string): JsonLocation {
  const member = json.kind === 'object' ? json.members.find(({ key }) => key.value === name) : undefined;
  if (member === undefined) throw new Error(`a parsed node without its member ${name}`);
  return { json: member.value, pointer: `${pointer}/${name}` };
}

function itemOf({ json, pointer }: JsonLocation, index: number): JsonLocation {
  const item = json.kind === 'array' ? json.items[index] : undefined;
  if (item === undefined) throw new Error('a parsed list without its item');
  return { json: item, pointer: `${pointer}/${index}` };
}

const KIND_OF_TYPE: Readonly<Record<ShapeType, number>> = {
  null: VALUE_KINDS.null,
  bool: VALUE_KINDS.boolean,
  integer: VALUE_KINDS.number,
  double: VALUE_KINDS.number,
  string: VALUE_KINDS.text,
  array: VALUE_KINDS.array,
  object: VALUE_KINDS.object,
};

function kindsOf(types: ReadonlySet<ShapeType>): number {
  let kinds = 0;
  for (const type of types) kinds |= KIND_OF_TYPE[type];
  return kinds;
}

function kindsText(kinds: number): string {
  const names = {
    null: 'null',
    boolean: 'a boolean',
    number: 'a number',
    text: 'text',
    array: 'an array',
    object: 'an object',
  } as const;
  const there = Object.entries(names).filter(([name]) => (kinds & VALUE_KINDS[name as keyof typeof names]) !== 0);
  return there.map(([, text]) => text).join(' or ');
}

function idsText(ids: readonly number[]): string {
  const few = ids.slice(0, IDS_SHOWN).join(', ');
  return `schema${ids.length === 1 ? '' : 's'} ${few}${ids.length > IDS_SHOWN ? ', …' : ''}`;
}
