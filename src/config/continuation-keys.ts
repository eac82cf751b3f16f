/** Reads `continuation.keys`, which sign the tokens with which a caller resumes a scan. */
import type { SettingFault } from './setting.js';

/** Shortest continuation key in bytes: 128 bits, below which a signature could be guessed offline. */
export const CONTINUATION_KEY_BYTES_MIN = 16;

export function readContinuationKeys(keys: readonly string[]): readonly Uint8Array[] | SettingFault {
  const short = keys.findIndex((key) => Buffer.byteLength(key) < CONTINUATION_KEY_BYTES_MIN);
  if (short >= 0)
    return { fault: `entry ${short} is shorter than ${CONTINUATION_KEY_BYTES_MIN} bytes: use a longer key` };
  return keys.map((key) => new TextEncoder().encode(key));
}
