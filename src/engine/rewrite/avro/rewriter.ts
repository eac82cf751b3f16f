/**
 * Hides or hashes fields in Avro datums, so that their writer schema still reads them (docs/contract/hidden-fields.md).
 *
 * Invariant: every value is validated, even one that is kept or hidden. Avro has no delimiters between values, so after
 * a wrong length the bytes of a hidden field could be taken for those of a visible one.
 */
import type { RootedAvro } from '../../codec/schema-roots.js';
import { NOT_REWRITABLE } from '../../../core/record/verdict.js';
import { fillVarint, writeVarint } from '../binary-cursor.js';
import { enterText } from '../enter-text.js';
import { cannotEnter, cannotHash, RewriteFault, tooDeep } from '../fault.js';
import type { FieldRule } from '../field-rule.js';
import { HASH_BYTES } from '../hash.js';
import { isPlaceholder } from '../placeholder.js';
import type { RewriteTools, ValueRewriter } from '../value-rewriter.js';
import { EmptyValues } from './empty-values.js';
import { misfitOf } from './fit.js';
import { type Plan, planOf } from './plan.js';
import { AvroReader, UNSIZED } from './reader.js';

export function avroRewriter(schema: RootedAvro, rule: FieldRule, tools: RewriteTools): ValueRewriter {
  const root = planOf(schema.root, rule);
  if (schema.lacksLength !== true) return new AvroRewriter(root, tools);
  return {
    rewrite(bytes, start, end) {
      checkScalar(root);
      if (start === end || isPlaceholder(bytes, start, end)) tools.out.copy(bytes, start, end);
      else tools.hasher.writeBytes(tools.out, bytes, start, end);
    },
  };
}

class AvroRewriter implements ValueRewriter {
  private readonly root: Plan;
  private readonly tools: RewriteTools;
  private readonly reader: AvroReader;
  private readonly emptyValues: EmptyValues;

  constructor(root: Plan, tools: RewriteTools) {
    this.root = root;
    this.tools = tools;
    this.reader = new AvroReader(tools);
    this.emptyValues = new EmptyValues(tools);
  }

  get isRepaired(): boolean {
    return this.reader.isRepaired;
  }

  rewrite(bytes: Uint8Array, start: number, end: number): void {
    const { reader } = this;
    reader.begin(bytes, start, end);
    this.emptyValues.begin();
    try {
      this.value(this.root, 0);
      reader.expectEnd();
      reader.flush();
    } catch (thrown) {
      // Validate the whole datum: `malformed` takes precedence, even if the rule failed at an earlier byte.
      if (thrown instanceof RewriteFault && thrown.reason === NOT_REWRITABLE) {
        reader.begin(bytes, start, end);
        reader.skipValue(this.root, 0);
        reader.expectEnd();
      }
      throw thrown;
    } finally {
      reader.release();
    }
  }

  private value(plan: Plan, depth: number): void {
    const { reader } = this;
    if (plan.action === 'keep') return reader.skipValue(plan, depth);
    if (plan.action === 'hide') return this.hide(plan, depth);
    if (depth > this.tools.maxDepth) tooDeep();
    switch (plan.kind) {
      case 'null':
        return;
      case 'union':
        return this.value(reader.branchOf(plan), depth + 1);
      case 'array':
        return this.list(plan, depth);
      case 'map':
        if (plan.action === 'hash') cannotHash(plan.rule, 'a map');
        return this.map(plan, depth);
      case 'record':
        if (plan.action === 'hash') cannotHash(plan.rule, 'a record');
        for (const field of reader.fieldsOf(plan)) this.value(field, depth + 1);
        return;
      default:
        checkScalar(plan);
        return plan.kind === 'fixed' ? this.hashFixed() : this.textOrBytes(plan);
    }
  }

  private hide(plan: Plan, depth: number): void {
    const { reader } = this;
    const start = reader.at;
    reader.skipValue(plan, depth);
    reader.cut(start);
    this.emptyValues.write(plan.type, depth);
  }

  private list({ parts }: Plan, depth: number): void {
    const { reader } = this;
    for (;;) {
      const head = reader.at;
      const items = reader.openBlock();
      if (items === 0) return;
      const { blockEnd } = reader;
      if (blockEnd !== UNSIZED) {
        reader.cut(head);
        writeVarint(this.tools.out, 2 * items);
      }
      for (let item = 0; item < items; item++) this.value(parts[0]!, depth + 1);
      reader.closeBlock(blockEnd);
    }
  }

  /** Writes all remaining entries as one block, so that block boundaries don't reveal where entries were removed. */
  private map(plan: Plan, depth: number): void {
    const { reader } = this;
    const { out } = this.tools;
    reader.flush();
    const countPosition = out.reserve(1);
    let staying = 0;
    for (;;) {
      const head = reader.at;
      const items = reader.openBlock();
      reader.cut(head);
      if (items === 0) break;
      const { blockEnd } = reader;
      for (let item = 0; item < items; item++) if (this.entry(plan, depth + 1)) staying++;
      reader.closeBlock(blockEnd);
    }
    fillVarint(out, countPosition, 2 * staying);
    if (staying > 0) out.byte(0);
  }

  /** Returns whether the entry stays. */
  private entry(map: Plan, depth: number): boolean {
    const { reader } = this;
    const start = reader.at;
    const keyStart = reader.skipText();
    const rule = map.rule.memberAtKey(reader.bytes, keyStart, reader.at);
    const kept = map.parts[0]!;
    const plan = rule.action === 'keep' ? kept : planOf(kept.type, rule);
    if (plan.action === 'hide') {
      reader.skipValue(kept, depth);
      reader.cut(start);
      return false;
    }
    this.value(plan, depth);
    return true;
  }

  private textOrBytes({ kind, action, rule }: Plan): void {
    const { reader, tools } = this;
    const { out, hasher } = tools;
    const head = reader.at;
    const start = kind === 'string' ? reader.skipText() : reader.skipBytes();
    const { bytes, at: end } = reader;
    if (start === end || isPlaceholder(bytes, start, end)) return;
    reader.cut(head);
    const lengthPosition = out.reserve(1);
    if (action === 'enter') enterText(tools, rule, bytes, start, end);
    else if (kind === 'string') hasher.writeText(out, bytes, start, end);
    else hasher.writeBytes(out, bytes, start, end);
    fillVarint(out, lengthPosition, 2 * (out.length - lengthPosition - 1));
  }

  private hashFixed(): void {
    const { reader, tools } = this;
    const start = reader.skip(HASH_BYTES);
    reader.cut(start);
    tools.hasher.writeBytes(tools.out, reader.bytes, start, reader.at);
  }
}

/** Throws unless the rule can be applied to this scalar: hashing it, or following a path into the JSON in a string. */
function checkScalar({ type, rule }: Plan): void {
  const found = misfitOf(type, rule);
  if (found !== undefined) (rule.action === 'hash' ? cannotHash : cannotEnter)(rule, found);
}
