/** Says in which partitions the usual clients put a key. */
import { crc32 } from 'node:zlib';

/**
 * Returns the key's partition under each default partitioner: murmur2 (Java, kafkajs), CRC-32 (librdkafka) and FNV-1a
 * (sarama). One topic can mix them, as when a Java producer's record is corrected with kcat.
 */
export function usualPartitions(key: Buffer, count: number): number[] {
  const hashes = [murmur2(key) & 0x7fff_ffff, crc32(key), Math.abs(fnv1a(key))];
  return [...new Set(hashes.map((hash) => hash % count))].toSorted((a, b) => a - b);
}

function murmur2(key: Buffer): number {
  const mix = (value: number): number => Math.imul(value, 0x5bd1_e995);
  const inWords = key.length & ~3;
  let hash = 0x9747_b28c ^ key.length;
  for (let at = 0; at < inWords; at += 4) {
    const word = mix(key.readInt32LE(at));
    hash = mix(hash) ^ mix(word ^ (word >>> 24));
  }
  if (inWords < key.length) hash = mix(hash ^ key.readUIntLE(inWords, key.length - inWords));
  hash = mix(hash ^ (hash >>> 13));
  return hash ^ (hash >>> 15);
}

/** As a signed integer. */
function fnv1a(key: Buffer): number {
  return key.reduce((hash, byte) => Math.imul(hash ^ byte, 0x0100_0193), 0x811c_9dc5 | 0);
}
