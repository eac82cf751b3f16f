/**
 * Runs one of the clients in a process of its own, and collects what it reports.
 *
 * The rules for a driver program:
 * - It takes a `Task` as JSON in its only argument, and prints each `Event` at once as a line of JSON, and nothing else.
 * - It goes on by itself after a change of the group's policy. Options that the task doesn't name keep their defaults.
 * - After it has reported a record, it keeps that in hand until a line arrives on its standard input. Heartbeats,
 *   signals and the poll limit go on meanwhile.
 * - A consumer reports each error that stops a partition. A reader reports each error of a read or an acknowledgment.
 *   Both then go on. Of the errors that the client retries, they report `revision_disabled`.
 * - On SIGTERM it tells the client to stop, and then reports the signal. It still waits for the line of a record in
 *   hand, which counts as handled. Then it closes the client and exits with 0.
 * - An admin reads no records. It makes the `Call` on each line of its input, and reports the result or the error.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface, type Interface } from 'node:readline';
import { pythonEnvironment } from '../../../setup/python-tools.js';
import { buildExample } from '../../../setup/rust-tools.js';
import { endingWithUs } from '../../../support/installed.js';

/** Asks a program to read or manage the group `STREAM/TOPIC/g` from the broker `main`. */
export interface Task {
  readonly address: string;
  readonly stream: string;
  readonly topic: string;
  /** A consumer joins as a member. A reader acknowledges each record but `ajar`. */
  readonly role: 'consumer' | 'reader' | 'admin';
  /** What a reader reads. Without them, it joins as a member. */
  readonly partitions?: readonly number[];
  readonly leaseMs: number;
  /** A consumer's poll limit, if it has one. */
  readonly maxPollIntervalMs?: number;
}

/** A call on the group's filter. Its result is null, unless one is named here. */
export type Call =
  /** Gives the group's id. All other calls name the group by that id. */
  | readonly ['create', cel: string, operationId: string]
  /** Gives the new revision's number. */
  | readonly ['revise', expectedRevision: number, cel: string]
  /** Gives their numbers, newest first. */
  | readonly ['revisions']
  | readonly ['pause' | 'resume', revision: number]
  | readonly ['release' | 'delete'];

export type Event =
  | readonly ['results', result: number | readonly number[] | null]
  /** The member `name` of a record's JSON payload. For a record with a key, `PARTITION@OFFSET` instead. */
  | readonly ['records', name: string]
  | readonly ['changes', kind: 'changed' | 'released']
  | readonly ['errors', code: string]
  | readonly ['signals', name: 'SIGTERM']
  /** Offsets that retention deleted before they were read. */
  | readonly ['skipped', count: number]
  /** The member has left at its poll limit. */
  | readonly ['given_up', partitions: readonly number[]];

const FOLDER = 'test/integration/client/scenarios';
/** The command that starts each client's driver program, from the repository's root. */
const PROGRAMS = {
  TypeScript: [process.execPath, `dist/${FOLDER}/typescript-driver.js`],
  Python: ['python3', `${FOLDER}/python_driver.py`],
  Rust: [await buildExample('scenario_driver')],
} as const;

export type Client = keyof typeof PROGRAMS;
export const CLIENTS = Object.keys(PROGRAMS) as Client[];

export class Driver {
  readonly events: Event[] = [];
  private readonly child: ChildProcessWithoutNullStreams;
  private readonly lines: Interface;
  private readonly ended: Promise<unknown>;
  private stderr = '';
  private heldAt: string | undefined;

  /** The program keeps the record `heldAt` in hand until {@link resume}. */
  constructor(client: Client, task: Task, heldAt?: string) {
    const [program, ...words] = PROGRAMS[client];
    this.heldAt = heldAt;
    this.child = spawn(...endingWithUs('KILL', program, [...words, JSON.stringify(task)]), {
      env: pythonEnvironment(),
    });
    this.ended = once(this.child, 'close');
    this.child.stderr.on('data', (text: Buffer) => (this.stderr += String(text)));
    this.child.stdin.on('error', ({ message }) => (this.stderr += message));
    this.lines = createInterface(this.child.stdout).on('line', (line) => {
      const event = JSON.parse(line) as Event;
      this.events.push(event);
      if (event[0] === 'records' && event[1] !== this.heldAt) this.child.stdin.write('\n');
    });
  }

  /** Returns the values of one kind of event, in order. Throws if the program has failed. */
  seen(kind: Event[0]): Event[1][] {
    if (this.child.exitCode) throw this.failure();
    return this.events.filter((event) => event[0] === kind).map(([, value]) => value);
  }

  /** Finishes the record in hand, and goes on until the record `heldAt`. */
  resume(heldAt?: string): void {
    this.heldAt = heldAt;
    this.child.stdin.write('\n');
  }

  /** Has an admin make a call, and returns its result or the code of its error. */
  async call(...call: Call): Promise<Event[1]> {
    this.child.stdin.write(`${JSON.stringify(call)}\n`);
    await Promise.race([once(this.lines, 'line'), this.ended.then(() => Promise.reject(this.failure()))]);
    return this.events.at(-1)![1];
  }

  async stop(): Promise<void> {
    this.child.kill('SIGTERM');
    await this.ended;
    if (this.child.exitCode !== 0) throw this.failure();
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL');
    await this.ended;
  }

  private failure(): Error {
    return new Error(`The driver ended with ${this.child.exitCode ?? this.child.signalCode}: ${this.stderr}`);
  }
}
