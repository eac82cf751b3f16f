/**
 * SipHash-1-3, a keyed hash for tables that hold untrusted text. Without the key, nobody can choose texts that collide.
 */

/** Hashes the `length` bytes at `start` under the 16-byte key at `key`. May load 8 bytes past them. */
export function sipHash(key: usize, start: usize, length: u32): u64 {
  let v0 = load<u64>(key) ^ (((<u64>0x736f6d65) << 32) | 0x70736575);
  let v1 = load<u64>(key, 8) ^ (((<u64>0x646f7261) << 32) | 0x6e646f6d);
  let v2 = load<u64>(key) ^ (((<u64>0x6c796765) << 32) | 0x6e657261);
  let v3 = load<u64>(key, 8) ^ (((<u64>0x74656462) << 32) | 0x79746573);
  const words = length >> 3;
  const rest = ((<u64>1) << ((<u64>length & 7) << 3)) - 1;
  // One round for each whole word, one for the remaining bytes with the length, and three to finish.
  for (let round: u32 = 0; round < words + 4; round++) {
    let word: u64 = round > words ? 0 : load<u64>(start + ((<usize>round) << 3));
    if (round == words) word = (word & rest) | ((<u64>length) << 56);
    v3 ^= word;
    v0 += v1;
    v2 += v3;
    v1 = rotl<u64>(v1, 13) ^ v0;
    v3 = rotl<u64>(v3, 16) ^ v2;
    v0 = rotl<u64>(v0, 32) + v3;
    v2 += v1;
    v1 = rotl<u64>(v1, 17) ^ v2;
    v3 = rotl<u64>(v3, 21) ^ v0;
    v2 = rotl<u64>(v2, 32);
    v0 ^= word;
    if (round == words) v2 ^= 0xff;
  }
  return v0 ^ v1 ^ v2 ^ v3;
}
