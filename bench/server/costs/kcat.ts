/** kcat as the producer of orders, in batches of 16 kB before compression, and as a consumer with its default settings. */
import { execFile, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { endingWithUs } from '../../../test/support/installed.js';
import { orderAt } from '../../../test/support/datasets/orders.js';
import { keyOf, PRODUCER } from '../../search/topic/stage.js';

export interface Target {
  /** The arguments with which kcat connects. */
  readonly broker: readonly string[];
  readonly topic: string;
  readonly compression: string;
}

export interface Consumer {
  /** Waits until it is at the end of every partition, and those offsets add up to `records`. It stays connected. */
  reaches(records: number): Promise<void>;
  /** Returns all that it has printed. It may be called twice. */
  stop(): Promise<Buffer>;
}

/** A consumer that stalls ends the benchmark. A million records take seconds. */
const CONSUMER_TIMEOUT_MS = 600_000;

/** The orders in `[from, to)`, as the producer reads them. */
export function inputOf(from: number, to: number): string {
  const orders = Array.from({ length: to - from }, (_, at) => orderAt(from + at));
  return orders.map((order) => `${keyOf(order)}${JSON.stringify(order)}\n`).join('');
}

export async function produceFile(target: Target, input: string): Promise<void> {
  await produce(target, ['-l', input]);
}

function produce({ broker, topic, compression }: Target, more: readonly string[]) {
  const settings = [...PRODUCER, `compression.codec=${compression}`].flatMap((setting) => ['-X', setting]);
  return promisify(execFile)('kcat', ['-P', ...broker, '-t', topic, '-K', '\t', ...settings, ...more]);
}

export function startConsumer(parameters: readonly string[], partitions: number): Consumer {
  const child = spawn(...endingWithUs('KILL', 'kcat', ['-C', ...parameters]), { timeout: CONSUMER_TIMEOUT_MS });
  const printed = buffer(child.stdout);
  const notes = createInterface({ input: child.stderr })[Symbol.asyncIterator]();
  const ends = Array<number>(partitions).fill(NaN);
  return {
    async reaches(records) {
      while (ends.reduce((sum, offset) => sum + offset) !== records) {
        const { done, value: note } = await notes.next();
        if (done) throw new Error(`kcat ${parameters.join(' ')} ended before it had read ${records} offsets.`);
        const [, partition, offset] = /^% Reached end of topic \S+ \[(\d+)\] at offset (\d+)/.exec(note) ?? [];
        if (partition === undefined) console.warn(note);
        else ends[Number(partition)] = Number(offset);
      }
    },
    stop() {
      child.kill('SIGTERM');
      return printed;
    },
  };
}
