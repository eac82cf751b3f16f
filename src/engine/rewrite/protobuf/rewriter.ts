/**
 * Hides or hashes fields in Protobuf messages (docs/contract/hidden-fields.md).
 *
 * Invariants: inside a message that a path leads into, only declared fields with the right wire type are kept, because
 * parsers would expose all others as unknown fields. A message that is kept or hidden as a whole isn't parsed.
 */
import type { ProtobufField, ProtobufSchema } from '../../codec/protobuf/message.js';
import { fillVarint } from '../binary-cursor.js';
import { enterText } from '../enter-text.js';
import { cannotEnter, cannotHash, tooDeep } from '../fault.js';
import type { FieldRule } from '../field-rule.js';
import { isPlaceholder } from '../placeholder.js';
import type { RewriteTools, ValueRewriter } from '../value-rewriter.js';
import { ruleOfKey } from './map-keys.js';
import { OverwrittenMembers } from './oneofs.js';
import { type EntryPlan, type FieldPlan, type MessagePlan, PlanTree } from './plan.js';
import { ProtobufReader } from './reader.js';
import { writeRequired } from './write-required.js';

const NOUNS: Partial<Record<ProtobufField['type'], string>> = { bool: 'a boolean', enum: 'an enum' };

export function protobufRewriter(schema: ProtobufSchema, rule: FieldRule, tools: RewriteTools): ValueRewriter {
  return new ProtobufRewriter(schema, rule, tools);
}

class ProtobufRewriter implements ValueRewriter {
  private readonly plans: PlanTree;
  private readonly tools: RewriteTools;
  private readonly reader: ProtobufReader;
  private readonly overwritten = new OverwrittenMembers();

  constructor(schema: ProtobufSchema, rule: FieldRule, tools: RewriteTools) {
    this.plans = new PlanTree(schema.root, rule);
    this.tools = tools;
    this.reader = new ProtobufReader(tools);
  }

  rewrite(bytes: Uint8Array, start: number, end: number): void {
    const { reader, overwritten } = this;
    const { out } = this.tools;
    const root = this.plans.begin();
    const outStart = out.length;
    overwritten.beginRecord();
    try {
      reader.begin(bytes, start, end);
      this.message(root, start, 0);
      if (!overwritten.areFound) return;
      out.length = outStart;
      reader.begin(bytes, start, end);
      this.message(root, start, 0);
    } finally {
      reader.release();
    }
  }

  /** Rewrites the fields up to the reader's end. `oneofs.ts` explains `scope`. */
  private message({ fields, indexes, emptied }: MessagePlan, scope: number, depth: number): void {
    const { reader, overwritten } = this;
    const { out, maxDepth } = this.tools;
    if (depth > maxDepth) tooDeep();
    while (reader.at < reader.end) {
      const start = reader.at;
      const tag = reader.tag();
      const index = indexes[tag >>> 3];
      const field = index === undefined ? undefined : fields[index];
      if (field === undefined || (tag !== field.tag && tag !== field.packedTag)) {
        this.remove(start, tag, depth);
        continue;
      }
      const isHidden = field.action === 'hide';
      const isOverwritten = field.oneof !== null && overwritten.recordMember(field.oneof, scope, start, isHidden);
      if (isHidden || isOverwritten) this.remove(start, tag, depth);
      else if (field.entries !== null) this.entry(field.entries, start, depth + 1);
      else this.value(field, tag, scope, depth);
    }
    reader.flush();
    for (const field of emptied) writeRequired(out, field, maxDepth - depth);
  }

  private remove(start: number, tag: number, depth: number): void {
    this.reader.skipValue(tag, depth);
    this.reader.cut(start);
  }

  private value(field: FieldPlan, tag: number, scope: number, depth: number): void {
    if (field.action === 'keep') this.reader.skipValue(tag, depth);
    else if (field.type === 'message') this.nested(field, scope, depth + 1);
    else this.scalar(field, tag, depth);
  }

  private nested(field: FieldPlan, scope: number, depth: number): void {
    const { reader } = this;
    const head = reader.at;
    const outerEnd = reader.narrow();
    const lengthPosition = this.cutLength(head);
    this.message(field.message, field.isRepeated ? head : scope, depth);
    this.fillLength(lengthPosition);
    reader.end = outerEnd;
  }

  private scalar({ type, action, rule }: FieldPlan, tag: number, depth: number): void {
    const { reader, tools } = this;
    const head = reader.at;
    const start = reader.skipValue(tag, depth);
    const { bytes, at: end } = reader;
    if (type === 'bytes' && action === 'enter') cannotEnter(rule, 'bytes');
    // An empty text, empty bytes, a packed list without elements, or Debezium's placeholder.
    if (start === end || isPlaceholder(bytes, start, end)) return;
    const lengthPosition = this.cutLength(head);
    if (type === 'bytes') tools.hasher.writeBytes(tools.out, bytes, start, end);
    else if (type !== 'string') (action === 'hash' ? cannotHash : cannotEnter)(rule, NOUNS[type] ?? 'a number');
    else if (action === 'hash') tools.hasher.writeText(tools.out, bytes, start, end);
    else enterText(tools, rule, bytes, start, end);
    this.fillLength(lengthPosition);
  }

  /**
   * Rewrites a map entry in two passes, because its last key wins and may follow the value. Overwritten keys and values
   * are removed, since they may belong to a hidden entry. Repeated message values merge, so they are all kept.
   */
  private entry(plan: EntryPlan, entryStart: number, depth: number): void {
    const { reader } = this;
    if (depth > this.tools.maxDepth) tooDeep();
    if (plan.ambiguous !== undefined)
      cannotEnter(plan.ambiguous, 'a list of map entries, where it may mean one key or a field of every entry');
    const head = reader.at;
    const outerEnd = reader.narrow();
    const first = reader.at;
    let lastKey = -1;
    let lastValue = -1;
    let rule: FieldRule | undefined;
    while (reader.at < reader.end) {
      const start = reader.at;
      const tag = reader.tag();
      const content = reader.skipValue(tag, depth);
      if (tag === plan.valueTag) lastValue = start;
      if (tag !== plan.keyTag) continue;
      lastKey = start;
      rule = ruleOfKey(plan, reader.bytes, content, reader.at);
    }
    rule ??= ruleOfKey(plan, reader.bytes, first, first);
    const value = plan.valueUnder(rule);
    if (value.action === 'hide') {
      reader.cut(entryStart);
    } else {
      reader.at = first;
      const lengthPosition = this.cutLength(head);
      this.entryFields(value, lastKey, lastValue, depth);
      this.fillLength(lengthPosition);
    }
    reader.end = outerEnd;
  }

  private entryFields(value: FieldPlan, lastKey: number, lastValue: number, depth: number): void {
    const { reader } = this;
    const scope = reader.at;
    while (reader.at < reader.end) {
      const start = reader.at;
      const tag = reader.tag();
      if (start === lastKey) reader.skipValue(tag, depth);
      else if (start === lastValue || (tag === value.tag && value.type === 'message'))
        this.value(value, tag, scope, depth);
      else this.remove(start, tag, depth);
    }
    reader.flush();
  }

  /** Drops the input from the length prefix at `head` on, and returns the output position for the new length. */
  private cutLength(head: number): number {
    this.reader.cut(head);
    return this.tools.out.reserve(1);
  }

  private fillLength(lengthAt: number): void {
    const { out } = this.tools;
    fillVarint(out, lengthAt, out.length - lengthAt - 1);
  }
}
