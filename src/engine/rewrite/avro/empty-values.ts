/**
 * Writes the empty value that replaces a hidden Avro value (docs/contract/hidden-fields.md "What a hidden field
 * becomes").
 *
 * A small schema can have an empty value of any size, such as a huge `fixed` in a union. So the bytes are not prepared
 * in advance, but written on demand, within the size and depth limits of a datum.
 */
import type { AvroField, AvroRecord, AvroType, Conversion } from '../../codec/avro/schema.js';
import { AVRO_FREE_VALUES_MAX } from '../../../core/limits/limits.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { TOO_LARGE } from '../../../core/record/verdict.js';
import { writeVarint, writeZeros } from '../binary-cursor.js';
import { emptyMembersOf, emptyTextOf, NIL_UUID } from '../connect-types.js';
import { RewriteFault, tooDeep } from '../fault.js';
import type { RewriteTools } from '../value-rewriter.js';
import { chooseEmptyBranch } from './empty-branch.js';

/** The empty value for `bytes`. It has one byte, because Java can't build a decimal from zero bytes. */
const ZERO_BYTE = Uint8Array.of(0);
/** One zero byte with its length, and the scale 0. */
const ZERO_BIG_DECIMAL = Uint8Array.of(2, 0, 0);

/** How to write an empty value: each of these members, in this order. */
interface EmptyValue {
  /** The index of a branch or a symbol, or a number that isn't negative. */
  readonly integer: number | null;
  /** Written after its length. */
  readonly bytes: Uint8Array | null;
  readonly zeros: number;
  readonly parts: readonly (AvroType | EmptyValue)[];
}

export class EmptyValues {
  private readonly tools: RewriteTools;
  private datumStart = 0;
  private written = 0;

  constructor(tools: RewriteTools) {
    this.tools = tools;
  }

  /** Call it before each datum. */
  begin(): void {
    this.datumStart = this.tools.out.length;
    this.written = 0;
  }

  write(type: AvroType | EmptyValue, depth: number): void {
    const { out, maxDepth } = this.tools;
    if (depth > maxDepth) tooDeep();
    if (++this.written > out.length - this.datumStart + AVRO_FREE_VALUES_MAX)
      throw new RewriteFault(TOO_LARGE, 'rewritten, the Avro datum would have too many values');
    const { integer, bytes, zeros, parts } = emptyValueOf(type);
    if (integer !== null) writeVarint(out, 2 * integer);
    if (bytes !== null) {
      writeVarint(out, 2 * bytes.length);
      out.copy(bytes);
    }
    writeZeros(out, zeros);
    for (const part of parts) this.write(part, depth + 1);
  }
}

const emptyValueOf = onceForEach((type: AvroType | EmptyValue): EmptyValue =>
  'kind' in type ? valueOf(membersOf(type)) : type,
);

/** PERF: fills in all members, so that V8 gives every `EmptyValue` the same hidden class. */
function valueOf({ integer = null, bytes = null, zeros = 0, parts = [] }: Partial<EmptyValue>): EmptyValue {
  return { integer, bytes, zeros, parts };
}

function membersOf(type: AvroType): Partial<EmptyValue> {
  switch (type.kind) {
    case 'null':
      return {};
    case 'union': {
      const index = chooseEmptyBranch(type);
      return { integer: index, parts: [type.branches[index] ?? tooDeep()] };
    }
    case 'record':
      return { parts: type.fields.map((field) => typedValueOf(type, field) ?? field.type) };
    case 'enum':
      return { integer: Math.max(0, type.symbols.indexOf(type.defaultSymbol ?? '')) };
    case 'string':
      return type.conversion === undefined ? { zeros: 1 } : { bytes: Buffer.from(convertibleText(type.conversion)) };
    case 'bytes':
      return { bytes: type.conversion?.logicalType === 'big-decimal' ? ZERO_BIG_DECIMAL : ZERO_BYTE };
    case 'fixed':
      return { zeros: type.size };
    case 'float':
      return { zeros: 4 };
    case 'double':
      return { zeros: 8 };
    default:
      // False, the integer 0, and the end of a list or map.
      return { zeros: 1 };
  }
}

function convertibleText({ logicalType, javaClass, connectName, connectAllowed }: Conversion): string {
  if (logicalType === 'uuid') return NIL_UUID;
  return emptyTextOf(connectName, connectAllowed) ?? (javaClass === undefined ? '' : '0');
}

/** Some of Debezium's structs need a specific value in a field. Returns that value if the field's type can hold it. */
function typedValueOf(record: AvroRecord, { name, type }: AvroField): EmptyValue | undefined {
  const value = emptyMembersOf(record.name)?.get(name);
  if (value === undefined) return undefined;
  const branches = type.kind === 'union' ? type.branches : [type];
  const index = branches.findIndex(({ kind }) => kind === (typeof value === 'number' ? 'int' : 'bytes'));
  if (index < 0) return undefined;
  const content = valueOf(typeof value === 'number' ? { integer: value } : { bytes: Buffer.from(value, 'base64') });
  return type.kind === 'union' ? valueOf({ integer: index, parts: [content] }) : content;
}
