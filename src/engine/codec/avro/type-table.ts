/**
 * Describes the types of the values that filters read to the WebAssembly kernel, which needs them to decode a whole
 * list or object: Avro bytes carry no types, field names or enum symbols. An entry starts with the code of the
 * instruction (`instructions.ts`) that reads such a value.
 *
 *     NULL, STRING … BOOLEAN, BYTES
 *     FIXED   size
 *     ENUM    names                 `names`: the index of the first name in `nameStarts`
 *     ARRAY   type                  `type`: the index of another entry's first word
 *     MAP     type
 *     UNION   type…
 *     OBJECT  fields names type…
 *
 * With `isTyped`, the entry of a type that has a logical type (a meaning) starts with two more words:
 *
 *     TYPED   meaning               `meaning`: its number in `meanings`
 *
 * With a reader schema there are also:
 *
 *     PRUNED    fields names type…  an OBJECT with HIDDEN fields
 *     HIDDEN    type
 *     TUPLE     items type…
 *     CONSTANT  code low high       a BOOLEAN, LONG or DOUBLE by its bits, or a STRING by the index of its name
 *     PROMOTED  code                an integer that is shown as a FLOAT or DOUBLE
 *
 * Invariant: a type has at most one entry, so the table grows with the schemas and not with the paths.
 */
import { MeaningTable } from '../../../core/record/meaning.js';
import { NameTable } from '../name-table.js';
import * as op from './instructions.js';
import type { AvroConstant, AvroEnum, AvroRecord, AvroType } from './schema.js';
import { meaningOf } from './type-tree.js';

export class TypeTable {
  readonly words: number[] = [];
  /** Field names and enum symbols. Name `i` is at `nameStarts[i]`…`nameStarts[i + 1]`. */
  readonly names = new NameTable();
  readonly nameStarts: number[] = [0];
  readonly meanings = new MeaningTable();
  private readonly isTyped: boolean;
  private readonly entries = new Map<AvroType, number>();
  private readonly firstNames = new Map<AvroEnum | AvroRecord, number>();

  constructor(isTyped: boolean) {
    this.isTyped = isTyped;
  }

  /** Returns the number of the type's meaning, or 0. */
  meaningOf(type: AvroType): number {
    return this.isTyped ? this.meanings.numberOf(meaningOf(type)) : 0;
  }

  /** Returns the entry of `type`, after adding it and all types inside it. */
  entryOf(type: AvroType): number {
    const { entries, words } = this;
    // This uses a queue, because a chain of references can be longer than the call stack allows.
    const queue = [type];
    const links: [word: number, target: AvroType][] = [];
    for (const next of queue) {
      if (entries.has(next)) continue;
      entries.set(next, words.length);
      if (this.meaningOf(next) !== 0) words.push(op.TYPED, this.meaningOf(next));
      for (const part of this.partsOf(next)) {
        if (typeof part === 'number') words.push(part);
        else {
          links.push([words.push(0) - 1, part]);
          queue.push(part);
        }
      }
    }
    for (const [word, target] of links) words[word] = entries.get(target)!;
    return entries.get(type)!;
  }

  /** Like `entryOf`, but steps over the words of a meaning. */
  plainEntryOf(type: AvroType): number {
    return this.entryOf(type) + (this.meaningOf(type) === 0 ? 0 : 2);
  }

  /** Returns the index of an enum's first symbol, or of a record's first field name. The others follow it. */
  namesOf(type: AvroEnum | AvroRecord): number {
    if (!this.firstNames.has(type)) {
      this.firstNames.set(type, this.nameStarts.length - 1);
      for (const name of type.kind === 'enum' ? type.symbols : type.fields.map((field) => field.name)) {
        this.addName(name);
      }
    }
    return this.firstNames.get(type)!;
  }

  /** Returns the index of the new name. */
  private addName(name: string): number {
    this.names.add(name);
    return this.nameStarts.push(this.names.length) - 2;
  }

  private constantWords({ value }: AvroConstant): number[] {
    if (typeof value === 'string') return [op.STRING, this.addName(value), 0];
    if (typeof value === 'boolean') return [op.BOOLEAN, Number(value), 0];
    if (typeof value === 'bigint') return [op.LONG, ...new Int32Array(BigInt64Array.of(value).buffer)];
    return [op.DOUBLE, ...new Int32Array(Float64Array.of(value).buffer)];
  }

  private partsOf(type: AvroType): (number | AvroType)[] {
    switch (type.kind) {
      case 'null':
        return [op.NULL];
      case 'bytes':
        return [op.BYTES];
      case 'fixed':
        return [op.FIXED, Math.min(type.size, op.OPERAND_MAX)];
      case 'enum':
        return [op.ENUM, this.namesOf(type)];
      case 'array':
        return [op.ARRAY, type.items];
      case 'map':
        return [op.MAP, type.values];
      case 'union':
        return [op.UNION, ...type.branches];
      case 'record': {
        const types = type.fields.map((field) => field.type);
        const code = types.some(({ kind }) => kind === 'hidden') ? op.PRUNED : op.OBJECT;
        return [code, types.length, this.namesOf(type), ...types];
      }
      case 'hidden':
        return [op.HIDDEN, type.type];
      case 'tuple':
        return [op.TUPLE, type.items.length, ...type.items];
      case 'constant':
        return [op.CONSTANT, ...this.constantWords(type)];
      case 'promoted':
        return [op.PROMOTED, op.SCALARS[type.to]];
      default:
        return [op.SCALARS[type.kind]];
    }
  }
}
