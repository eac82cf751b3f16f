/**
 * Turns the default of a reader's field into a type that takes no bytes and always has that value. For example, the
 * default `{"tags": ["new"]}` becomes a record with a tuple with one constant. Decoders then need no other rule for it.
 */
import { type JsonDocument, readJson } from '../../../core/json/exact-json.js';
import type { JsonNode, JsonObject } from '../../../core/json/json-node.js';
import type { AvroConstant, AvroField, AvroMap, AvroRecord, AvroType } from './schema.js';
import { meaningOf, withMeaning } from './type-tree.js';

/** Counts steps of work at a level of recursion. Throws if there are too many of either. */
export type Spend = (steps: number, level: number) => void;

/** Reading a few characters of JSON costs about as much as one other step. */
const CHARACTERS_PER_STEP = 8;

/** Returns undefined if the field has no default, or one that doesn't fit its type. */
export function defaultOf(field: AvroField, level: number, spend: Spend): AvroType | undefined {
  if (field.defaultText === undefined) return undefined;
  spend(field.defaultText.length / CHARACTERS_PER_STEP, level);
  const document = readJson(field.defaultText);
  return new DefaultReader(document, spend).value(field.type, document.root, level);
}

class DefaultReader {
  private readonly document: JsonDocument;
  private readonly spend: Spend;

  constructor(document: JsonDocument, spend: Spend) {
    this.document = document;
    this.spend = spend;
  }

  value(type: AvroType, node: JsonNode, level: number): AvroType | undefined {
    this.spend(1, level);
    if (type.kind === 'union') {
      for (const branch of type.branches) {
        const value = this.value(branch, node, level);
        if (value !== undefined) return value;
      }
      return undefined;
    }
    switch (node.kind) {
      case 'null':
        return type.kind === 'null' ? type : undefined;
      case 'boolean':
        return type.kind === 'boolean' ? constant(node.value) : undefined;
      case 'number':
        return numberOf(type, this.document.integerOf(node), this.document.doubleOf(node));
      case 'string':
        return node.isUnpaired ? undefined : this.text(type, node.value, level);
      case 'array': {
        if (type.kind !== 'array') return undefined;
        const items = node.items.map((item) => this.value(type.items, item, level + 1));
        return items.every((item) => item !== undefined) ? { kind: 'tuple', items } : undefined;
      }
      case 'object':
        return type.kind === 'record' || type.kind === 'map' ? this.object(type, node, level) : undefined;
    }
  }

  private text(type: AvroType, text: string, level: number): AvroType | undefined {
    if (type.kind === 'string' || (type.kind === 'enum' && type.symbols.includes(text)))
      return withMeaning(constant(text), meaningOf(type));
    if (type.kind !== 'bytes' && (type.kind !== 'fixed' || type.size !== text.length)) return undefined;
    this.spend(text.length, level);
    // Each character stands for one byte.
    const bytes = Buffer.from(text, 'latin1');
    if (bytes.toString('latin1') !== text) return undefined;
    return withMeaning({ kind: 'tuple', items: Array.from(bytes, (byte) => constant(BigInt(byte))) }, meaningOf(type));
  }

  private object(type: AvroRecord | AvroMap, node: JsonObject, level: number): AvroType | undefined {
    this.spend(node.members.length, level);
    if (node.members.some(({ key }) => key.isUnpaired)) return undefined;
    const members = new Map(node.members.map(({ key, value }) => [key.value, value]));
    const wanted =
      type.kind === 'record' ? type.fields : [...members.keys()].map((name) => ({ name, type: type.values }));
    const fields: AvroField[] = [];
    for (const field of wanted) {
      const member = members.get(field.name);
      const value = member ? this.value(field.type, member, level + 1) : defaultOf(field, level + 1, this.spend);
      if (value === undefined) return undefined;
      fields.push({ name: field.name, type: value });
    }
    return withMeaning({ kind: 'record', name: '', fields }, meaningOf(type));
  }
}

function numberOf(type: AvroType, integer: bigint | undefined, double: number): AvroType | undefined {
  const { kind } = type;
  if (kind === 'int' || kind === 'long') {
    const fits = integer !== undefined && BigInt.asIntN(kind === 'int' ? 32 : 64, integer) === integer;
    return fits ? withMeaning(constant(integer), meaningOf(type)) : undefined;
  }
  const value = kind === 'float' ? Math.fround(double) : double;
  const fits = (kind === 'float' || kind === 'double') && Number.isFinite(value);
  return fits ? withMeaning(constant(value), meaningOf(type)) : undefined;
}

function constant(value: AvroConstant['value']): AvroConstant {
  return { kind: 'constant', value };
}
