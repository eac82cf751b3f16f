/**
 * What a JSON Schema means for hiding: which members a record must keep, and the empty value that each then gets
 * (docs/contract/hidden-fields.md "What a hidden field becomes"). It validates nothing.
 */
import type { JsonDocument } from '../../core/json/exact-json.js';
import type { JsonNode } from '../../core/json/json-node.js';
import { SCHEMA_DEPTH_MAX } from '../../core/limits/limits.js';
import { NOT_REWRITABLE } from '../../core/record/verdict.js';
import { RewriteFault } from '../fault.js';
import { listIn, memberOf, readSchema, textsIn } from './nodes.js';
import { targetsIn } from './references.js';

/**
 * The work for one empty value, in subschemas visited and characters written. References can double both at each
 * level. An object of a thousand required members takes a third of this.
 */
const EMPTY_VALUE_WORK_MAX = 65_536;

const CHOICES = ['anyOf', 'oneOf'];

const EMPTY_BY_TYPE: ReadonlyMap<string, string> = new Map([
  ['string', '""'],
  ['integer', '0'],
  ['number', '0'],
  ['boolean', 'false'],
  ['array', '[]'],
]);

/** Returns the shape of a whole record. */
export function shapeOf(jsonSchema: string): Shape {
  const document = readSchema(jsonSchema);
  return new Shape(new SchemaFile(document), [document.root]);
}

/** All that a schema says about the values at one path. Nothing tells which branch a record takes, so all count. */
export class Shape {
  private readonly file: SchemaFile;
  private readonly schemas: readonly JsonNode[];
  private readonly required: ReadonlySet<string>;
  private readonly properties: ReadonlyMap<string, readonly JsonNode[]>;
  private readonly members = new Map<string, Shape>();
  private readonly empties = new Map<string, Uint8Array>();
  private ofItems: Shape | undefined;

  constructor(file: SchemaFile, schemas: readonly JsonNode[]) {
    this.file = file;
    this.schemas = file.withParts(schemas, Infinity);
    this.required = requiredBy(this.schemas);
    this.properties = propertiesOf(this.schemas);
  }

  get items(): Shape {
    return (this.ofItems ??= new Shape(
      this.file,
      this.schemas.flatMap((schema) => listIn(schema, 'items')),
    ));
  }

  member(name: string): Shape | undefined {
    const schemas = this.properties.get(name);
    if (schemas !== undefined && !this.members.has(name)) this.members.set(name, new Shape(this.file, schemas));
    return this.members.get(name);
  }

  /** Returns the JSON that a hidden member gets, or undefined if it may be removed. */
  emptyIfRequired(name: string): Uint8Array | undefined {
    if (this.required.has(name) && !this.empties.has(name))
      this.empties.set(name, Buffer.from(new EmptyValue(this.file).of(this.properties.get(name) ?? [], 0)));
    return this.empties.get(name);
  }
}

class SchemaFile {
  readonly document: JsonDocument;
  private readonly targets: ReadonlyMap<JsonNode, JsonNode | undefined>;

  constructor(document: JsonDocument) {
    this.document = document;
    this.targets = targetsIn(document.root);
  }

  /** Adds all subschemas that describe the same value, with so many branches of each choice. */
  withParts(schemas: readonly JsonNode[], branches: number): JsonNode[] {
    // A set also visits what is added on the way, and each only once.
    const found = new Set(schemas);
    for (const schema of found) {
      const chosen = CHOICES.flatMap((choice) => listIn(schema, choice).slice(0, branches));
      for (const part of [...this.alsoRequiredBy(schema), ...chosen]) found.add(part);
    }
    return [...found];
  }

  /** Returns the subschemas of `$ref` and `allOf`. */
  alsoRequiredBy(schema: JsonNode): JsonNode[] {
    const target = this.targets.get(schema);
    return [...(target ? [target] : []), ...listIn(schema, 'allOf')];
  }
}

/** Works out one empty value. */
class EmptyValue {
  private readonly file: SchemaFile;
  private work = 0;

  constructor(file: SchemaFile) {
    this.file = file;
  }

  /** Returns JSON that fits all these subschemas. */
  of(given: readonly JsonNode[], depth: number): string {
    if (given.every((schema) => this.allowsNull(schema, depth))) return 'null';
    const schemas = this.file.withParts(given, 1);
    const fixed = schemas.flatMap(valuesOf).find(({ kind }) => kind !== 'null');
    this.spend(schemas.length + (fixed ? fixed.end - fixed.start : 0), depth);
    if (fixed !== undefined) return this.file.document.sourceOf(fixed);
    const type = schemas.flatMap((schema) => textsIn(schema, 'type')).find((name) => name !== 'null') ?? '';
    if (type !== 'object') return EMPTY_BY_TYPE.get(type) ?? 'null';
    const properties = propertiesOf(schemas);
    this.spend(properties.size, depth);
    const members = Array.from(requiredBy(schemas), (name) => {
      this.spend(name.length + 1, depth);
      return `${JSON.stringify(name)}:${this.of(properties.get(name) ?? [], depth + 1)}`;
    });
    return `{${members.join(',')}}`;
  }

  private allowsNull(schema: JsonNode, depth: number): boolean {
    this.spend(1, depth);
    const values = valuesOf(schema);
    if (values.length > 0) return values.some(({ kind }) => kind === 'null');
    const types = textsIn(schema, 'type');
    const allows = (part: JsonNode): boolean => this.allowsNull(part, depth + 1);
    return (
      (types.length === 0 || types.includes('null')) &&
      this.file.alsoRequiredBy(schema).every(allows) &&
      CHOICES.map((choice) => listIn(schema, choice)).every((parts) => parts.length === 0 || parts.some(allows))
    );
  }

  private spend(work: number, depth: number): void {
    this.work += work;
    if (this.work > EMPTY_VALUE_WORK_MAX || depth > SCHEMA_DEPTH_MAX)
      throw new RewriteFault(NOT_REWRITABLE, 'its JSON Schema requires a hidden member whose empty value is too large');
  }
}

/** The values of `const` or `enum`. */
function valuesOf(schema: JsonNode): readonly JsonNode[] {
  const only = memberOf(schema, 'const');
  return only === undefined ? listIn(schema, 'enum') : [only];
}

function requiredBy(schemas: readonly JsonNode[]): Set<string> {
  return new Set(schemas.flatMap((schema) => textsIn(schema, 'required')));
}

function propertiesOf(schemas: readonly JsonNode[]): Map<string, JsonNode[]> {
  const byName = new Map<string, JsonNode[]>();
  for (const schema of schemas) {
    const properties = memberOf(schema, 'properties');
    for (const { key, value } of properties?.kind === 'object' ? properties.members : []) {
      if (!byName.has(key.value)) byName.set(key.value, []);
      byName.get(key.value)!.push(value);
    }
  }
  return byName;
}
