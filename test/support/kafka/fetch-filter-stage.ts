/** A fetch filter whose workers run in this thread, and saved filters for it. */
import { setMaxListeners } from 'node:events';
import { createAdmission } from '../../../src/server/admission/admission.js';
import {
  NO_REGISTRY,
  type RegistrySchema,
  type SchemaAnswers,
  type SchemaName,
} from '../../../src/engine/codec/schema-source.js';
import { refuse } from '../../../src/core/error-codes.js';
import { FetchedSchemas } from '../../../src/server/run/fetched-schemas.js';
import { definitionOf } from '../../../src/server/run/definition.js';
import type {
  FilterResult,
  FilteredRecords,
  FetchFilterRequest,
} from '../../../src/views/proxy/passes/filter-request.js';
import { FetchFilter, type FetchFilterOptions } from '../../../src/views/proxy/passes/fetch-filter.js';
import { defineFilter } from '../../../src/engine/scan/compile/filter-tasks.js';
import { type DefineRequest, planDefine } from '../../../src/engine/scan/plan/plan-filter.js';
import type { ResolvedEntry } from '../../../src/engine/scan/plan/plan-resolved.js';
import type { WorkerReply, WorkerTask } from '../../../src/engine/scan/task.js';
import type { SliceRunner } from '../../../src/engine/scan/slice.js';
import { runFetchTask } from '../../../src/views/tasks/fetch/run-fetch-task.js';
import { newRunner, SteppingClock, WIDE_BOUNDS } from '../scan/scan-harness.js';
import type { FetchTask } from '../../../src/views/tasks/fetch/fetch-task.js';

export const STAYS: AbortSignal = new AbortController().signal;
// Each connection has a signal of its own, but here all fetches share this one.
setMaxListeners(0, STAYS);
export const KEPT_BYTES_MAX = 32 * 2 ** 20;
export const LOST = { code: 'backend', detail: 'The worker was lost.' } as const;

export type Asked = Partial<FetchFilterRequest> & Pick<FetchFilterRequest, 'entry' | 'records'>;

export function requestOf(asked: Asked): FetchFilterRequest {
  return { stream: 's', topic: 't', partition: 0, from: 0, bytesMax: 2 ** 30, compression: 'none', ...asked };
}

export function recordsOf(filtered: FilterResult | undefined): FilteredRecords {
  if (filtered === undefined || 'problem' in filtered) throw new Error(`not filtered: ${JSON.stringify(filtered)}`);
  return filtered;
}

/** A registry's client without a network. Each of its schemas is an Avro record with one `int`, called `n`. */
export class FakeRegistry {
  readonly ids = new Set<SchemaName>();
  readonly asked: SchemaName[] = [];
  isDown = false;
  /** The topic whose records have named too many unknown schemas. */
  flooded: string | undefined;
  /** Answers wait for this. */
  delay: Promise<unknown> | undefined;

  async lookUp(name: SchemaName): Promise<RegistrySchema | undefined> {
    const schema = JSON.stringify({ type: 'record', name: `V${name}`, fields: [{ name: 'n', type: 'int' }] });
    return this.ids.has(name)
      ? { id: Number(name), source: { kind: 'avro', schema }, bytes: schema.length }
      : undefined;
  }

  async latest(): Promise<undefined> {
    return undefined;
  }

  async answer(names: readonly SchemaName[], asker: string): Promise<SchemaAnswers> {
    this.asked.push(...names);
    await this.delay;
    if (this.isDown) refuse('unavailable', 'The schema registry is down.');
    if (asker === this.flooded) return { answers: [], isFlooded: true };
    const answers = names.map(async (name) => ({ name, schema: (await this.lookUp(name)) ?? null }));
    return { answers: await Promise.all(answers), isFlooded: false };
  }
}

export class FilterStage {
  readonly clock = new SteppingClock(0);
  readonly admission = createAdmission({
    scans_per_shard: 4,
    scans_total: 4,
    queue_per_shard: 0,
    inline_bytes_max: 1,
    workers: 2,
  });
  readonly fetchFilter: FetchFilter;
  readonly tasks: FetchTask[] = [];
  /** Called before each task. If it returns true, the worker is lost. */
  onTask: (task: FetchTask) => boolean | void = () => false;
  /** So many of the next tasks never get an answer. */
  silentTasks = 0;
  /** What a mistake in Winnow has thrown. */
  readonly faults: unknown[] = [];
  private readonly runners: readonly SliceRunner[];
  private groups = 0;

  constructor(options: Partial<FetchFilterOptions> = {}, registry?: FakeRegistry) {
    const { admission, clock } = this;
    const schemaOptions = { ...NO_REGISTRY, hasRegistry: registry !== undefined };
    this.runners = [newRunner({ clock, schemaOptions }), newRunner({ clock, schemaOptions, kernel: undefined })];
    const fetched = registry && new FetchedSchemas(registry, [], clock);
    const pool = { run: <T>(task: WorkerTask) => this.run(task as FetchTask) as Promise<WorkerReply<T>> };
    this.fetchFilter = new FetchFilter({
      pool,
      admission,
      clock,
      bounds: WIDE_BOUNDS,
      keptBytesMax: KEPT_BYTES_MAX,
      fetched,
      onFault: (fault) => this.faults.push(fault),
      ...options,
    });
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

  filterAll(...asked: Asked[]): Promise<FilterResult[]> {
    return this.fetchFilter.filter(asked.map(requestOf), STAYS);
  }

  async filter(asked: Asked): Promise<FilteredRecords> {
    return recordsOf((await this.filterAll(asked))[0]);
  }

  private async run(task: FetchTask): Promise<WorkerReply<unknown>> {
    const runner = this.runners[this.tasks.push(task) % 2]!;
    if (this.silentTasks > 0) return new Promise(() => (this.silentTasks -= 1));
    await new Promise(setImmediate);
    return this.onTask(task) === true ? { problem: LOST } : { ok: runFetchTask(runner, task) };
  }
}
