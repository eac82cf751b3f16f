/**
 * Runs one client as a user's program would: in its own process, and with the library's defaults.
 *
 * A program in `programs/` takes ADDRESS TOPICS GROUP [NAME=VALUE …], with commas between topics. It reads from the
 * beginning, prints "TOPIC PARTITION OFFSET VALUE" for each record, and closes its consumer on SIGTERM. Anything else
 * that it prints is an error, from the program or from the library's log. A plain consumer of a group also takes
 * `auto.offset.reset=latest`, whatever its library calls that.
 *
 * With READER_MECHANISM in its environment, it logs in as READER_USER with READER_SECRET. With READER_CA, it uses TLS.
 * READER_OFFSET says that GROUP has committed this offset in each partition. Programs that join no group then start there.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect } from 'vitest';
import type { ConsumedRecord } from '../../support/consumers/protocol.js';
import { endingWithUs } from '../../support/installed.js';
import { eventually } from '../proxy/scene.js';
import type { Client, Mechanism } from './clients.js';

const RECORD = /^\S+ \d+ \d+ /;
/** kafka-go allows a reply one second more than its wait, and kafkajs a connection. A busy machine can take longer. */
const STALL = /i\/o timeout|Connection timeout/;
/** Java says so when it takes options from its environment. */
const JAVA_NOTE = /Picked up \w+_OPTIONS/;
const RESTORED = /^restored (\d+) (\d+)$/;

export interface Login {
  readonly mechanism: Mechanism;
  readonly user: string;
  /** A password, or a token without a signature. Java and librdkafka make such a token themselves. */
  readonly secret: string;
}

export interface Access {
  readonly login?: Login;
  /** The PEM file that checks the server's certificate. Only for Java, librdkafka and franz-go. */
  readonly ca?: string;
  /** More variables for the program's environment. */
  readonly env?: Readonly<Record<string, string>>;
}

export class Reader {
  readonly errors: string[] = [];
  /** Only for Streams: the entries in each partition's store when its task started. */
  readonly restored: Record<number, number> = {};
  readonly #lines: string[] = [];
  readonly #process: ChildProcess;
  readonly #ended: Promise<void>;
  #hasEnded = false;

  constructor(client: Client, address: string, topics: string, group: string, access: Access = {}) {
    const scratch = mkdtempSync(join(tmpdir(), 'winnow-reader-'));
    const [program, ...parameters] = [...client.command(scratch), address, topics, group, ...(client.settings ?? [])];
    this.#process = spawn(...endingWithUs('KILL', program!, parameters), {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: environmentOf(access),
    });
    createInterface({ input: this.#process.stderr! }).on('line', (line) => this.#report(line));
    createInterface({ input: this.#process.stdout! }).on('line', (line) => {
      const restored = RESTORED.exec(line);
      if (restored !== null) this.restored[Number(restored[1])] = Number(restored[2]);
      else if (RECORD.test(line)) this.#lines.push(line);
      else this.#report(line);
    });
    this.#ended = once(this.#process, 'close').then(() => {
      this.#hasEnded = true;
      rmSync(scratch, { recursive: true });
    });
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Sorted by topic and partition. Records keep their order within a partition, so a wrong order shows. */
  get lines(): string[] {
    return byPartition(this.#lines);
  }

  /** Waits until it has printed as many records as `lines`, and expects exactly those and no error. */
  async expectLines(lines: readonly string[]): Promise<void> {
    await eventually(() => {
      if (this.errors.length === 0 && !this.#hasEnded) expect(this.#lines.length).toBeGreaterThanOrEqual(lines.length);
    });
    expect(this.errors).toEqual([]);
    expect(this.lines).toEqual(byPartition(lines));
  }

  /** A second call does nothing. */
  stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    this.#process.kill(signal);
    return this.#ended;
  }

  #report(line: string): void {
    if (!STALL.test(line) && !JAVA_NOTE.test(line)) this.errors.push(line);
  }
}

/** Returns what a reader of `topic` prints for these records. */
export function linesOf(
  topic: string,
  records: readonly Pick<ConsumedRecord, 'partition' | 'offset' | 'value'>[],
): string[] {
  return records.map(({ partition, offset, value }) => `${topic} ${partition} ${offset} ${value}`);
}

function environmentOf({ login, ca, env }: Access): NodeJS.ProcessEnv {
  return {
    ...process.env,
    READER_MECHANISM: login?.mechanism,
    READER_USER: login?.user,
    READER_SECRET: login?.secret,
    READER_CA: ca,
    ...env,
  };
}

function byPartition(lines: readonly string[]): string[] {
  const placeOf = (line: string): string => line.split(' ', 2).join(' ');
  return lines.toSorted((a, b) => Number(placeOf(a) > placeOf(b)) - Number(placeOf(a) < placeOf(b)));
}
