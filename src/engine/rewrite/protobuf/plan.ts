/**
 * A *plan* pairs each field of a Protobuf message with the rule that keeps, hides, hashes or enters it.
 *
 * Invariants: plans form a tree that follows the paths, so a recursive message has one for each level. A plan is made
 * when a record first needs it.
 */
import { TYPES, WIRE_BYTES } from '../../codec/protobuf/kernel-codes.js';
import { meaningOfMessage } from '../../codec/protobuf/meanings.js';
import type { ProtobufField, ProtobufMessage } from '../../codec/protobuf/message.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { TOO_LARGE } from '../../../core/record/verdict.js';
import { cannotEnter, cannotHash, RewriteFault } from '../fault.js';
import type { FieldAction, FieldRule } from '../field-rule.js';
import { inLowerCase } from '../listed-path.js';
import { Oneof } from './oneofs.js';
import { tagOf } from './reader.js';

/** Well-known types that represent one value, such as a time. A path can't refer to their internal fields. */
const VALUE_MESSAGE = /^(google\.protobuf|confluent\.type)\./;
const HASHED_WRAPPER = /^google\.protobuf\.(String|Bytes)Value$/;
const TEXT_WRAPPER = /^google\.protobuf\.StringValue$/;
const MAY_HOLD_FIELDS = /^google\.protobuf\.(Any|Struct|Value|ListValue|BytesValue|StringValue)$/;

/**
 * The most field plans that stay cached between records, at about 150 bytes each. Under `*`, a recursive message has
 * far more possible paths than that, and each record may use other ones.
 */
const FIELD_PLANS_KEPT_MAX = 65_536;
/** The hard limit. One record can always add about 200,000 plans: 2,000 different paths with 100 fields each. */
const FIELD_PLANS_MAX = 4 * FIELD_PLANS_KEPT_MAX;

/** The plans of one schema. */
export class PlanTree {
  private readonly message: ProtobufMessage;
  private readonly rule: FieldRule;
  private root: MessagePlan | undefined;
  private fieldPlans = 0;

  constructor(message: ProtobufMessage, rule: FieldRule) {
    this.message = message;
    this.rule = rule;
  }

  /** Returns the root plan for the next record. A full cache is only dropped here, as oneofs hold per-record state. */
  begin(): MessagePlan {
    if (this.fieldPlans > FIELD_PLANS_KEPT_MAX) {
      this.root = undefined;
      this.fieldPlans = 0;
    }
    return (this.root ??= new MessagePlan(this.message, this.rule, this));
  }

  /** Counts a new field plan below the rule `around`. Only wildcards count; without them the paths bound the tree. */
  count(around: FieldRule): void {
    if ((around.isLenient || around.hasWildcard) && ++this.fieldPlans > FIELD_PLANS_MAX)
      throw new RewriteFault(TOO_LARGE, 'the paths with `*` or `**` lead to too many places in its Protobuf message');
  }
}

/** Maps field numbers to indexes. The sparse array can take kilobytes, so all plans of a message share it. */
const indexesOf = onceForEach(({ fields }: ProtobufMessage): (number | undefined)[] => {
  const indexes: number[] = [];
  for (const [index, { number }] of fields.entries()) indexes[number] = index;
  return indexes;
});

export class MessagePlan {
  readonly fields: FieldPlan[] = [];
  /** The index in `fields` of each field's number. */
  readonly indexes: readonly (number | undefined)[];
  /** The required fields that are hidden. */
  readonly emptied: ProtobufField[] = [];

  /** Throws if the message can't be entered or hashed, as the rule asks. */
  constructor(message: ProtobufMessage, rule: FieldRule, tree: PlanTree) {
    if (!fitsMessage(rule, message)) {
      if (rule.action === 'hash') cannotHash(rule, 'a message');
      cannotEnter(rule, `a ${message.name}`);
    }
    this.indexes = indexesOf(message);
    const isWrapper = VALUE_MESSAGE.test(message.name);
    const oneofs: Oneof[] = [];
    for (const field of message.fields) {
      tree.count(rule);
      const oneof = field.oneof < 0 ? null : (oneofs[field.oneof] ??= new Oneof());
      const plan = new FieldPlan(field, isWrapper ? rule : rule.member(field.name), oneof, tree);
      this.fields.push(plan);
      if (plan.action === 'hide' && field.presence === 'required') this.emptied.push(field);
    }
  }
}

export class FieldPlan {
  readonly type: ProtobufField['type'];
  readonly rule: FieldRule;
  readonly action: FieldAction;
  readonly oneof: Oneof | null;
  readonly isRepeated: boolean;
  readonly tag: number;
  /** Numbers in a list may come packed or not, whatever the schema says. For other fields this is `tag`. */
  readonly packedTag: number;
  /** Null unless the field is a map that is entered. */
  readonly entries: EntryPlan | null;
  private readonly messageType: ProtobufMessage | null;
  private readonly tree: PlanTree;
  private messagePlan: MessagePlan | undefined;

  /** `this.rule` differs from `listed` if that is lenient (as from a wildcard) and can't be applied to the field. */
  constructor(field: ProtobufField, listed: FieldRule, oneof: Oneof | null, tree: PlanTree) {
    const { type, shape, number, message } = field;
    const rule = fittedToField(listed, field);
    this.type = type;
    this.rule = rule;
    this.action = rule.action;
    this.oneof = oneof;
    this.isRepeated = shape !== 'singular';
    this.tag = ownTagOf(field);
    this.packedTag = this.isRepeated ? tagOf(number, WIRE_BYTES) : this.tag;
    // A schema registry returns a map field as a repeated entry message.
    const isMap = shape === 'map' || (shape === 'repeated' && message?.isWrittenEntry === true);
    this.entries = isMap && rule.action === 'enter' ? new EntryPlan(message!, rule, tree) : null;
    this.messageType = message;
    this.tree = tree;
  }

  /** Only for a field of the type `message`. */
  get message(): MessagePlan {
    return (this.messagePlan ??= new MessagePlan(this.messageType!, this.rule, this.tree));
  }
}

export class EntryPlan {
  /** The rule for the whole map. */
  readonly rule: FieldRule;
  readonly keyType: ProtobufField['type'];
  readonly keyTag: number;
  readonly valueTag: number;
  /**
   * Set if a path such as `tags.value` could mean the `value` field of every entry, as it can in a filter. Reading it
   * as the map key "value" would hide nothing, so the rewriter reports a fault.
   */
  readonly ambiguous: FieldRule | undefined;
  private readonly value: ProtobufField;
  private readonly tree: PlanTree;
  private readonly valuePlans = new WeakMap<FieldRule, FieldPlan>();

  constructor({ byNumber, fields, isWrittenEntry }: ProtobufMessage, rule: FieldRule, tree: PlanTree) {
    const key = byNumber.get(1)!;
    this.tree = tree;
    this.rule = rule;
    this.value = byNumber.get(2)!;
    this.keyType = key.type;
    this.keyTag = ownTagOf(key);
    this.valueTag = ownTagOf(this.value);
    const ofFields = isWrittenEntry === true && rule.keepsUnlisted ? fields.map(({ name }) => name) : [];
    const listed = ofFields.find((name) => rule.names.includes(inLowerCase(name)));
    this.ambiguous = listed === undefined ? undefined : rule.member(listed);
  }

  valueUnder(rule: FieldRule): FieldPlan {
    if (!this.valuePlans.has(rule)) this.tree.count(this.rule);
    return this.valuePlans.getOrInsertComputed(rule, () => new FieldPlan(this.value, rule, null, this.tree));
  }
}

/** True if the rule can be applied to the message. A lenient rule treats a `StringValue` as its string, not a fault. */
function fitsMessage({ action, isLenient }: FieldRule, message: ProtobufMessage): boolean {
  const wraps = (names: RegExp): boolean => names.test(message.name) && meaningOfMessage(message)?.kind === 'wrapper';
  if (action === 'hash') return wraps(HASHED_WRAPPER);
  return !VALUE_MESSAGE.test(message.name) || (isLenient && wraps(TEXT_WRAPPER));
}

function fittedToField(rule: FieldRule, { type, message }: ProtobufField): FieldRule {
  if (!rule.isLenient || type === 'string') return rule;
  if (message !== null) return fitsMessage(rule, message) ? rule : rule.ifUnfit(MAY_HOLD_FIELDS.test(message.name));
  return type === 'bytes' && rule.action === 'hash' ? rule : rule.ifUnfit(type === 'bytes');
}

export function ownTagOf({ number, type }: ProtobufField): number {
  return tagOf(number, TYPES[type].wireType);
}
