/** Finds the hiding rule for a Protobuf map entry by its key. Non-string keys match as text, such as "-7" or "true". */
import type { ProtobufField } from '../../codec/protobuf/message.js';
import type { FieldRule } from '../field-rule.js';
import type { EntryPlan } from './plan.js';

const STEP = Buffer.alloc(String(-(2n ** 63n)).length);

/** The key's value is at `start`…`end`. An entry without a key has no bytes there, which gives the default. */
export function ruleOfKey({ rule, keyType }: EntryPlan, bytes: Uint8Array, start: number, end: number): FieldRule {
  if (keyType === 'string') return rule.memberAtKey(bytes, start, end);
  const base = keyType.includes('fixed') ? 0x100 : 0x80;
  let word = 0n;
  for (let at = end - 1; at >= start; at--) word = word * BigInt(base) + BigInt(bytes[at]! % base);
  return rule.memberAt(STEP, 0, STEP.write(String(keyOf(keyType, word))));
}

function keyOf(type: ProtobufField['type'], word: bigint): bigint | boolean {
  const bits = type.endsWith('32') ? 32 : 64;
  const unsigned = BigInt.asUintN(bits, word);
  switch (type) {
    case 'bool':
      return word !== 0n;
    case 'sint32':
    case 'sint64':
      return (unsigned >> 1n) ^ -(unsigned & 1n);
    case 'int32':
    case 'int64':
    case 'sfixed32':
    case 'sfixed64':
      return BigInt.asIntN(bits, word);
    default:
      return unsigned;
  }
}
