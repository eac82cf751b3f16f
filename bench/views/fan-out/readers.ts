/** Starts readers of three kinds. Each reads all partitions of one topic without a group, and writes receipts. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { endingWithUs } from '../../../test/support/installed.js';
import type { JavaConsumer } from '../../support/java-consumer.js';
import { protocolOf, TOPIC } from '../../../test/support/kafka/guarded-broker.js';
import type { Receipts } from './receipts.js';
import type { Wish } from './workload.js';

export interface ReadPlan {
  /** Where the reader with that number connects. */
  addressOf(reader: number): string;
  /** True if the readers get the whole topic from the broker. Otherwise each reads the view that is named like its wish. */
  readonly isDirect: boolean;
  /** Set if each reads a derived topic, whose name is this and then that of its wish. */
  readonly topicPrefix?: string;
  /** With TLS: the file of the certificate that they trust. */
  readonly ca: string | undefined;
  /** Who the readers log in as, by SASL PLAIN. It is also the password. */
  readonly user: string | undefined;
  readonly wishes: readonly Wish[];
  /** The number in the receipts of the first wish's reader. */
  readonly firstReader: number;
  readonly partitions: number;
  /** The time from one reader's start to the next. */
  readonly arrivalMs: number;
  readonly fromOffset: number;
  readonly receipts: Receipts;
}

export interface Readers {
  readonly pids: readonly number[];
  /** Java returns how many milliseconds each poll took that had records. */
  stop(): Promise<number[]>;
}

/** One process for each reader. `kcat` can't filter, so reading directly it discards everything and writes no receipts. */
export function startKcats(plan: ReadPlan): Readers {
  const { addressOf, isDirect, user, ca, wishes, firstReader, fromOffset, receipts } = plan;
  const security = [
    `security.protocol=${protocolOf(user !== undefined, ca !== undefined)}`,
    ...(user === undefined ? [] : ['sasl.mechanism=PLAIN', `sasl.username=${user}`, `sasl.password=${user}`]),
    ...(ca === undefined ? [] : [`ssl.ca.location=${ca}`]),
  ].flatMap((setting) => ['-X', setting]);
  return readersOf(
    wishes.map(({ name }, index) => {
      const topic = isDirect ? ['-t', TOPIC, '-f', ''] : ['-t', name, '-f', `${firstReader + index} %p %o %S\n`];
      const address = addressOf(firstReader + index);
      // With its own -u, kcat writes each field separately, and the lines of several would mix.
      const kcat = ['-oL', 'kcat', '-C', '-q', '-b', address, ...security, '-o', String(fromOffset), ...topic];
      return start('stdbuf', kcat, receipts);
    }),
  );
}

/** One process for all readers, each with its own connection. */
export function startNodeReaders(plan: ReadPlan): Readers {
  const program = fileURLToPath(new URL('node-readers.js', import.meta.url));
  const parameters = [program, ...wordsOf(plan), String(plan.arrivalMs), ...plan.wishes.map(({ name }) => name)];
  return readersOf([start(process.execPath, parameters, plan.receipts)]);
}

/** One thread for each reader, in a process that outlives them, so that its code stays compiled. */
export async function startJavaReaders(java: JavaConsumer, plan: ReadPlan): Promise<Readers> {
  await java.ask(['start', plan.receipts.path, ...wordsOf(plan), ...plan.wishes.map(({ name }) => name)].join(' '));
  return { pids: [java.pid], stop: async () => JSON.parse(await java.ask('stop')) as number[] };
}

/** `ADDRESS,... BASE|PREFIX* PARTITIONS OFFSET USER|- CA|- length|checksum`. The `*` stands for a wish's name. */
function wordsOf(plan: ReadPlan): string[] {
  const { addressOf, isDirect, topicPrefix = '', user = '-', ca = '-', wishes, partitions, fromOffset } = plan;
  const addresses = wishes.map((_, reader) => addressOf(reader)).join(',');
  const mark = plan.receipts.hasChecksums ? 'checksum' : 'length';
  return [addresses, isDirect ? TOPIC : `${topicPrefix}*`, String(partitions), String(fromOffset), user, ca, mark];
}

function start(command: string, parameters: string[], receipts: Receipts): ChildProcess {
  return spawn(...endingWithUs('KILL', command, parameters), { stdio: ['ignore', receipts.file, 'inherit'] });
}

function readersOf(children: readonly ChildProcess[]): Readers {
  const exits = children.map((child) => once(child, 'exit'));
  return {
    pids: children.map(({ pid }) => pid!),
    async stop() {
      for (const child of children) child.kill('SIGKILL');
      await Promise.all(exits);
      return [];
    },
  };
}
