/** Detects record keys that aren't plain text. Comparing such a key with a plain string never matches. */
import { isUtf8 } from 'node:buffer';

/** The values are worded to follow "the key is" in a message. */
export type KeyEncoding = 'binary' | 'in JSON quotes' | 'JSON';

/** Returns undefined for plain text. A leading zero byte means a schema registry prefix or a small long. */
export function keyEncodingOf(key: Uint8Array): KeyEncoding | undefined {
  if (key[0] === 0 || !isUtf8(key)) return 'binary';
  const ends = String.fromCharCode(key[0] ?? 0, key.at(-1) ?? 0);
  return ends === '""' ? 'in JSON quotes' : ends === '{}' ? 'JSON' : undefined;
}
