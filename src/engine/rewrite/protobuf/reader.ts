/**
 * Reads the framing of a Protobuf message: its tags, and where each value ends.
 *
 *     field   tag value          a tag is the varint of number × 8 + wire type
 *     value   varint  |  8 bytes  |  length bytes  |  field… end-of-group  |  4 bytes
 */
import { WIRE_32, WIRE_64, WIRE_BYTES, WIRE_VARINT } from '../../codec/protobuf/kernel-codes.js';
import { BinaryCursor } from '../binary-cursor.js';
import { tooDeep } from '../fault.js';
import type { RewriteTools } from '../value-rewriter.js';

const WIRE_GROUP = 3;
const WIRE_GROUP_END = 4;

/** The tags for field numbers 1 to 2^29−1. Some parsers drop higher bits, and would take a larger tag for another. */
const TAG_MIN = 8;
const TAG_MAX = 2 ** 32 - 1;

export function tagOf(number: number, wireType: number): number {
  return number * 8 + wireType;
}

export class ProtobufReader extends BinaryCursor {
  private readonly maxDepth: number;

  constructor({ out, maxDepth }: Pick<RewriteTools, 'out' | 'maxDepth'>) {
    super(out, 'the Protobuf message');
    this.maxDepth = maxDepth;
  }

  tag(): number {
    const tag = this.varint();
    if (tag < TAG_MIN || tag > TAG_MAX) this.fail('has a field number that is out of range');
    return tag;
  }

  /** Reads a length prefix, and limits `end` to that value. Returns the previous `end`, for the caller to restore. */
  narrow(): number {
    const { end } = this;
    this.end = this.endOf(this.varint());
    return end;
  }

  /** Returns where the value starts, after its length if it has one. `depth` is that of the message around it. */
  skipValue(tag: number, depth: number): number {
    switch (tag & 7) {
      case WIRE_BYTES:
        return this.skip(this.varint());
      case WIRE_VARINT:
        return this.skipVarint();
      case WIRE_64:
        return this.skip(8);
      case WIRE_32:
        return this.skip(4);
      case WIRE_GROUP:
        return this.skipGroup(tagOf(tag >>> 3, WIRE_GROUP_END), depth + 1);
      default:
        return this.fail('has a tag that begins no value');
    }
  }

  /** No declared field is a group, but an extension or an unknown field can be one. */
  private skipGroup(endTag: number, depth: number): number {
    if (depth > this.maxDepth) tooDeep();
    const start = this.at;
    for (let tag = this.tag(); tag !== endTag; tag = this.tag()) this.skipValue(tag, depth);
    return start;
  }
}
