/**
 * Hands a channel's waiting batches to workers. Each task takes a turn under the channel's shard, like a scan's slice.
 * The batches of a task are chosen only once it has its turn, so all that have arrived meanwhile can share it.
 *
 * Invariants:
 * - A batch keeps its message until it has a result. After a lost worker it begins again, and in a task of its own.
 * - No worker waits for the schema registry, and an outage never decides a match.
 * - The oldest unanswered batch never waits for the memory of later replies.
 */
import type { Permit } from '../../admission/fair-semaphore.js';
import { copyBytes } from '../../../core/copy-bytes.js';
import { type Problem, Refusal } from '../../../core/error-codes.js';
import { TASK_BATCH_BYTES_MAX } from '../../../core/limits/channel-limits.js';
import { SHORT_PARSE_BYTES_MAX } from '../../../core/limits/service-limits.js';
import { REUSED_BYTES_MIN } from '../../../connectors/remote/reply-memory.js';
import type { BatchesReply, BatchesTask, BatchProgress, ListVersion } from '../../../engine/scan/channel/task.js';
import type { WorkerReply } from '../../../engine/scan/task.js';
import { acquireOrRefuse } from '../acquire.js';
import { BodyMemory } from '../body-memory.js';
import { type MetSchemas, metSchemas, type OwnSchemas } from '../fetched-schemas.js';
import type { ChannelMemory } from './channel-memory.js';
import { type ChannelScope, untilAvailable, WORKER_LOSSES_MAX } from './channel-scope.js';

/** Batches are spread over the workers only if each task then has this much work. Otherwise tasks cost more than they save. */
const TASK_MS_MIN = 1;

export interface BatchMessage {
  /** Its place in the order of the channel's messages. */
  readonly sequence: number;
  readonly bytes: Buffer;
  readonly isMsgpack: boolean;
}

interface WaitingBatch<Message> {
  readonly message: Message;
  readonly lists: readonly ListVersion[];
  progress: BatchProgress | undefined;
  /** The registry's answers, once a record of this batch has needed one. */
  met: MetSchemas | undefined;
  losses: number;
}

export interface BatchOwner<Message> {
  ownSchemas(): OwnSchemas | undefined;
  isOldest(message: Message): boolean;
  /** Called after each task, with the messages that `reply.results` belong to. */
  onReply(messages: readonly Message[], reply: BatchesReply): void;
  onFault(thrown: unknown): void;
}

export class BatchTasks<Message extends BatchMessage> {
  readonly #scope: ChannelScope;
  readonly #memory: ChannelMemory;
  readonly #owner: BatchOwner<Message>;
  /** In the order of their messages. */
  readonly #waiting: WaitingBatch<Message>[] = [];
  /** The tasks that run, or whose batch waits for the registry. */
  #running = 0;
  #isAwaitingTurn = false;
  /** The time of a batch in the latest task. */
  #batchMs = 0;

  constructor(scope: ChannelScope, memory: ChannelMemory, owner: BatchOwner<Message>) {
    this.#scope = scope;
    this.#memory = memory;
    this.#owner = owner;
  }

  /** Call `start` afterwards. */
  add(message: Message, lists: readonly ListVersion[]): void {
    this.#waiting.push({ message, lists, progress: undefined, met: undefined, losses: 0 });
  }

  /** Starts tasks while there are batches, workers and memory for them. */
  start(): void {
    if (this.#isAwaitingTurn || !this.#mayStart()) return;
    this.#isAwaitingTurn = true;
    this.#runTask().catch((thrown: unknown) => this.#owner.onFault(thrown));
  }

  #mayStart(): boolean {
    const [first] = this.#waiting;
    if (first === undefined || this.#scope.closed.aborted) return false;
    const { heldBytes, unsentBytes, replyBytesMax } = this.#memory;
    if (this.#owner.isOldest(first.message)) return unsentBytes <= replyBytesMax;
    return this.#running < this.#scope.options.admission.turns.units && heldBytes + unsentBytes <= replyBytesMax;
  }

  async #runTask(): Promise<void> {
    const { options, shard, closed } = this.#scope;
    const { admission, clock } = options;
    const ask = { shard, units: 1, deadlineAtMs: Infinity };
    const permits: Permit[] = [];
    let taken: WaitingBatch<Message>[];
    let reply: WorkerReply<BatchesReply>;
    try {
      if (this.#running === 0) await this.#memory.waitForReplyMemory();
      // Decoding can't pause, so large batches never get all workers at once.
      if (isLarge(this.#waiting[0]!)) permits.push(await acquireOrRefuse(admission.largeBodies, ask, options, closed));
      const mayBeLarge = permits.length > 0;
      // The channel's further tasks aren't urgent, or they would cut its running ones short.
      const isDeferrable = this.#running > 0;
      permits.push(await acquireOrRefuse(admission.turns, { ...ask, isDeferrable }, options, closed));
      taken = this.#take(mayBeLarge);
      this.#isAwaitingTurn = false;
      if (taken.length === 0) return this.start();
      this.#running += 1;
      const running = this.#send(taken);
      this.start();
      reply = await running;
    } finally {
      for (const permit of permits) permit.release(clock.nowMs());
    }
    if ('problem' in reply) this.#retry(taken, reply.problem);
    else await this.#finish(taken, reply);
    this.#running -= 1;
    this.start();
  }

  /** Takes the batches of the next task: an equal share of the waiting ones, but enough to be worth a task. */
  #take(mayBeLarge: boolean): WaitingBatch<Message>[] {
    const waiting = this.#waiting;
    const first = waiting[0]!;
    if (isLarge(first) && !mayBeLarge) return [];
    const idleWorkers = Math.max(this.#scope.options.admission.turns.units - this.#running, 1);
    // The registry's answers for one batch may be too old for the next.
    const isAlone = first.losses > 0 || first.met !== undefined;
    const countMax = isAlone ? 1 : Math.max(waiting.length / idleWorkers, TASK_MS_MIN / this.#batchMs);
    let [count, bytes] = [1, first.message.bytes.length];
    for (; count < Math.min(countMax, waiting.length); count++) {
      const { message, progress, losses } = waiting[count]!;
      bytes += message.bytes.length;
      if (bytes > TASK_BATCH_BYTES_MAX || progress !== undefined || losses > 0) break;
    }
    return waiting.splice(0, count);
  }

  async #send(taken: readonly WaitingBatch<Message>[]): Promise<WorkerReply<BatchesReply>> {
    const { options, registry } = this.#scope;
    const { progress, met } = taken[0]!;
    const length = taken.reduce((sum, one) => sum + (one.progress ? 0 : one.message.bytes.length), 0);
    const memory = new BodyMemory();
    // Smaller memory wouldn't be shared, or used again.
    const bytes = memory.take(Math.max(length, REUSED_BYTES_MIN));
    let end = 0;
    const batches = taken.map(({ message, lists, progress: begun }) => {
      if (begun === undefined) copyBytes(message.bytes, bytes, end);
      return { end: (end += begun ? 0 : message.bytes.length), isMsgpack: message.isMsgpack, lists };
    });
    const task: BatchesTask = { kind: 'batches', bytes, batches, progress, bounds: options.bounds };
    const { answers } = met ?? metSchemas(undefined, '', this.#owner.ownSchemas()) ?? {};
    const reply = await options.pool.run<BatchesReply>({ ...task, registry: registry.name, answers }, () =>
      memory.abandon(),
    );
    memory.release();
    return reply;
  }

  async #finish(taken: WaitingBatch<Message>[], answer: Extract<WorkerReply<BatchesReply>, { ok: unknown }>) {
    const { ok: reply, wanted } = answer;
    const done = taken.splice(0, reply.results.length).map(({ message }) => message);
    this.#batchMs = reply.counters.sliceMs / Math.max(done.length, 1);
    const [paused] = taken;
    if (paused !== undefined) paused.progress = reply.progress;
    const needsSchema = wanted !== undefined && reply.progress !== undefined;
    this.#putBack(taken.slice(needsSchema ? 1 : 0));
    this.#owner.onReply(done, reply);
    if (!needsSchema) return;
    const { registry, place } = this.#scope;
    // The registry itself must have said that a schema is unknown, because the record is then left out.
    const met = (paused!.met ??= metSchemas(registry.fetched, place.source.topic, this.#owner.ownSchemas(), true)!);
    await untilAvailable(this.#scope, (limits) => met.fetch(wanted, limits));
    this.#putBack([paused!]);
  }

  #retry(taken: readonly WaitingBatch<Message>[], problem: Problem): void {
    for (const batch of taken) {
      batch.progress = undefined;
      batch.losses += 1;
      if (problem.code !== 'backend' || batch.losses > WORKER_LOSSES_MAX) throw new Refusal(problem);
    }
    this.#putBack(taken);
  }

  #putBack(batches: readonly WaitingBatch<Message>[]): void {
    if (batches.length === 0) return;
    for (const batch of batches) this.#waiting.push(batch);
    this.#waiting.sort((a, b) => a.message.sequence - b.message.sequence);
  }
}

function isLarge({ message, progress }: WaitingBatch<BatchMessage>): boolean {
  return progress === undefined && message.bytes.length > SHORT_PARSE_BYTES_MAX;
}
