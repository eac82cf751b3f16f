/**
 * Pairs the fields of the messages that paths enter with their rules.
 *
 * Invariants: plans form a tree that follows the paths, so a recursive message has one for each level. A plan is made
 * when a record first needs it.
 */
import { TYPES, WIRE_BYTES } from '../../codec/protobuf/kernel-codes.js';
import { meaningOfMessage } from '../../codec/protobuf/meanings.js';
import type { ProtobufField, ProtobufMessage } from '../../codec/protobuf/message.js';
import { cannotEnter, cannotHash } from '../fault.js';
import type { FieldAction, FieldRule } from '../field-rule.js';
import { Oneof } from './oneofs.js';
import { tagOf } from './reader.js';

/** These stand for one value, such as a time. Their fields aren't what a path below them means. */
const VALUE_MESSAGE = /^(google\.protobuf|confluent\.type)\./;
const HASHED_WRAPPER = /^google\.protobuf\.(String|Bytes)Value$/;

export class MessagePlan {
  /** It has holes, and is sparse if the numbers are. */
  readonly byNumber: (FieldPlan | undefined)[] = [];
  /** The required fields that are hidden. */
  readonly emptied: ProtobufField[] = [];

  /** Throws if the message can't be entered or hashed, as the rule asks. */
  constructor(message: ProtobufMessage, rule: FieldRule) {
    const isHashed = rule.action === 'hash';
    if (isHashed && !(HASHED_WRAPPER.test(message.name) && meaningOfMessage(message)?.kind === 'wrapper'))
      cannotHash(rule, 'a message');
    if (!isHashed && VALUE_MESSAGE.test(message.name)) cannotEnter(rule, `a ${message.name}`);
    const oneofs: Oneof[] = [];
    for (const field of message.fields) {
      const name = Buffer.from(field.name);
      const oneof = field.oneof < 0 ? null : (oneofs[field.oneof] ??= new Oneof());
      const plan = new FieldPlan(field, isHashed ? rule : rule.memberAt(name, 0, name.length), oneof);
      this.byNumber[field.number] = plan;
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
  private messagePlan: MessagePlan | undefined;

  constructor(field: ProtobufField, rule: FieldRule, oneof: Oneof | null) {
    const { type, shape, number, message } = field;
    this.type = type;
    this.rule = rule;
    this.action = rule.action;
    this.oneof = oneof;
    this.isRepeated = shape !== 'singular';
    this.tag = ownTagOf(field);
    this.packedTag = this.isRepeated ? tagOf(number, WIRE_BYTES) : this.tag;
    // A registry serves a map as a list of its entries.
    const isMap = shape === 'map' || (shape === 'repeated' && message?.isWrittenEntry === true);
    this.entries = isMap && rule.action === 'enter' ? new EntryPlan(message!, rule) : null;
    this.messageType = message;
  }

  /** Only for a field of the type `message`. */
  get message(): MessagePlan {
    return (this.messagePlan ??= new MessagePlan(this.messageType!, this.rule));
  }
}

export class EntryPlan {
  /** That of the map. */
  readonly rule: FieldRule;
  readonly keyType: ProtobufField['type'];
  readonly keyTag: number;
  readonly valueTag: number;
  /**
   * Set if a path such as `tags.value` may mean that field of every entry, as it can in a filter. Taken as a map's key,
   * it would hide nothing.
   */
  readonly ambiguous: FieldRule | undefined;
  private readonly value: ProtobufField;
  private readonly valuePlans = new Map<FieldRule, FieldPlan>();

  constructor({ byNumber, fields, isWrittenEntry }: ProtobufMessage, rule: FieldRule) {
    const key = byNumber.get(1)!;
    this.rule = rule;
    this.value = byNumber.get(2)!;
    this.keyType = key.type;
    this.keyTag = ownTagOf(key);
    this.valueTag = ownTagOf(this.value);
    const ofFields = isWrittenEntry === true && rule.keepsUnlisted ? fields.map(({ name }) => rule.member(name)) : [];
    this.ambiguous = ofFields.find(({ action }) => action !== 'keep');
  }

  valueUnder(rule: FieldRule): FieldPlan {
    let plan = this.valuePlans.get(rule);
    if (plan === undefined) this.valuePlans.set(rule, (plan = new FieldPlan(this.value, rule, null)));
    return plan;
  }
}

export function ownTagOf({ number, type }: ProtobufField): number {
  return tagOf(number, TYPES[type].wireType);
}
