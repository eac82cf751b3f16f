/**
 * Notices lines that aren't UTF-8 while the expression looks for more than ASCII. Windows-1252 writes `é` as one byte,
 * so `José` would not be found there, and nothing would say why.
 */
import { isUtf8 } from 'node:buffer';
import type { SegmentSource } from '../../../engine/source/segment-source.js';
import { STEP_BYTES } from '../../input/limits.js';
import type { LineChunk } from '../../input/lines.js';
import { ICONV_ADVICE } from '../../input/text-kind.js';

/** Prints a message about the input, and makes the exit code 2. */
type Report = Record<'trouble', (text: string) => Promise<void>>;

/** The longest character of UTF-8 has this many bytes after its first. */
const CONTINUATION_BYTES_MAX = 3;

/** A numeric escape in a string literal or a regex, such as `\u00e9`, `\xe9` or `\x{e9}`. */
const ESCAPE = /\\+(?:u([\da-f]{4})|x([\da-f]{2})|x\{([\da-f]{1,4})\})/gi;

/** True if an expression has a character beyond ASCII, also as an escape: `name == "José"` or `"Jos\u00e9"`. */
export function isBeyondAscii(expression: string): boolean {
  const plain = expression.replaceAll(ESCAPE, (_, ...digits: (string | undefined)[]) =>
    String.fromCharCode(Number.parseInt(digits[0] ?? digits[1] ?? digits[2]!, 16)),
  );
  return /\P{ASCII}/u.test(plain);
}

/** Watches one input, and reports its first line that isn't UTF-8. */
export class EncodingWatch {
  private readonly report: Report;
  private isDone: boolean;

  constructor(needsUtf8: boolean, report: Report) {
    this.report = report;
    this.isDone = !needsUtf8;
  }

  async check(chunk: LineChunk): Promise<void> {
    // The records of an Avro file are no text.
    if (this.isDone || chunk.schemas !== undefined || isUtf8(chunk.bytes)) return;
    const line = chunk.lines.find((_, at) => !isUtf8(chunk.text(at)));
    if (line === undefined) return;
    this.isDone = true;
    await this.report.trouble(`line ${line} isn't UTF-8, so only ASCII is found there. ${ICONV_ADVICE}`);
  }
}

/** True if a file is UTF-8 from `start` to `end`. */
export function isUtf8Between(file: SegmentSource, start: number, end: number): boolean {
  const scratch = Buffer.allocUnsafe(STEP_BYTES);
  for (let at = start; at < end;) {
    let length = file.read(at, scratch, 0, Math.min(scratch.length, end - at));
    if (at + length < end) {
      // The last character may be cut off, so it is left for the next step.
      const lowest = length - 1 - CONTINUATION_BYTES_MAX;
      do length -= 1;
      while (length > lowest && scratch[length]! >> 6 === 0b10);
    }
    if (length <= 0 || !isUtf8(scratch.subarray(0, length))) return false;
    at += length;
  }
  return true;
}
