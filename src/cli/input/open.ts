/** Opens an input as what it turns out to be: lines of text, or a log that the engine reads itself. */
import { mkdtempSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { refuse } from '../../core/error-codes.js';
import type { EvaluationLimits, LoweredFilter } from '../../filter/ir.js';
import { recogniseFormat } from '../../segment/formats.js';
import { HEAD_BYTES, type SegmentHead } from '../../segment/head.js';
import { countOf } from '../command-output.js';
import { type Bytes, bytesOf, gathered, peek } from './bytes.js';
import { followed } from './follow.js';
import { type LineChunk, lineChunks } from './lines.js';
import { type Input, type Place, SPOOL_STORE } from './list.js';
import { withoutPrefixes } from './prefix.js';
import { unpacked } from './unpack.js';
import { type InputArguments, segmentOf } from './segment-argument.js';
import { compressionOf, headOfFile } from './segment-format.js';

export interface InputReader {
  /** What the records are judged by, which decides whether a lone array is split. Without it, objects are wanted. */
  readonly question?: { readonly filter: LoweredFilter; readonly limits: EvaluationLimits } | undefined;
  /** Is called again each time a followed file was rotated. */
  lines(chunks: AsyncIterable<LineChunk>): Promise<void>;
  /** `file` is the segment, if the log is a single one. */
  log(place: Place, about: { readonly mayGrow: boolean; readonly file?: string }): Promise<void>;
}

type Options = InputArguments & { readonly follow?: boolean; readonly codec?: string | undefined };

/** Hands the input to `reader`. The caller aborts `signal` once it has read enough, and in the end. */
export async function readInput(
  input: Input,
  options: Options,
  reader: InputReader,
  signal: AbortSignal,
): Promise<void> {
  if (input.kind === 'unreadable') return refuse('not_found', input.why);
  if (input.kind === 'partition') return reader.log(input.place, { mayGrow: true });
  const baseOffset = countOf(options.baseOffset ?? '0', '--base-offset');
  const isSealed = options.unsealed !== true;
  const readLines = (bytes: Bytes): Promise<void> => {
    const chunks = lineChunks(gathered(bytes), baseOffset, isSealed);
    return reader.lines(
      options.skipPrefix === true ? withoutPrefixes(chunks, options.codec !== 'text', isSealed) : chunks,
    );
  };
  const { path } = input;
  const stored = input.kind === 'file' ? headOfFile(path) : undefined;
  if (input.kind === 'file' && stored !== undefined && compressionOf(stored) === undefined) {
    if (!isLines(stored, options)) {
      const unsealed = options.unsealed === true || options.follow === true;
      return reader.log(placeOf(path, { ...options, unsealed }, { store: input.store }), { mayGrow: true, file: path });
    }
    if (options.follow !== true) return readLines(bytesOf(path, signal));
    // By its name, because that may be a link that rotation moves.
    while (!signal.aborted) await readLines(followed(input.name, signal));
    return;
  }
  const [head, all] = await peek(
    unpacked(bytesOf(path, signal)),
    (bytes) => bytes.length >= HEAD_BYTES || hasTextLine(bytes),
  );
  if (isLines({ bytes: head.subarray(0, HEAD_BYTES), length: head.length }, options)) return readLines(all);
  return withSpoolFolder(async (folder) => {
    const file = join(folder, 'segment');
    await writeFile(file, all);
    const place = placeOf(file, options, { store: SPOOL_STORE, path: `${basename(folder)}/segment` });
    await reader.log(place, { mayGrow: false, file });
  });
}

/** Every log format has zeros in its first numbers. Lines may have other control characters, such as colours. */
function hasTextLine(bytes: Uint8Array): boolean {
  return bytes.includes(0x0a) && !bytes.includes(0);
}

function isLines(head: SegmentHead, { format }: Options): boolean {
  if (format !== undefined || head.length === 0) return (format ?? 'ndjson') === 'ndjson';
  const recognised = recogniseFormat(head);
  if (recognised !== undefined) return recognised === 'ndjson';
  return hasTextLine(head.bytes) || /^\{"[ -~]{4}/.test(new TextDecoder().decode(head.bytes));
}

function placeOf(file: string, options: Options, where: { readonly store: string; readonly path?: string }): Place {
  const { segment, partitionId } = segmentOf(file, options);
  return { source: { stream: 'file', topic: 'file' }, partition_id: partitionId, segments: [{ ...segment, ...where }] };
}

/** Readers of logs seek, so a log in a stream goes to a private folder first. It is removed on Ctrl-C too. */
async function withSpoolFolder(use: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-'));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  const die = (signal: NodeJS.Signals): void => {
    remove();
    process.kill(process.pid, signal);
  };
  process.once('exit', remove).once('SIGINT', die).once('SIGTERM', die);
  try {
    await use(folder);
  } finally {
    process.off('exit', remove).off('SIGINT', die).off('SIGTERM', die);
    remove();
  }
}
