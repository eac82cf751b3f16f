/**
 * Runs the passes that fill view logs. No reader leads such a pass, so it knows nothing of skips, limits or the schema
 * registry. A filter that meets anything unusual just ends there.
 */
import { setMaxListeners } from 'node:events';
import type { Clock } from '../../core/clock.js';
import { Refusal } from '../../core/error-codes.js';
import type { FetchedBatches } from '../../kafka/client/fetched-batches.js';
import type { Compression, FetchJob, FetchTaskReply } from '../../scan/fetch/fetch-task.js';
import type { WorkerReply } from '../../scan/task.js';
import { PassResults } from './pass-results.js';
import type { PlannedFilter } from './planned-filters.js';
import type { ReadyBatches } from './ready-batches.js';
import type { SharedProgram, SharedPrograms } from './shared-program.js';
import { LIVE_SHARD, SHARD, type Turns } from './turns.js';

export interface ViewPass {
  readonly program: SharedProgram;
  readonly topic: string;
  readonly partition: number;
  readonly compression: Compression;
  /** Several must all have been admitted to the program. */
  readonly filters: readonly PlannedFilter[];
  readonly batches: FetchedBatches;
  /** The first offset to judge, and the position of its batch. */
  readonly from: number;
  readonly at: number;
}

export type PassOutcome =
  /** `results` are in the order of the filters. One that ends before `lastOffset` has met something unusual. */
  | { readonly is: 'judged'; readonly results: readonly ReadyBatches[]; readonly lastOffset: number }
  /** The turn was over before it, or another filter may have made it fail. Its filters may try again. */
  | { readonly is: 'undone' }
  /** The same would happen again. A reader's own pass finds out why, and reports it. */
  | { readonly is: 'failed' };

const UNDONE: PassOutcome = { is: 'undone' };
const FAILED: PassOutcome = { is: 'failed' };

/** Never aborts. */
const NOBODY_LEAVES = new AbortController().signal;
setMaxListeners(0, NOBODY_LEAVES);

export class ViewPasses {
  readonly programs: SharedPrograms;
  readonly #turns: Turns;
  readonly #clock: Clock;
  readonly #room: number;

  /** A pass ends once its results have `room` bytes. */
  constructor(turns: Turns, programs: SharedPrograms, clock: Clock, room: number) {
    this.programs = programs;
    this.#turns = turns;
    this.#clock = clock;
    this.#room = room;
  }

  /**
   * Runs one task, and returns an outcome for each pass. `plan` is called once a worker is free, so that it can include
   * the readers that have come meanwhile. `isLive` is true at the ends of logs.
   */
  async run(isLive: boolean, plan: () => readonly ViewPass[]): Promise<PassOutcome[]> {
    try {
      return await this.#turns.take(isLive ? LIVE_SHARD : SHARD, NOBODY_LEAVES, async () => {
        const passes = plan();
        if (passes.length === 0) return [];
        const reply = await this.#turns.run(passes.map((pass) => this.#jobOf(pass)));
        return passes.map((pass, index) => this.#outcomeOf(pass, reply, index, passes.length));
      });
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return plan().map(() => FAILED);
    }
  }

  #jobOf(pass: ViewPass): { job: FetchJob; compileMs: number } {
    const { topic, partition, compression, batches, from, at } = pass;
    const { program, numbers } = pass.program.programFor(pass.filters);
    const job = {
      scanKey: program.scanKey,
      spec: program.spec,
      filters: numbers,
      leader: undefined,
      followersRoom: this.#room,
      answers: undefined,
      topic,
      partition,
      records: at === 0 ? batches.bytes : batches.bytes.subarray(at),
      from,
      acquired: undefined,
      aborted: batches.aborted,
      compression,
    };
    return { job, compileMs: program.compileMs };
  }

  #outcomeOf(pass: ViewPass, reply: WorkerReply<FetchTaskReply>, index: number, passCount: number): PassOutcome {
    const { program, filters, from, batches } = pass;
    const nowMs = this.#clock.nowMs();
    if ('problem' in reply) {
      // Any filter of the task may have cost its worker, so each must prove itself alone.
      for (const filter of filters) program.noteFailure([filter], nowMs);
      return passCount === 1 && filters.length === 1 ? FAILED : UNDONE;
    }
    const answer = reply.ok.passes[index];
    if (answer === undefined) return UNDONE;
    if ('problem' in answer) {
      program.noteFailure(filters, nowMs);
      return filters.length === 1 ? FAILED : UNDONE;
    }
    program.notePass(filters, answer.slow, nowMs);
    const results = new PassResults(answer, from);
    const reached = results.end?.lastOffset;
    if (reached === undefined) return FAILED;
    // A pass that ended for good, but before its last batch, has met damage, or all its filters have stopped.
    const lastOffset = answer.end === null ? reached : Math.max(reached, batches.lastOffset);
    return { is: 'judged', results: results.split(), lastOffset };
  }
}
