/** Converts UTF-16 with a byte order mark to UTF-8. PowerShell's `>` writes it. */
import { refuse } from '../../core/error-codes.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import type { ByteChunks } from './bytes.js';

/** Drops the mark. Unless the input `isSealed`, its last character may still be incomplete. */
export async function* fromUtf16(source: ByteChunks, encoding: string, isSealed: boolean): ByteChunks {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const convert = (part?: Uint8Array): Buffer => {
    const text = unlessThrown(() => decoder.decode(part, { stream: part !== undefined }));
    return Buffer.from(text ?? refuse('source_corrupt', `The UTF-16 text is ${part ? 'damaged' : 'cut off'}.`));
  };
  for await (const part of source) yield convert(part);
  if (isSealed) convert();
}
