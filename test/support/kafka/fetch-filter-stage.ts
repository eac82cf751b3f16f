/** A trimmer whose workers run in this thread, and saved filters for it. */
import { createAdmission } from '../../../src/admission/admission.js';
import { definitionOf } from '../../../src/run/definition.js';
import type { Trimmed, TrimmedRecords, TrimOrder } from '../../../src/listener/filtering/filter-request.js';
import { Trimmer, type TrimmerOptions } from '../../../src/listener/filtering/fetch-filter.js';
import { defineFilter } from '../../../src/scan/compile/filter-tasks.js';
import { type DefineRequest, planDefine } from '../../../src/scan/plan/plan-filter.js';
import type { ResolvedEntry } from '../../../src/scan/plan/plan-resolved.js';
import type { TrimTask, WorkerReply, WorkerTask } from '../../../src/scan/task.js';
import { trimTurn } from '../../../src/scan/fetch/fetch-pass.js';
import { CAPS, newRunner, SteppingClock, WIDE_BOUNDS } from '../scan/scan-harness.js';

export const STAYS: AbortSignal = new AbortController().signal;
export const LOST = { code: 'backend', detail: 'The worker was lost.' } as const;

export type Asked = Partial<TrimOrder> & Pick<TrimOrder, 'entry' | 'records'>;

export function orderOf(asked: Asked): TrimOrder {
  return { stream: 's', topic: 't', partition: 0, from: 0, bytesMax: 2 ** 30, keepsCodec: false, ...asked };
}

export function recordsOf(trimmed: Trimmed | undefined): TrimmedRecords {
  if (trimmed === undefined || 'problem' in trimmed) throw new Error(`not trimmed: ${JSON.stringify(trimmed)}`);
  return trimmed;
}

export class TrimStage {
  readonly clock = new SteppingClock(0);
  readonly admission = createAdmission({
    scansPerShard: 4,
    scansTotal: 4,
    queuePerShard: 0,
    inlineBytesMax: 1,
    workers: 2,
  });
  readonly trimmer: Trimmer;
  readonly tasks: TrimTask[] = [];
  /** Called before each task. If it returns true, the worker is lost. */
  onTask: (task: TrimTask) => boolean | void = () => false;
  private readonly runners = [newRunner({ clock: this.clock }), newRunner({ clock: this.clock, kernel: undefined })];
  private groups = 0;

  constructor(options: Partial<TrimmerOptions> = {}) {
    const { admission, clock } = this;
    const pool = { run: <T>(task: WorkerTask) => this.run(task as TrimTask) as Promise<WorkerReply<T>> };
    this.trimmer = new Trimmer({ pool, admission, clock, bounds: WIDE_BOUNDS, caps: CAPS, ...options });
  }

  /** A new group with this filter. A text is a CEL expression. */
  group(filter: DefineRequest | string): ResolvedEntry {
    const task = planDefine(typeof filter === 'string' ? { dialect: 'cel', filter_text: filter } : filter);
    const id = (this.groups += 1);
    return {
      policy: { revision: { filter_id: id, revision: 1 }, group: { group_id: id, policy_generation: 1 } },
      definition: definitionOf(task, defineFilter(this.runners[0]!.compiler, task)),
    };
  }

  trimAll(...asked: Asked[]): Promise<Trimmed[]> {
    return this.trimmer.trim(asked.map(orderOf), STAYS);
  }

  async trim(asked: Asked): Promise<TrimmedRecords> {
    return recordsOf((await this.trimAll(asked))[0]);
  }

  private async run(task: TrimTask): Promise<WorkerReply<unknown>> {
    const runner = this.runners[this.tasks.push(task) % 2]!;
    await new Promise(setImmediate);
    return this.onTask(task) === true ? { problem: LOST } : { ok: trimTurn(runner, task) };
  }
}
