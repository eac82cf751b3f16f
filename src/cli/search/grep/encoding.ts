/**
 * Notices lines that aren't UTF-8 while the expression looks for more than ASCII. Windows-1252 writes `é` as one byte,
 * so `José` would not be found there, and nothing would say why.
 *
 * Invariant: the encoding is only guessed for a message, never to select a record.
 */
import { isUtf8 } from 'node:buffer';
import type { SegmentSource } from '../../../engine/source/segment-source.js';
import { STEP_BYTES } from '../../input/limits.js';
import type { LineChunk } from '../../input/lines.js';
import { ICONV_ADVICE } from '../../input/text-kind.js';

/** Both print a message about the input, and `trouble` makes the exit code 2. */
type Report = Record<'say' | 'trouble', (text: string) => Promise<void>>;

/** The longest character of UTF-8 has this many bytes after its first. */
const CONTINUATION_BYTES_MAX = 3;

/** The characters of Windows-1252 from 0x80 to 0x9f. Node 20's `TextDecoder` reads these bytes as Latin-1's controls. */
const BEYOND_LATIN_1 = '€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8dŽ\x8f\x90‘’“”•–—˜™š›œ\x9džŸ';

/** A numeric escape in a string literal or a regex, such as `\u00e9`, `\xe9` or `\x{e9}`. */
const ESCAPE = /\\+(?:u([\da-f]{4})|x([\da-f]{2})|x\{([\da-f]{1,4})\})/gi;

/** Returns the words of an expression that go beyond ASCII, in lower case: `josé` for `name == "José" && id > 7`. */
export function wordsBeyondAscii(expression: string): string[] {
  const plain = expression.replaceAll(ESCAPE, (_, ...digits: (string | undefined)[]) =>
    String.fromCharCode(Number.parseInt(digits[0] ?? digits[1] ?? digits[2]!, 16)),
  );
  const words = plain.toLowerCase().match(/(?:(?<!\\)\w|\P{ASCII})+/gu) ?? [];
  return words.filter((word) => /\P{ASCII}/u.test(word));
}

/** Watches one input. It names the first line that isn't UTF-8, and the first that has one of the words. */
export class EncodingWatch {
  private readonly words: readonly string[];
  private readonly report: Report;
  private hasNoted = false;
  private isDone: boolean;

  constructor(words: readonly string[], report: Report) {
    this.words = words;
    this.report = report;
    this.isDone = words.length === 0;
  }

  async check(chunk: LineChunk): Promise<void> {
    // The records of an Avro file are no text.
    if (this.isDone || chunk.schemas !== undefined || isUtf8(chunk.bytes)) return;
    const others = [...chunk.lines.keys()].filter((at) => !isUtf8(chunk.text(at)));
    for (const at of others) {
      const text = fromWindows1252(chunk.text(at)).toLowerCase();
      if (!this.words.some((word) => text.includes(word))) continue;
      this.isDone = true;
      const detail = "isn't UTF-8, and has text of the search if it is read as Windows-1252. Matches may be missing.";
      return this.report.trouble(`line ${chunk.lines[at]} ${detail} ${ICONV_ADVICE}`);
    }
    if (this.hasNoted || others.length === 0) return;
    this.hasNoted = true;
    await this.report.say(`line ${chunk.lines[others[0]!]} isn't UTF-8, so only ASCII is found there. ${ICONV_ADVICE}`);
  }
}

function fromWindows1252(bytes: Uint8Array): string {
  const text = Buffer.from(bytes).toString('latin1');
  return text.replaceAll(/[\x80-\x9f]/g, (control) => BEYOND_LATIN_1[control.charCodeAt(0) - 0x80]!);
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
