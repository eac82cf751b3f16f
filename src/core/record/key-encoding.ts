/** Tells the keys that aren't plain text. A test of their bytes against a plain text finds nothing. */
import { isUtf8 } from 'node:buffer';

/** Each completes "the key is". */
export type KeyEncoding = 'binary' | 'in JSON quotes' | 'JSON';

/** A schema's frame and a small long begin with a zero byte. */
export function keyEncodingOf(key: Uint8Array): KeyEncoding | undefined {
  if (key[0] === 0 || !isUtf8(key)) return 'binary';
  const ends = String.fromCharCode(key[0] ?? 0, key.at(-1) ?? 0);
  return ends === '""' ? 'in JSON quotes' : ends === '{}' ? 'JSON' : undefined;
}
