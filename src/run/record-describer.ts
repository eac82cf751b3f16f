/**
 * Has workers write the reply frames of the records that one search finds (docs/contract/search.md §3).
 *
 * Invariants:
 * - Every record gets a frame. If the registry is down, the record comes undecoded. If a worker fails on it, a
 *   `problem` frame names it.
 * - No worker is held between two tasks, so none waits for the registry or for the reader.
 */
import type { Clock } from '../core/clock.js';
import { asRefusal, type Problem, Refusal } from '../core/error-codes.js';
import { DEADLINE_MS_DEFAULT } from '../core/limits/limits.js';
import type { FoundRecord, DescribeReply, DescribeTask, WorkerTask } from '../scan/task.js';
import type { MetSchemas } from './fetched-schemas.js';

/** A task's records are copied to the worker, and again if its time runs out. This is about what fits in that time. */
const TASK_RECORDS_MAX = 256;
const TASK_BYTES_MAX = 1024 * 1024;

/** How long a registry that has failed isn't asked. Otherwise every task would wait for all its retries. */
const REGISTRY_PAUSE_MS = 30_000;

export type RecordForm = Omit<DescribeTask, 'kind' | 'records' | 'told' | 'isRegistryDown' | 'timeMaxMs'>;

/** Finished reply frames, or a problem with one record or with the registry. */
export type Described = string | { readonly problem: Problem; readonly partition?: number; readonly offset?: number };

interface Deps {
  readonly run: (task: DescribeTask & WorkerTask) => Promise<{ readonly ok: DescribeReply }>;
  readonly met: Record<keyof DescribeTask['told'], MetSchemas> | undefined;
  readonly clock: Clock;
  readonly timeMaxMs: number;
  readonly gone: AbortSignal;
  readonly stopped: AbortSignal;
}

export class RecordDescriber {
  private readonly form: RecordForm;
  private readonly deps: Deps;
  private registryPausedUntilMs = -Infinity;

  constructor(form: RecordForm, deps: Deps) {
    this.form = form;
    this.deps = deps;
  }

  async *of(records: readonly FoundRecord[]): AsyncGenerator<Described, void, void> {
    const { run, met, clock, timeMaxMs, gone } = this.deps;
    let countMax = TASK_RECORDS_MAX;
    for (let at = 0; at < records.length && !gone.aborted;) {
      const some = withinSize(records.slice(at, at + countMax));
      const isRegistryDown = clock.nowMs() < this.registryPausedUntilMs;
      const told = { keys: met?.keys.answers, payloads: met?.payloads.answers };
      const task = { kind: 'describe', ...this.form, records: some, told, isRegistryDown, timeMaxMs } as const;
      const reply = await run({ ...task, answers: told.payloads }).catch(asRefusal);
      if (!(reply instanceof Refusal)) {
        at += reply.ok.count;
        yield reply.ok.text;
        yield* this.fetch(reply.ok.wanted);
      } else if (some.length > 1) {
        // Find the record that the worker fails on, so that it costs only itself.
        countMax = 1;
      } else {
        at += 1;
        yield { partition: some[0]!.partition, offset: some[0]!.offset, problem: reply.problem };
      }
    }
  }

  private async *fetch(wanted: DescribeReply['wanted']): AsyncGenerator<Described, void, void> {
    const { met, clock, gone, stopped } = this.deps;
    const patience = { deadlineAtMs: clock.nowMs() + DEADLINE_MS_DEFAULT, signals: [gone, stopped] };
    const failure = await met?.[wanted?.part ?? 'payloads'].fetch(wanted?.names, patience).catch(asRefusal);
    if (failure === undefined) return;
    this.registryPausedUntilMs = clock.nowMs() + REGISTRY_PAUSE_MS;
    yield { problem: { ...failure.problem, detail: `${failure.problem.detail} Records that need it come undecoded.` } };
  }
}

/** Returns the first records that fit in a task, and at least one. */
function withinSize(records: readonly FoundRecord[]): FoundRecord[] {
  let bytes = 0;
  return records.filter(({ frame }, at) => (bytes += frame.length) <= TASK_BYTES_MAX || at === 0);
}
