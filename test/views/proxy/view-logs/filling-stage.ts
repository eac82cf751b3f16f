/** A stage with little memory, on which a test sees and holds back the passes that fill view logs. */
import { afterEach, beforeEach, expect, onTestFinished, vi } from 'vitest';
import { ScanPool } from '../../../../src/server/pool/scan-pool.js';
import { readViewReply, type ViewJob, type ViewTaskReply } from '../../../../src/views/tasks/fetch/view-task.js';
import type { WorkerReply } from '../../../../src/engine/scan/task.js';
import type { SeenFetch } from '../../../support/kafka/log-broker.js';
import { until } from '../relay/stage.js';
import type { Consumer } from './consumer.js';
import { type Base, recordOf, SLEEPING, Stage } from './stage.js';

type Pass = ViewJob & ViewJob['parts'][number];

/** A busy machine must not end a task early, because the filters that it leaves behind go on in passes of their own. */
const ENV = { WINNOW_POOL_WORKERS: '2', WINNOW_SLICE_TIME_MAX: '1s' };

export class FillingStage extends Stage {
  /** A task waits for what this returns. */
  beforeTask: (jobs: readonly ViewJob[]) => unknown = () => undefined;
  readonly #passes: Pass[] = [];

  /** The login fetches 123 KB at once, and results get 512 KB. */
  constructor() {
    super({ kafka: { tail_interval: '0ms', cache_max: '1 MiB' }, env: () => ENV });
    // oxlint-disable-next-line typescript/unbound-method
    const { run } = ScanPool.prototype;
    const watch = async (pool: ScanPool, ...[task, ...more]: Parameters<typeof run>): Promise<WorkerReply<unknown>> => {
      if (task.kind !== 'views') return run.call(pool, task, ...more);
      await this.beforeTask(task.jobs);
      const reply = (await run.call(pool, task, ...more)) as WorkerReply<ViewTaskReply>;
      if (!('ok' in reply)) return reply;
      const passes = task.jobs.flatMap((job) => job.parts.map((part) => ({ ...job, ...part })));
      this.#passes.push(...passes.slice(0, readViewReply(reply.ok).length));
      // A busy machine can make any filter look slow, and that one would then run alone.
      return { ok: { ...reply.ok, notes: new Map([...reply.ok.notes].filter(([, note]) => 'problem' in note)) } };
    };
    beforeEach(() => {
      this.beforeTask = () => undefined;
      vi.spyOn(ScanPool.prototype, 'run').mockImplementation(function (this: ScanPool, ...given) {
        return watch(this, ...given);
      });
    });
    afterEach(() => void vi.restoreAllMocks());
  }

  /** The passes over partition 0 that workers have finished. */
  passesAt({ name }: Base): Pass[] {
    return this.#passes.filter(({ topic, partition }) => topic === name && partition === 0);
  }

  /**
   * Opens a reader for each view, at that offset of partition 0. The broker sends no backlog until all of them are
   * there, and their filters have run once in partition 1.
   */
  async behind(base: Base, starts: Record<string, number>): Promise<Consumer[]> {
    const [{ opened, open }, readers] = [gate(), [] as Consumer[]];
    this.broker.beforeFetch = (fetch) => (isForBacklog(fetch) ? opened : undefined);
    for (const view of Object.keys(starts)) readers.push(await this.open({ [`${view}/1`]: 0 }));
    await Promise.all(readers.map((reader) => reader.poll()));
    for (const reader of readers)
      reader.places.unshift({ ...reader.place, index: 0, offset: starts[reader.place.topic]!, got: [] });
    // The reader that arrives first decides where the first fetch begins.
    const polls = [readers[0]!.poll(SLEEPING)];
    await until(() => expect(this.broker.waitingFor(base.name).some(isForBacklog)).toBe(true));
    for (const reader of readers.slice(1)) polls.push(reader.poll(SLEEPING));
    base.write('abcde', { partition: 1 });
    await Promise.all(polls);
    for (const { places } of readers) places.pop();
    open();
    return readers;
  }
}

/** It opens at the end of the test, at the latest. */
export function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  let open!: () => void;
  const opened = new Promise<void>((resolve) => (open = resolve));
  onTestFinished(open);
  return { opened, open };
}

/** Appends batches of 10 KB. Each has small records of the kinds a to d, and a large one of the kind e. */
export function fill(base: Base, batches: number, producer?: number): void {
  const values = [...['a', 'b', 'c', 'd'].map((kind) => recordOf(kind)), recordOf('e', 10_000)];
  for (let batch = 0; batch < batches; batch++) base.log().append(values, producer === undefined ? {} : { producer });
}

export function everyFifth(first: number, end: number): number[] {
  return Array.from({ length: Math.ceil((end - first) / 5) }, (_, at) => first + 5 * at);
}

/** A tail fetch waits for new records, and the check of a position asks for one byte. */
export function isForBacklog({ isOwn, bytesMin, bytesMax }: SeenFetch): boolean {
  return isOwn && bytesMin === 0 && bytesMax > 1;
}

export async function readToEnd(base: Base, reader: Consumer): Promise<number[]> {
  while (reader.place.offset < base.log().end) expect(await reader.poll()).toMatchObject([{ error: 0 }]);
  return reader.got;
}
