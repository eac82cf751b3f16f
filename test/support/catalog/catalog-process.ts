/**
 * Runs a catalog in a child process that a test can kill with SIGKILL at any time. A new process then opens the same
 * store, and unanswered calls are sent again, as a client would do.
 *
 * Replacement processes start ahead of time, so a kill costs little more than starting Node.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import type { Catalog } from '../../../src/server/catalog/catalog.js';
import type { CatalogLimits } from '../../../src/server/catalog/settings.js';
import { type Problem, Refusal } from '../../../src/core/error-codes.js';

/** What a process is told first. */
export interface Opening {
  /** The path of a SQLite file, or the URL of a PostgreSQL database. */
  readonly place: string;
  readonly limits?: CatalogLimits;
}

export interface Call {
  readonly id: number;
  readonly method: keyof Catalog;
  readonly parameters: readonly unknown[];
}

type Answer = { readonly id: number } & (
  | { readonly value: unknown }
  | { readonly problem: Problem; readonly inner: string }
);

interface Pending {
  readonly call: Omit<Call, 'id'>;
  readonly resolve: (value: unknown) => void;
  readonly reject: (reason: unknown) => void;
}

/** Compiled: `npm test` builds before it runs. */
const CHILD = new URL('../../../dist/test/support/catalog/catalog-child.js', import.meta.url);

/** A start takes a tenth of a second of one processor; with two ahead, tests that kill quickly use a second one. */
const STARTED_AHEAD = 2;

const METHODS = [
  'position',
  'apply',
  'outcome',
  'listFilters',
  'filter',
  'listRevisions',
  'revision',
  'group',
  'views',
  'kafkaTopics',
  'policy',
  'acknowledge',
  'offsets',
  'offset',
  'adoptIdentity',
] as const satisfies readonly (keyof Catalog)[];

export class CatalogProcess {
  /**
   * The catalog, whichever process runs it. A call is sent again to the next process until it is answered; what the
   * catalog refuses is thrown as a `Refusal`.
   */
  readonly catalog: Catalog;
  /** Calls that a kill left without an answer, and that were asked again. */
  asksLost = 0;
  kills = 0;
  readonly #opening: Opening;
  readonly #pending = new Map<number, Pending>();
  #calls = 0;
  #current: ChildProcess;
  readonly #next: ChildProcess[];
  #killing: Promise<void> | undefined;

  constructor(opening: Opening) {
    this.#opening = opening;
    this.#next = Array.from({ length: STARTED_AHEAD }, () => startChild(opening));
    this.#current = this.#open();
    const methods = METHODS.map((method) => [method, (...given: unknown[]) => this.#call(method, given)]);
    this.catalog = { ...Object.fromEntries(methods), close: () => this.close() } as Catalog;
  }

  /** Kills the process as it is; what was not answered goes to the next one. Two at once are one. */
  async kill(): Promise<void> {
    this.#killing ??= this.#replace().finally(() => (this.#killing = undefined));
    await this.#killing;
  }

  async #replace(): Promise<void> {
    const killed = this.#current;
    // Answers that were on their way count as given: the test has to see them.
    const gone = once(killed, 'close');
    killed.kill('SIGKILL');
    await gone;
    this.kills++;
    this.#current = this.#open();
    this.asksLost += this.#pending.size;
    for (const [id, { call }] of this.#pending) this.#current.send({ id, ...call });
  }

  /** Ends all processes. */
  async close(): Promise<void> {
    const all = [this.#current, ...this.#next];
    const gone = all.map((child) => once(child, 'close'));
    for (const child of all) child.kill('SIGKILL');
    await Promise.all(gone);
  }

  #open(): ChildProcess {
    this.#next.push(startChild(this.#opening));
    const child = this.#next.shift()!;
    child.on('message', (answer: Answer) => {
      const asked = this.#pending.get(answer.id);
      this.#pending.delete(answer.id);
      if ('value' in answer) asked?.resolve(answer.value);
      // A fault of the program hides its text from clients, not from tests.
      else asked?.reject(answer.problem.code === 'backend' ? new Error(answer.inner) : new Refusal(answer.problem));
    });
    child.send(this.#opening);
    return child;
  }

  #call(method: keyof Catalog, given: readonly unknown[]): Promise<unknown> {
    const id = ++this.#calls;
    const call = { method, parameters: given.filter((value) => typeof value !== 'function') };
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { call, resolve, reject });
      // Between two processes it waits for the next.
      if (this.#current.connected && !this.#current.killed) this.#current.send({ id, ...call });
    });
  }
}

function startChild({ place }: Opening): ChildProcess {
  // The store's name is enough to load its code.
  const child = fork(CHILD, [place.startsWith('postgres:') ? 'postgres' : 'sqlite'], {
    serialization: 'advanced',
    execArgv: ['--disallow-code-generation-from-strings'],
  });
  // A send that meets a process just killed is sent again to the next one.
  child.on('error', () => undefined);
  return child;
}
