/**
 * What a JSON Schema means for hiding: which members a record must keep, and the empty value that each then gets
 * (docs/contract/hidden-fields.md "What a hidden field becomes"). It validates nothing.
 */
import type { JsonSchemaTexts } from '../../codec/schema-source.js';
import type { JsonNode } from '../../../core/json/json-node.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { BoundedMemory } from '../bounded-memory.js';
import { spend } from '../work.js';
import { EmptyValue } from './empty-value.js';
import { itemsOf, otherMembersOf, propertiesOf, requiredBy, SchemaFiles } from './schema-files.js';

/** Returns the shape of a whole record. */
export function createRootShape(texts: JsonSchemaTexts): Shape {
  const files = new SchemaFiles(texts);
  return new Shape(files, [files.root]);
}

/** What a hidden member gets in place of its value. */
export interface Filling {
  readonly json: Uint8Array;
  /** The keywords of the schema that it may break. */
  readonly unmet: ReadonlySet<string>;
}

/** Equal subschemas share a `Shape`. Otherwise `**` would create one for every path in a recursive schema's records. */
const sharedBy = onceForEach((_files: SchemaFiles) => ({
  ids: new Map<JsonNode, number>(),
  shapes: new Map<string, Shape>(),
  memory: new BoundedMemory(),
}));

/** The subschemas for the values at one path. A record doesn't say which `anyOf` branch it uses, so all apply. */
export class Shape {
  readonly files: SchemaFiles;
  readonly schemas: readonly JsonNode[];
  private readonly required: ReadonlySet<string>;
  private readonly properties: ReadonlyMap<string, readonly JsonNode[]>;
  /** For the members that `properties` doesn't name, as in a map. */
  private readonly others: readonly JsonNode[];
  private readonly ofItems: readonly JsonNode[];
  /** Caches the shapes of members and elements by their subschemas, so all keys of a map share one shape. */
  private readonly inner = new Map<readonly JsonNode[], Shape>();
  /** Caches `fillingOf`, only for names that the schema has. Null if the member may be removed. */
  private readonly fillings = new Map<string, Filling | null>();

  constructor(files: SchemaFiles, schemas: readonly JsonNode[]) {
    this.files = files;
    this.schemas = files.withParts(schemas, Infinity);
    this.required = requiredBy(this.schemas);
    this.properties = propertiesOf(this.schemas);
    this.others = this.schemas.flatMap(otherMembersOf).filter(({ kind }) => kind === 'object');
    this.ofItems = this.schemas.flatMap(itemsOf);
  }

  get items(): Shape {
    return this.inner.get(this.ofItems) ?? this.remember(this.ofItems);
  }

  member(name: string): Shape | undefined {
    const schemas = this.schemasOf(name);
    return schemas.length === 0 ? undefined : (this.inner.get(schemas) ?? this.remember(schemas));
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

  private remember(schemas: readonly JsonNode[]): Shape {
    const { ids, shapes, memory } = sharedBy(this.files);
    for (const schema of schemas) if (!ids.has(schema)) ids.set(schema, ids.size);
    const key = schemas.map((schema) => ids.get(schema)).join();
    spend(schemas.length);
    let shape = shapes.get(key);
    if (shape === undefined) {
      shape = new Shape(this.files, schemas);
      const size = shape.schemas.length + shape.properties.size;
      spend(4 * size);
      memory.put(shapes, key, shape, size);
    }
    return memory.put(this.inner, schemas, shape);
  }

  private schemasOf(name: string): readonly JsonNode[] {
    return this.properties.get(name) ?? this.others;
  }
}
