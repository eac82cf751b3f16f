/**
 * A `@platformatic/kafka` consumer, for `node-driver.ts`. It works around a fault of the library, which
 * `test/integration/proxy/platformatic.release.test.ts` shows without Winnow.
 */
import type { EventEmitter } from 'node:events';
import { readFileSync } from 'node:fs';
import { loadPlatformatic } from './libraries.js';
import type { NodeConsumer, Opening, Report } from './protocol.js';

interface Message {
  readonly partition: number;
  readonly offset: bigint;
  readonly timestamp: bigint;
  readonly key?: string;
  readonly value?: string;
  readonly headers: Map<string, string | undefined>;
}

interface MessageStream extends EventEmitter {
  readonly offsetsToFetch: Map<string, bigint>;
  close(): Promise<void>;
}

interface LibraryError extends Error {
  readonly serverErrorMessage?: string | null;
}

const RETRY_MS = 500;

const { Consumer, stringDeserializers } = await loadPlatformatic();

export async function open(options: Opening, report: (report: Report) => void): Promise<NodeConsumer> {
  const { topic, login } = options;
  const consumer = new Consumer({
    bootstrapBrokers: [options.address],
    clientId: options.clientId,
    groupId: options.group,
    deserializers: stringDeserializers,
    isolationLevel: options.isolation === 'read_committed' ? 1 : 0,
    maxBytesPerPartition: options.partitionBytesMax,
    maxWaitTime: options.waitMs,
    heartbeatInterval: options.heartbeatMs,
    sessionTimeout: options.sessionMs,
    retries: options.retries,
    retryDelay: (_client: unknown, operation: string, _attempt: number, _retries: number, error: LibraryError) => {
      report({ note: `${operation} is retried: ${reasonsOf(error)}` });
      return RETRY_MS;
    },
    ...(login && {
      ...(login.ca !== undefined && { tls: { ca: readFileSync(login.ca) } }),
      sasl: { mechanism: login.mechanism, username: login.username, password: login.password },
    }),
  });
  const fail = (error: Error): void => report({ error: reasonsOf(error) });
  consumer.on('error', fail);
  consumer.on('consumer:heartbeat:error', ({ error }: { error: Error }) => fail(error));
  consumer.on('consumer:group:join', () => report({ assigned: consumer.assignments?.[0]?.partitions ?? [] }));

  async function consume(start: object): Promise<MessageStream> {
    // If the consumer is closed while it joins, the stream emits an error before a promise could hand it over.
    const messages = await new Promise<MessageStream>((resolve, reject) => {
      const wanted = { topics: [topic], fallbackMode: 'earliest', ...start };
      consumer.consume(wanted, (error: Error | null, opened: MessageStream) => {
        if (error) reject(error);
        else resolve(opened.on('error', reopen));
      });
    });
    const positions = (): string => [...messages.offsetsToFetch].map(([key, offset]) => `${key} at ${offset}`).join();
    messages.on('offsets', () => report({ note: `the stream starts with ${positions()}` }));
    messages.on('fetch', () => report({ note: `a fetch has ended for ${positions()}` }));
    return messages.on('data', (message: Message) => {
      const record = {
        partition: message.partition,
        offset: Number(message.offset),
        timestamp: Number(message.timestamp),
        key: message.key ?? null,
        value: message.value ?? null,
        headers: [...message.headers].map(([name, value]) => [name, value ?? null] as const),
      };
      report({ record });
    });
  }

  /** An error ends a stream, so an application opens a new one. */
  function reopen(error: Error): void {
    fail(error);
    setTimeout(() => {
      consumer.clearMetadata();
      if (!isClosing) consume({ mode: 'committed' }).then((next) => (stream = next), reopen);
    }, RETRY_MS);
  }

  let isClosing = false;
  let stream = await consume({ mode: 'committed' }).catch((error: Error) =>
    Promise.reject(new Error(reasonsOf(error))),
  );
  return {
    // The library can't move a stream, so an application opens a new one.
    async seek(partition, offset) {
      await stream.close();
      stream = await consume({ mode: 'manual', offsets: [{ topic, partition, offset: BigInt(offset) }] });
    },
    close() {
      isClosing = true;
      return consumer.close(true);
    },
  };
}

function reasonsOf(error: LibraryError): string {
  const inner: unknown = error instanceof AggregateError ? error.errors.at(-1) : error.cause;
  return inner instanceof Error ? `${error.message} ${reasonsOf(inner)}` : (error.serverErrorMessage ?? error.message);
}
