/**
 * Writes what a hidden Avro value becomes (docs/contract/hidden-fields.md "What a hidden field becomes").
 *
 * A small schema can have an empty value of any size, such as a huge `fixed` in a union. So none is made in advance,
 * and the limits of a datum bound the writing.
 */
import type { AvroType } from '../../codec/avro/schema.js';
import { AVRO_FREE_VALUES_MAX } from '../../core/limits/limits.js';
import { onceForEach } from '../../core/once-for-each.js';
import { TOO_LARGE } from '../../core/record/verdict.js';
import { writeVarint, writeZeros } from '../binary-cursor.js';
import { RewriteFault, tooDeep } from '../fault.js';
import type { RewriteTools } from '../value-rewriter.js';
import { emptyBranchOf } from './empty-branch.js';

const withLength = (content: string): Uint8Array => Uint8Array.of(2 * content.length, ...Buffer.from(content));

const NIL_UUID = withLength('00000000-0000-0000-0000-000000000000');
const ZERO_TEXT = withLength('0');
/** Java can't make a decimal of no bytes. */
const ZERO_BYTE = withLength('\x00');
/** One zero byte with its length, and the scale 0. */
const ZERO_BIG_DECIMAL = withLength('\x02\x00\x00');

/** An empty value is these members in turn. */
interface EmptyValue {
  /** Of a branch or a symbol. */
  readonly index: number | null;
  readonly bytes: Uint8Array | null;
  readonly zeros: number;
  readonly parts: readonly AvroType[];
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

  write(type: AvroType, depth: number): void {
    const { out, maxDepth } = this.tools;
    if (depth > maxDepth) tooDeep();
    if (++this.written > out.length - this.datumStart + AVRO_FREE_VALUES_MAX)
      throw new RewriteFault(TOO_LARGE, 'rewritten, the Avro datum would have too many values');
    const { index, bytes, zeros, parts } = emptyValueOf(type);
    if (index !== null) writeVarint(out, 2 * index);
    if (bytes !== null) out.copy(bytes);
    writeZeros(out, zeros);
    for (const part of parts) this.write(part, depth + 1);
  }
}

const emptyValueOf = onceForEach((type: AvroType): EmptyValue => {
  const { index = null, bytes = null, zeros = 0, parts = [] } = membersOf(type);
  return { index, bytes, zeros, parts };
});

function membersOf(type: AvroType): Partial<EmptyValue> {
  switch (type.kind) {
    case 'null':
      return {};
    case 'union': {
      const index = emptyBranchOf(type);
      return { index, parts: [type.branches[index] ?? tooDeep()] };
    }
    case 'record':
      return { parts: type.fields.map((field) => field.type) };
    case 'enum':
      return { index: Math.max(0, type.symbols.indexOf(type.defaultSymbol ?? '')) };
    case 'string':
      if (type.conversion?.logicalType === 'uuid') return { bytes: NIL_UUID };
      return type.conversion?.javaClass === undefined ? { zeros: 1 } : { bytes: ZERO_TEXT };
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
