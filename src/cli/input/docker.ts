/**
 * Joins the parts of long lines in the files of Docker's `json-file` driver.
 *
 *     {"log":"TEXT\n","stream":"stdout","attrs":{…},"time":"2026-01-31T08:00:00.123456789Z"}
 *
 * Docker writes an entry for each line of a container, and one without the `\n` whenever 16 KiB have come that hold no
 * line end. Entries of the other stream may lie between the parts. A joined line keeps the members of its first part.
 *
 * Invariant: only a part of exactly that size is joined with the next, so other tools' entries of this shape stay apart.
 */
import { refuse } from '../../core/error-codes.js';
import { isJson } from '../../core/json/is-json.js';
import { FRAME_BYTES_MAX } from '../../core/limits/limits.js';
import type { SegmentSource } from '../../engine/source/segment-source.js';
import { chunkOf, LINE_FEED, type LineChunk, type LineChunks, lineEnd, type PartedLine, tooLongText } from './lines.js';

export const PART_BYTES = 16 * 1024;

/** The lines at a file's start that tell whether it is Docker's. The first may be cut off, as by `tail -c`. */
const DETECTION_LINES = 2;

const OPENING = Buffer.from('{"log":"');
/** A text's own quotes have a backslash, so this is never inside it. */
const AFTER_TEXT = Buffer.from('","stream":"');
const ENDING = /^","stream":"(stdout|stderr)",(?:"attrs":\{.*\},)?"time":"[^"]*"(?:,"attrs":\{.*\})?\}\r?$/;

/** A split line whose last part hasn't arrived yet. */
interface OpenLine extends PartedLine {
  readonly parts: Buffer[];
  readonly ending: Buffer;
  bytes: number;
}

/** Chunks are handed on as they are until the file is known to be Docker's. `isDocker` says that it is known already. */
export async function* withDockerLines(chunks: LineChunks, isSealed: boolean, isDocker: boolean = false): LineChunks {
  const open = new Map<string, OpenLine>();
  let linesSeen = 0;
  let offset = 0;
  for await (const chunk of chunks) {
    if (linesSeen === 0) offset = chunk.firstOffset;
    isDocker ||= isDockerLog(chunk.bytes, DETECTION_LINES - linesSeen);
    linesSeen += chunk.lines.length;
    const isPlain = !isDocker || (open.size === 0 && !chunk.hasLineOver(PART_BYTES));
    const whole = isPlain ? chunk.movedTo(offset) : chunkOf(finishedIn(chunk, open), offset);
    if (isPlain) whole.next = chunk.next && { ...chunk.next, isDocker };
    else chunk.release();
    if (whole.lines.length > 0) yield whole;
    offset += whole.lines.length;
    for (const { line, bytes } of open.values()) if (bytes > FRAME_BYTES_MAX) refuse('too_large', tooLongText(line));
  }
  if (open.size === 0 || !isSealed) return;
  // The file ends inside a split line. Search the parts that have arrived, and then report the error.
  const cut = [...open.values()];
  yield chunkOf(cut.map(closed), offset);
  const lines = cut.map(({ line }) => `line ${line}`).join(' and ');
  refuse('source_corrupt', `Docker split what begins in ${lines} into parts, and the file ends before the last one.`);
}

export function isDockerLog(head: Buffer, lines: number = DETECTION_LINES): boolean {
  if (lines <= 0) return false;
  const end = lineEnd(head, 0);
  return endingOf(head.subarray(0, end)) !== undefined || isDockerLog(head.subarray(end + 1), lines - 1);
}

/** True if a line from `start` to `end` is long enough to be a part. It reads one window for each 16 KiB. */
export function mayHaveParts(source: SegmentSource, start: number, end: number): boolean {
  const window = Buffer.allocUnsafe(PART_BYTES);
  for (let at = start; at + PART_BYTES < end;) {
    const last = window.subarray(0, source.read(at, window, 0, PART_BYTES)).lastIndexOf(LINE_FEED);
    if (last < 0) return true;
    at += last + 1;
  }
  return false;
}

/** Returns the lines that this chunk completes. Stops at a line that grows too long, and leaves that one in `open`. */
function finishedIn(chunk: LineChunk, open: Map<string, OpenLine>): PartedLine[] {
  const finished: PartedLine[] = [];
  for (const [index, line] of chunk.lines.entries()) {
    const entry = chunk.text(index);
    const part = open.size > 0 || entry.length > PART_BYTES ? partOf(entry) : undefined;
    // A broken entry may have been the last part, and then the next line must stay a record of its own.
    if (part === undefined && open.size > 0) {
      finished.push(...Array.from(open.values(), closed));
      open.clear();
    }
    const before = part && open.get(part.stream);
    if (part === undefined || (before === undefined && !part.goesOn)) {
      finished.push({ line, parts: [entry] });
      continue;
    }
    // Copy the parts, because a subarray would keep its whole chunk of up to 4 MiB in memory.
    const long = before ?? { line, parts: [OPENING], ending: Buffer.from(part.ending), bytes: 0 };
    open.set(part.stream, long);
    long.parts.push(Buffer.from(part.text));
    long.bytes += part.text.length;
    if (long.bytes > FRAME_BYTES_MAX) break;
    if (part.goesOn) continue;
    open.delete(part.stream);
    finished.push(closed(long));
  }
  return finished;
}

function closed({ line, parts, ending }: OpenLine): PartedLine {
  return { line, parts: [...parts, ending] };
}

function endingOf(entry: Buffer): { stream: string; ending: Buffer } | undefined {
  const at = entry.indexOf(AFTER_TEXT);
  // No container has 16 KiB of labels (`attrs`), and the regex would be slow on so much text.
  if (at < 0 || entry.length - at > PART_BYTES) return undefined;
  const stream = ENDING.exec(entry.toString('latin1', at))?.[1];
  return stream === undefined ? undefined : { stream, ending: entry.subarray(at) };
}

/** `text` is as it is written, with its escapes. Returns undefined for a broken entry, which stays a bad record. */
function partOf(entry: Buffer): { stream: string; ending: Buffer; text: Buffer; goesOn: boolean } | undefined {
  const end = entry.subarray(0, OPENING.length).equals(OPENING) ? endingOf(entry) : undefined;
  if (end === undefined) return undefined;
  const text = entry.subarray(OPENING.length, entry.length - end.ending.length);
  const quoted = `"${text.toString()}"`;
  if (!isJson(quoted)) return undefined;
  const log = JSON.parse(quoted) as string;
  // If Docker split inside a UTF-8 character, each of its bytes became a 3-byte U+FFFD, so a full part can be longer.
  const isFull = log.length <= PART_BYTES && Buffer.byteLength(log) >= PART_BYTES;
  return { ...end, text, goesOn: isFull && !log.endsWith('\n') };
}
