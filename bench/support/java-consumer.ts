/** Drives `FilteringConsumer.java` or a program like it, for the benchmarks and the demo. */
import { once as event } from 'node:events';
import { createInterface } from 'node:readline';
import { hasJdk, JAVA_VERSION_MIN } from '../../test/support/installed.js';
import { spawnJava } from '../../test/support/kafka/java.js';
import { kafkaJars } from '../../test/support/kafka/kafka-broker.js';
import type { Side } from './harness.js';

const SOURCES = new URL(import.meta.url.endsWith('.ts') ? '..' : '../../../bench/', import.meta.url);

/** What this machine lacks, and how to get it; empty where everything is there. */
export function missingForKafka(): string {
  if (!hasJdk()) return `Java is not installed: a JDK of at least version ${JAVA_VERSION_MIN} is needed`;
  try {
    kafkaJars('4.4.0');
    return '';
  } catch (thrown) {
    return (thrown as Error).message;
  }
}

/** The official consumer in a process of its own, which says how much processor time each command took. */
export class JavaConsumer {
  private readonly process;
  private readonly replies: AsyncIterator<string>;
  private nanoseconds = 0;

  /** `program` is a file in `bench/` that answers each line with a line. */
  constructor(address: string, program = 'support/FilteringConsumer.java', jars = kafkaJars('4.4.0')) {
    // Java takes the last of options that say different things: broker and clients of tests are compiled in a hurry.
    const java = ['-Xmx1g', '-XX:TieredStopAtLevel=4', '-Dorg.slf4j.simpleLogger.defaultLogLevel=error'];
    this.process = spawnJava(jars, [...java, new URL(program, SOURCES).pathname, address]);
    this.process.stderr!.pipe(process.stderr, { end: false });
    this.replies = createInterface({ input: this.process.stdout! })[Symbol.asyncIterator]();
  }

  get pid(): number {
    return this.process.pid!;
  }

  async ask(command: string): Promise<string> {
    this.process.stdin!.write(`${command}\n`);
    const { done, value } = await this.replies.next();
    if (done === true) throw new Error(`Kafka's consumer ended at: ${command}`);
    return value;
  }

  side(name: string, command: string): Side {
    return {
      name,
      now: () => this.nanoseconds,
      run: async () => {
        const [checksum, nanoseconds] = (await this.ask(command)).split(' ').map(Number);
        this.nanoseconds += nanoseconds!;
        return checksum!;
      },
    };
  }

  async stop(): Promise<void> {
    if (this.process.exitCode !== null) return;
    const exit = event(this.process, 'exit');
    this.process.stdin!.end();
    await exit;
  }
}
