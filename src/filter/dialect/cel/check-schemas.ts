/**
 * Checks the fields of an expression against its schemas, as for `laser`. A field that no schema has is refused, with a
 * suggestion. It is only a warning if some schema has it, or if the expression asks whether it is there.
 */
import type { PathShape, ShapeType } from '../../../codec/schema-shape.js';
import type { Path } from '../../../core/record/path.js';
import type { RefuseAt } from '../../../core/text-place.js';
import type { LoweredFilter } from '../../ir.js';
import { shown } from '../filter-reader.js';
import type { KnownSchemas } from '../known-schemas.js';
import { missingDetail } from '../laser/check-schemas.js';
import type { NamedSchema } from '../schema-ids.js';
import { canonicalText } from './canonical.js';
import { type CelNode, childrenOf, isRoot, type NodeOf, RELATIONS, textOf } from './tree.js';
import { type Finding, soughtFields } from './warn.js';

/** The types of a schema with which a literal can be compared, by the literal's `typeof`. */
const COMPARABLE: Readonly<Record<string, readonly ShapeType[]>> = {
  string: ['string'],
  boolean: ['bool'],
  bigint: ['integer', 'double'],
  number: ['integer', 'double'],
};

/** The path of the first element of each enclosing loop, if it has one. */
type Elements = readonly (Path | undefined)[];

export function checkSchemas(
  tree: CelNode,
  filter: LoweredFilter,
  known: KnownSchemas,
  refuseAt: RefuseAt,
): readonly Finding[] {
  const schemas: NamedSchema[] = [];
  for (const id of filter.readerSchema === undefined ? filter.schemaRefs : [filter.readerSchema]) {
    const schema = known.find(id);
    // An unknown schema might have any field.
    if (schema === undefined) return [];
    if (schema.family === filter.codec) schemas.push({ id, schema });
  }
  if (schemas.length === 0) return [];
  const check = new SchemaCheck(schemas, new Set(soughtFields(tree)), refuseAt);
  check.visit(tree, []);
  return check.findings;
}

class SchemaCheck {
  readonly findings: Finding[] = [];
  private readonly schemas: readonly NamedSchema[];
  private readonly sought: ReadonlySet<string>;
  private readonly refuseAt: RefuseAt;

  constructor(schemas: readonly NamedSchema[], sought: ReadonlySet<string>, refuseAt: RefuseAt) {
    this.schemas = schemas;
    this.sought = sought;
    this.refuseAt = refuseAt;
  }

  visit(node: CelNode, elements: Elements): void {
    if (node.kind === 'loop') {
      this.visit(node.of, elements);
      const path = pathIn(node.of, elements);
      // A loop over an object tests its keys, which have no path.
      this.visit(node.where, [
        ...elements,
        path === undefined || this.mayBe(path, ['object']) ? undefined : [...path, 0],
      ]);
      return;
    }
    for (const child of childrenOf(node)) this.visit(child, elements);
    if (node.kind === 'member') this.lastStep(node, elements);
    if (node.kind === 'call' && node.name in RELATIONS) {
      this.comparison(node.args[0]!, node.args[1]!, elements);
      this.comparison(node.args[1]!, node.args[0]!, elements);
    }
  }

  private lastStep(node: NodeOf<'member'>, elements: Elements): void {
    const path = pathIn(node, elements);
    if (path === undefined) return;
    const missing = this.schemas.flatMap(({ id, schema }) => {
      const shape = schema.describe(path);
      return shape.kind === 'closed-missing' ? [{ id, shape }] : [];
    });
    const here = missing.find(({ shape }) => shape.step === path.length - 1);
    if (here === undefined) return;
    const hint = missingDetail(path, here);
    const at = node.key.start;
    const isNowhere =
      missing.length === this.schemas.length && !this.schemas.some(({ schema }) => schema.hasInSomeMessage?.(path));
    if (isNowhere && !this.sought.has(canonicalText(node))) this.refuseAt(at, hint);
    this.findings.push({ at, reason: 'path_not_in_schema', hint });
  }

  private comparison(field: CelNode, literal: CelNode, elements: Elements): void {
    const path = pathIn(field, elements);
    const types = literal.kind === 'literal' ? COMPARABLE[typeof literal.value] : undefined;
    if (path === undefined || types === undefined || this.mayBe(path, types)) return;
    const actual = new Set(this.shapesAt(path).flatMap((shape) => (shape.kind === 'value' ? [...shape.types] : [])));
    if (actual.size === 0) return;
    const hint = `\`${shown(canonicalText(field))}\` has the type ${[...actual].join(' or ')}, and this value has another.`;
    this.findings.push({ at: literal.start, reason: 'type_never_compares', hint });
  }

  private mayBe(path: Path, types: readonly ShapeType[]): boolean {
    return this.shapesAt(path).some((shape) =>
      shape.kind === 'value' ? types.some((type) => shape.types.has(type)) : shape.kind === 'open',
    );
  }

  private shapesAt(path: Path): readonly PathShape[] {
    return this.schemas.map(({ schema }) => schema.describe(path));
  }
}

function pathIn(node: CelNode, elements: Elements): Path | undefined {
  if (node.kind === 'variable') return elements[node.level];
  if (node.kind !== 'member') return isRoot(node, 'payload') ? [] : undefined;
  const { key } = node;
  const step = key.kind === 'literal' && typeof key.value === 'bigint' ? Number(key.value) : textOf(key);
  const above = pathIn(node.of, elements);
  return above === undefined || step === undefined ? undefined : [...above, step];
}
