/** Runs real Kafka consumers of several libraries behind one interface. Each library has one long-lived process. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { endingWithUs } from '../installed.js';
import { spawnJavaProgram } from '../kafka/java.js';
import { KAFKA_VERSION, type KafkaVersion, kafkaJars } from '../kafka/kafka-broker.js';
import { confluentFolder, GO_PROGRAM, OLDER_GO_PROGRAM, STREAMS_FOLDER } from './libraries.js';
import type { Command, ConsumedRecord, ConsumerOptions, Line, Report } from './protocol.js';

export const LIBRARIES = ['java', 'librdkafka', 'kafkajs', 'platformatic'] as const;
/** Their driver only runs members of groups, and reports a record's place and value. */
const GO_LIBRARIES = ['franz-go', 'sarama', 'older-sarama', 'kafka-go'] as const;
/** The driver for Kafka Streams does as little as that for Go. */
export type Library = (typeof LIBRARIES | typeof GO_LIBRARIES)[number] | 'streams';

export interface Consumer {
  /** Everything that the application has received, in order. */
  readonly records: ConsumedRecord[];
  readonly errors: string[];
  assigned: readonly number[];
  /** Says what it has done so far, for the message of a failure. */
  describe(): string;
  seek(partition: number, offset: number): void;
  /** Commits and leaves the group. A second call does nothing. */
  close(): Promise<void>;
}

const DEFAULTS = {
  protocol: 'classic',
  start: 'earliest',
  commits: 'position',
  isolation: 'read_uncommitted',
  partitionBytesMax: 1024 * 1024,
  retries: 200,
  metadataMs: 300_000,
  waitMs: 300,
  commitMs: 300,
  heartbeatMs: 500,
  // Long enough for a busy machine. After a crash, kafkajs waits this long for its former self to leave the group.
  sessionMs: 15_000,
} as const;

const NOTES_SHOWN = 10;
/** Enough for a stack trace. */
const STDERR_CHARACTERS_SHOWN = 4000;

export class Driver {
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown>;
  /** By the consumer's id. */
  readonly #receivers: ((report: Report) => void)[] = [];
  /** Set once the process has ended. */
  #exitMessage: string | undefined;

  /** `version` is that of the Java client. */
  constructor(library: Library, version: KafkaVersion = KAFKA_VERSION) {
    this.#process = spawnDriver(library, version);
    let stderr = '';
    this.#process.stderr!.setEncoding('utf8').on('data', (text: string) => {
      process.stderr.write(text);
      stderr = (stderr + text).slice(-STDERR_CHARACTERS_SHOWN);
    });
    this.#ended = once(this.#process, 'close').then(([code, signal]) => {
      this.#exitMessage = `The ${library} driver ended with ${code ?? signal}\n${stderr}`.trimEnd();
      for (const receive of this.#receivers) receive({ error: this.#exitMessage });
    });
    createInterface({ input: this.#process.stdout! }).on('line', (line) => {
      const report = JSON.parse(line) as Line<Report>;
      this.#receivers[report.id]!(report);
    });
  }

  /** Lets other processes go first. Call it at once, because only threads that start later inherit that. */
  lowerPriority(): this {
    setPriority(this.#process.pid!, constants.priority.PRIORITY_BELOW_NORMAL);
    return this;
  }

  open(options: ConsumerOptions): Consumer {
    if (this.#exitMessage !== undefined) throw new Error(this.#exitMessage);
    const id = this.#receivers.length;
    const send = (command: Command): void => void this.#process.stdin!.write(`${JSON.stringify({ id, ...command })}\n`);
    const notes = new Notes();
    let closing: Promise<unknown> | undefined;
    const closed = new Promise<void>((resolve) => {
      this.#receivers.push((report) => {
        if ('record' in report) consumer.records.push(report.record);
        else if ('assigned' in report) consumer.assigned = report.assigned;
        else if ('error' in report) consumer.errors.push(report.error);
        else if ('note' in report) notes.add(report.note);
        else resolve();
      });
    });
    const consumer: Consumer = {
      records: [],
      errors: [],
      assigned: [],
      describe: () => {
        const { records, assigned, errors } = consumer;
        const state = `${options.clientId} has ${records.length} records and the partitions [${assigned.join()}]`;
        return [state, ...errors, ...notes.lines()].join('\n  ');
      },
      seek: (partition, offset) => send({ do: 'seek', partition, offset }),
      close: async () => {
        if (closing === undefined) send({ do: 'close' });
        await (closing ??= Promise.race([closed, this.#ended]));
      },
    };
    send({ do: 'open', ...DEFAULTS, ...options });
    return consumer;
  }

  async stop(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#ended;
  }
}

/** Counts a consumer's notes. The time of the last one tells a loop that still runs from one that has stopped. */
class Notes {
  readonly #seen = new Map<string, { count: number; atMs: number }>();

  add(note: string): void {
    this.#seen.set(note, { count: (this.#seen.get(note)?.count ?? 0) + 1, atMs: performance.now() });
  }

  lines(): string[] {
    return [...this.#seen]
      .sort(([, a], [, b]) => a.atMs - b.atMs)
      .slice(-NOTES_SHOWN)
      .map(([note, { count, atMs }]) => `${count}x, last ${Math.round(performance.now() - atMs)} ms ago: ${note}`);
  }
}

function spawnDriver(library: Library, version: KafkaVersion): ChildProcess {
  const folder = 'test/support/consumers';
  if (library === 'java') return spawnJavaProgram(kafkaJars(version), `${folder}/JavaDriver.java`);
  if (library === 'streams') return spawnJavaProgram(STREAMS_FOLDER, `${folder}/StreamsDriver.java`);
  if (library === 'librdkafka') {
    const env = { ...process.env, PYTHONPATH: confluentFolder() };
    return spawn(...endingWithUs('KILL', 'python3', [`${folder}/librdkafka_driver.py`]), { env });
  }
  if (library === 'older-sarama') return spawn(...endingWithUs('KILL', OLDER_GO_PROGRAM, ['driver', 'sarama']));
  if (GO_LIBRARIES.some((name) => name === library))
    return spawn(...endingWithUs('KILL', GO_PROGRAM, ['driver', library]));
  return spawn(...endingWithUs('KILL', process.execPath, [`dist/${folder}/node-driver.js`, library]));
}
