/**
 * Runs the waiting batches of a channel in one worker task. It decodes each message, runs ordinary slices of a sparse
 * scan for each list of filters, and encodes the reply, so the main thread only moves bytes.
 *
 * Invariants:
 * - A task makes progress, and ends within the time of a slice. Any worker can go on with an unfinished batch.
 * - Only a mistake in a batch refuses that batch. Any other fault fails the whole task.
 */
import { sharedCopyOf } from '../../../core/copy-bytes.js';
import { type Problem, Refusal } from '../../../core/error-codes.js';
import { withExtraTime } from '../../../core/extra-time.js';
import { CHANNEL_REPLY_BYTES_MAX, TASK_BATCH_BYTES_MAX } from '../../../core/limits/channel-limits.js';
import { readBatch } from '../../body/batch.js';
import { BODY_BYTES_PER_MS } from '../../body/body.js';
import { isCompilingOver } from '../compile-first.js';
import { addCounters, noCounters } from '../counters.js';
import type { SliceRunner } from '../slice.js';
import { CONTROL_CELLS, type ScanState, type SliceCounters, type SliceTask } from '../task.js';
import { CompiledLists } from './compiled-lists.js';
import { Findings } from './findings.js';
import { isTurnOver } from './is-turn-over.js';
import type { Batch, BatchesReply, BatchesTask, BatchProgress } from './task.js';

/** Frames are a little larger than their message, unless the records are tiny. */
const ROOM_PER_MESSAGE_BYTE = 1.25;

const TOO_MANY_MATCHES: Problem = {
  code: 'too_large',
  detail: `The reply to this batch would exceed ${CHANNEL_REPLY_BYTES_MAX} bytes. Send its records in smaller batches.`,
  field: '/records',
  limit: CHANNEL_REPLY_BYTES_MAX,
};

/** One running task. */
interface Turn {
  readonly task: BatchesTask;
  readonly startedAtMs: number;
  readonly counters: SliceCounters;
}

export class BatchRunner {
  readonly lists: CompiledLists;
  readonly #runner: SliceRunner;
  /** Nothing cancels a channel's slice, and its spec is with its compiled list, so these cells stay 0. */
  readonly #unused = new SharedArrayBuffer(CONTROL_CELLS * Int32Array.BYTES_PER_ELEMENT);
  #room: Buffer | undefined;

  constructor(runner: SliceRunner) {
    this.#runner = runner;
    this.lists = new CompiledLists(runner);
  }

  run(task: BatchesTask): BatchesReply {
    const { clock } = this.#runner.deps;
    const turn: Turn = { task, startedAtMs: clock.nowMs(), counters: noCounters() };
    const replies: Uint8Array[] = [];
    const results: (number | Problem)[] = [];
    let progress: BatchProgress | undefined;
    let [start, length, matched] = [0, 0, 0];
    for (const batch of task.batches) {
      const given = results.length === 0 ? task.progress : undefined;
      const frames = given?.frames ?? this.#decode(task.bytes.subarray(start, batch.end), batch.isMsgpack);
      const outcome = 'code' in frames ? frames : this.#judge(turn, batch, frames, given);
      start = batch.end;
      if ('frames' in outcome) {
        progress = outcome;
        break;
      }
      if ('code' in outcome) results.push(outcome);
      else {
        for (const piece of outcome.toReply()) {
          replies.push(piece);
          length += piece.length;
        }
        results.push(length);
        matched += outcome.matched;
      }
      // A batch that began late in the task would probably have to pause, which costs more than another task.
      if (this.#isOver(turn, task.bounds.timeMaxMs / 2)) break;
    }
    const bytes = new Uint8Array(length);
    replies.reduce((at, reply) => (bytes.set(reply, at), at + reply.length), 0);
    const counters = { ...turn.counters, sliceMs: clock.nowMs() - turn.startedAtMs };
    return { bytes, results, progress, matched, counters };
  }

  /** The frames are valid until the next call. */
  #decode(message: Uint8Array, isMsgpack: boolean): Uint8Array | Problem {
    try {
      if (message.length <= TASK_BATCH_BYTES_MAX)
        return readBatch(message, isMsgpack, (this.#room ??= Buffer.allocUnsafeSlow(2 * TASK_BATCH_BYTES_MAX)));
      const room = Buffer.allocUnsafeSlow(Math.ceil(message.length * ROOM_PER_MESSAGE_BYTE));
      return withExtraTime(() => readBatch(message, isMsgpack, room), Math.ceil(message.length / BODY_BYTES_PER_MS));
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return thrown.problem;
    }
  }

  #judge(
    turn: Turn,
    { lists, isMsgpack }: Batch,
    frames: Uint8Array,
    given?: BatchProgress,
  ): Findings | BatchProgress | Problem {
    const runner = this.#runner;
    const { bounds } = turn.task;
    const findings = new Findings(given, isMsgpack);
    const isSliceOver = (): boolean => isCompilingOver(runner.deps, turn.startedAtMs, bounds.timeMaxMs);
    let list = given?.list ?? 0;
    let state: ScanState | null = given?.state ?? null;
    const pause = (): BatchProgress => ({
      frames: given?.frames ?? new Uint8Array(sharedCopyOf(frames)),
      list,
      state,
      ...findings.save(),
    });
    while (list < lists.length && frames.length > 0) {
      const version = lists[list]!;
      const compiled = this.lists.prepare(version, isSliceOver, turn.counters);
      if (compiled === undefined) return pause();
      compiled.removals = version.removals;
      const leftMs = bounds.timeMaxMs - (runner.deps.clock.nowMs() - turn.startedAtMs);
      const reply = runner.run({
        kind: 'slice',
        scanKey: version.key,
        spec: this.#unused,
        control: this.#unused,
        // SAFETY: a slice only reads the bytes. They need to be shared only where they cross threads.
        inline: [frames] as SliceTask['inline'],
        state,
        bounds: { ...bounds, timeMaxMs: Math.max(leftMs, bounds.timeMaxMs / 2) },
        deadlineAtMs: Infinity,
      });
      if ('problem' in reply) throw new Refusal(reply.problem);
      addCounters(turn.counters, reply.ok.counters);
      state = findings.addSlice(compiled, reply.ok);
      if (findings.replyBytes > CHANNEL_REPLY_BYTES_MAX) return TOO_MANY_MATCHES;
      if (reply.ok.done) list += 1;
      if (list < lists.length && this.#isOver(turn, bounds.timeMaxMs)) return pause();
    }
    return findings;
  }

  /** True if the task must give its worker back. */
  #isOver({ startedAtMs }: Turn, timeMaxMs: number): boolean {
    const { deps, compiler } = this.#runner;
    return compiler.schemaCache.hasWanted || isTurnOver(deps, startedAtMs, timeMaxMs);
  }
}
