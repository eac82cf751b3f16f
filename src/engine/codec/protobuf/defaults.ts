/** Gives the plain value that an unset Protobuf field reads as. */
import type { PlainValue } from '../value.js';
import type { ProtobufField } from './message.js';

const INTEGER = /^([-+]?)(0x[\da-f]+|0[0-7]*|[1-9]\d*)$/i;
const NAMED_ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/** Returns the value of an unset field that declares no default, and isn't a message. */
export function zeroOf(field: ProtobufField): PlainValue {
  if (field.shape === 'map') return new Map();
  if (field.shape === 'repeated') return [];
  switch (field.type) {
    case 'double':
    case 'float':
      return 0;
    case 'bool':
      return false;
    case 'string':
      return '';
    case 'bytes':
      return [];
    default:
      return BigInt(field.firstNumber);
  }
}

/** Like `zeroOf`, but heeds the option `default`. A default that doesn't fit the field's type is ignored. */
export function defaultOf(field: ProtobufField): PlainValue {
  const { type, defaultText: text, enumeration } = field;
  if (text === undefined) return zeroOf(field);
  if (type === 'string') return text;
  if (type === 'bytes') return Array.from(unescapedBytes(text), BigInt);
  if (type === 'bool') return text === 'true';
  if (type === 'enum') {
    const symbol = [...(enumeration?.symbols ?? [])].find(([, { names }]) => names.includes(text));
    return BigInt(symbol?.[0] ?? field.firstNumber);
  }
  const [, sign, digits] = INTEGER.exec(text) ?? [];
  const integer = digits && BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
  if (type === 'double' || type === 'float') {
    const number = integer ? Number(integer) : Number(text.replace(/inf$/i, 'Infinity'));
    return type === 'float' ? Math.fround(number) : number;
  }
  return (/^(?:uint|fixed)/.test(type) ? BigInt.asUintN : BigInt.asIntN)(type.endsWith('32') ? 32 : 64, integer || 0n);
}

/** Resolves the escapes of a `.proto` file's strings, which a descriptor also has in the default of a `bytes` field. */
export function unescapedBytes(text: string): Buffer {
  const bytesOf = (characters: string): string => Buffer.from(characters).toString('latin1');
  const escapes = /\\(?:([0-7]{1,3})|[xX]([\da-fA-F]{1,2})|u([\da-fA-F]{4})|U(000[\da-fA-F]{5})|(.))/g;
  const resolved = bytesOf(text).replaceAll(escapes, (_, octal, hex, short, long, other: string | undefined) => {
    if (other !== undefined) return NAMED_ESCAPES[other] ?? other;
    const code = Number.parseInt(octal ?? hex ?? short ?? long, octal === undefined ? 16 : 8);
    return (short ?? long) === undefined ? String.fromCharCode(code) : bytesOf(String.fromCodePoint(code));
  });
  return Buffer.from(resolved, 'latin1');
}
