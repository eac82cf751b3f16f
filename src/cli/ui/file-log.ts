/**
 * Indexes a file or a pipe, so that a scan can start at any record offset. A pipe is read at once. A file is read on
 * first use, and again after it has changed. Uncompressed lines are scanned in the original file. All other records are
 * copied to a private temporary folder.
 *
 * Invariants:
 * - The records are the same that `winnow grep` reads, or `winnow grep --follow` once the file has grown.
 * - Scans get a file only after it has been read to its end, so a search never mistakes a part for the whole file.
 */
import { isUtf8 } from 'node:buffer';
import { appendFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { randomUUID } from 'node:crypto';
import { basename, join } from 'node:path';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { bytesDigest } from '../../core/digest.js';
import { refuse } from '../../core/error-codes.js';
import { PAYLOAD_BYTES_MAX } from '../../core/limits/limits.js';
import { DEADLINE_MS_MAX } from '../../core/limits/limits.js';
import type { Path } from '../../core/record/path.js';
import { BANNER_LINES_MAX, DEFAULT_TIME_FIELD, readLineTimestamp } from '../../engine/scan/lines/line-time.js';
import { type PlannedPartition, planSegments } from '../../engine/scan/plan/plan-segments.js';
import type { SegmentSpec } from '../../engine/scan/plan/spec.js';
import { isWholeObject } from '../../engine/segment/ndjson/recognise.js';
import { openFile } from '../../engine/source/files/stored-file.js';
import type { SchemaInput } from '../../api/scan-request.js';
import { documentAdvice } from '../input/inner-list.js';
import { STEP_BYTES } from '../input/limits.js';
import { LINE_FEED, type LineChunk } from '../input/lines.js';
import { type Input, type InputSource, SPOOL_STORE } from '../input/list.js';
import { type InputOptions, type InputReader, readInput } from '../input/open.js';
import { headOfFile, wrappingOf } from '../input/segment-format.js';
import { checkSpoolSize, freeBytesIn } from '../input/spool.js';
import { ICONV_ADVICE } from '../input/text-kind.js';
import { troubleText } from '../input/trouble.js';

/** Names both the store (a folder that scans may read) that holds the copies, and the stream of all file topics. */
export const FILES = 'files';

/** A pipe may never end, so after this time scans get the records that have arrived so far. */
const PIPE_WAIT_MS = 1000;

/** What all inputs share. */
export interface InputContext {
  readonly folder: string;
  readonly options: InputOptions;
  readonly signal: AbortSignal;
  warn(text: string): void;
}

/** A run of consecutive records in one file: either the original file or the copy. */
interface Piece extends Pick<SegmentSpec, 'format' | 'place'> {
  readonly isCopy: boolean;
  readonly identity: string;
  /** A sparse index: the byte positions where a scan may begin, each with the offset of the record there. */
  readonly marks: { readonly startsAt: number; readonly baseOffset: number }[];
  length: number;
  endsBefore: number;
  /** The end of a whole last line without a newline. It counts as one more record until `length` has passed it. */
  tailEnd?: number;
}

export class FileLog implements InputReader {
  /** Why the input couldn't be read to its end. */
  trouble: string | undefined;
  schema: SchemaInput | undefined;
  /** True if a line isn't UTF-8, so that only ASCII is found there. */
  hasOtherEncoding = false;
  /** The field that has the time of each line, if the first lines have one. */
  timePath: Path | undefined;
  /** Set if the input is a broker's segment. */
  segment: InputSource | undefined;
  private readonly input: Exclude<Input, { kind: 'partition' }>;
  private readonly around: InputContext;
  private readonly copyName = randomUUID();
  private pieces: Piece[] = [];
  /**
   * Acts as the topic id: it changes when the file is replaced. It is derived from the first record, so it stays the
   * same across restarts, and the committed offsets of consumer groups stay valid.
   */
  private logId: string | undefined;
  /** The file's size and version (inode, size, ctime) when it was last checked for changes. */
  private seen: { readonly size: number; readonly version?: string };
  private follows = false;
  private hasToldOfTail = false;
  private hasToldOfEncoding = false;
  private isReading = false;
  private isCopyingLog = false;
  private rotations = 0;
  /** Set while the input is only partly indexed. Calling `end` resolves `done`. */
  private pending: { readonly done: Promise<void>; readonly end: () => void } | undefined;

  constructor(input: Exclude<Input, { kind: 'partition' }>, around: InputContext) {
    [this.input, this.around] = [input, around];
    this.seen = { size: input.kind === 'file' ? input.bytes : 0 };
    if (input.kind === 'unreadable') this.trouble = input.why;
    if (input.kind !== 'pipe') return;
    void this.read();
    void setTimeout(PIPE_WAIT_MS).then(() => this.isCopyingLog || this.settle());
  }

  /** True if indexing has caught up with the input. Can become false across any `await`, if the file is read again. */
  get isWhole(): boolean {
    return this.pending === undefined;
  }

  get hasRecords(): boolean {
    return this.pieces.length > 0 || this.segment !== undefined;
  }

  /** Resolves once the input's current content is indexed. Throws `unavailable` if that takes too long. */
  async update(): Promise<void> {
    if (!this.isReading && this.hasChanged()) void this.read();
    if (this.pending === undefined) return;
    const waiting = new AbortController();
    const late = setTimeout(DEADLINE_MS_MAX / 2, true, { signal: waiting.signal });
    if (await Promise.race([this.pending.done, late]).finally(() => waiting.abort()))
      refuse('unavailable', `${this.input.name} is large, and is still being read. Try again.`, { field: '/store' });
  }

  /** Returns the segments (byte ranges of files) that a scan must read to start at offset `from`. */
  listFrom(from: number): PlannedPartition {
    if (this.segment !== undefined)
      return { segments: planSegments(this.segment.segments!).segments.map((one) => ({ ...one, isListed: true })) };
    const { logId } = this;
    const pieces = this.pieces.map(({ tailEnd = 0, ...piece }) =>
      tailEnd > piece.length ? { ...piece, length: tailEnd, endsBefore: piece.endsBefore + 1 } : piece,
    );
    const needed = pieces.filter((piece) => piece.endsBefore > from || piece === pieces.at(-1));
    const segments = needed.map(({ format, place, identity, length, marks }): SegmentSpec => {
      const mark = marks.findLast(({ baseOffset }) => baseOffset <= from) ?? marks[0]!;
      const listed = { length, identity };
      return { format: format!, place, listed, ...mark, isListed: true, sealed: true, verifyChecksums: false };
    });
    return {
      segments,
      state: { start: pieces[0]?.marks[0]!.baseOffset, end: pieces.at(-1)?.endsBefore ?? 0, topicId: logId },
    };
  }

  async lines(chunks: AsyncIterable<LineChunk>): Promise<void> {
    const { input, around } = this;
    if (this.hasRecords) {
      this.rotations += 1;
      this.forget();
    }
    const freeBytes = freeBytesIn(around.folder);
    const copy = join(around.folder, this.copyName);
    for await (const chunk of chunks) {
      const { bytes, next, firstOffset, lines } = chunk;
      let piece = this.pieces.at(-1);
      if (piece === undefined && around.options.each === undefined) this.adviseOn(chunk.text(0));
      this.checkEncoding(chunk);
      this.timePath ??= this.findTimePath(chunk);
      const position = (next?.position ?? 0) - bytes.length;
      // A scan skips a byte order mark only at the start of a file. A gap of 3 bytes or more between chunks may be such
      // a mark, so everything after the gap is copied.
      const isPlain = next !== undefined && (piece ? !piece.isCopy && position - piece.length < 3 : this.isInPlace());
      const startsAt = isPlain ? position : piece?.isCopy ? piece.length : 0;
      if (!isPlain) {
        checkSpoolSize(startsAt + bytes.length, freeBytes);
        appendFileSync(copy, bytes);
      }
      if (piece?.isCopy !== !isPlain) {
        const { segments } = chunk.place;
        const [path, store] = isPlain && input.kind === 'file' ? [input.path, input.store] : [copy, FILES];
        const file = { format: segments![0]!.format as 'ndjson', place: { store, path: basename(path) } };
        piece = { ...file, isCopy: !isPlain, identity: identityOf(path), marks: [], length: 0, endsBefore: 0 };
        this.pieces.push(piece);
        this.schema = chunk.schemas?.[0];
        this.logId ??= bytesDigest('winnow.input', [chunk.text(0), Buffer.from(` ${this.rotations}`)]).slice(0, 22);
      }
      if (startsAt - (piece.marks.at(-1)?.startsAt ?? -Infinity) >= STEP_BYTES)
        piece.marks.push({ startsAt, baseOffset: firstOffset });
      [piece.length, piece.endsBefore] = [startsAt + bytes.length, firstOffset + lines.length];
      chunk.release();
      // File reads are synchronous. Yield to the event loop, so that the service can still answer requests.
      await setImmediate(undefined, { signal: around.signal });
    }
  }

  caughtUp(tail: Buffer): void {
    const isLeftOut = tail.length > 0 && tail.at(-1) !== LINE_FEED && this.isUnpacked() && !this.takeWholeTail();
    this.settle();
    if (this.hasToldOfTail || !isLeftOut) return;
    this.hasToldOfTail = true;
    this.around.warn(`${this.input.name} has grown, so its last line is left out until it has a line end.`);
  }

  copying(): void {
    this.isCopyingLog = true;
    this.forget();
  }

  async onRecoverableError(thrown: unknown): Promise<void> {
    this.note(troubleText(thrown));
  }

  note(text: string): void {
    this.around.warn(`${this.input.name}: ${text}`);
  }

  async log(place: InputSource, { file }: { readonly file?: string }): Promise<void> {
    const segment = place.segments![0]!;
    this.segment = place;
    if (segment.store !== SPOOL_STORE) return;
    renameSync(file!, join(this.around.folder, this.copyName));
    this.segment = { ...place, segments: [{ ...segment, store: FILES, path: this.copyName }] };
  }

  /** Adds the file's last line, which has no newline, if that line is a whole JSON object. */
  private takeWholeTail(): boolean {
    const [{ input }, piece] = [this, this.pieces.at(-1)];
    if (input.kind !== 'file' || piece?.isCopy !== false) return false;
    using source = openFile(input.path);
    const line = Buffer.alloc(Math.max(Math.min(source.length - piece.length, PAYLOAD_BYTES_MAX), 0));
    source.read(piece.length, line, 0, line.length);
    piece.tailEnd = isWholeObject(line) ? piece.length + line.length : 0;
    return piece.tailEnd > 0;
  }

  private adviseOn(first: Buffer): void {
    const advice = first.length > PAYLOAD_BYTES_MAX ? documentAdvice(first) : undefined;
    if (advice !== undefined) this.around.warn(`${this.input.name} begins with a large document. ${advice}`);
  }

  private findTimePath(chunk: LineChunk): Path | undefined {
    if (chunk.schemas !== undefined || this.around.options.codec === 'text') return undefined;
    const path = [DEFAULT_TIME_FIELD];
    const first = chunk.lines.slice(0, Math.max(BANNER_LINES_MAX - chunk.firstOffset, 0));
    return first.some((_, at) => readLineTimestamp(chunk.text(at), path) > 0) ? path : undefined;
  }

  private checkEncoding({ bytes, schemas }: LineChunk): void {
    if (this.hasOtherEncoding || schemas !== undefined || isUtf8(bytes)) return;
    this.hasOtherEncoding = true;
    if (this.hasToldOfEncoding) return;
    this.hasToldOfEncoding = true;
    this.note(`some lines aren't UTF-8, so only ASCII is found there. ${ICONV_ADVICE}`);
  }

  private async read(): Promise<void> {
    const { input, around } = this;
    this.isReading = true;
    this.forget();
    try {
      // Scans open the resolved path. Read that path too, so that retargeting a symlink doesn't switch files.
      const named = input.kind === 'file' ? { ...input, name: input.path } : input;
      await readInput(named, { ...around.options, follow: this.follows }, this, around.signal);
    } catch (thrown) {
      if (around.signal.aborted) return;
      this.trouble = troubleText(thrown);
      around.warn(`${input.name}: ${this.trouble}`);
    } finally {
      this.isReading = false;
      this.settle();
    }
  }

  private forget(): void {
    [this.pieces, this.segment, this.trouble, this.logId] = [[], undefined, undefined, undefined];
    [this.hasOtherEncoding, this.timePath] = [false, undefined];
    rmSync(join(this.around.folder, this.copyName), { force: true });
    let end!: () => void;
    this.pending ??= { done: new Promise((resolve) => (end = resolve)), end };
  }

  private settle(): void {
    this.pending?.end();
    this.pending = undefined;
  }

  private isUnpacked(): boolean {
    return this.input.kind === 'file' && wrappingOf(headOfFile(this.input.path)) === undefined;
  }

  /**
   * True if scans can read the original file. They can't if it must first be decompressed or converted, or if its name
   * has a backslash (such as systemd's `a\x2db.log`), which a store rejects.
   */
  private isInPlace(): boolean {
    return this.input.kind === 'file' && !basename(this.input.path).includes('\\') && this.isUnpacked();
  }

  /** True if the file has changed since the last call. If it has grown, it is followed from now on, like `tail -f`. */
  private hasChanged(): boolean {
    const { input, seen } = this;
    if (input.kind !== 'file') return false;
    const { size = 0, ino, ctimeMs } = statSync(input.path, { throwIfNoEntry: false }) ?? {};
    const version = `${ino} ${size} ${ctimeMs}`;
    if (version === seen.version) return false;
    this.follows ||= size > seen.size;
    this.seen = { size, version };
    return true;
  }
}

function identityOf(path: string): string {
  using source = openFile(path);
  return source.identity;
}
