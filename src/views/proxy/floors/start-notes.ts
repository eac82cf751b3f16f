/**
 * Writes *notes*, which record where and how consumer groups start, to the catalog. While the catalog is unreachable,
 * the writes are queued in memory, and are later made in order.
 *
 * Invariant: a resume offset (told to a client in place of the log's end) is never guessed. Only the catalog knows
 * which groups are batch jobs that need the true end.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { GroupStarts, NotedClient, StartNote } from '../../../server/catalog/groups/start-note.js';
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import {
  NOTE_STEPS_AT_ONCE,
  UNWRITTEN_NOTES_AWAITED_MS,
  UNWRITTEN_NOTES_MAX,
  UNWRITTEN_NOTES_PAUSE_MS,
} from '../../../core/limits/start-limits.js';
import { CATALOG_AWAY, type CatalogGrace } from '../../../server/run/groups/catalog-grace.js';
import type { Policies } from '../../../server/run/groups/policies.js';
import { tryRequest } from '../../../connectors/remote/retries.js';

export interface StartNotesOptions {
  readonly policies: Pick<Policies, 'withStarts'>;
  readonly grace?: Pick<CatalogGrace, 'isServing'> | undefined;
  onFault(fault: unknown): void;
}

export interface NoteWrite<Result> {
  readonly client: NotedClient;
  /** How many partitions it is about. */
  readonly size: number;
  run(starts: GroupStarts): Promise<Result>;
}

export const NOT_STORED: unique symbol = Symbol('not stored');

const AWAY = new Refusal(CATALOG_AWAY);

export class StartNotes {
  readonly #options: StartNotesOptions;
  readonly #unwritten: NoteWrite<unknown>[] = [];
  #size = 0;
  /** True while the queue is being written. New writes then wait instead of queueing, or it might never empty. */
  #isBack = false;
  #catchingUp: Promise<void> | undefined;
  #retries: NodeJS.Timeout | undefined;

  constructor(options: StartNotesOptions) {
    this.#options = options;
  }

  get hasUnwritten(): boolean {
    return this.#unwritten.length > 0;
  }

  /** Returns undefined if the write was queued instead, or was dropped because the queue is full. */
  async write<Result>(write: NoteWrite<Result>): Promise<Result | undefined> {
    const result = await this.#tryNow(write);
    return result instanceof Refusal ? this.#keep(write) : result;
  }

  /**
   * Writes a note without which the client could skip matches. Retries until `late` aborts, then returns `NOT_STORED`,
   * and the client must ask again. Queues the note like {@link write} instead if `isNeeded` returns false, or if
   * `hasGrace` is set and the `catalog.grace` period is running.
   */
  async insist<Result>(
    write: NoteWrite<Result>,
    late: AbortSignal,
    isNeeded: (starts: GroupStarts) => Promise<boolean>,
    hasGrace = true,
  ): Promise<Result | undefined | typeof NOT_STORED> {
    do {
      const tried = await tryRequest(late, async () => {
        if (this.#unwritten.length > 0) await this.#catchUp();
        return { result: await this.#tryNow(write) };
      });
      if (tried !== undefined && !(tried.result instanceof Refusal)) return tried.result;
      const goesOn = hasGrace && this.#options.grace?.isServing === true;
      if (goesOn || (await this.read(isNeeded)) === false) return this.#keep(write);
    } while (await pause(UNWRITTEN_NOTES_PAUSE_MS, true, { signal: late, ref: false }).catch(() => false));
    return NOT_STORED;
  }

  /** Returns undefined unless the catalog answers soon. */
  async read<Result>(run: NoteWrite<Result>['run']): Promise<Result | undefined> {
    const result = await tryRequest(AbortSignal.timeout(UNWRITTEN_NOTES_AWAITED_MS), () => this.#use(run));
    return result instanceof Refusal ? undefined : result;
  }

  /** Returns undefined if the catalog is unreachable (outside `catalog.grace`). The client must then ask again. */
  async resumeOffsets(client: NotedClient, topics: readonly string[]): Promise<readonly StartNote[] | undefined> {
    if (this.#unwritten.some((write) => write.client.client === client.client))
      await tryRequest(AbortSignal.timeout(UNWRITTEN_NOTES_AWAITED_MS), () => this.#catchUp());
    const notes = await this.#use((starts) => starts.resumeOffsets(client, topics));
    if (!(notes instanceof Refusal)) return notes;
    return this.#options.grace?.isServing === true ? [] : undefined;
  }

  close(): void {
    clearInterval(this.#retries);
  }

  async #tryNow<Result>({ run }: NoteWrite<Result>): Promise<Result | Refusal> {
    if (this.#isBack) await this.#catchingUp;
    return this.#unwritten.length > 0 ? AWAY : this.#use(run);
  }

  #keep(write: NoteWrite<unknown>): undefined {
    if (this.#size + write.size > UNWRITTEN_NOTES_MAX) return;
    this.#unwritten.push(write);
    this.#size += write.size;
    this.#retries ??= setInterval(() => this.#catchUp().catch(this.#options.onFault), UNWRITTEN_NOTES_PAUSE_MS).unref();
  }

  /** Doesn't wait for the timeout of a catalog that is known to be away. */
  async #use<Result>(run: NoteWrite<Result>['run']): Promise<Result | Refusal> {
    const { policies, grace } = this.#options;
    return grace?.isServing === true ? AWAY : policies.withStarts(run).catch(asRefusal);
  }

  #catchUp(): Promise<void> {
    return (this.#catchingUp ??= this.#writeUnwritten().finally(() => {
      this.#catchingUp = undefined;
      this.#isBack = false;
    }));
  }

  async #writeUnwritten(): Promise<void> {
    while (this.#unwritten.length > 0) {
      const some = this.#unwritten.slice(0, NOTE_STEPS_AT_ONCE);
      if ((await this.#use((starts) => Promise.all(some.map(({ run }) => run(starts))))) instanceof Refusal) return;
      this.#isBack = true;
      for (const { size } of this.#unwritten.splice(0, some.length)) this.#size -= size;
    }
    clearInterval(this.#retries);
    this.#retries = undefined;
  }
}
