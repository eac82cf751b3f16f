/**
 * Parses an Avro schema from JSON text into a tree of types (Avro specification, "Schema Declaration";
 * docs/contract/codecs.md §2).
 *
 * Names follow the specification: a name without a dot belongs to the enclosing namespace, and must be defined before
 * it is used. It may also contain hyphens, which tools take from host and table names. Aliases and defaults are kept
 * unchecked, for use in a reader schema. Orders, docs and unknown attributes are ignored. A logical type that is
 * unknown or invalid gives no meaning. A type may be wrapped, as in `{"type": {"type": "int"}}`.
 *
 * Invariants: types are shared by reference, so a recursive type is a cycle. A union contains neither another union nor
 * two indistinguishable branches. The schema depth limit bounds recursion.
 */
import { isDeepStrictEqual } from 'node:util';
import { type JsonDocument, readJson } from '../../../core/json/exact-json.js';
import type { JsonArray, JsonNode, JsonObject, JsonString } from '../../../core/json/json-node.js';
import { pointerToken } from '../../../core/json/json-pointer.js';
import { refuse } from '../../../core/error-codes.js';
import { SCHEMA_BYTES_MAX, SCHEMA_DEPTH_MAX } from '../../../core/limits/limits.js';
import type { Meaning } from '../../../core/record/meaning.js';
import type { ProblemExtras } from '../../../core/text-place.js';
import type { SchemaReference } from '../schema-source.js';
import { meaningByAttributes } from './meanings.js';
import type { Aliased, AvroEnum, AvroField, AvroFixed, AvroNamed, AvroPrimitive, AvroRecord } from './type-tree.js';
import type { AvroSchema, AvroType, AvroUnion } from './type-tree.js';
import { PRIMITIVES, setMeaning, withConversion, withMeaning } from './type-tree.js';

export type * from './type-tree.js';

/**
 * Compiles a schema, or throws a `Refusal` with `invalid_request`. Its `field` is the JSON pointer of the error and
 * `position` is the byte position. `limit` and `given` are set if a limit was exceeded.
 */
export function compileAvro(text: string, references: readonly SchemaReference[] = []): AvroSchema {
  const bytes = Buffer.byteLength(text, 'utf8');
  if (bytes > SCHEMA_BYTES_MAX) {
    refuse(
      'invalid_request',
      `The Avro schema has ${bytes} bytes, but the limit is ${SCHEMA_BYTES_MAX}. Remove white space or "doc" attributes.`,
      {
        field: '',
        limit: SCHEMA_BYTES_MAX,
        given: bytes,
      },
    );
  }
  const named = new Map<string, AvroNamed>();
  // Two references may name types of the same schema.
  for (const used of new Set(references.map((reference) => reference.text))) {
    const document = readJson(used);
    new SchemaReader(document, named).read(document.root);
  }
  const document = readJson(text);
  return { family: 'avro', root: new SchemaReader(document, named).read(document.root) };
}

const NAME = /^[A-Za-z_][A-Za-z0-9_-]*$/;
const FULL_NAME = /^[A-Za-z_][A-Za-z0-9_-]*(?:\.[A-Za-z_][A-Za-z0-9_-]*)*$/;
/** Error messages quote at most this many characters of a name. */
const SHOWN_MAX = 64;

/** The location of a type within the schema. */
interface TypeContext {
  /** JSON pointer of the node. */
  readonly pointer: string;
  /** The enclosing namespace, or an empty string. */
  readonly namespace: string;
  /** The number of enclosing types. */
  readonly level: number;
}

class SchemaReader {
  private readonly document: JsonDocument;
  private readonly primitives = new Map<string, AvroPrimitive>(PRIMITIVES.map((kind) => [kind, { kind }]));
  private readonly named: Map<string, AvroNamed>;
  /** The names that this text defines. */
  private readonly defined = new Set<string>();

  constructor(document: JsonDocument, named: Map<string, AvroNamed>) {
    this.named = named;
    this.document = document;
  }

  read(root: JsonNode): AvroType {
    return this.type(root, { pointer: '', namespace: '', level: 0 });
  }

  private type(node: JsonNode, context: TypeContext): AvroType {
    if (context.level > SCHEMA_DEPTH_MAX) {
      this.fail(node, context.pointer, `Types may be nested at most ${SCHEMA_DEPTH_MAX} levels deep.`, {
        limit: SCHEMA_DEPTH_MAX,
        given: context.level,
      });
    }
    switch (node.kind) {
      case 'string':
        return this.reference(node, context);
      case 'array':
        return this.union(node, context);
      case 'object':
        return this.definition(node, context);
      default:
        return this.fail(node, context.pointer, `Expected a type name, an object or an array, but got ${node.kind}.`, {
          given: node.kind,
        });
    }
  }

  private reference(node: JsonString, { pointer, namespace }: TypeContext): AvroType {
    const name = node.value;
    const primitive = this.primitives.get(name);
    if (primitive !== undefined) return primitive;
    const fullName = name.includes('.') || namespace === '' ? name : `${namespace}.${name}`;
    const found = this.named.get(fullName);
    if (found !== undefined) return found;
    const meant = fullName === name ? quoted(name) : `${quoted(name)}, which means ${quoted(fullName)} here`;
    return this.fail(node, pointer, `Unknown type ${meant}. Check the spelling, or define it before it is used.`, {
      given: shown(name),
    });
  }

  private union(node: JsonArray, context: TypeContext): AvroUnion {
    const branches: AvroType[] = [];
    const seen = new Set<string>();
    for (const [index, item] of node.items.entries()) {
      const inner = inside(context, String(index));
      const branch = this.type(item, inner);
      if (branch.kind === 'union')
        this.fail(item, inner.pointer, 'A union cannot contain another union. Merge their branches.', {
          given: 'union',
        });
      const what = 'name' in branch ? branch.name : branch.kind;
      if (seen.has(what))
        this.fail(item, inner.pointer, `The union lists ${quoted(what)} twice. Remove one.`, { given: what });
      seen.add(what);
      branches.push(branch);
    }
    return { kind: 'union', branches };
  }

  private definition(node: JsonObject, context: TypeContext): AvroType {
    const type = this.attribute(node, 'type', context.pointer);
    const inner = inside(context, 'type');
    if (type.kind !== 'string') return this.type(type, inner);
    switch (type.value) {
      case 'record':
      case 'enum':
      case 'fixed':
        return this.namedType(type.value, node, context);
      case 'array':
        return {
          kind: 'array',
          items: this.type(this.attribute(node, 'items', context.pointer), inside(context, 'items')),
        };
      case 'map':
        return {
          kind: 'map',
          values: this.type(this.attribute(node, 'values', context.pointer), inside(context, 'values')),
        };
      default: {
        const known = this.reference(type, inner);
        // A named type means what its own definition says.
        return 'name' in known ? known : this.withAttributes(node, known);
      }
    }
  }

  /** Apicurio's serializers write a shared `fixed` out in every text that uses it. So another text may have an equal type. */
  private namedType(kind: AvroNamed['kind'], node: JsonObject, context: TypeContext): AvroNamed {
    const { name, namespace } = this.newName(node, context);
    const earlier = this.named.get(name);
    const type =
      kind === 'record'
        ? this.record(node, context, name, namespace)
        : kind === 'enum'
          ? this.enumeration(node, context, name)
          : this.fixed(node, context, name);
    if (earlier !== undefined && !isDeepStrictEqual(earlier, type)) {
      const detail = `${quoted(name)} is defined differently in a reference. Rename one of the two.`;
      this.fail(node, context.pointer, detail, { given: shown(name) });
    }
    this.named.set(name, earlier ?? type);
    return earlier ?? type;
  }

  private withAttributes<Type extends AvroType>(node: JsonObject, type: Type): Type {
    const parameters = lastMember(node, 'connect.parameters');
    return withConversion(withMeaning(type, this.meaning(node, type)), {
      logicalType: textOf(node, 'logicalType'),
      javaClass: textOf(node, 'java-class'),
      connectName: textOf(node, 'connect.name'),
      connectAllowed: parameters?.kind === 'object' ? textOf(parameters, 'allowed') : undefined,
      hasConnectDefault: (lastMember(node, 'connect.default')?.kind ?? 'null') !== 'null',
    });
  }

  /** Returns what the attributes of a definition say that its type means. */
  private meaning(node: JsonObject, type: AvroType): Meaning | undefined {
    const scale = lastMember(node, 'scale');
    const parameters = lastMember(node, 'connect.parameters');
    const connectScale = parameters?.kind === 'object' ? textOf(parameters, 'scale') : undefined;
    return meaningByAttributes(type, {
      logicalType: textOf(node, 'logicalType'),
      scale: scale && (scale.kind === 'number' ? this.document.doubleOf(scale) : NaN),
      connectName: textOf(node, 'connect.name'),
      connectScale: /^\d+$/.test(connectScale ?? '') ? Number(connectScale) : undefined,
    });
  }

  private record(node: JsonObject, context: TypeContext, name: string, namespace: string): AvroRecord {
    const fields: AvroField[] = [];
    const record: AvroRecord = { kind: 'record', name, fields, ...aliasesOf(node) };
    // Register the record first, because its fields may refer to it.
    this.named.set(name, record);
    const { items, pointer } = this.list(node, 'fields', context.pointer);
    const seen = new Set<string>();
    for (const [index, item] of items.entries()) {
      const at = `${pointer}/${index}`;
      if (item.kind !== 'object')
        this.fail(item, at, `A field must be an object with "name" and "type", but got ${item.kind}.`, {
          given: item.kind,
        });
      const fieldName = this.plainName(this.attribute(item, 'name', at), `${at}/name`, 'The name of a field', seen);
      const type = this.type(this.attribute(item, 'type', at), {
        pointer: `${at}/type`,
        namespace,
        level: context.level + 1,
      });
      const byDefault = lastMember(item, 'default');
      const defaulted = byDefault && { defaultText: this.document.sourceOf(byDefault) };
      fields.push({ name: fieldName, type, ...aliasesOf(item), ...tagsOf(item), ...defaulted });
    }
    return setMeaning(record, this.meaning(node, record));
  }

  private enumeration(node: JsonObject, context: TypeContext, name: string): AvroEnum {
    const { items, pointer } = this.list(node, 'symbols', context.pointer);
    const seen = new Set<string>();
    const symbols = items.map((item, index) => this.plainName(item, `${pointer}/${index}`, 'A symbol', seen));
    const byDefault = lastMember(node, 'default');
    const defaulted = byDefault?.kind === 'string' && { defaultSymbol: byDefault.value };
    return { kind: 'enum', name, symbols, ...aliasesOf(node), ...defaulted };
  }

  private fixed(node: JsonObject, context: TypeContext, name: string): AvroFixed {
    const size = this.attribute(node, 'size', context.pointer);
    const value = size.kind === 'number' && size.isInteger ? this.document.doubleOf(size) : -1;
    if (!Number.isSafeInteger(value) || value < 0) {
      this.fail(
        size,
        `${context.pointer}/size`,
        `"size" must be an integer of 0 or more, but got ${shown(this.document.sourceOf(size))}.`,
        {
          given: shown(this.document.sourceOf(size)),
        },
      );
    }
    const plain: AvroFixed = { kind: 'fixed', name, size: value, ...aliasesOf(node) };
    return this.withAttributes(node, plain);
  }

  /** Returns the full name of the type that `node` defines, and the namespace for names inside it. */
  private newName(node: JsonObject, { pointer, namespace: outer }: TypeContext): { name: string; namespace: string } {
    const given = this.text(this.attribute(node, 'name', pointer), `${pointer}/name`, 'The name of a type');
    if (!FULL_NAME.test(given.value)) this.failName(given, `${pointer}/name`, 'The name of a type');
    const lastDot = given.value.lastIndexOf('.');
    let namespace = lastDot < 0 ? outer : given.value.slice(0, lastDot);
    const attribute = this.optional(node, 'namespace', pointer);
    if (attribute !== undefined) {
      const own = this.text(attribute, `${pointer}/namespace`, 'A namespace');
      if (own.value !== '' && !FULL_NAME.test(own.value)) this.failName(own, `${pointer}/namespace`, 'A namespace');
      if (lastDot < 0) namespace = own.value;
    }
    const simple = given.value.slice(lastDot + 1);
    if (this.primitives.has(simple)) {
      this.fail(given, `${pointer}/name`, `${quoted(simple)} is a primitive type. Choose another name.`, {
        given: given.value,
      });
    }
    const name = namespace === '' ? simple : `${namespace}.${simple}`;
    if (this.defined.has(name)) {
      this.fail(
        given,
        `${pointer}/name`,
        `${quoted(name)} is already defined. Refer to it by name, or rename one of the two.`,
        { given: shown(name) },
      );
    }
    this.defined.add(name);
    return { name, namespace };
  }

  /** Reads a name without dots and adds it to `seen`. Fails if it is already there. */
  private plainName(node: JsonNode, pointer: string, what: string, seen: Set<string>): string {
    const name = this.text(node, pointer, what);
    if (!NAME.test(name.value)) this.failName(name, pointer, what);
    if (seen.has(name.value)) {
      this.fail(node, pointer, `${what} must be unique, but ${quoted(name.value)} appears twice.`, {
        given: shown(name.value),
      });
    }
    seen.add(name.value);
    return name.value;
  }

  private text(node: JsonNode, pointer: string, what: string): JsonString {
    return node.kind === 'string'
      ? node
      : this.fail(node, pointer, `${what} must be a string, but got ${node.kind}.`, { given: node.kind });
  }

  private list(node: JsonObject, key: string, context: string): { items: readonly JsonNode[]; pointer: string } {
    const pointer = `${context}/${key}`;
    const value = this.attribute(node, key, context);
    if (value.kind !== 'array')
      this.fail(value, pointer, `"${key}" must be an array, but got ${value.kind}.`, { given: value.kind });
    return { items: value.items, pointer };
  }

  private attribute(node: JsonObject, key: string, pointer: string): JsonNode {
    return this.optional(node, key, pointer) ?? this.fail(node, pointer, `The required attribute "${key}" is missing.`);
  }

  private optional(node: JsonObject, key: string, pointer: string): JsonNode | undefined {
    let found: JsonNode | undefined;
    for (const member of node.members) {
      if (member.key.value !== key) continue;
      if (found !== undefined)
        this.fail(member.key, `${pointer}/${pointerToken(key)}`, `"${key}" appears twice. Remove one.`);
      found = member.value;
    }
    return found;
  }

  private failName(node: JsonString, pointer: string, what: string): never {
    return this.fail(
      node,
      pointer,
      `${what} must start with a letter or underscore, followed by letters, digits, underscores or hyphens, but got ${quoted(node.value)}.`,
      { given: shown(node.value) },
    );
  }

  private fail(node: JsonNode, pointer: string, detail: string, more: ProblemExtras = {}): never {
    return this.document.refuseAt(node.start, 'invalid_request', `Invalid Avro schema at "${pointer}". ${detail}`, {
      field: pointer,
      ...more,
    });
  }
}

function lastMember({ members }: JsonObject, name: string): JsonNode | undefined {
  return members.findLast(({ key }) => key.value === name)?.value;
}

function textOf(node: JsonObject, name: string): string | undefined {
  const member = lastMember(node, name);
  return member?.kind === 'string' ? member.value : undefined;
}

function aliasesOf(node: JsonObject): Aliased {
  const list = lastMember(node, 'aliases');
  if (list?.kind !== 'array') return {};
  return { aliases: new Set(textsIn(list)) };
}

function tagsOf(node: JsonObject): Pick<AvroField, 'tags'> {
  const list = lastMember(node, 'confluent:tags');
  return list?.kind === 'array' ? { tags: textsIn(list) } : {};
}

function textsIn({ items }: JsonArray): string[] {
  return items.flatMap((item) => (item.kind === 'string' ? [item.value] : []));
}

function inside(context: TypeContext, token: string): TypeContext {
  return { pointer: `${context.pointer}/${token}`, namespace: context.namespace, level: context.level + 1 };
}

function shown(name: string): string {
  return name.length > SHOWN_MAX ? `${name.slice(0, SHOWN_MAX)}…` : name;
}

/** Quotes a name for a message. */
export function quoted(name: string): string {
  return JSON.stringify(shown(name));
}
