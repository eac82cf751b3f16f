/** Starts real Aedes with the plug-in of examples/aedes/, and connects ordinary MQTT clients. Both end with the test. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { Aedes } from 'aedes';
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt';
import { onTestFinished } from 'vitest';
import { filterByContent } from '../../../examples/aedes/content-filter.js';
import { Winnow } from '../../../src/client/client.js';
import { SYSTEM_TIMER } from '../../../src/client/timer.js';

export interface TestAedes {
  readonly url: string;
  readonly leftOut: { topic: string; bytes: number; reason: string; filterCount: number }[];
  readonly errors: string[];
  readonly hints: string[];
}

/** `sleep` replaces the waits between the Winnow client's attempts. */
export async function startAedes(address: string, sleep?: () => Promise<void>): Promise<TestAedes> {
  const broker = await Aedes.createBroker();
  const leftOut: TestAedes['leftOut'] = [];
  const errors: string[] = [];
  const hints: string[] = [];
  broker.on('clientError', (_client, { message }) => errors.push(message));
  // The client also times its connections with `sleep`, and passes a signal then.
  const timer = sleep && {
    ...SYSTEM_TIMER,
    sleep: (ms: number, signal?: AbortSignal) => (signal === undefined ? sleep() : SYSTEM_TIMER.sleep(ms, signal)),
  };
  filterByContent(broker, {
    winnow: new Winnow({ address, shard: 'aedes', ...(timer && { timer }) }),
    filterOf: (_client, username) => username,
    onLeftOut: ({ topic, payload }, reason, filterCount) =>
      void leftOut.push({ topic, bytes: payload.length, reason, filterCount }),
    onWarning: (_client, { hint }) => void hints.push(hint),
  });
  const server = createServer(broker.handle).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => broker.close(() => server.close()));
  return { url: `mqtt://127.0.0.1:${(server.address() as AddressInfo).port}`, leftOut, errors, hints };
}

export async function connect(url: string, options: IClientOptions = {}): Promise<MqttClient> {
  const client = await connectAsync(url, { reconnectPeriod: 0, ...options });
  onTestFinished(() => client.endAsync(true));
  return client;
}
