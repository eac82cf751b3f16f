/**
 * Assigns a `Meaning`, or logical type, to timestamps, decimals, wrappers and enums (docs/contract/typed-values.md).
 *
 * A schema may declare anything under a well-known name. So a message counts only if it has the expected fields too, and
 * whoever reads its value can rely on them.
 */
import { BYTES_MEANING, type FieldRules, FLOAT_MEANING, Meaning } from '../../../core/record/meaning.js';
import type { Path } from '../../../core/record/path.js';
import { Typed, type Value } from '../value.js';
import type { CelRules } from '../walker.js';
import type { DeclaredEnum } from './declaration.js';
import { defaultOf, zeroOf } from './defaults.js';
import type { ProtobufField, ProtobufMessage } from './message.js';

const VALUE = 'google.protobuf.Value';
const WRAPPED = ['Double', 'Float', 'Int64', 'UInt64', 'Int32', 'UInt32', 'Bool', 'String', 'Bytes'];

/** The kind of each well-known message, and its fields as `fieldText` writes them. */
const WELL_KNOWN = new Map<string, readonly [Meaning['kind'], string]>([
  ['confluent.type.Decimal', ['Decimal', 'bytes value, uint32 precision, int32 scale']],
  ['google.protobuf.Timestamp', ['Timestamp', 'int64 seconds, int32 nanos']],
  ['google.protobuf.Duration', ['Duration', 'int64 seconds, int32 nanos']],
  ...WRAPPED.map((type) => [`google.protobuf.${type}Value`, ['wrapper', `${type.toLowerCase()} value`]] as const),
  ['google.protobuf.Struct', ['wrapper', 'map fields']],
  ['google.protobuf.ListValue', ['wrapper', 'repeated values']],
  [
    VALUE,
    [
      'wrapper',
      'enum null_value, double number_value, string string_value, bool bool_value, ' +
        'google.protobuf.Struct struct_value, google.protobuf.ListValue list_value',
    ],
  ],
]);

function fieldText({ shape, message, type, name }: ProtobufField): string {
  return `${shape === 'singular' ? (message?.name ?? type) : shape} ${name}`;
}

function wellKnownKind({ name, fields }: ProtobufMessage): Meaning['kind'] | undefined {
  const [kind, expected] = WELL_KNOWN.get(name) ?? [];
  if (kind === undefined || fields.map(fieldText).join(', ') !== expected) return undefined;
  const fits = ({ presence, oneof, message }: ProtobufField): boolean =>
    name === VALUE
      ? presence === 'explicit' && oneof === 0 && (message === null || wellKnownKind(message) !== undefined)
      : presence === 'implicit' && oneof < 0;
  return fields.every(fits) ? kind : undefined;
}

/** True for a field that is null if it is unset: one that holds a `Value`, or a wrapper such as `StringValue`. For cel-go, also an `Any`. */
export function isNullable({ presence, message }: ProtobufField, rules?: CelRules): boolean {
  if (presence !== 'explicit' || message === null) return false;
  if (message.anyTypes !== undefined) return rules === 'all';
  return wellKnownKind(message) === 'wrapper' && message.fields[0]!.shape === 'singular';
}

type KnownMeanings = WeakMap<ProtobufMessage, Meaning | undefined>;

const KNOWN: Record<CelRules | 'none', KnownMeanings> = {
  all: new WeakMap(),
  without_defaults: new WeakMap(),
  none: new WeakMap(),
};

export function meaningOfMessage(message: ProtobufMessage, rules?: CelRules): Meaning | undefined {
  const known = KNOWN[rules ?? 'none'];
  if (!known.has(message)) {
    const kind = wellKnownKind(message);
    const names = message.fields
      .filter((field) => kind === 'wrapper' || isNullable(field, rules))
      .map(({ name }) => name);
    const isOrdinary = kind === undefined && !message.isMapEntry && message.anyTypes === undefined;
    const fields = isOrdinary && rules !== undefined ? fieldRulesOf(message, rules) : undefined;
    const isPlain = kind === undefined && names.length === 0 && fields === undefined;
    known.set(message, isPlain ? undefined : new Meaning(kind ?? 'message', { names, fields }));
  }
  return known.get(message);
}

/** Returns the meaning of one value of the field. */
export function meaningOfField({ type, message, enumeration }: ProtobufField, rules?: CelRules): Meaning | undefined {
  if (type === 'bytes') return BYTES_MEANING;
  if (type === 'float') return FLOAT_MEANING;
  return message === null ? enumeration : meaningOfMessage(message, rules);
}

/** True if the field has presence, and reads as its default if it is unset. */
export function readsAsDefault(field: ProtobufField, rules: CelRules | undefined): boolean {
  return rules === 'all' && field.presence !== 'implicit' && !isNullable(field, rules) && !field.message?.anyTypes;
}

function fieldRulesOf({ fields }: ProtobufMessage, rules: CelRules): FieldRules {
  const byName = new Map(fields.filter((field) => readsAsDefault(field, rules)).map((field) => [field.name, field]));
  const typed = (plain: Typed['plain'], field: ProtobufField): Value => {
    const meaning = field.shape === 'singular' ? meaningOfField(field, rules) : undefined;
    return meaning === undefined ? plain : new Typed(plain, meaning);
  };
  const known = new Map<string, Value>();
  const unsetValue = (field: ProtobufField): Value => {
    const members = field.message && withoutPresence(field.message.fields);
    return typed(
      members ? new Map(members.map((one) => [one.name, typed(zeroOf(one), one)])) : defaultOf(field),
      field,
    );
  };
  return {
    implicit: new Set(withoutPresence(fields).map(({ name }) => name)),
    defaultOf(name) {
      if (byName.has(name) && !known.has(name)) known.set(name, unsetValue(byName.get(name)!));
      return known.get(name);
    },
  };
}

function withoutPresence(fields: readonly ProtobufField[]): ProtobufField[] {
  return fields.filter(({ presence }) => presence === 'implicit');
}

export function meaningOfEnum({ values }: DeclaredEnum): Meaning {
  const byNumber = new Map(values.map(({ number }): [number, string[]] => [number, []]));
  for (const { name, number } of values) byNumber.get(number)!.push(name);
  const symbols = new Map(Array.from(byNumber, ([number, names]) => [number, new Meaning('enum', { names })]));
  return new Meaning('enum', { symbols });
}

/**
 * Adds the steps that a path leaves out in wrappers. For a `Struct`, `meta.color` becomes `meta.fields.color`. With
 * `rules`, an integer key also becomes its text, so that `stock[7]` and `stock["7"]` are one path.
 */
export function storedPathOf(root: ProtobufMessage, path: Path, rules?: CelRules): Path {
  const steps: (string | number)[] = [];
  let message: ProtobufMessage | null = root;
  /** The repeated field or map that the next step looks into. */
  let collection: ProtobufField | undefined;
  const take = (step: string | number): void => {
    const hasTypedKeys = collection?.shape === 'map' && collection.message!.byNumber.get(1)!.type !== 'string';
    steps.push(hasTypedKeys && rules !== undefined ? String(step) : step);
    const holder = collection?.shape === 'map' ? collection.message!.byNumber.get(2) : collection;
    const field = holder ?? message?.fields.find(({ name }) => name === step);
    collection = holder === undefined && field?.shape !== 'singular' ? field : undefined;
    message = collection === undefined ? (field?.message ?? null) : null;
  };
  const wrapperFields = (): readonly string[] =>
    message !== null && wellKnownKind(message) === 'wrapper' ? meaningOfMessage(message)!.names : [];
  for (const step of path) {
    const isOwn = wrapperFields().some((name) => name === step);
    for (let names = isOwn ? [] : wrapperFields(); names.length > 0; names = wrapperFields()) {
      take(names.length === 1 ? names[0]! : typeof step === 'number' ? 'list_value' : 'struct_value');
    }
    take(step);
  }
  return steps;
}
