/**
 * What a JSON Schema means for hiding: which members a record must keep, and the empty value that each then gets
 * (docs/contract/hidden-fields.md "What a hidden field becomes"). It validates nothing.
 */
import type { JsonSchemaTexts } from '../../codec/schema-source.js';
import type { JsonNode } from '../../core/json/json-node.js';
import { EmptyValue } from './empty-value.js';
import { itemsOf, otherMembersOf, propertiesOf, requiredBy, SchemaFiles } from './schema-files.js';

/** Returns the shape of a whole record. */
export function shapeOf(texts: JsonSchemaTexts): Shape {
  const files = new SchemaFiles(texts);
  return new Shape(files, [files.root]);
}

/** What a hidden member gets in place of its value. */
export interface Filling {
  readonly json: Uint8Array;
  /** The keywords of the schema that it may break. */
  readonly unmet: ReadonlySet<string>;
}

/** All that a schema says about the values at one path. Nothing tells which branch a record takes, so all count. */
export class Shape {
  readonly files: SchemaFiles;
  readonly schemas: readonly JsonNode[];
  private readonly required: ReadonlySet<string>;
  private readonly properties: ReadonlyMap<string, readonly JsonNode[]>;
  /** For the members that `properties` doesn't name, as in a map. */
  private readonly others: readonly JsonNode[];
  /** By the subschemas of a member, so the keys of a map share one. */
  private readonly members = new Map<readonly JsonNode[], Shape>();
  /** Only for names that the schema has. Null if the member may be removed. */
  private readonly fillings = new Map<string, Filling | null>();
  private ofItems: Shape | undefined;

  constructor(files: SchemaFiles, schemas: readonly JsonNode[]) {
    this.files = files;
    this.schemas = files.withParts(schemas, Infinity);
    this.required = requiredBy(this.schemas);
    this.properties = propertiesOf(this.schemas);
    this.others = this.schemas.flatMap(otherMembersOf).filter(({ kind }) => kind === 'object');
  }

  get items(): Shape {
    return (this.ofItems ??= new Shape(this.files, this.schemas.flatMap(itemsOf)));
  }

  member(name: string): Shape | undefined {
    const schemas = this.schemasOf(name);
    if (schemas.length > 0 && !this.members.has(schemas)) this.members.set(schemas, new Shape(this.files, schemas));
    return this.members.get(schemas);
  }

  /** Returns what a hidden member gets, or null if it may be removed. */
  fillingOf(name: string): Filling | null {
    let filling = this.fillings.get(name);
    if (filling !== undefined || !(this.required.has(name) || this.properties.has(name))) return filling ?? null;
    const [empty, schemas] = [new EmptyValue(this.files), this.schemasOf(name)];
    const isRequired = this.required.has(name) || empty.isRequiredColumn(schemas);
    filling = isRequired ? { json: Buffer.from(empty.of(schemas)), unmet: empty.unmet } : null;
    this.fillings.set(name, filling);
    return filling;
  }

  private schemasOf(name: string): readonly JsonNode[] {
    return this.properties.get(name) ?? this.others;
  }
}
