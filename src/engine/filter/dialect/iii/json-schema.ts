/**
 * Follows a path through a JSON Schema, to find out whether it is declared, impossible, left open or too complex to
 * check (docs/contract/iii-filter.md §7).
 *
 * It follows `properties`, `items`, `prefixItems`, local references, and wrappers around one schema (such as `anyOf`
 * with null). All keywords of a schema apply at once, so one keyword is enough to rule a path out. Anything more
 * complex is reported as not followed, which means that "impossible" is never wrong.
 *
 * Only the parts that a path leads to are read. Results are cached per object, so even a crafted schema costs no more
 * than its length. Circular references stop at `HOPS_MAX`.
 */
import type { JsonDocument } from '../../../../core/json/exact-json.js';
import type { JsonNode, JsonObject } from '../../../../core/json/json-node.js';
import { unlessThrown } from '../../../../core/unless-thrown.js';
import { shown } from '../filter-reader.js';
import type { Step } from '../../ir.js';

/** The most references and wrappers to follow in one step. Real schemas have one or two in a row. */
const HOPS_MAX = 32;

/** Any element of an array, as `$any` looks at them. */
export const ANY_ELEMENT = Symbol('any element');

export type SchemaStep = Step | typeof ANY_ELEMENT;

/** The result of following one step in a schema. */
type Stepped =
  | { readonly kind: 'declared'; readonly schema: JsonNode }
  /** Ruled out, by a closed schema that has only `keys` or by a `false` one. */
  | { readonly kind: 'impossible'; readonly keys: readonly string[] }
  /** Not declared and not ruled out. */
  | { readonly kind: 'open' }
  /** The schema only allows types that can't have this member or element. */
  | { readonly kind: 'unfit'; readonly types: string }
  | { readonly kind: 'not followed'; readonly construct: string };

/** The result for a whole path. `step` is the index of the undeclared step, or −1 if the first schema is `false`. */
export type SchemaLookup =
  | (Stepped & { readonly kind: 'declared' })
  | (Exclude<Stepped, { readonly kind: 'declared' }> & { readonly step: number });

type Keywords = ReadonlyMap<string, JsonNode>;

const RULED_OUT = { kind: 'impossible', keys: [] } as const;

/** A schema document that has been read. */
export class JsonSchema {
  readonly root: JsonNode;
  private readonly keywords = new Map<JsonObject, Keywords>();
  private readonly wrapped = new Map<JsonObject, JsonNode | string | undefined>();

  constructor({ root }: JsonDocument) {
    this.root = root;
  }

  /** Follows steps from a schema of this document. */
  follow(from: JsonNode, steps: readonly SchemaStep[]): SchemaLookup {
    if (this.isFalse(from)) return { ...RULED_OUT, step: -1 };
    let schema = from;
    for (const [step, wanted] of steps.entries()) {
      const stepped = this.step(schema, wanted);
      if (stepped.kind !== 'declared') return { ...stepped, step };
      if (this.isFalse(stepped.schema)) return { ...RULED_OUT, step };
      schema = stepped.schema;
    }
    return { kind: 'declared', schema };
  }

  private step(from: JsonNode, step: SchemaStep): Stepped {
    let schema = from;
    for (let hops = 0; hops < HOPS_MAX; hops += 1) {
      if (schema.kind !== 'object') return { kind: 'open' };
      const keywords = this.keywordsOf(schema);
      const own = step === ANY_ELEMENT ? elementIn(keywords) : this.memberIn(keywords, step);
      if (own !== undefined) return own;
      const behind = this.behind(schema);
      if (behind === undefined) return { kind: 'open' };
      if (typeof behind === 'string') return { kind: 'not followed', construct: behind };
      schema = behind;
    }
    return { kind: 'not followed', construct: 'a `$ref` that leads in a circle' };
  }

  /** Finds a member or an indexed element using only the schema's own keywords. Returns undefined if they don't say. */
  private memberIn(keywords: Keywords, { key, index }: Step): Stepped | undefined {
    const properties = keywords.get('properties');
    const members = properties?.kind === 'object' ? this.keywordsOf(properties) : undefined;
    const member = members?.get(key);
    if (member !== undefined) return { kind: 'declared', schema: member };
    const types = typesOf(keywords);
    if (index !== -1 && (types?.includes('array') ?? (keywords.has('items') || keywords.has('prefixItems')))) {
      return elementAt(keywords, index);
    }
    if (types !== undefined && !types.includes('object')) return { kind: 'unfit', types: shown(types.join(' or ')) };
    if (keywords.has('patternProperties')) return { kind: 'not followed', construct: '`patternProperties`' };
    const others = keywords.get('additionalProperties');
    if (others?.kind === 'object') return { kind: 'declared', schema: others };
    if (others?.kind !== 'boolean' || others.value) return undefined;
    // A schema without a type also allows arrays, and `additionalProperties` doesn't restrict those.
    if (index !== -1 && types === undefined) return undefined;
    return { kind: 'impossible', keys: [...(members?.keys() ?? [])] };
  }

  /** Returns the schema behind a reference or wrapper, the name of a construct that we don't follow, or undefined. */
  private behind(schema: JsonObject): JsonNode | string | undefined {
    return this.wrapped.getOrInsertComputed(schema, () => this.findWrapped(schema, this.keywordsOf(schema)));
  }

  private findWrapped(schema: JsonObject, keywords: Keywords): JsonNode | string | undefined {
    // References below an `$id` are relative to it, not to the root.
    if (schema !== this.root && keywords.has('$id')) return 'an `$id` inside the schema';
    const unclear = ['$dynamicRef', '$recursiveRef', 'if', 'dependentSchemas'].find((name) => keywords.has(name));
    if (unclear !== undefined) return `\`${unclear}\``;
    const found: (JsonNode | string)[] = [];
    const reference = keywords.get('$ref');
    if (reference !== undefined)
      found.push(this.referred(reference) ?? 'a `$ref` that does not resolve within the schema');
    for (const name of ['anyOf', 'oneOf', 'allOf']) {
      const branches = keywords.get(name);
      if (branches?.kind !== 'array') continue;
      const { items } = branches;
      const some = name === 'allOf' || items.length === 1 ? items : items.filter((branch) => !this.isNull(branch));
      found.push(some.length === 1 ? some[0]! : `\`${name}\` of ${some.length} schemas`);
    }
    return found.length > 1 ? 'several schemas that apply together' : found[0];
  }

  /** Resolves a local reference: `#`, or `#/` followed by a pointer. */
  private referred(reference: JsonNode): JsonNode | undefined {
    if (reference.kind !== 'string' || !/^#(?:\/|$)/.test(reference.value)) return undefined;
    let node: JsonNode | undefined = this.root;
    for (const token of reference.value.split('/').slice(1)) {
      const name = unescaped(token);
      if (node?.kind === 'object') node = this.keywordsOf(node).get(name);
      else node = node?.kind === 'array' && /^\d{1,9}$/.test(name) ? node.items[Number(name)] : undefined;
    }
    return node;
  }

  /** True for a `false` schema, also behind references and wrappers. */
  private isFalse(from: JsonNode): boolean {
    let schema: JsonNode | string | undefined = from;
    for (let hops = 0; hops < HOPS_MAX && typeof schema === 'object'; hops += 1) {
      if (schema.kind !== 'object') return schema.kind === 'boolean' && !schema.value;
      schema = this.behind(schema);
    }
    return false;
  }

  private isNull(schema: JsonNode): boolean {
    if (schema.kind !== 'object') return false;
    const keywords = this.keywordsOf(schema);
    return typesOf(keywords)?.join() === 'null' || keywords.get('const')?.kind === 'null';
  }

  /** Returns an object's members by name. As in most JSON parsers, the last of a repeated name wins. */
  private keywordsOf(object: JsonObject): Keywords {
    return this.keywords.getOrInsertComputed(
      object,
      () => new Map(object.members.map(({ key, value }) => [key.value, value])),
    );
  }
}

/** Returns the types that `type` allows, or undefined if the keyword is missing. */
function typesOf(keywords: Keywords): readonly string[] | undefined {
  const type = keywords.get('type');
  if (type === undefined) return undefined;
  const types = type.kind === 'array' ? type.items.slice(0, TYPES_MAX) : [type];
  return types.flatMap((one) => (one.kind === 'string' ? [one.value] : []));
}

/** JSON Schema has seven types. */
const TYPES_MAX = 7;

/** The first elements may have schemas of their own: in `prefixItems`, in older drafts in a list of `items`. */
function elementAt(keywords: Keywords, index: number): Stepped | undefined {
  const items = keywords.get('items');
  const isOlder = items?.kind === 'array';
  const first = isOlder ? items : keywords.get('prefixItems');
  const own = first?.kind === 'array' ? first.items[index] : undefined;
  const schema = own ?? (isOlder ? keywords.get('additionalItems') : items);
  return schema && { kind: 'declared', schema };
}

function elementIn(keywords: Keywords): Stepped | undefined {
  const types = typesOf(keywords);
  if (types !== undefined && !types.includes('array')) return { kind: 'unfit', types: shown(types.join(' or ')) };
  const items = keywords.get('items');
  if (items?.kind === 'array' || keywords.has('prefixItems')) {
    return { kind: 'not followed', construct: 'elements with schemas of their own' };
  }
  return items && { kind: 'declared', schema: items };
}

/** Decodes one token of a JSON pointer in a URI. Invalid percent-encoding is left as it is. */
function unescaped(token: string): string {
  const text = unlessThrown(() => decodeURIComponent(token)) ?? token;
  return text.replaceAll('~1', '/').replaceAll('~0', '~');
}
