/**
 * Writes the listener's notes to the catalog. While that is away, they wait in memory, and are written in their order.
 *
 * Invariant: a resume offset is never guessed. Only the catalog knows which groups are jobs that need the true end.
 */
import type { GroupStarts, NotedClient, StartNote } from '../../catalog/groups/start-note.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import {
  UNWRITTEN_NOTES_AWAITED_MS,
  UNWRITTEN_NOTES_MAX,
  UNWRITTEN_NOTES_PAUSE_MS,
} from '../../core/limits/start-limits.js';
import { CATALOG_AWAY, type CatalogGrace } from '../../run/groups/catalog-grace.js';
import type { Policies } from '../../run/groups/policies.js';
import { ifTold } from '../../source/remote/retries.js';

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

const AWAY = new Refusal(CATALOG_AWAY);

export class StartNotes {
  readonly #options: StartNotesOptions;
  readonly #unwritten: NoteWrite<unknown>[] = [];
  #size = 0;
  #catchingUp: Promise<void> | undefined;
  #retries: NodeJS.Timeout | undefined;

  constructor(options: StartNotesOptions) {
    this.#options = options;
  }

  /** Returns undefined if the write has to wait. It is dropped if too many do. */
  async write<Result>(write: NoteWrite<Result>): Promise<Result | undefined> {
    const result = this.#unwritten.length > 0 ? AWAY : await this.#use(write.run);
    if (!(result instanceof Refusal)) return result;
    if (this.#size + write.size > UNWRITTEN_NOTES_MAX) return undefined;
    this.#unwritten.push(write);
    this.#size += write.size;
    this.#retries ??= setInterval(() => this.#catchUp().catch(this.#options.onFault), UNWRITTEN_NOTES_PAUSE_MS).unref();
    return undefined;
  }

  /** Returns undefined if they can't be known now, so that the client must ask again. */
  async resumeOffsets(client: NotedClient, topics: readonly string[]): Promise<readonly StartNote[] | undefined> {
    if (this.#unwritten.some((write) => write.client.client === client.client))
      await ifTold(AbortSignal.timeout(UNWRITTEN_NOTES_AWAITED_MS), () => this.#catchUp());
    const notes = await this.#use((starts) => starts.resumeOffsets(client, topics));
    if (!(notes instanceof Refusal)) return notes;
    return this.#options.grace?.isServing === true ? [] : undefined;
  }

  close(): void {
    clearInterval(this.#retries);
  }

  /** Doesn't wait for the timeout of a catalog that is known to be away. */
  async #use<Result>(run: NoteWrite<Result>['run']): Promise<Result | Refusal> {
    const { policies, grace } = this.#options;
    return grace?.isServing === true ? AWAY : policies.withStarts(run).catch(asRefusal);
  }

  #catchUp(): Promise<void> {
    return (this.#catchingUp ??= this.#writeUnwritten().finally(() => (this.#catchingUp = undefined)));
  }

  async #writeUnwritten(): Promise<void> {
    while (this.#unwritten.length > 0) {
      if ((await this.#use(this.#unwritten[0]!.run)) instanceof Refusal) return;
      this.#size -= this.#unwritten.shift()!.size;
    }
    clearInterval(this.#retries);
    this.#retries = undefined;
  }
}
