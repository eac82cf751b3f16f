/**
 * Filters the small chunks of several inputs in one scan. Starting and ending a scan costs as much as filtering several
 * hundred lines, so in a folder of tiny files it would take most of the time.
 *
 * Invariant: each chunk gets the result that a scan of its own would give. If the batch's result can't be divided that
 * way, the chunk is scanned again alone.
 */
import { setImmediate } from 'node:timers/promises';
import { TINY_FILE_BYTES } from '../../input/limits.js';
import { LineChunk } from '../../input/lines.js';
import type { GrepQuery } from './question.js';
import { type GrepMatch, type GrepResult, GrepSearch, type LineWork } from './search.js';
import { mayReadSpans } from './spans.js';

const CARRIAGE_RETURN = 0x0d;

/** Batching ends once this many more chunks were scanned twice than once, as when every file has matches to print. */
const RESCANS_MAX = 64;

interface Batch {
  readonly chunks: LineChunk[];
  /** What was found in each chunk, or undefined if the batch doesn't tell. */
  readonly found: Promise<GrepMatch[][] | undefined>;
}

export class BatchingSearch extends GrepSearch {
  /** The batch that still takes chunks. It starts in the next turn of the event loop. */
  private open: Batch | undefined;
  private rescans = 0;

  override async lines(
    chunk: LineChunk,
    question: GrepQuery = this.question,
    work: LineWork = {},
  ): Promise<GrepResult> {
    if (!this.mayJoin(chunk, question)) return super.lines(chunk, question, work);
    const batch = (this.open ??= this.openBatch());
    const index = batch.chunks.push(chunk) - 1;
    const found = (await batch.found)?.[index];
    // A batch only finds matches. It takes a scan of their own chunk to have a worker print or count them.
    const isDone = found !== undefined && (found.length === 0 || (work.countBy ?? work.lines) === undefined);
    if (batch.chunks.length > 1) this.rescans += isDone ? -1 : 1;
    if (!isDone) return super.lines(chunk, question, work);
    return { found, examined: chunk.lines.length, unvalidated: 0, leftOut: {} };
  }

  private mayJoin({ bytes, schemas }: LineChunk, question: GrepQuery): boolean {
    if (bytes.length > TINY_FILE_BYTES || schemas !== undefined || this.rescans > RESCANS_MAX) return false;
    // A carriage return at the end of an input is part of the payload, unless a line feed is put after it.
    // Offsets differ in a batch, as they do in a span.
    return bytes.at(-1) !== CARRIAGE_RETURN && question === this.question && mayReadSpans(question);
  }

  private openBatch(): Batch {
    const chunks: LineChunk[] = [];
    return { chunks, found: setImmediate().then(() => this.scan(chunks)) };
  }

  private async scan(chunks: readonly LineChunk[]): Promise<GrepMatch[][] | undefined> {
    this.open = undefined;
    if (chunks.length === 1) return undefined;
    const { found, unvalidated, leftOut, failure } = await super.lines(LineChunk.join(chunks));
    // These don't say which chunk they are about.
    if (failure !== undefined || unvalidated > 0 || Object.keys(leftOut).length > 0) return undefined;
    const byChunk = chunks.map((): GrepMatch[] => []);
    let [index, start] = [0, 0];
    for (const match of found as Iterable<GrepMatch & { offset: number }>) {
      while (match.offset >= start + chunks[index]!.lines.length) start += chunks[index++]!.lines.length;
      byChunk[index]!.push({ ...match, offset: chunks[index]!.firstOffset + match.offset - start });
    }
    return byChunk;
  }
}
