/**
 * One channel, apart from its socket (docs/contract/channel.md). Each message passes three steps:
 *
 * 1. A change is read, and its filter is compiled (`change-reader.ts`). A batch skips this step.
 * 2. In the order of the messages, a change is applied to the filters, and a batch gets the filters of that moment.
 * 3. A batch runs on the workers (`batch-tasks.ts`). Replies are sent in the order of the messages.
 *
 * Invariants:
 * - Each message gets exactly one reply, unless the channel closes first. No reply overtakes an earlier one.
 * - The main thread never parses a batch or its reply.
 */
import { type Problem, Refusal, refuse } from '../../../core/error-codes.js';
import { freeBytes } from '../../../core/free-bytes.js';
import {
  CHANNEL_FILTERS_MAX,
  UNCOUNTED_CHANNEL_BYTES,
  UNANSWERED_MESSAGES_MAX,
} from '../../../core/limits/channel-limits.js';
import { SCHEMAS_BYTES_MAX, SCHEMAS_PER_SCAN_MAX } from '../../../core/limits/limits.js';
import { looksLikeBatch } from '../../../engine/body/batch.js';
import { LIST_CLOSED, LIST_REPLACED, type PackedList } from '../../../engine/scan/channel/plan-list.js';
import type { BatchesReply } from '../../../engine/scan/channel/task.js';
import { planSegments } from '../../../engine/scan/plan/plan-segments.js';
import { planScan } from '../../../engine/scan/plan/plan.js';
import type { ScanSpec } from '../../../engine/scan/plan/spec.js';
import type { ChannelReply } from '../../../api/channel.js';
import { packed } from '../../../api/msgpack.js';
import { problemDocument } from '../../../api/problem.js';
import type { BodyBudget } from '../body-budget.js';
import { checkTotal, type OwnSchemas } from '../fetched-schemas.js';
import type { Runner } from '../runner.js';
import { type BatchMessage, BatchTasks } from './batch-tasks.js';
import { type Change, type ChangeMessage, ChangeReader } from './change-reader.js';
import { ChannelMemory } from './channel-memory.js';
import type { ChannelScope } from './channel-scope.js';
import { FilterLists, type NewFilter } from './filter-lists.js';

/** Reading this many changes takes the main thread a few ms, and compiling them takes a worker about one slice. */
const CHANGES_PER_GROUP = 32;

export interface Reply {
  readonly bytes: Uint8Array;
  readonly isMsgpack: boolean;
}

/** The other end of a channel, and those who watch it. */
export interface ChannelPeer {
  /** The bytes of the replies that were sent, and are still in this process. */
  readonly unsentBytes: number;
  send(replies: readonly Reply[]): void;
  /** Called whenever `Channel.isFull` may have changed. */
  updateFlow(): void;
  /** Called after each task, before its replies are sent. */
  onTask(reply: BatchesReply): void;
  onBatch(isRefused: boolean, messageBytes: number, replyBytes: number): void;
  onRefusedFilter(): void;
  /** The channel can't go on, and must be closed. */
  onFault(thrown: unknown): void;
}

interface Message extends BatchMessage, ChangeMessage {
  bytes: Buffer;
  /** Set for a large message. */
  readonly budget: BodyBudget | undefined;
  reply: Uint8Array | undefined;
  /** The lists that no batch needs once this message is answered. */
  replaced: PackedList[] | undefined;
}

const NO_BYTES = Buffer.alloc(0);

export class Channel {
  readonly #scope: ChannelScope;
  readonly #peer: ChannelPeer;
  readonly #filters: FilterLists;
  readonly #memory: ChannelMemory;
  readonly #changes: ChangeReader;
  readonly #batches: BatchTasks<Message>;
  /** The messages whose reply isn't sent yet, oldest first. The first `#orderedCount` have passed step 2. */
  readonly #messages: Message[] = [];
  #orderedCount = 0;
  /** The changes that wait for step 1, and the number of groups of changes that are in it. */
  readonly #unread: Message[] = [];
  #readingCount = 0;
  #lastSequence = 0;
  #isAdvanceDue = false;

  /** Throws if the source's names are invalid. */
  constructor(runner: Runner, scope: ChannelScope, ownSchemas: OwnSchemas | undefined, peer: ChannelPeer) {
    this.#scope = scope;
    this.#peer = peer;
    this.#filters = new FilterLists(planChannel(scope), scope.options.admission.turns.units);
    this.#memory = new ChannelMemory(scope);
    this.#changes = new ChangeReader(runner, scope, ownSchemas);
    this.#batches = new BatchTasks<Message>(scope, this.#memory, {
      ownSchemas: () => this.#changes.ownSchemas,
      isOldest: (message) => message === this.#messages[0],
      onReply: (messages, reply) => this.#takeResults(messages, reply),
      onFault: (thrown) => peer.onFault(thrown),
    });
    scope.closed.addEventListener('abort', () => this.#release(), { once: true });
  }

  get filterCount(): number {
    return this.#filters.count;
  }

  /** True while no more should be read from the caller. */
  get isFull(): boolean {
    if (this.#messages.length >= UNANSWERED_MESSAGES_MAX || this.#memory.isFullOfMessages) return true;
    return this.#peer.unsentBytes > this.#memory.replyBytesMax;
  }

  /** Takes the next message, and the budget that it has reserved if it is large. */
  receive(bytes: Buffer, isMsgpack: boolean, budget?: BodyBudget): void {
    const sequence = (this.#lastSequence += 1);
    const message: Message = { sequence, bytes, isMsgpack, budget, reply: undefined, replaced: undefined };
    if (looksLikeBatch(bytes, isMsgpack)) message.change = 'batch';
    else this.#unread.push(message);
    this.#messages.push(message);
    this.#countMessage(message, 1);
    // Wait for the other messages of the same read, so that they can share a task.
    if (!this.#isAdvanceDue) queueMicrotask(() => this.advance());
    this.#isAdvanceDue = true;
  }

  /** Moves all messages on as far as they can go. Call it also when the caller has read some replies. */
  advance(): void {
    this.#isAdvanceDue = false;
    if (this.#scope.closed.aborted) return;
    try {
      this.#order();
      this.#sendReplies();
      if (this.#scope.closed.aborted) return;
      this.#memory.unsentBytes = this.#peer.unsentBytes;
      this.#memory.update();
      this.#readChanges();
      this.#batches.start();
      this.#peer.updateFlow();
    } catch (thrown) {
      this.#peer.onFault(thrown);
    }
  }

  #readChanges(): void {
    const { heldBytes, unsentBytes, replyBytesMax } = this.#memory;
    while (this.#unread.length > 0 && this.#readingCount < this.#scope.options.admission.turns.units) {
      if (unsentBytes + (this.#unread[0] === this.#messages[0] ? 0 : heldBytes) > replyBytesMax) return;
      this.#readingCount += 1;
      // Each group begins in a later turn of the event loop, so that a flood of changes doesn't block other callers.
      const group = this.#unread.splice(0, CHANGES_PER_GROUP);
      setImmediate(() => void this.#readGroup(group));
    }
  }

  async #readGroup(group: readonly Message[]): Promise<void> {
    if (this.#scope.closed.aborted) return;
    try {
      await this.#changes.read(group, () => this.advance());
      this.#readingCount -= 1;
      this.advance();
    } catch (thrown) {
      this.#peer.onFault(thrown);
    }
  }

  #order(): void {
    for (; this.#orderedCount < this.#messages.length; this.#orderedCount++) {
      const message = this.#messages[this.#orderedCount]!;
      const { change } = message;
      if (change === undefined) return;
      if (change === 'batch') this.#batches.add(message, this.#filters.forBatch(message.bytes.length));
      else this.#answer(message, encode(this.#apply(change), message));
      message.replaced = this.#filters.takeReplaced();
    }
  }

  #apply(change: Exclude<Change, 'batch'>): ChannelReply {
    const filters = this.#filters;
    if ('problem' in change) {
      if (change.isOfFilter) this.#peer.onRefusedFilter();
      return this.#refusal(change.problem);
    }
    if ('remove' in change) {
      const bytesBefore = filters.memoryBytes;
      filters.remove(change.remove);
      this.#memory.countFilters(bytesBefore, filters.memoryBytes);
      return { removed: change.remove };
    }
    const { add, warnings } = change;
    try {
      this.#reserve(add);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      return this.#apply({ problem: thrown.problem, isOfFilter: true });
    }
    filters.add(add);
    return { added: add.id, ...(warnings.length > 0 && { warnings }) };
  }

  /** Throws `too_large` unless the channel has room for the filter. */
  #reserve({ id, memoryBytes, schemas }: NewFilter): void {
    const filters = this.#filters;
    const replacedBytes = filters.memoryBytesOf(id);
    if (replacedBytes === undefined && filters.count >= CHANNEL_FILTERS_MAX) {
      const detail = `This channel has ${CHANNEL_FILTERS_MAX} filters, which is the limit. Remove one, or open another channel.`;
      refuse('too_large', detail, { field: '/add', limit: CHANNEL_FILTERS_MAX });
    }
    const more = schemas.filter((schema) => !filters.schemas.has(schema.id));
    if (more.length > 0) {
      const all = Array.from(filters.schemas.values(), ({ schema }) => schema).concat(more);
      const schemaBytes = all.reduce((sum, { bytes }) => sum + bytes, 0);
      checkTotal(all.length, SCHEMAS_PER_SCAN_MAX, 'schemas');
      checkTotal(schemaBytes, SCHEMAS_BYTES_MAX, 'bytes of schemas');
    }
    this.#memory.countFilters(filters.memoryBytes, filters.memoryBytes + memoryBytes - (replacedBytes ?? 0));
  }

  #takeResults(messages: readonly Message[], reply: BatchesReply): void {
    if (this.#scope.closed.aborted) return;
    this.#peer.onTask(reply);
    let start = 0;
    for (const [index, result] of reply.results.entries()) {
      const message = messages[index]!;
      const isRefused = typeof result !== 'number';
      const bytes = isRefused ? encode(this.#refusal(result), message) : reply.bytes.subarray(start, (start = result));
      this.#peer.onBatch(isRefused, message.bytes.length, bytes.length);
      this.#answer(message, bytes);
    }
    this.advance();
  }

  #refusal(problem: Problem): ChannelReply {
    return { problem: problemDocument(problem, this.#scope.requestId) };
  }

  #answer(message: Message, reply: Uint8Array): void {
    this.#countMessage(message, -1);
    this.#memory.heldBytes += reply.length;
    message.budget?.release();
    // PERF: otherwise the main thread spends half its time collecting large messages.
    if (message.bytes.length > UNCOUNTED_CHANNEL_BYTES) freeBytes(message.bytes);
    message.bytes = NO_BYTES;
    message.reply = reply;
  }

  #countMessage({ bytes, budget }: Message, by: 1 | -1): void {
    this.#memory.messageCount += by;
    this.#memory.messageBytes += by * bytes.length;
    if (budget !== undefined) this.#memory.reservedBytes += by * bytes.length;
  }

  #sendReplies(): void {
    const messages = this.#messages;
    let count = 0;
    while (messages[count]?.reply !== undefined) count += 1;
    if (count === 0) return;
    this.#orderedCount -= count;
    const replies = messages.splice(0, count).map(({ reply, isMsgpack, replaced }) => {
      if (replaced !== undefined) for (const list of replaced) list.status = LIST_REPLACED;
      this.#memory.heldBytes -= reply!.length;
      return { bytes: reply!, isMsgpack };
    });
    this.#peer.send(replies);
  }

  #release(): void {
    for (const { budget, replaced = [] } of this.#messages.splice(0)) {
      budget?.release();
      for (const list of replaced) list.status = LIST_CLOSED;
    }
    this.#filters.close();
    this.#memory.release();
  }
}

/** Plans the sparse scan that each batch runs as. It has no filters yet, and no budget can stop it. */
function planChannel({ place, requestId, options, registry }: ChannelScope): ScanSpec {
  const spec = planScan(
    { place, filters: [], sparse: true, reply: 'offsets' },
    { partition: planSegments([{ records: [] }]), requestId, caps: options.caps },
  );
  const all = Number.MAX_SAFE_INTEGER;
  const unlimited = { count: all, max_reply_bytes: all, max_examined: all, max_examined_bytes: all, pages: 0 };
  return { ...spec, registry: registry.name, budgets: { ...spec.budgets, ...unlimited } };
}

function encode(reply: ChannelReply, { isMsgpack }: Message): Buffer {
  return isMsgpack ? Buffer.from(packed(reply)) : Buffer.from(JSON.stringify(reply));
}
