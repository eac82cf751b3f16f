/** Converts UTF-16 with a byte order mark to UTF-8. PowerShell's `>` writes it. */
import { refuse } from '../../core/error-codes.js';
import type { ByteChunks } from './bytes.js';

/** The mark is converted too, and so dropped like one in UTF-8. */
export async function* fromUtf16(source: ByteChunks, isBigEndian: boolean, isSealed: boolean): ByteChunks {
  let rest: Buffer = Buffer.alloc(0);
  for await (const part of source) {
    const bytes = Buffer.concat([rest, part]);
    let end = bytes.length & ~1;
    // Hold back a high surrogate at the end of a part until its low surrogate arrives.
    if (end > 0 && bytes[end - (isBigEndian ? 2 : 1)]! >> 2 === 0xd8 >> 2) end -= 2;
    const whole = bytes.subarray(0, end);
    rest = bytes.subarray(end);
    // A lone surrogate becomes 0xFF, which is invalid UTF-8. So its record is reported as bad, not silently changed.
    const texts = (isBigEndian ? whole.swap16() : whole).toString('utf16le').split(/\p{Surrogate}/u);
    yield Buffer.concat(texts.flatMap((text) => [Buffer.of(0xff), Buffer.from(text)])).subarray(1);
  }
  if (rest.length > 0 && isSealed) refuse('source_corrupt', 'The UTF-16 text is cut off.');
}
