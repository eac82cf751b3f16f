/** Runs `kafka-consumer-groups` and Java's `Admin` in one JVM, because starting one for each command takes seconds. */
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { spawnJavaProgram } from '../../support/kafka/java.js';
import { KAFKA_TOOLS } from '../../support/kafka/kafka-broker-tools.js';

/** The tool prints most failures, and then exits with 0. */
const FAILURE = /Error|Exception/;

/** Each method returns what was printed, and throws if that names a failure. Call one at a time. */
export class GroupTools {
  readonly #process = spawnJavaProgram(KAFKA_TOOLS.folder, join(import.meta.dirname, 'GroupTools.java'));
  readonly #ended = once(this.#process, 'exit');
  readonly #replies = createInterface({ input: this.#process.stdout! })[Symbol.asyncIterator]();

  /** `options` are split at spaces, and `more` are not. */
  run(address: string, options: string, ...more: string[]): Promise<string> {
    return this.#ask(['kafka-consumer-groups', '--bootstrap-server', address, ...options.split(' '), ...more]);
  }

  copyWithAdmin(address: string, fromGroup: string, toGroup: string): Promise<string> {
    return this.#ask(['admin-copy', address, fromGroup, toGroup]);
  }

  async stop(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#ended;
  }

  async #ask(words: readonly string[]): Promise<string> {
    this.#process.stdin!.write(`${JSON.stringify(words)}\n`);
    const reply = await this.#replies.next();
    if (reply.done === true) throw new Error(`Java ended during: ${words.join(' ')}`);
    const printed = JSON.parse(reply.value) as string;
    if (FAILURE.test(printed)) throw new Error(`${words.join(' ')}\n${printed}`);
    return printed;
  }
}
