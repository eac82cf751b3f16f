/**
 * Says whether a payload begins like an object with a key, in JSON, CBOR or MessagePack. Only such a payload is ruled
 * out without being validated. `beginsLikeCodec` in `src/engine/filter/compiled/prefilter/payload-format.ts` has the
 * same rule, with the reasons.
 *
 * Invariant: up to three bytes past the payload may be loaded. They never change the result.
 */
import { isSpace } from '../json/json-bitmaps';

export function beginsLikeJson(at: usize, end: usize): bool {
  // `{"`
  if (load<u16>(at) == 0x227b) return at + 1 < end;
  while (at < end && (isSpace(load<u8>(at)) || load<u8>(at) == 0x5b)) at++;
  if (load<u8>(at++) != 0x7b) return false;
  while (at < end && isSpace(load<u8>(at))) at++;
  return at < end && load<u8>(at) == 0x22;
}

export function beginsLikeCbor(at: usize, end: usize): bool {
  const first = load<u8>(at);
  at += first == 0xb8 ? 2 : first == 0xb9 ? 3 : 1;
  const keyType = load<u8>(at) >> 5;
  return at < end && ((first > 0xa0 && first <= 0xb9) || first == 0xbf) && (keyType == 3 || keyType == 0);
}

export function beginsLikeMsgpack(at: usize, end: usize): bool {
  const first = load<u8>(at);
  at += first == 0xde ? 3 : 1;
  const key = load<u8>(at);
  return at < end && (first >> 4 == 8 || first == 0xde) && (key >> 5 == 5 || key == 0xd9);
}
