/** A JSON Schema with the files that it refers to, and the subschemas that describe one value together. */
import { type JsonForm, refTargets } from '../../codec/json-schema-refs.js';
import type { JsonSchemaTexts } from '../../codec/schema-source.js';
import type { JsonDocument } from '../../../core/json/exact-json.js';
import type { JsonNode } from '../../../core/json/json-node.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import { RewriteFault } from '../fault.js';
import { listIn, memberOf, readSchema, textIn, textsIn } from './nodes.js';

export const CHOICES = ['anyOf', 'oneOf'];

const NODES: JsonForm<JsonNode> = {
  child: (node, name) => (node.kind === 'array' ? node.items[Number(name)] : memberOf(node, name)),
  children: (node) =>
    node.kind === 'array' ? node.items : node.kind === 'object' ? node.members.map(({ value }) => value) : [],
  text: textIn,
};

export class SchemaFiles {
  readonly root: JsonNode;
  private readonly documents = new Map<JsonNode, JsonDocument>();
  private readonly targets: ReadonlyMap<JsonNode, JsonNode | undefined>;

  constructor({ text, references = [] }: JsonSchemaTexts) {
    const own = { name: '', document: readSchema(text) };
    const files = [own, ...references.flatMap(({ name, text: other }) => readable(name, other))];
    this.root = own.document.root;
    for (const { document } of files) this.documents.set(document.root, document);
    // Iterating a Map also visits the entries that are added meanwhile, so this reaches every descendant.
    for (const [node, document] of this.documents)
      for (const child of NODES.children(node)) this.documents.set(child, document);
    this.targets = refTargets(
      files.map(({ name, document }) => ({ name, root: document.root })),
      NODES,
    );
  }

  sourceOf(node: JsonNode): string {
    return this.documents.get(node)!.sourceOf(node);
  }

  /** Returns the finite numbers that these subschemas give to a keyword. */
  numbersIn(schemas: readonly JsonNode[], keyword: string): number[] {
    const nodes = schemas.flatMap((schema) => listIn(schema, keyword)).filter(({ kind }) => kind === 'number');
    return nodes.map((node) => Number(this.sourceOf(node))).filter(Number.isFinite);
  }

  /** Adds the subschemas from `$ref` and `allOf`, and the first `branches` ones of each `anyOf` and `oneOf`. */
  withParts(schemas: readonly JsonNode[], branches: number, more?: (schema: JsonNode) => JsonNode[]): JsonNode[] {
    // Iterating a Set also visits the items that are added meanwhile, each only once.
    const found = new Set(schemas);
    for (const schema of found) {
      const chosen = CHOICES.flatMap((choice) => listIn(schema, choice).slice(0, branches));
      for (const part of [...this.alsoRequiredBy(schema), ...chosen, ...(more?.(schema) ?? [])]) found.add(part);
    }
    return [...found];
  }

  /** Returns the subschemas of `$ref` and `allOf`. */
  alsoRequiredBy(schema: JsonNode): JsonNode[] {
    const target = this.targets.get(schema);
    return [...(target ? [target] : []), ...listIn(schema, 'allOf')];
  }

  /** True if it has a `$ref` that leads to none of the files. */
  hasLostRef(schema: JsonNode): boolean {
    return this.targets.has(schema) && this.targets.get(schema) === undefined;
  }
}

/** A reference that can't be read counts as missing. The schema itself may not need it. */
function readable(name: string, text: string): { name: string; document: JsonDocument }[] {
  return unlessThrown(() => [{ name, document: readSchema(text) }], RewriteFault) ?? [];
}

export function requiredBy(schemas: readonly JsonNode[]): Set<string> {
  return new Set(schemas.flatMap((schema) => textsIn(schema, 'required')));
}

export function propertiesOf(schemas: readonly JsonNode[]): Map<string, JsonNode[]> {
  const byName = new Map<string, JsonNode[]>();
  for (const schema of schemas) {
    const properties = memberOf(schema, 'properties');
    for (const { key, value } of properties?.kind === 'object' ? properties.members : []) {
      byName.getOrInsert(key.value, []).push(value);
    }
  }
  return byName;
}

/** Returns the subschemas for members that `properties` doesn't name. All `patternProperties` count, unmatched. */
export function otherMembersOf(schema: JsonNode): JsonNode[] {
  const patterns = memberOf(schema, 'patternProperties');
  return [...listIn(schema, 'additionalProperties'), ...(patterns ? NODES.children(patterns) : [])];
}

export function itemsOf(schema: JsonNode): JsonNode[] {
  return [...listIn(schema, 'prefixItems'), ...listIn(schema, 'items')];
}

/** True for a property that Kafka Connect's converter wrote. The converter requires a value unless it is nullable. */
export function isColumn(property: JsonNode): boolean {
  return memberOf(property, 'connect.index') !== undefined;
}

/** Returns the keywords that any of these subschemas has. */
export function keywordsIn(schemas: readonly JsonNode[], keywords: readonly string[]): string[] {
  return keywords.filter((keyword) => schemas.some((schema) => memberOf(schema, keyword) !== undefined));
}
