/**
 * Makes the commits that Fetches wait for, and ends those waits (`start-rules.ts`). A Fetch and its group's connection
 * may be on different replicas, so both sides poll the catalog. A replica polls at once after its own changes.
 */
import { randomUUID } from 'node:crypto';
import type { NoteStep } from '../../../server/catalog/groups/group-starts.js';
import { ownerOf, type StartNote } from '../../../server/catalog/groups/start-note.js';
import type { CommitOutcome } from '../../../server/catalog/groups/start-rules.js';
import { noteOutcomes, takeDueCommits } from '../../../server/catalog/groups/start-steps.js';
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { Refusal } from '../../../core/error-codes.js';
import { COMMIT_DUE_MS, COMMIT_SENT_MS_MAX, POLL_BUSY_MS, POLL_IDLE_MS } from '../../../core/limits/start-limits.js';
import type { SendRequest } from '../../../connectors/kafka/client/requests.js';
import type { TopicAdmin } from '../../topics/topic-admin.js';
import { planCommits, writeCommits } from './group-commits.js';
import { type Member, nonMemberOf } from './membership.js';

/** What the background work needs of `group-keeper.ts`. */
interface Keeper {
  readonly options: { readonly admin: Pick<TopicAdmin, 'offsetsOf'>; readonly onFault: (fault: unknown) => void };
  run<Result>(step: NoteStep<Result>): Promise<Result | undefined>;
  noteOutcome(note: StartNote, outcome: CommitOutcome): void;
}

/** A client's connection to a coordinator. */
export interface GroupConnection {
  memberOf(group: string): Member | undefined;
  /** True if the client has itself committed the offset of the note's first commit, which is then no longer Winnow's. */
  hasCommitted(note: StartNote): boolean;
  /** Runs `work` between two of the client's requests, so that none of the client's commits can come in between. */
  borrow<Result>(work: (send: SendRequest) => Promise<Result>): Promise<Result>;
}

interface Wait {
  readonly keys: readonly string[];
  end(): void;
}

export class DueCommits {
  readonly #keeper: Keeper;
  /** The connections that notes name, by id. */
  readonly #connections = new Map<string, GroupConnection>();
  readonly #waits = new Set<Wait>();
  #busyUntilMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #state: 'idle' | 'polling' | 'polling again' | 'closed' = 'idle';

  constructor(keeper: Keeper) {
    this.#keeper = keeper;
  }

  /** Call it before a note names the connection. The client's first Fetch usually follows soon. */
  add(id: string, connection: GroupConnection): void {
    // Polling stops while there is no connection.
    const wasBusy = this.#connections.size > 0 && PROCESS_CLOCK.nowMs() < this.#busyUntilMs;
    this.#connections.set(id, connection);
    this.#busyUntilMs = PROCESS_CLOCK.nowMs() + COMMIT_DUE_MS;
    if (!wasBusy && this.#state === 'idle') this.#schedule();
  }

  remove(id: string): void {
    this.#connections.delete(id);
  }

  /** Resolves once none of these notes is due any more. */
  wait(keys: readonly string[]): Promise<void> {
    const { promise, resolve: end } = Promise.withResolvers<void>();
    this.#waits.add({ keys, end });
    this.#poll();
    return promise;
  }

  close(): void {
    this.#state = 'closed';
    clearTimeout(this.#timer);
  }

  #poll(): void {
    if (this.#state === 'polling') this.#state = 'polling again';
    if (this.#state !== 'idle') return;
    this.#state = 'polling';
    clearTimeout(this.#timer);
    void this.#take()
      .catch(this.#keeper.options.onFault)
      .then(() => {
        if (this.#state === 'closed') return;
        const isRepeated = this.#state === 'polling again';
        this.#state = 'idle';
        if (isRepeated) this.#poll();
        else this.#schedule();
      });
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    if (this.#waits.size + this.#connections.size === 0) return;
    const isBusy = this.#waits.size > 0 || PROCESS_CLOCK.nowMs() < this.#busyUntilMs;
    this.#timer = setTimeout(() => this.#poll(), isBusy ? POLL_BUSY_MS : POLL_IDLE_MS).unref();
  }

  async #take(): Promise<void> {
    // A wait that begins during this poll may be for a note that the poll doesn't see yet.
    const waits = [...this.#waits];
    const step = takeDueCommits((id) => this.#connections.has(id), randomUUID());
    // The time counts from the step itself, which may have queued behind thousands of others.
    let sendByMs = 0;
    const run: typeof step.run = (table) => {
      sendByMs = PROCESS_CLOCK.nowMs() + COMMIT_SENT_MS_MAX;
      return step.run(table);
    };
    const found = await this.#keeper.run({ ...step, run });
    if (found === undefined) return;
    for (const wait of waits) {
      if (wait.keys.some((key) => found.due.has(key))) continue;
      this.#waits.delete(wait);
      wait.end();
    }
    for (const notes of Map.groupBy(found.taken, (note) => `${ownerOf(note)} ${note.connection}`).values())
      this.#commit(notes, sendByMs).catch(this.#keeper.options.onFault);
  }

  /** All `notes` have the same group and connection. */
  async #commit(notes: readonly StartNote[], sendByMs: number): Promise<void> {
    const { group, connection: id } = notes[0]!;
    const connection = id === undefined ? undefined : this.#connections.get(id);
    const all = (is: 'retry' | 'refused'): CommitOutcome[] => notes.map(() => ({ is }));
    let member: Member | undefined;
    let isSent = false;
    const commit = async (send: SendRequest): Promise<CommitOutcome[]> => {
      const planned = await planCommits(send, notes, (note) => connection?.hasCommitted(note) === true);
      // The partition stops waiting at some point. A commit after that could overwrite one of the program's.
      if (isSent || PROCESS_CLOCK.nowMs() > sendByMs) return all('retry');
      member = connection?.memberOf(group);
      isSent = true;
      return writeCommits(send, member ?? nonMemberOf(group), planned);
    };
    const committing =
      id === undefined ? this.#keeper.options.admin.offsetsOf(group).atCoordinator(commit) : connection?.borrow(commit);
    const outcomes = await (committing ?? Promise.resolve(all('retry'))).catch((thrown: unknown) => {
      if (thrown instanceof Refusal && thrown.problem.retryable === false) return all('refused');
      // A commit without a reply may still be stored, so the partition must wait until the attempt has lapsed.
      return isSent ? undefined : all('retry');
    });
    if (outcomes === undefined) return;
    for (const [at, outcome] of outcomes.entries()) this.#keeper.noteOutcome(notes[at]!, outcome);
    const membership = member && { isMember: true, needsRenewal: member.protocol !== 'classic' };
    const noting = this.#keeper.run(noteOutcomes(notes, outcomes, membership ?? {}));
    this.#poll();
    await noting;
  }
}
