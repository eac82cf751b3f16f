/**
 * Runs a preview, a diff or a list of fields over several parts: windows of partitions, files, or chunks of lines
 * (docs/contract/scan-protocol.md §2 "Samples"). Each part is a scan of its own, and adds to the results (`found`) of
 * the parts before it.
 *
 * Invariants:
 * - All parts share the request's budgets. Only the time spent on parts counts toward the deadline.
 * - A part counts whole or not at all, so the counts always add up.
 * - A part that can't be read is listed, and the others go on. A fault, damage or the deadline ends the sample.
 */
import { PROCESS_CLOCK } from '../../core/clock.js';
import { asRefusal, type Problem, Refusal, refuse } from '../../core/error-codes.js';
import { refuseClientGone } from '../run/acquire.js';
import type { Explained } from '../run/explain-run.js';
import type { RequestContext, ScanCaller, ScanSlot } from '../run/run-request.js';
import type { RegistryChoice } from '../run/registries.js';
import type { Runner } from '../run/runner.js';
import { nextChunk, type PreparedScan } from '../run/slice-driver.js';
import type { ExplainPlan, RangeInput } from '../../engine/scan/plan/plan-preview.js';
import { EVERY_RECORD, type PartitionLocation, type ScanQuery } from '../../engine/scan/plan/query.js';
import type { ScanSpec } from '../../engine/scan/plan/spec.js';
import type { ExplainJob } from '../../engine/scan/task.js';
import type { RecordFault } from '../../engine/source/log-chunk.js';
import type { FetchedLog } from '../../connectors/remote/log-reading.js';
import type { Origin, RangeRead } from '../../api/preview.js';
import type { PartitionProblem, PartitionRange } from './ranges.js';
import { abortedBy } from '../../connectors/remote/aborted-by.js';

/** Parts of a broker's log are fetched this many ahead, which hides the round trips. Each holds one small chunk. */
const PARTS_AHEAD = 16;

/** Each partition adds this much to the deadline, since it takes a few ms, up to DEADLINE_MS_MAX. */
const PARTITION_MS = 10;
const DEADLINE_MS_MAX = 20_000;

export interface SampleContext extends RequestContext, Pick<ScanCaller, 'mayRead'> {
  /** Called with the answer of each part that is counted and has an `origin`. */
  readonly onPart?: ((origin: Origin, answer: RangeRead) => void) | undefined;
}

export interface SamplePart {
  readonly place: PartitionLocation;
  /** The writer schemas that come with the part's records. */
  readonly schemas?: ScanQuery['schemas'];
  /** The part's partition or file: the same object for all its parts. Undefined if a command reads only one file. */
  readonly origin: Origin | undefined;
  readonly from: number;
  /** With an `end`, a part with more than `recordsMax` records is discarded, because its newest would be missing. */
  readonly end?: number;
  readonly recordsMax: number;
}

/** How a part ended. */
export type PartRead = RangeRead | 'too_many' | 'failed';

export class Sample<Answer extends RangeRead> {
  private readonly runner: Runner;
  private readonly context: SampleContext;
  private readonly disconnected: AbortSignal;
  private readonly origins = new Set<Origin>();
  private readonly examinedIn = new Set<Origin | undefined>();
  private readonly heldBack: Origin[] = [];
  private readonly problems = new Map<Origin, Problem>();
  /** For a view: the first undeliverable record that each part fetched, and one in the sample for each partition. */
  private readonly fetchedFaults = new WeakMap<SamplePart, RecordFault>();
  private readonly faults = new Map<Origin, Problem>();
  /** These three are set by `begin`. The spec has the filter, its schemas and the budgets. */
  private spec!: ScanSpec;
  private job!: ExplainJob;
  private last!: Answer;
  private lastPart: SamplePart | undefined;
  private examined = 0;
  private bytes = 0;
  private tornBytes = 0;
  private spentMs = 0;
  private deadlineMsMax = DEADLINE_MS_MAX;
  /** Set once a budget has left records unread. */
  private cutBy: RangeRead['budget'];

  private constructor(runner: Runner, context: SampleContext, disconnected: AbortSignal) {
    this.runner = runner;
    this.context = context;
    this.disconnected = disconnected;
  }

  /** Runs a plan without segments, so that a bad request is refused before anything is read. */
  static async begin<Answer extends RangeRead>(
    runner: Runner,
    plan: (input: RangeInput) => ExplainPlan,
    choice: RegistryChoice,
    context: SampleContext,
    disconnected: AbortSignal,
  ): Promise<Sample<Answer>> {
    const sample = new Sample<Answer>(runner, context, disconnected);
    const capped: typeof plan = (input) => {
      sample.deadlineMsMax = Math.min(DEADLINE_MS_MAX, input.caps.deadline_ms);
      return plan(input);
    };
    const { prepared, job } = await runner.prepareExplain(capped, choice, context, disconnected);
    const { answer, found } = await runner.explain<Answer>(prepared, job, disconnected);
    sample.spec = prepared.spec;
    sample.deadlineMsMax = Math.max(sample.deadlineMsMax, sample.spec.budgets.deadline_ms);
    sample.job = { ...job, found } as ExplainJob;
    // This run had no records, so a missed deadline, as on a busy machine, must not end the sample.
    sample.last = answer.stop === 'deadline' ? { ...answer, stop: 'end_of_visible' } : answer;
    return sample;
  }

  get recordsLeft(): number {
    return this.bytes >= this.spec.budgets.max_examined_bytes ? 0 : this.spec.budgets.max_examined - this.examined;
  }

  /** True after a fault, damage, the deadline or a shutdown. */
  get isOver(): boolean {
    return this.last.stop !== 'end_of_visible' && this.last.stop !== 'budget';
  }

  private get deadlineMs(): number {
    return Math.min(this.spec.budgets.deadline_ms + this.origins.size * PARTITION_MS, this.deadlineMsMax);
  }

  /** Counts a partition or file that the sample is meant to cover. */
  cover(origin: Origin): Origin {
    this.origins.add(origin);
    return origin;
  }

  /** Lists a partition or file that can't be read. */
  fail(origin: Origin | undefined, problem: Problem): void {
    if (origin === undefined || this.disconnected.aborted || problem.code === 'forbidden') throw new Refusal(problem);
    this.problems.set(origin, problem);
  }

  /** Lists a partition whose newest records an open transaction hides, if its range says so. */
  noteHeldBack(origin: Origin, range: PartitionRange | PartitionProblem): void {
    if ('start' in range && (range.heldBack ?? 0) > 0) this.heldBack.push(origin);
  }

  /** Notes that there are records for which no budget is left. */
  cut(): void {
    this.cutBy ??= this.bytes >= this.spec.budgets.max_examined_bytes ? 'examined_bytes' : 'examined';
  }

  /** Reads the parts in order, and returns how each ended. The list is shorter if the sample ends first. */
  async read(parts: readonly SamplePart[]): Promise<PartRead[]> {
    const { runner, context, disconnected } = this;
    const startedAtMs = PROCESS_CLOCK.nowMs();
    const deadlineAtMs = startedAtMs + this.deadlineMs - this.spentMs;
    const slot = (await runner.admit(context.shard, startedAtMs, disconnected, context.callerId)) ?? refuseClientGone();
    const done = abortedBy([disconnected, runner.stopped]);
    const ahead: Promise<PreparedScan>[] = [];
    const reads: PartRead[] = [];
    try {
      for (const [index, part] of parts.entries()) {
        if (this.isOver || this.recordsLeft === 0) break;
        // No prefetching for a view: filtering its chunks needs a worker, and a sample has only one slot.
        const fetchesAhead = runner.logs.of(part.place).isDistant === true && part.place.view === undefined;
        const partsAtOnce = fetchesAhead ? PARTS_AHEAD : 1;
        for (const next of parts.slice(index + ahead.length, index + partsAtOnce)) {
          ahead.push(this.open(next, slot, deadlineAtMs, done.signal));
          // Avoid an unhandled rejection. The failure is handled when this part is awaited.
          ahead.at(-1)!.catch(() => undefined);
        }
        const explaining = ahead.shift()!.then((opened) => this.explain(part, opened, parts.length - index));
        reads.push(this.take(part, await explaining.catch(asRefusal)));
      }
      return reads;
    } finally {
      done.abort();
      slot.release();
      this.spentMs += PROCESS_CLOCK.nowMs() - startedAtMs;
    }
  }

  /** Throws the first problem if no partition could be read. */
  answer(): Answer {
    const { last, lastPart, origins, problems, cutBy, examined, isOver } = this;
    if (examined === 0 && problems.size > 0 && problems.size === origins.size)
      throw new Refusal([...problems.values()][0]!);
    const { max_examined, max_examined_bytes } = this.spec.budgets;
    const budgets = { max_examined, max_examined_bytes, deadline_ms: this.deadlineMs };
    const { next_scan_offset: _next, ...unordered } = last;
    // Only one partition that is read forwards has a next offset.
    const hasNextOffset =
      origins.size === 0 || (origins.size === 1 && lastPart !== undefined && lastPart.end === undefined);
    const answer = { ...(hasNextOffset ? last : unordered), budgets, examined, examined_bytes: this.bytes } as Answer;
    if (this.tornBytes > 0) Object.assign(answer, { torn_bytes: this.tornBytes });
    if (!isOver && cutBy !== undefined) Object.assign(answer, { stop: 'budget', budget: cutBy });
    if (origins.size === 0) return answer;
    const sample = {
      partitions: origins.size,
      partitions_examined: this.examinedIn.size,
      is_whole: answer.stop === 'end_of_visible' && problems.size + this.faults.size === 0,
      ...(this.heldBack.length > 0 && { held_back: this.heldBack }),
      ...(last.fault && { stopped_in: lastPart!.origin! }),
      problems: [...problems, ...this.faults].map(([origin, { code, detail }]) => ({ ...origin, code, detail })),
    };
    return { ...answer, sample };
  }

  /** Finds the part's records as an unfiltered scan would, and fetches the first of them from a broker. */
  private async open(part: SamplePart, slot: ScanSlot, deadlineAtMs: number, stop: AbortSignal): Promise<PreparedScan> {
    const { place, schemas, from: offset, end } = part;
    const { requestId, mayRead, rights } = this.context;
    const listsIds = this.spec.schemas.some(({ isFetched }) => isFetched);
    if (listsIds && this.runner.registries.choose(place).name !== this.spec.registry)
      refuse('invalid_request', 'The filter lists ids of another schema registry. Sample this input by itself.');
    const query: ScanQuery = { place, filters: [EVERY_RECORD], schemas, start: { offset }, end };
    const caller = { shard: slot.shard, arrivedAtMs: slot.arrivedAtMs, requestId, rights };
    const prepared = await this.runner.prepare(
      { ...query, encoding: 'json', framed: false },
      caller,
      this.disconnected,
    );
    const leftMs = deadlineAtMs - PROCESS_CLOCK.nowMs();
    const log = prepared.log && this.notingFaults(part, prepared.log);
    const chunk = log && (await nextChunk(log, { offset, bytesMax: Infinity }, leftMs, stop));
    return { ...prepared, log, chunk, deadlineAtMs, mayRead };
  }

  private notingFaults(part: SamplePart, reading: FetchedLog['reading']): FetchedLog['reading'] {
    return {
      next: async (wanted, signal) => {
        const chunk = await reading.next(wanted, signal);
        const fault = this.fetchedFaults.get(part) ?? chunk.faults?.[0];
        if (fault !== undefined) this.fetchedFaults.set(part, fault);
        return chunk;
      },
    };
  }

  /** The part gets an even share of the bytes, so that one with large records leaves some for the others. */
  private explain(part: SamplePart, opened: PreparedScan, partsLeft: number): Promise<Explained<Answer>> {
    const { filters, reply } = this.spec;
    const budgets = {
      ...this.spec.budgets,
      max_examined: part.recordsMax,
      max_examined_bytes: Math.ceil((this.spec.budgets.max_examined_bytes - this.bytes) / partsLeft),
    };
    const { spec: own } = opened;
    const schemas = [...this.spec.schemas, ...own.schemas];
    const spec = { ...own, filters: [{ ...filters[0]!, start: own.filters[0]!.start }], schemas, reply, budgets };
    return this.runner.explain({ ...opened, spec }, { ...this.job, origin: part.origin }, this.disconnected);
  }

  private take(part: SamplePart, explained: Explained<Answer> | Refusal): PartRead {
    if (explained instanceof Refusal) {
      // A view's conflict affects all its partitions, even empty ones, so it fails the whole sample.
      if (part.place.view !== undefined && explained.code === 'conflict') throw explained;
      this.fail(part.origin, explained.problem);
      return 'failed';
    }
    const { answer, found } = explained;
    if (answer.budget === 'examined' && (part.end ?? 0) - part.from > part.recordsMax) return 'too_many';
    this.job = { ...this.job, found } as ExplainJob;
    this.last = answer;
    this.lastPart = part;
    this.examined += answer.examined;
    this.bytes += answer.examined_bytes;
    this.tornBytes += answer.torn_bytes ?? 0;
    this.cutBy ??= answer.budget;
    if (answer.examined > 0) this.examinedIn.add(part.origin);
    if (part.origin !== undefined) this.context.onPart?.(part.origin, answer);
    const fault = this.fetchedFaults.get(part);
    if (fault !== undefined && fault.offset < (answer.next_scan_offset ?? 0)) {
      const detail = `The view can't deliver the record at offset ${fault.offset} (${fault.reason}). A search lists all such records.`;
      this.faults.set(part.origin!, { code: 'conflict', detail });
    }
    return answer;
  }
}
