/** Starts real Aedes with the plug-in of examples/aedes/, and connects ordinary MQTT clients. Both end with the test. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { Aedes } from 'aedes';
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt';
import { onTestFinished } from 'vitest';
import { openChannel } from '../../../examples/aedes/channel.js';
import { filterByContent } from '../../../examples/aedes/content-filter.js';
import type { TestBroker } from './many-subscribers.js';

export interface TestAedes {
  readonly url: string;
  readonly leftOut: { topic: string; bytes: number; reason: string; filterCount: number }[];
  readonly errors: string[];
  readonly warnings: string[];
  /** Why each connection to Winnow was lost or failed. */
  readonly losses: string[];
}

export async function startAedes(address: string, headers: Record<string, string> = {}): Promise<TestAedes> {
  const broker = await Aedes.createBroker();
  const [errors, warnings, losses]: string[][] = [[], [], []];
  const leftOut: TestAedes['leftOut'] = [];
  broker.on('clientError', (_client, { message }) => errors.push(message));
  const channel = openChannel(`${address}/v1/channel?stream=mqtt&topic=messages`, headers, (why) => losses.push(why));
  filterByContent(broker, {
    channel,
    filterOf: (_client, username) => username,
    onLeftOut: ({ topic, payload }, reason, filterCount) =>
      void leftOut.push({ topic, bytes: payload.length, reason, filterCount }),
    onWarning: (_client, { hint }) => void warnings.push(hint),
  });
  const server = createServer(broker.handle).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    channel.close();
    broker.close(() => server.close());
  });
  return { url: `mqtt://127.0.0.1:${(server.address() as AddressInfo).port}`, leftOut, errors, warnings, losses };
}

export async function connect(url: string, options: IClientOptions = {}): Promise<MqttClient> {
  const client = await connectAsync(url, { reconnectPeriod: 0, ...options });
  onTestFinished(() => client.endAsync(true));
  return client;
}

/** Half of the subscribers have QoS 0, and the others QoS 1. */
export async function startAedesBroker(address: string): Promise<TestBroker> {
  const { url, leftOut } = await startAedes(address);
  const publisher = await connect(url);
  let joins = 0;
  return {
    separator: '/',
    leftOut: () => leftOut,
    publish: (topic, payload) => publisher.publishAsync(topic, payload, { qos: 1 }),
    async subscribe(filter, onMessage) {
      const client = await connect(url, { username: filter });
      client.on('message', (topic, payload) => onMessage(topic, payload.length));
      await client.subscribeAsync('orders/#', { qos: joins++ % 2 === 0 ? 0 : 1 });
      return { isConnected: () => client.connected, leave: () => client.endAsync() };
    },
    refusal: /Not authorized/,
  };
}
