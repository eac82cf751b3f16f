/**
 * Works out the value that a hidden member gets if its JSON Schema requires it (docs/contract/hidden-fields.md "What a
 * hidden field becomes"). It depends on the schema alone, so it tells nothing of the stored value.
 */
import type { JsonNode } from '../../../core/json/json-node.js';
import { SCHEMA_DEPTH_MAX } from '../../../core/limits/limits.js';
import { NOT_REWRITABLE } from '../../../core/record/verdict.js';
import { emptyMembersOf, emptyTextOf, EPOCH_TEXT, NIL_UUID } from '../connect-types.js';
import { RewriteFault } from '../fault.js';
import { listIn, memberOf, textIn, textsIn } from './nodes.js';
import { CHOICES, isColumn, itemsOf, keywordsIn, propertiesOf, requiredBy, type SchemaFiles } from './schema-files.js';

/**
 * The work for one empty value, in subschemas visited and characters written. References can double both at each
 * level. An object of a thousand required members takes a third of this.
 */
const EMPTY_VALUE_WORK_MAX = 65_536;

/** A larger `minLength` or `minItems` is ignored: padding would make every record large. Real ones are far smaller. */
const FILLING_MAX = 256;

const ADDRESS = 'hidden@hidden.invalid';
const HOST = 'hidden.invalid';

/** A value for each JSON Schema `format` that rejects the empty string. The domain `invalid` is reserved. */
const BY_FORMAT: ReadonlyMap<string, string> = new Map([
  ['date-time', EPOCH_TEXT],
  ['date', '1970-01-01'],
  ['time', '00:00:00Z'],
  ['duration', 'PT0S'],
  ['email', ADDRESS],
  ['idn-email', ADDRESS],
  ['hostname', HOST],
  ['idn-hostname', HOST],
  ['ipv4', '0.0.0.0'],
  ['ipv6', '::'],
  ['uri', 'about:blank'],
  ['iri', 'about:blank'],
  ['uuid', NIL_UUID],
  ['relative-json-pointer', '0'],
]);

/** One zero byte in base64. Java can't build a decimal from zero bytes. */
const ZERO_BYTE = 'AA==';

/** True if validators know this `format`, and would reject a UUID in it, such as the nil UUID or a hash. */
export function refusesUuid(format: string): boolean {
  return BY_FORMAT.has(format) && !/^(uuid|(idn-)?hostname)$/.test(format);
}

export class EmptyValue {
  /** The schema keywords, such as `pattern`, that the values generated so far may violate. */
  readonly unmet = new Set<string>();
  private readonly files: SchemaFiles;
  private work = 0;

  constructor(files: SchemaFiles) {
    this.files = files;
  }

  /** Returns JSON that fits all these subschemas. */
  of(given: readonly JsonNode[], depth = 0): string {
    if (given.every((schema) => this.allowsNull(schema, depth))) return 'null';
    const schemas = this.files.withParts(given, 1);
    const fixed = schemas.flatMap(valuesOf).find(({ kind }) => kind !== 'null');
    this.spend(schemas.length + (fixed ? fixed.end - fixed.start : 0), depth);
    if (fixed !== undefined) return this.files.sourceOf(fixed);
    this.mayBreak(schemas, 'not', 'if');
    const types = schemas.flatMap((schema) => textsIn(schema, 'type'));
    switch (types.find((name) => name !== 'null')) {
      case 'string':
        return this.text(schemas, depth);
      case 'integer':
      case 'number':
        return this.number(schemas, types.includes('integer'));
      case 'boolean':
        return 'false';
      case 'array':
        return this.list(schemas, depth);
      case 'object':
        return this.object(schemas, depth);
      default:
        return 'null';
    }
  }

  /** True if Connect's converter needs a value for the property with these subschemas. */
  isRequiredColumn(property: readonly JsonNode[], depth = 0): boolean {
    return property.some((schema) => isColumn(schema) && !this.allowsNull(schema, depth));
  }

  private text(schemas: readonly JsonNode[], depth: number): string {
    const typed = schemas.map(typedTextOf).find((text) => text !== undefined);
    const shortest = this.least(schemas, 'minLength');
    const text = typed ?? 'x'.repeat(shortest);
    this.spend(text.length, depth);
    this.mayBreak(schemas, 'pattern');
    if (text.length < shortest) this.unmet.add('minLength');
    if (this.files.numbersIn(schemas, 'maxLength').some((most) => text.length > most)) this.unmet.add('maxLength');
    return JSON.stringify(text);
  }

  /** Returns 0 if the bounds allow it, and otherwise a number at the bound that is nearest to 0. */
  private number(schemas: readonly JsonNode[], isInteger: boolean): string {
    const bound = (sign: number, keyword: string, exclusive: string): { at: number; isOpen: boolean } => {
      // Draft 4 has `exclusiveMinimum: true` beside `minimum`.
      const flagged = schemas.filter((schema) => isTrue(memberOf(schema, exclusive)));
      const open = [...this.files.numbersIn(schemas, exclusive), ...this.files.numbersIn(flagged, keyword)];
      const all = [...open, ...this.files.numbersIn(schemas, keyword)];
      const at = sign * all.reduce((most, one) => Math.max(most, sign * one), -Infinity);
      return { at, isOpen: open.includes(at) };
    };
    const [low, high] = [bound(1, 'minimum', 'exclusiveMinimum'), bound(-1, 'maximum', 'exclusiveMaximum')];
    const fits = (value: number): boolean =>
      (low.isOpen ? value > low.at : value >= low.at) &&
      (high.isOpen ? value < high.at : value <= high.at) &&
      (isInteger ? Number.isSafeInteger(value) : Number.isFinite(value));
    if (fits(0)) return '0';
    const [near, inwards] = low.at >= 0 ? [low.at, Math.floor(low.at) + 1] : [high.at, Math.ceil(high.at) - 1];
    const value = [near, inwards, (low.at + high.at) / 2].find(fits);
    if (value === undefined) this.mayBreak(schemas, 'minimum', 'exclusiveMinimum', 'maximum', 'exclusiveMaximum');
    else if (this.files.numbersIn(schemas, 'multipleOf').some((step) => value % step !== 0))
      this.unmet.add('multipleOf');
    return String(value ?? 0);
  }

  private list(schemas: readonly JsonNode[], depth: number): string {
    const count = this.least(schemas, 'minItems');
    this.mayBreak(schemas, 'contains', ...(count > 1 ? ['uniqueItems'] : []));
    // A tuple has a subschema for each position, and any other array has one for all elements.
    const itemSchemas = schemas.map(itemsOf);
    const itemAt = (at: number): JsonNode[] => itemSchemas.flatMap((items) => items[at] ?? items.at(-1) ?? []);
    return `[${Array.from({ length: count }, (_, at) => this.inner(itemAt(at), depth)).join(',')}]`;
  }

  private object(schemas: readonly JsonNode[], depth: number): string {
    const properties = propertiesOf(schemas);
    this.spend(properties.size, depth);
    const typed = schemas.map((schema) => emptyMembersOf(textIn(schema, 'title'))).find(Boolean);
    const names = requiredBy(schemas);
    for (const [name, property] of properties)
      if (typed?.has(name) === true || this.isRequiredColumn(property, depth + 1)) names.add(name);
    this.mayBreak(schemas, 'dependentRequired', 'dependencies');
    if (this.files.numbersIn(schemas, 'minProperties').some((least) => names.size < least))
      this.unmet.add('minProperties');
    const members = Array.from(names, (name) => {
      this.spend(name.length, depth);
      const value = typed?.has(name) ? JSON.stringify(typed.get(name)) : this.inner(properties.get(name) ?? [], depth);
      return `${JSON.stringify(name)}:${value}`;
    });
    return `{${members.join(',')}}`;
  }

  private inner(schemas: readonly JsonNode[], depth: number): string {
    this.spend(1, depth);
    return this.of(schemas, depth + 1);
  }

  /** Returns the length that `minLength` or `minItems` requires, or 0 if that exceeds `FILLING_MAX`. */
  private least(schemas: readonly JsonNode[], keyword: string): number {
    const least = this.files.numbersIn(schemas, keyword).reduce((most, one) => Math.max(most, Math.ceil(one)), 0);
    if (least <= FILLING_MAX) return least;
    this.unmet.add(keyword);
    return 0;
  }

  private mayBreak(schemas: readonly JsonNode[], ...keywords: string[]): void {
    for (const keyword of keywordsIn(schemas, keywords)) this.unmet.add(keyword);
  }

  private allowsNull(schema: JsonNode, depth: number): boolean {
    this.spend(1, depth);
    if (this.files.hasLostRef(schema)) this.unmet.add('$ref');
    const values = valuesOf(schema);
    if (values.length > 0) return values.some(({ kind }) => kind === 'null');
    const types = textsIn(schema, 'type');
    const allows = (part: JsonNode): boolean => this.allowsNull(part, depth + 1);
    return (
      (types.length === 0 || types.includes('null')) &&
      this.files.alsoRequiredBy(schema).every(allows) &&
      CHOICES.map((choice) => listIn(schema, choice)).every((parts) => parts.length === 0 || parts.some(allows))
    );
  }

  private spend(work: number, depth: number): void {
    this.work += work;
    if (this.work > EMPTY_VALUE_WORK_MAX || depth > SCHEMA_DEPTH_MAX)
      throw new RewriteFault(NOT_REWRITABLE, 'its JSON Schema requires a hidden member whose empty value is too large');
  }
}

/** Connect's converter writes the name of a type as its `title`. */
function typedTextOf(schema: JsonNode): string | undefined {
  if (textIn(schema, 'connect.type') === 'bytes') return ZERO_BYTE;
  const allowed = textIn(memberOf(schema, 'connect.parameters'), 'allowed');
  return emptyTextOf(textIn(schema, 'title'), allowed) ?? BY_FORMAT.get(textIn(schema, 'format') ?? '');
}

/** The values of `const` or `enum`. */
function valuesOf(schema: JsonNode): readonly JsonNode[] {
  const only = memberOf(schema, 'const');
  return only === undefined ? listIn(schema, 'enum') : [only];
}

function isTrue(node: JsonNode | undefined): boolean {
  return node?.kind === 'boolean' && node.value;
}
