/** Detects an input's format and opens it: text is cut into chunks here, and a broker's log is read by the engine. */
import { closeSync, openSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { refuse } from '../../core/error-codes.js';
import { locateSegments } from '../../engine/scan/plan/query.js';
import { recogniseFormat } from '../../engine/segment/formats.js';
import { HEAD_BYTES, type SegmentHead } from '../../engine/segment/head.js';
import { openFile } from '../../engine/source/files/stored-file.js';
import type { SegmentSource } from '../../engine/source/segment-source.js';
import { countOf } from '../command-output.js';
import { type ByteChunks, bytesFrom, bytesOf, inSteps, peek, stepsOfFile, tracked } from './bytes.js';
import { withDockerLines } from './docker.js';
import { refuseEach } from './each-path.js';
import { eachChunks } from './each-records.js';
import { followed } from './follow.js';
import { gathered, inFullChunks } from './gather.js';
import { detectJsonForm, type FormHints } from './json-form.js';
import { valueChunks, ValueSplitter } from './json-values.js';
import { type LineChunk, type LineChunks, lineChunks } from './lines.js';
import { type Input, type InputSource, SPOOL_STORE } from './list.js';
import { withoutPrefixes } from './prefix.js';
import { type InputArguments, segmentOf } from './segment-argument.js';
import { headOfFile, MAGIC_BYTES, looksLikeText, refuseUnknown, wrappingOf } from './segment-format.js';
import { withSpooled } from './spool.js';
import { unpacked, unpackedAs } from './unpack.js';
import { fromUtf16 } from './utf16.js';
import { pastZeros, pastZerosOfFile, withZeros, zerosText } from './zeros.js';

/** A binary log's header fits in this many bytes. A shorter prefix of one can look like zeros and a line of text. */
const HEADER_BYTES_MAX = 128;

/** An open file whose bytes are the text itself, so that workers can read its lines too. */
export interface PlainFile {
  readonly source: SegmentSource;
  readonly store: string;
  readonly path: string;
}

export interface InputReader {
  /** The filter, which decides whether a single top-level array is split into records. By default it is split. */
  readonly question?: FormHints | undefined;
  /** True if offsets must equal line counts, as in a store. Then no multi-line JSON, Avro or joined lines are read. */
  readonly keepsLines?: boolean;
  /** Is called again each time a followed file was rotated. */
  lines(chunks: AsyncIterable<LineChunk>, file?: PlainFile): Promise<void>;
  /** Called with a non-fatal error: a rotation inside a record, or a document that lacks the path of `--each`. */
  onRecoverableError?(thrown: unknown): Promise<void>;
  /** Called with a message about skipped bytes that aren't records. */
  note?(text: string): Promise<void> | void;
  /** Called whenever a followed file has been read to its current end. Defining it turns read-ahead off. */
  caughtUp?(tail: Buffer): void;
  /** Reports progress: how many of the input's stored (compressed) bytes were read. */
  reach?(position: number): void;
  /** Called before a piped or compressed log is copied to a temporary file. `log` is called once the copy is done. */
  copying?(): void;
  /** `file` is the segment, if the log is a single one. */
  log(place: InputSource, about: { readonly mayGrow: boolean; readonly file?: string }): Promise<void>;
}

export type InputOptions = InputArguments & { readonly follow?: boolean; readonly codec?: string | undefined };

/** Hands the input to `reader`. The caller aborts `signal` once it has read enough, and in the end. */
export async function readInput(
  input: Input,
  options: InputOptions,
  reader: InputReader,
  signal: AbortSignal,
): Promise<void> {
  if (input.kind === 'unreadable') return refuse('not_found', input.why);
  if (input.kind === 'partition') {
    refuseEach(options);
    return reader.log(input.place, { mayGrow: true });
  }
  const reach = (position: number): void => reader.reach?.(position);
  const { path } = input;
  if (input.kind === 'pipe')
    return readStream(unpacked(tracked(inSteps(bytesOf(path, signal)), reach)), gathered, options, reader);
  const stored = headOfFile(path);
  const wrapping = wrappingOf(stored);
  if (wrapping !== 'gzip' && wrapping !== 'zstd') {
    const [zeros, afterZeros] = stored.bytes[0] === 0 ? await startOfFile(path, reach, signal) : [0, stored.bytes];
    if (isLog(stored, afterZeros, options, reader)) {
      refuseEach(options);
      const unsealed = options.unsealed === true || options.follow === true;
      return reader.log(segmentFileSource(path, { ...options, unsealed }, { store: input.store }), {
        mayGrow: true,
        file: path,
      });
    }
    if (options.follow !== true) {
      const source = openFile(path);
      const file = wrapping === undefined ? { source, store: input.store, path: basename(path) } : undefined;
      const chunks = chunksOf(tracked(bytesFrom(source, zeros), reach, zeros), options, reader, zeros);
      return reader.lines(chunks, file).finally(() => source.close());
    }
    while (!signal.aborted) {
      let isRotated = false;
      // Open by the given name, not the resolved path: it may be a symlink that rotation points at a new file.
      const grown = followed(input.name, signal, () => (isRotated = true), reader.caughtUp?.bind(reader));
      await reader
        .lines(chunksOf(reader.caughtUp ? grown : gathered(grown), options, reader))
        .catch(
          (thrown: unknown) => (isRotated ? reader.onRecoverableError?.(thrown) : undefined) ?? Promise.reject(thrown),
        );
    }
    return;
  }
  const descriptor = openSync(path, 'r');
  const bytes = inFullChunks((spaceFor) =>
    unpackedAs(wrapping, tracked(stepsOfFile(descriptor, signal), reach), spaceFor),
  );
  return readStream(bytes, (full) => full, options, reader).finally(() => closeSync(descriptor));
}

/** Hands on the unpacked bytes of a pipe or a compressed file. `gather` joins small parts, if the bytes are lines. */
async function readStream(
  source: ByteChunks,
  gather: (parts: ByteChunks) => ByteChunks,
  options: InputOptions,
  reader: InputReader,
): Promise<void> {
  const [zeros, rest] = await pastZeros(source);
  const [afterZeros, all] = await peek(rest, (bytes) => canDetectFormat(bytes, zeros));
  const head = headOf(afterZeros, zeros);
  if (!isLog(head, afterZeros.subarray(0, HEAD_BYTES), options, reader))
    return reader.lines(chunksOf(gather(all), options, reader, zeros));
  // Refuse an unknown format before copying. A shorter head means an ended or failed stream, which is reported later.
  if (head.length >= HEAD_BYTES && (options.format ?? recogniseFormat(head)) === undefined) refuseUnknown(head);
  refuseEach(options);
  reader.copying?.();
  return withSpooled(withZeros(zeros, all), (file) => {
    const place = segmentFileSource(file, options, {
      store: SPOOL_STORE,
      path: `${basename(dirname(file))}/${basename(file)}`,
    });
    return reader.log(place, { mayGrow: false, file });
  });
}

/** Cuts a text or Avro stream into records. `zerosTaken` counts the leading zero bytes that were already skipped. */
export async function* chunksOf(
  source: ByteChunks,
  options: InputOptions,
  reader: Pick<InputReader, 'question' | 'keepsLines' | 'onRecoverableError' | 'note'>,
  zerosTaken: number = 0,
): LineChunks {
  const { question, keepsLines = false } = reader;
  const baseOffset = countOf(options.baseOffset ?? '0', '--base-offset');
  const isSealed = options.unsealed !== true;
  const [zeros, rest] = await pastZeros(source);
  const position = zerosTaken + zeros;
  if (position > 0) await reader.note?.(zerosText(position));
  const [head, all] = await peek(rest, (bytes) => bytes.length >= MAGIC_BYTES || bytes.includes('\n'));
  const encoding = wrappingOf(headOf(head));
  if (encoding === 'avro' && !keepsLines) {
    refuseEach(options);
    return yield* (await import('./avro-file.js')).avroChunks(all, baseOffset, isSealed);
  }
  const text = encoding?.startsWith('utf-16') ? fromUtf16(all, encoding, isSealed) : all;
  if (options.each !== undefined)
    return yield* eachChunks(text, options.each, baseOffset, isSealed, reader.onRecoverableError?.bind(reader));
  const isJson = [undefined, 'auto', 'json'].includes(options.codec);
  const isAsStored = keepsLines || options.format !== undefined;
  const linesOf = (bytes: ByteChunks): LineChunks => {
    const lines = lineChunks(bytes, baseOffset, isSealed, { position, line: 1 });
    return isAsStored ? lines : withDockerLines(lines, isSealed);
  };
  if (options.skipPrefix === true) return yield* withoutPrefixes(linesOf(text), isJson, isSealed);
  if (!isJson || isAsStored) return yield* linesOf(text);
  const [form, json] = await detectJsonForm(text, question, options.follow === true);
  yield* form === 'lines' ? linesOf(json) : valueChunks(json, new ValueSplitter(form), baseOffset, isSealed);
}

/** Returns the head of a stream that begins with so many `zeros`, and then has `bytes`. */
function headOf(bytes: Buffer, zeros: number = 0): SegmentHead {
  const length = zeros + bytes.length;
  const parts = [Buffer.alloc(Math.min(zeros, HEAD_BYTES)), bytes];
  return { bytes: Buffer.concat(parts, Math.min(length, HEAD_BYTES)), length };
}

async function startOfFile(
  path: string,
  reach: (position: number) => void,
  signal: AbortSignal,
): Promise<[zeros: number, after: Buffer]> {
  const source = openFile(path);
  return pastZerosOfFile(source, reach, signal).finally(() => source.close());
}

/** True if the `bytes` that follow a stream's first `zeros` are enough to tell what it is. */
function canDetectFormat(bytes: Buffer, zeros: number): boolean {
  if (bytes.length >= HEAD_BYTES) return true;
  if (zeros === 0 && bytes.length >= MAGIC_BYTES && wrappingOf(headOf(bytes)) !== undefined) return true;
  const mayBeHeader = (zeros > 0 || bytes.includes(0)) && zeros + bytes.length < HEADER_BYTES_MAX;
  return !mayBeHeader && looksLikeText(bytes);
}

/** True if the input is a broker's binary log. Also true for an unknown format, which the log reader then refuses. */
function isLog(
  head: SegmentHead,
  afterZeros: Uint8Array,
  { format }: InputOptions,
  { keepsLines }: InputReader,
): boolean {
  if (format !== undefined || head.length === 0) return (format ?? 'ndjson') !== 'ndjson';
  const wrapping = wrappingOf(head);
  if (wrapping !== undefined) return wrapping === 'avro' ? keepsLines === true : !wrapping.startsWith('utf-16');
  const recognised = recogniseFormat(head);
  if (recognised !== undefined) return recognised !== 'ndjson';
  return !looksLikeText(afterZeros) && (afterZeros[0] !== 0x1e || afterZeros.includes(0));
}

function segmentFileSource(
  file: string,
  options: InputOptions,
  where: { readonly store: string; readonly path?: string },
): InputSource {
  const { segment, partitionId } = segmentOf(file, options);
  return locateSegments([{ ...segment, ...where }], partitionId);
}
