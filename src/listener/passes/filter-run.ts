/** One request on its way: it collects results, from its own passes or from shared ones, and ends the reply. */
import { FetchedBatches, type Marker, PROGRESS_BATCH_BYTES } from '../../kafka/client/fetched-batches.js';
import type { Problem } from '../../core/error-codes.js';
import type { FetchPassEnd, LeaderTerms } from '../../scan/fetch/fetch-task.js';
import type { MetSchemas } from '../../run/fetched-schemas.js';
import { sharedCopyOf } from '../../run/slice-driver.js';
import type { PlannedFilter } from './planned-filters.js';
import type { FilterResult, FetchFilterRequest } from './filter-request.js';
import type { PassResults } from './pass-results.js';
import { type Judged, noCounts } from './ready-batches.js';
import type { SchemaQuestion } from './schema-question.js';
import { Unjudged } from './unjudged.js';

export class FilterRun {
  readonly request: FetchFilterRequest;
  readonly filter: PlannedFilter;
  /** The next offset to judge. */
  next: number;
  /** What a pass of its own would read. */
  readonly unjudged: Unjudged;
  /** Null while there is more to do. */
  end: FetchPassEnd | null = null;
  /** Set after a failure that may have been another's. It then gets tasks of its own. */
  isAlone = false;
  /** What the schema registry has told this run, and the last question to it. */
  met: MetSchemas | undefined;
  question: SchemaQuestion | undefined;
  /** Set while the run waits for an answer. */
  asking: Promise<void> | undefined;
  /** Why it has ended without one. */
  unanswered: Problem | undefined;
  private problem: Problem | undefined;
  private room: number;
  private lastKept = -1;
  private last: Judged | undefined;
  private readonly parts: Uint8Array[] = [];
  /** The memory that `parts` lie in. */
  private readonly heldResults: PassResults[] = [];
  private readonly counts = noCounts();

  constructor(request: FetchFilterRequest, filter: PlannedFilter) {
    const { records, aborted = [], from } = request;
    this.request = request;
    this.filter = filter;
    this.next = from;
    this.room = request.bytesMax - (this.marker === null ? 0 : PROGRESS_BATCH_BYTES);
    const shared = records.buffer instanceof SharedArrayBuffer ? records : new Uint8Array(sharedCopyOf(records));
    this.unjudged = new Unjudged(new FetchedBatches(shared, aborted), from);
    this.checkBatches();
  }

  /** Equal for the runs of one filter on one partition. */
  get key(): string {
    const { partition, stream, topic } = this.request;
    return `${this.filter.alone.scanKey} ${partition} ${stream} ${topic}`;
  }

  get hasMoved(): boolean {
    return this.next > this.request.from;
  }

  /**
   * True if its passes take some schema for unknown. That may change at any time, so nobody else gets their results.
   */
  get hasDenials(): boolean {
    const told = this.met?.answers;
    return told !== undefined && (told.isFlooded || told.answers.some(({ schema }) => schema === null));
  }

  /** For its next pass. */
  terms(): LeaderTerms {
    const { lastOffset } = this.unjudged.batches;
    const skips = this.request.skips?.filter((offset) => offset >= this.next && offset <= lastOffset) ?? [];
    return { skips, room: this.room, isFirst: this.parts.length === 0 };
  }

  /** Takes the result of its own pass. */
  take(results: PassResults, end: FetchPassEnd | null): void {
    const { unjudged } = this;
    const judged = results.of(0).take(this.next, Infinity, Infinity, this.counts);
    if (judged !== undefined) {
      this.append(judged, results);
      unjudged.pass(judged.lastOffset, unjudged.at + judged.fetchedAt);
    }
    this.end = end;
    this.checkBatches();
  }

  /**
   * Takes what fits of another pass's result, and returns false if that is nothing. `batches` are those that the pass
   * read. The broker must have sent them to this reader too, byte for byte.
   */
  takeShared(results: PassResults, index: number, batches: FetchedBatches): boolean {
    const same = this.unjudged.sameAs(batches);
    const judged = results.of(index).take(this.next, same.lastOffset, this.room, this.counts);
    if (judged === undefined) return false;
    this.append(judged, results);
    this.unjudged.pass(judged.lastOffset, judged.fetchedAt + same.shift);
    this.checkBatches();
    return true;
  }

  /** Goes on with the registry's answer, or ends without one. */
  takeAnswer(question: SchemaQuestion): void {
    this.question = question;
    this.met = question.met;
    this.asking = undefined;
    this.unanswered = question.problem;
    this.end = question.problem === undefined ? null : {};
  }

  /** Ends the run. What was judged before is still returned, and the next fetch meets the problem again. */
  fail(problem: Problem): void {
    this.end = {};
    this.asking = undefined;
    if (!this.hasMoved) this.problem = problem;
  }

  /** Call it once. */
  result(): FilterResult {
    const { problem, parts, counts, unanswered, lastKept, last, marker } = this;
    if (last !== undefined && lastKept < last.lastOffset && marker !== null)
      parts.push(last.marks.markerAfter(last, marker));
    const records = Buffer.concat(parts);
    for (const results of this.heldResults) results.release();
    if (problem !== undefined) return { problem };
    return {
      records,
      lastOffset: this.next - 1,
      lastKept,
      leaderEpoch: last?.leaderEpoch ?? -1,
      counts,
      ...this.end,
      ...(unanswered && { unanswered }),
    };
  }

  private get marker(): Marker | null {
    const { acquired, marker = 'commit' } = this.request;
    return acquired === undefined ? marker : null;
  }

  private append(judged: Judged, results: PassResults): void {
    this.last = judged;
    this.next = judged.lastOffset + 1;
    if (judged.bytes.length === 0) return;
    results.hold();
    this.heldResults.push(results);
    this.parts.push(judged.bytes);
    this.room -= judged.bytes.length;
    this.lastKept = judged.lastKept;
  }

  /** Ends at damage, and behind the last batch. */
  private checkBatches(): void {
    const { damage, bytesLeft } = this.unjudged;
    if (damage === 'length') this.end = { damage };
    else if (damage !== undefined) this.end ??= { damage };
    else if (bytesLeft === 0) this.end ??= {};
  }
}
