/**
 * Uses worker threads to decode the records that one search has found into reply frames, or to count those records
 * (docs/contract/search.md §3).
 *
 * Invariants:
 * - Every record gets a frame. If the registry is down, the record comes undecoded. If a worker fails on it, a
 *   `problem` frame names it.
 * - No worker is held between two tasks, so a worker never waits for the schema registry or for the client.
 */
import type { Clock } from '../../core/clock.js';
import { asRefusal, type Problem, Refusal } from '../../core/error-codes.js';
import { DEADLINE_MS_DEFAULT } from '../../core/limits/limits.js';
import type { Counts } from '../../engine/scan/count/counts.js';
import { printedFrame } from '../../engine/scan/pages/plain-page.js';
import type { RowSpec } from '../../engine/scan/plan/spec.js';
import type { FoundRecord, DescribeReply, DescribeTask, WorkerTask } from '../../engine/scan/task.js';
import type { MetSchemas } from './fetched-schemas.js';

/**
 * About as much as a worker handles in one task's time. Any more would be copied to a worker again with the next task.
 */
const TASK_RECORDS_MAX = 256;
const TASK_BYTES_MAX = 1024 * 1024;

/** How long the registry is left alone after a failure. Otherwise every task would wait for all the retries. */
const REGISTRY_PAUSE_MS = 30_000;

export type RecordForm = Omit<
  DescribeTask,
  'kind' | 'records' | 'topic' | 'countBy' | 'told' | 'isRegistryDown' | 'timeMaxMs'
> &
  Pick<WorkerTask, 'registry'>;

/** Finished reply frames, or a problem with one record or with the registry. */
export type Described =
  | string
  | { readonly problem: Problem; readonly topic?: string; readonly partition?: number; readonly offset?: number };

type Met = Record<keyof DescribeTask['told'], MetSchemas> | undefined;

/** The output: the records are added to `counts` if that is set, and otherwise become reply frames. */
interface Target {
  readonly countBy?: RowSpec;
  readonly counts?: Counts;
  readonly onFrames?: ((records: readonly FoundRecord[]) => void) | undefined;
}

interface Deps {
  /** The topic of records that have no `topic` of their own. */
  readonly topic: string;
  readonly run: (task: DescribeTask & WorkerTask) => Promise<{ readonly ok: DescribeReply }>;
  readonly metIn: (topic: string) => Met;
  readonly clock: Clock;
  readonly timeMaxMs: number;
  readonly disconnected: AbortSignal;
  readonly stopped: AbortSignal;
}

export class RecordDescriber {
  private readonly form: RecordForm;
  private readonly deps: Deps;
  /** The schemas fetched so far, by topic, because each topic has its own quota of requests to the registry. */
  private readonly met = new Map<string, Met>();
  private registryPausedUntilMs = -Infinity;

  constructor(form: RecordForm, deps: Deps) {
    this.form = form;
    this.deps = deps;
  }

  /** Yields the records' reply frames. `onFrames` gets each batch of records right before its frames are yielded. */
  of(records: readonly FoundRecord[], onFrames?: Target['onFrames']): AsyncGenerator<Described, void, void> {
    return this.inTasks(records, { onFrames });
  }

  /** Adds matches to `counts`. It yields only problems. */
  count(records: readonly FoundRecord[], rows: RowSpec, counts: Counts): AsyncGenerator<Described, void, void> {
    return this.inTasks(records, { countBy: rows, counts });
  }

  private async *inTasks(
    records: readonly FoundRecord[],
    { countBy, counts, onFrames }: Target,
  ): AsyncGenerator<Described, void, void> {
    const { topic, run, clock, timeMaxMs, disconnected } = this.deps;
    let countMax = TASK_RECORDS_MAX;
    for (let at = 0; at < records.length && !disconnected.aborted;) {
      const isRegistryDown = clock.nowMs() < this.registryPausedUntilMs;
      const met = this.metFor(records[at]!);
      const told = { keys: met?.keys.answers, payloads: met?.payloads.answers };
      // After too many unknown schemas in a topic (a "flood"), new ones aren't looked up. The task then gets only that
      // topic's records, so that the records of other topics are still decoded.
      const isFlooded = told.keys?.isFlooded === true || told.payloads?.isFlooded === true;
      const next = withinSize(records.slice(at, at + countMax));
      const some = isFlooded ? ofFirstTopic(next) : next;
      if (some.every(({ isPrinted }) => isPrinted)) {
        at += some.length;
        onFrames?.(some);
        const topicOf = (one: FoundRecord) => (this.form.namesTopics === true ? (one.topic ?? topic) : undefined);
        yield some.map((one) => `${printedFrame(one, topicOf(one))}\n`).join('');
        continue;
      }
      const task = { kind: 'describe', ...this.form, records: some, told, isRegistryDown, timeMaxMs } as const;
      const reply = await run({ ...task, topic, countBy, answers: told.payloads }).catch(asRefusal);
      if (!(reply instanceof Refusal)) {
        at += reply.ok.count;
        onFrames?.(some.slice(0, reply.ok.count));
        if (counts === undefined) yield reply.ok.text;
        else if (reply.ok.counted !== undefined) counts.add(reply.ok.counted);
        const { wanted } = reply.ok;
        yield* this.fetch(wanted, wanted === undefined ? met : this.metFor(records[at]!));
      } else if (some.length > 1) {
        // Retry one record at a time, so that only the record that the worker fails on goes undecoded.
        countMax = 1;
      } else {
        at += 1;
        counts?.noteUncounted();
        const { topic: own = topic, partition, offset } = some[0]!;
        yield { ...(this.form.namesTopics === true && { topic: own }), partition, offset, problem: reply.problem };
      }
    }
  }

  private metFor({ topic = this.deps.topic }: FoundRecord): Met {
    return this.met.getOrInsertComputed(topic, () => this.deps.metIn(topic));
  }

  private async *fetch(wanted: DescribeReply['wanted'], met: Met): AsyncGenerator<Described, void, void> {
    const { clock, disconnected, stopped } = this.deps;
    const patience = { deadlineAtMs: clock.nowMs() + DEADLINE_MS_DEFAULT, signals: [disconnected, stopped] };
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

function ofFirstTopic(records: FoundRecord[]): FoundRecord[] {
  const end = records.findIndex(({ topic }) => topic !== records[0]!.topic);
  return end < 0 ? records : records.slice(0, end);
}
