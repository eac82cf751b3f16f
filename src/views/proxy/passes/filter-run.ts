/**
 * Filters one partition of one Fetch. A run collects the results of passes, its own or other readers', and builds the
 * partition's reply. Its states:
 *
 *      ┌─ the answer ─┐
 *      ▼              │
 *   running ─────► asking ───► unanswered   the schema registry is down or slow
 *      ├─────────────────────► done         no batches are left, or the reply is full
 *      ├─────────────────────► stopped      the next record is a fault
 *      ├─────────────────────► damaged      the next bytes can't be read
 *      └─────────────────────► failed       no worker had time, or its filter can't run; from `asking` too
 *
 * For example, a run over offsets 40 to 59 meets a new schema at 45, asks the registry, and continues. If 52 is a
 * fault, the run stops with the matches up to 51. At its deadline, a Fetch takes what a run has so far.
 */
import { FetchedBatches, type Marker, PROGRESS_BATCH_BYTES } from '../../../connectors/kafka/client/fetched-batches.js';
import type { Problem } from '../../../core/error-codes.js';
import type { CostlyRecordProbe, FetchPassEnd, OwnerTerms } from '../../tasks/fetch/fetch-task.js';
import type { MetSchemas } from '../../../server/run/fetched-schemas.js';
import { sharedCopyOf } from '../../../core/copy-bytes.js';
import type { FilterPosition } from './costly-records.js';
import type { PlannedFilter } from './planned-filters.js';
import type { FilterResult, FetchFilterRequest } from './filter-request.js';
import type { PassResults } from './pass-results.js';
import { type EvaluatedRange, noCounts } from './ready-batches.js';
import type { SchemaLookup } from './schema-lookup.js';
import { PendingBatches } from './pending-batches.js';

export type RunState =
  | { readonly is: 'running' }
  /** `over` resolves once the run has left this state. */
  | { readonly is: 'asking'; readonly over: Promise<void> }
  | { readonly is: 'unanswered'; readonly problem: Problem }
  | { readonly is: 'done' }
  | { readonly is: 'stopped'; readonly fault: NonNullable<FetchPassEnd['fault']> }
  | { readonly is: 'damaged'; readonly damage: string }
  | { readonly is: 'failed'; readonly problem: Problem };

const RUNNING: RunState = { is: 'running' };
const DONE: RunState = { is: 'done' };

export class FilterRun {
  readonly request: FetchFilterRequest;
  readonly filter: PlannedFilter;
  /** The fetched batches, and how far this run has filtered them. */
  readonly pending: PendingBatches;
  #state = RUNNING;
  #isAlone = false;
  #probe: CostlyRecordProbe | undefined;
  #schemaLookup: SchemaLookup | undefined;
  #bytesLeftInReply: number;
  #lastKept = -1;
  #last: EvaluatedRange | undefined;
  readonly #parts: Uint8Array[] = [];
  /** The memory that the parts lie in. */
  readonly #heldResults: PassResults[] = [];
  readonly #counts = noCounts();

  constructor(request: FetchFilterRequest, filter: PlannedFilter) {
    const { records, aborted = [], from } = request;
    this.request = request;
    this.filter = filter;
    this.#bytesLeftInReply = request.bytesMax - (this.#marker === null ? 0 : PROGRESS_BATCH_BYTES);
    const shared = records.buffer instanceof SharedArrayBuffer ? records : new Uint8Array(sharedCopyOf(records));
    this.pending = new PendingBatches(new FetchedBatches(shared, aborted), from);
    this.#checkBatches();
  }

  get state(): RunState {
    return this.#state;
  }

  get isRunning(): boolean {
    return this.#state.is === 'running';
  }

  /** The next offset to evaluate. */
  get next(): number {
    return this.pending.next;
  }

  get isAlone(): boolean {
    return this.#isAlone;
  }

  /** Its last lookup in the schema registry. */
  get schemaLookup(): SchemaLookup | undefined {
    return this.#schemaLookup;
  }

  /** What the schema registry has told it. */
  get met(): MetSchemas | undefined {
    return this.#schemaLookup?.met;
  }

  /** Equal for the runs of one filter on one partition. */
  get key(): string {
    const { partition, stream, topic } = this.request;
    return `${this.filter.alone.scanKey} ${partition} ${stream} ${topic}`;
  }

  get position(): FilterPosition {
    const { filter, request, pending } = this;
    return { filter, topic: request.topic, partition: request.partition, pending };
  }

  get hasMoved(): boolean {
    return this.next > this.request.from;
  }

  /**
   * True if this run treats some schema as unknown. That may change at any time, so its results aren't shared.
   */
  get hasDenials(): boolean {
    const told = this.met?.answers;
    return told !== undefined && (told.isFlooded || told.answers.some(({ schema }) => schema === null));
  }

  /** Returns the limits and skips for this run's next pass. */
  terms(lastOffset: number): OwnerTerms {
    const { batches } = this.pending;
    const skips = this.request.skips?.filter((offset) => offset >= this.next && offset <= batches.lastOffset) ?? [];
    return {
      lastOffset,
      skips,
      ownerBytesMax: this.#bytesLeftInReply,
      isFirst: this.#parts.length === 0,
      probe: this.#probe,
    };
  }

  /** Takes the result of its own pass. If that wants schemas, the run stays running until `waitFor` is called. */
  take(results: PassResults, end: FetchPassEnd | null): void {
    const evaluated = results.of(0).take(this.next, Infinity, Infinity, this.#counts);
    if (evaluated !== undefined) this.#append(evaluated, results, this.pending.at);
    this.#state = stateAfter(end);
    this.#checkBatches();
  }

  /**
   * Takes what fits of another pass's result, and returns false if that is nothing. `batches` are those that the pass
   * read. The broker must have sent them to this reader too, byte for byte.
   */
  takeShared(results: PassResults, index: number, batches: FetchedBatches): boolean {
    const same = this.pending.sameAs(batches);
    const ready = results.of(index);
    const evaluated = ready.take(this.next, same.lastOffset, this.#bytesLeftInReply, this.#counts);
    if (evaluated === undefined) {
      // This reader's batches end inside a merged result batch. Its next Fetch can take that whole, without a pass.
      if (this.hasMoved && ready.nextEnd(this.next) > this.pending.batches.lastOffset) this.#state = DONE;
      return false;
    }
    this.#append(evaluated, results, same.shift);
    this.#checkBatches();
    return true;
  }

  /** Goes on with the registry's answer once that is there, or ends without one. */
  waitFor(asked: Promise<SchemaLookup>, problemOf: (thrown: unknown) => Problem): void {
    const over = asked.then(
      (schemaLookup) => {
        const { problem } = schemaLookup;
        this.#schemaLookup = schemaLookup;
        this.#state = problem === undefined ? RUNNING : { is: 'unanswered', problem };
      },
      (thrown: unknown) => this.fail(problemOf(thrown)),
    );
    this.#state = { is: 'asking', over };
  }

  /** Gives this run worker tasks of its own, after a failure that another run may have caused. */
  goAlone(): void {
    this.#isAlone = true;
  }

  /**
   * With a `CostlyRecordProbe`, the worker reports which record it is at (`costly-records.ts`), and the run shares no
   * task.
   */
  setProbe(probe: CostlyRecordProbe | undefined): void {
    this.#probe = probe;
    this.#isAlone ||= probe !== undefined;
  }

  /** Ends before its next record, which is known to be this fault. */
  stop(fault: NonNullable<FetchPassEnd['fault']>): void {
    this.#state = { is: 'stopped', fault };
  }

  /** What was evaluated before is still returned, and the next fetch meets the problem again. */
  fail(problem: Problem): void {
    this.#state = { is: 'failed', problem };
  }

  /** Call it once. */
  result(): FilterResult {
    const [state, last, lastKept, marker] = [this.#state, this.#last, this.#lastKept, this.#marker];
    if (state.is === 'failed' && !this.hasMoved) return { problem: state.problem };
    if (last !== undefined && lastKept < last.lastOffset && marker !== null)
      this.#parts.push(last.checkpoints.markerAfter(last, marker));
    const records = Buffer.concat(this.#parts);
    for (const results of this.#heldResults) results.release();
    return {
      records,
      lastOffset: this.next - 1,
      lastKept,
      leaderEpoch: last?.leaderEpoch ?? -1,
      counts: this.#counts,
      ...(state.is === 'stopped' && { fault: state.fault }),
      ...(state.is === 'damaged' && { damage: state.damage }),
      ...(state.is === 'unanswered' && { unanswered: state.problem }),
    };
  }

  get #marker(): Marker | null {
    const { acquired, marker = 'commit' } = this.request;
    return acquired === undefined ? marker : null;
  }

  /** `passAt` is where the batches of the pass begin among its own. */
  #append(evaluated: EvaluatedRange, results: PassResults, passAt: number): void {
    this.#last = evaluated;
    this.pending.pass(evaluated.lastOffset, passAt + evaluated.fetchedAt);
    if (evaluated.bytes.length === 0) return;
    results.hold();
    this.#heldResults.push(results);
    this.#parts.push(evaluated.bytes);
    this.#bytesLeftInReply -= evaluated.bytes.length;
    this.#lastKept = evaluated.lastKept;
  }

  /** Ends the run at a damaged batch or after the last one. A wrong length wins over any state: no worker sees it. */
  #checkBatches(): void {
    const { damage, bytesLeft } = this.pending;
    if (damage !== 'length' && !this.isRunning) return;
    if (damage !== undefined) this.#state = { is: 'damaged', damage };
    else if (bytesLeft === 0) this.#state = DONE;
  }
}

function stateAfter(end: FetchPassEnd | null): RunState {
  if (end === null || end.wanted !== undefined) return RUNNING;
  if (end.fault !== undefined) return { is: 'stopped', fault: end.fault };
  return end.damage === undefined ? DONE : { is: 'damaged', damage: end.damage };
}
