/**
 * Reads the entries of Protobuf maps, and compares, hashes and prints their keys. A key is given as an *occurrence*:
 * the address of its value, or 0 if it isn't written (`protobuf-chains.ts`).
 */
import { PROTOBUF_KEY_AT } from '../layout';
import { printBoolean } from '../texts';
import { BOOL, integerAt, isUnsigned, STRING } from './protobuf-capture';
import { link } from './protobuf-chains';
import { header, ImageMessage, ImagePathNode, shortCode, WantedKey } from './protobuf-image';
import { afterVarint, lengthAt, skipUnknown, skipVarint, varintAt } from './protobuf-wire';

/** What `readEntry` found: the entry's last key, and the first and last occurrence of its value. */
export let entryKey: usize = 0;
export let valueFirst: usize = 0;
export let valueLast: usize = 0;

/**
 * Reads the entry at the occurrence `from`. Only its length must have been validated: the parser needs the key first,
 * and the key may follow the value. Reading stops at malformed bytes, which the parser then reports.
 */
export function readEntry(entry: ImageMessage, from: usize): void {
  entryKey = 0;
  valueFirst = 0;
  valueLast = 0;
  if (load<u8>(from) == 0) return;
  let p = inline.always(afterVarint(from));
  const end = p + <usize>inline.always(lengthAt(from));
  while (p < end) {
    const value = inline.always(skipVarint(p, end));
    if (value == 0) return;
    const tag = <u32>inline.always(varintAt(p));
    p = skipUnknown(tag & 7, value, end);
    if (p == 0) return;
    if (tag >> 3 > 2 || shortCode(entry, tag) == 0) continue;
    if (tag >> 3 == 1) {
      entryKey = value;
    } else {
      if (valueFirst == 0) valueFirst = value;
      else link(valueLast, value);
      valueLast = value;
    }
  }
}

/** Returns the value of an integer or boolean key, or the length of a string. */
function keyNumber(type: i32, key: usize): u64 {
  if (key == 0) return 0;
  return type == STRING ? varintAt(key) : integerAt(type, key);
}

/** Returns the path node for `key`, if the filter reads that key. Keys are sorted by number, then by their bytes. */
export function placeOfKey(map: ImagePathNode, key: usize): ImagePathNode | null {
  const type = map.message.key.type;
  const number = keyNumber(type, key);
  const text: usize = type == STRING && number != 0 ? afterVarint(key) : 0;
  let low: u32 = 0;
  let high = map.keyCount;
  while (low < high) {
    const middle = (low + high) >> 1;
    const wanted = changetype<WantedKey>(map.keys + <usize>middle * offsetof<WantedKey>());
    let order = i32(wanted.number > number) - i32(wanted.number < number);
    if (order == 0 && text != 0) order = memory.compare(wanted.text, text, <usize>number);
    if (order == 0) return wanted.place;
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return null;
}

export function isSameKey(type: i32, left: usize, right: usize): bool {
  const number = keyNumber(type, left);
  if (number != keyNumber(type, right)) return false;
  return type != STRING || number == 0 || memory.compare(afterVarint(left), afterVarint(right), <usize>number) == 0;
}

/** The hash is seeded, so that a producer can't choose keys that collide. */
export function hashKey(type: i32, key: usize): u32 {
  const number = keyNumber(type, key);
  let hash = mix(header().seed ^ number);
  if (type == STRING && number != 0) {
    const text = afterVarint(key);
    for (let at: usize = 0; at < <usize>number; at++) hash = mix(hash ^ <u64>load<u8>(text + at));
  }
  return <u32>(mix(hash) >> 32);
}

/** 2^64 divided by the golden ratio. */
const MIXER: u64 = ((<u64>0x9e3779b9) << 32) | 0x7f4a7c15;

function mix(value: u64): u64 {
  return (value ^ (value >> 32)) * MIXER;
}

const MINUS: u8 = 0x2d;
const ZERO: u8 = 0x30;

/** Writes an integer or boolean key as text to PROTOBUF_KEY_AT, and returns its length. */
export function printProtobufKey(type: i32, key: usize): usize {
  let number = keyNumber(type, key);
  if (type == BOOL) return printBoolean(number != 0, PROTOBUF_KEY_AT);
  let length: usize = 1;
  if (<i64>number < 0 && !isUnsigned(type)) {
    store<u8>(PROTOBUF_KEY_AT, MINUS);
    number = 0 - number;
    length++;
  }
  for (let rest = number; rest >= 10; rest /= 10) length++;
  let at = PROTOBUF_KEY_AT + length;
  do {
    store<u8>(--at, ZERO + <u8>(number % 10));
    number /= 10;
  } while (number != 0);
  return length;
}
