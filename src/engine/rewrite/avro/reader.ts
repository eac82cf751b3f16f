/**
 * Steps over the values of an Avro datum, and checks them as the decoder does (docs/contract/codecs.md). A float may be
 * NaN or infinite.
 *
 * Invariants: the depth limit bounds recursion. A limit on the number of values, even empty ones, bounds the work.
 */
import { AVRO_FREE_VALUES_MAX } from '../../../core/limits/limits.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { TOO_LARGE } from '../../../core/record/verdict.js';
import { isUtf8 } from '../../../core/utf8.js';
import { BinaryCursor } from '../binary-cursor.js';
import { RewriteFault, tooDeep } from '../fault.js';
import type { RewriteTools } from '../value-rewriter.js';
import type { Plan } from './plan.js';

/** The end of a block that has no byte size. */
export const UNSIZED = -1;

const INT_ZIGZAG_MAX = 2 ** 32 - 1;

const NO_VIEW: DataView = new DataView(new ArrayBuffer(0));
const viewOf = onceForEach((bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length));

export class AvroReader extends BinaryCursor {
  /** The end position that the last opened array or map block declares, or `UNSIZED`. */
  blockEnd = UNSIZED;
  /** True if the datum had invalid UTF-8, or zero bytes after it. */
  isRepaired = false;
  private view = NO_VIEW;
  private valuesLeft = 0;
  private readonly maxDepth: number;
  private readonly repairs: boolean;

  constructor({ out, maxDepth, repairs = false }: Pick<RewriteTools, 'out' | 'maxDepth' | 'repairs'>) {
    super(out, 'the Avro datum');
    this.maxDepth = maxDepth;
    this.repairs = repairs;
  }

  override begin(bytes: Uint8Array, start: number, end: number): void {
    super.begin(bytes, start, end);
    this.isRepaired = false;
    this.view = viewOf(bytes);
    this.valuesLeft = end - start + AVRO_FREE_VALUES_MAX;
    this.count(1);
  }

  override release(): void {
    super.release();
    this.view = NO_VIEW;
  }

  skipValue(plan: Plan, depth: number): void {
    if (depth > this.maxDepth) tooDeep();
    switch (plan.kind) {
      case 'string':
        this.skipText();
        return;
      case 'union':
        return this.skipValue(this.branchOf(plan), depth + 1);
      case 'null':
        return;
      case 'long':
        this.skipVarint();
        return;
      case 'int':
        if (this.varint() > INT_ZIGZAG_MAX) this.fail('has an int of more than 32 bits');
        return;
      case 'record':
        for (const field of this.fieldsOf(plan)) this.skipValue(field, depth + 1);
        return;
      case 'double':
        this.skip(8);
        return;
      case 'float':
        this.skip(4);
        return;
      case 'boolean':
        if (this.bytes[this.skip(1)]! > 1) this.fail('has a boolean that is neither 0 nor 1');
        return;
      case 'enum':
        if (this.natural() >= plan.size) this.fail('has a symbol that its enum lacks');
        return;
      case 'bytes':
        this.skipBytes();
        return;
      case 'fixed':
        this.skip(plan.size);
        return;
      case 'array':
      case 'map':
        return this.skipBlocks(plan, depth);
      default:
        throw new Error(`a writer's schema has no type of the kind ${plan.kind}`);
    }
  }

  /** Returns where the bytes start, after their length. */
  skipBytes(): number {
    return this.skip(this.natural());
  }

  skipText(): number {
    const start = this.skipBytes();
    const { view, at: end } = this;
    let at = start;
    // PERF: most of a datum is ASCII, so this takes four bytes at a time.
    while (at + 4 <= end && (view.getInt32(at, true) & 0x8080_8080) === 0) at += 4;
    if (!isUtf8(this.bytes, at, end)) this.repair("has a string that isn't UTF-8");
    return start;
  }

  branchOf({ parts }: Plan): Plan {
    return parts[this.natural()] ?? this.fail('has a branch that its union lacks');
  }

  fieldsOf({ parts }: Plan): readonly Plan[] {
    this.count(parts.length);
    return parts;
  }

  /** Reads the head of a block, sets `blockEnd`, and returns the number of items. The last block has none. */
  openBlock(): number {
    const zigzag = this.varint();
    const items = Math.ceil(zigzag / 2);
    this.count(items);
    this.blockEnd = zigzag % 2 === 0 ? UNSIZED : this.endOf(this.natural());
    return items;
  }

  /** Checks the block's declared size. A consumer that skips by a wrong size would see data that wasn't rewritten. */
  closeBlock(blockEnd: number): void {
    if (blockEnd !== UNSIZED && blockEnd !== this.at) this.fail('has a block whose byte size is wrong');
  }

  /**
   * Rejects trailing bytes. Some deserializers ignore them, so they could leak data unnoticed. Zero bytes are accepted
   * but never copied: in a buffer of fixed size, their number would tell the length of the hidden fields.
   */
  expectEnd(): void {
    if (this.at === this.end) return;
    if (this.bytes.subarray(this.at, this.end).some((byte) => byte !== 0)) this.fail('is followed by more bytes');
    this.repair('is followed by more bytes');
  }

  private repair(mistake: string): void {
    if (!this.repairs) this.fail(mistake);
    this.isRepaired = true;
  }

  private skipBlocks({ kind, parts }: Plan, depth: number): void {
    for (let items = this.openBlock(); items > 0; items = this.openBlock()) {
      const { blockEnd } = this;
      for (; items > 0; items--) {
        if (kind === 'map') this.skipText();
        this.skipValue(parts[0]!, depth + 1);
      }
      this.closeBlock(blockEnd);
    }
  }

  /** Reads a length or an index. */
  private natural(): number {
    const zigzag = this.varint();
    if (zigzag > INT_ZIGZAG_MAX || (zigzag & 1) === 1) this.fail('has a length or an index that is out of range');
    return zigzag >>> 1;
  }

  private count(values: number): void {
    if (values > this.valuesLeft) throw new RewriteFault(TOO_LARGE, 'the Avro datum has too many values');
    this.valuesLeft -= values;
  }
}
