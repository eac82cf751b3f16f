/**
 * Runs the passes that fill view logs. Such a pass serves no particular reader, so it knows nothing of skips, limits or
 * the schema registry. A filter that meets anything unusual, such as an unknown schema, just stops at that record.
 */
import { setMaxListeners } from 'node:events';
import type { Clock } from '../../../core/clock.js';
import { Refusal } from '../../../core/error-codes.js';
import type { FetchedBatches } from '../../../connectors/kafka/client/fetched-batches.js';
import type { Compression } from '../../tasks/fetch/fetch-task.js';
import { readViewReply, type ViewJob, type ViewPassReply } from '../../tasks/fetch/view-task.js';
import { discard } from '../discard.js';
import { PassCheckpoints, ReadyBatches } from './ready-batches.js';
import type { ProgramPass, ProgramsByTopic, TopicPrograms } from './topic-programs.js';
import { LIVE_SHARD, SHARD, type PlannedJob, type TaskScheduler } from './task-scheduler.js';

export interface ViewPass extends ProgramPass {
  readonly programs: TopicPrograms;
  readonly topic: string;
  readonly partition: number;
  readonly compression: Compression;
  readonly batches: FetchedBatches;
  /** The first offset to evaluate, and the position of its batch. */
  readonly from: number;
  readonly at: number;
  /** See `PassJob`. */
  readonly boundaries: readonly number[];
}

export type PassOutcome =
  /**
   * `results` are in the order of the filters. One that ends before `lastOffset` has met something unusual. Those that
   * have rejected every record have none, and share `rejected`.
   */
  | {
      readonly is: 'evaluated';
      readonly results: readonly (ReadyBatches | undefined)[];
      readonly rejected: ReadyBatches;
      readonly lastOffset: number;
    }
  /** The task's time ran out before this pass, or another filter may have made it fail. Its filters may retry. */
  | { readonly is: 'undone' }
  /** A retry would fail too. A reader's own pass finds the cause, and reports it. */
  | { readonly is: 'failed' };

const UNDONE: PassOutcome = { is: 'undone' };
const FAILED: PassOutcome = { is: 'failed' };

/** Never aborts. */
const NOBODY_LEAVES = new AbortController().signal;
setMaxListeners(0, NOBODY_LEAVES);

export class ViewPasses {
  readonly programs: ProgramsByTopic;
  readonly workers: number;
  readonly #scheduler: TaskScheduler;
  readonly #clock: Clock;
  readonly #resultBytesMax: number;

  /** A task ends once its results have `resultBytesMax` bytes. */
  constructor(scheduler: TaskScheduler, programs: ProgramsByTopic, clock: Clock, resultBytesMax: number) {
    this.programs = programs;
    this.workers = scheduler.workers;
    this.#scheduler = scheduler;
    this.#clock = clock;
    this.#resultBytesMax = resultBytesMax;
  }

  /**
   * Runs one task, and returns an outcome for each pass. `plan` is called once a worker is free, so that it can include
   * the readers that have come meanwhile. `isLive` is true at the ends of logs.
   */
  async run(isLive: boolean, plan: () => readonly ViewPass[]): Promise<PassOutcome[]> {
    try {
      return await this.#scheduler.take(isLive ? LIVE_SHARD : SHARD, NOBODY_LEAVES, async () => {
        const passes = plan();
        if (passes.length === 0) return [];
        const reply = await this.#scheduler.runViews(this.#jobsOf(passes), this.#resultBytesMax);
        if ('problem' in reply) return this.#loseTask(passes);
        const replies = readViewReply(reply.ok);
        discard(reply.ok.small);
        const nowMs = this.#clock.nowMs();
        if (reply.paused) passes[replies.length]!.program.noteCompiling(nowMs);
        return passes.map((pass, index) => outcomeOf(pass, replies[index], nowMs));
      });
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return plan().map(() => FAILED);
    }
  }

  /** Consecutive passes with the same topic, compression and filters share a job. */
  #jobsOf(passes: readonly ViewPass[]): PlannedJob<ViewJob>[] {
    const jobs: PlannedJob<ViewJob>[] = [];
    let before: ViewPass | undefined;
    for (const pass of passes) {
      const { topic, partition, compression, batches, from, at, boundaries } = pass;
      if (before === undefined || !haveSameTerms(before, pass)) {
        const { program, numbers } = pass.program.programFor(pass.filters, this.#clock.nowMs());
        const { scanKey, spec } = program;
        jobs.push({
          job: { scanKey, spec, filters: numbers, topic, compression, parts: [] },
          filters: pass.filters,
        });
      }
      const { aborted } = batches;
      const part = { partition, records: at === 0 ? batches.bytes : batches.bytes.subarray(at), from };
      jobs.at(-1)!.job.parts.push(aborted.length + boundaries.length === 0 ? part : { ...part, aborted, boundaries });
      before = pass;
    }
    return jobs;
  }

  /** Handles a lost worker. Any filter of the task may be the cause. */
  #loseTask(passes: readonly ViewPass[]): PassOutcome[] {
    const nowMs = this.#clock.nowMs();
    const isOneFilter = new Set(passes.flatMap(({ filters }) => filters)).size === 1;
    return passes.map((pass) => {
      pass.programs.noteLoss(pass, nowMs);
      return isOneFilter ? FAILED : UNDONE;
    });
  }
}

function haveSameTerms(one: ViewPass, other: ViewPass): boolean {
  return (
    one.topic === other.topic &&
    one.compression === other.compression &&
    one.filters.length === other.filters.length &&
    one.filters.every((filter, at) => filter === other.filters[at])
  );
}

function outcomeOf(pass: ViewPass, reply: ViewPassReply | undefined, nowMs: number): PassOutcome {
  const { programs, filters, from, batches } = pass;
  if (reply === undefined) return UNDONE;
  if ('problem' in reply) {
    programs.noteFailure(pass, nowMs);
    return filters.length === 1 ? FAILED : UNDONE;
  }
  programs.notePass(pass, reply.slow, nowMs);
  if (reply.checkpoints.length === 0) return FAILED;
  const checkpoints = new PassCheckpoints(from, reply.checkpoints);
  const rejected = ReadyBatches.rejecting(checkpoints);
  const results = reply.results.map((result) => result && new ReadyBatches(checkpoints, result));
  // A pass that ended for good, but before its last batch, has met damage, or all its filters have stopped.
  const lastOffset = reply.hasEnded ? Math.max(rejected.lastOffset, batches.lastOffset) : rejected.lastOffset;
  return { is: 'evaluated', results, rejected, lastOffset };
}
