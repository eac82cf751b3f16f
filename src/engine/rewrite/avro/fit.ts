/**
 * For hiding fields: checks whether a rule *fits* an Avro type, that is, whether the value can be hashed or *entered*
 * (a path continues inside it). If not, an ordinary rule fails, and a *lenient* one falls back to `FieldRule.ifUnfit`.
 */
import type { AvroType } from '../../codec/avro/schema.js';
import { type FieldRule, HIDDEN } from '../field-rule.js';
import { HASH_BYTES } from '../hash.js';

/** Java's readers build these classes from a string, and the constructors throw on a hash. `URI` and `File` don't. */
const CLASSES_THAT_THROW = new Set(['java.math.BigDecimal', 'java.math.BigInteger', 'java.net.URL']);

const NOUNS: Partial<Record<AvroType['kind'], string>> = { boolean: 'a boolean', enum: 'an enum', bytes: 'bytes' };

/** For a scalar type: returns undefined if the rule fits, and otherwise a noun for the error, such as "a number". */
export function misfitOf(type: AvroType, { action }: FieldRule): string | undefined {
  if (action === 'enter') return type.kind === 'string' ? undefined : nounOf(type);
  if (type.kind !== 'string' && type.kind !== 'bytes' && type.kind !== 'fixed') return nounOf(type);
  if (type.meaning?.kind === 'decimal') return 'a decimal';
  if (type.kind === 'fixed' && type.size !== HASH_BYTES) return nounOf(type);
  const { logicalType = 'uuid', javaClass } = type.conversion ?? {};
  // Avro's only logical type for a text is `uuid`, and its readers must ignore any other.
  if (type.kind !== 'string' && logicalType !== 'uuid') return 'a value with a logical type';
  if (javaClass !== undefined && (type.kind !== 'string' || CLASSES_THAT_THROW.has(javaClass)))
    return 'a value with a `java-class` that takes no hash';
  return undefined;
}

/** Returns the rule for the values of a type. A list or union is hidden whole if all that it can hold is hidden. */
export function fittedToType(rule: FieldRule, type: AvroType): FieldRule {
  if (!rule.isLenient) return rule;
  const isHidden = (part: AvroType): boolean => fittedToType(rule, part) === HIDDEN;
  switch (type.kind) {
    case 'null':
      return rule;
    case 'array':
      return isHidden(type.items) ? HIDDEN : rule;
    case 'union': {
      const branches = type.branches.filter(({ kind }) => kind !== 'null');
      return branches.length > 0 && branches.every(isHidden) ? HIDDEN : rule;
    }
    case 'record':
    case 'map':
      return rule.action === 'enter' ? rule : rule.ifUnfit(true);
    default: {
      const mayHoldFields = canHoldFields(type);
      const fits = misfitOf(type, rule) === undefined && (rule.action === 'hash' || mayHoldFields);
      return fits ? rule : rule.ifUnfit(mayHoldFields);
    }
  }
}

/** A UUID or a decimal is one value, also if it is written as a text or as bytes. */
function canHoldFields(type: AvroType): boolean {
  if (type.kind !== 'string' && type.kind !== 'bytes' && type.kind !== 'fixed') return false;
  const { logicalType, javaClass = '' } = type.conversion ?? {};
  if (type.kind === 'string') return logicalType !== 'uuid' && !CLASSES_THAT_THROW.has(javaClass);
  return type.meaning === undefined && logicalType === undefined;
}

function nounOf(type: AvroType): string {
  return type.kind === 'fixed' ? `a \`fixed\` of size ${type.size}` : (NOUNS[type.kind] ?? 'a number');
}
